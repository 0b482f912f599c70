package parse

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// draft is a table under construction.
type draft struct {
	*pairs.Table
	index   map[string]int // node index by lower-case name
	arrows  int            // number of lines with an arrow
	dropped [][2]string    // nodes of the rows without a usable value
	failed  []int          // indexes of the samples whose row reports a failure
	dates   []dateMark

	lost      [][2]string // nodes of the values that are unreadable, or slow but not used
	valueRows []valueRow
}

// node returns the index of a node, adding it if necessary. Host names are case-insensitive.
func (t *draft) node(name string) (int, error) {
	key := strings.ToLower(name)
	if i, ok := t.index[key]; ok {
		return i, nil
	}
	if len(t.Nodes) == pairs.MaxNodes {
		return 0, fmt.Errorf("more than %d nodes", pairs.MaxNodes)
	}
	t.index[key] = len(t.Nodes)
	t.Nodes = append(t.Nodes, name)
	return t.index[key], nil
}

// entry is one parsed bandwidth between two nodes.
type entry struct {
	from, to   string
	gbps       float64
	rail       int
	annotation string
	failed     bool // the row reports a failure next to the value
}

func (t *draft) add(v entry) error {
	a, err := t.node(v.from)
	if err != nil {
		return err
	}
	b, err := t.node(v.to)
	if err != nil {
		return err
	}
	return t.addByIndex(a, b, v)
}

// addByIndex adds a value between two nodes of the table.
func (t *draft) addByIndex(a, b int, v entry) error {
	switch {
	case a == b:
		return nil // the diagonal
	case len(t.Bandwidth) == pairs.MaxSamples:
		return fmt.Errorf("more than %d values", pairs.MaxSamples)
	case v.rail >= pairs.MaxRails:
		return fmt.Errorf("rail %d: expected at most %d", v.rail, pairs.MaxRails-1)
	}
	if v.failed {
		t.failed = append(t.failed, len(t.Bandwidth))
	}
	t.Rails = max(t.Rails, v.rail+1)
	t.Bandwidth = append(t.Bandwidth, pairs.Sample{A: a, B: b, Rail: v.rail, Direction: pairs.Both, Value: v.gbps, Annotation: v.annotation})
	return nil
}

// inferDirection decides whether the values are unidirectional. They are if lines have arrows, or if nearly all
// pairs appear in both orders with different values. Equal values in both orders count once.
func (p *textParser) inferDirection(t *draft) {
	order := t.SortedIndexes(pairs.Both)
	twice, differ := 0, 0
	var copies []int32
	for from := 0; from < len(order); {
		first := &t.Bandwidth[order[from]]
		a, b := min(first.A, first.B), max(first.A, first.B)
		to := from
		var back int32 = -1
		for ; to < len(order); to++ {
			s := &t.Bandwidth[order[to]]
			if min(s.A, s.B) != a || max(s.A, s.B) != b || s.Rail != first.Rail {
				break
			}
			if s.A != first.A {
				back = order[to]
			}
		}
		if back >= 0 {
			twice++
			differ += stats.Bit(t.Bandwidth[back].Value != first.Value)
			copies = append(copies, back)
		}
		from = to
	}
	how := "read as one value per direction: from the first node (the row) to the second (the column)"
	if t.arrows == 0 && (!inBothOrders(2*twice, len(t.Bandwidth)) || differ == 0) {
		t.Undirected = true
		how = "read as one value per pair, without a direction"
		if differ == 0 {
			for _, i := range copies {
				t.Bandwidth[i].Value = 0
			}
			t.Bandwidth = slices.DeleteFunc(t.Bandwidth, func(s pairs.Sample) bool { return s.Value == 0 })
		}
	} else {
		for i := range t.Bandwidth {
			t.Bandwidth[i].Direction = pairs.OneWay
		}
	}
	p.notes = textfmt.AppendUnique(p.notes, how)
}

// inBothOrders reports whether nearly all values belong to pairs that appear in both orders.
func inBothOrders(values, all int) bool { return values >= all*9/10 }

// addFailed adds a pair whose test gave no result.
func (p *textParser) addFailed(t *draft, v entry) error {
	v.gbps = pairs.FailedGBps
	p.failed++
	return t.add(v)
}

// zeroFailedRows discards the values of rows that report a failure. A clearly slow value stays, because it is the
// reason for the failure and more informative.
func (p *textParser) zeroFailedRows(t *draft) {
	if len(t.failed) == 0 {
		return
	}
	var passed []float64
	for i, s := range t.Bandwidth {
		if _, failed := slices.BinarySearch(t.failed, i); !failed {
			passed = append(passed, s.Value)
		}
	}
	slow, n := 0.0, 0
	if passed != nil {
		slow = straggler.SinglePair.Limit(straggler.SinglePair.Typical(passed))
	}
	for _, i := range t.failed {
		if s := &t.Bandwidth[i]; s.Value > max(slow, pairs.FailedGBps) {
			s.Value = pairs.FailedGBps
			n++
		}
	}
	if n > 0 {
		p.notes = append(p.notes, fmt.Sprintf("rows that report a failure count as failed despite their value: %d", n))
	}
}

// looksLikeNodes reports whether two words are node names: both are already known, or they are numbered names of
// one series.
func (t *draft) looksLikeNodes(a, b string) bool {
	return t.knows(a) && t.knows(b) || textio.NamePattern(a) == textio.NamePattern(b) && hasDigit(a)
}

func (t *draft) knows(name string) bool {
	_, ok := t.index[strings.ToLower(name)]
	return ok
}

// drop records the nodes of a row without a usable value.
func (t *draft) drop(a, b string) {
	if a != "" && b != "" && !summaryName.MatchString(a) && !summaryName.MatchString(b) {
		t.dropped = append(t.dropped, [2]string{a, b})
	}
}

// findUnmeasured lists the nodes that have no sample. The words of a dropped row count as nodes if either matches
// the name pattern of a known node.
func (t *draft) findUnmeasured() {
	series := map[string]bool{}
	for name := range t.index {
		series[textio.NamePattern(name)] = true
	}
	for _, ends := range t.dropped {
		if !series[textio.NamePattern(strings.ToLower(ends[0]))] && !series[textio.NamePattern(strings.ToLower(ends[1]))] {
			continue
		}
		for _, name := range ends {
			// the table is full
			if _, err := t.node(name); err != nil && !slices.Contains(t.Unmeasured, name) && len(t.Unmeasured) < pairs.MaxNodes {
				t.Unmeasured = append(t.Unmeasured, name)
			}
		}
	}
	seen, left := make([]bool, len(t.Nodes)), len(t.Nodes)
	for i := 0; i < len(t.Bandwidth) && left > 0; i++ {
		s := &t.Bandwidth[i]
		left -= stats.Bit(!seen[s.A]) + stats.Bit(!seen[s.B])
		seen[s.A], seen[s.B] = true, true
	}
	for n, name := range t.Nodes {
		if !seen[n] {
			t.Unmeasured = append(t.Unmeasured, name)
		}
	}
}

// numberRails sets the rail of each device to the number that ends its name. If those are not distinct, it numbers
// the devices alphabetically. It returns false if there are too many.
func (p *textParser) numberRails(rails map[string]int) bool {
	if len(rails) > pairs.MaxRails {
		return false
	}
	taken := map[int]bool{}
	for name := range rails {
		if n, err := strconv.Atoi(lastNumber.FindString(name)); err == nil && n < pairs.MaxRails {
			rails[name], taken[n] = n, true
		}
	}
	if len(taken) < len(rails) {
		names := slices.Sorted(maps.Keys(rails))
		for n, name := range names {
			rails[name] = n
		}
		p.notes = append(p.notes, "rails in order, from 0: "+strings.Join(names, ", "))
	}
	return true
}

// foldDevices splits names such as gpu01:mlx5_0 into node and rail, if every pair has the same device at both ends.
func (p *textParser) foldDevices(t *draft) {
	folded := &draft{Table: &pairs.Table{}, index: map[string]int{}}
	var nodes []int
	var devices []string
	rails := map[string]int{}
	for _, name := range t.Nodes {
		m := nodeDevice.FindStringSubmatch(name)
		if m == nil {
			return
		}
		n, _ := folded.node(m[1]) // cannot exceed MaxNodes
		nodes, devices, rails[m[2]] = append(nodes, n), append(devices, m[2]), 0
	}
	if t.Rails > 1 || slices.ContainsFunc(t.Bandwidth, func(s pairs.Sample) bool {
		return devices[s.A] != devices[s.B]
	}) || !p.numberRails(rails) {
		return
	}
	for i := range t.Bandwidth {
		s := &t.Bandwidth[i]
		s.A, s.B, s.Rail = nodes[s.A], nodes[s.B], rails[devices[s.A]]
		t.Rails = max(t.Rails, s.Rail+1)
	}
	for _, list := range [][][2]string{t.dropped, t.lost} {
		for i, ends := range list {
			for k, name := range ends {
				list[i][k], _, _ = strings.Cut(name, ":")
			}
		}
	}
	t.Nodes, t.index = folded.Nodes, folded.index
}
