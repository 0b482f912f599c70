package realtest

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
	"busbw/worker/nccl/tuner"
)

// startWorker starts a worker with two ranks and the variables of env, and returns the flags that join it.
func (m machine) startWorker(env ...string) []string {
	m.Helper()
	for _, variable := range append(env, "LD_LIBRARY_PATH="+m.dir) {
		name, value, _ := strings.Cut(variable, "=")
		m.Setenv(name, value) // busbw removes NCCL_* from the coordinator's environment
	}
	join, _ := clitest.StartWorkers(m.T, 1, "--ranks", "2")
	return append(join, "--nodes", "1")
}

func TestWorkersVariablesAreDefaults(t *testing.T) {
	m := newMachine(t, newest)
	join := m.startWorker("NCCL_ALGO=Tree", "NCCL_PROTO=LL", "NCCL_MAX_CTAS=2")
	r := m.measure(1, "NCCL_PROTO=LL128 run --scope global --op all_reduce --sizes 1M", join...)[0]
	listed := slices.ContainsFunc(r.Defaults, func(s record.NodeSetting) bool { return s.Name == "NCCL_ALGO" && s.Value == "Tree" })
	if want := (choice{"Tree", "LL128", "2"}); choiceOf(r) != want || !listed {
		t.Errorf("NCCL chose %v, expected %v; defaults %+v", choiceOf(r), want, r.Defaults)
	}
}

func TestTunerInTrustedDirectory(t *testing.T) {
	m := newMachine(t, newest)
	buildTuner(t, m.path("trusted/"+tuner.Library))
	clitest.WriteFile(t, m.path("trusted/tuner.conf"), "allreduce,0,1048576,tree,ll128,3,1,2\nnonsense")
	join := m.startWorker("BUSBW_TRUSTED_DIRS=" + m.path("trusted"))
	env := "NCCL_TUNER_PLUGIN=busbw NCCL_TUNER_CONFIG_FILE=" + m.path("trusted/tuner.conf")
	r := m.measure(1, env+" run --scope global --op all_reduce --sizes 1M", join...)[0]
	if choiceOf(r) != (choice{"Tree", "LL128", "3"}) || !strings.Contains(r.Effective["nccl warnings"], "first line 2") {
		t.Errorf("%v", r.Effective)
	}
}

func TestDebugWarnKeepsTheChoice(t *testing.T) {
	r := newMachine(t, newest).measure(1, "NCCL_DEBUG=WARN run --local 1x2 --scope global --op all_reduce --sizes 1M")[0]
	const warning = "RMA/Socket : rma_socket requires GDRCopy; and GDR Copy is not available"
	warnings := r.Effective["nccl warnings"]
	if choiceOf(r).protocol == "" || !strings.Contains(warnings, warning) || strings.Contains(warnings, "NCCL WARN") {
		t.Errorf("%v", r.Effective)
	}
}

func TestSplit(t *testing.T) {
	m := newMachine(t, newest)
	// The mask puts the ranks with the same position on each node into a group.
	r := m.measure(1, "NCCL_TESTS_SPLIT_MASK=0x1 run --local 2x2 --scope global --op all_reduce --sizes 1M")[0]
	transports := r.Effective[record.NCCLTransports]
	if r.Groups != 2 || r.Ranks != 2 || strings.Contains(transports, "P2P/") || !strings.Contains(transports, "NET/") {
		t.Errorf("%d groups of %d ranks over %s", r.Groups, r.Ranks, transports)
	}
}

func TestSweepOfTwoReleases(t *testing.T) {
	skipShort(t)
	m := newMachine(t, newest)
	var versions []string
	for name, v := range m.sweep("sweep --local 1x2 --sizes 1M --library", library(t, older)) {
		if len(v.results) == 0 || v.Inert {
			t.Fatalf("%s: %+v", name, v.Tried)
		}
		version, _, _ := strings.Cut(v.results[0].Effective["nccl version"], " ") // a path may follow
		versions = append(versions, version)
	}
	if slices.Sort(versions); !slices.Equal(versions, []string{older, newest}) {
		t.Errorf("versions %q", versions)
	}
}

// NCCL would read the file itself, and so undo the empty value.
func TestUsersConfFile(t *testing.T) {
	m := newMachine(t, newest)
	clitest.WriteFile(t, m.path("home/.nccl.conf"), "NCCL_ALGO=Tree\nNCCL_PROTO=LL\nNCCL_MAX_CTAS=2\nNCCL_DEBUG=WARN\n")
	r := m.measure(1, "HOME="+m.path("home")+" NCCL_PROTO=LL128 NCCL_ALGO= run --local 1x2 --scope global --op all_reduce --sizes 1M")[0]
	if want := (choice{"Ring", "LL128", "2"}); choiceOf(r) != want || len(r.Defaults) != 1 {
		t.Errorf("NCCL chose %v, expected %v; defaults %+v", choiceOf(r), want, r.Defaults)
	}
}

// NCCL always reads /etc/nccl.conf. It takes an empty NCCL_NET for the name of a network, and then fails.
func TestUnsetsAVariableOfTheSystemFile(t *testing.T) {
	m := newMachine(t, newest)
	clitest.WriteFile(t, m.path("etc/nccl.conf"), "NCCL_NET=None\nNCCL_ALGO=Tree\nNCCL_MAX_CTAS=2\n")
	inOwnEtc := []string{"unshare", "--mount", "sh", "-c", `mount -t overlay overlay -o "lowerdir=$0:/etc" /etc && exec "$@"`, m.path("etc")}
	if out, err := exec.Command(inOwnEtc[0], append(inOwnEtc[1:], "true")...).CombinedOutput(); err != nil {
		t.Skipf("a private /etc needs root: %v: %s", err, out)
	}
	m.launcher = inOwnEtc
	for _, layout := range []string{"", " -t 2"} {
		r := m.measure(1, "NCCL_NET= NCCL_ALGO= run --local 1x2 --scope global --op all_reduce --sizes 1M"+layout)[0]
		if got := choiceOf(r); got.algorithm != "Ring" || got.channels != "2" || r.Config["NCCL_MAX_CTAS"] != "2" {
			t.Errorf("NCCL chose %v with %v", got, r.Config)
		}
	}
}
