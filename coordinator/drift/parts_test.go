package drift

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/pairs"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// A soak has nodes with two ranks and two rails. Its functions return how many times as long a part takes in a round.
type soak struct {
	nodes  int
	rounds int // 0 for 120
	port   func(round, node, rail int) float64
	inside func(round, node int) float64
	path   func(round, a, b int) float64 // may be nil
	global func(round int) float64       // the collective between the nodes; may be nil
}

// slowParts returns what the findings name: "n2 mlx5_1:1", "n2 paths", "n2 inside", or for all nodes " inside" and " ".
func (s soak) slowParts() []string {
	l, rng, order := NewLog(), rand.New(rand.NewPCG(1, 6)), pairs.Rounds(s.nodes, 0)
	noise := func() float64 { return 1 + 0.005*rng.NormFloat64() }
	var hosts []string
	verbs := new(record.Verbs)
	for n := range s.nodes {
		hosts, verbs.Rails = append(hosts, fmt.Sprint("n", n)), append(verbs.Rails, "mlx5_0:1 LID 1", "mlx5_1:1 LID 2")
	}
	for round := range cmp.Or(s.rounds, 120) {
		l.Begin(time.Unix(int64(round), 0))
		intra := record.Result{Op: "all_reduce", Scope: record.IntraScope, Bytes: 1 << 30, Ranks: 2, Groups: s.nodes, Hosts: hosts}
		slowest := 0.0
		for n := range s.nodes {
			seconds := s.inside(round, n) * noise()
			intra.RankP50, slowest = append(intra.RankP50, seconds, seconds), max(slowest, seconds, s.port(round, n, 0), s.port(round, n, 1))
			if s.path != nil {
				slowest = max(slowest, s.path(round, n, (n+1)%s.nodes))
			}
		}
		if s.global != nil {
			slowest = max(slowest, s.global(round))
		}
		intra.Seconds = []float64{slices.Max(intra.RankP50)}
		l.Add("intra", intra)
		l.Add("global", record.Result{Op: "all_reduce", Scope: record.GlobalScope, Bytes: 1 << 30, Seconds: []float64{slowest * noise()}})
		for root := range 2 {
			p := record.Result{Op: "broadcast", Scope: record.PairScope, Bytes: 16 << 20, Root: new(root), Hosts: hosts, Verbs: verbs}
			for _, x := range order[round%len(order)] {
				for rail := range 2 {
					seconds := max(s.port(round, x[0], rail), s.port(round, x[1], rail)) * noise()
					if s.path != nil {
						seconds *= s.path(round, x[0], x[1])
					}
					p.Pairs, p.RankP50 = append(p.Pairs, record.Pair{A: x[0], B: x[1], Rail: rail}), append(p.RankP50, seconds, seconds)
				}
			}
			l.Add("", p)
		}
	}
	named := map[string]bool{}
	for _, f := range l.Judge().Findings {
		part := slices.Concat(f.Ports, []string{""})[0]
		if f.Inside {
			part = "inside"
		}
		if f.OfPaths {
			part = "paths"
		}
		if !f.OfPorts {
			named[f.Node+" "+part] = true
		}
	}
	return slices.Sorted(maps.Keys(named))
}

func from(round, onset int, affected bool, factor float64) float64 {
	if affected && round >= onset {
		return factor
	}
	return 1
}

func TestEverySlowPortHasAFinding(t *testing.T) {
	for _, slow := range []int{2, 10} {
		s := soak{nodes: 24, inside: func(int, int) float64 { return 1 }}
		s.port = func(round, node, rail int) float64 { return from(round, 50+2*node, node < slow && rail == node%2, 2) }
		var want []string
		for n := range slow {
			want = append(want, fmt.Sprintf("n%d mlx5_%d:1", n, n%2))
		}
		if got := s.slowParts(); !slices.Equal(got, want) {
			t.Errorf("%q, expected %q", got, want)
		}
	}
}

// However many ports slow down at once, each is named, or else their rail. No healthy one is.
func TestPortsOfSeveralNodesSlowDownTogether(t *testing.T) {
	for _, nodes := range skiptest.First(1, []int{9, 4, 6, 12}) {
		for slow := 1; slow < nodes; slow++ {
			for _, c := range []struct{ rounds, onset int }{{29, 7}, {120, 60}, {120, 113}} {
				isBrief := c.rounds-c.onset < minBaselineRounds
				if isBrief && 2*slow > nodes { // other load can do that
					continue
				}
				s := soak{nodes: nodes, rounds: c.rounds, inside: func(int, int) float64 { return 1 }}
				s.port = func(round, node, _ int) float64 { return from(round, c.onset, node < slow, 2) }
				var want []string
				for n := range slow {
					want = append(want, fmt.Sprintf("n%d mlx5_0:1", n))
				}
				slices.Sort(want)
				got := s.slowParts()
				if isOfTheRail := 2*slow > nodes && slices.Equal(got, []string{" "}); !isOfTheRail && !slices.Equal(got, want) {
					t.Errorf("%d of %d nodes from round %d of %d: %q", slow, nodes, c.onset, c.rounds, got)
				}
			}
		}
	}
}

// In racks of four, the uplinks of one rack or of all slow down. Each pair is measured at least twice after that.
func TestSlowUplinksNameNoPort(t *testing.T) {
	for _, nodes := range skiptest.First(1, []int{12, 8, 16, 21}) {
		for _, after := range []int{2 * nodes, 100} {
			for _, ofAll := range []bool{false, true} {
				s := soak{nodes: nodes, rounds: 60 + after, port: func(int, int, int) float64 { return 1 }}
				s.inside = func(int, int) float64 { return 1 }
				s.path = func(round, a, b int) float64 {
					return from(round, 60, a/4 != b/4 && (ofAll || a/4 == 1 || b/4 == 1), 1.6)
				}
				got := s.slowParts()
				if slices.ContainsFunc(got, func(part string) bool { return strings.Contains(part, "mlx5") }) || got == nil {
					t.Errorf("%d nodes, %d slow rounds, all racks: %t: %q", nodes, after, ofAll, got)
				}
			}
		}
	}
}

func TestPortThatIsSlowNowAndThenIsNamed(t *testing.T) {
	for seed := range uint64(len(skiptest.First(4, make([]int, 40)))) {
		r := rand.New(rand.NewPCG(seed, 2))
		s, slow := soak{nodes: 5 + r.IntN(12), inside: func(int, int) float64 { return 1 }}, map[int]bool{}
		for round, share := 60, 0.6+0.35*r.Float64(); round < 120; round++ {
			slow[round] = r.Float64() < share
		}
		s.port = func(round, node, rail int) float64 {
			return from(round, 60, slow[round] && node == 2 && rail == 1, 1.6)
		}
		if got := s.slowParts(); !slices.Contains(got, "n2 mlx5_1:1") {
			t.Errorf("seed %d: %q", seed, got)
		}
	}
}

func TestPortThatSlowsInTheLastRounds(t *testing.T) {
	for name, c := range map[string]struct {
		isSlow func(node, rail int) bool
		want   []string
	}{
		"one port":  {func(node, rail int) bool { return node == 2 && rail == 1 }, []string{"n2 mlx5_1:1"}},
		"all ports": {func(int, int) bool { return true }, nil},
	} {
		s := soak{nodes: 6, inside: func(int, int) float64 { return 1 }}
		s.port = func(round, node, rail int) float64 { return from(round, 113, c.isSlow(node, rail), 1.2) }
		if got := s.slowParts(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, expected %q", name, got, c.want)
		}
	}
}

func TestSlowdownOfWholeRailsNamesNoPort(t *testing.T) {
	for _, factor := range []float64{1.1, 1.2, 2} {
		for rails := 1; rails <= 2; rails++ {
			s := soak{nodes: 6, inside: func(int, int) float64 { return 1 }}
			s.port = func(round, _, rail int) float64 { return from(round, 60, rail < rails, factor) }
			if got := s.slowParts(); !slices.Equal(got, []string{" "}) {
				t.Errorf("%d rails take %g times as long: %q, expected no node", rails, factor, got)
			}
		}
	}
}

// The rank-sum test needs more rounds than a short soak has.
func TestSlowdownInsideMostNodesOfAShortSoak(t *testing.T) {
	for name, c := range map[string]struct {
		from, to int
		want     []string
	}{"lasting": {9, 29, []string{" inside"}}, "brief": {9, 16, nil}, "warm-up": {0, 11, nil}} {
		s := soak{nodes: 6, rounds: 29, port: func(int, int, int) float64 { return 1 }}
		s.inside = func(round, node int) float64 { return from(round, c.from, node < 4 && round < c.to, 1.14) }
		if got := s.slowParts(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, expected %q", name, got, c.want)
		}
	}
}

func TestSlowdownInsideANode(t *testing.T) {
	for name, c := range map[string]struct {
		inside func(round, node int) float64
		want   []string
	}{
		"one node":           {func(r, n int) float64 { return from(r, 60, n == 3, 1.12) }, []string{"n3 inside"}},
		"in the last rounds": {func(r, n int) float64 { return from(r, 114, n == 3, 1.14) }, []string{"n3 inside"}},
		"two nodes":          {func(r, n int) float64 { return from(r, 40+10*n, n < 2, 1.2) }, []string{"n0 inside", "n1 inside"}},
		"most":               {func(r, n int) float64 { return from(r, 60, n < 4, 1.1) }, []string{" inside"}},
		"all, after one that is slower still": {
			func(r, n int) float64 { return from(r, 40, n == 3, 1.4) * from(r, 80, true, 1.1) }, []string{" inside", "n3 inside"},
		},
	} {
		s := soak{nodes: 6, inside: c.inside, port: func(int, int, int) float64 { return 1 }}
		if got := s.slowParts(); !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, expected %q", name, got, c.want)
		}
	}
}

func TestALaterShortSlowdownErasesNoLastingOne(t *testing.T) {
	const rounds = 600
	for _, short := range []int{6, 20} {
		twice := func(round int) float64 {
			return max(from(round, 100, round < 300, 1.5), from(round, 500, round < 500+short, 3))
		}
		series := make([]float64, rounds)
		for round := range series {
			series[round] = twice(round)
		}
		if got := slowOrAbruptIntervals(series); len(got) == 0 || got[0] != (SlowInterval{100, 300, 1.5}) {
			t.Errorf("before %d slow rounds: %v", short, got)
		}
		s := soak{nodes: 6, rounds: rounds}
		s.inside = func(round, node int) float64 { return from(round, 0, node == 2, twice(round)) }
		s.port = func(round, node, rail int) float64 { return from(round, 0, node == 1 && rail == 0, twice(round)) }
		if got := s.slowParts(); !slices.Contains(got, "n1 mlx5_0:1") || !slices.Contains(got, "n2 inside") {
			t.Errorf("before %d slow rounds: %q", short, got)
		}
	}
}
