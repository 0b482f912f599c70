package bench

import (
	"context"
	"errors"
	"time"

	"busbw/coordinator/pairs"
	"busbw/reports/record"
)

// PairRounds tests the pairs of a launch's nodes on each rail: latency, each direction, and both directions at
// once. Refine then adds the measurements that a verdict needs.
type PairRounds struct {
	Bench    *Bench // must be open
	Request  *Request
	Tester   *PairTester                            // from NewPairTester; nil: one for Bench, Request and Bytes that streams in host memory
	Bytes    int64                                  // per bandwidth test
	Rounds   int                                    // rounds of disjoint pairs; 0: all
	Schedule [][][2]int                             // the rounds of Measure; nil: those of pairs.Rounds
	Limits   func(link, memory string) pairs.Limits // absolute limits for a link and memory type
	Leaf     []string                               // leaf switch of each node; nil: unknown
	Deadline time.Time                              // no measurement starts after it
	// ProbeTime is how far tests of single suspects may still move Deadline, so that faults do not cost others their verdict.
	ProbeTime time.Duration
	// FreeTurns makes each turn on a port but the first move Deadline, so that nodes with shared ports get as many rounds.
	FreeTurns bool
	// LongRounds is the least number of long rounds, which search for unsteady ports. The judge may ask for more.
	LongRounds int
	// NoLongRounds leaves that search to the caller.
	NoLongRounds bool
	// Record is called with each result and the expected total number of results.
	Record func(r record.Result, expected int) error

	measure func(context.Context, Case) (record.Result, error) // replaces Bench.Measure in tests
}

// latencyBytes is the message size of the latency test.
const latencyBytes = 8

// ErrBudget means that the deadline passed before all rounds were measured.
var ErrBudget = errors.New("the time budget ran out before all rounds were measured; the verdict covers the completed ones")

// Measure runs the rounds. It returns partial results along with an error.
func (p *PairRounds) Measure(ctx context.Context) (all []record.Result, err error) {
	rounds := p.Schedule
	if rounds == nil {
		rounds = pairs.Rounds(len(p.Bench.Nodes), p.Rounds)
	}
	ways := []Direction{Forward, Reverse, Both}
	for i, round := range rounds {
		// Latency comes first. It runs in host memory, so a dead link ends the launch before it can look like a
		// GPUDirect fault.
		ps := p.tester().onEveryRail(round)
		cases, err := p.cases(ps, Both, latencyBytes)
		if err != nil {
			return all, err
		}
		for _, d := range ways {
			bandwidth, err := p.cases(ps, d, p.Bytes)
			if err != nil {
				return all, err
			}
			cases = append(cases, bandwidth...)
		}
		sortByPort(cases)
		expected := len(all) + (len(rounds)-i)*len(cases)
		for _, c := range cases {
			if time.Now().After(p.Deadline) {
				return all, ErrBudget
			}
			results, err := p.record(ctx, p.measureCase, c, expected)
			if err != nil {
				return all, err
			}
			all = append(all, results...)
		}
	}
	return all, nil
}

// measurePairs tests pairs in one direction. It returns one result for each of their cases, and one
// more for those that cannot use GPU memory.
func (p *PairRounds) measurePairs(ctx context.Context, ps []record.Pair, d Direction, expected int) ([]record.Result, error) {
	return p.measureWith(ctx, p.measureCase, ps, d, expected)
}

// measureInHost is measurePairs in host memory, which tells a GPUDirect problem from one of the cable.
func (p *PairRounds) measureInHost(ctx context.Context, ps []record.Pair, d Direction, expected int) ([]record.Result, error) {
	inHost := func(ctx context.Context, c Case) ([]record.Result, error) {
		return p.Tester.measureStreams(ctx, c, false)
	}
	return p.measureWith(ctx, inHost, ps, d, expected)
}

type measureFunc func(context.Context, Case) ([]record.Result, error)

func (p *PairRounds) measureWith(
	ctx context.Context, measure measureFunc, ps []record.Pair, d Direction, expected int,
) (results []record.Result, err error) {
	began := time.Now()
	cases, err := p.cases(ps, d, p.Bytes)
	if err != nil {
		return nil, err
	}
	for _, c := range cases {
		more, err := p.record(ctx, measure, c, expected)
		if err != nil {
			return nil, err
		}
		results = append(results, more...)
	}
	if len(ps) == 1 {
		p.excuse(time.Since(began))
	}
	return results, nil
}

// excuse moves Deadline by the time that a confirmation took, as far as ProbeTime allows.
func (p *PairRounds) excuse(took time.Duration) {
	free := min(took, p.ProbeTime)
	p.Deadline, p.ProbeTime = p.Deadline.Add(free), p.ProbeTime-free
}

// cases returns the tests of some pairs. It leaves out rails on a substitute port: they would take half of the
// bandwidth of a healthy port, which then seems slow.
func (p *PairRounds) cases(ps []record.Pair, d Direction, bytes int64) ([]Case, error) {
	if p.tester().streams() {
		ps = p.Bench.onOwnPorts(ps)
	}
	return p.tester().cases(ps, d, bytes)
}

// record measures a case and records its results.
func (p *PairRounds) record(ctx context.Context, measure measureFunc, c Case, expected int) ([]record.Result, error) {
	began := time.Now()
	results, err := measure(ctx, c)
	if p.FreeTurns && c.turn > 0 {
		p.Deadline = p.Deadline.Add(time.Since(began))
	}
	for i := 0; i < len(results) && err == nil; i++ {
		err = p.Record(results[i], expected)
	}
	return results, err
}

func (p *PairRounds) measureCase(ctx context.Context, c Case) ([]record.Result, error) {
	if p.measure == nil {
		return p.tester().Measure(ctx, c)
	}
	r, err := p.measure(ctx, c)
	return []record.Result{r}, err
}

func (p *PairRounds) tester() *PairTester {
	if p.Tester == nil {
		p.Tester = &PairTester{bench: p.Bench, req: p.Request, bytes: p.Bytes}
	}
	return p.Tester
}
