package measure

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"unicode"

	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/record/nodename"
)

// Leaves maps nodes to their leaf switches.
type Leaves struct {
	ByNode map[string]string // leaf by node name; nil: unknown
	File   string            // the file given with --leaves, if any
}

// maxLeavesBytes bounds the size of a --leaves file, which may be a cable map (cables.MaxFileBytes).
const maxLeavesBytes = 64 << 20

// ReadLeaves parses a file that maps nodes to leaf switches: "NODE LEAF" lines, or a table with such columns.
func ReadLeaves(name string) (map[string]string, error) {
	text, err := textio.ReadFile(name, maxLeavesBytes)
	if err != nil {
		return nil, fmt.Errorf("--leaves: %w", err)
	}
	tables, err := textio.Tables(text)
	if err != nil {
		return nil, fmt.Errorf("--leaves %s: %w", name, err)
	}
	if i := slices.IndexFunc(tables, func(t textio.Table) bool { return t.IsShifted }); i >= 0 {
		return nil, fmt.Errorf("--leaves %s %w", name, textio.LongRowError(tables[i].Rows[0].Line))
	}
	rows := leafRows(tables)
	node, leaf, first := 0, 1, 0
	for i, r := range rows {
		n := columnIndex(r.Cells, "node", "nodename", "host", "hostname", "server", "name")
		l := columnIndex(r.Cells, "leaf", "switch", "rack", "tor")
		if n >= 0 && l >= 0 {
			node, leaf, first = n, l, i+1 // rows above the header are a title
			break
		}
	}
	out, spelled := map[string]string{}, map[string]string{} // leaf names ignore case; the first spelling wins
	for _, r := range rows[first:] {
		c := r.Cells
		if !strings.ContainsFunc(strings.Join(c, ""), func(c rune) bool { return unicode.IsLetter(c) || unicode.IsDigit(c) }) {
			continue // a separator or an empty line
		}
		if len(c) <= max(node, leaf) || c[node] == "" || c[leaf] == "" || first == 0 && len(c) != 2 {
			return nil, fmt.Errorf("--leaves %s line %d: expected a node and its leaf, or columns named node and leaf", name, r.Line)
		}
		if err := textio.CheckName(r.Line, c[node], c[leaf]); err != nil {
			return nil, fmt.Errorf("--leaves %s %w", name, err)
		}
		key := strings.ToLower(c[leaf])
		spelled[key] = cmp.Or(spelled[key], c[leaf])
		out[c[node]] = spelled[key]
	}
	if len(out) == 0 {
		return nil, fmt.Errorf("--leaves %s: no node and leaf found: expected lines \"NODE LEAF\"", name)
	}
	return out, nil
}

// leafRows flattens tables into rows, without comments and trailing empty cells.
func leafRows(tables []textio.Table) (rows []textio.Row) {
	add := func(line int, cells []string) {
		if i := slices.IndexFunc(cells, func(c string) bool { return strings.HasPrefix(c, "#") }); i >= 0 {
			cells = cells[:i]
		}
		for len(cells) > 0 && cells[len(cells)-1] == "" {
			cells = cells[:len(cells)-1]
		}
		rows = append(rows, textio.Row{Line: line, Cells: cells})
	}
	for _, t := range tables {
		for _, l := range t.Above {
			text, _, _ := strings.Cut(l.Cells[0], "#")
			cells := t.Cells(text)
			if len(cells) < 2 {
				cells = strings.Fields(text)
			}
			add(l.Line, cells)
		}
		if t.HasHeader {
			add(t.Rows[0].Line-1, t.Columns)
		}
		for _, r := range t.Rows {
			add(r.Line, r.Cells)
		}
	}
	return rows
}

// columnIndex returns the index of the first header cell that is one of words, or -1.
func columnIndex(cells []string, words ...string) int {
	return slices.IndexFunc(cells, func(c string) bool { return slices.Contains(words, strings.ToLower(strings.TrimSpace(c))) })
}

// For returns the leaf of each node, or nil if none is known. The note describes names that do not match.
func (f Leaves) For(nodes []nodename.Node) (leaves []string, note string) {
	if f.ByNode == nil {
		return nil, ""
	}
	names := slices.Sorted(maps.Keys(f.ByNode))
	index, used := nodename.NewIndex(nodename.Named(names, nil)), map[string]bool{}
	var without []string
	for _, n := range nodes {
		name, ok := index.Find(n)
		if ok {
			used[name] = true
		} else {
			without = append(without, n.Name)
		}
		leaves = append(leaves, f.ByNode[name])
	}
	unused := slices.DeleteFunc(names, func(n string) bool { return used[n] })
	switch {
	case f.File == "": // a cable map that was picked up implicitly causes no warning
		if len(used) == 0 {
			return nil, ""
		}
	case len(used) == 0:
		return nil, fmt.Sprintf("--leaves %s has no effect: none of its names (%s) is a node of this cluster (%s)",
			f.File, textfmt.Some(unused), textfmt.Some(without))
	case len(without) > 0:
		note = fmt.Sprintf("--leaves %s has no leaf for %s", f.File, textfmt.Some(without))
		if len(unused) > 0 {
			note += fmt.Sprintf("; names that match no node: %s", textfmt.Some(unused))
		}
	case len(unused) > 0:
		note = fmt.Sprintf("--leaves %s: no node is named %s", f.File, textfmt.Some(unused))
	}
	return leaves, note
}
