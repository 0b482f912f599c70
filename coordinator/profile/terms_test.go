package profile

import (
	"cmp"
	"math"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

// numbersAt returns the numbers of the first match of a pattern, in which N stands for one. It returns nil without a match.
func numbersAt(pattern, text string) (numbers []float64) {
	match := regexp.MustCompile(strings.ReplaceAll(pattern, "N", `([0-9.]+)`)).FindStringSubmatch(text)
	for _, digits := range match[min(1, len(match)):] {
		v, _ := strconv.ParseFloat(digits, 64)
		numbers = append(numbers, v)
	}
	return numbers
}

// recompute returns the GB/s that a vendor gets from the terms in the text of a limit, without its intermediate results.
func recompute(want string, gpusPerNode int) (gbps float64) {
	if n := numbersAt(`\(N GB/s;`, want); n != nil {
		gbps = n[0]
	}
	if n := numbersAt(`N % of .VLink, N GB/s`, want); n != nil {
		gbps = n[0] / 100 * n[1]
	}
	if n := numbersAt(`N % of the port, (?:assumed to have )?N Gb/s`, want); n != nil {
		gbps = n[0] / 100 * n[1] / 8
	}
	if n := numbersAt(`N % of the network, \S+ GB/s per GPU from (?:an assumed )?N (?:×|PCIe paths of) N Gb/s`, want); n != nil {
		gbps = n[0] / 100 * n[1] * n[2] / 8 / float64(gpusPerNode)
	}
	for _, factor := range []string{`× N GPUs`, `× N peers`, `× N ranks per node`} {
		if n := numbersAt(factor, want); n != nil {
			gbps *= n[0]
		}
	}
	for _, divisor := range []string{`peers ÷ N`, `; ÷ N`} {
		if n := numbersAt(divisor, want); n != nil {
			gbps /= n[0]
		}
	}
	if n := numbersAt(`N [MG]iB × bus factor N ÷ \(N ms at that rate \+ N µs \+ N ranks × N µs\)`, want); n != nil {
		gigabytes := n[0] * n[1] * (1 << 30) / 1e9
		if strings.Contains(want, "MiB × bus") {
			gigabytes /= 1024
		}
		if math.Abs(1e3*gigabytes/gbps/n[2]-1) > 0.005 {
			return 0 // the time does not follow from the rate
		}
		gbps = gigabytes / (n[2]/1e3 + (n[3]+n[4]*n[5])/1e6)
	}
	return gbps
}

func TestEveryLimitFollowsFromItsTerms(t *testing.T) {
	computed := 0
	for _, name := range Names() {
		p := builtin(t, name).For(Found{})
		for _, l := range p.Limits {
			shown := []Limit{l}
			if op, err := schedule.ParseOp(l.Test); err == nil {
				shown = nil
				for _, nodes := range []int{max(1, l.Nodes), cmp.Or(l.MaxNodes, 128)} {
					for slowdown, bytes := range map[float64]int64{0: max(1<<30, int64(l.Bytes)), 1.5: 512 << 20} {
						r := &record.Result{Ranks: nodes * p.GPUs.Count}
						shown = append(shown, l.at(&measurement{result: r, op: op, nodes: nodes, bytes: bytes, slowdown: slowdown}))
					}
				}
			}
			for _, at := range shown {
				if !l.isShare() && at.Value() == l.Value() {
					continue // it is as its source states it
				}
				var f record.Finding
				at.SetExpected(&f)
				if got := recompute(f.Want, p.GPUs.Count); math.Abs(got/at.Value()-1) > 0.006 { // a limit has three digits
					t.Errorf("%s: %s: the terms give %.4g GB/s in %s", name, l.Describe(), got, f.Want)
				}
				computed++
			}
		}
	}
	if computed < 200 {
		t.Errorf("only %d limits were recomputed", computed)
	}
}
