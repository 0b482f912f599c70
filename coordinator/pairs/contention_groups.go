package pairs

import (
	"cmp"
	"slices"

	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// grouping divides the nodes into groups, each with one uplink per rail. Capacities are in ports: 2 means that an
// uplink carries two pairs at the full rate.
type grouping struct {
	of       []int       // group of each node; -1 if unknown
	members  [][]int     // of each group
	capacity [][]float64 // by group and rail
	full     [][]bool    // by group and rail: the uplink slowed its pairs
	leaves   bool        // the groups are the known leaves
	// reliable means that a slow pair within a group is evidence against its nodes, rather than against the groups.
	reliable bool
}

// fairShare returns the fraction of its rate that a port of group g gets if all of them use the uplink.
func (g *grouping) fairShare(group, rail int) float64 {
	return min(1, g.capacity[group][rail]/float64(len(g.members[group])))
}

// locate returns the first grouping that explains the contention: the known leaves, two groups, or many. It returns
// nil if none does.
func (c *contention) locate() *grouping {
	if of, leaves := c.t.leafNumbers(); leaves > 1 {
		if g := c.fit(of); g != nil {
			g.leaves, g.reliable = true, true
			return g
		}
	}
	edges := c.edges()
	if g := c.fit(bisect(edges)); g != nil {
		return g
	}
	return c.fit(mergeFast(edges).groups())
}

// certain is the weight of evidence from which two nodes are in one group, or, if negative, in two (our choice). Contention has
// that weight. A fast pair has half of it: even under full load, a pair between two groups may find spare capacity.
const certain = 2

// showsGroup reports whether node n can reach the full rate, so that a pair within its group is fast.
func (c *contention) showsGroup(n int) bool {
	return !straggler.PairBandwidth.Slow(c.best[c.t.unit(n, c.rail, duplex)], c.rate[Both])
}

// edges returns the evidence on the groups. Contention puts two nodes into different groups. A fast pair is in one
// group only if the uplinks were full at the time, so it counts only in the tests with most contention.
func (c *contention) edges() [][]edge {
	edges := make([][]edge, len(c.t.Nodes))
	slow := make([]int, len(c.tests))
	for i, x := range c.tests {
		for _, s := range x.samples {
			if s.Rail == c.rail && x.pairs > 1 && c.contended(s) {
				slow[i]++
				connect(edges, s.A, s.B, -certain)
			}
		}
	}
	most := slices.Max(slow)
	for i, x := range c.tests {
		if x.direction != Both || slow[i] < minWitnesses || !isAtLeastHalf(slow[i], most) { // one direction may leave an uplink half empty
			continue
		}
		for _, s := range x.samples {
			if s.Rail == c.rail && c.fast(s) {
				connect(edges, s.A, s.B, 1)
			}
		}
	}
	return edges
}

// bisect returns the two groups that agree best with the edges.
func bisect(edges [][]edge) []int {
	side := make([]int, len(edges)) // 1 or -1; 0 until a node is reached
	pull := func(n int) (sum int) {
		for _, e := range edges[n] {
			sum += e.weight * side[e.to]
		}
		return sum
	}
	for range edges { // place the node with the clearest evidence next
		next, strongest := -1, -1
		for n := range edges {
			if side[n] != 0 {
				continue
			}
			if p := pull(n); max(p, -p) > strongest {
				next, strongest = n, max(p, -p)
			}
			if strongest > certain {
				break
			}
		}
		side[next] = cmp.Or(cmp.Compare(pull(next), 0), 1)
	}
	for range maxSweeps {
		for n := range edges {
			side[n] = cmp.Or(cmp.Compare(pull(n), 0), side[n])
		}
	}
	for n := range side {
		side[n] = stats.Bit(side[n] < 0)
	}
	return side
}

// maxSweeps is how often each node may move to the group that its edges favor.
const maxSweeps = 3

// fragments are sets of nodes that are known to be in one group.
type fragments struct {
	of      []int         // fragment of each node
	members [][]int       // by fragment; empty if it was merged into another
	weight  []map[int]int // sum of the edges between two fragments
}

func newFragments(edges [][]edge, of []int) *fragments {
	f := &fragments{of: of, members: make([][]int, len(of)), weight: make([]map[int]int, len(of))}
	for n := range of {
		f.weight[n] = map[int]int{}
	}
	for n, a := range of {
		f.members[a] = append(f.members[a], n)
		for _, e := range edges[n] {
			f.weight[a][of[e.to]] += e.weight
		}
	}
	return f
}

// mergeFast joins the ends of each fast edge if all edges between their fragments make that certain. Then it
// moves the nodes that a misleading edge has misplaced.
func mergeFast(edges [][]edge) *fragments {
	of := make([]int, len(edges))
	for n := range of {
		of[n] = n
	}
	f := newFragments(edges, of)
	for range maxSweeps {
		// Merge on the strongest evidence first. Once fragments are large, their slow edges outweigh a misleading one.
		for least := 2 * certain; least >= certain; {
			if !f.mergeAbove(edges, least) {
				least--
			}
		}
		for n := range edges {
			sum := f.weightsOf(edges[n])
			for _, e := range edges[n] {
				if sum[of[e.to]] > max(certain-1, sum[of[n]]) {
					of[n] = of[e.to]
				}
			}
			if sum[of[n]] > 0 || len(f.members[of[n]]) == 1 {
				continue
			}
			if free := slices.IndexFunc(f.members, func(members []int) bool { return len(members) == 0 }); free >= 0 {
				of[n], f.members[free] = free, []int{n} // nothing keeps it in its fragment
			}
		}
		f = newFragments(edges, of)
	}
	return f
}

// mergeAbove merges the fragments between which the edges have at least the given weight, and reports whether there
// were any.
func (f *fragments) mergeAbove(edges [][]edge, least int) (merged bool) {
	for n := range edges {
		for _, e := range edges[n] {
			if a, b := f.of[n], f.of[e.to]; e.weight > 0 && a != b && f.weight[a][b] >= least {
				f.merge(a, b)
				merged = true
			}
		}
	}
	return merged
}

// weightsOf returns the sum of a node's edges to each fragment.
func (f *fragments) weightsOf(edges []edge) map[int]int {
	sum := map[int]int{}
	for _, e := range edges {
		sum[f.of[e.to]] += e.weight
	}
	return sum
}

func (f *fragments) merge(a, b int) {
	if len(f.members[a]) < len(f.members[b]) {
		a, b = b, a
	}
	for _, n := range f.members[b] {
		f.of[n] = a
	}
	f.members[a], f.members[b] = append(f.members[a], f.members[b]...), nil
	for other, w := range f.weight[b] {
		if other != a && other != b {
			f.weight[a][other] += w
			f.weight[other][a] += w
			delete(f.weight[other], b)
		}
	}
	delete(f.weight[a], b)
}

// apart reports whether two fragments are known to be in different groups. One disturbed test must not split a
// group, so that takes two slow edges, except for one or two nodes.
func (f *fragments) apart(a, b int) bool {
	return f.weight[a][b] <= -min(certain+1, len(f.members[a]), len(f.members[b]))
}

// bySize returns the fragments, the largest first.
func (f *fragments) bySize() (order []int) {
	for a, members := range f.members {
		if len(members) > 0 {
			order = append(order, a)
		}
	}
	slices.SortStableFunc(order, func(a, b int) int { return len(f.members[b]) - len(f.members[a]) })
	return order
}

// groups returns the group of each node, or -1. A fragment that is apart from all larger ones is a group. A single
// node, such as a slow one, belongs to the only group from which it is not apart.
func (f *fragments) groups() []int {
	of := slices.Repeat([]int{-1}, len(f.of))
	var chosen []int
	for _, a := range f.bySize() {
		possible := slices.DeleteFunc(slices.Clone(chosen), func(b int) bool { return f.apart(a, b) })
		switch single := len(f.members[a]) == 1; {
		case single && len(possible) == 1:
			of[f.members[a][0]] = possible[0]
		case !single && len(possible) == 0:
			chosen = append(chosen, a)
			for _, n := range f.members[a] {
				of[n] = a
			}
		}
	}
	return of
}

// linkLoad is the traffic on one direction of an uplink in one test.
type linkLoad struct {
	ports float64 // sum of the pairs' shares of the port rate
	flows tally
	// understated means that a bidirectional pair was limited by a slow port, so its other direction carried more.
	understated bool
}

func (l *linkLoad) saturated() bool { return l.flows.all >= minWitnesses && l.flows.nearlyAllSlow() }

// loads returns the traffic of a test on each uplink; see links for the index.
func (c *contention) loads(g *grouping, x *roundTest) []linkLoad {
	loads := make([]linkLoad, 2*len(g.members)*c.t.Rails)
	for _, s := range x.samples {
		for _, l := range c.links(g, s) {
			if l >= 0 {
				loads[l].ports += s.Value / c.rate[s.Direction]
				loads[l].flows = loads[l].flows.plus(!c.fast(s))
				loads[l].understated = loads[l].understated || s.Direction == Both && !c.fast(s) && !c.contended(s)
			}
		}
	}
	return loads
}

// links returns the uplinks that a sample leaves and enters by, or -1. The index is 2×(group×rails + rail), plus 1 for
// traffic that only enters.
func (c *contention) links(g *grouping, s Sample) [2]int {
	links := [2]int{-1, -1}
	a, b := g.of[s.A], g.of[s.B]
	if a >= 0 && a != b {
		links[0] = 2 * (a*c.t.Rails + s.Rail)
	}
	if b >= 0 && a != b {
		links[1] = 2*(b*c.t.Rails+s.Rail) + stats.Bit(s.Direction == OneWay)
	}
	return links
}

// fit returns the grouping with the capacities of its uplinks, or nil if full uplinks do not explain the contention.
// of holds an arbitrary number for the group of each node, or -1.
func (c *contention) fit(of []int) *grouping {
	g := &grouping{}
	g.of, g.members = numberGroups(of)
	placed := len(slices.Concat(g.members...))
	if len(g.members) < 2 || float64(placed) < groupQuorum*float64(len(of)) {
		return nil
	}
	loads := make([][]linkLoad, len(c.tests))
	for i := range c.tests {
		loads[i] = c.loads(g, &c.tests[i])
	}
	g.setCapacities(loads, c.t.Rails)
	var contended tally // slow: a full uplink explains it
	var within tally    // pairs of ports that can be fast, within a group; slow: contended
	var inside tally    // all pairs within a group
	for i, x := range c.tests {
		isFull := func(l int) bool {
			return l >= 0 && loads[i][l].saturated() && loads[i][l].ports >= groupQuorum*g.capacity[l/2/c.t.Rails][c.rail]
		}
		for _, s := range x.samples {
			if s.Rail != c.rail || x.pairs == 1 {
				continue
			}
			if g.of[s.A] >= 0 && g.of[s.A] == g.of[s.B] && (c.contended(s) || c.fast(s)) {
				within = within.plus(c.contended(s))
			}
			if g.of[s.A] >= 0 && g.of[s.A] == g.of[s.B] {
				inside = inside.plus(!c.fast(s))
			}
			if links := c.links(g, s); c.contended(s) {
				contended = contended.plus(isFull(links[0]) || isFull(links[1]))
			}
		}
	}
	if contended.all == 0 || !contended.nearlyAllSlow() || float64(within.slow) > maxContendedWithin*float64(within.all) ||
		inside.slow > inside.fast() {
		return nil
	}
	g.reliable = float64(inside.slow) <= maxContendedWithin*float64(inside.all)
	return g
}

// maxContendedWithin is the fraction of the samples within groups that other traffic may have disturbed (our choice).
const maxContendedWithin = 0.1

// setCapacities sets the capacity of each uplink from its loads in all tests.
func (g *grouping) setCapacities(loads [][]linkLoad, rails int) {
	for group := range g.members {
		capacity, full := make([]float64, rails), make([]bool, rails)
		for rail := range rails {
			var seen []linkLoad
			at := 2 * (group*rails + rail)
			for _, test := range loads {
				seen = append(seen, test[at], test[at+1])
			}
			capacity[rail], full[rail] = capacityOf(seen)
		}
		g.capacity, g.full = append(g.capacity, capacity), append(g.full, full)
	}
}

// fullLoadShare is the fraction of the most flows on an uplink from which a test shows its capacity (our choice).
const fullLoadShare = 0.9

// capacityQuantile selects the capacity of an uplink among its loads in those tests (our choice).
const capacityQuantile = 0.25

// capacityOf returns what an uplink carries, and whether that slowed its pairs.
func capacityOf(loads []linkLoad) (ports float64, full bool) {
	flows := 0
	for _, l := range loads {
		if l.flows.slow == 0 {
			ports = max(ports, l.ports) // it carries at least that
		}
		if l.saturated() {
			flows = max(flows, l.flows.all)
		}
	}
	var busiest, exact []float64
	for _, l := range loads {
		if l.saturated() && float64(l.flows.all) >= fullLoadShare*float64(flows) {
			busiest = append(busiest, l.ports)
			if !l.understated {
				exact = append(exact, l.ports)
			}
		}
	}
	if len(exact) > 0 {
		busiest = exact
	}
	if len(busiest) == 0 {
		return slices.MaxFunc(loads, func(a, b linkLoad) int { return cmp.Compare(a.ports, b.ports) }).ports, false
	}
	// Pairs that time single messages pause between them, so the sum of their rates errs upwards.
	slices.Sort(busiest)
	low := busiest[int(capacityQuantile*float64(len(busiest)-1))]
	return max(ports, low), low >= groupQuorum*ports
}
