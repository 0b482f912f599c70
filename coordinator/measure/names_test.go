package measure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// typedCluster is a cluster whose nodes were listed under other names than their own.
type typedCluster struct {
	*simcluster.Cluster
	form string // of a name, with the node's last digit
}

func (c typedCluster) Workers() []cluster.Member {
	workers := c.Cluster.Workers()
	for i, w := range workers {
		workers[i].Host, workers[i].HostName = fmt.Sprintf(c.form, w.Host[len(w.Host)-1:]), w.Host
	}
	return workers
}

func setupWith(c Cluster, members []cluster.Member) Setup {
	return Setup{Errs: io.Discard, Gather: func(context.Context) (Cluster, []cluster.Member, error) { return c, members, nil }}
}

func TestHistoryKnowsANodeByAnyName(t *testing.T) {
	forms := []string{"gpu00%s", "GPU00%s.site.example", "10.0.0.%s", "alias-%s"}
	for seed := range uint64(3) {
		simulate(t, fmt.Sprint(seed), func(t *testing.T) {
			o, order := newWatchOptions(t), rand.New(rand.NewPCG(seed, 0)).Perm(len(forms))
			o.Length /= 4
			for turn, form := range order {
				c := typedCluster{newIdleCluster(t), forms[form]}
				var want []string
				if turn == 2 {
					takeDown(c.Cluster, 0, 0, time.Hour)
					want = []string{fmt.Sprintf(forms[order[1]], "0")}
				}
				log, err := Watch(t.Context(), setupWith(c, c.Workers()), o)
				if err != nil {
					t.Fatal(err)
				}
				for _, gone := range [][]drift.Absence{log.Absences(), DriftLog(readResults(t, o.History)).Absences()} {
					if got := sliceutil.Map(gone, func(a drift.Absence) string { return a.Node }); !slices.Equal(got, want) {
						t.Errorf("watch %d, as %s: %q are gone, want %q", turn, c.form, got, want)
					}
				}
			}
		})
	}
}

func TestLeavesKnowHostNames(t *testing.T) {
	l := launcher{members: typedCluster{newCluster(t, 3, 1), "10.0.0.%s"}.Workers()}
	file := Leaves{ByNode: map[string]string{"gpu000": "a", "GPU001.site": "b", "10.0.0.2": "c"}, File: "leaves"}
	if got, note := file.For(l.named(hostNames(l.members))); !slices.Equal(got, []string{"a", "b", "c"}) || note != "" {
		t.Errorf("leaves %q; %s", got, note)
	}
}

func TestNodesChoosesByNameAndKeepsTheOrder(t *testing.T) {
	listed := []cluster.Member{{ID: "a", Host: "n10"}, {ID: "b", Host: "n2"}, {ID: "c", Host: "n3"}, {ID: "d", Host: "n1"}}
	got, err := ChooseWorkers(listed, GatherOptions{Nodes: 2, Errs: io.Discard})
	if err != nil || !slices.Equal(hostNames(got), []string{"n2", "n1"}) {
		t.Errorf("%q, %v", hostNames(got), err)
	}
}

func TestResumeKeepsItsOwnOrder(t *testing.T) {
	check := func(t *testing.T, sim *simcluster.Cluster, err error) {
		if err != nil {
			t.Fatal(err)
		}
		if got := launch.Hosts(sim.Launches[0].Nodes); !slices.Equal(got, []string{"gpu000", "gpu001"}) {
			t.Errorf("resumed on %q", got)
		}
	}
	simulate(t, "run", func(t *testing.T) {
		sim, o := newCluster(t, 2, 1), newRunOptions(t, 1)
		if _, err := Run(interruptAt(t, sim, launch.KindCase, 2), setupOn(sim, t.Output()), o); !errors.Is(err, context.Canceled) {
			t.Fatalf("the first part ended with %v", err)
		}
		sim, o = newCluster(t, 2, 1), RunOptions{Request: newRequest(t, record.RunVerb), Launches: 1, Resume: o.Output}
		_, err := Run(t.Context(), setupWith(sim, reversed(sim.Workers())), o)
		check(t, sim, err)
	})
	simulate(t, "sweep", func(t *testing.T) {
		sim, o := newCluster(t, 2, 1), newSweepOptions(t)
		first, err := Sweep(interruptAt(t, sim, launch.KindCase, 8), setupOn(sim, t.Output()), o)
		if !errors.Is(err, context.Canceled) {
			t.Fatalf("the first part ended with %v", err)
		}
		sim, o.Manifest, o.Resume = newCluster(t, 2, 1), first.Manifest, true
		_, err = Sweep(t.Context(), setupWith(sim, reversed(sim.Workers())), o)
		check(t, sim, err)
	})
}
