package measure

import (
	"cmp"
	"maps"
	"slices"

	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
)

// A block is the nodes of one group, as ascending indices of a launch's nodes.
type block = []int

// A layout is disjoint blocks of one size, which are measured at once.
type layout = []block

// nodeOrder holds a launch's nodes with neighbors next to each other: by NVLink domain, then by leaf switch.
type nodeOrder struct {
	all     []int
	domains [][]int // the nodes of each domain; a node that reports none has its own
}

func (a *acceptRun) newNodeOrder(hosts []string) nodeOrder {
	domain := profile.Domains(a.input.Topologies)
	leaf, _ := a.opts.Leaves.For(a.named(hosts)) // the pair stage prints the note
	var o nodeOrder
	for i := range hosts {
		o.all = append(o.all, i)
	}
	if leaf != nil {
		slices.SortStableFunc(o.all, func(x, y int) int { return cmp.Compare(leaf[x], leaf[y]) })
	}
	at := map[string]int{}
	for _, i := range o.all {
		id := domain[hosts[i]]
		if _, seen := at[id]; !seen || id == "" {
			at[id] = len(o.domains)
			o.domains = append(o.domains, nil)
		}
		o.domains[at[id]] = append(o.domains[at[id]], i)
	}
	o.all = slices.Concat(o.domains...)
	return o
}

func (o nodeOrder) domainSizes() []int {
	return sliceutil.Map(o.domains, func(d []int) int { return len(d) })
}

func (o nodeOrder) largestDomain() int { return slices.Max(o.domainSizes()) }

// hasSeveralDomains reports whether NVLink connects some of the nodes, but not all.
func (o nodeOrder) hasSeveralDomains() bool { return len(o.domains) > 1 && len(o.domains) < len(o.all) }

// growingSizes returns the block sizes 2, 4, … up to a whole NVLink domain, then twice that and so on up to all nodes.
func (o nodeOrder) growingSizes() (sizes []int) {
	domain := o.largestDomain()
	for k := 1; k < len(o.all); {
		if k < domain {
			k = min(2*k, domain)
		} else {
			k = min(2*k, len(o.all))
		}
		sizes = append(sizes, k)
	}
	return sizes
}

// pools returns the sets of nodes that blocks of k nodes must not span.
func (o nodeOrder) pools(k int) [][]int {
	if k <= o.largestDomain() {
		return o.domains
	}
	return [][]int{o.all}
}

// cover returns layouts of blocks of k nodes that include every node of the pools. Nodes that are left over form a
// block with their neighbors, in a second layout. A pool with fewer than k nodes is a block by itself, unless exact.
func cover(pools [][]int, k int, exact bool) (layouts []layout) {
	var first, second layout
	smaller := map[int]layout{}
	for _, pool := range pools {
		if n := len(pool); n < k {
			if !exact && n > 1 {
				smaller[n] = append(smaller[n], sorted(pool))
			}
			continue
		}
		for part := range slices.Chunk(pool, k) {
			if len(part) == k {
				first = append(first, sorted(part))
			} else {
				second = append(second, sorted(pool[len(pool)-k:]))
			}
		}
	}
	layouts = []layout{first, second}
	for _, n := range slices.Sorted(maps.Keys(smaller)) {
		layouts = append(layouts, smaller[n])
	}
	return slices.DeleteFunc(layouts, func(l layout) bool { return len(l) == 0 })
}

func sorted(nodes []int) block { return slices.Sorted(slices.Values(nodes)) }

// regroup gives each suspect a block of k nodes with the nearest good nodes of its pool, and avoids partners with
// which it has failed. Suspects for which maxLayouts have no room get none.
func regroup(pools [][]int, k int, suspects []int, good map[int]bool, failed []block, maxLayouts int) (layouts []layout) {
	for len(suspects) > 0 && len(layouts) < maxLayouts {
		var l layout
		var waiting []int
		free := maps.Clone(good)
		for _, suspect := range suspects {
			partners := nearest(pools, suspect, free, failed)
			if len(partners) < k-1 {
				waiting = append(waiting, suspect)
				continue
			}
			for _, node := range partners[:k-1] {
				delete(free, node)
			}
			l = append(l, sorted(append(partners[:k-1], suspect)))
		}
		if len(l) == 0 {
			break
		}
		layouts, suspects = append(layouts, l), waiting
	}
	return layouts
}

// nearest returns the free nodes of a node's pool by distance. Those that were in a failed block with it come last.
func nearest(pools [][]int, node int, free map[int]bool, failed []block) []int {
	pool := pools[slices.IndexFunc(pools, func(p []int) bool { return slices.Contains(p, node) })]
	at := slices.Index(pool, node)
	distance := map[int]int{}
	for i, other := range pool {
		distance[other] = max(i-at, at-i)
	}
	for _, b := range failed {
		if slices.Contains(b, node) {
			for _, other := range b {
				distance[other] += len(pool)
			}
		}
	}
	out := slices.DeleteFunc(slices.Clone(pool), func(n int) bool { return !free[n] })
	slices.SortStableFunc(out, func(x, y int) int { return distance[x] - distance[y] })
	return out
}

// spreadOut divides blocks evenly among at most maxLayouts. A block that overlaps each of them is left out.
func spreadOut(blocks []block, maxLayouts int) []layout {
	layouts := make([]layout, min(len(blocks), maxLayouts))
	for i, b := range blocks {
		overlaps := func(other block) bool {
			return slices.ContainsFunc(other, func(node int) bool { return slices.Contains(b, node) })
		}
		for k := range layouts {
			if l := &layouts[(i+k)%len(layouts)]; !slices.ContainsFunc(*l, overlaps) {
				*l = append(*l, b)
				break
			}
		}
	}
	return layouts
}
