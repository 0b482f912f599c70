package ncclmodel

import (
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/collectives/schedule"
)

// point is a published time.
type point struct {
	cluster string
	system  System // without Links
	op      schedule.Op
	nodes   int
	bytes   int64
	seconds float64
}

// under returns the point's system with the links that p gives it.
func (x *point) under(p *parameters) *System {
	s := x.system
	s.Links = p.links(s.GPU, s.Fabric)
	return &s
}

func readPublished(t testing.TB) (all []point) {
	text, err := os.ReadFile("testdata/published.txt")
	if err != nil {
		t.Fatal(err)
	}
	var x point
	for line := range strings.Lines(string(text)) {
		fields := strings.Fields(line)
		switch {
		case len(fields) == 0, fields[0] == "#", fields[0] == "source":
		case fields[0] == "cluster":
			s := System{SHARP: fields[len(fields)-1] == "sharp"}
			if fields[len(fields)-1] == "host" {
				s.Path = ThroughHost
			}
			_, err = fmt.Sscan(line[len("cluster"):], &x.cluster, &s.GPU, &s.Fabric, &s.GPUs, &s.NICs, &s.Domain, &s.NVLinkGBps, &s.NICGBps)
			x.system = s
		default:
			all, err = appendTimes(all, x, fields)
		}
		if err != nil {
			t.Fatalf("%q: %v", line, err)
		}
	}
	return all
}

func appendTimes(all []point, x point, fields []string) (_ []point, err error) {
	if x.op, err = schedule.ParseOp(fields[0]); err != nil {
		return nil, err
	}
	if x.nodes, err = strconv.Atoi(fields[1]); err != nil {
		return nil, err
	}
	for _, field := range fields[2:] {
		size, us, _ := strings.Cut(field, ":")
		if x.bytes, err = strconv.ParseInt(strings.TrimRight(size, "KMG"), 10, 64); err != nil {
			return nil, err
		}
		x.bytes <<= 10 * (strings.IndexByte("KMG", size[len(size)-1]) + 1)
		if x.seconds, err = strconv.ParseFloat(us+"e-6", 64); err != nil {
			return nil, err
		}
		all = append(all, x)
	}
	return all, nil
}

// clusters returns the names of the clusters, sorted.
func clusters(points []point) (names []string) {
	for _, x := range points {
		names = append(names, x.cluster)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// weights keeps clusters with many points from dominating: a cluster counts as the square root of their number.
// The table with SHARP shows no gain. It marks the slow end of the interval, so it is scored but not fitted.
func weights(points []point) []float64 {
	count := map[string]float64{}
	for _, x := range points {
		count[x.cluster]++
	}
	w := make([]float64, len(points))
	for i, x := range points {
		if !x.system.SHARP {
			w[i] = 1 / math.Sqrt(count[x.cluster])
		}
	}
	return w
}
