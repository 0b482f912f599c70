package measure

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// searchAmong retries a stage on a cluster. fault returns the error of a launch on some nodes. The result holds the worst
// finding of each node, and the number of launches that worked.
func searchAmong(t *testing.T, nodes int, fault func(taking []int, nodes []launch.Node) error) (map[int]record.Verdict, int) {
	t.Helper()
	sim := &simcluster.Cluster{Nodes: nodes, Ranks: 1}
	l, numbers, worked := &launcher{Setup: setupOn(sim, io.Discard), Cluster: sim, members: sim.Workers()}, map[string]int{}, 0
	for i := range nodes {
		numbers[simcluster.Host(i)] = i
	}
	_, err := l.retryDroppingFailed(t.Context(), l.members, 2, nil, func(members []cluster.Member, nodes []launch.Node) error {
		var taking []int
		for _, m := range members {
			taking = append(taking, numbers[m.Host])
		}
		err := fault(taking, nodes)
		if err == nil {
			worked++
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	verdicts := map[int]record.Verdict{}
	for _, f := range l.lost {
		verdicts[numbers[f.Node]] = record.Worst([]record.Finding{f, {Verdict: verdicts[numbers[f.Node]]}})
	}
	return verdicts, worked
}

func expectVerdicts(t *testing.T, got map[int]record.Verdict, want record.Verdict, nodes ...int) {
	t.Helper()
	if len(got) != len(nodes) || slices.ContainsFunc(nodes, func(n int) bool { return got[n] != want }) {
		t.Errorf("got %v, expected %s for %v", got, want, nodes)
	}
}

func brokenLink(nodes []launch.Node, reporter, peer int) *launch.Failure {
	fault := launch.Fault{Node: reporter, Rank: reporter, Peer: peer}
	return &launch.Failure{Fault: fault, Nodes: nodes, During: launch.KindBatch, Suspect: -1}
}

// Whichever end reports, and whoever the partners are, exactly the faulty nodes fail. Few launches run a whole stage.
func TestSearchFindsFaultyEnds(t *testing.T) {
	for seed := range uint64(300) {
		r := rand.New(rand.NewPCG(seed, 0))
		nodes := []int{3, 7, 8, 16}[r.IntN(4)]
		if seed%100 == 0 {
			nodes = 1024
		}
		faulty := r.Perm(nodes)[:1+r.IntN(min(nodes/3, 4))]
		got, worked := searchAmong(t, nodes, func(taking []int, all []launch.Node) error {
			for _, i := range r.Perm(len(taking)) {
				if slices.Contains(faulty, taking[i]) {
					ends := []int{i, (i + 1 + r.IntN(2)*(len(taking)-2)) % len(taking)} // a neighbor in the ring
					first := r.IntN(2)
					return brokenLink(all, ends[first], ends[1-first])
				}
			}
			return nil
		})
		expectVerdicts(t, got, record.Fail, faulty...)
		if worked > 1+len(faulty) || t.Failed() {
			t.Fatalf("seed %d: %d nodes, %d launches worked", seed, nodes, worked)
		}
	}
}

func TestSearchBlamesNoWitness(t *testing.T) {
	for outage := 1; outage <= 2; outage++ {
		t.Run(fmt.Sprint("an outage of launches: ", outage), func(t *testing.T) {
			launches := 0
			got, worked := searchAmong(t, 6, func(_ []int, all []launch.Node) error {
				if launches++; launches > outage {
					return nil
				}
				return brokenLink(all, 3, 2)
			})
			if expectVerdicts(t, got, record.Unknown, 2, 3); worked != outage {
				t.Errorf("%d launches worked", worked)
			}
		})
	}
	t.Run("only the path between two nodes", func(t *testing.T) {
		got, _ := searchAmong(t, 6, func(taking []int, all []launch.Node) error {
			if a, b := slices.Index(taking, 1), slices.Index(taking, 4); a >= 0 && b >= 0 {
				return brokenLink(all, a, b)
			}
			return nil
		})
		expectVerdicts(t, got, record.Unknown, 1, 4)
	})
	t.Run("the healthy node times out first", func(t *testing.T) {
		launches := 0
		got, _ := searchAmong(t, 6, func(taking []int, all []launch.Node) error {
			if launches++; !slices.Contains(taking, 2) {
				return nil
			}
			named := slices.Index(taking, 3)
			if named < 0 {
				named = slices.Index(taking, 2)
			}
			return &launch.Failure{Fault: launch.Fault{Node: named, Peer: -1}, Nodes: all, Suspect: -1, TimedOut: true}
		})
		if len(got) != 2 || got[2] != record.Fail || got[3] != record.Unknown {
			t.Errorf("%v after %d launches", got, launches)
		}
	})
}

// The modelled acceptance of 1024 nodes, of which eight forward nothing, ends within the default budget.
func TestBrokenLinksAtScale(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	simulate(t, "1024", func(t *testing.T) {
		h := simcluster.History{Nodes: 1024, Ranks: 1}
		var faulty []string
		for i := range maxSuspects {
			faulty = append(faulty, simcluster.Host(100*i+7))
			h.Events = append(h.Events,
				simcluster.Event{Kind: simcluster.LinkFault, For: simcluster.Forever, Nodes: []int{100*i + 7}, ByPeer: i%2 == 0})
		}
		sim, ctx, stop := h.Start(t.Context(), "")
		defer stop()
		began := time.Now()
		got, err := Accept(ctx, setupOn(sim, io.Discard), withReference(sim, newAcceptOptions(t)))
		if err != nil {
			t.Fatal(err)
		}
		t.Logf("%s, %d launches", time.Since(began), len(sim.Launches))
		if !slices.Equal(got.Failing(), faulty) || !slices.Equal(got.Quarantined(), faulty) {
			t.Errorf("%+v", got.Conclusion)
		}
	})
}

// A stream in GPU memory that gets no answer is a broken link, and no fault of the GPU of the node that sent it.
func TestUnansweredStreamInGPUMemory(t *testing.T) {
	simulate(t, "once", func(t *testing.T) {
		sim, o := gpuAcceptance(t, 6, 1, "")
		sim.EditReply = func(c simcluster.Command, node int, reply any) any {
			if c.Kind == launch.KindStreamCheck && node == 3 && sim.Commands[c.Kind] == 2 {
				return launch.StreamReply{Ends: []launch.StreamOutcome{{Error: "retries exceeded", Unanswered: true}}}
			}
			return reply
		}
		got := mustAccept(t, sim, o)
		open := slices.DeleteFunc(got.Statuses(), func(s accept.NodeStatus) bool { return s.Status != accept.Unverified })
		blamed := slices.ContainsFunc(got.Findings(), func(f record.Finding) bool { return f.ID == findingid.GPUDirect })
		if got.Verdict != record.Unknown || len(open) != 2 || !slices.Contains(got.Failing(), "gpu003") || blamed {
			t.Errorf("%v: %+v", got.Statuses(), got.Conclusion)
		}
		t.Log("\n" + screenOf(t, got.Report))
	})
}

// Wrong data counts, although its launch failed later and the repeat had none.
func TestRepeatKeepsWrongData(t *testing.T) {
	simulate(t, "pairs", func(t *testing.T) {
		sim, o := newCluster(t, 6, 1), newAcceptOptions(t)
		sim.EditReply = func(c simcluster.Command, node int, reply any) any {
			if c.Kind == launch.KindStreamCheck && node == 3 && sim.Commands[c.Kind] == 1 {
				return launch.StreamReply{Ends: []launch.StreamOutcome{{Wrong: 1}}}
			}
			return reply
		}
		sim.Fail = failNth(launch.KindStreamJoin, 2, crash(0))
		if got := mustAccept(t, sim, o); len(got.Passing()) > 0 || got.Verdict != record.Fail || got.Conclusion.Data == "" {
			t.Errorf("%+v", got.Conclusion)
		}
	})
}

func TestNoSearchIfNCCLReachesNoNode(t *testing.T) {
	sim, launches := &simcluster.Cluster{Nodes: 4, Ranks: 1}, 0
	l := &launcher{Setup: setupOn(sim, io.Discard), Cluster: sim, members: sim.Workers()}
	left, err := l.retryDroppingFailed(t.Context(), l.members, 2, nil, func(_ []cluster.Member, nodes []launch.Node) error {
		launches++
		return &bench.UnreachedError{Failure: &launch.Failure{Fault: launch.Fault{Node: 1, Peer: -1, Consequence: true}, Nodes: nodes, Suspect: -1}}
	})
	if launches != 1 || len(left) != 4 || len(l.lost) > 0 || !isSetupError(err) {
		t.Errorf("%d launches leave %d nodes and %d findings: %v", launches, len(left), len(l.lost), err)
	}
}
