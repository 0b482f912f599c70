package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/pairs"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/terminal"
)

// repeater measures the cases of a run in rounds (--soak). With three or more nodes, each round ends with a short
// pair test with rotating partners, which locates the slow node when the collectives slow down.
type repeater struct {
	recorder
	workload
	failing    bool // the latest launch failed
	rounds     int  // begun by this command
	progress   *progress
	deadline   time.Time
	forever    bool // the length is Forever
	roundStart time.Time
}

const (
	storedSamples = 21                    // per size and round
	pairTime      = 20 * time.Millisecond // per direction of a pair
	maxPairBytes  = 4 << 20               // used unless the run's largest size is smaller
	minPairBytes  = 64 << 10              // smaller messages measure latency
	maxRetryDelay = time.Minute           // between failing launches
)

// Forever is the RunOptions.Repeat of nccl-tests' -N 0. The run lasts until it is interrupted, and passes every round to Row.
const Forever = 100 * 365 * 24 * time.Hour

// repeat measures for the given duration or until ctx is canceled. After an error, the outcome covers the stored rounds.
func (l *launcher) repeat(ctx context.Context, w workload, length time.Duration, file *resultFile, show *progress) (Outcome, error) {
	r := &repeater{recorder: recorder{launcher: l, driftMonitor: newDriftMonitor(l.Errs), verb: record.RunVerb, file: file}, workload: w,
		progress: show, deadline: time.Now().Add(length), forever: length == Forever}
	r.log, l.isEndless = newRoundLog(file.stored), true
	for _, k := range file.stored {
		r.nextLaunch = max(r.nextLaunch, k.Launch+1)
	}
	file.stored = nil
	r.warnIfUnread()
	size := soakSize{records: len(w.cases), each: w.req.Time}
	if r.testsPairs() {
		size.records, size.rankBytes = size.records+2, len(w.nodes)*w.nodes[0].Ranks*pairPortBytes
	}
	l.warnIfTooLarge(size, r.log.Rounds(), length)
	err := r.launchUntilDeadline(ctx)
	if r.log.Rounds() == 0 {
		return Outcome{}, cmp.Or(err, ErrInterrupted)
	}
	return Outcome{Drift: r.log.Judge(), Results: r.log.Results()}, err
}

// launchUntilDeadline restarts failed launches with exponential backoff. It gives up if nothing has been measured yet,
// or if the failure is not the cluster's.
func (r *repeater) launchUntilDeadline(ctx context.Context) error {
	pause := time.Second
	for isFirst := true; (isFirst || time.Now().Before(r.deadline)) && ctx.Err() == nil; isFirst = false {
		before := r.rounds
		err := r.launchOnce(ctx, r.members, r.nodes, r.req, r.runRounds)
		switch {
		case r.file.failed:
			return err
		case err == nil || ctx.Err() != nil:
			continue
		case wasOrphaned(err):
			r.logf(stalledNote)
			continue
		case r.file.Records == 0, errors.As(err, new(UsageError)):
			return err
		}
		if r.rounds > before+1 {
			pause = time.Second
		}
		if err := r.recordFailure(err, r.rounds > before); err != nil {
			return err
		}
		if err := r.awaitWorkers(ctx, pause); err != nil {
			return err
		}
		pause = min(2*pause, maxRetryDelay)
	}
	return nil
}

// recordFailure stores an error that ended a round (began is true) or prevented it from starting. Only the first of
// consecutive failures is printed.
func (r *repeater) recordFailure(err error, began bool) error {
	if !r.failing {
		r.logf("FAILED: " + err.Error())
	}
	r.failing = true
	kind := record.NotStarted
	if began {
		kind = record.RoundFailed
	}
	incident := record.NewIncident(kind, time.Now(), err.Error())
	incident.ErrorCause = launch.KnownCause(err)
	return r.recordIncident(incident)
}

// awaitWorkers pauses after a failed launch. Before and after, it looks for workers that are gone or were restarted.
func (r *repeater) awaitWorkers(ctx context.Context, pause time.Duration) error {
	if err := r.findWorkers(ctx); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
		return nil
	case <-time.After(min(pause, time.Until(r.deadline))):
		return r.findWorkers(ctx)
	}
}

func (r *repeater) findWorkers(ctx context.Context) (err error) {
	r.members = withRestarted(ctx, r.Cluster, r.members)
	if r.nodes, err = launch.Nodes(r.members, r.Ranks); err != nil {
		return err
	}
	return r.checkPresence(ctx, r.members)
}

// runRounds runs rounds on one launch until the deadline or an error. The first is run even if the start-up has taken all the time.
func (r *repeater) runRounds(ctx context.Context, b *bench.Bench) error {
	if len(r.log.Absences()) > 0 { // all have started, so they are back
		if err := r.checkPresence(ctx, r.members); err != nil {
			return err
		}
	}
	if err := r.checkSameSettings(b); err != nil {
		return err
	}
	r.continued = nil // the log has what is needed of them
	cases, err := b.FitToRails(slices.Clone(r.cases))
	if err != nil {
		return UsageError{err}
	}
	order := soakRounds(len(r.nodes))
	if !r.testsPairs() {
		order = nil
	}
	for ctx.Err() == nil && (r.rounds == 0 || time.Now().Before(r.deadline)) {
		n := r.log.Rounds()
		if n == 0 {
			r.progress.start(b.DataNodes(), append(r.header, r.notes...), 0, len(cases))
		}
		r.rounds++
		if err := r.runRound(ctx, b, cases, order, n); err != nil {
			return err
		}
		if n == 0 {
			until := r.deadline.Format("2 Jan 15:04:05")
			if r.forever {
				until = "interrupted"
			}
			terminal.Notice(r.out, fmt.Sprintf("a round of %s takes %s; repeating until %s (Ctrl-C stops and prints the conclusion)",
				textfmt.Count(len(cases), "case"), time.Since(r.roundStart).Round(10*time.Millisecond), until))
		}
		if r.failing {
			r.logf("recovered: rounds succeed again")
		}
		r.failing = false
		r.reportChanges()
	}
	return ctx.Err()
}

// soakRounds returns the pairs through which a soak rotates. On many nodes they are few, so that each is soon compared with itself.
func soakRounds(nodes int) [][][2]int { return pairs.Rounds(nodes, PairTests{}.roundsFor(nodes)) }

func (r *repeater) testsPairs() bool {
	return len(r.nodes) >= 3 && (len(r.req.Engines) == 0 || r.req.Engines[0] == record.NativeEngine)
}

// runRound measures every case once. The nodes' sensor readings are attached to the last result.
func (r *repeater) runRound(ctx context.Context, b *bench.Bench, cases []bench.Case, order [][][2]int, n int) error {
	defer r.progress.bar.Clear()
	r.roundStart = time.Now()
	var last *record.Result
	keep := func(res record.Result) error {
		had := last
		res = r.withTask(res)
		last = &res
		if had == nil {
			return nil
		}
		return r.record(*had)
	}
	measure := func() error {
		for _, c := range cases {
			res, err := b.Measure(ctx, c)
			if err != nil {
				return caseError(c, err)
			}
			if n == 0 {
				r.progress.row(res)
			} else {
				if r.forever {
					r.progress.print(res)
				}
				res.RankP50 = nil // too large for thousands of ranks and rounds
			}
			res.Thin(storedSamples)
			if err := keep(res); err != nil {
				return err
			}
		}
		if order == nil {
			return nil
		}
		return r.testPairs(ctx, b, order[n%len(order)], keep)
	}
	err := measure()
	if last == nil || r.file.failed {
		return err
	}
	if err == nil {
		last.Readings = r.collectReadings(ctx, r.Cluster, r.members, r.nodes)
	}
	return cmp.Or(r.record(*last), err)
}

// testPairs runs the short pair test that ends a round.
func (r *repeater) testPairs(ctx context.Context, b *bench.Bench, round [][2]int, keep func(record.Result) error) error {
	req := pairRequest(r.req, pairTime)
	b.SetRequest(req)
	defer b.SetRequest(r.req)
	bytes := min(maxPairBytes, max(slices.Max(r.req.Sizes), minPairBytes))
	return r.measurePairs(round, collectivePairs(ctx, b, req, bytes), keep)
}

// pairRequest returns a request for short pair tests with the settings of like.
func pairRequest(like *bench.Request, each time.Duration) *bench.Request {
	req := *like
	req.Planned = 0
	req.Iterations = 0
	req.Time = each
	req.Warmup = 2
	req.Aggregate = 1
	req.Checks = 0
	req.Mode = record.Barrier
	req.GraphLaunches, req.Unalign, req.NullStream, req.Average, req.CPUTime = 0, 0, false, "", false
	return &req
}
