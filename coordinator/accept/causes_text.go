package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion/findingmerge"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// Cause is a root cause of failures or warnings.
type Cause struct {
	ID        string         `json:"id"` // of the finding that shows it
	Verdict   record.Verdict `json:"verdict"`
	Nodes     []string       `json:"nodes,omitempty"`
	Undecided bool           `json:"undecided,omitempty"`  // the nodes are suspects: the evidence does not show which
	LikePeers bool           `json:"like_peers,omitempty"` // its parts miss a limit, but do not stand out from the others
	Part      string         `json:"part,omitempty"`       // "mlx5_2", "GPU 3", a bridge's address; absent if it is not a single device
	Text      string         `json:"text"`
	Remedy    string         `json:"remedy,omitempty"`
	Symptoms  []string       `json:"symptoms,omitempty"` // the other findings that it explains, one text for each id
	Cables    []record.Cable `json:"cables,omitempty"`   // of its failed ports, as far as they are known

	root     *problem
	group    *faultGroup // nil unless it stands for the faults of several parts
	symptoms []*problem
	shown    *problem // whose diagnosis Text has: the root, or the port that its slot limits
	who      string   // its nodes, or the shared part
	what     string   // the rest of Text
}

// minAlike is the number of devices or nodes from which one fault on all of them is one cause, although its values differ.
const minAlike = 4

// causes describes the faults, the most severe first.
func (in *Input) causes(faults []*fault) (out []Cause) {
	cables := in.cablesByNode()
	for _, onMost := range []bool{false, true} { // a part that needs a repair comes before what most nodes share
		var causes []Cause
		for _, f := range faults {
			if f.root.onMost != onMost {
				continue
			}
			if c := in.describe(f); !in.isOnlyOfPartners(&c) {
				c.Cables = f.cablesOf(cables)
				causes = append(causes, c)
			}
		}
		out = append(out, mergeNodes(mergeDevices(causes), len(in.Nodes))...)
	}
	slices.SortStableFunc(out, func(a, b Cause) int {
		return cmp.Or(compareVerdicts(a.Verdict, b.Verdict), stats.Bit(a.isExcused())-stats.Bit(b.isExcused()))
	})
	for i := range out {
		c := &out[i]
		c.Text, c.Symptoms = textfmt.OneLine(strings.TrimPrefix(c.who+c.what+c.checkName(), ": ")), describeSymptoms(c.symptoms)
	}
	return out
}

// isExcused reports whether links between switches can explain a cause, so that it is listed after them.
func (c *Cause) isExcused() bool { return c.root.finding.Measured.OfPaths }

// isOnlyOfPartners reports whether a cause concerns none of the nodes that --only names. The headline lists such partners.
func (in *Input) isOnlyOfPartners(c *Cause) bool {
	return !c.root.ofSeveral && slices.Contains(in.Partners, c.root.finding.Node) || c.group != nil && len(c.Nodes) == 0
}

// describe returns the cause of a fault.
func (in *Input) describe(fault *fault) Cause {
	p := fault.root
	f := &p.finding
	c := Cause{ID: f.ID, Verdict: fault.verdict, Nodes: f.Nodes, Remedy: f.Remedy, root: p, shown: p, symptoms: fault.symptoms}
	if g := fault.group; g != nil {
		c.group, c.shown, c.Undecided = g, g.members[0].root, g.ofSuspects
		c.LikePeers, c.who, c.what = c.shown.likePeers, textfmt.Hostlist(c.Nodes), ": "+g.subject+": "+g.got
		return c
	}
	if !p.ofSeveral {
		c.Nodes, c.who = []string{f.Node}, f.Node
		c.Part = p.part()
	}
	if p.culprit != nil {
		who, port, what := in.describeCulprit(p.culprit)
		c.who, c.what, c.Remedy, c.Undecided = who+port, what, in.remedyOf(p.culprit), p.isUndecided()
		return c
	}
	c.what = ": " + f.Subject + ": " + gotAndWant(*f)
	if c.Undecided = in.hasSuspects(p); c.Undecided {
		c.who, c.what = strings.Join(f.Nodes, " or "), c.what+"; the data does not show which, or whether it is the fabric"
	}
	if name := p.nameBesideSubject(); name != "" {
		c.what = " " + name + c.what
	}
	if p.diagnosis.addsToFinding() {
		cause, remedy := p.diagnosis.text()
		c.what, c.Remedy = c.what+beforeCause+cause, remedy
	}
	for _, q := range fault.symptoms {
		isOnePort := q.culprit != nil && !q.ofSeveral && len(q.places) == 1
		isSamePort := isOnePort && (c.Part == "" || c.Part == q.part())
		if isSamePort && p.limits(q) && q.culprit.CauseConfidence == record.ConfidenceHigh { // its text has the slot and its effect
			_, port, what := in.describeCulprit(q.culprit)
			c.what, c.Remedy, c.shown = port+what, in.remedyOf(q.culprit), q
			break
		}
	}
	return c
}

// likelyCause returns the cause that the evidence suggests beyond the finding, if any, its confidence, and the evidence.
func (c *Cause) likelyCause() (cause, confidence string, evidence []string) {
	p := c.shown
	switch {
	case c.LikePeers:
		return "", "", nil
	case c.group != nil:
		return c.group.cause, medium, nil
	case p.culprit != nil:
		return p.culprit.Cause, p.culprit.CauseConfidence, p.culprit.Why
	case p.diagnosis.addsToFinding():
		d := p.diagnosis.record(p)
		return d.Cause, d.Sure, slices.Concat(d.Because, d.Not)
	}
	for _, e := range p.finding.Evidence {
		evidence = append(evidence, e.From+": "+e.Value)
	}
	return "", "", evidence
}

// part names the device of a problem of one node, or returns "".
func (p *problem) part() string {
	switch {
	case len(p.places) == 2 && p.finding.ID == findingid.GPUPeerCopy:
		return p.places[0].Name + " or " + p.places[1].Name
	case len(p.places) > 1 && p.culprit != nil:
		return ""
	}
	return cmp.Or(p.places[0].Name, p.places[0].PCI)
}

// nameBesideSubject returns the name of a problem's device if its subject has only an address or a rail.
func (p *problem) nameBesideSubject() string {
	if isNamed := p.finding.Device.Name != "" && p.finding.ID != findingid.Pairs; p.ofSeveral || p.part() == "" || isNamed {
		return ""
	}
	if d := p.places[0].Device; d.Name != "" && (d.Port > 0 || d.PCI != "") {
		return d.String()
	}
	return ""
}

// maxSuspects is the most nodes that are named as the suspects of a test that they failed together.
const maxSuspects = 8

// hasSuspects reports whether a problem of several nodes is one of a few, which no test has told apart.
func (in *Input) hasSuspects(p *problem) bool {
	n := len(p.finding.Nodes)
	few := n == 2 || (n > 2 && n <= maxSuspects && n < len(in.Nodes))
	isBlock := p.finding.ID == findingid.Limit && few && (p.collective == nil || len(in.Nodes) == 2)
	return isBlock || p.isUndecided()
}

// groupCauses replaces each group of causes with equal keys by what merge returns, in the place of its first member.
// Causes without a key stay.
func groupCauses[K comparable](causes []Cause, key func(*Cause) (K, bool), merge func([]Cause) []Cause) (out []Cause) {
	groups := map[K][]Cause{}
	for i := range causes {
		if k, ok := key(&causes[i]); ok {
			groups[k] = append(groups[k], causes[i])
		}
	}
	for i := range causes {
		k, ok := key(&causes[i])
		switch {
		case !ok:
			out = append(out, causes[i])
		case len(groups[k]) == 1:
			out = append(out, groups[k]...)
		case groups[k] != nil:
			out = append(out, merge(groups[k])...)
		}
		if ok {
			delete(groups, k)
		}
	}
	return out
}

// mergeDevices merges one fault on many devices of a node. The ranges of its values cover all nodes that have it.
func mergeDevices(causes []Cause) []Cause {
	type key struct {
		id, node string
		verdict  record.Verdict
	}
	keyOf := func(c *Cause) (key, bool) {
		return key{c.ID, c.root.finding.Node, c.root.finding.Verdict}, !c.root.ofSeveral && c.root.culprit == nil
	}
	var roots []record.Finding
	for i := range causes {
		if _, ok := keyOf(&causes[i]); ok {
			roots = append(roots, causes[i].root.finding)
		}
	}
	merged := map[key][]record.Finding{}
	for _, f := range findingmerge.Findings(roots) {
		k := key{f.ID, f.Node, f.Verdict}
		merged[k] = append(merged[k], f)
	}
	return groupCauses(causes, keyOf, func(alike []Cause) []Cause {
		k, _ := keyOf(&alike[0])
		if len(merged[k]) > 1 {
			return alike
		}
		all, f := alike[0], merged[k][0]
		all.root, all.symptoms = &problem{finding: f, depth: all.root.depth, places: []place{{}}}, nil
		all.Cables = cablesOfAll(alike)
		var parts []string
		for _, c := range alike {
			parts, all.symptoms = append(parts, c.Part), append(all.symptoms, c.symptoms...)
		}
		all.Part, all.what = listParts(parts), ": "+f.Subject+": "+gotAndWant(f)
		return []Cause{all}
	})
}

// listParts lists devices as in a host list, or returns "" if they have no names.
func listParts(parts []string) string {
	if slices.Contains(parts, "") {
		return ""
	}
	return textfmt.Hostlist(parts)
}

// A causeKey is equal for the same fault of the same part on several nodes.
type causeKey struct {
	trial             trialKey
	part, state, fact string
	class             record.DeviceClass
	cause             reason
	verdict           record.Verdict
	nth               int // among a node's causes that are otherwise equal, such as two Xid errors of one GPU
}

// keysOf returns the key of each cause of one node.
func keysOf(causes []Cause) map[*problem]causeKey {
	type nodeKey struct {
		causeKey
		node string
	}
	keys, earlier := map[*problem]causeKey{}, map[nodeKey]int{}
	for _, c := range causes {
		f := &c.root.finding
		if c.root.ofSeveral || c.root.culprit != nil {
			continue
		}
		k := causeKey{trial: trialOf(f), part: c.Part, state: f.State, class: f.Device.Class, verdict: c.Verdict}
		if f.Difference != nil {
			k.fact = f.Difference.Fact
		}
		if c.shown.diagnosis.addsToFinding() {
			k.cause = c.shown.diagnosis.cause
		}
		at := nodeKey{k, f.Node}
		k.nth = earlier[at]
		keys[c.root], earlier[at] = k, k.nth+1
	}
	return keys
}

// maxRemedies is the most different fixes that a merged cause lists.
const maxRemedies = 3

// mergeNodes merges one fault of the same part on several of so many nodes.
func mergeNodes(causes []Cause, nodes int) []Cause {
	keys := keysOf(causes)
	keyOf := func(c *Cause) (causeKey, bool) {
		k, ok := keys[c.root]
		return k, ok
	}
	return groupCauses(causes, keyOf, func(alike []Cause) []Cause {
		all := alike[0]
		differ := slices.ContainsFunc(alike, func(c Cause) bool { return c.what != all.what || c.Remedy != all.Remedy })
		if differ && len(alike) < min(minAlike, nodes) {
			return alike
		}
		if differ {
			all.what += " (on " + all.who + "; the others are in the report)"
		}
		remedies := []string{all.Remedy}
		for _, c := range alike {
			if c.Remedy != "" && !slices.Contains(remedies, c.Remedy) && len(remedies) < maxRemedies {
				remedies, all.Remedy = append(remedies, c.Remedy), all.Remedy+"; on "+c.who+", "+c.Remedy
			}
		}
		all.Nodes, all.symptoms, all.Cables = nil, nil, cablesOfAll(alike)
		for _, c := range alike {
			all.Nodes, all.symptoms = append(all.Nodes, c.Nodes...), append(all.symptoms, c.symptoms...)
		}
		all.who = textfmt.Hostlist(all.Nodes)
		return []Cause{all}
	})
}

// describeSymptoms returns a text for each id among the symptoms.
func describeSymptoms(symptoms []*problem) (out []string) {
	var ids []string
	byID := map[string][]*problem{}
	for _, p := range symptoms {
		ids, byID[p.finding.ID] = textfmt.AppendUnique(ids, p.finding.ID), append(byID[p.finding.ID], p)
	}
	for _, id := range ids {
		first := byID[id][0]
		text := first.subject() + ": " + first.finding.Got
		if first.depth == findingid.AtCount { // its value lists the healthy devices too
			text = first.subject() + " (" + id + ")"
		}
		if more := len(byID[id]) - 1; more > 0 {
			text += fmt.Sprintf(", and %d more", more)
		}
		out = append(out, textfmt.OneLine(text))
	}
	return out
}

// subject returns the subject of a problem, without its node.
func (p *problem) subject() string {
	c := p.culprit
	if c == nil || c.Kind != pairs.Port || len(c.Rails) != 1 {
		return p.finding.Subject
	}
	return strings.TrimSuffix("port of "+pairs.RailName(c.Rails[0])+", "+c.Side, ", ")
}

// isMinor reports whether a cause is the warning of a check that keeps no node from passing, and casts no doubt on what was measured.
func (c *Cause) isMinor() bool {
	return c.Verdict == record.Warn && isHealthCheck(c.ID) && c.ID != findingid.GPUProcesses && c.ID != findingid.OtherPorts
}

// suspects reports whether the diagnosis of a cause suspects the setting of which a check has warned on the same nodes.
func (c *Cause) suspects(warning *Cause) bool {
	if c.isStored() || c.isMinor() || !c.shown.diagnosis.hasCause() {
		return false
	}
	return slices.Contains(c.shown.diagnosis.cause.suspects(), warning.ID) && shareNodes(c.Nodes, warning.Nodes)
}

// checkName returns the id of a minor cause in parentheses, without which "GPU 0: off" would alarm a reader.
func (c *Cause) checkName() string {
	if !c.isMinor() {
		return ""
	}
	return " (" + c.ID + ")"
}

// brief names a cause in a few words.
func (c *Cause) brief() string {
	switch {
	case c.root.culprit != nil:
		return c.who
	case c.Part != "":
		return c.who + " " + c.Part + c.checkName()
	}
	return strings.TrimPrefix(c.who+": "+c.root.finding.Subject, ": ")
}

// line states a cause for the screen: its nodes, its part, and what was found. likelyLine has the rest of Text.
func (c *Cause) line() string {
	p := c.root
	if c.Part != "" && c.shown != p && c.shown.culprit != nil && c.shown.part() == c.Part { // the port that its slot limits
		p = c.shown
	}
	m, culprit := p.finding.Measured, p.culprit
	if len(c.Nodes) != 1 || c.Part == "" || !hasValue(m) || m.Limit == 0 {
		text := c.Text
		if cause, _, _ := c.likelyCause(); cause != "" {
			text = strings.Replace(text, beforeCause+textfmt.OneLine(cause), "", 1)
		}
		if culprit != nil && culprit.Kind != pairs.All && hasValue(m) {
			text += "; expected " + p.finding.Want
		}
		return text
	}
	test := cmp.Or(m.Heading, m.Test, p.subject())
	if culprit != nil && culprit.Side != "" {
		test = culprit.Side
	}
	if p.finding.State == record.SlowAtTimes {
		test += ", at times"
	}
	got, limit := textfmt.Distinct(m.Value, m.Limit)
	return fmt.Sprintf("%s %s: %s %s, limit %s (%s)", c.Nodes[0], c.Part, got, m.Unit, limit, test)
}

// likelyLine returns the likely cause and its confidence for the screen, or "" if the finding says all that is known.
func (c *Cause) likelyLine() string {
	cause, confidence, _ := c.likelyCause()
	if d := c.shown.diagnosis; cause == "" && !c.LikePeers && d.hasCause() { // the figure alone does not show it
		cause, _ = d.text()
		confidence = d.confidence
	}
	if cause == "" {
		return ""
	}
	return fmt.Sprintf("likely cause (%s confidence): %s", confidence, cause)
}
