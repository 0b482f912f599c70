package settings

import (
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
)

func TestSettings(t *testing.T) {
	v, notes, err := Parse([]string{"HOME=/root",
		"NCCL_BUFFSIZE=1048576", "NCCL_MIN_NCHANNELS=2", "NCCL_NVLS_ENABLE=1", "NCCL_SHM_DISABLE=1"})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"NCCL_BUFFSIZE": "1048576",
		"NCCL_MIN_CTAS": "2", "NCCL_MAX_CTAS": "64", "NCCL_SHM_DISABLE": "1", "NCCL_SOCKET_NTHREADS": "1"} {
		if v[name] != want {
			t.Errorf("%s = %q, want %q", name, v[name], want)
		}
	}
	if len(notes) != 1 || !strings.Contains(notes[0], "NCCL_NVLS_ENABLE is set but not applicable") {
		t.Errorf("notes %q: want the one variable that cannot apply", notes)
	}
	if _, ok := v["HOME"]; ok {
		t.Error("a variable that is not NCCL's is in the settings")
	}
}

func TestSettingsRefuse(t *testing.T) {
	for _, env := range [][]string{
		{"NCCL_BUFFSIZE=4MB"},
		{"NCCL_MIN_CTAS=0"},
		{"NCCL_MIN_CTAS=8", "NCCL_MAX_CTAS=4"},
		{"NCCL_SOCKET_NTHREADS=16", "NCCL_NSOCKS_PERTHREAD=5"},
		{"NCCL_SOCKET_FAMILY=IPv4"},
	} {
		if _, _, err := Parse(env); err == nil {
			t.Errorf("%v: accepted", env)
		} else if name, _, _ := strings.Cut(env[0], "="); !strings.Contains(err.Error(), name) {
			t.Errorf("%v: %v does not name the variable", env, err)
		}
	}
}

func TestSettingsBothNames(t *testing.T) {
	v, notes, err := Parse([]string{"NCCL_MIN_NCHANNELS=2", "NCCL_MIN_CTAS=3"})
	if err != nil || v["NCCL_MIN_CTAS"] != "3" || len(notes) != 1 {
		t.Errorf("got %q, %q, %v; want 3 and a note about the older name", v["NCCL_MIN_CTAS"], notes, err)
	}
}

func TestAllowed(t *testing.T) {
	for _, c := range []struct {
		value string
		want  string // "" for all, "!" for an error
	}{
		{"", ""}, {"Ring", "ring"}, {"Ring,Tree", "ring,tree"}, {"tree", "tree"},
		{"allreduce:Tree;broadcast:Ring", "tree"}, {"broadcast:Ring;", ""},
		{"NVLS", "!"}, {"Ringg", "!"}, {"NVLS,Ring", "ring"}, {"Tree;Ring", "!"},
	} {
		got, err := AllowedAlgorithms(c.value, schedule.AllReduce)
		if c.want == "!" {
			if err == nil {
				t.Errorf("NCCL_ALGO=%q gave %v, want an error", c.value, got)
			}
			continue
		}
		if err != nil || strings.Join(got, ",") != c.want {
			t.Errorf("NCCL_ALGO=%q gave %v, %v; want %q", c.value, got, err, c.want)
		}
	}
	got, err := AllowedAlgorithms("^Ring", schedule.AllReduce)
	if err != nil || slices.Contains(got, "ring") || !slices.Contains(got, "tree") {
		t.Errorf("^Ring gave %v, %v", got, err)
	}
}

// Container images and environment modules set these. They get no note, and reach neither a runner nor a result.
func TestVariablesOfAnInstallation(t *testing.T) {
	for name, want := range map[string]bool{
		"NCCL_VERSION": false, "NCCL_HOME": false, "NCCL_INCLUDE_DIR": false, "NCCL_TESTS_HOME": false, "OFI_NCCL_VERSION": false, "UCX_ROOT": false,
		"NCCL_IB_ROCE_VERSION_NUM": true, "NCCL_INSPECTOR_DUMP_DIR": true, "FI_PROVIDER_PATH": true, "UCX_MODULE_DIR": true,
	} {
		t.Setenv(name, "2")
		if _, isTaken := NCCLEnviron()[name]; isTaken != want || IsPassed(name) != want {
			t.Errorf("%s: taken %v, passed %v", name, isTaken, IsPassed(name))
		}
		if _, notes, err := Parse([]string{name + "=2"}); !want && (len(notes) > 0 || err != nil) {
			t.Errorf("%s: %q, %v", name, notes, err)
		}
	}
}
