package realtest

import (
	"os/exec"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
	"busbw/worker/nccl/tuner"
)

func buildTuner(t *testing.T, path string) {
	t.Helper()
	if out, err := exec.Command("../tuner/build.sh", path).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
}

// compareTuned checks that the results with a tuner have the choices of those without, except where listed has one.
func compareTuned(t *testing.T, without, with []record.Result, listed func(record.Result) (choice, bool)) {
	t.Helper()
	for i, r := range with {
		own, got := choiceOf(without[i]), choiceOf(r)
		want, ok := listed(r)
		if !ok {
			want = own
		}
		if own.channels == "" { // NCCL logs them since 2.24
			want.channels = ""
		}
		if got != want || got.algorithm == "" || ok && got == own {
			t.Errorf("%s of %d B, %s: NCCL chose %v, and %v without the tuner; expected %v", r.Op, r.Bytes, r.Scope, got, own, want)
		}
	}
}

func TestTunerChangesOnlyListedSizes(t *testing.T) {
	for _, version := range []string{newest, older, oldest} {
		t.Run(version, func(t *testing.T) {
			m := newMachine(t, version)
			buildTuner(t, m.path(tuner.Library))
			clitest.WriteFile(t, m.path("tuner.conf"), `allreduce,1048576,2097152,tree,ll128,3,1,4
allgather,2097152,2097152,ring,simple,5,-1,-1
reducescatter,0,4194304,ring,ll,1,2,4
broadcast,0,4194304,tree,simple,1,1,4
allreduce,0,4194304,collnet_chain,simple,1,1,4
reduce,0,18446744073709551615,ring,simple,0,-1,-1`)
			const run = "run -t 4 --scope global --sizes 1K,1008K,1M,2M,2064K,4M --op " + tunedOps
			without := m.measure(5*6, run)
			with := m.measure(5*6, "NCCL_TUNER_PLUGIN="+m.path(tuner.Library)+" NCCL_TUNER_CONFIG_FILE="+m.path("tuner.conf")+" "+run)
			compareTuned(t, without, with, func(r record.Result) (choice, bool) {
				if r.Op == "all_reduce" {
					return choice{"Tree", "LL128", "3"}, r.Bytes == 1<<20 || r.Bytes == 2<<20
				}
				return choice{"Ring", "Simple", "5"}, r.Op == "all_gather" && r.Bytes == 2<<20
			})
		})
	}
}

// installProgram runs busbw from the machine's directory, so that it looks for its plugin in lib/busbw there.
func (m machine) installProgram() {
	m.Helper()
	program := clitest.Binary()
	m.Setenv("BUSBW_TEST_BINARY", m.path("bin/busbw"))
	if out, err := exec.Command("install", "-D", program, clitest.Binary()).CombinedOutput(); err != nil {
		m.Fatalf("%v\n%s", err, out)
	}
}

// exported returns each NAME=value that a command told the user to export, with its newline.
func (o outcome) exported() (env []string) {
	for line := range strings.Lines(o.all) {
		if _, variable, ok := strings.Cut(line, "export "); ok {
			env = append(env, variable)
		}
	}
	return env
}

// NVLSTree wins at every size, but has neither a job's smaller groups nor the average of floats.
func TestEveryGroupRunsUnderTheAdvice(t *testing.T) {
	skipShort(t)
	m := newMachine(t, newest, "REALNCCL_WINNER=NVLS_TREE")
	m.installProgram()
	// Launches of six ranks are slow. So they get few channels, and the plugin comes too late for a confirmation.
	const site = " NCCL_NET_PLUGIN=rails NCCL_MAX_CTAS=2 NCCL_NVLS_NCHANNELS=2 "
	o := m.busbw(site+"sweep --local 2x3 --sizes 1M --env NCCL_ALGO=NVLSTree --aa 0 --output", m.path("sweep"))
	if o.status != 0 || !strings.Contains(o.stdout, newest) {
		t.Fatalf("exit %d\n%s", o.status, o.all)
	}
	buildTuner(t, m.path("lib/busbw/"+tuner.Library))
	o.all, _, _ = clitest.Run(t, "results", "show", m.path("sweep"))

	m = newMachine(t, newest)
	const run = site + "run --local 2x3 --op all_reduce --sizes 1M --scope "
	for group, measured := range map[string]bool{"global": true, "intra": false, "cross": false, "global -o avg": false} {
		r := m.measure(1, strings.Join(o.exported(), " ")+run+group)[0]
		if r.Error != "" || (choiceOf(r).algorithm == "NVLSTree") != measured {
			t.Errorf("%s: choice %v, error %q", group, choiceOf(r), r.Error)
		}
		if forced := m.busbw("NCCL_ALGO=allreduce:NVLSTree" + run + group); strings.Contains(forced.all, "invalid usage") == measured {
			t.Errorf("%s with the algorithm forced: exit %d\n%s", group, forced.status, forced.all)
		}
	}
}

// The whole path of a user: a sweep on two hosts, at first without the plugin, the lines that it prints, and a run with
// them. The winner is planted, because the kernels do not run. A right choice takes 20 ms and a wrong one 100 ms, so
// noise cannot reach the margin where both sides choose alike.
func TestSweepPrintsWorkingTunerLines(t *testing.T) {
	skipShort(t)
	m := newMachine(t, newest, "REALNCCL_CROSSOVER=4194304")
	m.installProgram()
	o := m.busbw("sweep --local 2x1 --sizes 1M,4M,8M --env NCCL_PROTO=LL --aa 0 --margin 50% --output", m.path("sweep"))
	if _, next, _ := strings.Cut(o.stdout, "\nnext "); o.status != 0 || !strings.Contains(next, "install busbw") {
		t.Fatalf("without the plugin: exit %d\n%s", o.status, o.all)
	}

	buildTuner(t, m.path("lib/busbw/"+tuner.Library))
	o = m.busbw("sweep --resume", m.path("sweep"))
	shown, _, _ := clitest.Run(t, "results", "show", m.path("sweep"))
	if shown != o.stdout || !strings.Contains(shown, "use the tuner file") {
		t.Errorf("the sweep printed\n%s\nand reads back as\n%s", o.all, shown)
	}
	env := o.exported()
	if o.status != 0 || len(env) != 2 {
		t.Fatalf("exit %d, lines %q\n%s", o.status, env, o.all)
	}

	m = newMachine(t, newest)
	const run = "run --local 2x1 --scope global --sizes 1K,512K,1M,2M,4M,8M --op all_reduce,all_gather"
	without, with := m.measure(2*6, run), m.measure(2*6, strings.Join(env, " ")+run)
	compareTuned(t, without, with, func(r record.Result) (choice, bool) {
		return choice{"Ring", "LL", "2"}, r.Op == "all_reduce" && r.Bytes >= 1<<20 && r.Bytes <= 4<<20
	})
}
