package accept

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestCandidatesHaveEveryFaultThatExplains(t *testing.T) {
	random, ids := rand.New(rand.NewPCG(1, 2)), findingid.All()
	devices := []record.Device{{}, {PCI: "0000:18:00.0"}, {PCI: "0000:18:00.1"}, {PCI: "0000:18:00.0", Name: "mlx5_0"}, {Name: "mlx5_0"},
		{PCI: "0000:28:00.0", Name: "mlx5_1"}}
	var findings []record.Finding
	for range 500 {
		findings = append(findings, record.Finding{ID: ids[random.IntN(len(ids))].ID, Node: "a", Device: devices[random.IntN(len(devices))],
			Verdict: []record.Verdict{record.Warn, record.Fail}[random.IntN(2)]})
	}
	problems := new(Input).problemsOf(map[string]int{"a": 0}, [][]record.Finding{findings})
	explained := 0
	for _, p := range problems {
		x := newFaultIndex()
		x.add(&fault{root: p})
		for _, q := range problems {
			if explanation(x.byNode["a"], q, q.places) == nil {
				continue
			}
			if explained++; len(x.candidates(q)) != 1 {
				t.Fatalf("%s at %+v explains %s at %+v, but is no candidate", p.finding.ID, p.places, q.finding.ID, q.places)
			}
		}
	}
	if explained < 1000 {
		t.Errorf("only %d pairs were linked", explained)
	}
}

func TestErrorsOfOtherDevicesAreNoCandidates(t *testing.T) {
	var findings []record.Finding
	for i := range 100 {
		findings = append(findings, record.Finding{ID: findingid.KernelAERCorrected, Node: "a", Verdict: record.Warn,
			Device: record.Device{PCI: fmt.Sprintf("0000:%02x:00.0", i)}})
	}
	x := newFaultIndex()
	for i, p := range new(Input).problemsOf(map[string]int{"a": 0}, [][]record.Finding{findings}) {
		if n := len(x.candidates(p)); n != 0 {
			t.Fatalf("device %d has %d candidates", i, n)
		}
		x.add(&fault{root: p})
	}
}
