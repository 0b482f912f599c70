package fleet

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestCompareDesigns(t *testing.T) {
	// Each letter is a node: l has limited locked memory, u has no limit, and o is of another type without one.
	for nodes, want := range map[string]record.Verdict{
		"lll": record.Warn, "llu": record.Warn, "lu": record.Fail, "luu": record.Fail, "loo": record.Warn,
	} {
		var found []record.Finding
		var facts []record.NodeFacts
		for i, kind := range nodes {
			f := record.Finding{ID: findingid.Memlock, Node: fmt.Sprint(i), Verdict: record.Pass}
			own := map[string]string{"CPU": fmt.Sprint(kind == 'o')}
			if kind == 'l' {
				f.Verdict, f.State = record.Warn, record.ByDesign
			}
			found, facts = append(found, f), append(facts, record.LiveNode(f.Node, "", own))
		}
		found = Judge(Input{Checks: record.Checks{Findings: found, Nodes: facts}})
		if ofFacts := record.Worst(found[len(nodes):]); found[0].Verdict != want || ofFacts == record.Fail {
			t.Errorf("%s: %s, expected %s; the facts: %s", nodes, found[0].Verdict, want, ofFacts)
		}
	}
}

// A node counts with the worst of its findings about a part, so identical nodes never fail each other.
func TestDesignThatLimitsSomeDevices(t *testing.T) {
	var found []record.Finding
	nodes := []record.NodeFacts{{Node: "a"}, {Node: "b"}}
	for _, n := range nodes {
		sound := record.Finding{ID: findingid.GPUDirect, Node: n.Node, Verdict: record.Pass}
		limited := record.Finding{ID: findingid.GPUDirect, Node: n.Node, Verdict: record.Warn, State: record.ByDesign}
		found = append(found, sound, limited, sound)
	}
	if found = Judge(Input{Checks: record.Checks{Findings: found, Nodes: nodes}}); record.Worst(found) != record.Warn {
		t.Errorf("%s, expected a warning", record.Worst(found))
	}
}

func TestSlotsOfOneTypeAreCompared(t *testing.T) {
	for otherLanes, want := range map[int]record.Verdict{2: record.Warn, 4: record.Warn, 8: record.Fail} {
		slot := func(node string, lanes int) record.Finding {
			return record.Finding{ID: findingid.PCIeLink, Node: node, Verdict: record.Warn, State: record.ByDesign,
				Slot: &record.Slot{GTs: 16, Lanes: lanes, PCI: "0000:41:00.0"}}
		}
		found := []record.Finding{slot("a", 4), slot("b", otherLanes)}
		found = Judge(Input{Checks: record.Checks{Findings: found, Nodes: []record.NodeFacts{{Node: "a"}, {Node: "b"}}}})
		if found[0].Verdict != want {
			t.Errorf("x4 beside x%d: %s, expected %s", otherLanes, found[0].Verdict, want)
		}
	}
}

// The first node has a slot of x8. Each word is a node: its number of GPUs, and n or w for a narrow or wide slot.
func TestNarrowSlotBesideMissingGPUs(t *testing.T) {
	for nodes, want := range map[string]record.Verdict{
		"3n 4w 4w": record.Fail,
		"3n 4n 4w": record.Warn, // as before it lost a GPU
		"4n 3n 4w": record.Warn, // as before the second node lost a GPU
		"2n 1w 1w": record.Warn, // its second card takes half of the lanes
	} {
		var in Input
		for i, word := range strings.Fields(nodes) {
			f := record.Finding{ID: findingid.PCIeLink, Node: fmt.Sprint(i), Verdict: record.Pass, Slot: &record.Slot{GTs: 16, Lanes: 16}}
			if word[1] == 'n' {
				f.Verdict, f.State, f.Slot.Lanes = record.Warn, record.ByDesign, 8
			}
			in.Findings = append(in.Findings, f)
			in.Nodes = append(in.Nodes, record.LiveNode(f.Node, "", map[string]string{gpusFact: word[:1] + " × " + desktop}))
		}
		if got := Judge(in)[0].Verdict; got != want || in.Findings[0].Verdict != record.Warn {
			t.Errorf("%s: %s, expected %s; the input has %s", nodes, got, want, in.Findings[0].Verdict)
		}
	}
}
