package record

import (
	"fmt"
	"strings"

	"busbw/reports/textfmt"
)

// Split describes the groups into which NCCL_TESTS_SPLIT cut the global scope.
type Split struct {
	Rule  string   `json:"rule"`  // in its normal form: "AND 0x7", "DIV 8"
	Nodes int      `json:"nodes"` // that one group spans
	Names []string `json:"names"` // by group: "group 3 (rank 3 of gpu01 to gpu64)"
}

// Values of Result.Average: nccl-tests' -a 0, 1 and 2.
const (
	AverageRank0 = "rank0"
	AverageMean  = "mean"
	AverageMin   = "min"
)

// Variant describes the split and the options of nccl-tests that set r apart from a plain measurement:
// "split AND 0x7, -G 4". It returns "" if there are none. Results of different variants are different cases.
func (r *Result) Variant() string {
	var parts []string
	if r.Split != nil {
		parts = append(parts, "split "+textfmt.SanitizeCell(r.Split.Rule))
	}
	if r.GraphLaunches != 0 {
		parts = append(parts, fmt.Sprintf("-G %d", r.GraphLaunches))
	}
	if r.Unalign != 0 {
		parts = append(parts, fmt.Sprintf("-u %d", r.Unalign))
	}
	if r.NullStream {
		parts = append(parts, "-y 1")
	}
	if r.Average != "" {
		parts = append(parts, "-a "+textfmt.SanitizeCell(r.Average))
	}
	return strings.Join(parts, ", ")
}
