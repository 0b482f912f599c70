package record

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/stats"
)

// Split describes the groups into which a SplitRule cut the global scope. They are in the order of their colors.
// The groups of a workload have no rule.
type Split struct {
	Rule  string   `json:"rule"`  // as SplitRule.String returns it, or ""
	Nodes int      `json:"nodes"` // the most that one group spans
	Names []string `json:"names"` // by group, where its ranks are: "local rank 3 of gpu01 to gpu64"
	// Ranks holds the number of ranks of each group, if they differ. Result.Ranks is then that of group 0, the largest.
	Ranks []int `json:"ranks,omitempty"`
	Idle  int   `json:"idle,omitempty"` // ranks that are in no group
}

// ShapeText describes a group: "16 ranks on 2 nodes".
func ShapeText(ranks, nodes int) string {
	return textfmt.Count(ranks, "rank") + " on " + textfmt.Count(nodes, "node")
}

// GroupShape describes the groups of a split that has no rule: "groups of 4 ranks on 2 nodes". It is "" for any other result.
func (r *Result) GroupShape() string {
	if r.Split == nil || r.Split.Rule != "" {
		return ""
	}
	return "groups of " + ShapeText(r.Ranks, r.Split.Nodes)
}

// SplitText names the split of r, which must have one: "split AND 0x7", or its GroupShape.
func (r *Result) SplitText() string { return cmp.Or(r.GroupShape(), "split "+r.SplitRule().String()) }

// RanksText returns the size of the groups, of which the first has the given ranks: "8 ranks", "5 to 6 ranks". s may be nil.
func (s *Split) RanksText(first int) string {
	if s == nil || len(s.Ranks) == 0 {
		return textfmt.Count(first, "rank")
	}
	return fmt.Sprintf("%d to %d ranks", slices.Min(s.Ranks), first)
}

// GroupSizeText returns the size of the groups of r, to follow "2 groups of".
func (r *Result) GroupSizeText() string {
	if r.HasUnequalGroups() && r.Split == nil {
		return "different sizes (" + textfmt.Count(r.Ranks, "rank") + " in the first)"
	}
	return r.Split.RanksText(r.Ranks)
}

// HasUnequalGroups reports whether the groups of r differ in size.
func (r *Result) HasUnequalGroups() bool {
	return r.Split != nil && len(r.Split.Ranks) > 0 || r.Stated != nil && r.Stated.UnequalGroups
}

// GroupRanks returns the number of ranks of group g.
func (r *Result) GroupRanks(g int) int {
	if r.Split == nil || g >= len(r.Split.Ranks) {
		return r.Ranks
	}
	return r.Split.Ranks[g]
}

// TotalRanks returns the number of ranks of all groups.
func (r *Result) TotalRanks() int {
	if r.Split == nil || len(r.Split.Ranks) == 0 {
		return r.Ranks * max(r.Groups, 1)
	}
	return sliceutil.Sum(r.Split.Ranks)
}

// LaunchedRanks is TotalRanks with the ranks that are in no group.
func (r *Result) LaunchedRanks() int {
	if r.Split == nil {
		return r.TotalRanks()
	}
	return r.TotalRanks() + r.Split.Idle
}

// SplitRule computes a color from a global rank, as NCCL_TESTS_SPLIT does. Ranks of one color form a group. The zero
// value gives all ranks the same color.
type SplitRule struct {
	op    splitOp
	value uint64
}

type splitOp int

const (
	splitAnd splitOp = iota
	splitOr
	splitMod
	splitDiv
)

// spellings returns the name and the symbol of an operation.
func (o splitOp) spellings() [2]string {
	return [...][2]string{{"AND", "&"}, {"OR", "|"}, {"MOD", "%"}, {"DIV", "/"}}[o]
}

// ParseSplit parses a value of NCCL_TESTS_SPLIT: an operation and a decimal, hexadecimal, octal or binary number.
func ParseSplit(text string) (SplitRule, error) {
	upper := strings.ToUpper(strings.TrimSpace(text))
	for op := splitAnd; op <= splitDiv; op++ {
		for _, spelling := range op.spellings() {
			number, ok := strings.CutPrefix(upper, spelling)
			if !ok {
				continue
			}
			value, err := strconv.ParseUint(strings.TrimSpace(number), 0, 32)
			if err == nil && (value > 0 || op == splitAnd || op == splitOr) {
				return SplitRule{op, value}, nil
			}
		}
	}
	return SplitRule{}, errors.New(`expected AND or OR with a mask, or MOD or DIV with a number above 0, such as "AND 0x7" or "DIV 8"`)
}

// ParseSplitMask parses a value of NCCL_TESTS_SPLIT_MASK. It is hexadecimal, with or without 0x.
func ParseSplitMask(text string) (SplitRule, error) {
	digits := strings.TrimPrefix(strings.ToLower(strings.TrimSpace(text)), "0x")
	value, err := strconv.ParseUint(digits, 16, 64)
	if err != nil {
		return SplitRule{}, errors.New("expected a hexadecimal mask, such as 0x7")
	}
	return SplitRule{splitAnd, uint64(uint32(value))}, nil // no rank has a higher bit
}

// String returns the rule in the syntax of ParseSplit: "AND 0x7", "DIV 8".
func (s SplitRule) String() string {
	if s.op == splitAnd || s.op == splitOr {
		return fmt.Sprintf("%s %#x", s.op.spellings()[0], s.value)
	}
	return fmt.Sprintf("%s %d", s.op.spellings()[0], s.value)
}

// Color returns the color of a global rank. nccl-tests prints it as the rank's group.
func (s SplitRule) Color(rank int) int {
	switch r := uint64(rank); s.op {
	case splitOr:
		return int(r | s.value)
	case splitMod:
		return int(r % s.value)
	case splitDiv:
		return int(r / s.value)
	default:
		return int(r & s.value)
	}
}

// Groups returns the global ranks of each group, in the order of the colors.
func (s SplitRule) Groups(ranks int) [][]int {
	byColor := map[int][]int{}
	for rank := range ranks {
		byColor[s.Color(rank)] = append(byColor[s.Color(rank)], rank)
	}
	var groups [][]int
	for _, color := range slices.Sorted(maps.Keys(byColor)) {
		groups = append(groups, byColor[color])
	}
	return groups
}

// normal returns the same rule for the two that form the same groups: AND 0x7 is MOD 8, and OR 0x7 is DIV 8.
func (s SplitRule) normal() SplitRule {
	lowBits := s.value&(s.value+1) == 0
	switch {
	case lowBits && s.op == splitAnd:
		return SplitRule{splitMod, s.value + 1}
	case lowBits && s.op == splitOr:
		return SplitRule{splitDiv, s.value + 1}
	}
	return s
}

// SplitRule returns the rule that formed the groups of r. Without one, it is the zero value.
func (r *Result) SplitRule() SplitRule {
	if r.Split == nil {
		return SplitRule{}
	}
	rule, _ := ParseSplit(r.Split.Rule) // Check has parsed it
	return rule
}

// checkSplit checks that a split describes the groups of its result.
func (r *Result) checkSplit() error {
	s := r.Split
	if s == nil {
		return nil
	}
	if _, err := ParseSplit(s.Rule); err != nil && s.Rule != "" {
		return fmt.Errorf("split %.40q: %w", s.Rule, err)
	}
	if len(s.Names) != r.Groups || s.Nodes < 1 || s.Nodes > r.Nodes {
		return fmt.Errorf("a split has %d names and groups of %d nodes: expected %d names and 1 to %d nodes",
			len(s.Names), s.Nodes, r.Groups, r.Nodes)
	}
	if len(s.Ranks) > 0 && (len(s.Ranks) != r.Groups || slices.Min(s.Ranks) < 1 || slices.Max(s.Ranks) != r.Ranks) {
		return fmt.Errorf("a split has %d sizes from %d to %d: expected %d sizes from 1 to %d",
			len(s.Ranks), slices.Min(s.Ranks), slices.Max(s.Ranks), r.Groups, r.Ranks)
	}
	return nil
}

// GroupName identifies group g of a split in a sentence: "group 3 (local rank 3 of gpu01 to gpu64)".
func (r *Result) GroupName(g int) string {
	return fmt.Sprintf("group %d (%s)", g, textfmt.Sanitize(r.Split.Names[g], 200))
}

// SlowestGroup returns the index of the slowest group of a split. ok is false if the groups have no valid times.
func (m *Measurement) SlowestGroup() (group int, ok bool) {
	if len(m.GroupSeconds) == 0 || m.HasWrongData() {
		return 0, false
	}
	return slices.Index(m.GroupSeconds, slices.Max(m.GroupSeconds)), true
}

// mergeGroupTimes returns the time of each group of a split: that of its slowest rank, as the median of the launches.
// It returns nil for other results.
func mergeGroupTimes(launches []*Result) []float64 {
	var byGroup [][]float64
	for _, r := range launches {
		if r.Split == nil || r.Error != "" || len(r.RankP50) == 0 || len(r.RankP50) != r.TotalRanks() ||
			len(r.Split.Names) != r.Groups {
			continue
		}
		if byGroup == nil {
			byGroup = make([][]float64, r.Groups)
		}
		rest := r.RankP50
		for g := range min(r.Groups, len(byGroup)) {
			byGroup[g] = append(byGroup[g], slices.Max(rest[:r.GroupRanks(g)]))
			rest = rest[r.GroupRanks(g):]
		}
	}
	return sliceutil.Map(byGroup, stats.Median)
}
