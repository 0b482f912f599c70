package measure

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/store"
)

func expectOnCertificate(t *testing.T, got *AcceptResult, text string) {
	t.Helper()
	for _, name := range []string{"report.md", "report.html"} {
		if page, err := os.ReadFile(filepath.Join(got.Dir, name)); !strings.Contains(string(page), text) {
			t.Errorf("%s lacks %q; error %v", name, text, err)
		}
	}
}

func TestPacketLossIsAStoredWarning(t *testing.T) {
	simulate(t, "accept", func(t *testing.T) {
		sim := newCluster(t, 6, 1)
		sim.Losses = func([]int) []launch.Loss { // in each launch; the node explains its link
			return []launch.Loss{{Nodes: []int{1, 4}, Share: 0.05}, {Nodes: []int{4}, Peers: 5, Share: 0.018}}
		}
		got := mustAccept(t, sim, defaultAcceptOptions(t))
		if got.Verdict != record.Warn || len(got.Passing()) != 6 || !got.OK() {
			t.Errorf("%+v", got.Conclusion)
		}
		stored, err := inputs.Read([]string{filepath.Join(got.Dir, store.AcceptanceResults)}, inputs.Options{})
		if err != nil {
			t.Fatal(err)
		}
		for _, all := range [][]record.Finding{got.Findings(), LossFindings(stored.Records...)} {
			found := sliceutil.Filter(all, func(f record.Finding) bool { return f.ID == findingid.PacketLoss })
			if len(found) != 1 || found[0].Node != "gpu004" || found[0].Verdict != record.Warn {
				t.Errorf("%+v", found)
			}
		}
		expectOnCertificate(t, got, "1.8 %")
	})
}

func TestWarningsOfPairsAreOnTheCertificate(t *testing.T) {
	simulate(t, "leaves", func(t *testing.T) {
		o := defaultAcceptOptions(t)
		o.Leaves = Leaves{File: "leaves.txt", ByNode: map[string]string{"stranger": "leaf1"}}
		expectOnCertificate(t, mustAccept(t, newCluster(t, 3, 1), o), "stranger")
	})
}

func TestRunWithPacketLossResumes(t *testing.T) {
	simulate(t, "run", func(t *testing.T) {
		sim, first := newCluster(t, 2, 1), newRunOptions(t, 2)
		sim.Losses = func([]int) []launch.Loss { return []launch.Loss{{Nodes: []int{0, 1}, Share: 0.05}} }
		if _, err := Run(interruptAt(t, sim, launch.KindCase, 5), setupOn(sim, t.Output()), first); err == nil {
			t.Fatal("not interrupted")
		}
		second := RunOptions{Request: newRequest(t, record.RunVerb), Launches: 2, Resume: first.Output}
		got, err := Run(t.Context(), setupOn(newCluster(t, 2, 1), t.Output()), second)
		if err != nil || len(got.Results) != 6 || len(LossFindings(got.Incidents...)) != 2 || Repetitions(got.Incidents) != nil {
			t.Errorf("%d results, incidents %+v, error %v", len(got.Results), got.Incidents, err)
		}
	})
}
