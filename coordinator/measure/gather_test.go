package measure

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/cluster"
)

// fakeMembership lists its workers, including a dead one until it is buried.
type fakeMembership struct {
	workers []cluster.Member
	dead    string // host
	late    string // a host that joins at lateAt
	lateAt  time.Time
}

func (f *fakeMembership) Workers() []cluster.Member {
	return slices.DeleteFunc(slices.Clone(f.workers), func(m cluster.Member) bool { return m.Host == f.late && time.Now().Before(f.lateAt) })
}

func (f *fakeMembership) WaitWorkers(ctx context.Context, n int, progress func(int)) ([]cluster.Member, error) {
	for {
		workers := f.Workers()
		progress(len(workers))
		if len(workers) >= n {
			return workers[:n], nil
		}
		select {
		case <-ctx.Done():
			return workers, ctx.Err()
		case <-time.After(time.Second):
		}
	}
}

// Workers a to d are present, and e joins after 20 s.
func TestGatherWaitsAndChooses(t *testing.T) {
	for _, c := range []struct {
		name            string
		options         GatherOptions
		workers, output string // output includes the error
		took            time.Duration
	}{
		{"the first", GatherOptions{Nodes: 2}, "a b", "2 of 2 workers joined\nbusbw: note: --nodes 2 leaves out 2 workers: c, d;", 0},
		{"a late one", GatherOptions{Nodes: 5}, "a b c d e", "4 of 5 workers joined\nwaiting up to 58s for 1 more: " +
			"start busbw worker with --join on the missing nodes, or use --nodes 4\n5 of 5 workers joined\n", 20 * time.Second},
		{"named ones first", GatherOptions{Nodes: 3, Named: []string{"D", "c"}}, "a c d", "leaves out 1 worker: b;", 0},
		{"more names than nodes", GatherOptions{Nodes: 1, Named: []string{"c", "d", "x"}}, "c d", "leaves out 2 workers: a, b;", 0},
		{"a late name", GatherOptions{Nodes: 2, Named: []string{"d", "e"}}, "d e", "for 1 more: no worker is named e\n", 20 * time.Second},
		{"names alone", GatherOptions{Named: []string{"e"}}, "a b c d e", "no worker is named e\n", 20 * time.Second},
		{"a wrong name", GatherOptions{Named: []string{"a", "x"}}, "", "no worker is named x: start busbw worker there", time.Minute},
		{"fewer allowed", GatherOptions{Named: []string{"x"}, AllowFewer: true}, "a b c d e", "no worker is named x\n", time.Minute},
	} {
		simulate(t, c.name, func(t *testing.T) {
			began := time.Now()
			m := &fakeMembership{late: "e", lateAt: began.Add(20 * time.Second)}
			for _, host := range strings.Fields("a b c d e") {
				m.workers = append(m.workers, cluster.Member{ID: host, Host: host})
			}
			var output strings.Builder
			c.options.Timeout, c.options.Errs = time.Minute, &output
			workers, err := GatherWorkers(t.Context(), m, c.options)
			fmt.Fprint(&output, err)
			got := strings.Join(hostNames(workers), " ")
			if took := time.Since(began); got != c.workers || took != c.took || !strings.Contains(output.String(), c.output) {
				t.Errorf("%q after %s:\n%s", got, took, &output)
			}
		})
	}
}

func (f *fakeMembership) Probe(_ context.Context, members []cluster.Member) []cluster.Member {
	f.workers = slices.DeleteFunc(f.workers, func(m cluster.Member) bool { return m.Host == f.dead })
	members = slices.Clone(members)
	for i, m := range members {
		if m.Host == f.dead {
			members[i].State = cluster.StateDead
		}
	}
	return members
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
			var errs strings.Builder
			c.options.Timeout, c.options.Errs = time.Minute, &errs
			began := time.Now()
			workers, err := GatherWorkers(t.Context(), m, c.options)
			if (err != nil) != (c.workers == 0) || err == nil && len(workers) != c.workers {
				t.Errorf("%d workers, %v; want %d", len(workers), err, c.workers)
			}
			if took := time.Since(began); took != c.took || strings.Contains(errs.String(), "the worker of b is gone") != (c.dead != "") {
				t.Errorf("took %s; want %s, and a note of %q:\n%s", took, c.took, c.dead, &errs)
			}
		})
	}
}

func TestGatherNotesTooManyRanks(t *testing.T) {
	var errs strings.Builder
	m := &fakeMembership{workers: []cluster.Member{{Host: "a", Ranks: 2}, {Host: "b", Ranks: 9}}}
	if _, err := GatherWorkers(t.Context(), m, GatherOptions{Nodes: 2, Timeout: time.Hour, Ranks: 9, Errs: &errs}); err != nil {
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
