package topo

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// WriteText writes a node's topology as text.
func WriteText(out io.Writer, t record.Topology) error {
	w, screen := &bytes.Buffer{}, terminal.OnScreen(out)
	fmt.Fprintf(w, "node %s: %s\n", t.Node, headline(t))
	for _, why := range []string{t.NoGPUs, t.NoNICs} {
		if why != "" {
			fmt.Fprintf(w, "  unknown: %s\n", why)
		}
	}
	if len(t.Hidden) > 0 {
		fmt.Fprintf(w, "  hidden: %s\n", textfmt.Printable(DescribeHidden(t.Hidden)))
	}
	if t.Virtual > 0 {
		fmt.Fprintf(w, "  not shown: %s\n", textfmt.Count(t.Virtual, "idle virtual function"))
	}
	if len(t.GPUs)+len(t.NICs) == 0 {
		fmt.Fprintln(w, "  nothing to show: no GPU or NIC is visible on the PCI bus")
	} else {
		fmt.Fprintln(w)
		w.WriteString(screen.Columns(matrixRows(t), 1))
		writeLegend(w, t)
	}
	if len(t.GPUs) > 0 {
		fmt.Fprintln(w)
		w.WriteString(screen.Columns(gpuRows(t), 1))
	}
	for i, s := range t.Shared {
		if i == 0 {
			fmt.Fprintln(w, "\nshared PCIe ports:")
		}
		fmt.Fprintf(w, "  %s: %s%s\n", s.Port, strings.Join(s.Devices, " "), formatPortRate(s))
	}
	for i, s := range t.Odd {
		if i == 0 {
			fmt.Fprintln(w, "\nanomalies:")
		}
		fmt.Fprintf(w, "  ! %s\n", s)
	}
	return writeSanitized(out, w.String())
}

// writeSanitized writes text with unprintable characters replaced, so that device names from a file or another
// machine cannot control the terminal. It needs the whole text, because a fragment might end within a character.
func writeSanitized(out io.Writer, text string) error {
	text = strings.Map(func(r rune) rune {
		if r != '\n' && (r == utf8.RuneError || !unicode.IsPrint(r)) {
			return '?'
		}
		return r
	}, text)
	_, err := io.WriteString(out, terminal.OnScreen(out).WrapLongLines(text))
	return err
}

// WriteLine formats and writes a line that may contain untrusted text.
func WriteLine(out io.Writer, format string, args ...any) error {
	return writeSanitized(out, fmt.Sprintf(format+"\n", args...))
}

func headline(t record.Topology) string {
	gpus := "GPUs unknown"
	if t.NoGPUs == "" || len(t.GPUs) > 0 {
		gpus = textfmt.Count(len(t.GPUs), "GPU")
	}
	kind := "NIC"
	if len(t.NICs) > 0 && t.NICs[0].RDMA {
		kind = "RDMA device"
	}
	return gpus + ", " + textfmt.Count(len(t.NICs), kind)
}

// matrixRows returns the matrix in the layout of nvidia-smi topo -m.
func matrixRows(t record.Topology) [][]string {
	ns := deviceNames(t)
	rows := [][]string{slices.Concat([]string{""}, ns, []string{"CPUs", "NUMA"})}
	for i, row := range t.Paths {
		cpus, numa := "", (*int)(nil)
		if i < len(t.GPUs) {
			cpus, numa = t.GPUs[i].CPUs, t.GPUs[i].NUMA
		} else {
			cpus, numa = t.NICs[i-len(t.GPUs)].CPUs, t.NICs[i-len(t.GPUs)].NUMA
		}
		rows = append(rows, slices.Concat(ns[i:i+1], row, []string{cmp.Or(cpus, textfmt.None), formatOptional(numa)}))
	}
	return rows
}

func formatOptional[T any](p *T) string {
	if p == nil {
		return "—"
	}
	return fmt.Sprint(*p)
}

// writeLegend explains the labels that the matrix uses, and lists the NICs.
func writeLegend(w io.Writer, t record.Topology) {
	used := map[string]bool{}
	for _, row := range t.Paths {
		for _, label := range row {
			if nvlinkCount(label) > 0 {
				label = "NV#"
			}
			used[label] = true
		}
	}
	fmt.Fprintln(w)
	for _, l := range legend {
		if used[l.label] {
			fmt.Fprintf(w, "  %-5s %s\n", l.label, l.means)
		}
	}
	for _, n := range t.NICs {
		facts := []string{cmp.Or(n.PCI, textfmt.None)}
		if n.Layer != "" {
			facts = append(facts, n.Layer)
		}
		switch {
		case n.Up != nil && !*n.Up:
			facts = append(facts, "down")
		case n.Gbps != nil:
			facts = append(facts, fmt.Sprintf("%g Gb/s", *n.Gbps))
		}
		if n.DataDirect != "" {
			facts = append(facts, "data-direct function "+n.DataDirect)
		}
		if len(n.Netdev) > 0 && !slices.Equal(n.Netdev, []string{n.Name}) {
			facts = append(facts, "interface "+strings.Join(n.Netdev, " "))
		}
		fmt.Fprintf(w, "  %s: %s\n", n.Name, strings.Join(facts, ", "))
	}
}

// describeUse names the NIC of a GPU, or all that may be it.
func describeUse(t record.Topology, u record.Affinity) string {
	names := []string{t.NICs[u.NICs[0]].Name}
	if u.Undecided {
		names = sliceutil.Map(slices.Sorted(slices.Values(u.NICs)), func(k int) string { return t.NICs[k].Name })
	}
	return fmt.Sprintf("%s (%s)", strings.Join(names, " or "), u.Path)
}

func gpuRows(t record.Topology) [][]string {
	rows := [][]string{{"GPU", "model", "address", "PCIe (max)", "NVLinks up, per direction", "fabric", "NIC"}}
	for i, g := range t.GPUs {
		use := "—"
		if i < len(t.Use) && len(t.Use[i].NICs) > 0 {
			use = describeUse(t, t.Use[i])
		}
		rows = append(rows, []string{strconv.Itoa(i), g.Name, cmp.Or(g.PCI, textfmt.None), formatPCIe(g), formatNVLinks(g),
			formatFabric(g.Fabric), use})
	}
	return rows
}

func formatFabric(f *record.Fabric) string {
	switch {
	case f == nil || f.State == record.FabricNone:
		return textfmt.None
	case f.State == record.FabricCompleted && !f.Ready():
		return "failed"
	}
	return strings.ReplaceAll(string(f.State), "_", " ")
}

// formatPCIe formats the current and the maximum link, which differ while a GPU is idle.
func formatPCIe(g record.GPU) string {
	if g.PCIeWidth == nil {
		return "—"
	}
	if g.PCIeGenMax == nil && g.PCIeWidthMax == nil {
		return fmt.Sprintf("Gen%s x%d", formatOptional(g.PCIeGen), *g.PCIeWidth)
	}
	return fmt.Sprintf("Gen%s x%s (Gen%s x%s)", formatOptional(g.PCIeGen), formatOptional(g.PCIeWidth),
		formatOptional(g.PCIeGenMax), formatOptional(g.PCIeWidthMax))
}

func formatNVLinks(g record.GPU) string {
	if len(g.XGMI) > 0 {
		return fmt.Sprintf("%d XGMI peers", len(g.XGMI))
	}
	if len(g.NVLinks) == 0 {
		return "—"
	}
	n, gen, gbps := sumLinks(g, func(record.NVLink) bool { return true })
	s := fmt.Sprintf("%d of %d", n, len(g.NVLinks))
	if gen > 0 {
		s += fmt.Sprintf(", NVLink %d", gen)
	}
	if gbps != nil {
		s += fmt.Sprintf(", %g GB/s", *gbps)
	}
	return s
}

func formatPortRate(s record.SharedPCIePort) string {
	if s.GBps == nil {
		return ""
	}
	return fmt.Sprintf(" (Gen%d x%d, %.1f GB/s per direction in total)", s.Gen, s.Lanes, *s.GBps)
}
