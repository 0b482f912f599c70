package measure

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

func newRunOptions(t *testing.T, launches int) RunOptions {
	return RunOptions{Request: newRequest(t, record.RunVerb), Launches: launches, Output: filepath.Join(t.TempDir(), "r.jsonl")}
}

// casesOf lists the launch and size of each result: "0:1K 0:4K".
func casesOf(results []record.Result) string {
	var cases []string
	for _, r := range results {
		cases = append(cases, fmt.Sprintf("%d:%dK", r.Launch, r.Bytes>>10))
	}
	return strings.Join(cases, " ")
}

func TestRunMeasuresEveryCaseInEveryLaunch(t *testing.T) {
	simulate(t, "two launches", func(t *testing.T) {
		sim, o := newCluster(t, 2, 2), newRunOptions(t, 2)
		var rows []record.Result
		o.Row = func(r record.Result) { rows = append(rows, r) }
		var errs strings.Builder
		out, err := Run(t.Context(), setupOn(sim, &errs), o)
		if err != nil {
			t.Fatal(err)
		}
		const want = "0:1K 0:4K 0:16K 1:1K 1:4K 1:16K"
		for name, got := range map[string][]record.Result{"returned": out.Results, "shown": rows, "stored": readResults(t, o.Output)} {
			if casesOf(got) != want {
				t.Errorf("%s: %s, want %s", name, casesOf(got), want)
			}
		}
		if len(sim.Launches) != 2 || sim.Commands[launch.KindLimits] != 1 {
			t.Errorf("%d launches and %d limit measurements, want 2 and 1", len(sim.Launches), sim.Commands[launch.KindLimits])
		}
		if n := strings.Count(errs.String(), ", gpu001 (10."); n != 1 {
			t.Errorf("the header is printed %d times:\n%s", n, &errs)
		}
	})
}

func TestRunRetriesTransientStartErrors(t *testing.T) {
	timeout := os.ErrDeadlineExceeded // a net.Error
	for _, c := range []struct {
		name     string
		verb     string
		err      error
		failures int
		attempts int
		ok       bool
	}{
		{"two timeouts", record.RunVerb, timeout, 2, 3, true},
		{"three timeouts", record.RunVerb, timeout, 3, 3, false},
		{"refusal", record.RunVerb, errInjected, 1, 1, false},
		{"busy worker", record.RunVerb, launch.ErrBusy, 1, 1, false},
		{"silent worker in a run", record.RunVerb, launch.ErrSilent, 1, 1, false},
		{"silent worker in a sweep", "sweep", launch.ErrSilent, 1, 2, true},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := newCluster(t, 2, 1), newRunOptions(t, 1)
			o.Request.Verb = c.verb
			sim.Fail = func(cmd simcluster.Command) error {
				if cmd.Kind == simcluster.KindStart && sim.Commands[cmd.Kind] <= c.failures {
					return c.err
				}
				return nil
			}
			_, err := Run(t.Context(), setupOn(sim, t.Output()), o)
			if c.ok && err != nil || !c.ok && !errors.Is(err, c.err) {
				t.Errorf("error %v, want success: %t", err, c.ok)
			}
			if got := sim.Commands[simcluster.KindStart]; got != c.attempts {
				t.Errorf("%d attempts, want %d", got, c.attempts)
			}
			if _, err := os.Stat(o.Output); errors.Is(err, fs.ErrNotExist) == c.ok {
				t.Errorf("results file: %v; want one only with results", err)
			}
		})
	}
}

func TestRunKeepsResultsBeforeAFailure(t *testing.T) {
	simulate(t, "crash in the third case", func(t *testing.T) {
		sim, o := newCluster(t, 3, 1), newRunOptions(t, 2)
		sim.Fail = failNth(launch.KindCase, 3, crash(1))
		out, err := Run(t.Context(), setupOn(sim, t.Output()), o)
		if node, ok := launch.FailedNode(err); !ok || node != 1 || !strings.Contains(err.Error(), "16384 B") {
			t.Errorf("error %v, want one that names node 1 and the size", err)
		}
		if got := casesOf(readResults(t, o.Output)); got != "0:1K 0:4K" || out.Stored.Records != 2 || len(sim.Launches) != 1 {
			t.Errorf("stored %s (%d records) in %d launches", got, out.Stored.Records, len(sim.Launches))
		}
	})
}

func TestRunInterruptedBeforeWorkersJoin(t *testing.T) {
	setup := Setup{Gather: func(context.Context) (Cluster, []cluster.Member, error) { return nil, nil, context.Canceled }}
	if _, err := Run(t.Context(), setup, newRunOptions(t, 1)); !errors.Is(err, ErrInterrupted) {
		t.Errorf("error %v, want ErrNoMeasurements", err)
	}
}

// A case that a node refuses or that fails validation is recorded, and the run continues.
func TestRunContinuesAfterABadCase(t *testing.T) {
	for _, c := range []struct {
		name, kind string
		reply      any
		isBad      func(record.Result) bool
	}{
		{"refused", launch.KindCase, launch.CaseReply{Refused: "out of memory"},
			func(r record.Result) bool { return strings.Contains(r.Error, "gpu001: out of memory") }},
		{"wrong data", launch.KindCheck, launch.CheckReply{Wrong: 7, First: "rank 1"},
			func(r record.Result) bool { return r.Wrong != nil && *r.Wrong == 7 }},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim := newCluster(t, 2, 1)
			sim.EditReply = func(cmd simcluster.Command, node int, reply any) any {
				if cmd.Kind == c.kind && node == 1 && cmd.Case.Count == 1024 {
					return c.reply
				}
				return reply
			}
			out, err := Run(t.Context(), setupOn(sim, t.Output()), newRunOptions(t, 1))
			if err != nil || len(out.Results) != 3 {
				t.Fatalf("%d results, %v", len(out.Results), err)
			}
			for i, r := range out.Results {
				if c.isBad(r) != (i == 1) {
					t.Errorf("result %d: error %q, wrong %v", i, r.Error, r.Wrong)
				}
			}
		})
	}
}

func TestRunRestartsRunnersAfterNCCLFails(t *testing.T) {
	for _, c := range []struct {
		name     string
		failing  int // number of cases, from the first
		results  int
		launches int
		ok       bool
	}{
		{"one case", 1, 5, 2, true},
		{"as many as are allowed", maxNCCLFailures, 5, maxNCCLFailures + 1, true},
		{"one more", maxNCCLFailures + 1, maxNCCLFailures, maxNCCLFailures + 1, false},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := newCluster(t, 2, 1), newRunOptions(t, 1)
			o.Request.Engines, o.Request.Memory = []string{record.NCCLEngine}, bench.MemoryGPU
			o.Request.Sizes = []int64{1 << 10, 2 << 10, 4 << 10, 8 << 10, 16 << 10}
			sim.GPUs = &simcluster.GPUs{}
			sim.Fail = func(cmd simcluster.Command) error {
				if cmd.Kind == launch.KindCheck && sim.Commands[cmd.Kind] <= c.failing {
					return errInjected
				}
				return nil
			}
			out, err := Run(t.Context(), setupOn(sim, t.Output()), o)
			if (err == nil) != c.ok || len(out.Results) != c.results || len(sim.Launches) != c.launches {
				t.Fatalf("%d results in %d launches, %v", len(out.Results), len(sim.Launches), err)
			}
			for i, r := range out.Results {
				if (r.Error != "") != (i < c.failing) || r.Launch != 0 {
					t.Errorf("result %d: launch %d, error %q", i, r.Launch, r.Error)
				}
			}
		})
	}
}

func TestRunProbesForStragglers(t *testing.T) {
	for _, c := range []struct {
		name  string
		nodes int
		size  int64
		want  string // "": no probe
	}{
		{"four nodes", 4, 1 << 20, "gpu002: sends"},
		{"two nodes", 2, 1 << 20, ""},
		{"small messages", 4, 1 << 10, ""},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := newCluster(t, c.nodes, 1), newRunOptions(t, 2)
			sim.Bandwidth, o.Request.Sizes = slowSender(2, 0), []int64{c.size}
			out, err := Run(t.Context(), setupOn(sim, t.Output()), o)
			if err != nil || len(out.Results) != 2 {
				t.Fatalf("%d results, %v", len(out.Results), err)
			}
			for _, r := range out.Results {
				if got := r.Behind; (got == nil) != (c.want == "") || got != nil && !(got.Slow && strings.Contains(got.Text, c.want)) {
					t.Errorf("launch %d: straggler %+v, want %q", r.Launch, got, c.want)
				}
			}
		})
	}
}

func TestOnlyARunThatCanBeResumedSuggestsIt(t *testing.T) {
	simulate(t, "existing output", func(t *testing.T) {
		sim, o := newCluster(t, 2, 1), newRunOptions(t, 1)
		if _, err := Run(t.Context(), setupOn(sim, t.Output()), o); err != nil {
			t.Fatal(err)
		}
		own, _ := os.ReadFile(o.Output)
		for text, want := range map[string]bool{string(own): true, "notes\n": false, "{\"a\":1}\n": false, "": false} {
			if err := os.WriteFile(o.Output, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			_, err := Run(t.Context(), setupOn(sim, t.Output()), o)
			if !errors.Is(err, fs.ErrExist) || strings.Contains(err.Error(), "--resume") != want {
				t.Errorf("%.20q: %v", text, err)
			}
		}
	})
}

func TestRunResume(t *testing.T) {
	for _, c := range []struct {
		name    string
		change  func(*testing.T, *simcluster.Cluster, *RunOptions)
		refusal string // "": it resumes
	}{
		{"same command", func(*testing.T, *simcluster.Cluster, *RunOptions) {}, ""},
		{"more nodes", func(_ *testing.T, c *simcluster.Cluster, _ *RunOptions) { c.Nodes++ }, "gpu002"},
		{"more ranks", func(_ *testing.T, c *simcluster.Cluster, _ *RunOptions) { c.Ranks++ }, "2 ranks"},
		{"more launches", func(_ *testing.T, _ *simcluster.Cluster, o *RunOptions) { o.Launches++ }, "6 results"},
		{"other size", func(_ *testing.T, _ *simcluster.Cluster, o *RunOptions) { o.Request.Sizes[0] = 8 }, "1024 B"},
		{"other output", func(_ *testing.T, _ *simcluster.Cluster, o *RunOptions) { o.Output = o.Resume + "2" }, "--output"},
		{"other setting", func(t *testing.T, _ *simcluster.Cluster, o *RunOptions) {
			o.Request = newRequest(t, record.RunVerb, "NCCL_IB_TC=106")
		}, "NCCL_IB_TC"},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, first := newCluster(t, 2, 1), newRunOptions(t, 2)
			if _, err := Run(interruptAt(t, sim, launch.KindCase, 5), setupOn(sim, t.Output()), first); !errors.Is(err, context.Canceled) {
				t.Fatalf("the first part ended with %v", err)
			}

			sim, second := newCluster(t, 2, 1), RunOptions{Request: newRequest(t, record.RunVerb), Launches: 2, Resume: first.Output}
			c.change(t, sim, &second)
			out, err := Run(t.Context(), setupOn(sim, t.Output()), second)
			stored := readResults(t, first.Output)
			if c.refusal != "" {
				began := len(sim.Launches) > 0
				if errors.Is(err, ErrCannotResume) { // only a launch shows the settings of the nodes
					began = sim.Commands[launch.KindCase] > 0
				}
				if !isUsageError(err) || !strings.Contains(err.Error(), c.refusal) || len(stored) != 4 || began {
					t.Errorf("error %v with %d results; want a refusal with %q and an unchanged file", err, len(stored), c.refusal)
				}
				return
			}
			const want = "0:1K 0:4K 0:16K 1:1K 1:4K 1:16K"
			if err != nil || casesOf(stored) != want || casesOf(out.Results) != want || sim.Commands[launch.KindCase] != 2 {
				t.Errorf("stored %s after %d more cases, %v", casesOf(stored), sim.Commands[launch.KindCase], err)
			}
			if slices.ContainsFunc(stored, func(r record.Result) bool { return r.Run != stored[0].Run }) {
				t.Error("the resumed part has another run ID")
			}
		})
	}
}

func TestRepeat(t *testing.T) {
	const length = 10 * time.Minute
	outage := func(from, to time.Duration) func(*simcluster.Cluster) {
		return func(c *simcluster.Cluster) {
			began := time.Now()
			c.Fail = func(simcluster.Command) error {
				if t := time.Since(began); t >= from && t < to {
					return errInjected
				}
				return nil
			}
		}
	}
	for _, c := range []struct {
		name     string
		fault    func(*simcluster.Cluster)
		launches int
		failed   bool
		slowNode string
	}{
		{"healthy", func(*simcluster.Cluster) {}, 1, false, ""},
		{"a node slows down", func(c *simcluster.Cluster) { c.Bandwidth = slowSender(2, length/2) }, 1, false, "gpu002"},
		{"outage", outage(time.Minute, 4*time.Minute), 2, true, ""},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := newCluster(t, 4, 1), newRunOptions(t, 1)
			o.Repeat, o.Request.Sizes = length, []int64{4 << 20}
			c.fault(sim)
			var errs strings.Builder
			began := time.Now()
			out, err := Run(t.Context(), setupOn(sim, &errs), o)
			if took := time.Since(began); err != nil || took < length || took > length+30*time.Second {
				t.Fatalf("%v after %s", err, took)
			}
			slow := ""
			for _, f := range out.Drift.Findings {
				slow = f.Node
			}
			if slow != c.slowNode || (len(out.Drift.Failed) > 0) != c.failed || len(sim.Launches) != c.launches {
				report, _ := json.Marshal(out.Drift)
				t.Errorf("%d launches, report %s", len(sim.Launches), report)
			}
			if n := strings.Count(errs.String(), errInjected.Error()); (n == 1) != c.failed {
				t.Errorf("the failure is printed %d times:\n%s", n, &errs)
			}
			// Retries wait 1, 2, 4 … 60 s, so three minutes hold eight of them.
			if n := sim.Commands[simcluster.KindStart]; n > 10 {
				t.Errorf("%d attempts to launch", n)
			}
		})
	}

	simulate(t, "the first launch fails", func(t *testing.T) {
		sim, o := newCluster(t, 4, 1), newRunOptions(t, 1)
		o.Repeat = length
		outage(0, time.Minute)(sim)
		if _, err := Run(t.Context(), setupOn(sim, t.Output()), o); !errors.Is(err, errInjected) ||
			sim.Commands[simcluster.KindStart] != 1 {
			t.Errorf("%v after %d attempts, want the error at once", err, sim.Commands[simcluster.KindStart])
		}
	})
}

// A resumed soak comes to the same conclusion as a reader of its file.
func TestResumedSoakKeepsItsFailedRounds(t *testing.T) {
	simulate(t, "a crash", func(t *testing.T) {
		sim, o := newCluster(t, 2, 1), newRunOptions(t, 1)
		o.Repeat, o.Request.Sizes = 10*time.Second, []int64{4 << 20}
		sim.Fail = failNth(launch.KindCase, 3, func(simcluster.Command) error { return errInjected })
		first, err := Run(t.Context(), setupOn(sim, t.Output()), o)
		if err != nil || len(first.Drift.Failed) != 1 {
			t.Fatalf("error %v, report %+v", err, first.Drift)
		}
		o.Resume = o.Output
		second, err := Run(t.Context(), setupOn(newCluster(t, 2, 1), t.Output()), o)
		if err != nil {
			t.Fatal(err)
		}
		stored := Repetitions(readResults(t, o.Output))[0].Judge()
		if got := second.Drift; len(got.Failed) != 1 || len(stored.Failed) != 1 || got.Rounds != stored.Rounds {
			t.Errorf("%d of %d rounds failed; in the file, %d of %d", len(got.Failed), got.Rounds, len(stored.Failed), stored.Rounds)
		}
	})
}
