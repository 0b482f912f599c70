package measure

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/store"
)

// Freedom says what a profile may choose for a run to which none of its limits would apply: all that the user has left open.
type Freedom struct {
	Profile *profile.Profile
	OnNCCL  *bench.Request // the run's request with NCCL as its engine; nil if the flags rule that out

	Ops, Scopes, Sizes, Ranks, Memory bool

	SizeFactor int64 // with Sizes: if above 1, the user's sizes are continued by this factor, not replaced
	OneMachine bool  // the nodes are pretended, so they have no network between GPUs
}

// A Choice is the test that a profile has chosen.
type Choice struct {
	Request *bench.Request // nil: the run measures what its flags say
	GPUs    int            // per node; 0: the nodes and ranks stay
	Note    string         // for the user; "" if a limit applies anyway

	Obstacle Obstacle
}

// ChooseForMachine chooses before the workers of a local run start, because their number depends on the choice. s has one node with
// all GPUs, and trial are the nodes that the run has otherwise.
func ChooseForMachine(ctx context.Context, s Setup, o RunOptions, trial []launch.Node) (choice Choice, err error) {
	var stored []record.Result
	if o.Resume != "" {
		stored, _, _ = store.ReadFile(o.Resume) // the run reports the error
	}
	if len(stored) > 0 {
		if err := checkResumable(o.Resume, stored); err != nil {
			return Choice{}, err
		}
	}
	err = s.withCluster(ctx, NewID(), func(l *launcher) (err error) {
		choice, err = l.chooseTest(ctx, o, answered(fetchTopologies(ctx, l.Cluster, l.members)), trial, stored)
		return err
	})
	return choice, err
}

// Apply returns the options for the chosen test.
func (c Choice) Apply(o RunOptions) RunOptions {
	o.Request, o.Freedom, o.Obstacle = new(*cmp.Or(c.Request, o.Request)), nil, c.Obstacle
	if c.Note != "" {
		o.Request.Notes = append(slices.Clip(o.Request.Notes), c.Note)
	}
	return o
}

// followProfile returns the options for the test that the profile chooses, if it may.
func (l *launcher) followProfile(
	ctx context.Context, o RunOptions, topologies []record.Topology, stored []record.Result,
) (RunOptions, error) {
	if o.Freedom == nil {
		return o, nil
	}
	choice, err := l.chooseTest(ctx, o, topologies, nil, stored)
	l.Ranks = cmp.Or(choice.GPUs, l.Ranks)
	return choice.Apply(o), err
}

// chooser holds what a choice depends on.
type chooser struct {
	*Freedom
	run       RunOptions // for its node counts
	fitted    *profile.Profile
	domains   map[string]string
	nodes     []launch.Node     // with all their GPUs
	abilities []bench.Abilities // of nodes
}

// A candidate is an engine and a memory on some nodes.
type candidate struct {
	req     *bench.Request
	nodes   []launch.Node
	path    dataPath
	isAsked bool // the flags or their defaults give this path

	tooLarge int64 // the largest size of the limits, if it does not fit in GPU memory
}

// chooseTest lets the profile choose. trial is nil unless the run would have other nodes than the members.
func (l *launcher) chooseTest(
	ctx context.Context, o RunOptions, topologies []record.Topology, trial []launch.Node, stored []record.Result,
) (Choice, error) {
	nodes, err := launch.Nodes(l.members, l.Ranks)
	if err != nil {
		return Choice{}, err
	}
	if trial == nil {
		trial = nodes
	}
	c := chooser{Freedom: o.Freedom, run: o, nodes: nodes, domains: profile.Domains(topologies)}
	c.fitted = c.Profile.For(profile.FoundInTopologies(topologies))
	o.Request = new(*o.Request)
	o.fitScopes(trial)
	asked := candidate{req: o.Request, nodes: trial, path: onNCCL, isAsked: true}
	if len(c.limitTests(trial)) == 0 {
		return Choice{Obstacle: lackOfLimits()}, nil
	}
	if o.Request.OnNCCL() && c.isJudged(asked) {
		return Choice{}, nil
	}
	if c.abilities, err = l.surveyOnce(ctx, nodes, cmp.Or(c.OnNCCL, o.Request), bench.SurveyAll); err != nil {
		return c.decline(obstacleOfError(err)), ctx.Err()
	}
	if asked.path = c.pathOf(o.Request, trial); c.isJudged(asked) {
		return Choice{}, nil
	}
	var first Obstacle
	for _, try := range c.candidates(asked) {
		if c.narrow(try, 0).req == nil {
			continue
		}
		chosen, obstacle := l.fitCandidate(ctx, &c, try)
		switch {
		case obstacle.Why != "":
			first = cmp.Or(first, obstacle)
		case c.continues(chosen, stored):
			return c.choose(chosen), nil
		}
	}
	if len(stored) > 0 && first.Why == "" {
		return Choice{}, nil
	}
	return c.decline(cmp.Or(first, c.obstacleOfGPUs(topologies))), ctx.Err()
}

// surveyOnce returns the abilities of the members, from a launch that does not count.
func (l *launcher) surveyOnce(ctx context.Context, nodes []launch.Node, req *bench.Request,
	scope bench.SurveyScope) (all []bench.Abilities, err error) {
	session, b, err := l.start(ctx, l.members, nodes, req)
	l.nextLaunch = 0
	if err != nil {
		return nil, err
	}
	defer closeKeepingError(session, &err)
	return b.Survey(ctx, session, scope)
}

// fitCandidate narrows a candidate to the tests that the nodes can run, or returns why there are none.
func (l *launcher) fitCandidate(ctx context.Context, c *chooser, try candidate) (chosen candidate, obstacle Obstacle) {
	if obstacle = c.obstacle(try); obstacle.Why != "" {
		return try, obstacle
	}
	var room bench.GPURoom
	if c.Sizes && try.path != nativeInHost {
		var err error
		if room, err = l.findGPURoom(ctx, try.nodes, try.req); err != nil {
			return try, obstacleOfError(err)
		}
	}
	if chosen = c.narrow(try, room.Buffers); chosen.req == nil {
		return try, Obstacle{
			Why:    fmt.Sprintf("their sizes do not fit in %d MiB of GPU memory", room.Total>>20),
			Remedy: "end other processes on the GPUs, or choose a profile for these GPUs (busbw profile list)",
		}
	}
	return chosen, Obstacle{}
}

func (c *chooser) limitTests(nodes []launch.Node) (tests []profile.Collective) {
	for _, set := range c.run.nodeSets(nodes) {
		tests = append(tests, c.fitted.CollectivesOfRun(launch.Hosts(set), c.domains)...)
	}
	return tests
}

// pathOf returns the path that a request takes on some nodes.
func (c *chooser) pathOf(req *bench.Request, nodes []launch.Node) dataPath {
	hasGPUs := launch.Ranks(nodes) <= launch.Ranks(c.nodes) && c.obstacle(candidate{req: req, path: nativeInGPU}).Why == ""
	switch {
	case req.OnNCCL():
		return onNCCL
	case req.Memory == bench.MemoryGPU, req.Memory == bench.MemoryAuto && hasGPUs:
		return nativeInGPU
	}
	return nativeInHost
}

// candidates lists what the flags allow, the best first: NCCL, which jobs use, and all GPUs.
func (c *chooser) candidates(asked candidate) (all []candidate) {
	for _, nodes := range c.placements() {
		if c.OnNCCL != nil {
			all = append(all, candidate{req: c.OnNCCL, nodes: nodes, path: onNCCL})
		}
		if path := c.pathOf(asked.req, nodes); path != nativeInHost {
			all = append(all, candidate{req: asked.req, nodes: nodes, path: path, isAsked: true})
		}
	}
	switch {
	case asked.path == nativeInHost:
		all = append(all, asked)
	case asked.path == nativeInGPU && c.Memory:
		inHost := *asked.req
		inHost.Memory = record.MemoryHost
		all = append(all, candidate{req: &inHost, nodes: asked.nodes, path: nativeInHost})
	}
	return all
}

// placements returns the nodes with all their GPUs, and then with ever fewer. Fewer must not hide that a node has lost one.
func (c *chooser) placements() [][]launch.Node {
	all, most := [][]launch.Node{c.nodes}, c.nodes[0].Ranks
	lacksGPUs := hasUnequalRanks(c.nodes) || c.fitted.GPUs != nil && most < c.fitted.GPUs.Count
	if !c.Ranks || lacksGPUs || c.abilities[0].NoGPUs != "" {
		return all
	}
	for ranks := most - 1; ranks > 0; ranks-- {
		fewer := slices.Clone(c.nodes)
		for i := range fewer {
			fewer[i].Ranks = ranks
		}
		all = append(all, fewer)
	}
	return all
}

// plan returns the results that a candidate would have, without times. Those of the native engine name each link that it may use.
func (c *chooser) plan(try candidate) []record.Result {
	links := []string{record.LinkMemory, record.LinkPeerAccess, record.LinkStaged}
	switch {
	case len(c.abilities) < 2:
		links = append(links, record.LinkVerbs, record.LinkTCP)
	case sliceutil.All(c.abilities, func(can bench.Abilities) bool { return can.QueuePairs }):
		links = append(links, record.LinkVerbs)
	default:
		links = append(links, record.LinkTCP)
	}
	req := *try.req
	req.SkipDuplicateScope = true
	var planned []record.Result
	for _, w := range c.run.divide(&req, try.nodes) {
		planned = append(planned, w.req.Preview(w.nodes, try.path != nativeInHost)...)
	}
	for i := range planned {
		planned[i].Link = strings.Join(links, "+")
		if planned[i].OnNCCL() {
			planned[i].Link = record.LinkNCCL
		}
	}
	return planned
}

func (c *chooser) isJudged(try candidate) bool { return c.fitted.WouldJudge(c.plan(try)) }

// allows reports whether the flags and the candidate's path admit a test.
func (c *chooser) allows(try candidate, test profile.Collective) bool {
	isNamed := (c.Ops || slices.Contains(try.req.Ops, test.Op)) && (c.Scopes || slices.Contains(try.req.Scopes, test.Scope))
	lacksNetwork := c.OneMachine && test.Nodes > 1 && try.path != nativeInHost
	return isNamed && !lacksNetwork && (try.isAsked || try.path.serves(test))
}

// narrow gives a candidate the operations, scopes and sizes of the limits that would judge it. Its request is nil if there are none.
// room is the bytes that a rank has for buffers, or 0 for any.
func (c *chooser) narrow(try candidate, room int64) candidate {
	var tests []bench.Test
	var sizes []int64
	for _, test := range c.limitTests(try.nodes) {
		one := try
		one.req = new(*try.req)
		one.req.Ops, one.req.Scopes, one.req.Sizes = []schedule.Op{test.Op}, []string{test.Scope}, c.sizesFor(try.req, test)
		if c.allows(try, test) && c.isJudged(one) {
			tests, sizes = append(tests, bench.Test{Op: test.Op, Scope: test.Scope}), append(sizes, one.req.Sizes...)
		}
	}
	if len(tests) == 0 {
		return candidate{}
	}
	try.req = c.requestFor(try.req, tests, sizes)
	if room > 0 {
		for _, w := range c.run.divide(try.req, try.nodes) {
			if fitting, err := w.req.SizesWithin(w.nodes, room); err == nil && slices.Max(fitting) < slices.Max(try.req.Sizes) {
				try.req.Sizes, try.tooLarge = fitting, slices.Max(sizes)
			}
		}
	}
	if !c.isJudged(try) {
		return candidate{}
	}
	return try
}

// sizesFor returns the sizes at which a test is measured.
func (c *chooser) sizesFor(req *bench.Request, test profile.Collective) []int64 {
	named := sliceutil.Filter(test.Sizes, func(bytes int64) bool { return bytes > 0 })
	switch {
	case !c.Sizes || len(named) == 0:
		return req.Sizes
	case c.SizeFactor < 2:
		return named
	}
	sizes := slices.Clone(req.Sizes)
	for last := slices.Max(sizes); last > 0 && last <= slices.Max(named)/c.SizeFactor; last *= c.SizeFactor {
		sizes = append(sizes, last*c.SizeFactor)
	}
	return append(sizes, sliceutil.Filter(named, func(bytes int64) bool { return bytes > sizes[0] })...)
}

// requestFor returns a request for some tests. They all get the same sizes, so that tables compare the scopes.
func (c *chooser) requestFor(asked *bench.Request, tests []bench.Test, sizes []int64) *bench.Request {
	req := *asked
	if c.Ops {
		req.Ops = sliceutil.Distinct(sliceutil.Map(tests, func(test bench.Test) schedule.Op { return test.Op }))
	}
	if c.Scopes {
		req.Scopes = sliceutil.Distinct(sliceutil.Map(tests, func(test bench.Test) string { return test.Scope }))
	}
	if c.Ops && c.Scopes {
		req.Only = tests
	}
	if c.Sizes {
		req.Sizes, req.MayLowerSizes = slices.Compact(slices.Sorted(slices.Values(sizes))), false
	}
	return &req
}

// continues reports whether the run to resume, if any, began with the same choice.
func (c *chooser) continues(chosen candidate, stored []record.Result) bool {
	at := slices.IndexFunc(stored, func(r record.Result) bool { return r.HasStandardScope() && !r.IsIncident() })
	if at < 0 {
		return true
	}
	planned := c.plan(chosen)
	had, first := &stored[at], &planned[0]
	sameTest := had.Op == first.Op && had.Scope == first.Scope && had.Bytes == first.Bytes && had.Ranks == first.Ranks
	return sameTest && had.Engine == first.Engine && had.Memory == first.Memory && had.Planned%len(planned) == 0
}

func (c *chooser) choose(chosen candidate) Choice {
	req, where := chosen.req, chosen.path.String()
	choice := Choice{Request: req}
	if chosen.path != nativeInHost && !hasUnequalRanks(chosen.nodes) {
		choice.GPUs = chosen.nodes[0].Ranks
		where += " with " + textfmt.Count(choice.GPUs, "GPU") + " per node"
	}
	sizes := textfmt.Size(req.Sizes[0])
	if len(req.Sizes) > 1 {
		sizes += " to " + textfmt.Size(slices.Max(req.Sizes))
	}
	if chosen.tooLarge > 0 {
		sizes += " (" + textfmt.Size(chosen.tooLarge) + " does not fit in GPU memory)"
	}
	choice.Note = fmt.Sprintf("profile %s chooses the test for its limits: %s %s; scope %s; %s", textfmt.OneLine(c.fitted.Name),
		strings.Join(sliceutil.Map(req.Ops, schedule.Op.String), ", "), where, strings.Join(req.Scopes, ", "), sizes)
	return choice
}

func (c *chooser) decline(obstacle Obstacle) Choice {
	why := cmp.Or(obstacle.Why, "none is for these nodes and flags")
	note := fmt.Sprintf("the limits of profile %s do not choose the test: %s", textfmt.OneLine(c.fitted.Name), why)
	return Choice{Note: note, Obstacle: obstacle}
}

// fittingProfile names a profile for the nodes of a run that the native engine has made on GPUs, or returns "".
func (l *launcher) fittingProfile(ctx context.Context, results []record.Result) string {
	if len(results) == 0 || !sliceutil.All(results, func(r record.Result) bool { return r.InGPU() && !r.OnNCCL() }) {
		return ""
	}
	return profile.FittingRun(profile.FoundInTopologies(answered(fetchTopologies(ctx, l.Cluster, l.members))))
}
