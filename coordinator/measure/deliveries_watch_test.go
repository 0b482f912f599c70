package measure

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/drift"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// A watchRow is a kind of random watch of 90 minutes. Consecutive seeds cycle through the sizes of its leaves.
type watchRow struct {
	name     string
	watches  uint64
	fabric   simcluster.Fabric
	nodes    int
	hasCable bool // one goes bad after 20 to 45 minutes, and keeps 30 to 80 % of its rate
}

func watchRows() []watchRow {
	return []watchRow{
		{"watch-healthy", 9, simcluster.ECMP, 64, false},
		{"watch-cable", 9, simcluster.ECMP, 64, true},
		{"watch-shared-healthy", 6, simcluster.Oversubscribed, 32, false},
		{"watch-shared-cable", 6, simcluster.Oversubscribed, 32, true},
	}
}

// play watches the cluster of a seed. It reports whether the watch names the bad cable, and whether it has any other alarm.
func (row watchRow) play(t *testing.T, seed uint64) (named, falseAlarm bool) {
	r := rand.New(rand.NewPCG(seed, 3))
	d := simcluster.DrawDelivery(seed, row.nodes, 1+r.IntN(2), row.fabric)
	d.LeafNodes, d.QueuePairs = []int{4, 8, 16}[seed%3], []int{1, 1, 4}[r.IntN(3)]
	faulty := "none"
	if row.hasCable {
		f := d.AddFault(simcluster.LateCable)
		f.Share, f.From = 0.3+0.5*r.Float64(), time.Duration(20+r.IntN(26))*time.Minute
		faulty = simcluster.Host(f.Node)
	}
	o := newWatchOptions(t)
	o.Length, o.Every = 90*time.Minute, 30*time.Second
	log, err := Watch(t.Context(), setupOn(d.Start(), io.Discard), o)
	if err != nil {
		t.Fatal(err)
	}
	stored := readResults(t, o.History)
	repeats := map[int]int{} // by launch
	for _, r := range stored {
		if repeats[r.Launch] += stats.Bit(r.Alone); repeats[r.Launch] > 4 {
			t.Fatalf("round %d has over four repeats", r.Launch)
		}
	}
	got := log.Judge()
	if again := DriftLog(stored).Judge(); again.Rounds != got.Rounds || len(again.Findings) != len(got.Findings) {
		t.Errorf("the history gives %+v, and the watch gave %+v", again, got)
	}
	others := *got
	others.Findings = sliceutil.Filter(got.Findings, func(f drift.Finding) bool { return f.Node != faulty })
	named, falseAlarm = len(others.Findings) < len(got.Findings), others.Found()
	if named != row.hasCable || falseAlarm {
		t.Logf("%d rounds with %d repeats of %+v: %v", got.Rounds, sliceutil.Count(stored, func(r record.Result) bool { return r.Alone }),
			d, got.Findings)
	}
	return named, falseAlarm
}

// TestTableOfDeliveriesInAWatch prints the alarms for each row. A watch must name each bad cable, and nothing else.
func TestTableOfDeliveriesInAWatch(t *testing.T) {
	if !*allDeliveries {
		t.Skip("make test-deliveries runs it")
	}
	table := "| row | watches | bad cable named | false alarms |\n|---|--:|--:|--:|\n"
	for _, row := range watchRows() {
		t.Run(row.name, func(t *testing.T) {
			count, named, alarms := int(cmp.Or(*seedCount, row.watches)), 0, 0
			for i := range count {
				synctest.Test(t, func(t *testing.T) {
					isNamed, isAlarm := row.play(t, *firstSeed+uint64(i))
					named, alarms = named+stats.Bit(isNamed), alarms+stats.Bit(isAlarm)
				})
			}
			table += fmt.Sprintf("| `%s` | %d | %d | %d |\n", row.name, count, named, alarms)
			if alarms > 0 || row.hasCable && named < count {
				t.Errorf("missed the goal: %d named the cable, and %d had a false alarm", named, alarms)
			}
		})
	}
	fmt.Print(table)
}

func TestWatchOnECMPBlamesOnlyABadCable(t *testing.T) {
	for _, hasCable := range []bool{false, true} {
		simulate(t, fmt.Sprint("bad cable: ", hasCable), func(t *testing.T) {
			row := watchRow{fabric: simcluster.ECMP, nodes: 32, hasCable: hasCable}
			if named, falseAlarm := row.play(t, 3); named != hasCable || falseAlarm {
				t.Errorf("named the cable: %t; false alarm: %t", named, falseAlarm)
			}
		})
	}
}

// The cable loses 21 %, and the uplinks take more than that from most of its transfers.
func TestWatchFindsACableThatSharedUplinksHide(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	simulate(t, "watch", func(t *testing.T) {
		row := watchRow{fabric: simcluster.Oversubscribed, nodes: 32, hasCable: true}
		if named, falseAlarm := row.play(t, 17002); !named || falseAlarm {
			t.Errorf("named the cable: %t; false alarm: %t", named, falseAlarm)
		}
	})
}
