package plan

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// publishedPCIe returns the runs of testdata/pcie.txt by series.
func publishedPCIe(t *testing.T) map[string][][]record.Result {
	text, err := os.ReadFile("testdata/pcie.txt")
	if err != nil {
		t.Fatal(err)
	}
	all := map[string][][]record.Result{}
	for line := range strings.Lines(string(text)) {
		if line[0] == '#' || line[0] == '\n' {
			continue
		}
		var series, op string
		var gpus, nodes int
		if _, err := fmt.Sscan(line, &series, &gpus, &op, &nodes); err != nil {
			t.Fatal(line, err)
		}
		all[series] = append(all[series], sliceutil.Map(strings.Fields(line)[4:], func(point string) record.Result {
			var bytes int64
			var us float64
			if _, err := fmt.Sscanf(point, "%d:%g", &bytes, &us); err != nil {
				t.Fatal(point, err)
			}
			r := ncclResult(mustParseOp(t, op), nodes, gpus, bytes, us*1e-6)
			r.Effective[record.GPUModel] = "pcie"
			return r
		}))
	}
	return all
}

func mustParseOp(t *testing.T, name string) schedule.Op {
	op, err := schedule.ParseOp(name)
	if err != nil {
		t.Fatal(err)
	}
	return op
}

// Each run alone predicts the others of its series: other numbers of nodes or, on one node, other operations. A rooted operation
// predicts only rooted ones.
func TestLikeCoversPublishedPCIeHosts(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes 46 fits")
	}
	inside, widths := map[string]int{}, map[string][]float64{}
	for _, runs := range publishedPCIe(t) {
		for i, run := range runs {
			layouts := map[string]*Cluster{"other operations": nil}
			if run[0].Nodes > 1 {
				frontera := hiddenCluster{ports: record.Network{Ports: 1, Gbps: 56}}
				layouts = map[string]*Cluster{"from the log": nil, "with --network": frontera.withPorts(t, run)}
			}
			for basis, layout := range layouts {
				f, err := fitNCCL(newSample(run, record.NCCLEngine, []schedule.Op{mustParseOp(t, run[0].Op)}), layout)
				if err != nil {
					t.Fatal(err)
				}
				for _, r := range slices.Concat(slices.Concat(runs[:i], runs[i+1:])...) {
					if isRooted(run[0].Op) && !isRooted(r.Op) {
						continue
					}
					name := basis
					if r.Nodes > run[0].Nodes {
						name += ", more nodes"
					} else if r.Nodes < run[0].Nodes {
						name += ", fewer nodes"
					}
					p := f.mustPredict(t, mustParseOp(t, r.Op), r.Bytes, r.Nodes)
					widths[name] = append(widths[name], p.High/p.Low)
					if p.Low <= r.Seconds[0] && r.Seconds[0] <= p.High {
						inside[name]++
					}
				}
			}
		}
	}
	for name, all := range widths {
		t.Logf("%s: %d of %d inside, median high/low %.2f", name, inside[name], len(all), stats.Median(all))
		if 100*inside[name] < 85*len(all) || stats.Median(all) > 5 {
			t.Errorf("%s: expected about nine in ten inside, and high/low below 5", name)
		}
	}
}

func TestOnlyMeasuredHostsLoseTheirMargin(t *testing.T) {
	logs := func(gpus, nodes int, largest int64) []record.Result {
		all := newHiddenCluster(t, "L40S", gpus, 16, record.Network{Ports: 1, Gbps: 200}).logs(schedule.AllReduce, nodes)
		return sliceutil.Filter(all, func(r record.Result) bool { return r.Bytes <= largest })
	}
	const design = "{nodes: 4, gpu: L40S, gpus_per_node: 4, nics_per_node: 1, nvlink: {gb_per_s: 16}, nic: {gb_per_s: 25}}"
	edited := func(from, to string) string { return strings.Replace(design, from, to, 1) }
	whole, throughHost := logs(4, 4, 4<<30), edited("{", "{peer_access: false, ")
	for name, c := range map[string]struct {
		like             []record.Result
		measured, whatIf string
		wide             bool
	}{
		"measured":            {whole, design, "", false},
		"up to 256 MiB":       {logs(4, 4, 256<<20), design, "", false},
		"without peer access": {whole, throughHost, "", false},
		"other ports":         {whole, design, edited("25", "50"), false},
		"only latencies":      {logs(4, 4, 64<<10), design, "", true},
		"half of the GPUs":    {logs(2, 4, 4<<30), design, "", true},
		"not with its NIC":    {logs(4, 1, 4<<30), design, "", true},
		"more GPUs":           {whole, design, edited("gpus_per_node: 4", "gpus_per_node: 8"), true},
		"other GPUs":          {whole, design, edited("L40S", "RTX 4090"), true},
		"other slots":         {whole, design, edited("16", "32"), true},
		"another path":        {whole, design, throughHost, true},
	} {
		f := mustFitNCCL(t, c.like, mustRead(t, c.measured))
		if c.whatIf != "" {
			f = f.appliedTo(*mustRead(t, c.whatIf), mustRead(t, c.measured))
		}
		if p := f.mustPredict(t, schedule.AllReduce, 4<<30, 32); (p.High > 3*p.Seconds) != c.wide {
			t.Errorf("%s: %.3g s, up to %.3g s; expected a wide range: %t", name, p.Seconds, p.High, c.wide)
		}
	}
}
