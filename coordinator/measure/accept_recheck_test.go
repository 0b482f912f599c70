package measure

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestAcceptChecksAgainAfterTheLoad(t *testing.T) {
	simulate(t, "soak", func(t *testing.T) {
		sim, o := newCluster(t, 5, 2), newAcceptOptions(t)
		o.Soak = time.Minute
		xid := func(node, got string, v record.Verdict) record.Finding {
			return record.Finding{ID: findingid.GPUXid, Node: node, Subject: "GPU 0000:1b:00", Got: got, Verdict: v}
		}
		old := xid("gpu001", "Xid 13 × 1", record.Warn)
		hot := func(got string) record.Finding {
			return record.Finding{ID: findingid.KernelModule, Node: "gpu001", Got: got, Verdict: record.Warn}
		}
		sim.Findings = append(sim.Findings, old, hot("hot (9 days ago)"))
		began := time.Now()
		sim.Later = func(host string) ([]record.Finding, error) {
			if time.Since(began) < o.Soak {
				t.Error("checked before the end of the soak")
			}
			switch host {
			case "gpu001":
				return []record.Finding{old, xid(host, "Xid 94 × 1", record.Warn), hot("hot (2 lines)"),
					{ID: findingid.GPUProcesses, Node: host, Verdict: record.Warn, Got: "in use"},
					{ID: findingid.GPUClocks, Node: host, Verdict: record.Warn}}, nil
			case "gpu002":
				return []record.Finding{xid(host, "Xid 48 × 1", record.Fail)}, nil
			case "gpu003":
				return nil, errors.New("the node is being checked already")
			}
			return nil, nil
		}
		got := mustAccept(t, sim, o)
		var problems []string
		for _, f := range got.Findings() {
			if slices.Contains([]string{findingid.GPUXid, findingid.GPUProcesses, findingid.GPUClocks, findingid.KernelModule}, f.ID) {
				problems = append(problems, f.Got)
			}
		}
		slices.Sort(problems)
		expected := []string{"Xid 13 × 1", "after the load: Xid 48 × 1", "after the load: Xid 94 × 1",
			"after the load: hot (2 lines)", "after the load: in use", "hot (9 days ago)"}
		if !slices.Equal(problems, expected) {
			t.Errorf("found %q, want %q", problems, expected)
		}
		notPassed := slices.DeleteFunc(got.Statuses(), func(s accept.NodeStatus) bool { return s.Status == accept.Passed })
		want := []accept.NodeStatus{{Node: "gpu002", Status: accept.Failed}, {Node: "gpu003", Status: accept.Unverified}}
		if !slices.Equal(notPassed, want) {
			t.Errorf("%v, want %v", notPassed, want)
		}
	})
}

// Unknown messages of a driver change no verdict. The report has all, and the screen points to those of nodes that did not pass.
func TestAcceptKeepsUnknownDriverMessages(t *testing.T) {
	simulate(t, "one before the load and one under it", func(t *testing.T) {
		sim, o := newCluster(t, 5, 2), newAcceptOptions(t)
		message := func(node, text string) record.Finding {
			return record.Finding{ID: findingid.KernelLog, Node: node, Subject: "kernel log", Got: text, Verdict: record.NA}
		}
		sim.Findings = append(sim.Findings, message("gpu001", "old"))
		sim.Later = func(host string) ([]record.Finding, error) {
			return map[string][]record.Finding{
				"gpu001": {message(host, "old"), message(host, "new")},
				"gpu002": {message(host, "cause"), {ID: findingid.GPUXid, Node: host, Verdict: record.Fail}},
			}[host], nil
		}
		got := mustAccept(t, sim, o)
		var kept []string
		for _, f := range got.Findings() {
			if f.ID == findingid.KernelLog {
				kept = append(kept, f.Got)
			}
		}
		if want := []string{"old", "after the load: new", "after the load: cause"}; !slices.Equal(kept, want) {
			t.Errorf("kept %q, want %q", kept, want)
		}
		expectVerdict(t, got, record.Fail, "gpu002")
		var screen strings.Builder
		if got.WriteTable(&screen, ""); !strings.Contains(screen.String(), "kernel-log on gpu002;") {
			t.Error(screen.String())
		}
	})
}
