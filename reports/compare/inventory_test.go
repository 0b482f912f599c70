package compare

import (
	"fmt"
	"testing"

	"busbw/reports/record"
)

// withItem gives the nodes from gpu<first> on one value of an item each.
func withItem(name string, first int, values ...string) recordEdit {
	nodes := record.NodeInventories{}
	for i, value := range values {
		nodes.Add(fmt.Sprintf("gpu%d", first+i), map[string]string{name: value})
	}
	return func(r *record.Result) { r.Inventory = append(r.Inventory, nodes.Inventory(nil)...) }
}

func withNCCL(version string) recordEdit {
	return func(r *record.Result) { r.Effective = stringMap{record.NCCLVersion: version} }
}

func TestInventoryDifferences(t *testing.T) {
	driver := func(first int, values ...string) recordEdit { return withItem(record.ItemDriver, first, values...) }
	type edits = []recordEdit
	for name, c := range map[string]struct {
		a, b edits
		want string
	}{
		"all nodes":             {edits{driver(0, "1", "1")}, edits{driver(0, "2", "2")}, "[{GPU driver [1 2] false}]"},
		"other nodes":           {edits{driver(0, "1", "1")}, edits{driver(1, "1", "1", "1")}, "[]"},
		"other nodes and value": {edits{driver(0, "1")}, edits{driver(5, "2", "2")}, "[{GPU driver [1 2] false}]"},
		"one node": {edits{driver(0, "1", "1", "1")}, edits{driver(0, "1", "2", "1")},
			"[{GPU driver [1 1 on 2 nodes, 2 on gpu1] false}]"},
		"one more node": {edits{driver(0, "1", "1", "2")}, edits{driver(0, "1", "2", "2")},
			"[{GPU driver [1 on 2 nodes, 2 on gpu2 2 on 2 nodes, 1 on gpu0] false}]"},
		"the same mixture": {edits{driver(0, "1", "1", "2")}, edits{driver(1, "1", "2", "2")}, "[]"},
		"many values": {edits{driver(0, "1")}, edits{driver(0, "1", "2", "3", "4", "5")},
			"[{GPU driver [1 1 on gpu0, 2 on gpu1, 3 on gpu2, and 2 more values] false}]"},
		"not recorded": {edits{driver(0, "1"), withNCCL("2.26.2")}, nil, "[]"},
		"CUDA follows the driver": {edits{driver(0, "1"), withItem(record.ItemCUDA, 0, "12")},
			edits{driver(0, "2"), withItem(record.ItemCUDA, 0, "13")}, "[{GPU driver [1 2] false} {CUDA [12 13] true}]"},
		"NCCL": {edits{withNCCL("2.26.2")}, edits{withNCCL("2.28.3")}, "[{NCCL [2.26.2 2.28.3] false}]"},
		"NCCL follows the library": {edits{withNCCL("2.26.2")}, edits{withNCCL("2.28.3"), ofConfig(stringMap{"library": "x"})},
			"[{library [(unset) x] false} {NCCL [2.26.2 2.28.3] true}]"},
		"a log of that NCCL": {edits{withNCCL("2.26.2")}, edits{ofConfig(stringMap{"nccl_version": "2.26.2"})}, "[]"},
		"a log of another NCCL": {edits{withNCCL("2.26.2")}, edits{ofConfig(stringMap{"nccl_version": "2.28.3"})},
			"[{nccl_version [2.26.2 2.28.3] false}]"},
	} {
		got := mustCompare(t, []Side{{"a", records{taking(1, c.a...)}}, {"b", records{taking(1, c.b...)}}}, CompareOptions{})
		expectListed(t, name, c.want, got.Differ)
	}
}

func TestInventoryOfAHistory(t *testing.T) {
	kernel := func(version string) recordEdit { return withItem(record.ItemKernel, 0, version) }
	history := records{taking(1, kernel("5")), taking(1, ofRun("later"), kernel("6"))}
	sides := []Side{{"a", history}, {"b", records{taking(1, ofRun("b"), kernel("5"))}}, {"c", records{taking(1, ofRun("c"), asTree)}}}
	got := mustCompare(t, sides, CompareOptions{})
	expectListed(t, "the last difference", "{kernel [5 on gpu0, 6 on gpu0 5 (not recorded)] false}", got.Differ[len(got.Differ)-1])
	for _, w := range got.Warnings {
		if numbersOf(w) == "2" {
			t.Errorf("what c does not record counts as a second difference: %s", w)
		}
	}
}

func TestVariablesOfAcceptances(t *testing.T) {
	a := Setup{Results: records{taking(1, asNCCL), taking(1, ofConfig(stringMap{"NCCL_IB_TC": "0"}))}}
	b := Setup{Results: records{
		taking(1, asNCCL, ofConfig(stringMap{"NCCL_ALGO": "Ring"}), withNCCL("2.28.3")),
		taking(1, ofConfig(stringMap{"NCCL_IB_TC": "106", "NCCL_NEW": "1"})),
		taking(1, ofScope(record.DeviceScope), ofConfig(stringMap{"NCCL_IB_TC": "7"})),
	}}
	differ, unrecorded := SetupDifferences(a, b)
	expectListed(t, "differences", "[{NCCL_ALGO [(unset) Ring] false} {NCCL_IB_TC [0 106] false}] [[NCCL] []]", differ, unrecorded)
}
