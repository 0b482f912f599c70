package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// PairTester measures disjoint pairs at once. Over queue pairs it streams RDMA writes, as perftest does. Over TCP and
// on NCCL it runs a collective of two ranks.
type PairTester struct {
	// Warnings explain why GPU memory is not used on nodes that have it.
	Warnings []string
	gaps     record.Gaps // the same, for the results

	bench       *Bench
	req         *Request
	bytes       int64
	inGPU       bool                // streams use GPU memory
	noGPUDirect map[pairPort]string // why a port's pairs fail in GPU memory
	ends        streamEnds
	minQPs      int           // see MatchLimits
	ranks       int           // that all nodes have; see local
	slowest     float64       // seconds of the slowest pair that addPair has added to its result
	overlap     time.Duration // the least time for a collective of several pairs
}

// ForPairs returns a copy of r for a launch that runs only pair tests.
func (r *Request) ForPairs() *Request {
	req := *r
	req.Scopes = []string{record.PairScope}
	return &req
}

// NewPairTester prepares an open launch for pair tests with messages of the given size.
func NewPairTester(ctx context.Context, s *Bench, req *Request, bytes int64) (*PairTester, error) {
	t := &PairTester{bench: s, req: req, bytes: bytes}
	switch {
	case !t.streams():
		return t, t.measureOverlap(ctx)
	case s.gpu:
		return t, t.probeGPUDirect(ctx)
	}
	return t, nil
}

func (t *PairTester) streams() bool { return t.bench.verbs != nil && !t.req.OnNCCL() }

// MatchLimits gives the streams as many queue pairs as the source of their limits used, unless the user has chosen a number.
func (t *PairTester) MatchLimits(limits func(link, memory string) pairs.Limits) {
	if !t.streams() || chosenQPs(t.bench.opened) > 0 {
		return
	}
	memory := record.MemoryHost
	if t.inGPU {
		memory = "cuda"
	}
	t.minQPs = limits(record.LinkVerbs, memory).QueuePairs
}

// String describes the kind of test.
func (t *PairTester) String() string {
	switch {
	case t.req.OnNCCL():
		return "NCCL in GPU memory"
	case t.inGPU:
		return "RDMA writes in GPU memory"
	case t.streams():
		return "RDMA writes in host memory"
	case t.bench.gpu:
		return "TCP from GPU memory"
	}
	return "TCP in host memory"
}

// overlapFactor is the least duration of a collective's timed part, in round trips of a command. The nodes then start
// within a quarter of it, so the median iteration of each pair runs under the load of all others.
const overlapFactor = 4

// maxOverlap is the duration of the longest batch. A longer time would only add batches.
const maxOverlap = 2 * time.Second

// measureOverlap finds how long the pairs of a collective must run to overlap in time.
func (t *PairTester) measureOverlap(ctx context.Context) error {
	began := time.Now()
	if _, err := ask[struct{}](ctx, t.bench, launch.KindMark, func(int) any { return struct{}{} }, commandGrace); err != nil {
		return err
	}
	t.overlap = min(overlapFactor*time.Since(began), maxOverlap)
	return nil
}

// probeGPUDirect finds the ports that cannot use GPU memory. Their pairs fail, unless the cluster is built that way:
// if no port has GPUDirect RDMA, or a rail is too far from its GPU on every node, jobs use host memory too.
func (t *PairTester) probeGPUDirect(ctx context.Context) error {
	s := t.bench
	replies, err := ask[launch.StreamProbeReply](ctx, s, launch.KindStreamProbe, func(int) any { return struct{}{} }, commandGrace)
	if err != nil {
		return err
	}
	forced := t.req.Memory == MemoryGPU
	ranks, rails := s.commonRanks(), s.commonRanks()*s.railsPerRank()
	t.noGPUDirect = map[pairPort]string{}
	far := make([]int, rails) // nodes, by rail
	for node, r := range replies {
		for _, f := range r.Faults {
			if f.Rank < 0 || f.Rank >= ranks || f.Port < 0 || f.Port >= s.railsPerRank() || f.TooFar && forced {
				continue
			}
			p := pairPort{node, f.Port*ranks + f.Rank}
			t.noGPUDirect[p] = textfmt.Clean(f.Why, maxFaultText)
			if f.TooFar && s.railOf(node, p.rail).Replaces == "" {
				far[p.rail]++
			}
		}
	}
	reason := func(rail int) string { return t.portText(pairPort{0, rail}) + ": " + t.noGPUDirect[pairPort{0, rail}] }
	none := len(t.noGPUDirect) == len(s.Nodes)*rails
	switch rail := slices.Index(far, len(s.Nodes)); {
	case none && forced:
		return errors.New("--memory gpu: no port can use GPU memory; " + reason(0))
	case rail >= 0:
		t.Warnings = []string{fmt.Sprintf("pairs use host memory, because jobs cannot use GPUDirect RDMA on rail %d of any node "+
			"(--memory gpu measures it anyway); %s", rail, reason(rail))}
		t.gaps = record.Gaps{record.GapFarPorts: reason(rail)}
	case none:
		t.Warnings = []string{"pairs use host memory, because no port can use GPU memory; " + reason(0)}
		t.gaps = record.Gaps{record.GapGPUDirect: reason(0)}
	default:
		t.inGPU = true
	}
	return nil
}

// onEveryRail returns the pairs of a round on every rail. Streams may be in host memory although the ranks have GPUs.
func (t *PairTester) onEveryRail(round [][2]int) []record.Pair {
	if t.streams() {
		return onRails(round, t.bench.pairRails(t.inGPU))
	}
	return t.bench.OnEveryRail(round)
}

// Turns returns in how many turns the rails of a round are measured, because they share ports.
func (t *PairTester) Turns(round [][2]int) int { return len(t.bench.inTurns(t.onEveryRail(round))) }

// RoundCases returns the bandwidth tests of a round on every rail.
func (t *PairTester) RoundCases(round [][2]int, ways ...Direction) (cases []Case, err error) {
	for _, d := range ways {
		more, err := t.cases(t.onEveryRail(round), d, t.bytes)
		if err != nil {
			return nil, err
		}
		cases = append(cases, more...)
	}
	sortByPort(cases)
	return cases, nil
}

// sortByPort makes all tests of a port run in a row, because a change of port replaces all connections.
func sortByPort(cases []Case) {
	slices.SortStableFunc(cases, func(a, b Case) int { return cmp.Or(a.port-b.port, a.turn-b.turn) })
}

// cases is Bench.PairCases for the tester's engine.
func (t *PairTester) cases(pairs []record.Pair, d Direction, bytes int64) ([]Case, error) {
	cases, err := t.bench.PairCases(t.req, pairs, d, bytes)
	for i := range cases {
		c := &cases[i]
		c.inPlace = c.op == schedule.Broadcast // out of place, the root would copy its buffer while it is timed
		if t.req.OnNCCL() {
			c.nccl, c.auto = true, false
		}
	}
	return cases, err
}

// Measure runs one case. It returns one result, or two if some of its pairs cannot use GPU memory.
func (t *PairTester) Measure(ctx context.Context, c Case) ([]record.Result, error) {
	if t.streams() {
		return t.measureStreams(ctx, c, t.inGPU)
	}
	req := *t.req
	if len(c.pairs) > 1 && c.bytes != latencyBytes {
		req.Time = max(req.Time, t.overlap)
	}
	defer t.bench.SetRequest(t.bench.req)
	t.bench.SetRequest(&req)
	r, err := t.bench.Measure(ctx, c)
	if err != nil {
		return nil, err
	}
	return []record.Result{r}, nil
}
