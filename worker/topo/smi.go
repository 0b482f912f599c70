package topo

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/record"
)

// Limits on a saved matrix.
const (
	maxMatrixBytes = 1 << 20 // bytes
	maxColumns     = 256
)

// ErrNoMatrix means that a text contains no output of nvidia-smi topo -m.
var ErrNoMatrix = errors.New("no topology matrix found (the output of nvidia-smi topo -m begins with a line of GPU0 GPU1 …; " +
	"that of topo -p2p is for busbw check --from; NCCL's topology XML begins with <system>)")

var (
	labelPattern = lazyregexp.New(`^(X|NV[0-9]{1,3}|PIX|PXB|PHB|NODE|SYS|SOC)$`)
	joinedPaths  = lazyregexp.New(`^(NV[0-9]{1,2}|PIX|PXB|PHB|NODE|SYS)(NV[0-9]{1,2}|PIX|PXB|PHB|NODE|SYS)$`)
	deviceName   = lazyregexp.New(`^[A-Za-z][A-Za-z0-9_.-]{0,63}$`)
	csvLine      = lazyregexp.New(`^[\w"]*,`)
	kernelList   = lazyregexp.New(`^[0-9]+(-[0-9]+)?(,[0-9]+(-[0-9]+)?)*$`)
)

// ParseSMI parses the output of nvidia-smi topo -m, and ignores any text around it.
func ParseSMI(name string, r io.Reader) (record.Topology, error) {
	b, err := textio.ReadAll(r, maxMatrixBytes)
	if err != nil {
		return record.Topology{}, err
	}
	return ParseMatrix(name, string(b))
}

// ParseMatrix is like ParseSMI for text that is already decoded, such as an element of Matrices.
func ParseMatrix(name, text string) (record.Topology, error) {
	var columns []string
	affinity := false // the header has an affinity column
	rows := map[string][]string{}
	nicNames := map[string]string{} // NIC0 → mlx5_0
	for line := range strings.Lines(text) {
		f := splitJoinedCells(splitCells(line))
		switch {
		case columns == nil:
			columns, affinity = parseHeader(f)
		case !affinity && len(rows) == 0 && len(f) > 1 && f[0] == columns[0] &&
			slices.ContainsFunc(f[1:], func(w string) bool { return !labelPattern.MatchString(w) }):
			columns = nil // another matrix, such as that of nvidia-smi topo -p2p
		case len(f) == 2 && strings.HasSuffix(f[0], ":") && strings.HasPrefix(f[0], "NIC") && deviceName.MatchString(f[1]):
			nicNames[strings.TrimSuffix(f[0], ":")] = f[1]
		case len(f) > len(columns) && slices.Contains(columns, f[0]):
			if rows[f[0]] == nil {
				rows[f[0]] = f[1:]
			}
		}
	}
	if len(columns) == 0 || len(rows) == 0 {
		return record.Topology{}, ErrNoMatrix
	}
	return fromMatrix(name, columns, rows, nicNames)
}

// Matrices splits a text at the header line of each matrix. Each part is truncated to what ParseSMI accepts.
func Matrices(text string) (out []string) {
	var heads []int
	at := 0
	for l := range strings.Lines(text) {
		if strings.Contains(l, "GPU0") {
			if columns, _ := parseHeader(splitCells(l)); columns != nil {
				heads = append(heads, at)
			}
		}
		at += len(l)
	}
	heads = append(heads, at)
	for i, end := range heads[1:] {
		out = append(out, text[heads[i]:min(end, heads[i]+maxMatrixBytes/2)])
	}
	return out
}

// splitCells splits a line into cells. It also accepts Markdown and CSV; elsewhere, commas belong to CPU lists.
func splitCells(line string) []string {
	b := []byte(line)
	csv, quoted := csvLine.MatchString(line), false
	for i, c := range b {
		quoted = quoted != (c == '"')
		if c == '|' || c == ';' || c == '"' || c == ',' && csv && !quoted {
			b[i] = ' '
		}
	}
	return strings.Fields(string(b))
}

// splitJoinedCells separates cells that run together, as in "NODESYS". A terminal drops the tab where it wraps a
// line.
func splitJoinedCells(f []string) (out []string) {
	for _, w := range f {
		if m := joinedPaths.FindStringSubmatch(w); m != nil {
			out = append(out, m[1], m[2])
		} else {
			out = append(out, w)
		}
	}
	return out
}

// parseHeader returns the device names in a header line, or nil for any other line. The affinity columns that
// follow them are optional, because users often cut them off.
func parseHeader(f []string) (columns []string, affinity bool) {
	if at := slices.Index(f, "GPU0"); at > 0 && slices.Contains(f[:at], "topo") { // pasted on the same line as the command
		f = f[at:]
	}
	end := slices.Index(f, "CPU")
	affinity = end > 0
	if !affinity {
		end = len(f)
	}
	columns = f[:end]
	if !sliceutil.All(columns, deviceName.MatchString) {
		return nil, false
	}
	if len(columns) == 0 || columns[0] != "GPU0" || len(columns) > maxColumns || !affinity && (len(columns) < 2 || columns[1] != "GPU1") {
		return nil, false
	}
	return columns, affinity
}

func fromMatrix(name string, columns []string, rows map[string][]string, nicNames map[string]string) (record.Topology, error) {
	t := record.Topology{Node: name}
	var order []string // GPUs first
	for _, gpus := range []bool{true, false} {
		for _, c := range columns {
			if strings.HasPrefix(c, "GPU") != gpus {
				continue
			}
			order = append(order, c)
			if !gpus {
				t.NICs = append(t.NICs, record.NIC{Name: cmp.Or(nicNames[c], c), RDMA: true})
				continue
			}
			g := record.GPU{Index: len(t.GPUs), Vendor: record.NVIDIA}
			if row := rows[c]; len(row) > len(columns) && kernelList.MatchString(row[len(columns)]) {
				g.CPUs = row[len(columns)]
				if len(row) > len(columns)+1 {
					if n, err := strconv.Atoi(row[len(columns)+1]); err == nil && n >= 0 {
						g.NUMA = &n
					}
				}
			}
			t.GPUs = append(t.GPUs, g)
		}
	}
	at := map[string]int{}
	for i, c := range columns {
		if _, twice := at[c]; twice {
			return record.Topology{}, fmt.Errorf("the matrix names %s twice", c)
		}
		at[c] = i
	}
	for i, a := range order {
		row := make([]string, len(order))
		for j, b := range order {
			w := record.PathUnknown
			if r := rows[a]; r != nil {
				w = r[at[b]]
			}
			if w == "SOC" { // the name of SYS before 2018
				w = record.PathSYS
			}
			if w != record.PathUnknown && !labelPattern.MatchString(w) {
				return record.Topology{},
					fmt.Errorf("the matrix has %.20q from %s to %s; expected one of X, NV#, PIX, PXB, PHB, NODE, SYS", w, a, b)
			}
			if (w == record.PathSelf) != (i == j) && w != record.PathUnknown {
				return record.Topology{}, fmt.Errorf("the matrix has %s from %s to %s, but X belongs exactly on the diagonal", w, a, b)
			}
			row[j] = w
			if n := nvlinkCount(w); n > 0 && i < j && j < len(t.GPUs) {
				t.Bonds = append(t.Bonds, record.GPULink{A: i, B: j, Links: n})
			}
		}
		t.Paths = append(t.Paths, row)
	}
	for i := range order {
		for j := range order {
			if a, b := t.Paths[i][j], t.Paths[j][i]; a != b && a != record.PathUnknown && b != record.PathUnknown {
				return record.Topology{}, fmt.Errorf("the matrix contradicts itself: %s from %s to %s, %s back", a, order[i], order[j], b)
			}
		}
	}
	t.Use = assignNICs(t)
	t.Odd = matrixAnomalies(t)
	if missing := slices.DeleteFunc(order[:len(t.GPUs)], func(g string) bool { return rows[g] != nil }); len(missing) > 0 {
		t.Odd = append(t.Odd, "the matrix is truncated: it has no complete row for "+strings.Join(missing, ", "))
	}
	return t, nil
}

// matrixAnomalies is findAnomalies for a node of which only the matrix is known.
func matrixAnomalies(t record.Topology) []string {
	out := findAnomalies(t)
	if len(t.GPUs) == 7 && usesNVSwitch(t) {
		out = append(out, "7 GPUs are on an NVSwitch board that has 8: one is missing, or was not assigned to this job or container")
	}
	return out
}
