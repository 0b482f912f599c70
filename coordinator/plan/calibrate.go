package plan

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/collectives/schedule"
	"busbw/reports/conclusion/scaling"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// Measured holds the path models fitted to measurements. Resources that ranks share (cores, memory, switches) make
// the latency α and bandwidth B depend on the number of ranks, so each rank count has its own fit. Paths are
// interpolated between rank counts and held constant beyond the largest.
type Measured struct {
	Fits               []Fit
	Ranks, Nodes       int               // largest group; largest run
	minBytes, maxBytes map[string]int64  // measured sizes, by caseWithScope
	errorFactors       map[string]Range  // range of measured/predicted time, by caseName
	times              map[caseKey]Range // measured seconds
	onePath            bool              // the network is known only from logs over all ranks, which mix it with NVLink
	networkOnly        bool              // the path between nodes includes the time within them
	earlierTrees       bool              // see hasOnlyEarlierTrees
	nics               int               // that the ranks of a measured node had
	corrections        corrections
	onDevices          bool     // results had the piece sizes of GPUs
	noise              float64  // median relative half-width of the confidence intervals
	links              []string // paths that come from other tests than collectives
	Skipped            []string // results that could not be used, and why
}

// Fit is the model of a path for one algorithm and number of ranks.
type Fit struct {
	Path      string // "intra", "cross", or "global" for a log that mixes both
	Op        schedule.Op
	Algorithm string // "": all operations and algorithms
	Ranks     int
	Points    int
	// Borrowed is set if only one message size was measured, which cannot separate α from B. Model is then the fit
	// of all algorithms, scaled to this one's times.
	Borrowed bool
	Model    PathModel
}

// caseKey identifies a measured case. All of its nodes have the same number of ranks.
type caseKey struct {
	name         string
	nodes, ranks int
	bytes        int64
}

// timedPoint is a measurement with its results of pointOf.
type timedPoint struct {
	*record.Measurement
	path  string
	point point
}

func (t *timedPoint) key() caseKey {
	k := caseKey{caseName(t.point.op, t.point.algorithm), t.Nodes, t.Ranks, t.Bytes}
	switch t.path {
	case record.IntraScope:
		k.nodes = 1
	case record.CrossScope:
		k.nodes = t.Ranks
	}
	return k
}

// ErrNoMeasurements means that no result can be used for calibration.
var ErrNoMeasurements = errors.New("nothing to calibrate from")

// calibrate returns a machine whose paths are fitted to a sample. layout describes the cluster to predict for; if it is nil,
// the measured one is used. It may be another than described, the description of the measured cluster.
func calibrate(s *sample, layout, described *Cluster) (*Machine, error) {
	m := &Measured{minBytes: map[string]int64{}, maxBytes: map[string]int64{}, errorFactors: map[string]Range{}, times: map[caseKey]Range{}}
	m.Skipped = slices.Clone(s.skipped)
	results := s.results
	timed, perNode := m.collect(s.cells)
	pairs := pairTestsOf(results)
	if len(timed) == 0 {
		perNode = max(1, pairs.rails)
	}
	nics := measuredNICs(results, described, perNode)
	m.nics = cmp.Or(nics, perNode)
	m.earlierTrees = m.hasOnlyEarlierTrees(timed)
	paths := m.pointsByPath(timed, pairs)
	if len(paths) == 0 && !pairs.gbps.isSet() {
		return nil, fmt.Errorf("%w: no valid, timed result with a known algorithm, and no pair test%s",
			ErrNoMeasurements, strings.Join(append([]string{""}, m.Skipped...), "; skipped: "))
	}
	measured := Cluster{Nodes: max(1, m.Nodes), GPUs: perNode}
	measured.Chunk, measured.Channels = commonSettings(timed)
	c, err := layoutOrMeasured(layout, measured, results)
	if err != nil {
		return nil, err
	}
	hasMeasuredNodes := c.GPUs == perNode && (described == nil || c.NICs == described.NICs)
	if hasMeasuredNodes && m.nics < perNode {
		c.NICs = m.nics
	}
	if pairs.gbps.isSet() {
		if err := m.describeLinks(c, pairs, paths); err != nil {
			return nil, err
		}
	}
	m.onePath = len(paths[record.GlobalScope]) > 0
	if knowsIntra := len(paths[record.IntraScope]) > 0 || c.NVLink.GBps.isSet(); !knowsIntra && !m.onePath {
		m.networkOnly = slices.ContainsFunc(timed, func(t timedPoint) bool { return usesBothPaths(&t.Result) })
	}
	machine := c.Described()
	describedPaths := map[string]PathModel{record.IntraScope: machine.Intra, record.CrossScope: machine.Cross}
	for _, path := range []string{record.IntraScope, record.CrossScope, record.GlobalScope} {
		if err := m.fit(path, paths[path], describedPaths[path]); err != nil {
			return nil, err
		}
	}
	machine.Measured = m
	machine.oneRail = layout == nil && nics == 0
	machine.throughAllRanks = m.earlierTrees && c.NICs == 1
	machine.recordTimes(timed)
	machine.recordErrors(timed)
	return machine, nil
}

// collect returns the usable measurements and the most ranks that a node had, and records what they cover.
func (m *Measured) collect(cells []*scaling.Cell) (timed []timedPoint, perNode int) {
	perNode = 1
	var noise []float64
	for _, c := range cells {
		f := c.Measurement
		path, p, err := pointOf(&f)
		if err != nil {
			m.skip(err.Error())
			continue
		}
		noise = append(noise, uncertainty(&f))
		m.Ranks, m.Nodes = max(m.Ranks, f.Ranks), max(m.Nodes, f.Nodes)
		if path == record.IntraScope {
			perNode = max(perNode, f.Ranks)
		} else if f.Nodes > 0 {
			perNode = max(perNode, f.Ranks*f.Groups/f.Nodes)
		}
		m.onDevices = m.onDevices || ranOnDevices(&f.Result)
		timed = append(timed, timedPoint{&f, path, p})
		k := caseWithScope(p.op, p.algorithm, path == record.IntraScope)
		if m.maxBytes[k] == 0 || p.bytes < m.minBytes[k] {
			m.minBytes[k] = p.bytes
		}
		m.maxBytes[k] = max(m.maxBytes[k], p.bytes)
	}
	if len(noise) > 0 {
		m.noise = stats.Median(noise)
	}
	return timed, perNode
}

// pointsByPath returns the points that each path is fitted to. Results over all ranks mix two paths, so they are used only if
// nothing else shows the network.
func (m *Measured) pointsByPath(timed []timedPoint, pairs pairTests) map[string][]point {
	paths := map[string][]point{}
	for _, t := range timed {
		if t.path == record.CrossScope {
			t.point.sharing = m.groupsPerNIC(&t.Result)
		}
		if t.path != record.GlobalScope || t.IsImported() {
			paths[t.path] = append(paths[t.path], t.point)
		}
	}
	if len(paths[record.CrossScope]) == 0 && !pairs.gbps.isSet() {
		if points := m.networkPoints(timed); len(points) > 0 {
			paths[record.CrossScope], m.networkOnly = points, true
		}
	}
	if len(paths[record.CrossScope]) > 0 {
		delete(paths, record.GlobalScope)
	}
	return paths
}

// networkPoints returns the native results over all ranks as points of the path between nodes.
func (m *Measured) networkPoints(timed []timedPoint) (points []point) {
	for _, t := range timed {
		if !usesBothPaths(&t.Result) {
			continue
		}
		on := (&Machine{Measured: m}).machineOf(&t)
		if on == nil {
			m.skip("results of nodes with different numbers of ranks")
			continue
		}
		p := t.point
		p.ranks, p.placement = on.Nodes, on.place(t.Ranks, on.NICs)
		p.params.Nodes, p.params.Rails = p.placement.node, on.rails(on.Nodes)
		if err := p.cut(); err != nil {
			m.skip(err.Error())
			continue
		}
		points = append(points, p)
	}
	return points
}

// commonSettings returns the chunk size in bytes and the channels of the measurements, or zeros if they differ.
func commonSettings(timed []timedPoint) (chunk int64, channels int) {
	for i, t := range timed {
		if i > 0 && (t.point.chunk != chunk || t.point.params.Channels != channels) {
			return 0, 0
		}
		chunk, channels = t.point.chunk, t.point.params.Channels
	}
	return chunk, channels
}

// measuredName is the name of a cluster that only measurements describe. Scripts find it in CSV and JSON.
const measuredName = "like the measured one"

// layoutOrMeasured returns a copy of layout or, if it is nil, the measured cluster with all nodes of the results.
func layoutOrMeasured(layout *Cluster, measured Cluster, results []record.Result) (*Cluster, error) {
	if layout != nil {
		return new(*layout), nil
	}
	measured.Name = measuredName
	for i := range results {
		if len(results[i].Pairs) > 0 {
			measured.Nodes = max(measured.Nodes, results[i].Nodes)
		}
	}
	if err := measured.applyDefaults(); err != nil {
		return nil, fmt.Errorf("%w: the results describe an impossible cluster: %w", ErrNoMeasurements, err)
	}
	return &measured, nil
}

// uncertainty returns the relative half-width of a measurement's confidence interval. With too few samples for one,
// it is that of their extremes.
func uncertainty(f *record.Measurement) float64 {
	ends := [2]float64{f.Stats.Min, f.Stats.Max}
	if f.Stats.Interval != nil {
		ends = *f.Stats.Interval
	}
	return max(ends[1]-f.Stats.Median, f.Stats.Median-ends[0], 0) / f.Stats.Median
}

// recordTimes stores the measured times, so that the range predicted for the same case includes them.
func (m *Machine) recordTimes(timed []timedPoint) {
	for _, t := range timed {
		if !m.hasOtherSchedule(&t) {
			seconds := t.point.seconds
			all := cmp.Or(m.Measured.times[t.key()], Range{Low: seconds, High: seconds})
			m.Measured.times[t.key()] = Range{Low: min(all.Low, seconds), High: max(all.High, seconds)}
		}
	}
}

// recordErrors stores by which factors the measurements differ from their times on the fitted paths.
func (m *Machine) recordErrors(timed []timedPoint) {
	residuals := map[caseKey][]float64{}
	for _, t := range extremes(timed) {
		p, ok := m.predictMeasured(&t)
		if !ok || p.Seconds <= 0 {
			continue
		}
		k, off := t.key(), t.Stats.Median/p.Seconds
		s := cmp.Or(m.Measured.errorFactors[k.name], Range{Low: 1, High: 1})
		m.Measured.errorFactors[k.name] = Range{Low: min(s.Low, off), High: max(s.High, off)}
		if !m.hasOtherSchedule(&t) {
			residuals[k] = append(residuals[k], math.Log(off))
		}
	}
	m.Measured.corrections = newCorrections(residuals)
}

// extremes reduces a long list to the slowest and fastest measurement of each 4 % size bucket, because each one
// costs simulations.
func extremes(figures []timedPoint) (out []timedPoint) {
	if len(figures) <= maxFitPoints {
		return figures
	}
	near := map[string][]timedPoint{}
	for _, f := range figures {
		k := fmt.Sprintln(f.Op, f.Algorithm, f.Scope, f.Ranks, f.Nodes, f.Config, int(math.Log1p(float64(f.Bytes))/0.04))
		near[k] = append(near[k], f)
	}
	byRate := func(a, b timedPoint) int {
		return cmp.Compare(float64(a.Bytes+1)/a.Stats.Median, float64(b.Bytes+1)/b.Stats.Median)
	}
	for _, fs := range near {
		if len(fs) > 2 {
			fs = []timedPoint{slices.MinFunc(fs, byRate), slices.MaxFunc(fs, byRate)}
		}
		out = append(out, fs...)
	}
	return out
}

func caseName(op schedule.Op, algorithm string) string { return op.String() + " " + algorithm }

// caseWithScope names a case and its path. An algorithm's time within a node says little about its time between
// nodes.
func caseWithScope(op schedule.Op, algorithm string, inside bool) string {
	if inside {
		return caseName(op, algorithm) + " within a node"
	}
	return caseName(op, algorithm) + " between nodes"
}

func (m *Measured) skip(why string) {
	if !slices.Contains(m.Skipped, why) && len(m.Skipped) < 20 {
		m.Skipped = append(m.Skipped, why)
	}
}

// pointOf converts a measurement to a point of the path "intra", "cross", or "global" for both.
func pointOf(f *record.Measurement) (path string, p point, err error) {
	if f.Stats.Median <= 0 {
		return "", p, errors.New(faultsSkipped)
	}
	if p.op, err = schedule.ParseOp(f.Op); err != nil {
		return "", p, err
	}
	p.algorithm, err = schedule.Resolve(p.op, f.Algorithm)
	if f.IsImported() && (err != nil || f.Scope == record.GlobalScope) {
		p.algorithm, err = schedule.Algorithms(p.op)[0], nil // assume that NCCL chose the ring, if the operation has one
	}
	if err != nil {
		return "", p, err
	}
	const maxRanks = 1024
	if f.Ranks > maxRanks {
		return "", p, fmt.Errorf("results of more than %d ranks", maxRanks)
	}
	if path, err = pathOf(f); err != nil {
		return "", p, err
	}
	if path == record.GlobalScope && f.IsImported() && p.algorithm != ringAlgorithm && p.algorithm != "chain" {
		return "", p, fmt.Errorf("logs of %s over all ranks: it does not use a ring, so a single path cannot model it", p.op)
	}
	p.ranks, p.bytes, p.seconds = f.Ranks, f.Bytes, f.Stats.Median
	p.params = schedule.Params{Ranks: p.ranks, OnDevices: ranOnDevices(&f.Result)}
	p.chunk, p.params.Channels = chunkAndChannels(f.Config)
	if path == record.CrossScope {
		p.params.Nodes = mapRanks(p.ranks, func(r int) int { return r })
	}
	if path != record.GlobalScope || f.IsImported() { // the pieces of the others depend on the NICs: see networkPoints
		err = p.cut()
	}
	return path, p, err
}

// pathOf returns the path that a measurement used. A group of all ranks may use only one.
func pathOf(f *record.Measurement) (string, error) {
	switch {
	case f.Scope == "" && f.IsImported():
		return "", errors.New("logs that do not list all ranks with their hosts")
	case f.Scope == record.IntraScope || f.Scope == record.CrossScope:
		return f.Scope, nil
	case f.Scope != record.GlobalScope:
		return "", fmt.Errorf("results of scope %q", f.Scope)
	case f.Nodes == 1:
		return record.IntraScope, nil
	case f.Nodes == f.Ranks:
		return record.CrossScope, nil
	}
	return record.GlobalScope, nil
}

// chunkAndChannels returns the chunk size in bytes and the number of channels that a result's variables give.
func chunkAndChannels(config map[string]string) (chunk int64, channels int) {
	chunk, channels = 512<<10, 1
	if n, err := strconv.ParseInt(config[ncclenv.BuffSizeName], 10, 64); err == nil && n >= 8 && n <= 1<<40 {
		chunk = n / 8
	}
	if n, err := strconv.Atoi(config[ncclenv.MinCTAsName]); err == nil && n >= 1 && n <= maxChannels {
		channels = n
	}
	return chunk, channels
}

// fit fits a path once per operation, algorithm and rank count, and once per rank count over all algorithms.
func (m *Measured) fit(path string, points []point, described PathModel) error {
	type key struct {
		op        schedule.Op
		algorithm string
		ranks     int
	}
	groups := map[key][]point{}
	for _, p := range points {
		groups[key{p.op, p.algorithm, p.ranks}] = append(groups[key{p.op, p.algorithm, p.ranks}], p)
		groups[key{0, "", p.ranks}] = append(groups[key{0, "", p.ranks}], p)
	}
	counts := map[key]int{}
	for k, ps := range groups {
		counts[k], groups[k] = len(ps), thinPoints(ps)
	}
	byRanks := map[int][]Fit{}
	for k, ps := range groups {
		f := Fit{Path: path, Op: k.op, Algorithm: k.algorithm, Ranks: k.ranks, Points: counts[k]}
		all := groups[key{0, "", k.ranks}]
		var err error
		f.Borrowed = k.algorithm != "" && singleMessageSize(ps) && !singleMessageSize(all)
		if f.Borrowed {
			f.Model, err = borrowModel(ps, all)
		} else {
			f.Model, err = fitAmong(ps, all)
		}
		if err != nil {
			return fmt.Errorf("fit of %s %s %s: %w", path, k.op, k.algorithm, err)
		}
		byRanks[k.ranks] = append(byRanks[k.ranks], f)
	}
	for ranks, fits := range byRanks {
		all, common := groups[key{0, "", ranks}], fits[slices.IndexFunc(fits, func(f Fit) bool { return f.Algorithm == "" })].Model
		if !common[0].Single && !showsRate(all, common) {
			if err := leaveRateOpen(fits, all, described); err != nil {
				return fmt.Errorf("fit of %s: %w", path, err)
			}
		}
		m.Fits = append(m.Fits, fits...)
	}
	slices.SortFunc(m.Fits, func(a, b Fit) int {
		return cmp.Or(cmp.Compare(a.Path, b.Path), cmp.Compare(a.Op, b.Op), cmp.Compare(a.Algorithm, b.Algorithm),
			cmp.Compare(a.Ranks, b.Ranks))
	})
	return nil
}

// pathModel returns the model of a path for an algorithm and rank count, or nil if the path was not measured.
func (m *Measured) pathModel(path string, op schedule.Op, algorithm string, ranks int) PathModel {
	var below, above *Fit
	for i := range m.Fits {
		switch f := &m.Fits[i]; {
		case f.Path != path || f.Op != op || f.Algorithm != algorithm:
		case f.Ranks <= ranks:
			below = f // Fits is sorted by ranks
		case above == nil:
			above = f
		}
	}
	switch {
	case below == nil && above == nil && algorithm != "":
		return m.pathModel(path, 0, "", ranks)
	case below == nil && above == nil:
		return nil
	case below == nil:
		return above.Model
	case above == nil || below.Ranks == ranks:
		return below.Model
	}
	share := math.Log(float64(ranks)/float64(below.Ranks)) / math.Log(float64(above.Ranks)/float64(below.Ranks))
	return interpolate(below.Model, above.Model, share)
}

// interpolate blends two path models geometrically, band by band. share is the weight of w.
func interpolate(v, w PathModel, share float64) PathModel {
	var upTo []int64
	for _, b := range slices.Concat(v[:len(v)-1], w[:len(w)-1]) {
		upTo = append(upTo, b.UpTo)
	}
	slices.Sort(upTo)
	upTo = append(slices.Compact(upTo), math.MaxInt64)
	mix := func(x, y float64) float64 {
		if x <= 0 || y <= 0 {
			return x + share*(y-x)
		}
		return math.Exp(math.Log(x) + share*(math.Log(y)-math.Log(x)))
	}
	var out PathModel
	for _, n := range upTo {
		a, b := v.bandFor(n), w.bandFor(n)
		c := Band{UpTo: n, Single: a.Single || b.Single, OpenAbove: max(a.OpenAbove, b.OpenAbove)}
		for e := range c.At {
			c.At[e] = schedule.Class{Alpha: mix(a.At[e].Alpha, b.At[e].Alpha), GBps: mix(a.At[e].GBps, b.At[e].GBps)}
		}
		out = append(out, c)
	}
	return out
}

func (w PathModel) bandFor(message int64) Band {
	for _, b := range w[:len(w)-1] {
		if message <= b.UpTo {
			return b
		}
	}
	return w[len(w)-1]
}
