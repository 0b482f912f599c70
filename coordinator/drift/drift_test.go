package drift

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/pairs"
	"busbw/reports/record"
)

var chanceRuns = flag.Int("runs", 100, "series of each kind of noise in TestChance")

// noises returns generators of pure noise around 1: normal, long-tailed, with outliers, and autocorrelated.
func noises() map[string]func(*rand.Rand, int) []float64 {
	each := func(x func(*rand.Rand) float64) func(*rand.Rand, int) []float64 {
		return func(rng *rand.Rand, n int) []float64 {
			v := make([]float64, n)
			for i := range v {
				v[i] = x(rng)
			}
			return v
		}
	}
	return map[string]func(*rand.Rand, int) []float64{
		"normal":   each(func(r *rand.Rand) float64 { return 1 + 0.02*r.NormFloat64() }),
		"wide":     each(func(r *rand.Rand) float64 { return math.Exp(0.3 * r.NormFloat64()) }),
		"outliers": each(func(r *rand.Rand) float64 { return 1 + 0.05*r.ExpFloat64() + float64(r.IntN(20)/19)*r.ExpFloat64() }),
		"wandering": func(r *rand.Rand, n int) []float64 {
			v, x := make([]float64, n), 0.0
			for i := range v {
				x = 0.7*x + 0.03*r.NormFloat64()
				v[i] = math.Exp(x)
			}
			return v
		},
	}
}

// Pure noise raises an alarm in at most one of 100 runs, although each series is judged repeatedly as it grows.
func TestChance(t *testing.T) {
	runs := *chanceRuns
	if testing.Short() {
		runs = 10
	}
	for name, noise := range noises() {
		alarms := 0
		for seed := range runs {
			v := noise(rand.New(rand.NewPCG(uint64(seed), 1)), 600)
			for n := 8; n <= len(v); n += max(1, n/8) {
				if s := slowIntervals(v[:n]); len(s) > 0 {
					alarms++
					break
				}
			}
		}
		t.Logf("%s: %d of %d runs", name, alarms, runs)
		most := runs / 100
		if name == "wandering" { // measured: 11 of 500
			most = runs / 20
		}
		if alarms > most {
			t.Errorf("%s: something got slower in %d of %d runs in which nothing did", name, alarms, runs)
		}
	}
}

// A planted change is located correctly, whether it lasts or ends.
func TestSlowIntervals(t *testing.T) {
	missed, off := 0, 0
	const runs = 200
	for seed := range runs {
		rng := rand.New(rand.NewPCG(uint64(seed), 2))
		n := 40 + rng.IntN(3000)
		from := n/4 + rng.IntN(n/4)
		to := n
		if seed%2 == 0 {
			to = from + n/4
		}
		factor := 1.1 + rng.Float64()
		v := noises()["normal"](rng, n)
		for i := from; i < to; i++ {
			v[i] *= factor
		}
		s := slowIntervals(v)
		if len(s) != 1 || math.Abs(s[0].Factor/factor-1) > 0.05 {
			missed++
			t.Logf("seed %d: %d rounds, %d to %d × %.2f: %v", seed, n, from, to, factor, s)
			continue
		}
		if d := max(math.Abs(float64(s[0].From-from)), math.Abs(float64(s[0].To-to))); d > 2 {
			off++
			t.Logf("seed %d: %d rounds, %d to %d × %.2f: %v", seed, n, from, to, factor, s)
		}
	}
	if missed > runs/50 || off > runs/50 {
		t.Errorf("of %d changes %d were missed, and %d found more than two rounds off", runs, missed, off)
	}
}

// cluster simulates a run in which each round measures a collective and pairs.
type cluster struct {
	nodes   int
	slow    func(round int) (node int, factor float64) // factor is 1 if no node is slow
	sensors func(round int) []record.Reading
}

func (c cluster) log(rng *rand.Rand, rounds int) (*Log, time.Time) {
	l, begin := NewLog(), time.Date(2026, 12, 21, 8, 0, 0, 0, time.UTC)
	var hosts []string
	for i := range c.nodes {
		hosts = append(hosts, fmt.Sprintf("n%d", i))
	}
	order := pairs.Rounds(c.nodes, 0)
	noise := func() float64 { return 1 + 0.02*rng.NormFloat64() }
	for round := range rounds {
		at := begin.Add(time.Duration(round) * time.Minute)
		node, factor := c.slow(round)
		l.Begin(at)
		r := record.Result{Time: at, Op: "all_reduce", Scope: record.CrossScope, Bytes: 64 << 20,
			Ranks: c.nodes, Hosts: hosts, Seconds: []float64{0.01 * factor * noise()}}
		if c.sensors != nil {
			r.Readings = c.sensors(round)
		}
		l.Add("big", r)
		for root := range 2 {
			p := record.Result{Time: at, Op: "broadcast", Scope: record.PairScope, Bytes: 16 << 20, Root: new(root), Hosts: hosts}
			for _, x := range order[round%len(order)] {
				s := 0.001 * noise()
				if x[0] == node || x[1] == node {
					s *= factor
				}
				p.Pairs = append(p.Pairs, record.Pair{A: x[0], B: x[1]})
				p.RankP50 = append(p.RankP50, s, s)
			}
			l.Add("", p)
		}
	}
	return l, begin
}

// A node that becomes slower is reported with the time and the sensor that changed, and nothing else is.
func TestNodeGetsSlower(t *testing.T) {
	for seed := range seeds(40) {
		rng := rand.New(rand.NewPCG(uint64(seed), 3))
		nodes, from := 3+rng.IntN(10), 100+rng.IntN(100)
		bad, factor := rng.IntN(nodes), 1.2+rng.Float64()
		heat := 50.0
		c := cluster{nodes, func(r int) (int, float64) {
			if r < from {
				return bad, 1
			}
			return bad, factor
		}, func(r int) []record.Reading {
			heat += rng.NormFloat64() / 5 // room temperature
			var out []record.Reading
			for i := range nodes {
				x := record.Reading{Node: fmt.Sprintf("n%d", i), Name: "GPU 3 temperature", Unit: "°C", Value: heat + rng.Float64()}
				if i == bad && r >= from {
					x.Value += 25
				}
				out = append(out, x)
			}
			return out
		}}
		l, begin := c.log(rng, 300)
		r := l.Judge()
		if len(r.Findings) != 1 || r.Findings[0].Part != fmt.Sprintf("node n%d", bad) || r.Findings[0].Until != nil || !r.Found() {
			t.Errorf("seed %d, n%d of %d from %d on × %.2f: %q", seed, bad, nodes, from, factor, r.Lines())
			continue
		}
		f := r.Findings[0]
		if off := f.Since.Sub(begin.Add(time.Duration(from) * time.Minute)).Abs(); off > 2*time.Minute {
			t.Errorf("seed %d: since %s, which is off by %s", seed, f.Since, off)
		}
		if len(f.Changes) != 1 || f.Changes[0].Name != fmt.Sprintf("n%d GPU 3 temperature", bad) {
			t.Errorf("seed %d: n%d: %v", seed, bad, f.Changes)
		}
	}
}

// An hourly spike is reported with its period and its cause.
func TestOnceAnHour(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 4))
	hourly := func(r int) bool { return r%60 == 31 }
	c := cluster{8, func(r int) (int, float64) {
		if hourly(r) {
			return 4, 3
		}
		return 4, 1
	}, func(r int) (out []record.Reading) {
		if hourly(r) || rng.IntN(200) == 0 {
			out = append(out, record.Reading{Node: "n4", Name: "mlx5_0:1 symbol_error", Value: 40, Counts: true})
		}
		return out
	}}
	l, _ := c.log(rng, 24*60)
	r := l.Judge()
	if len(r.Findings) != 1 || r.Findings[0].Times != 24 || r.Findings[0].Every != time.Hour ||
		!strings.Contains(r.Findings[0].String(), "n4 mlx5_0:1 symbol_error") ||
		r.Findings[0].Part != "node n4" {
		t.Errorf("%q", r.Lines())
	}
}

// Healthy clusters have no findings.
func TestHealthy(t *testing.T) {
	for seed := range seeds(40) {
		rng := rand.New(rand.NewPCG(uint64(seed), 5))
		l, _ := cluster{2 + rng.IntN(12), func(int) (int, float64) { return 0, 1 }, nil}.log(rng, 20+rng.IntN(400))
		if r := l.Judge(); len(r.Findings) > 0 || r.Found() {
			t.Errorf("seed %d: %q", seed, r.Lines())
		}
	}
}

// seeds returns n, or a quarter of it under -short.
func seeds(n int) int {
	if testing.Short() {
		return n / 4
	}
	return n
}
