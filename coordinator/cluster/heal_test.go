package cluster

import (
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

var (
	histories = flag.Int("histories", 40, "seeds of TestHistoriesHeal")
	manyNodes = flag.Int("many-nodes", 72, "workers of TestManyNodesHeal")
)

// machines returns first to last.
func machines(first, last int) (all []int) {
	for i := first; i <= last; i++ {
		all = append(all, i)
	}
	return all
}

// workers starts gpu1 without seeds, and the others with gpu1 as their seed.
func (n *fakeNetwork) workers(count int) {
	n.worker(1)
	for _, i := range machines(2, count) {
		n.worker(i, 1)
	}
	time.Sleep(30 * time.Second)
}

// A minute after any history, all who share a seed and a secret see each other, and nobody else.
func TestHistoriesHeal(t *testing.T) {
	count := *histories
	if testing.Short() {
		count = 3
	}
	for seed := range count {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			onFakeNetwork(t, func(t *testing.T, n *fakeNetwork) { playHistory(t, n, seed) })
		})
	}
}

func playHistory(t *testing.T, n *fakeNetwork, seed int) {
	const watch, foreign, absent = 100, 101, 103
	r := rand.New(rand.NewPCG(uint64(seed), 0))
	workers := machines(1, 2+r.IntN(7))
	// As in the README, as in a shared worker.yaml, and as behind a Kubernetes Service.
	seeds := [][]int{{1}, {absent, 2, 1}, workers}[seed%3]
	start := func(i int) {
		switch {
		case n.processes[i] != nil:
		case i == 1 && len(seeds) == 1:
			n.worker(i)
		default:
			n.worker(i, seeds...)
		}
	}
	n.worker(foreign, foreign, 1)
	n.worker(foreign+1, foreign, 1)
	n.secret = newSecret(t)
	for _, i := range workers {
		start(i)
	}
	n.command(watch, seeds...)

	// On both sides of the times after which memberlist suspects, buries and forgets a member.
	pauses := []time.Duration{0, time.Second, 4 * time.Second, 15 * time.Second, 40 * time.Second, 74 * time.Second, 12 * time.Minute}
	events := []struct {
		name string
		do   func(int)
	}{
		{"stop", n.stop},
		{"kill", n.kill},
		{"start", start},
		{"stop and start", func(i int) { n.stop(i); start(i) }},
		{"kill and start", func(i int) { n.kill(i); start(i) }},
		{"partition", func(i int) { n.move(r.IntN(3), i) }},
		{"cut off the watch", func(int) { n.move(3, watch) }},
	}
	for range 3 {
		n.move(-1, absent)
		for range 1 + r.IntN(4) {
			event, pause := events[r.IntN(len(events))], pauses[r.IntN(len(pauses))]
			targets := [][]int{{1}, workers[r.IntN(len(workers)):], workers}[r.IntN(3)]
			t.Log(event.name, targets, "and wait", pause)
			for _, i := range targets {
				event.do(i)
			}
			time.Sleep(pause)
		}
		t.Log("repair")
		n.move(0, append(workers, watch)...)
		for _, i := range workers[:1+r.IntN(len(workers))] {
			start(i)
		}
		time.Sleep(time.Minute)
		n.expectWhole()
	}
}

// Among many nodes, only a few contact the seed, and a node that is cut off never notices that it is alone.
func TestManyNodesHeal(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	onFakeNetwork(t, func(t *testing.T, n *fakeNetwork) {
		count := *manyNodes
		n.workers(count)
		n.worker(count + 1) // the seed of only one worker
		n.worker(count+2, 1, count+1)
		time.Sleep(time.Minute)
		before := n.served(1)
		time.Sleep(2 * time.Minute)
		perMinute := (n.served(1) - before) / 2
		t.Logf("the first worker serves %d connections per minute", perMinute)
		if perMinute > 80 {
			t.Error("want about 50")
		}
		for _, cut := range [][]int{{5}, machines(2, 9), machines(count/2, count)} {
			t.Log("cut off", len(cut))
			n.stop(count + 1)
			n.move(1, cut...)
			time.Sleep(2 * time.Minute)
			n.repair()
			n.worker(count + 1)
			time.Sleep(time.Minute)
			n.expectWhole()
		}
	})
}

// A script starts the repaired first worker, and at once the re-test, which waits two seconds for gossip.
func TestFirstWorkerIsFoundAtOnce(t *testing.T) {
	for _, count := range []int{2, 4} {
		onFakeNetwork(t, func(t *testing.T, n *fakeNetwork) {
			n.workers(count)
			n.stop(1)
			time.Sleep(time.Minute)
			n.worker(1)
			c := n.command(100, 1)
			time.Sleep(2 * time.Second)
			if got := len(c.Workers()); got != count {
				t.Errorf("%d of %d workers", got, count)
			}
		})
	}
}

func TestFirstJoinNeedsOneAnswer(t *testing.T) {
	onFakeNetwork(t, func(t *testing.T, n *fakeNetwork) {
		for _, i := range machines(4, 12) {
			n.worker(i) // each is a cluster of its own
		}
		n.move(1, 1, 2, 3)
		began, all := time.Now(), machines(1, 12)
		n.command(100, all...)
		if took, served := time.Since(began), n.served(all...); took > time.Second || served != 1 {
			t.Errorf("the join took %s and %d exchanges", took, served)
		}
		time.Sleep(time.Minute)
		n.expectWhole()
	})
}

// Worker 2 is in its own list. It starts before the one with another secret, alone or with a peer.
func TestWrongSecretIsLoggedOnce(t *testing.T) {
	for _, hasPeer := range []bool{false, true} {
		onFakeNetwork(t, func(t *testing.T, n *fakeNetwork) {
			log, err := os.Create(filepath.Join(t.TempDir(), "log"))
			if err != nil {
				t.Fatal(err)
			}
			defer log.Close()
			if hasPeer {
				n.worker(3)
			}
			n.log = slog.New(slog.NewTextHandler(log, nil))
			n.worker(2, 2, 3, 1)
			time.Sleep(time.Minute)
			n.secret, n.log = newSecret(t), slog.New(slog.DiscardHandler)
			n.worker(1)
			time.Sleep(time.Minute)
			text, _ := os.ReadFile(log.Name())
			if strings.Count(string(text), ErrSecret.Error()) != 1 {
				t.Errorf("with a peer: %t; log:\n%s", hasPeer, text)
			}
			n.expectWhole()
		})
	}
}
