package launch

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/coordinator/settings"
	"busbw/reports/base/sliceutil"
)

// nccl.conf files extend a spec as they extend NCCL's environment. The user's values win, then the first file and
// line, and only supported variables are read.
func TestApplyConfFiles(t *testing.T) {
	home := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(home, name)
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	own := write(".nccl.conf",
		"#NCCL_IB_SL=3\nNCCL_IB_TC=106\r\nNCCL_IB_TC=7\nNCCL_ALGO=Ring\nNCCL_IB_TIMEOUT=22\nAWS_SECRET_ACCESS_KEY=hush\nNCCL_DEBUG=INFO\nNCCL_NET_GDR_LEVEL=SYS\nno line")
	describe := func(f settings.FileSetting) string { return f.Name + "=" + f.Value + " by " + f.File }
	other := write("other.conf", "NCCL_IB_HCA==mlx5_1\n")
	for _, tc := range []struct {
		given []string
		named string
		want  string
	}{
		{nil, "", "[NCCL_IB_TC=106 by " + own + " NCCL_ALGO=Ring by " + own + " NCCL_IB_TIMEOUT=22 by " + own + " NCCL_NET_GDR_LEVEL=SYS by " + own + "]"},
		{[]string{"NCCL_ALGO", "NCCL_IB_TIMEOUT", "NCCL_NET_GDR_LEVEL"}, "", "[NCCL_IB_TC=106 by " + own + "]"},
		{nil, other, "[NCCL_IB_HCA==mlx5_1 by " + other + "]"},
	} {
		values, _, err := settings.Parse([]string{"NCCL_CONF_FILE=" + tc.named})
		if err != nil {
			t.Fatal(err)
		}
		p := Spec{Settings: values, Given: tc.given}
		if err := p.ApplyDefaults(nil, home); err != nil || fmt.Sprint(sliceutil.Map(p.Files, describe)) != tc.want {
			t.Errorf("given %v, file %q: %v, %v; want %s", tc.given, tc.named, p.Files, err, tc.want)
		}
		for _, f := range p.Files {
			if isApplied := p.Settings[settings.CurrentName(f.Name)] == f.Value; isApplied == f.Unused || f.Unused != settings.IsRunWide(f.Name) {
				t.Errorf("%s is %q in the plan", describe(f), p.Settings[f.Name])
			}
		}
	}
	bad := Spec{Settings: map[string]string{"NCCL_CONF_FILE": write("bad.conf", "NCCL_P2P_LEVEL=near\n")}}
	if err := bad.ApplyDefaults(nil, home); err == nil || !strings.Contains(err.Error(), "bad.conf: NCCL_P2P_LEVEL") {
		t.Errorf("a value that cannot be: %v", err)
	}
	// Pair tests take the run-wide variables from the coordinator's files.
	t.Setenv("HOME", home)
	t.Setenv("NCCL_IB_SL", "1")
	if values, notes, err := settings.Environ(); err != nil || values["NCCL_ALGO"] != "Ring" ||
		values["NCCL_IB_TC"] != "0" || len(notes) != 1 || !strings.Contains(notes[0], "NCCL_ALGO=Ring by ") {
		t.Errorf("%v, notes %q, %v", values, notes, err)
	}
}

// If the user set no variable, runners of the nccl engine get none, also after JSON encoding. The native engine's
// defaults must not leak to NCCL.
func TestNCCLKeepsItsDefaults(t *testing.T) {
	values, _, err := settings.Parse(nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		nccl map[string]string
		want int
	}{"on NCCL": {map[string]string{}, 0}, "native": {nil, len(values)}} {
		sent, err := json.Marshal(Spec{Settings: values, NCCL: c.nccl})
		var got Spec
		if err = errors.Join(err, json.Unmarshal(sent, &got)); err != nil || len(got.Variables()) != c.want {
			t.Errorf("%s: %d variables, want %d; %v", name, len(got.Variables()), c.want, err)
		}
	}
}
