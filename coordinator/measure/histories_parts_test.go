package measure

import (
	"io"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
)

// drawPartFaults returns one to three faults, often on one node. No two are on one rail, where the worse would mask the other.
func drawPartFaults(r *rand.Rand, nodes, ranks int) (faults []partFault) {
	kinds := []partFaultKind{narrowNIC, narrowGPU, slowNVLinks, badCable, deadPort}
	for range 1 + r.IntN(3) {
		f := partFault{kinds[r.IntN(len(kinds))], r.IntN(min(nodes, 1+r.IntN(3))), r.IntN(ranks), simcluster.DrawShare(r), r.IntN(2) == 0}
		if !slices.ContainsFunc(faults, f.masks) {
			faults = append(faults, f)
		}
	}
	return faults
}

func (f partFault) masks(other partFault) bool {
	return f.node == other.node && f.index == other.index && (f.kind == slowNVLinks) == (other.kind == slowNVLinks)
}

// A lateFault is a bad cable or slow NVLinks that begins in the soak.
type lateFault struct {
	partFault
	after time.Duration
}

// partsSoak is long enough for about 60 rounds.
const partsSoak = 10 * time.Minute

// drawLateFaults returns faults on one to three of the nodes from first on.
func drawLateFaults(r *rand.Rand, first, ranks int) (faults []lateFault) {
	for i := range 1 + r.IntN(3) {
		f := partFault{kind: []partFaultKind{badCable, badCable, slowNVLinks}[r.IntN(3)], node: first + i, index: r.IntN(ranks)}
		f.share = simcluster.DrawShare(r)
		faults = append(faults, lateFault{f, time.Duration((0.35 + 0.15*r.Float64()) * float64(partsSoak))})
	}
	return faults
}

// plantLate makes faults begin in the soak, after plantParts. A collective over all nodes then runs at the rate of its slowest port.
func plantLate(sim *simcluster.Cluster, faults ...lateFault) {
	var began time.Time
	slowest := 1.0
	sim.Done = func(c simcluster.Command, _ []int) {
		if c.Kind == launch.KindGPUBurn && began.IsZero() {
			began = time.Now()
		}
		for _, f := range faults {
			switch {
			case began.IsZero() || time.Since(began) < f.after:
			case f.kind == badCable:
				sim.SlowPorts[simcluster.Port{Node: f.node, Rail: f.index}], slowest = f.share, min(slowest, f.share)
			default:
				sim.SlowParts[simcluster.Part{Kind: simcluster.NVLinks, Node: f.node, Index: f.index}] = f.share
			}
		}
	}
	noise := rand.New(rand.NewPCG(1, 12)) // the analysis of ranks expects that no two rounds are equal
	sim.GPUs.MaxBusbw = func(_ string, nodes int) float64 {
		rate := simcluster.NCCLRate * (1 - 0.002*noise.Float64())
		if nodes == 1 {
			return rate
		}
		return slowest * rate
	}
}

// A partsStory is a delivery whose only faults are those of single parts.
type partsStory struct {
	nodes, ranks int
	spread       simcluster.Spread
	tight        tightLimits
	faults       []partFault
	late         []lateFault
}

func drawParts(seed uint64) *partsStory {
	r := rand.New(rand.NewPCG(seed, 5))
	s := &partsStory{nodes: 5 + r.IntN(2), ranks: 4, spread: simcluster.DrawSpread(seed)}
	s.faults, s.tight = drawPartFaults(r, s.nodes, s.ranks), drawTightLimits(s.spread)
	s.tight.blocks = 0 // a marginal fault would miss it too
	if r.IntN(8) == 0 {
		s.nodes, s.late = 8, drawLateFaults(r, 3, s.ranks)
	}
	return s
}

func (s *partsStory) play(t *testing.T, withBackground bool) (r *accept.Report, background simcluster.Background) {
	profile := s.tight.profileLines()
	if profile != "" {
		profile = "limits:\n" + profile
	}
	sim, o := gpuAcceptance(t, s.nodes, s.ranks, profile)
	sim.TopologyOf, sim.Spread, o.PairTests = sim.FullTopology, s.spread, quickPairTests()
	o.MinGBps, o.MinBothGBps, o.Budget = max(40, s.tight.ports*simcluster.LineRate), 40, time.Hour
	plantParts(sim, s.faults...)
	if s.late != nil {
		o.Soak = partsSoak
		plantLate(sim, s.late...)
	}
	if withBackground {
		sim.Levels = simcluster.DrawLevels(s.spread.Seed, s.nodes)
		background = sim.AddBackground(s.spread.Seed, func(p simcluster.Port) bool {
			isOfGPUs := func(f lateFault) bool { return f.node == p.Node && f.kind == slowNVLinks } // the soak does not tell which
			return slices.ContainsFunc(s.late, isOfGPUs) ||
				slices.ContainsFunc(s.all(), func(f partFault) bool { return f.node == p.Node && f.index == p.Rail })
		})
	}
	got, err := Accept(t.Context(), setupOn(sim, io.Discard), withReference(sim, o))
	if err != nil {
		t.Fatal(err)
	}
	return got.Report, background
}

func (s *partsStory) all() []partFault {
	all := slices.Clone(s.faults)
	for _, f := range s.late {
		all = append(all, f.partFault)
	}
	return all
}

// isMarginal reports whether a fault need not be found. A severe one makes the rounds of the soak so long that the rest are
// too few to show a loss of under 30 %.
func (s *partsStory) isMarginal(f partFault) bool {
	isLate := !slices.Contains(s.faults, f)
	hasFewRounds := slices.ContainsFunc(s.late, func(l lateFault) bool { return l.share < 0.5 })
	found := clearShare
	if f.device() == simcluster.GPU(f.index) && !isLate {
		found = clearGPUShare
	}
	return f.share > found && !f.reported && f.kind != deadPort || isLate && hasFewRounds && f.share > 0.7
}

// expectCauses checks that the causes are exactly the faulty parts. A marginal one may be among them.
func (s *partsStory) expectCauses(t *testing.T, r *accept.Report) {
	t.Helper()
	got := s.tight.withoutSharedMiss(r, blamedParts(r))
	var marginal []blamedPart
	for i, f := range s.all() {
		want := blamedPart{simcluster.Host(f.node), f.device().Name}
		if i >= len(s.faults) && f.kind == slowNVLinks {
			want.part = ""
		}
		switch at := slices.Index(got, want); {
		case s.isMarginal(f):
			marginal = append(marginal, want)
			if f.kind == narrowGPU { // the pair tests resolve 5 %, and name the GPU's port
				marginal = append(marginal, blamedPart{want.node, simcluster.NIC(f.index).Name})
			}
		case at < 0:
			t.Errorf("rule 5: %v is not among the causes", want)
		default:
			got = slices.Delete(got, at, at+1)
		}
	}
	for _, b := range got { // a test that only just shows a fault may not locate it
		if !slices.ContainsFunc(marginal, func(m blamedPart) bool { return m.node == b.node && (b.part == "" || strings.Contains(b.part, m.part)) }) {
			t.Errorf("rule 5: %v is a cause too many", b)
		}
	}
	expectCausesInConclusion(t, r)
}

// expectStatuses checks that a node with a clear fault is failed, and that a healthy one passes unless it may miss a limit.
func (s *partsStory) expectStatuses(t *testing.T, r *accept.Report) {
	t.Helper()
	for node, n := range r.Statuses() {
		own := slices.DeleteFunc(s.all(), func(f partFault) bool { return f.node != node })
		switch {
		case slices.ContainsFunc(own, func(f partFault) bool { return !s.isMarginal(f) }):
			if n.Status != accept.Failed {
				t.Errorf("rule 2: %s has a fault, and is %s", n.Node, n.Status)
			}
		case len(own) > 0:
		case n.Status == accept.Failed, n.Status == accept.Unverified && s.tight == tightLimits{}:
			t.Errorf("rule 9: %s is like its peers, and is %s", n.Node, n.Status)
		}
	}
	expectStatusOfCauses(t, r)
}

// TestHistoriesOfParts checks rules 5, 8 and 9 on faults inside the nodes: the causes are exactly the faulty parts, whatever
// else the nodes have.
func TestHistoriesOfParts(t *testing.T) {
	forEachHistory(t, func(simcluster.History) time.Duration { return time.Minute }, func(t *testing.T, h simcluster.History) {
		s := drawParts(h.Seed)
		got, background := s.play(t, true)
		s.expectCauses(t, got)
		s.expectStatuses(t, got)
		without, _ := s.play(t, false)
		expectOnlyOwnWarnings(t, background, got, without)
		if t.Failed() {
			t.Logf("%+v\n%s", *s, screenOf(t, got))
		}
	})
}
