package bench

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"
)

// A slow port is named with its direction, at any cluster size. A healthy port never is, although interference
// slows a quarter of the measurements by 40 to 80 %.
func TestPortRates(t *testing.T) {
	name := func(n int) string { return fmt.Sprint("n", n) }
	port := func(_, r int) string { return fmt.Sprint("eth", r) }
	for seed := range 600 {
		rng := rand.New(rand.NewPCG(uint64(seed), 7))
		nodes, rails := []int{3, 4, 5, 8, 16, 61}[rng.IntN(6)], 1+rng.IntN(3)
		able := [2][]float64{slices.Repeat([]float64{10}, nodes*rails), slices.Repeat([]float64{10}, nodes*rails)}
		node, rail, share := rng.IntN(nodes), rng.IntN(rails), []float64{1. / 3, 0.6}[rng.IntN(2)]
		want := "no straggler: every port reaches at least 75 % of the typical "
		if does := rng.IntN(4); does < 3 {
			all := rng.IntN(2) == 0 || rails == 1
			for r := range rails {
				for s := range able {
					if (all || r == rail) && (does == 2 || does == s) {
						able[s][node*rails+r] *= share
					}
				}
			}
			if want = "straggler " + name(node); !all {
				want += " " + port(node, rail)
			}
			want += [...]string{": sends at ", ": receives at ", ": runs at "}[does]
		}
		p := newPortRates(nodes, rails)
		err := p.probe(time.Now().Add(time.Hour), func(lanes []flow) (rates []float64, err error) {
			busy := make([]bool, nodes*rails)
			for _, l := range lanes {
				for _, n := range []int{l.from, l.to} {
					if i := n*rails + l.rail; busy[i] {
						t.Fatalf("%d nodes: a port is in two of %v", nodes, lanes)
					} else {
						busy[i] = true
					}
				}
				v := min(able[sending][l.from*rails+l.rail], able[receiving][l.to*rails+l.rail]) * (1 - 0.05*rng.Float64())
				if rng.IntN(4) == 0 {
					v *= 0.2 + 0.4*rng.Float64()
				}
				rates = append(rates, v)
			}
			return rates, nil
		})
		if err != nil {
			t.Fatal(err)
		}
		if got := p.verdict(name, port); got == nil || !strings.HasPrefix(got.Text, want) ||
			strings.Contains(got.Text, "also") || got.Slow != strings.HasPrefix(want, "straggler") {
			t.Errorf("seed %d, %d nodes with %d ports, %.0f %%: %+v, want %q", seed, nodes, rails, 100*share, got, want)
		}
	}
}

// No node is flagged if the time runs out, or if too many are slow to single one out.
func TestPortRatesFlagNoNode(t *testing.T) {
	none := func(int) string { return "" }
	port := func(int, int) string { return "" }
	for _, c := range []struct {
		slow int // number of slow nodes
		end  time.Duration
		want string
	}{{1, -time.Hour, "unknown: "}, {4, time.Hour, "no single straggler: 4 of 8 nodes reach less than 75 % of 10 GB/s"}} {
		p := newPortRates(8, 1)
		if err := p.probe(time.Now().Add(c.end), func(lanes []flow) (rates []float64, err error) {
			for _, l := range lanes {
				rates = append(rates, 10)
				if l.from < c.slow || l.to < c.slow {
					rates[len(rates)-1] = 5
				}
			}
			return rates, nil
		}); err != nil {
			t.Fatal(err)
		}
		if got := p.verdict(none, port); got == nil || got.Slow || !strings.HasPrefix(got.Text, c.want) {
			t.Errorf("%d slow nodes: %+v, want %q", c.slow, got, c.want)
		}
	}
}
