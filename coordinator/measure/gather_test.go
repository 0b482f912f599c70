package measure

import (
	"bytes"
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/cluster"
)

// If workers are missing, the timeout and a remedy are printed once.
func TestAwaitWorkers(t *testing.T) {
	for _, c := range []struct {
		comes time.Duration // the second of two workers
		want  string
	}{
		{time.Second, "1 of 2 workers joined\n2 of 2 workers joined\n"},
		{20 * time.Second, "1 of 2 workers joined\nwaiting up to 58s for 1 more: start busbw worker on the missing nodes, " +
			"or use --nodes 1\n2 of 2 workers joined\n"},
		{time.Hour, "1 of 2 workers joined\nwaiting up to 58s for 1 more: start busbw worker on the missing nodes, or use --nodes 1\n"},
	} {
		synctest.Test(t, func(t *testing.T) {
			second := time.Now().Add(c.comes)
			come := func(ctx context.Context, n int, progress func(int)) ([]cluster.Member, error) {
				progress(1)
				select {
				case <-ctx.Done():
					return make([]cluster.Member, 1), ctx.Err()
				case <-time.After(time.Until(second)):
				}
				progress(2)
				return make([]cluster.Member, n), nil
			}
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			var errs bytes.Buffer
			ws, err := AwaitWorkers(ctx, come, 2, &errs)
			if errs.String() != c.want || (err == nil) != (c.comes < time.Minute) || err == nil && len(ws) != 2 {
				t.Errorf("after %s: %d workers, %v\n%s", c.comes, len(ws), err, &errs)
			}
		})
	}
}

// fakeMembership lists all of its workers at once, including dead ones until they are buried.
type fakeMembership struct {
	workers []cluster.Member
	dead    string // host
}

func (f *fakeMembership) Workers() []cluster.Member { return slices.Clone(f.workers) }

func (f *fakeMembership) WaitWorkers(ctx context.Context, n int, _ func(int)) ([]cluster.Member, error) {
	if len(f.workers) < n {
		<-ctx.Done()
	}
	return f.Workers(), ctx.Err()
}

func (f *fakeMembership) MarkUnreachableDead(context.Context, []cluster.Member) int {
	before := len(f.workers)
	f.workers = slices.DeleteFunc(f.workers, func(m cluster.Member) bool { return m.Host == f.dead })
	return before - len(f.workers)
}

func TestGatherWorkers(t *testing.T) {
	for _, c := range []struct {
		name    string
		options GatherOptions
		dead    string
		workers int // 0: an error
		took    time.Duration
	}{
		{"all joined", GatherOptions{Nodes: 3}, "", 3, 0},
		{"those present", GatherOptions{}, "", 3, GossipSettleTime},
		{"those present, one dead", GatherOptions{}, "b", 2, GossipSettleTime},
		{"one missing", GatherOptions{Nodes: 4}, "", 0, time.Minute},
		{"one missing, fewer allowed", GatherOptions{Nodes: 4, AllowFewer: true}, "", 3, time.Minute},
		{"one dead", GatherOptions{Nodes: 3}, "b", 0, time.Minute},
		{"one dead, fewer allowed", GatherOptions{Nodes: 3, AllowFewer: true}, "b", 2, 0},
	} {
		simulate(t, c.name, func(t *testing.T) {
			m := &fakeMembership{workers: []cluster.Member{{Host: "a"}, {Host: "b"}, {Host: "c"}}, dead: c.dead}
			c.options.Timeout, c.options.Errs = time.Minute, t.Output()
			began := time.Now()
			workers, dead, err := GatherWorkers(t.Context(), m, c.options)
			if (err != nil) != (c.workers == 0) || err == nil && len(workers) != c.workers {
				t.Errorf("%d workers, %v; want %d", len(workers), err, c.workers)
			}
			if took := time.Since(began); took != c.took || strings.Join(dead, " ") != c.dead {
				t.Errorf("dead: %q after %s; want %q after %s", dead, took, c.dead, c.took)
			}
		})
	}
}

func TestGatherNotesTooManyRanks(t *testing.T) {
	var errs strings.Builder
	m := &fakeMembership{workers: []cluster.Member{{Host: "a", Ranks: 2}, {Host: "b", Ranks: 9}}}
	if _, _, err := GatherWorkers(t.Context(), m, GatherOptions{Nodes: 2, Timeout: time.Hour, Ranks: 9, Errs: &errs}); err != nil {
		t.Fatal(err)
	}
	if s := errs.String(); !strings.Contains(s, "--ranks 9") || !strings.Contains(s, "offers 2") || strings.Contains(s, "offers 9") {
		t.Errorf("%s", s)
	}
}

// The name of a Service appears with its first pod. Waiting for it takes from the time for joining.
func TestAwaitName(t *testing.T) {
	for _, c := range []struct {
		appears, left time.Duration
		notes         int
	}{
		{0, time.Minute, 0},
		{40 * time.Second, 20 * time.Second, 1},
		{time.Hour, nameRetryDelay, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, notes := time.Now(), 0
			lookup := func(_ context.Context, host string) ([]string, error) {
				if host != "busbw" || time.Since(began) < c.appears {
					return nil, errInjected
				}
				return []string{"127.0.0.1"}, nil
			}
			left := AwaitName(t.Context(), lookup, []string{"other", "busbw:7000"}, time.Minute, func(error, time.Duration) { notes++ })
			if took := time.Since(began); left != c.left || notes != c.notes || took != min(c.appears, time.Minute) {
				t.Errorf("a name after %s: %s left after %s, %d notes", c.appears, left, took, notes)
			}
		})
	}
}
