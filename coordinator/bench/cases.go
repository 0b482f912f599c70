package bench

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Case describes one measurement, which becomes one Result.
type Case struct {
	scope        string
	op           schedule.Op
	algo         string // the algorithm that runs; never "auto"
	nccl         bool   // runs on NCCL, which chooses its own algorithm
	register     string // with nccl: one of launch.RegisterModes; "" means RegisterNone
	auto         bool
	dtype        reduce.Dtype
	redop        reduce.Op
	bytes        int64 // as requested; count has the actual size
	count        int64
	mayBeEmpty   bool // see Request.EmptyRows
	inPlace      bool
	groups       [][]int
	customGroups bool          // groups is explicit rather than derived from the scope
	split        *record.Split // set if the groups are those of Request.Split, or of a workload and no scope
	unlike       bool          // with split: params describes only the first group
	offRail      string        // with split: a group that no algorithm keeps on its rails, or ""
	smaller      [][]int       // with split: for each smaller size of a group, the nodes of the ranks of the first such group
	pairs        []record.Pair // in scope "pairs": the pair of each group
	blocks       [][]int       // in scope "blocks": the nodes of each group
	port         int           // in pair tests: the one RDMA port that each rank uses, counted from 1; 0: all
	turn         int           // in pair tests: of the rails that share a port; see Bench.inTurns

	pairPorts *record.PairPorts // in pair tests
	logged    *record.Logged    // in a workload

	params schedule.Params
	pieces int
	// candidates are the algorithms that auto may choose; runnerUp is its second choice.
	candidates []string
	runnerUp   *record.RunnerUp
}

// String describes the case in messages.
func (c Case) String() string {
	algo := c.algo
	switch {
	case c.nccl:
		algo = "on " + c.engine()
	case c.auto:
		algo = record.AutoAlgorithm
	}
	return fmt.Sprintf("%s %s %s of %d B", c.scope, c.op, algo, c.bytes)
}

// size returns the bytes of the case's buffer, after rounding.
func (c Case) size() int64 { return c.count * int64(c.dtype.Size()) }

// MaxCases bounds the cases of a request, which -d all, -o all and -r all multiply. It is the number of records that
// a results file may have.
const MaxCases = 1 << 18

// Cases expands the request into the cases for these nodes, in the order in which they run. The notes explain what
// is skipped. It returns an error if nothing can run as requested.
func (r *Request) Cases(nodes []launch.Node) (cases []Case, notes []string, err error) {
	if r.Workload != nil {
		return r.workloadCases(nodes)
	}
	var native [][]Case // one list for each call of casesOf
	total := 0
	for _, scope := range r.Scopes {
		g, err := r.groupingOf(scope, nodes)
		if err != nil {
			return nil, nil, err
		}
		duplicate := scope == record.GlobalScope && g.split == nil && oneRankPerNode(nodes)
		if r.SkipDuplicateScope && duplicate && slices.Contains(r.Scopes, record.CrossScope) {
			notes = append(notes, "with one rank per node, scopes global and cross are the same: measured once, as cross")
			continue
		}
		if why := skipReason(scope, nodes); why != "" {
			if len(r.Scopes) > 1 {
				notes = append(notes, why)
				continue
			}
			notes = append(notes, why+"; a single rank has no bandwidth")
		}
		notes = append(notes, g.notes()...)
		for _, op := range r.opsOf(scope) {
			first := r.firstCase(g, op, nodes)
			if ranks := first.minRanks(); op.Rooted() && r.Root >= ranks {
				return nil, nil, fmt.Errorf("root %d: a group of scope %s has ranks 0 to %d", r.Root, scope, ranks-1)
			}
			for _, c := range r.eachArgument(first) {
				cs, ns, err := r.casesOf(c)
				if err != nil {
					return nil, nil, err
				}
				native, notes = append(native, cs), textfmt.AppendUnique(notes, ns...)
				if total += len(r.forEngines(cs)); total > MaxCases {
					return nil, nil, fmt.Errorf("more than %d results, which is the limit of a results file: "+
						"give fewer sizes, types, reductions or roots", MaxCases)
				}
			}
		}
	}
	for _, cs := range native { // after the check of MaxCases, because each count builds a schedule
		for placements := range slices.Chunk(cs, max(1, len(r.InPlace))) {
			pieces := r.piecesOf(placements[0], false)
			for i := range placements {
				placements[i].pieces = pieces
			}
		}
		cases = append(cases, r.forEngines(cs)...)
	}
	if r.hasGroupTwice(nodes) {
		notes = append(notes, sameGroupNote)
	}
	if r.NoFP8 != "" {
		cases = slices.DeleteFunc(cases, func(c Case) bool { return c.nccl && isFP8(c.dtype) })
		notes = append(notes, "-d all leaves out f8e4m3 and f8e5m2 on NCCL, as nccl-tests does; "+r.NoFP8)
	}
	if len(cases) == 0 {
		why := cmp.Or(strings.Join(notes, "; "), "no size was given")
		return nil, notes, fmt.Errorf("nothing to measure: %s", why)
	}
	return cases, notes, nil
}

// oneRankPerNode reports whether there are several nodes and each has one rank.
func oneRankPerNode(nodes []launch.Node) bool {
	return len(nodes) > 1 && !slices.ContainsFunc(nodes, func(n launch.Node) bool { return n.Ranks != 1 })
}

// skipReason explains why a scope has no two ranks that could communicate, or returns "".
func skipReason(scope string, nodes []launch.Node) string {
	switch {
	case scope == record.IntraScope && nodes[0].Ranks < 2:
		return "scope intra needs two ranks per node, but each node has one"
	case scope == record.CrossScope && len(nodes) < 2:
		return "skipping scope cross: it needs at least 2 nodes"
	}
	return ""
}

// SkippedScopes returns the scopes of the request that these nodes cannot measure.
func (r *Request) SkippedScopes(nodes []launch.Node) []string {
	return slices.DeleteFunc(slices.Clone(r.Scopes), func(scope string) bool { return skipReason(scope, nodes) == "" })
}

// HasPeers reports whether some scope of the request has a group of several ranks on these nodes.
func (r *Request) HasPeers(nodes []launch.Node) bool {
	return slices.ContainsFunc(r.Scopes, func(scope string) bool {
		g, err := r.groupingOf(scope, nodes)
		return err == nil && slices.ContainsFunc(g.groups, func(group []int) bool { return len(group) > 1 })
	})
}

// firstCase returns a case of an operation that still lacks its algorithm and size.
func (r *Request) firstCase(g grouping, op schedule.Op, nodes []launch.Node) Case {
	c := Case{scope: g.scope, op: op, dtype: r.Dtype, redop: r.Redop, groups: g.groups, mayBeEmpty: r.EmptyRows}
	c.split, c.customGroups, c.unlike, c.offRail = g.split, g.split != nil, g.unlike, g.offRail
	c.params = schedule.Params{Ranks: len(g.groups[0]), Root: r.Root, Channels: r.env().MinCTAs}
	c.params.Nodes = nodesOf(g.groups[0], nodes)
	for _, group := range g.smaller {
		c.smaller = append(c.smaller, nodesOf(group, nodes))
	}
	return r.withEveryRail(c)
}

// nodesOf returns the node of each rank of a group.
func nodesOf(group []int, nodes []launch.Node) []int {
	return sliceutil.Map(group, func(rank int) int { return launch.NodeOf(nodes, rank) })
}

// eachArgument returns c with each requested type, reduction and root that its operation has, in the order of nccl-tests.
func (r *Request) eachArgument(c Case) (cases []Case) {
	dtypes, redops, roots := []reduce.Dtype{r.Dtype}, []reduce.Op{r.Redop}, []int{r.Root}
	if r.AllDtypes {
		dtypes = reduce.Dtypes()
	}
	if r.AllRedops && c.op.Reduces() {
		redops = []reduce.Op{reduce.Sum, reduce.Prod, reduce.Max, reduce.Min, reduce.Avg}
	}
	if r.AllRoots && c.op.Rooted() {
		roots = launch.RankRange(0, c.minRanks())
	}
	for _, c.dtype = range dtypes {
		for _, c.redop = range redops {
			for _, c.params.Root = range roots {
				cases = append(cases, c)
			}
		}
	}
	return cases
}

// Preview returns the results of the request's cases before they are measured. It has none if the nodes cannot run the request.
func (r *Request) Preview(nodes []launch.Node, inGPU bool) (results []record.Result) {
	cases, _, _ := r.Cases(nodes)
	b := Bench{Nodes: nodes, req: r, gpu: inGPU}
	for _, c := range cases {
		results = append(results, b.NewResult(c))
	}
	return results
}

// casesOf returns like with each requested algorithm, size and placement, but without its pieces.
func (r *Request) casesOf(like Case) (cases []Case, notes []string, err error) {
	op, p, n := like.op, like.params, like.params.Ranks
	shm := !r.env().SHMDisable
	local := shm && !slices.ContainsFunc(p.Nodes, func(x int) bool { return x != p.Nodes[0] })
	allowed, err := settings.AllowedAlgorithms(r.env().Algo, op)
	if err != nil {
		return nil, nil, err
	}
	candidates := allowed
	if candidates == nil {
		candidates = schedule.Algorithms(op)
	}
	crossing := r.crossRailForbidden(like)
	ran := 0
	for _, name := range r.Algorithms {
		algo := name
		if name != record.AutoAlgorithm {
			if algo, err = schedule.Resolve(op, name); err != nil {
				notes = append(notes, err.Error())
				continue
			}
			if algo != name {
				notes = append(notes, fmt.Sprintf("%[2]s: %[1]s is an alias of %[3]s", name, op, algo))
			}
		}
		fit := candidates
		if name != record.AutoAlgorithm {
			fit = []string{algo}
		}
		if crossing != nil {
			if fit, err = like.keepOnRails(fit, crossing); err != nil {
				notes = append(notes, err.Error())
				continue
			}
		}
		if name == record.AutoAlgorithm {
			fit = like.fitSmallerGroups(fit)
		}
		ran++
		for _, bytes := range r.Sizes {
			c := like
			c.algo, c.auto, c.candidates, c.bytes = algo, name == record.AutoAlgorithm, fit, bytes
			c.count = c.countFor(n)
			if c.count == 0 && bytes > 0 && !c.mayBeEmpty {
				notes = append(notes,
					fmt.Sprintf("%s of %d B is skipped: %d ranks need at least %d B", op, bytes, n, minBytes(op, c.dtype, n)))
				continue
			}
			if c.auto {
				c.algo = defaultAlgorithm(op, p, c.size(), local, fit)
			}
			for _, c.inPlace = range r.InPlace {
				cases = append(cases, c)
			}
		}
	}
	if ran == 0 {
		return nil, nil, fmt.Errorf("%s", strings.Join(notes, "; "))
	}
	return cases, notes, nil
}

// piecesOf returns how many pieces the case's blocks have, in host or GPU memory.
func (r *Request) piecesOf(c Case, gpu bool) int {
	c.params.OnDevices = gpu
	return max(c.params.Channels, schedule.Pieces(c.op, c.algo, c.params, c.size(), r.chunkBytes(gpu)))
}

// chunkBytes returns the largest message of ring and tree algorithms.
func (r *Request) chunkBytes(gpu bool) int64 { return int64(r.env().BuffSizeFor(gpu)) / 8 }

// defaultAlgorithm returns the choice of schedule.Auto if NCCL_ALGO allows it, otherwise the first allowed
// algorithm.
func defaultAlgorithm(op schedule.Op, p schedule.Params, size int64, local bool, allowed []string) string {
	a := schedule.Auto(op, p, size, local)
	if allowed == nil || slices.Contains(allowed, a) {
		return a
	}
	return allowed[0]
}

// blockAlignment is the number of bytes to which the block of a rank is rounded down.
const blockAlignment = 16

// countFor returns the elements of the case in a group of so many ranks. nccl-tests leaves nothing of a block below blockAlignment.
func (c Case) countFor(ranks int) int64 {
	if c.logged != nil { // a job's size is not rounded, or its tuner rule would miss it
		return c.bytes / int64(c.dtype.Size())
	}
	if c.mayBeEmpty && c.op.Blocked() && c.bytes/int64(ranks) < blockAlignment {
		return 0
	}
	return elementCount(c.op, c.bytes, int64(c.dtype.Size()), int64(ranks))
}

// elementCount converts a size in bytes to elements. Operations with one block per rank round each block down to a
// multiple of 16 bytes, as nccl-tests has done since 2.13.12.
func elementCount(op schedule.Op, bytes, elem, n int64) int64 {
	if !op.Blocked() {
		return bytes / elem
	}
	block := bytes / n
	if block >= blockAlignment {
		block -= block % blockAlignment
	}
	return block / elem * n
}

func minBytes(op schedule.Op, d reduce.Dtype, n int) int {
	if op.Blocked() {
		return n * d.Size()
	}
	return d.Size()
}

func isAlgorithm(name string) bool { return slices.Contains(Algorithms(), name) }

// Algorithms returns the names of the algorithms of all operations, without duplicates.
func Algorithms() []string {
	var all []string
	for _, op := range schedule.Ops() {
		all = textfmt.AppendUnique(all, schedule.Algorithms(op)...)
	}
	return all
}

// BlockCase returns a case that runs op on all ranks of each block of k consecutive nodes, on all blocks at once.
// Leftover nodes stay idle. With k = 1 the scope is intra; with a single block it is global.
func (r *Request) BlockCase(nodes []launch.Node, k int, op schedule.Op, bytes int64) (Case, error) {
	if k < 1 || k > len(nodes) {
		return Case{}, fmt.Errorf("cannot form blocks of %d nodes from %d", k, len(nodes))
	}
	var blocks [][]int
	for b := range len(nodes) / k {
		blocks = append(blocks, launch.RankRange(b*k, k))
	}
	return r.CaseOfBlocks(nodes, blocks, op, bytes)
}

// CaseOfBlocks is BlockCase for any disjoint blocks of one size, each of ascending indices in nodes. Blocks of one
// node must include all nodes.
func (r *Request) CaseOfBlocks(nodes []launch.Node, blocks [][]int, op schedule.Op, bytes int64) (Case, error) {
	c := Case{scope: record.BlockScope, op: op, auto: !r.OnNCCL(), nccl: r.OnNCCL(), bytes: bytes, customGroups: true}
	c.dtype, c.redop = r.Dtype, r.Redop
	k := len(blocks[0])
	switch {
	case k == 1:
		c.scope = record.IntraScope
		blocks = slices.SortedFunc(slices.Values(blocks), slices.Compare) // group g is node g
	case k == len(nodes):
		c.scope = record.GlobalScope
	default:
		c.blocks = blocks
	}
	per := nodes[0].Ranks
	for _, n := range nodes {
		if n.Ranks != per {
			return c, fmt.Errorf("blocks need the same number of ranks on every node: %s has %d and %s %d",
				nodes[0].Host, per, n.Host, n.Ranks)
		}
	}
	for _, block := range blocks {
		var group []int
		for _, node := range block {
			group = append(group, launch.RankRange(node*per, per)...)
		}
		c.groups = append(c.groups, group)
	}
	n := k * per
	c.params = schedule.Params{Ranks: n, Nodes: make([]int, n), Channels: r.env().MinCTAs}
	for i := range n {
		c.params.Nodes[i] = i / per
	}
	c = r.withEveryRail(c)
	c.count = elementCount(op, bytes, int64(r.Dtype.Size()), int64(n))
	if c.count == 0 {
		return c, fmt.Errorf("%s of %d B over %d ranks: needs at least %d B", op, bytes, n, minBytes(op, r.Dtype, n))
	}
	allowed, err := settings.AllowedAlgorithms(r.env().Algo, op)
	if err != nil {
		return c, err
	}
	c.candidates = allowed
	if allowed == nil {
		c.candidates = schedule.Algorithms(op)
	}
	if why := r.crossRailForbidden(c); why != nil {
		if c.candidates, err = c.keepOnRails(c.candidates, why); err != nil {
			return c, err
		}
	}
	size := c.count * int64(r.Dtype.Size())
	c.algo = defaultAlgorithm(op, c.params, size, k == 1 && !r.env().SHMDisable, c.candidates)
	c.pieces = r.piecesOf(c, false)
	return c, nil
}

// Direction is the direction of the data in a pair test.
type Direction string

// One direction is measured as a broadcast between two ranks, both directions as a sendrecv.
const (
	Forward Direction = "a→b"
	Reverse Direction = "b→a"
	Both    Direction = "both"
)

// PairCase returns a case that tests disjoint pairs at once, with bytes in each active direction.
func (r *Request) PairCase(nodes []launch.Node, pairs []record.Pair, d Direction, bytes int64) (Case, error) {
	c := Case{scope: record.PairScope, op: schedule.Broadcast, auto: true, bytes: bytes, customGroups: true, pairs: pairs}
	c.dtype, c.redop = r.Dtype, r.Redop
	root := 0
	switch d {
	case Both:
		c.op = schedule.SendRecv
	case Reverse:
		root = 1
	}
	first := make([]int, len(nodes))
	for i := 1; i < len(nodes); i++ {
		first[i] = first[i-1] + nodes[i-1].Ranks
	}
	for _, p := range pairs {
		for _, n := range []int{p.A, p.B} {
			if n < 0 || n >= len(nodes) || p.Rail < 0 || p.Rail >= nodes[n].Ranks {
				return c, fmt.Errorf("pair %+v: expected two of the %d nodes and a rail that both have", p, len(nodes))
			}
		}
		c.groups = append(c.groups, []int{first[p.A] + p.Rail, first[p.B] + p.Rail})
	}
	if _, err := launch.GroupsOf(launch.CaseBody{Scope: record.PairScope, Groups: append([][]int{}, c.groups...)}, nodes); err != nil {
		return c, err
	}
	c.count = elementCount(c.op, bytes, int64(r.Dtype.Size()), 2)
	if c.count == 0 {
		return c, fmt.Errorf("a pair test of %d B: needs at least one element of %s", bytes, r.Dtype)
	}
	c.params = schedule.Params{Ranks: 2, Root: root, Nodes: []int{pairs[0].A, pairs[0].B}, Channels: r.env().MinCTAs}
	size := c.count * int64(r.Dtype.Size())
	c.algo = schedule.Auto(c.op, c.params, size, false)
	c.pieces = r.piecesOf(c, false)
	return c, nil
}

// CountSeries returns the number of distinct cases when sizes are ignored: the combinations of groups, operation,
// type, reduction, root, requested algorithm and in-place.
func CountSeries(cases []Case) int {
	seen := map[string]bool{}
	for _, c := range cases {
		algo := c.algo
		if c.auto {
			algo = record.AutoAlgorithm
		}
		seen[fmt.Sprint(c.scope, c.params.Nodes, c.op, algo, c.inPlace, c.dtype, c.redop, c.params.Root)] = true
	}
	return len(seen)
}

// FailedResults returns records with the error why, for cases that a launch could not measure.
func (r *Request) FailedResults(
	run string, number int, nodes []launch.Node, source string, cases []Case, inGPU bool, why error,
) (all []record.Result) {
	s := &Bench{Run: run, Launch: number, Nodes: nodes, Source: source, req: r, gpu: inGPU}
	for _, c := range cases {
		res := s.NewResult(c)
		res.Error, res.ErrorCause = why.Error(), launch.KnownCause(why)
		all = append(all, res)
	}
	return all
}
