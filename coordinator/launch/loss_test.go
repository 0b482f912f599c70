package launch

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/coordinator/cluster"
)

// jobWithTraffic returns a job in its first command, whose nodes have reported traffic on their second interfaces.
func jobWithTraffic(n int, edit func(from, to int, r *Retransmits)) *Job {
	nodes := make([]Node, n)
	for i := range nodes {
		nodes[i] = Node{Host: fmt.Sprint("host", i), Addr: fmt.Sprint("10.0.0.", i+1), Ranks: 1}
	}
	addr := func(node int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 1, byte(node + 1)}) }
	j := NewJob(nodes, DefaultTimeouts)
	j.Ask(0, KindBatch, time.Minute)
	for from := range n {
		beat := Event{Node: from, Kind: EventHeartbeat}
		for to := range n {
			r := Retransmits{Local: addr(from), Peer: addr(to), Bytes: 1e7, Segments: 10000}
			edit(from, to, &r)
			beat.Retransmits = append(beat.Retransmits, r)
		}
		j.Step(0, beat)
	}
	return j
}

// losing makes the flows to some nodes lose so many of 10 000 segments, and the others the usual number.
func losing(lost, usual uint64, nodes ...int) func(int, int, *Retransmits) {
	return func(_, to int, r *Retransmits) {
		if r.Retransmitted = usual; slices.Contains(nodes, to) {
			r.Retransmitted = lost
		}
	}
}

func TestPacketLoss(t *testing.T) {
	for _, c := range []struct {
		name  string
		nodes int
		edit  func(from, to int, r *Retransmits)
		want  []Loss
	}{
		{"below the limit", 4, losing(99, 0, 2), nil},
		{"at the limit", 4, losing(100, 0, 2), []Loss{{Nodes: []int{2}, Peers: 3, Share: 0.01}}},
		{"congestion", 4, losing(799, 200, 2), nil},
		{"above congestion", 4, losing(800, 200, 2), []Loss{{Nodes: []int{2}, Peers: 3, Share: 0.08}}},
		{"either end", 2, losing(500, 0, 1), []Loss{{Nodes: []int{0, 1}, Share: 0.05}}},
		{"two nodes", 6, losing(500, 0, 1, 4), []Loss{{Nodes: []int{1}, Peers: 5, Share: 0.05}, {Nodes: []int{4}, Peers: 4, Share: 0.05}}},
		{"a congested ring", 4, func(from, to int, r *Retransmits) {
			if r.Retransmitted = 500; to != (from+1)%4 {
				r.Bytes, r.Retransmitted = 1000, 0
			}
		}, nil},
		{"late acknowledgements", 4, func(from, to int, r *Retransmits) {
			losing(500, 0, 2)(from, to, r)
			r.Spurious = 450
		}, nil},
		{"a hang", 4, func(from, to int, r *Retransmits) {
			losing(500, 0, 2)(from, to, r)
			r.Stalled = to == 2
		}, nil},
	} {
		j := jobWithTraffic(c.nodes, c.edit)
		if got := j.Losses(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, expected %+v", c.name, got, c.want)
		}
		early, late, again := j.Note(time.Second), j.Note(11*time.Second), j.Note(13*time.Second)
		if early != "" || again != "" || (late == "") != (c.want == nil) {
			t.Errorf("%s: notes %q, %q, %q", c.name, early, late, again)
		}
	}
}

// Loss that begins after the first report is found, and outlasts the connections that counted it.
func TestLargestReportOfAFlowCounts(t *testing.T) {
	fresh := func(_, _ int, r *Retransmits) { r.Bytes, r.Segments = 1e5, 100 }
	j := jobWithTraffic(4, fresh)
	if got := j.Losses(); got != nil {
		t.Errorf("at first: %+v", got)
	}
	for i, edit := range []func(int, int, *Retransmits){losing(500, 0, 2), fresh} {
		j.retransmits = jobWithTraffic(4, edit).retransmits
		if got := j.Losses(); !reflect.DeepEqual(got, []Loss{{Nodes: []int{2}, Peers: 3, Share: 0.05}}) {
			t.Errorf("after report %d: %+v", i+2, got)
		}
	}
}

func TestIncastIsNoPacketLoss(t *testing.T) {
	ring := func(from, to int, r *Retransmits) {
		if losing(500, 0, 2)(from, to, r); to != (from+1)%4 {
			r.Bytes, r.Retransmitted = 1000, 0
		}
	}
	gather := func(from, to int, r *Retransmits) {
		if losing(500, 0, 2)(from, to, r); to != 2 {
			r.Bytes /= 2
		}
	}
	idle := func(_, _ int, r *Retransmits) { *r = Retransmits{} }
	for _, c := range []struct {
		name               string
		pairs, collectives func(int, int, *Retransmits)
		want               []Loss
	}{
		{"incast", idle, gather, nil},
		{"incast on several nodes", idle, losing(500, 0, 1, 2), nil},
		{"the others bear the same load", idle, losing(500, 0, 2), []Loss{{Nodes: []int{2}, Peers: 3, Share: 0.05}}},
		{"one sender", idle, ring, []Loss{{Nodes: []int{1, 2}, Share: 0.05}}},
		{"in pairs too", losing(200, 0, 2), losing(500, 0, 2), []Loss{{Nodes: []int{2}, Peers: 3, Share: 0.02}}},
	} {
		j := jobWithTraffic(4, c.pairs)
		j.BeginCollectives()
		j.retransmits = jobWithTraffic(4, c.collectives).retransmits
		if got := j.Losses(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: %+v, expected %+v", c.name, got, c.want)
		}
	}
}

// awaitTimeout keeps the nodes alive until the command times out, and returns when it did.
func awaitTimeout(j *Job) (at time.Duration) {
	for j.Err() == nil {
		at += time.Second
		for i := range j.nodes {
			j.Step(at, Event{Node: i, Kind: EventAlive})
		}
	}
	return at
}

func TestTimeoutNamesTheNodeOfAllBadLinks(t *testing.T) {
	for _, edit := range []func(int, int, *Retransmits){losing(500, 0, 2), func(_, to int, r *Retransmits) { r.Stalled = to == 2 }} {
		j := jobWithTraffic(4, edit)
		awaitTimeout(j)
		if node, _ := FailedNode(j.Err()); node != 2 {
			t.Errorf("node %d: %v", node, j.Err())
		}
	}
}

func TestHangHasTwoSuspects(t *testing.T) {
	j := jobWithTraffic(4, func(from, to int, r *Retransmits) { r.Stalled = from == 3 && to == 1 })
	for _, node := range []int{0, 2, 3} { // the sender is done
		j.Step(0, Event{Node: node, Kind: EventOK, Seq: 1})
	}
	at := awaitTimeout(j)
	if got := Suspicions(j.Err()); at != time.Minute || !reflect.DeepEqual(got, []Suspicion{{BrokenLink, []int{1, 3}}}) {
		t.Errorf("after %s: %+v", at, got)
	}
	if f, ok := errors.AsType[*Failure](j.Err()); !ok || f.Suspect != -1 {
		t.Errorf("one end of the only stalled link is the suspect: %v", j.Err())
	}
	if text := j.Err().Error(); !strings.Contains(text, "host3") || !strings.Contains(text, "MTU") {
		t.Error(text)
	}
}

func TestSilentWorkerMayHaveAWrongMTU(t *testing.T) {
	for cause, want := range map[error]bool{os.ErrDeadlineExceeded: true, syscall.ECONNREFUSED: false} {
		if f := NoAnswer("a", cluster.Member{}, fmt.Errorf("a: %w", cause)); strings.Contains(f.Remedy, "MTU") != want {
			t.Errorf("%v: %s", cause, f.Remedy)
		}
	}
}
