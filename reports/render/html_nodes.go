package render

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// pageAccept is an acceptance on the page.
type pageAccept struct {
	ID          string
	Title       string
	Worst       bool // the page shows its details
	Kinds       []pageNodes
	Gaps        []string
	NotExamined []string
}

// pageNodes lists the nodes that have one verdict.
type pageNodes struct{ Class, Word, Nodes, Why string }

// maxGaps bounds the list of what was not established.
const maxGaps = 40

func pageAcceptances(all []conclusion.Acceptance, worst *conclusion.Acceptance) (out []pageAccept) {
	for i := range all[:min(len(all), maxTopologies)] {
		a := &all[i]
		p := pageAccept{ID: fmt.Sprintf("accept-%d", i), Title: "Nodes", Worst: a == worst}
		if len(all) > 1 {
			p.Title += " of the " + a.Title()
		}
		for _, v := range record.Verdicts {
			var names, unblamed []string
			for _, n := range a.Nodes {
				if n.Verdict == v && v == record.Fail && a.Unverified[n.Node] {
					unblamed = append(unblamed, textfmt.SanitizeNode(n.Node))
				} else if n.Verdict == v {
					names = append(names, textfmt.SanitizeNode(n.Node))
				}
			}
			p.addKind(names, pageNodes{Class: verdictClass(v), Word: string(v), Why: verdictAdvice(v, len(names))})
			why := unverifiedAdvice(len(unblamed))
			p.addKind(unblamed, pageNodes{Class: verdictClass(record.Unknown), Word: conclusion.UnverifiedStatus, Why: why})
		}
		p.Gaps = textfmt.PrintableAll(a.Gaps[:min(len(a.Gaps), maxGaps)])
		if n := len(a.Gaps) - maxGaps; n > 0 {
			p.Gaps = append(p.Gaps, fmt.Sprintf("and %d more", n))
		}
		for _, part := range a.Details.NotExamined[:min(len(a.Details.NotExamined), maxGaps)] {
			p.NotExamined = append(p.NotExamined, textfmt.SanitizeText(part))
		}
		out = append(out, p)
	}
	return out
}

// addKind lists the nodes, if there are any.
func (p *pageAccept) addKind(names []string, kind pageNodes) {
	if len(names) > 0 {
		kind.Nodes = textfmt.Count(len(names), "node") + ": " + textfmt.Hostlist(names)
		p.Kinds = append(p.Kinds, kind)
	}
}

func unverifiedAdvice(nodes int) string {
	if nodes == 1 {
		return "It did not pass, but no fault of its own is proven. Remove the cause, and test it again."
	}
	return "They did not pass, but no fault of their own is proven. Remove the cause, and test them again."
}

func verdictAdvice(v record.Verdict, nodes int) string {
	subject, object := "They", "them"
	if nodes == 1 {
		subject, object = "It", "it"
	}
	switch v {
	case record.Fail:
		return "Keep " + object + " out of service."
	case record.Unknown:
		return "The tests could not tell. Test " + object + " again before you put " + object + " into service."
	case record.Warn:
		return subject + " may go into service; see the warnings."
	}
	return ""
}

func verdictClass(v record.Verdict) string {
	switch v {
	case record.Fail:
		return "bad"
	case record.Pass:
		return "good"
	}
	return "warn"
}

// pageChecks holds the findings of checks, most severe first.
type pageChecks struct {
	Tally string
	Bad   []pageCheck // failures and warnings
	Rest  *pageTable
	More  int // findings that are not shown
}

// pageCheck is a finding and all nodes that have it.
type pageCheck struct {
	Class, Word, ID, Nodes, Subject, Got, Want, Remedy string
	Evidence                                           []string
}

// pageTopology is the topology of one node, or of several identical ones.
type pageTopology struct {
	Nodes   string
	Label   string
	Devices []string
	Rows    []pagePath
	Near    *pageTable
	Facts   []string
	Odd     []string
}

type pagePath struct {
	Device string
	Cells  []pageCell
}

// pageCell is the path between two devices. Class colors it by distance.
type pageCell struct{ Class, Text string }

// Limits of a page.
const (
	maxChecks        = 200
	maxTopologies    = 16
	maxMatrixDevices = 48 // devices in a matrix
)

func newPageChecks(fs []record.Finding) *pageChecks {
	if len(fs) == 0 {
		return nil
	}
	const maxEvidence = 6
	groups := conclusion.GroupFindings(fs)
	c := &pageChecks{Tally: conclusion.Tally(fs), More: max(0, len(groups)-maxChecks)}
	var rest [][]string
	for _, f := range groups[:len(groups)-c.More] {
		p := pageCheck{
			Class: verdictClass(f.Verdict), Word: "warning", ID: textfmt.SanitizeCell(f.ID),
			Nodes: textfmt.Names(textfmt.PrintableAll(f.Nodes)), Subject: textfmt.Printable(f.Subject),
			Got: textfmt.Printable(f.Got), Want: textfmt.Printable(f.Want), Remedy: textfmt.Printable(f.Remedy),
		}
		if f.Verdict == record.Fail {
			p.Word = "fail"
		} else if f.Verdict == record.Unknown && f.ID == findingid.NCCL { // whole tests are missing, and the remedy says why
			p.Word = "unknown"
		} else if f.Verdict != record.Warn {
			rest = append(rest, []string{p.ID, string(f.Verdict), p.Nodes, p.Subject, p.Got, cmp.Or(p.Want, textfmt.None)})
			continue
		}
		for _, e := range f.Evidence[:min(len(f.Evidence), maxEvidence)] {
			p.Evidence = append(p.Evidence, textfmt.Printable(e.From+": "+e.Value))
		}
		c.Bad = append(c.Bad, p)
	}
	if len(rest) > 0 {
		c.Rest = &pageTable{
			Name: "checks", Label: "All other checks", Caption: "Checks that passed, could not be made, or do not apply.",
			Heads: []string{"check", "verdict", "node", "subject", "found", "expected"}, Rows: rest, Words: true,
		}
	}
	return c
}

// pageTopologies returns each distinct topology once, and the number of nodes that are left out.
func pageTopologies(all []record.Topology) (out []pageTopology, more int) {
	at := map[string]int{}
	var nodes [][]string
	for i := range all {
		t := &all[i]
		p := newPageTopology(t)
		key, err := json.Marshal(p)
		if err != nil {
			more++
			continue
		}
		k, ok := at[string(key)]
		if !ok {
			if len(out) == maxTopologies {
				more++
				continue
			}
			k = len(out)
			at[string(key)] = k
			p.Label = fmt.Sprintf("Paths between the devices of node %d", k)
			if p.Near != nil {
				p.Near.Label = fmt.Sprintf("Nearest NICs of node %d", k)
			}
			out, nodes = append(out, p), append(nodes, nil)
		}
		nodes[k] = append(nodes[k], textfmt.SanitizeNode(t.Node))
	}
	for i := range out {
		out[i].Nodes = textfmt.Names(nodes[i])
		if len(nodes[i]) > 1 {
			out[i].Nodes += fmt.Sprintf(" (%d identical nodes)", len(nodes[i]))
		}
	}
	return out, more
}

func newPageTopology(t *record.Topology) (p pageTopology) {
	names := sliceutil.Map(t.GPUs, func(g record.GPU) string { return fmt.Sprintf("GPU%d", g.Index) })
	for _, n := range t.NICs {
		names = append(names, textfmt.SanitizeCell(n.Name))
	}
	for _, why := range []string{t.NoGPUs, t.NoNICs} {
		if why != "" {
			p.Facts = append(p.Facts, "Unknown: "+textfmt.Printable(why))
		}
	}
	if len(t.GPUs) > 0 {
		p.Facts = append(p.Facts, fmt.Sprintf("%d × %s", len(t.GPUs), textfmt.SanitizeCell(t.GPUs[0].Name)))
	}
	p.Facts = append(p.Facts, gpuLinkFacts(t)...)
	for _, s := range t.Shared {
		text := fmt.Sprintf("%s share the PCIe port %s", strings.Join(textfmt.PrintableAll(s.Devices), ", "), textfmt.Printable(s.Port))
		if s.GBps != nil {
			text += fmt.Sprintf(" (%.3g GB/s each way)", *s.GBps)
		}
		p.Facts = append(p.Facts, text)
	}
	p.Odd = textfmt.PrintableAll(t.Odd)
	if len(names) > maxMatrixDevices {
		p.Facts = append(p.Facts, fmt.Sprintf("%d devices are too many to draw; busbw topo lists them", len(names)))
		return p
	}
	p.Devices = names
	maxLinks := 0 // the most NVLinks between any two GPUs
	for _, row := range t.Paths {
		for _, path := range row {
			maxLinks = max(maxLinks, nvlinkCount(path))
		}
	}
	for i, row := range t.Paths {
		line := pagePath{Device: names[i]}
		for _, path := range row {
			class := pathClass(path)
			if n := nvlinkCount(path); n > 0 && n < maxLinks {
				class = "far"
			}
			line.Cells = append(line.Cells, pageCell{class, textfmt.SanitizeCell(path)})
		}
		p.Rows = append(p.Rows, line)
	}
	near := &pageTable{Caption: "The NICs and CPUs nearest to each GPU.",
		Heads: []string{"GPU", "nearest NIC", "path", "CPUs"}, Words: true}
	for _, u := range t.Use {
		nics := sliceutil.Map(u.NICs, func(k int) string { return textfmt.SanitizeCell(t.NICs[k].Name) })
		near.Rows = append(near.Rows,
			[]string{fmt.Sprintf("GPU%d", t.GPUs[u.GPU].Index), cmp.Or(strings.Join(nics, ", "), textfmt.None),
				cmp.Or(textfmt.SanitizeCell(u.Path), textfmt.None), cmp.Or(textfmt.SanitizeCell(u.CPUs), textfmt.None)})
	}
	if len(near.Rows) > 0 {
		p.Near = near
	}
	return p
}

// gpuLinkFacts describes each distinct kind of direct link between GPUs.
func gpuLinkFacts(t *record.Topology) (out []string) {
	for _, b := range t.Bonds {
		text := "GPUs are connected directly"
		if b.Links > 0 {
			text = fmt.Sprintf("%d link%s between two GPUs", b.Links, textfmt.Plural(b.Links))
		}
		if b.GBps != nil {
			text += fmt.Sprintf(", %.4g GB/s each way", *b.GBps)
		}
		if b.Switch {
			text += ", through switches that all pairs share"
		}
		out = textfmt.AppendUnique(out, text)
		if len(out) == 6 {
			break
		}
	}
	return out
}

// nvlinkCount returns the number of NVLinks of a path such as "NV18", or 0 for other paths.
func nvlinkCount(path string) int {
	n, err := strconv.Atoi(strings.TrimPrefix(path, "NV"))
	if err != nil || !strings.HasPrefix(path, "NV") {
		return 0
	}
	return n
}

// pathClass returns the CSS class of a path of nvidia-smi topo -m.
func pathClass(path string) string {
	switch {
	case path == record.PathSelf:
		return "self"
	case strings.HasPrefix(path, "NV"), path == record.PathXGMI:
		return "nv"
	case path == record.PathPIX, path == record.PathPXB:
		return "near"
	case path == record.PathPHB, path == record.PathNODE:
		return "mid"
	case path == record.PathSYS:
		return "sys"
	}
	return "none"
}
