package plan

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/render"
)

const loopbackWarning = "the results came from loopback: all their nodes were one machine, so the predictions say nothing about " +
	"a network; measure real nodes with busbw run --join"

// onLoopback reports whether a result between nodes was measured on a single machine.
func onLoopback(results []record.Result) bool {
	return slices.ContainsFunc(results, func(r record.Result) bool {
		return r.Nodes > 1 && (r.OneMachine || r.Limit != nil && r.Limit.Name == record.LoopbackLimit)
	})
}

// describe returns what the predictions of a design rest on. described is false if only measurements define it.
func (d *Design) describe(described bool) []record.ModelFact {
	var facts []record.ModelFact
	add := func(label string, texts ...string) {
		for _, text := range texts {
			facts = append(facts, record.ModelFact{Label: label, Text: text})
		}
	}
	m := d.machine
	add("cluster", m.summary())
	switch {
	case d.like != nil:
		add("engine", "NCCL, modelled and fitted to "+d.like.source())
		facts = append(facts, d.like.constantFacts()...)
		add("assumed", d.like.assumed...)
		if d.like.lineRates == nil && d.links == nil {
			add("assumed", "a result is faster than the stated links allow, so their rates do not bound the predictions")
		}
		add("fabric", m.fabricBeyond(d.like.nodes, described))
		add("skipped", d.like.skipped...)
	case m.Measured != nil:
		add("engine", fmt.Sprintf("busbw's own schedules, simulated on paths fitted to measurements of up to %d ranks and %s",
			m.Measured.Ranks, textfmt.Count(max(1, m.Measured.Nodes), "node")))
		if m.Measured.onePath {
			add("note", "a log over all ranks cannot separate NVLink from the network, so both are modelled as one path; "+
				"a few nodes can reach a higher busbw than the network delivers to many")
		}
		if m.Measured.networkOnly {
			add("assumed", "the network takes all the time of a run over all ranks; to separate the links in a node from it, "+
				"measure with --scope intra,cross,global")
		}
		if m.Measured.earlierTrees && m.throughAllRanks {
			add("note", "tree is predicted as an earlier release measured it, through all ranks; "+
				"this release's tree of nodes sends less between nodes, so measure it again")
		}
		add(unknownLabel, m.Measured.openRates()...)
		add("paths", m.Measured.links...)
		add("fabric", m.fabricBeyond(m.Measured.Nodes, described))
		add("skipped", m.Measured.Skipped...)
	case d.Engine == record.NCCLEngine:
		add("engine", "NCCL, modelled from the description, not measured")
		add("links", m.rates())
		add("assumed", m.Assumptions()...)
	default:
		add("engine", "busbw's own schedules, simulated from the description, not measured")
		add("NVLink", m.Intra.summary()...)
		add("NIC", m.Cross.summary()...)
	}
	return facts
}

func (c *Cluster) title() string { return textfmt.SanitizeCell(cmp.Or(c.Name, "unnamed")) }

// shownName returns the name of a cluster for a reader.
func shownName(name string) string {
	if name == measuredName {
		return "as measured"
	}
	return name
}

// network returns the ports of a node as --network spells them, at the likely rate, or "" if they are not stated.
func (c *Cluster) network() string {
	if c == nil || !c.NIC.GBps.isSet() {
		return ""
	}
	return fmt.Sprintf("%dx%.5g", c.NICs, 8*likelyCase.value(c.NIC.GBps, true))
}

// Caveats returns what qualifies the predictions, besides r.Warnings: assumptions, extrapolations and notes.
func (r *Report) Caveats() (all []string) {
	for _, d := range r.Designs {
		facts := slices.Clone(d.basis)
		for _, s := range d.Series {
			facts = append(facts, caveatsOf(s.Predictions, math.MaxInt)...)
		}
		for _, f := range facts {
			if slices.Contains([]string{assumedLabel, unknownLabel, "fabric", "placement", "skipped", "note", "*"}, f.Label) {
				all = append(all, shownName(d.Name)+": "+strings.TrimPrefix(f.Label+": ", "*: ")+f.Text)
			}
		}
	}
	return sliceutil.Distinct(all)
}

// warn adds a warning about a design. It ends the screen, heads the page and goes to standard error.
func (r *Report) warn(d *Design, text string) {
	d.addFact(render.PlanWarning, text)
	r.Warnings = textfmt.AppendUnique(r.Warnings, text)
}

// summary describes the nodes and switches in one line.
func (m *Machine) summary() string {
	parts := []string{shownName(m.title()) + ": nodes of " + textfmt.Count(m.GPUs, "rank")}
	if m.NVLink.Domain != m.GPUs {
		parts = append(parts, fmt.Sprintf("NVLink domains of %d", m.NVLink.Domain))
	}
	if m.NICs != m.GPUs {
		parts = append(parts, textfmt.Count(m.NICs, "NIC")+" per node")
	}
	if m.Leaf.Nodes > 0 {
		parts = append(parts, fmt.Sprintf("leaves of %d nodes, oversubscription %g:1", m.Leaf.Nodes, m.Leaf.Oversubscription))
	}
	if m.NIC.Rails {
		parts = append(parts, "rail-optimised")
	}
	return strings.Join(parts, ", ")
}

// rates lists the line rates of a description.
func (m *Machine) rates() string {
	var parts []string
	if r := m.NVLink.GBps; r.isSet() {
		parts = append(parts, render.ShortRange(r.Low, r.High)+" GB/s per GPU")
	}
	if r := m.NIC.GBps; r.isSet() {
		parts = append(parts, fmt.Sprintf("%s of %s GB/s per node", textfmt.Count(m.NICs, "NIC"), render.ShortRange(r.Low, r.High)))
		if m.Leaf.Nodes == 0 {
			parts = append(parts, "non-blocking network")
		}
	}
	return cmp.Or(strings.Join(parts, ", "), "none")
}

// summary describes a path of a description. It returns nothing if the path is not described.
func (w PathModel) summary() []string {
	if w == nil {
		return nil
	}
	return []string{fmt.Sprintf("latency %s, %s GB/s per rank and direction",
		rangeText(w[0].Alpha, textfmt.Time), rangeText(w[0].GBps, rateText))}
}

// fabricBeyond states the network that is assumed beyond the measured nodes.
func (m *Machine) fabricBeyond(measured int, described bool) string {
	text := fmt.Sprintf("beyond the %s measured, ", textfmt.Count(max(1, measured), "node"))
	switch {
	case m.Leaf.Nodes > 0:
		return text + fmt.Sprintf("as described: leaves of %d nodes, oversubscription %g:1", m.Leaf.Nodes, m.Leaf.Oversubscription)
	case described:
		return text + "assumed to be non-blocking: the description has no leaves"
	}
	return text + "assumed to be non-blocking, with no further switch latency; to change that, add a description with leaves"
}
