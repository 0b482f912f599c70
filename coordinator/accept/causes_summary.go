package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// namedCauses returns the causes that the conclusion names: the failures and what the pair tests flag. If these are all
// about the set as a whole, it returns none, because the conclusion has better words for each such case.
func namedCauses(all []Cause) []Cause {
	named := slices.DeleteFunc(slices.Clone(all), func(c Cause) bool {
		isMinor := c.Verdict != record.Fail && c.root.culprit == nil && !c.root.isUndecided()
		return isMinor || c.ID == findingid.Data && c.root.finding.Node == "" // wrong data without a culprit has a line of its own
	})
	hasPart := slices.ContainsFunc(named, func(c Cause) bool {
		isOfNodes := c.root.finding.Node != "" || c.group != nil || c.Undecided
		return c.Verdict != record.Unknown && (isOfNodes || c.root.culprit != nil || c.root.collective != nil)
	})
	if !hasPart {
		return nil
	}
	return named
}

// gotAndWant returns a finding's observed and expected value, without the source of the latter.
func gotAndWant(f record.Finding) string {
	want := f.ShortWant()
	if want == "" {
		return f.Got
	}
	return f.Got + ", expected " + want
}

// beforeCause joins a measurement and its cause in one line.
const beforeCause = "; likely cause: "

// describeCulprit returns the parts of a sentence about a culprit of the pair tests: "n3", " mlx5_2:1" or "", and
// " runs at …", with the likely cause.
func (in *Input) describeCulprit(c *pairs.Culprit) (who, port, what string) {
	who = strings.Join(c.Nodes, " or ")
	if c.Down != "" {
		return who, " " + c.Down, " is not active, so " + pairs.RailName(c.Rails[0]) + " was not measured"
	}
	typical := in.typical(c)
	others := "the others at"
	if in.Table != nil && len(c.Nodes) >= len(in.Table.Nodes) { // there are no others
		others = "the typical pair at"
	}
	got, usual := textfmt.Distinct(c.GBps, typical)
	rates := fmt.Sprintf("at %s GB/s (%.0f %%), %s %s", got, 100*c.GBps/typical, others, usual)
	if c.GBps*1000 < typical {
		rates = fmt.Sprintf("at nearly 0 GB/s, %s %s", others, textfmt.PreciseRate(typical))
	}
	if c.Unsteady != nil && c.Cause == "" { // a cause has the counts
		rates = c.Unsteady.String() + " " + rates
	}
	verb := map[string]string{pairs.Sending: "sends", pairs.Receiving: "receives", pairs.BothSides: "sends and receives at once"}[c.Side]
	switch c.Kind {
	case pairs.All:
		got, want := textfmt.Distinct(c.GBps, c.Want)
		who, what = "every pair", fmt.Sprintf(" runs at about %s GB/s, expected at least %s", got, want)
		if slices.ContainsFunc(in.Pairs.Culprits, func(o pairs.Culprit) bool { return o.Kind != pairs.All }) {
			who = "the typical pair"
		}
	case pairs.Node, pairs.Port:
		if c.Kind == pairs.Port && len(c.Rails) > 0 {
			port = " " + cmp.Or(in.portName(c.Nodes[0], c.Rails[0]), pairs.RailName(c.Rails[0]))
		}
		what = " " + cmp.Or(verb, "runs") + " " + rates
	case pairs.Undecided:
		what = " runs " + rates + "; the data does not show which"
		if isOneOfTwo(c) && len(c.Rails) == 1 {
			port = " " + pairs.RailName(c.Rails[0])
			if name := in.portName(c.Nodes[0], c.Rails[0]); name != "" && name == in.portName(c.Nodes[1], c.Rails[0]) {
				port = " " + name
			}
		}
		if c.SharedLoss {
			who, port, what = c.Subject(), "", " became slower in the long rounds, and ran at "+textfmt.PreciseRate(c.GBps)+" GB/s"
		} else if c.Decide != "" {
			who, what = "unknown", ": either some nodes are slow, or the paths between groups of nodes are"
		}
	default:
		who, what = c.Subject(), " runs "+rates
		if c.Kind == pairs.Path { // the subject of a leaf or an uplink names its kind
			who = "path " + who
		}
	}
	switch {
	case c.Wrong && c.Kind == pairs.All:
		what = " returned wrong data; no run passed validation"
	case c.Wrong:
		what = " returned wrong data"
	case c.Cause != "" && c.CauseConfidence != record.ConfidenceLow:
		what += beforeCause + c.Cause
	}
	return who, port, what
}

// isOneOfTwo reports whether a culprit is either end of a slow pair. It may be nil.
func isOneOfTwo(c *pairs.Culprit) bool {
	return c != nil && c.Kind == pairs.Undecided && c.Decide == "" && len(c.Nodes) == 2
}

// remedyOf returns what to do about a culprit, or "" if there is only a guess.
func (in *Input) remedyOf(c *pairs.Culprit) string {
	hasCause := c.Wrong || (c.Cause != "" && c.CauseConfidence != record.ConfidenceLow)
	switch {
	case c.Down != "", c.Kind == pairs.Leaf, c.Kind == pairs.Uplink, c.Kind == pairs.Path:
		return c.Remedy()
	case c.Kind == pairs.Undecided && c.Decide != "":
		return c.Decide
	case isOneOfTwo(c) && c.Fix == "" && !in.onlyPairs:
		return "test both with a third node; without one, swap the cable at one end, then at the other"
	case isPortOrNode(c) && !hasCause && in.onlyPairs: // only pairs ran; the node's checks will show more
		return ""
	case !in.onlyPairs:
		return c.Remedy()
	}
	return c.Fix
}

// withUnconfirmedNode puts the node that looks slow in a set too small to confirm it, if there is one, before doubt.
func (in *Input) withUnconfirmedNode(doubt string) string {
	if in.Pairs == nil || !slices.ContainsFunc(in.Pairs.Levels, func(lv pairs.Level) bool { return lv.TooFewNodes() && !lv.Noisy }) {
		return doubt
	}
	for i := range in.Pairs.Culprits {
		if c := &in.Pairs.Culprits[i]; (c.Kind == pairs.Node || c.Kind == pairs.Port) && !c.OneMachine {
			who, port, what := in.describeCulprit(c)
			return textfmt.OneLine(who+port+what) + ", but " + doubt
		}
	}
	return doubt
}

// maxNamedCauses is the most causes that the conclusion names. The report lists all.
const maxNamedCauses = 8

// summarizeCauses describes the first cause and names the others.
func summarizeCauses(causes []Cause) string {
	var more []string
	for i := 1; i < len(causes); i++ {
		more = append(more, causes[i].brief())
	}
	if len(more) == 0 {
		return causes[0].Text
	}
	if len(causes) > maxNamedCauses {
		more = append(more[:maxNamedCauses-2], fmt.Sprintf("%d more", len(causes)-maxNamedCauses+1))
	}
	return causes[0].Text + "; also " + textfmt.OneLine(strings.Join(more, "; "))
}

// suspectsOf returns the nodes that a re-test of the causes must include.
func suspectsOf(causes []Cause) (suspected []string) {
	for _, c := range causes {
		if c.root == nil || c.group != nil || c.root.namesNodes() {
			suspected = append(suspected, c.Nodes...)
		}
	}
	return suspected
}

// namesNodes reports whether p sets its nodes apart: it is about one node, or the pair tests have located it.
func (p *problem) namesNodes() bool {
	return !p.ofSeveral || p.culprit != nil && p.culprit.Kind != pairs.All
}

// nextStep returns the remedy for the first cause of a pair test, and the command that verifies the repair.
func (in *Input) nextStep(causes []Cause, retest *retester) string {
	b, suspected := &causes[0], suspectsOf(causes)
	again := retest.ofAll(suspected)
	switch {
	case in.Table != nil && in.Table.Host:
		return "nvidia-smi --query-gpu=index,pcie.link.gen.current,pcie.link.width.current --format=csv  # under load"
	case in.Table != nil && in.Table.GPUs:
		return "nvidia-smi nvlink -s; nvidia-smi topo -m"
	case in.Table != nil && in.Table.OneMachine:
		longer := *retest
		longer.in = in.withLongerTests()
		return longer.ofAll(suspected) + "  # when nothing else runs on this machine"
	case b.Remedy == "" && len(b.Nodes) > 0 && len(suspected) > 0: // only pairs ran, so the nodes have not been checked
		return in.checkThenRetest(b.Nodes, again)
	}
	return thenRetest(b.Remedy, again)
}
