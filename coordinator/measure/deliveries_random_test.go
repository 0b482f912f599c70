package measure

import (
	"cmp"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/stats"
	"busbw/reports/testkit/skiptest"
)

var allDeliveries = flag.Bool("deliveries", false, "run TestTableOfDeliveries")

// A siteAcceptance is a delivery on a modelled network, and the flags of its acceptance.
type siteAcceptance struct {
	simcluster.Delivery
	opts AcceptOptions
}

// newSiteAcceptance returns healthy nodes, with their profile and default flags.
func newSiteAcceptance(t *testing.T, seed uint64, nodes, ports int, fabric simcluster.Fabric) *siteAcceptance {
	a := &siteAcceptance{simcluster.DrawDelivery(seed, nodes, ports, fabric), defaultAcceptOptions(t)}
	a.opts.GPUBytes, a.opts.Invocation.JoinFlags = GPUCollectiveBytes, "--join gpu000"
	if name := a.Profile(); name != "" {
		var err error
		if a.opts.Profile, err = profile.Builtin(name); err != nil {
			t.Fatal(err)
		}
	}
	return a
}

func (a *siteAcceptance) run(t *testing.T) *AcceptResult {
	got, err := Accept(t.Context(), setupOn(a.Start(), io.Discard), a.opts)
	if got == nil {
		t.Fatal(err)
	}
	return got
}

// nodeCounts counts nodes by their status.
type nodeCounts map[accept.Status]int

func (n nodeCounts) total() int { return n[accept.Passed] + n[accept.Unverified] + n[accept.Failed] }

// share returns the share of the nodes that have a status, or 0 without nodes.
func (n nodeCounts) share(s accept.Status) float64 { return float64(n[s]) / float64(max(1, n.total())) }

func (n nodeCounts) String() string {
	if n.total() == 0 {
		return ""
	}
	return fmt.Sprintf("%d, %d, %d", n[accept.Failed], n[accept.Unverified], n[accept.Passed])
}

// A deliveryTally sums up acceptances.
type deliveryTally struct {
	faulty, healthy nodeCounts
	accepted        int
	minutes         []float64

	wronged   int // acceptances in which a healthy node failed
	leftAStep int // passes with a next step for the user
	settled   int // acceptances that passed or named other traffic, within maxBusyMinutes
}

func newDeliveryTally() *deliveryTally {
	return &deliveryTally{faulty: nodeCounts{}, healthy: nodeCounts{}}
}

// add counts an acceptance, and reports whether its faulty nodes failed and all others passed.
func (n *deliveryTally) add(d *simcluster.Delivery, got *AcceptResult) (isExact bool) {
	isFaulty := map[string]bool{}
	for node := range d.Nodes {
		isFaulty[simcluster.Host(node)] = d.IsFaulty(node)
	}
	isExact = true
	failedBefore := n.healthy[accept.Failed]
	for _, s := range got.Statuses() {
		counts, want := n.healthy, accept.Passed
		if isFaulty[s.Node] {
			counts, want = n.faulty, accept.Failed
		}
		counts[s.Status]++
		isExact = isExact && s.Status == want
	}
	n.accepted += stats.Bit(got.OK())
	n.minutes = append(n.minutes, got.Seconds/60)
	n.wronged += stats.Bit(n.healthy[accept.Failed] > failedBefore)
	n.leftAStep += stats.Bit(got.OK() && got.Conclusion.Next != "")
	n.settled += stats.Bit(got.Seconds <= 60*maxBusyMinutes && (got.OK() || namesOtherTraffic(got.Report)))
	return isExact
}

// A deliveryGoal is what a row must reach.
type deliveryGoal struct {
	text  string
	isMet func(*deliveryTally) bool
}

// A deliveryRow is a kind of random delivery. Consecutive seeds cycle through its fabrics, then its ports, then its nodes.
type deliveryRow struct {
	name         string
	deliveries   uint64
	fabrics      []simcluster.Fabric
	ports, nodes []int
	plant        func(*siteAcceptance)
	goals        []deliveryGoal // besides that no healthy node fails
}

func oneFault(kinds ...simcluster.FaultKind) func(*siteAcceptance) {
	return func(a *siteAcceptance) { a.AddFault(kinds...) }
}

func noFault(*siteAcceptance) {}

func upToThreeConstantFaults(a *siteAcceptance) {
	for range []int{1, 1, 2, 3}[a.Seed%4] {
		a.AddFault(simcluster.ConstantFaults()...)
	}
}

func twoUnsteadyPortsOnARail(a *siteAcceptance) {
	rail := a.AddFault(simcluster.UnsteadyPort).Index
	a.AddFault(simcluster.UnsteadyPort).Index = rail
}

func unsteadyBesideSlowPort(a *siteAcceptance) {
	rail := a.AddFault(simcluster.UnsteadyPort).Index
	a.AddFault(simcluster.BadCable).Index = rail
}

// uplinksInLongRounds slows a leaf's uplinks for some seconds. Eight nodes are in their long rounds from 115 s to 200 s.
func uplinksInLongRounds(minSeconds, maxSeconds float64) func(*siteAcceptance) {
	return func(a *siteAcceptance) {
		r := rand.New(rand.NewPCG(a.Seed, 1))
		between := func(low, high float64) time.Duration {
			return time.Duration((low + (high-low)*r.Float64()) * float64(time.Second))
		}
		f := a.AddFault(simcluster.SlowUplinks)
		f.Share, f.From = 0.2+0.2*r.Float64(), between(115, 200)
		f.Until = f.From + between(minSeconds, maxSeconds)
		a.opts.LongRounds = pairs.MinLongRounds
	}
}

func longRoundsOfARetest(a *siteAcceptance) { a.opts.LongRounds = pairs.RetestLongRounds }

func retestOfUnsteadyPort(a *siteAcceptance) {
	longRoundsOfARetest(a)
	a.opts.Only, a.opts.Invocation.HasOnly = []string{simcluster.Host(a.AddFault(simcluster.UnsteadyPort).Node)}, true
}

// healthyMinutes is the modelled time in which release 0.10 accepts eight healthy nodes on a non-blocking fabric, rounded up,
// plus the 10 s of the last pairs, which it lacked.
const healthyMinutes = 4.35 + 10.0/60

func deliveryRows() []deliveryRow {
	mostFail := deliveryGoal{"90 % of the faulty nodes fail", func(n *deliveryTally) bool { return n.faulty.share(accept.Failed) >= 0.9 }}
	fewPass := deliveryGoal{"at most 10 % of the faulty nodes pass", func(n *deliveryTally) bool {
		return n.faulty.share(accept.Passed) <= 0.1
	}}
	nonePass := deliveryGoal{"no faulty node passes", func(n *deliveryTally) bool { return n.faulty[accept.Passed] == 0 }}
	verified := deliveryGoal{"at most 1 % of the healthy nodes are unverified", func(n *deliveryTally) bool {
		return n.healthy.share(accept.Unverified) <= 0.01
	}}
	fewAccepted := deliveryGoal{"at most 10 % are accepted", func(n *deliveryTally) bool { return 10*n.accepted <= len(n.minutes) }}
	asFast := deliveryGoal{"no slower than release 0.10 with the last pairs", func(n *deliveryTally) bool {
		return stats.Median(n.minutes) <= healthyMinutes
	}}

	all := []simcluster.Fabric{simcluster.NonBlocking, simcluster.Oversubscribed, simcluster.ECMP}
	nonBlocking, shared := all[:1], all[1:]
	hgx, eight, upTo16 := []int{simcluster.HGXPorts}, []int{8}, []int{8, 16, 8}
	unsteady := oneFault(simcluster.UnsteadyPort)
	return append([]deliveryRow{
		{"few-ports", 72, all, []int{1, 2}, upTo16, unsteady, []deliveryGoal{fewPass}},
		{"unsteady", 60, all, hgx, upTo16, unsteady, []deliveryGoal{mostFail, verified}},
		{"one-way", 12, all, hgx, eight, oneFault(simcluster.UnsteadySender, simcluster.UnsteadyReceiver), []deliveryGoal{fewPass}},
		{"two-on-a-rail", 12, all, hgx, eight, twoUnsteadyPortsOnARail, nil},
		{"beside-slow-port", 6, all, hgx, eight, unsteadyBesideSlowPort, nil},
		{"retest", 6, all, hgx, []int{16}, retestOfUnsteadyPort, nil},
		{"few-nodes", 30, nonBlocking, hgx, []int{2, 3, 4}, unsteady, nil},
		{"late", 12, all, hgx, eight, oneFault(simcluster.LateCable), nil},
		{"constant", 36, all, hgx, upTo16, upToThreeConstantFaults, []deliveryGoal{nonePass, verified}},
		{"only-nccl", 12, all, hgx, eight, oneFault(simcluster.PortOnNCCL, simcluster.NodeOnNCCL), []deliveryGoal{nonePass}},
		{"healthy", 9, nonBlocking, hgx, eight, noFault, []deliveryGoal{verified, asFast}},
		{"shared-links", 12, shared, hgx, upTo16, noFault, []deliveryGoal{verified}},
		{"long-rounds", 6, shared, hgx, eight, longRoundsOfARetest, []deliveryGoal{verified}},
		{"uplink", 36, all, []int{1, simcluster.HGXPorts}, eight, uplinksInLongRounds(65, 150), []deliveryGoal{fewAccepted}},
		{"burst", 24, all, hgx, eight, (*siteAcceptance).AddBurst, nil},
	}, slices.Concat(fabricRows(), referenceRows(), lastPairsRows())...)
}

// play adds the acceptance of one seed to a tally. A site states its oversubscription.
func (row *deliveryRow) play(t *testing.T, seed uint64, n *deliveryTally) (isExact bool) {
	fabrics, ports := uint64(len(row.fabrics)), uint64(len(row.ports))
	nodes := row.nodes[seed/fabrics/ports%uint64(len(row.nodes))]
	a := newSiteAcceptance(t, seed, nodes, row.ports[seed/fabrics%ports], row.fabrics[seed%fabrics])
	if a.Fabric == simcluster.Oversubscribed {
		a.opts.MaxOversubscription = a.Ratio
	}
	row.plant(a)
	got := a.run(t)
	isExact = n.add(&a.Delivery, got)
	if !isExact || *seedCount == 1 {
		t.Logf("statuses %s after %.1f minutes of %+v", statusLetters(got.Report), got.Seconds/60, a.Delivery)
	}
	if *seedCount == 1 {
		t.Log(screenOf(t, got.Report))
	}
	return isExact
}

// TestTableOfDeliveries prints the statuses of faulty and healthy nodes for each row. With -seeds 1, it also prints the screen.
// docs/evidence/accuracy.md and docs/evidence/what-it-can-miss.md quote its results from seed 17001, which did not tune the rules.
// A simulated round takes 8 s. Real rounds can be much shorter, and then miss more unsteady ports.
func TestTableOfDeliveries(t *testing.T) {
	if !*allDeliveries {
		t.Skip("make test-deliveries runs it")
	}
	table := []string{
		"| row | deliveries | faulty nodes: failed, unverified, passed | healthy nodes: the same | accepted | median minutes |",
		"|---|--:|--:|--:|--:|--:|",
	}
	for _, row := range deliveryRows() {
		t.Run(row.name, func(t *testing.T) {
			n, count := newDeliveryTally(), cmp.Or(*seedCount, row.deliveries)
			for i := range count {
				synctest.Test(t, func(t *testing.T) { row.play(t, *firstSeed+i, n) })
			}
			table = append(table,
				fmt.Sprintf("| `%s` | %d | %s | %s | %d | %.1f |", row.name, count, n.faulty, n.healthy, n.accepted, stats.Median(n.minutes)))
			t.Logf("%d acceptances failed a healthy node, %d passes left a step, and %d passed or named other traffic in time",
				n.wronged, n.leftAStep, n.settled)
			if n.wronged > 0 {
				t.Errorf("missed the goal: a healthy node failed in %d acceptances", n.wronged)
			}
			for _, goal := range row.goals {
				if !goal.isMet(n) {
					t.Errorf("missed the goal: %s", goal.text)
				}
			}
		})
	}
	fmt.Println(strings.Join(table, "\n"))
}

// In the first deliveries of some rows, exactly the faulty nodes fail.
func TestFirstRandomDeliveries(t *testing.T) {
	rows := deliveryRows()
	for _, name := range skiptest.First(1, []string{"constant", "unsteady", "one-way", "shared-links", "only-nccl"}) {
		row := rows[slices.IndexFunc(rows, func(r deliveryRow) bool { return r.name == name })]
		for seed := range skiptest.First(1, row.fabrics) {
			simulate(t, fmt.Sprint(name, "/", seed), func(t *testing.T) {
				if !row.play(t, uint64(seed), newDeliveryTally()) {
					t.Errorf("wrong statuses; repeat: make test-deliveries ROWS=%s FIRST_SEED=%d DELIVERIES=1", name, seed)
				}
			})
		}
	}
}

// The ports of a small leaf lag, and on NCCL its nodes may meet only partners behind the uplink.
func TestUplinkThatBecomesSlowBlamesNoNode(t *testing.T) {
	fabrics := []simcluster.Fabric{simcluster.Oversubscribed, simcluster.NonBlocking, simcluster.ECMP}
	for _, seed := range skiptest.First(1, []uint64{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}) {
		simulate(t, fmt.Sprint(seed), func(t *testing.T) {
			nodes := []int{6, 7, 11, 7}[seed/3]
			a := newSiteAcceptance(t, seed, nodes, []int{1, 1, 2, simcluster.HGXPorts}[seed/3], fabrics[seed%3])
			a.opts.LongRounds, a.LeafNodes = pairs.MinLongRounds, 4 // a node that is alone on its leaf cannot be told from its uplink
			a.Faults = []simcluster.Fault{{Kind: simcluster.SlowUplinks, Node: nodes - 1, Share: 0.2, From: 170 * time.Second}}
			got := a.run(t)
			screen := screenOf(t, got.Report)
			if got.OK() || strings.Contains(statusLetters(got.Report), "f") || strings.Contains(screen, "swap the cable") {
				t.Error(screen)
			}
		})
	}
}

// Collisions on NCCL call for later long rounds. The two nodes of the small leaf must meet in that test too.
func TestLaterSearchBlamesNoNodeForASlightlySlowUplink(t *testing.T) {
	for _, seed := range skiptest.First(1, []uint64{0, 1, 2, 5}) {
		simulate(t, fmt.Sprint(seed), func(t *testing.T) {
			a := newSiteAcceptance(t, seed, 6, 1, simcluster.ECMP)
			a.LeafNodes, a.QueuePairs = 4, 1
			a.Faults = []simcluster.Fault{{Kind: simcluster.SlowUplinks, Node: 5, Share: 0.89}}
			got := a.run(t)
			if _, err := os.Stat(filepath.Join(got.Dir, "pairs-long.jsonl.zst")); err != nil || strings.Contains(statusLetters(got.Report), "f") {
				t.Errorf("%v\n%s", err, screenOf(t, got.Report))
			}
		})
	}
}

// Half of the usual rounds would leave healthy nodes in doubt.
func TestDefaultBudgetDoesNotCutTheUsualRoundsOfALaterSearch(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	const allPairs = 6 * 5 / 2
	var begun, notBegun int
	for budget := 2 * time.Minute; budget <= 8*time.Minute; budget += 15 * time.Second {
		simulate(t, budget.String(), func(t *testing.T) {
			a := newSiteAcceptance(t, 1, 6, 1, simcluster.ECMP)
			a.LeafNodes, a.QueuePairs, a.opts.Budget = 4, 1, budget
			file := filepath.Join(a.run(t).Dir, "pairs-long.jsonl.zst")
			if _, err := os.Stat(file); err != nil {
				notBegun++
				return
			}
			begun++
			met := map[[2]int]bool{}
			for _, r := range readResults(t, file) {
				for _, p := range r.Pairs {
					met[[2]int{min(p.A, p.B), max(p.A, p.B)}] = true
				}
			}
			if len(met) != allPairs {
				t.Errorf("%d of %d pairs were measured", len(met), allPairs)
			}
		})
	}
	if begun == 0 || notBegun == 0 {
		t.Errorf("the search began with %d budgets, and not with %d: none ends near its start", begun, notBegun)
	}
}
