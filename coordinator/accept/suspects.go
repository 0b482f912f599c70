package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports"
	"busbw/reports/findingid"
	"busbw/reports/findingmerge"
	"busbw/reports/textfmt"
)

// suspect is a part that is slow or has failed, as the conclusion names it.
type suspect struct {
	who    string   // "n3", "n3 mlx5_2:1"
	what   string   // the problem and its likely cause; continues the sentence after who
	remedy string   // "" if unknown
	nodes  []string // the nodes to measure again afterwards
}

// suspects returns the culprits of the pair tests, followed by the nodes that failed for other reasons.
func (in *Input) suspects(nodes []NodeReport, ds []Diagnosis) (out []suspect) {
	named := map[string]bool{}
	if in.Pairs != nil {
		for i := range in.Pairs.Culprits {
			c := &in.Pairs.Culprits[i]
			who := strings.Join(c.Nodes, " ") + c.Leaf // both directions flag the same part
			if c.Verdict != reports.Fail && c.Verdict != reports.Warn || named[who] {
				continue
			}
			named[who] = true
			out = append(out, in.suspectOf(c))
		}
	}
	for i := range nodes {
		n := &nodes[i]
		if n.Verdict != reports.Fail || named[n.Node] {
			continue
		}
		f := worstFirst(findingmerge.Findings(n.Findings))[0]
		if f.ID == findingid.Pairs { // a leaf or all nodes, which the first loop covers
			continue
		}
		named[n.Node] = true
		b := suspect{who: n.Node, what: ": " + f.Subject + ": " + gotAndWant(f), remedy: f.Remedy, nodes: []string{n.Node}}
		own := slices.DeleteFunc(slices.Clone(ds), func(d Diagnosis) bool {
			return d.Node != n.Node || d.Cause == UnknownCause || d.Sure == reports.ConfidenceLow
		})
		if len(own) > 0 {
			d := findingmerge.Diagnoses(own)[0]
			b.what, b.remedy = ": "+subjectWithoutNode(d)+": "+d.Cause, d.Do
		}
		out = append(out, b)
	}
	return out
}

// gotAndWant returns a finding's observed and expected value, without the source of the latter.
func gotAndWant(f reports.Finding) string {
	want := f.ShortWant()
	if want == "" {
		return f.Got
	}
	return f.Got + ", expected " + want
}

// suspectOf describes a culprit of the pair tests.
func (in *Input) suspectOf(c *pairs.Culprit) suspect {
	b := suspect{who: strings.Join(c.Nodes, " or "), nodes: c.Nodes, remedy: c.Fix}
	typical := in.typical(c.Direction)
	others := "the others at"
	if in.Table != nil && len(c.Nodes) >= len(in.Table.Nodes) { // there are no others
		others = "the typical pair at"
	}
	got, usual := textfmt.Distinct(c.GBps, typical)
	rates := fmt.Sprintf("at %s GB/s, %s %s (%.0f %%)", got, others, usual, 100*c.GBps/typical)
	if c.GBps*1000 < typical {
		rates = fmt.Sprintf("at nearly 0 GB/s, %s %s", others, textfmt.PreciseRate(typical))
	}
	verb := map[string]string{pairs.Sending: "sends", pairs.Receiving: "receives", pairs.BothSides: "sends and receives at once"}[c.Side]
	switch c.Kind {
	case pairs.All:
		got, want := textfmt.Distinct(c.GBps, c.Want)
		b.who, b.what = "every pair", fmt.Sprintf(" runs at about %s GB/s, expected at least %s", got, want)
		if slices.ContainsFunc(in.Pairs.Culprits, func(o pairs.Culprit) bool { return o.Kind != pairs.All }) {
			b.who = "the typical pair"
		}
	case pairs.Node, pairs.Port:
		if c.Kind == pairs.Port && len(c.Rails) > 0 {
			port := cmp.Or(in.portName(c.Nodes[0], c.Rails[0]), fmt.Sprintf("rail %d", c.Rails[0]))
			b.who += " " + port
		}
		b.what = " " + cmp.Or(verb, "runs") + " " + rates
	case pairs.Undecided:
		b.what = " runs " + rates + "; the data does not show which"
		if c.Decide != "" {
			b.who, b.what, b.remedy = "inconclusive", ": either some nodes are slow, or the paths between groups of nodes are", c.Decide
		}
	default:
		b.who, b.what, b.remedy = c.Subject(), " runs "+rates, c.Remedy()
		if c.Kind == pairs.Path { // the subject of a leaf or an uplink names its kind
			b.who = "path " + b.who
		}
	}
	switch {
	case c.Wrong && c.Kind == pairs.All:
		b.what = " returned wrong data; no run passed validation"
	case c.Wrong:
		b.what = " returned wrong data"
	case c.Cause != "" && c.CauseConfidence != reports.ConfidenceLow:
		b.what += "; " + c.Cause
	case in.Stages == nil && (c.Kind == pairs.Node || c.Kind == pairs.Port): // only a guess; the node's checks will show more
		b.remedy = ""
	}
	return b
}

// withUnconfirmedNode puts the node that looks slow in a set too small to confirm it, if there is one, before doubt.
func (in *Input) withUnconfirmedNode(doubt string) string {
	if in.Pairs == nil || !slices.ContainsFunc(in.Pairs.Levels, func(lv pairs.Level) bool { return lv.TooFewNodes() && !lv.Noisy }) {
		return doubt
	}
	for i := range in.Pairs.Culprits {
		if c := &in.Pairs.Culprits[i]; (c.Kind == pairs.Node || c.Kind == pairs.Port) && !c.OneMachine {
			s := in.suspectOf(c)
			return oneLine(s.who+s.what) + ", but " + doubt
		}
	}
	return doubt
}

// summarizeSuspects describes the first suspect and names the others.
func summarizeSuspects(bs []suspect) string {
	if len(bs) == 0 {
		return ""
	}
	s := bs[0].who + bs[0].what
	var more []string
	for _, b := range bs[1:] {
		more = append(more, b.who)
	}
	if n := len(more); n > 4 {
		more = append(more[:3], fmt.Sprintf("%d more", n-3))
	}
	if len(more) > 0 {
		s += "; also " + strings.Join(more, ", ")
	}
	return oneLine(s)
}

// nextStep returns the remedy for the first suspect, and the command that verifies the repair.
func (in *Input) nextStep(bs []suspect, retest *retester) string {
	b := &bs[0]
	var suspected []string
	for _, s := range bs {
		suspected = append(suspected, s.nodes...)
	}
	again := retest.ofAll(suspected)
	switch {
	case in.Table != nil && in.Table.Host:
		return "nvidia-smi --query-gpu=index,pcie.link.gen.current,pcie.link.width.current --format=csv  # under load"
	case in.Table != nil && in.Table.GPUs:
		return "nvidia-smi nvlink -s; nvidia-smi topo -m"
	case in.Table != nil && in.Table.OneMachine && in.Stages == nil:
		return again + " --time 500ms  # when nothing else runs on this machine"
	case in.Stages == nil && b.remedy == "" && len(b.nodes) > 0: // only pairs ran, so the nodes have not been checked
		return in.checkThenRetest(b.nodes, again)
	}
	do, _, _ := strings.Cut(b.remedy, "; ")
	return thenRetest(do, again)
}
