// Package findingmerge shortens reports for people. It merges the findings or diagnoses that have the same cause on
// many ports or GPUs of a node into one, such as "mlx5_[0-7] port 1: 13.98–14.05 GB/s".
//
// Two findings have the same cause if their id and verdict are equal, and their texts differ only in words that
// contain digits: device names, addresses and values. Merging affects only presentation. Verdicts and
// machine-readable formats use the original findings.
package findingmerge

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const (
	// minDevices is the number of devices from which a cause is merged. Fewer are easier to read one by one.
	minDevices = 4
	// maxIntegers is the number of different integers that are listed, not shown as a range. They may be error codes.
	maxIntegers = 4
	// maxWords is the number of different names that a text lists. A subject lists all.
	maxWords = 8
)

// Findings merges failures, warnings and unknowns with the same cause. A merged finding takes the place and the
// evidence of its first member. Nodes on which the same devices are affected get identical findings, whose ranges
// cover all of these nodes, so that a renderer can list them together.
func Findings(all []record.Finding) []record.Finding {
	entries := make([]entry, len(all))
	for i, f := range all {
		// Findings about the fabric name other nodes and switch ports, which must stay paired with their subjects.
		aboutFabric := f.ID == findingid.FabricLink || f.ID == findingid.Cabling || f.ID == findingid.Pairs
		if f.Verdict != record.Pass && f.Verdict != record.NA && !aboutFabric {
			entries[i] = entry{f.ID + " " + string(f.Verdict), f.Node, f.Subject, []string{f.Got, f.Want, f.Remedy}}
		}
	}
	var out []record.Finding
	for i, m := range merge(entries) {
		f := all[i]
		switch {
		case m == nil:
			out = append(out, f)
		case slices.Contains(m.firstOfNode, i):
			f.Subject, f.Got, f.Want, f.Remedy = m.subject, m.texts[0], m.texts[1], m.remedy(entries, 2)
			out = append(out, f)
		}
	}
	return out
}

// Diagnoses merges diagnoses with the same cause. Unlike Findings, it also merges the nodes: Node becomes a host list.
func Diagnoses(all []record.Diagnosis) []record.Diagnosis {
	entries := make([]entry, len(all))
	for i, d := range all {
		if d.Port == "" { // a port would not match the merged subject
			kind := fmt.Sprint(d.ID, " ", d.Sure, " ", len(d.Because))
			entries[i] = entry{kind, d.Node, d.Subject, slices.Concat([]string{d.Cause, d.Do}, d.Because, d.Not)}
		}
	}
	var out []record.Diagnosis
	for i, m := range merge(entries) {
		d := all[i]
		switch {
		case m == nil:
			out = append(out, d)
		case m.firstOfNode[0] == i:
			nodes := sliceutil.Map(m.firstOfNode, func(first int) string { return all[first].Node })
			d.Node, d.Subject, d.Cause, d.Do = textfmt.Hostlist(nodes), m.subject, m.texts[0], m.remedy(entries, 1)
			reasons, n := m.texts[2:], len(d.Because)
			d.Because, d.Not = reasons[:n:n], reasons[n:]
			out = append(out, d)
		}
	}
	return out
}

// entry is a finding or diagnosis. The zero entry is never merged.
type entry struct {
	kind          string // must be equal
	node, subject string
	texts         []string
}

// merged is one cause on the same devices of one or more nodes.
type merged struct {
	subject     string
	texts       []string
	members     []int // indices of its entries
	firstOfNode []int // the first member on each node
}

// remedy returns the text at index field as advice. Lists and ranges would break its commands, so advice that differs
// between devices is that of the first.
func (m *merged) remedy(entries []entry, field int) string {
	first := entries[m.members[0]]
	if m.texts[field] == first.texts[field] {
		return first.texts[field]
	}
	where := first.subject
	if len(m.firstOfNode) > 1 {
		where += " of " + first.node
	}
	return fmt.Sprintf("for %s, and likewise for %d more: %s", where, len(m.members)-1, first.texts[field])
}

// merge returns, for each entry, the group into which it was merged, or nil.
func merge(entries []entry) []*merged {
	type nodeKey struct{ cause, node string }
	var order []nodeKey
	byNode := map[nodeKey][]int{}
	for i, e := range entries {
		if e.kind == "" {
			continue
		}
		k := nodeKey{e.cause(), e.node}
		if byNode[k] == nil {
			order = append(order, k)
		}
		byNode[k] = append(byNode[k], i)
	}

	type groupKey struct{ cause, subject string }
	groups := map[groupKey]*merged{}
	out := make([]*merged, len(entries))
	for _, k := range order {
		members := byNode[k]
		if len(members) < minDevices {
			continue
		}
		subject, ok := mergeSubjects(sliceutil.Map(members, func(i int) string { return entries[i].subject }))
		if !ok {
			continue
		}
		m := groups[groupKey{k.cause, subject}]
		if m == nil {
			m = &merged{subject: subject}
			groups[groupKey{k.cause, subject}] = m
		}
		m.members = append(m.members, members...)
		m.firstOfNode = append(m.firstOfNode, members[0])
		for _, i := range members {
			out[i] = m
		}
	}

	for _, m := range groups {
		for field := range entries[m.members[0]].texts {
			m.texts = append(m.texts, mergeTexts(sliceutil.Map(m.members, func(i int) string { return entries[i].texts[field] })))
		}
	}
	return out
}

// cause returns a key that is equal for entries that differ only in words with digits. Their texts then have equal
// numbers of words.
func (e entry) cause() string {
	var b strings.Builder
	b.WriteString(e.kind)
	for _, text := range slices.Concat([]string{e.subject}, e.texts) {
		words := strings.Split(text, " ")
		for i, w := range words {
			if strings.ContainsFunc(w, isDigit) {
				words[i] = "0"
			}
		}
		b.WriteString(strconv.Quote(strings.Join(words, " ")))
	}
	return b.String()
}

func isDigit(r rune) bool { return r >= '0' && r <= '9' }

// variants returns, for each word position, the different words that the texts have there, in order of appearance.
func variants(texts []string) [][]string {
	type positioned struct {
		position int
		word     string
	}
	seen := map[positioned]bool{}
	out := make([][]string, strings.Count(texts[0], " ")+1)
	for _, text := range texts {
		for i, w := range strings.Split(text, " ") {
			if !seen[positioned{i, w}] {
				seen[positioned{i, w}] = true
				out[i] = append(out[i], w)
			}
		}
	}
	return out
}

// mergeSubjects lists the first word that identifies each subject, and elides other words that vary. ok is false if no
// single word identifies them.
func mergeSubjects(subjects []string) (subject string, ok bool) {
	var words []string
	for _, v := range variants(subjects) {
		prefix, middles, suffix := trimCommon(v)
		switch {
		case len(v) == 1:
			words = append(words, v[0])
		case len(v) == len(subjects) && !ok:
			words = append(words, prefix+bracketList(middles, len(middles))+suffix)
			ok = true
		default:
			words = append(words, prefix+"…"+suffix)
		}
	}
	return strings.Join(words, " "), ok
}

// mergeTexts replaces each word that varies with a range of numbers or a list.
func mergeTexts(texts []string) string {
	var words []string
	for _, v := range variants(texts) {
		if len(v) == 1 {
			words = append(words, v[0])
		} else if r, ok := numberRange(v); ok {
			words = append(words, r)
		} else {
			prefix, middles, suffix := trimCommon(v)
			words = append(words, prefix+bracketList(middles, maxWords)+suffix)
		}
	}
	return strings.Join(words, " ")
}

// numberRange returns "min–max" if all words are numbers, apart from punctuation, and are not just a few scattered
// integers.
func numberRange(words []string) (string, bool) {
	const punctuation = "()+,:;"
	var lowest, highest string
	var low, high float64
	integers := true
	for i, w := range words {
		number := strings.Trim(w, punctuation)
		v, err := strconv.ParseFloat(number, 64)
		if err != nil {
			return "", false
		}
		integers = integers && !strings.Contains(number, ".")
		if i == 0 || v < low {
			low, lowest = v, w
		}
		if i == 0 || v > high {
			high, highest = v, w
		}
	}
	if hasGaps := high-low >= float64(len(words)); integers && hasGaps && len(words) <= maxIntegers {
		return "", false
	}
	return strings.TrimRight(lowest, punctuation) + "–" + strings.TrimLeft(highest, punctuation), true
}

// trimCommon splits words into their common prefix, their differing middles and their common suffix. It does not split
// a run of digits.
func trimCommon(words []string) (prefix string, middles []string, suffix string) {
	prefix = words[0]
	for _, w := range words {
		for !strings.HasPrefix(w, prefix) {
			_, size := utf8.DecodeLastRuneInString(prefix)
			prefix = prefix[:len(prefix)-size]
		}
	}
	prefix = strings.TrimRightFunc(prefix, isDigit)
	suffix = words[0][len(prefix):]
	for _, w := range words {
		for !strings.HasSuffix(w[len(prefix):], suffix) {
			_, size := utf8.DecodeRuneInString(suffix)
			suffix = suffix[size:]
		}
	}
	suffix = strings.TrimLeftFunc(suffix, isDigit)
	middles = sliceutil.Map(words, func(w string) string { return w[len(prefix) : len(w)-len(suffix)] })
	return prefix, middles, suffix
}

// bracketList formats items as in a host list: "[0-3,6]", "[19,3b,4c]". It shows at most limit elements.
func bracketList(items []string, limit int) string {
	var numbers []int
	for _, item := range items {
		if n, err := strconv.Atoi(item); err == nil && n >= 0 && strconv.Itoa(n) == item {
			numbers = append(numbers, n)
		}
	}
	if len(numbers) == len(items) {
		slices.Sort(numbers)
		items = nil
		for _, r := range textfmt.Ranges(numbers) {
			item := strconv.Itoa(r.First)
			if r.Last > r.First {
				item += "-" + strconv.Itoa(r.Last)
			}
			items = append(items, item)
		}
	}
	if len(items) > limit {
		items = append(items[:limit:limit], "…")
	}
	return "[" + strings.Join(items, ",") + "]"
}
