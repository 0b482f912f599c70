package collectives_test

import (
	"errors"
	"fmt"
	"sync"
	"testing"

	"busbw/collectives"
	"busbw/collectives/linktest"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
)

// runWithOwnCPUs runs f on n ranks that assume they have a CPU each.
func runWithOwnCPUs(t *testing.T, n int, f func(r *collectives.Rank, me int) error) {
	t.Helper()
	hub, global := collectives.NewHubWithOwnCPUs(n), make([]int, n)
	for i := range global {
		global[i] = i
	}
	var all sync.WaitGroup
	for me := range n {
		all.Go(func() {
			r, err := collectives.NewRank(collectives.Team{Global: global, Me: me}, hub, nil, hub.Abort)
			if err == nil {
				err = f(r, me)
			}
			hub.Abort.Set(err)
		})
	}
	all.Wait()
	if err := hub.Abort.Err(); err != nil {
		t.Errorf("%d ranks: %v", n, err)
	}
}

// Fast-path programs work together with interpreted ones, within a run and across runs. A small machine would
// otherwise test that with only two ranks.
func TestFastPathMixesWithInterpreter(t *testing.T) {
	ranks := []int{2, 3, 8}
	if testing.Short() {
		ranks = []int{3}
	}
	for _, n := range ranks {
		runWithOwnCPUs(t, n, func(r *collectives.Rank, me int) error {
			for _, op := range schedule.Ops() {
				for _, algo := range schedule.Algorithms(op) {
					s, err := schedule.New(op, algo, schedule.Params{Ranks: n, Root: 1})
					if err != nil {
						return err
					}
					for i, each := range []int{1, 1, 7, 7, 301, 301} {
						c := collectives.Case{Op: op, Dtype: reduce.Float, Redop: []reduce.Op{reduce.Sum, reduce.Avg}[i/3], Root: 1,
							Count: int64(each * n), InPlace: i%2 == 1 && op.HasInPlace(), Schedule: s}
						if err := linktest.RunOn(r, c, n, me, 3); err != nil {
							return fmt.Errorf("%s by %s of %d: %w", op, algo, c.Count, err)
						}
					}
				}
			}
			return nil
		})
	}
}

// Auto's choices in memory take the fast path, unless their results bypass the caches.
func TestAutoUsesFastPath(t *testing.T) {
	for _, n := range []int{2, 8} {
		runWithOwnCPUs(t, n, func(r *collectives.Rank, _ int) (errs error) {
			for _, op := range []schedule.Op{schedule.AllReduce, schedule.Broadcast} {
				for _, size := range []int64{8, 64 << 10, 1 << 20} {
					params := schedule.Params{Ranks: n}
					s, err := schedule.New(op, schedule.Auto(op, params, size, true), params)
					if err != nil {
						return err
					}
					p, err := r.Compile(collectives.Case{Op: op, Dtype: reduce.Float, Count: size / 4, Schedule: s})
					if err != nil {
						return err
					}
					for _, cached := range []bool{false, true} {
						if p.StayCached(cached); p.UsesFastPath() != (cached || size == 8) {
							errs = errors.Join(errs,
								fmt.Errorf("%s of %d B, cached %t: fast path is %t:\n%s", op, size, cached, p.UsesFastPath(), p))
						}
					}
				}
			}
			return errs
		})
	}
}
