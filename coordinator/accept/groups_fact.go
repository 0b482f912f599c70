package accept

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A trait is a value of a fact that some nodes have, and the others do not.
type trait struct {
	fact, value string
	class       record.DeviceClass // of the parts that it may slow down; "" for any
	nodes       []string           // sorted
}

// traitsOf returns the traits that the checks have found.
func traitsOf(faults []*fault) (traits []trait) {
	seen, capped := map[string]bool{}, trait{fact: "power limit", class: record.GPUs}
	for _, f := range faults {
		for _, p := range f.problems() {
			if p.finding.ID == findingid.GPUPower {
				capped.value, capped.nodes = cmp.Or(capped.value, p.finding.Got), append(capped.nodes, p.finding.Node)
			}
			d := p.finding.Difference
			if d == nil || !d.MaySlow || seen[d.Fact] {
				continue
			}
			seen[d.Fact] = true
			for _, value := range slices.Sorted(maps.Keys(d.Nodes)) {
				traits = append(traits, trait{d.Fact, value, d.Class, union(d.Nodes[value], nil)})
			}
		}
	}
	capped.nodes = union(capped.nodes, nil)
	return slices.DeleteFunc(append(traits, capped), func(t trait) bool { return t.value == "" || len(t.nodes) < minGroupNodes })
}

func (t *trait) isOf(node string) bool {
	_, found := slices.BinarySearch(t.nodes, node)
	return found
}

// groupsByFact finds the traits whose nodes, and no others, fail a test alike.
func (in *Input) groupsByFact(rest, all []*fault) (groups []*faultGroup) {
	candidates := slices.DeleteFunc(slices.Clone(rest), func(f *fault) bool { return !f.mayBeCommon() })
	traits := traitsOf(all)
	for _, t := range traits {
		var facts, values []string
		explained := map[*fault]bool{}
		for _, same := range slices.DeleteFunc(slices.Clone(traits), func(o trait) bool { return !slices.Equal(o.nodes, t.nodes) }) {
			for _, f := range in.explainedBy(&same, candidates, all) {
				facts, values = textfmt.AppendUnique(facts, same.fact), textfmt.AppendUnique(values, same.fact+": "+same.value)
				explained[f] = true
			}
		}
		if facts == nil {
			continue
		}
		members := slices.DeleteFunc(slices.Clone(candidates), func(f *fault) bool { return !explained[f] })
		candidates = slices.DeleteFunc(candidates, func(f *fault) bool { return explained[f] })
		for _, f := range rest { // the differences themselves
			if d := f.root.finding.Difference; d != nil && slices.Contains(facts, d.Fact) && (f.root.ofSeveral || t.isOf(f.root.finding.Node)) {
				members = append(members, f)
			}
		}
		names := strings.Join(facts, " and ")
		groups = append(groups, &faultGroup{members: members, subject: strings.Join(values, "; "),
			got: "only these nodes have that, and their parts " + describeGroup(members), cause: "what only these nodes have: " + names,
			remedy: "give these nodes the same " + names + " as the others, and test again; if they are meant to differ, accept them separately"})
	}
	return groups
}

// A testOfClass is a test of one class of device. The soak tests both ports and GPUs.
type testOfClass struct {
	id    string
	class record.DeviceClass
}

// finds reports whether a fault shows in the test. The pairs have a narrower margin than the loopback, so of ports that are
// about equally slow, some may fail both and others only the pairs.
func (t testOfClass) finds(f *fault) bool {
	id := f.root.finding.ID
	return f.root.places[0].Class == t.class && (id == t.id || t.id == findingid.Pairs && id == findingid.NICLoopback)
}

// explainedBy returns the candidates that a trait explains.
func (in *Input) explainedBy(t *trait, candidates, all []*fault) (out []*fault) {
	var tests []testOfClass
	for _, f := range candidates {
		test := testOfClass{f.root.finding.ID, f.root.places[0].Class}
		if t.isOf(f.root.finding.Node) && (t.class == "" || t.class == test.class) && !slices.Contains(tests, test) {
			tests = append(tests, test)
		}
	}
	for _, test := range tests {
		ofTest := slices.DeleteFunc(slices.Clone(candidates), func(f *fault) bool { return !test.finds(f) })
		alike, share := slowAlike(slices.DeleteFunc(slices.Clone(ofTest), func(f *fault) bool { return !t.isOf(f.root.finding.Node) }))
		if alike == nil || !in.allFail(t.nodes, test.id, all) || othersAreAsSlow(t, alike, share, ofTest) {
			continue
		}
		for _, f := range candidates { // another test may have noticed the same parts
			if t.isOf(f.root.finding.Node) && f.root.places[0].Class == test.class && f.isAsSlowAs(share) {
				out = append(out, f)
			}
		}
	}
	return out
}

// allFail reports whether each of the nodes has failed the test with an id, or could not take part.
func (in *Input) allFail(nodes []string, id string, faults []*fault) bool {
	failed := map[string]bool{}
	for _, f := range faults {
		for _, p := range f.problems() {
			if p.finding.Verdict == record.Fail && (p.finding.ID == id || p.depth == findingid.AtWorker) {
				failed[p.finding.Node] = true
			}
		}
	}
	return !slices.ContainsFunc(nodes, func(node string) bool { return !failed[node] && !in.Untested[node].Skipped })
}

// othersAreAsSlow reports whether a node without a trait has as many parts as slow as a node with it.
func othersAreAsSlow(t *trait, alike []*fault, share float64, candidates []*fault) bool {
	parts := map[string]int{}
	for _, f := range candidates {
		if p := f.root; f.isAsSlowAs(share) {
			parts[p.finding.Node] += len(p.devices())
		}
	}
	fewest := math.MaxInt
	for _, f := range alike {
		fewest = min(fewest, parts[f.root.finding.Node])
	}
	for node, n := range parts {
		if !t.isOf(node) && n >= fewest {
			return true
		}
	}
	return false
}
