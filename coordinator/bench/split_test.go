package bench

import (
	"errors"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

// Every group of a split stays on its rails, or the split is refused.
func TestSplitStaysOnRails(t *testing.T) {
	for _, c := range []struct {
		rule    string
		ranks   []int
		refused string // the group that is named
	}{
		{"MOD 8", []int{8, 8, 8}, ""},
		{"MOD 2", []int{8, 8, 8}, ""},
		{"DIV 4", []int{8, 8, 8}, ""},
		{"DIV 16", []int{8, 8, 8}, ""},
		{"DIV 24", []int{8, 8, 8, 8, 8}, ""},
		{"DIV 8", []int{8, 2, 2}, ""},         // only the smaller group has several nodes
		{"DIV 6", []int{8, 8, 8}, "group 1 "}, // group 0 is inside a node
		{"MOD 9", []int{8, 8, 8}, "group 0 "}, // one rank on each node, but on different rails
		{"MOD 3", []int{8, 8}, "group 0 "},    // three ranks on each node, but on different rails
		{"DIV 4", []int{4, 2, 2}, "group 1 "}, // it would run the schedule of a single node
	} {
		for _, crossNIC := range []string{"0", ""} {
			s := &Bench{req: &Request{Ops: []schedule.Op{schedule.AllReduce}, Algorithms: []string{record.AutoAlgorithm},
				Scopes: []string{record.GlobalScope}, Sizes: []int64{1 << 20}, InPlace: []bool{false},
				Settings: map[string]string{"NCCL_CROSS_NIC": crossNIC, "NCCL_MIN_CTAS": "1", "NCCL_BUFFSIZE": "4194304"}}}
			var err error
			if s.req.Split, err = record.ParseSplit(c.rule); err != nil {
				t.Fatal(err)
			}
			cases, _, err := s.req.Cases(nodes(c.ranks...))
			if crossNIC == "" && err != nil {
				t.Fatalf("%s on connected rails: %v", c.rule, err)
			}
			if crossNIC == "" {
				s.railsIsolated = errors.New("the rails are isolated")
				cases, err = s.FitToRails(cases)
			}
			if (err != nil) != (c.refused != "") || err != nil && !strings.Contains(err.Error(), c.refused) {
				t.Errorf("%+v, NCCL_CROSS_NIC=%s: %v", c, crossNIC, err)
			}
			for _, made := range cases {
				for _, own := range append(made.smallerCases(), made) {
					l, _ := layoutOf(own.params)
					if l.Nodes > 1 && l.PerNode > 1 && !l.IsRailLocal(own.op, own.algo) {
						t.Errorf("%+v, NCCL_CROSS_NIC=%s: %s crosses rails on %+v", c, crossNIC, own.algo, l)
					}
				}
			}
		}
	}
}
