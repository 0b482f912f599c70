package nodetest

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// curves are the modelled results of one operation: by requested algorithm, then by size.
type curves map[string]map[int64]record.Result

func (all curves) seconds(algorithm string, bytes int64) float64 {
	if r, ok := all[algorithm][bytes]; ok {
		return stats.Median(r.Seconds)
	}
	return math.Inf(1)
}

// add measures the sizes from one to another, doubling them.
func (all curves) add(t *testing.T, c modelled, k collective, algorithms []string, from, to int64, iterations int) {
	t.Helper()
	args := fmt.Sprintf("run --ranks %d --scope global --op %s --algo %s -b %d -e %d -f 2 -c 0 -w 1 -n %d --format json",
		k.ranks, k.op, strings.Join(algorithms, ","), from, to, iterations)
	code, out, errs := outsideWith(t, t.TempDir(), nil, append(strings.Fields(args), c.join...)...)
	if code != 0 {
		t.Fatalf("busbw %s: exit status %d\n%s", args, code, errs)
	}
	for line := range strings.Lines(out) {
		var r record.Result
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		if all[r.RequestedAlgorithm()] == nil {
			all[r.RequestedAlgorithm()] = map[int64]record.Result{}
		}
		all[r.RequestedAlgorithm()][r.Bytes] = r
	}
}

// TestBenchGPUAuto is make bench-gpu-auto. From 64 KiB to 1 GiB, auto is within 10 % of the best algorithm, and no
// size takes 5 % longer than its double, with auto or a ring or tree. The formulas of auto are fitted to this model, so the
// test is not independent.
func TestBenchGPUAuto(t *testing.T) {
	if !*benchGPU {
		t.Skip("a benchmark: make bench-gpu-auto runs it")
	}
	fmt.Println("| modelled: nodes x GPUs, operation | auto chose | worst: time of auto / best | worst: time / that of twice the size |")
	fmt.Println("|---|---|--:|--:|")
	for _, layout := range []collective{{nodes: 2, ranks: 8}, {nodes: 1, ranks: 8}, {nodes: 2, ranks: 1}, {nodes: 4, ranks: 1}} {
		for _, op := range []schedule.Op{
			schedule.AllReduce, schedule.Broadcast, schedule.AllGather, schedule.ReduceScatter, schedule.Reduce,
		} {
			layout.op = op.String()
			var misses []string
			t.Run(layout.String(), func(t *testing.T) { misses = judgeAuto(layout, measureCurves(t, layout, op)) })
			for _, miss := range misses { // outside the subtest, whose failure prints the workers' logs
				t.Errorf("%s: %s", layout, miss)
			}
		}
	}
}

const smallest, small, middle, largest = 64 << 10, 1 << 20, 32 << 20, 1 << 30

// resolution is that of the modelled times, in seconds: a rank polls its stream every 500 ns.
const resolution = 500e-9

// measureCurves measures all algorithms. The large sizes take the model long. So they leave out an algorithm that is
// behind auto, and whose time grows half as fast again.
func measureCurves(t *testing.T, k collective, op schedule.Op) curves {
	c, all := startModelled(t, k.nodes), curves{}
	algorithms := append(schedule.Algorithms(op), record.AutoAlgorithm)
	all.add(t, c, k, algorithms, smallest, small, 9) // polling makes single times vary by 1 µs
	all.add(t, c, k, algorithms, 2*small, middle, 1)
	growth := func(name string) float64 { return all.seconds(name, middle) - all.seconds(name, middle/2) }
	algorithms = slices.DeleteFunc(algorithms, func(name string) bool {
		behind := all.seconds(name, middle) > all.seconds(record.AutoAlgorithm, middle)
		return behind && growth(name) > 1.5*growth(record.AutoAlgorithm)
	})
	all.add(t, c, k, algorithms, 2*middle, largest, 1)
	for _, name := range append(schedule.Algorithms(op), record.AutoAlgorithm) {
		line := fmt.Sprintf("%-12s", name)
		for bytes := int64(smallest); bytes <= largest; bytes *= 2 {
			line += fmt.Sprintf(" %6.1f", 1e6*all.seconds(name, bytes))
		}
		t.Log(line, "µs")
	}
	return all
}

// judgeAuto prints a row of the table, and returns the goals that are missed.
func judgeAuto(k collective, all curves) (misses []string) {
	var chosen []string
	loss, dip := 1.0, 0.0
	for bytes := int64(smallest); bytes <= largest; bytes *= 2 {
		auto := all[record.AutoAlgorithm][bytes].Algorithm
		chosen = textfmt.AppendUnique(chosen, auto)
		for name := range all {
			ratio := all.seconds(record.AutoAlgorithm, bytes) / all.seconds(name, bytes)
			if loss = max(loss, ratio); ratio > 1.1 {
				misses = append(misses, fmt.Sprintf("%s: auto (%s) takes %.2f times as long as %s", textfmt.Size(bytes), auto, ratio, name))
			}
			if _, ok := all[name][2*bytes]; !ok || !slices.Contains([]string{record.AutoAlgorithm, "ring", "chain", "tree"}, name) {
				continue
			}
			ratio = all.seconds(name, bytes) / all.seconds(name, 2*bytes)
			if dip = max(dip, ratio); all.seconds(name, bytes)-resolution > 1.05*all.seconds(name, 2*bytes) {
				misses = append(misses, fmt.Sprintf("%s of %s takes %.2f times as long as twice the size", name, textfmt.Size(bytes),
					ratio))
			}
		}
	}
	fmt.Printf("| %s | %s | %.2f | %.2f |\n", k, strings.Join(chosen, ", "), loss, dip)
	return misses
}
