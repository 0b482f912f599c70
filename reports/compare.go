package reports

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives"
)

// CompareOptions say what counts as different.
type CompareOptions struct {
	Margin float64 // least change of speed that is claimed: 0.02 is 2 %
	Wire   float64 // GB/s that no rank's busbw can exceed, for records without a rated limit; 0: not known
}

// Comparison is several sides beside each other; the first is what the others
// are compared with.
type Comparison struct {
	Sides    []SideInfo `json:"sides"`
	Margin   float64    `json:"margin"`
	Differ   []Differ   `json:"differ,omitempty"`   // what is not the same on all sides
	Warnings []string   `json:"warnings,omitempty"` // what keeps a difference from being attributed, or from being found
	Rows     []Row      `json:"rows"`
	Nodes    []NodeRow  `json:"nodes,omitempty"` // of jobs beside tests
	told     []string   // what the times are that other tools' texts give
}

// Row is one case: an operation at one size in one scope.
type Row struct {
	Op      string            `json:"op"`
	Scope   string            `json:"scope"`
	Dtype   string            `json:"dtype"`
	Redop   string            `json:"redop,omitempty"`
	Root    *int              `json:"root,omitempty"`
	InPlace bool              `json:"in_place"`
	Bytes   int64             `json:"bytes"` // asked for; 0 where no side knows it
	With    map[string]string `json:"with,omitempty"`
	Cells   []Cell            `json:"cells"` // by side
	unsized bool              // Bytes is not known: a test that failed before its first row
}

// Cell is one side of a row. Change is of speed, against the first side: 0.05
// is 5 % faster.
type Cell struct {
	Launches int         `json:"launches"`
	Runs     int         `json:"runs"`
	Seconds  *float64    `json:"seconds,omitempty"`  // median of the launches' medians
	Interval *[2]float64 `json:"interval,omitempty"` // 95 % of the median, s; from 6 launches on
	Busbw    *float64    `json:"busbw_gb_per_s,omitempty"`
	Change   *float64    `json:"change,omitempty"`
	Between  *[2]float64 `json:"change_interval,omitempty"` // 95 %, bootstrap
	P        *float64    `json:"p,omitempty"`               // Mann–Whitney over launches, Holm over the rows
	Verdict  string      `json:"verdict,omitempty"`         // of this side against the first; see Faster and the others
	Why      string      `json:"why,omitempty"`             // of a verdict that needs it
	speeds   []float64   // of each launch
	launches []launchOf  // theirs
	sittings []float64   // median speed of each run
}

// void says that the cell has no figure to compare.
func (c *Cell) void() bool { return len(c.speeds) == 0 || c.Verdict == Wrong || c.Verdict == Beyond }

// ErrNothingInCommon says that no case is on the first side and on another.
var ErrNothingInCommon = errors.New("nothing in common")

// Compare sets sides beside each other, case by case. Whatever differs within
// one case of one side (an algorithm, a setting) tells its rows apart; what
// differs only between sides is what is compared, and is named. Errors are
// ErrNothingInCommon, and a side without results.
func Compare(sides []Side, o CompareOptions) (*Comparison, error) {
	c := &Comparison{Margin: o.Margin}
	for _, s := range sides {
		for _, f := range Figures(s.Results) {
			if f.Stated != nil && f.Timed && len(c.told) <= maxKinds {
				c.told = appendNew(c.told, f.timeIs())
			}
		}
	}
	for _, s := range sides {
		if len(s.Results) == 0 {
			return nil, fmt.Errorf("%s has no results", s.Label)
		}
	}
	c.Nodes = nodeRows(sides)
	sides, c.Warnings = alongside(withScopes(withLoopback(sides)))
	apart := within(sides)
	cases, order := gathered(sides, apart)
	for _, k := range order {
		if row := newRow(cases[k], apart, o); row.common() {
			c.Rows = append(c.Rows, row)
		}
	}
	if len(c.Rows) == 0 {
		if parts := bySetting(sides, apart); parts != nil {
			return compareParts(parts, c.Nodes, o)
		}
		return nil, fmt.Errorf("%w: %s", ErrNothingInCommon, foreign(sides, cases, order, apart))
	}
	slices.SortStableFunc(c.Rows, compareRows)
	for i := range sides {
		c.Sides = append(c.Sides, sideInfo(sides[i], i, cases))
		if i > 0 {
			c.judge(i)
		}
	}
	c.differences(sides, cases, order, apart)
	return c, nil
}

// common says that the first side has the case, and another.
func (r *Row) common() bool {
	n := 0
	for _, c := range r.Cells[1:] {
		if c.Launches > 0 || c.Verdict != "" {
			n++
		}
	}
	return n > 0 && (r.Cells[0].Launches > 0 || r.Cells[0].Verdict != "")
}

// compareRows puts all sizes of a thing together, in rising order.
func compareRows(a, b Row) int {
	if d := strings.Compare(a.head(), b.head()); d != 0 {
		return d
	}
	return int(min(max(a.Bytes-b.Bytes, -1), 1))
}

// head is what the sizes of one table share.
func (r *Row) head() string {
	place := "out of place"
	if r.InPlace {
		place = "in place"
	}
	text := fmt.Sprintf("%s %s, %s", name(r.Op), strings.TrimSpace(name(r.Dtype)+" "+name(r.Redop)), place)
	if r.Root != nil {
		text += fmt.Sprintf(", root %d", *r.Root)
	}
	if r.Scope != "" {
		text += ", scope " + name(r.Scope)
	}
	for _, k := range sortedKeys(r.With) {
		text += ", " + setting(k, r.With[k])
	}
	return text
}

// caseKey is the same for records that measure the same thing.
func (r *Result) caseKey() string {
	root := "-"
	if r.Root != nil {
		root = strconv.Itoa(*r.Root)
	}
	return fmt.Sprintf("%q", []string{r.Op, r.Scope, r.Dtype, r.Redop, root, strconv.FormatBool(r.InPlace), strconv.FormatInt(r.rounded(), 10)})
}

// rounded is the size that a record of another benchmark was asked for. Where each
// rank has a block of its own, nccl-tests rounds down to 16 bytes for each rank, so
// that sizes of different numbers of ranks differ: of those that it may have been,
// it is the one that most powers of two divide.
func (r *Result) rounded() int64 {
	op, err := collectives.ParseOp(r.Op)
	if err != nil || !op.Blocked() || r.Stated == nil || r.Asked > 0 || r.Bytes <= 0 || r.Ranks < 2 {
		return r.asked()
	}
	last := r.Bytes + 16*int64(r.Ranks) - 1
	for bit := 62; bit > 0; bit-- {
		if n := last >> bit << bit; n >= r.Bytes {
			return n
		}
	}
	return r.Bytes
}

// gathered sorts all records into cases, by side. apart are the dimensions
// that tell cases apart beside what is measured.
func gathered(sides []Side, apart []string) (cases map[string][][]Result, order []string) {
	cases = map[string][][]Result{}
	for i, s := range sides {
		for _, r := range s.Results {
			k := r.caseKey()
			for _, d := range apart {
				k += "\x00" + dimension(&r, d)
			}
			if cases[k] == nil {
				cases[k] = make([][]Result, len(sides))
				order = append(order, k)
			}
			cases[k][i] = append(cases[k][i], r)
		}
	}
	return cases, order
}
