package e2e

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/bench"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/store"
)

// TestAutoBesideAll compares auto's choice with the best algorithm, for each operation and size (make bench-auto).
// It is a benchmark without a bound, because the gap depends on the machine's load.
func TestAutoBesideAll(t *testing.T) {
	launches := os.Getenv("BUSBW_AUTO")
	if launches == "" {
		t.Skip("a benchmark of minutes: make bench-auto")
	}
	ops := os.Getenv("BUSBW_AUTO_OPS")
	if ops == "" {
		ops = "all_reduce,all_gather,reduce_scatter,broadcast,reduce,alltoall"
	}
	flags := func(ops, sizes, file string) []string {
		return []string{"run", "--op", ops, "--algo", "auto," + strings.Join(bench.Algorithms(), ","), "--scope", "global",
			"--launches", launches, "--sizes", sizes, "--time", "10ms", "-c", "0", "--output", file}
	}
	for _, local := range []string{"1x2", "1x4", "2x1", "2x2", "4x1"} {
		t.Run("local "+local, func(t *testing.T) {
			cmd, _, _ := clitest.Command(t, append(flags(ops, "8,4K,64K,1M,8M", "r.jsonl"), "--local", local)...)
			showAuto(t, cmd)
		})
	}
	t.Run("namespaces", func(t *testing.T) {
		const links = 4
		f := newFabric(t, make([]string, 4))
		f.rails(t, links, "200mbit")
		cmd, _, _ := clitest.Command(t, slices.Concat(flags(ops, "8,64K,2M", "r.jsonl"), []string{"-n", "5", "-w", "1"}, f.workers(t, links))...)
		cmd.Env = append(os.Environ(), "NCCL_SOCKET_IFNAME=rail", "NCCL_IB_DISABLE=1")
		f.inside(t, cmd, f.nodes-1)
		showAuto(t, cmd)
	})
	t.Run("laboratory", func(t *testing.T) { // emulation is slow: two operations
		boot, err := filepath.Abs("../../../rdma/lab/run.sh")
		if err != nil {
			t.Fatal(err)
		}
		line := "./busbw " + strings.Join(flags("all_reduce,broadcast", "8,16K,512K", "/out/r.jsonl"), " ") + " --local 2x1 --no-rotate -n 10 -w 2"
		cmd := exec.Command(boot, "1", filepath.Dir(clitest.Binary()), line)
		cmd.Dir = t.TempDir()
		cmd.Env = append(os.Environ(), "OUT="+cmd.Dir, "TIMEOUT=600", "MEM=2048")
		showAuto(t, cmd)
	})
}

// showAuto runs a command that writes r.jsonl, and logs the comparison.
func showAuto(t *testing.T, cmd *exec.Cmd) {
	t.Helper()
	cmd.Stdout, cmd.Stderr = nil, nil
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	results, _, err := store.ReadFile(filepath.Join(cmd.Dir, "r.jsonl"))
	if err != nil {
		t.Fatal(err)
	}
	near, all := 0, compareAuto(results)
	for _, row := range all {
		t.Log(row.text)
		near += bit(row.ratio <= 1.1)
	}
	t.Logf("over %s auto is within 10 %% of the best in %d of %d", results[0].Link, near, len(all))
}

type autoRow struct {
	ratio float64
	text  string
}

// compareAuto compares auto's choice with the best algorithm, pooling samples of the same algorithm. With two ranks
// most algorithms have the same schedule, and the best of equals is only lucky. So the best is picked in half of
// the launches and compared in the other half, both ways.
func compareAuto(results []record.Result) (rows []autoRow) {
	type size struct {
		op    string
		bytes int64
	}
	type half map[string][]float64 // medians of its launches, s, by algorithm
	var order []size
	seconds, chosen := map[size][2]half{}, map[size]string{}
	for _, r := range results {
		k := size{r.Op, r.Bytes}
		if seconds[k][0] == nil {
			seconds[k], order = [2]half{{}, {}}, append(order, k)
		}
		h := seconds[k][r.Launch%2]
		h[r.Algorithm] = append(h[r.Algorithm], stats.Median(r.Seconds))
		if r.Auto {
			chosen[k] = r.Algorithm
		}
	}
	for _, k := range order {
		auto, ratio := chosen[k], 1.0
		var best []string
		for i, h := range seconds[k] {
			best = append(best, slices.MinFunc(slices.Sorted(maps.Keys(h)), func(a, b string) int { return cmp.Compare(stats.Median(h[a]), stats.Median(h[b])) }))
			other := seconds[k][1-i]
			ratio *= math.Sqrt(stats.Median(other[auto]) / stats.Median(other[best[i]]))
		}
		both := func(name string) string {
			return textfmt.Time(stats.Median(slices.Concat(seconds[k][0][name], seconds[k][1][name])))
		}
		slices.Sort(best)
		text := ""
		for _, b := range slices.Compact(best) {
			text += fmt.Sprintf("  %-12s %10s", b, both(b))
		}
		rows = append(rows, autoRow{ratio, fmt.Sprintf("%-15s %9s  ×%.2f  auto: %-12s %10s  best:%s", k.op, textfmt.Size(k.bytes), ratio, auto, both(auto), text)})
	}
	return rows
}
