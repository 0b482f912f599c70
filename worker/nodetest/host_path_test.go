package nodetest

import (
	"math"
	"strings"
	"testing"

	"busbw/reports/record"
)

// The ports of a GB300 tray have 800 Gb/s, of which 447 reach host memory.
func TestLineRateInHostMemory(t *testing.T) {
	t.Parallel()
	d := described(t, "nvidia-gb300-ib")
	join := startWith(t, []string{"--ranks", "1"}, d.machine(1), d.machine(2))
	tested := map[string]bool{}
	for _, command := range []string{
		"pairs --memory host -b 8K --time 1ms --long-rounds 1",
		"pairs -b 8K --time 1ms --long-rounds 1",
		"link --test write_bw --bytes 8K -D 2ms",
	} {
		dir := t.TempDir()
		measure(t, dir, command, join)
		for _, r := range (user{T: t, dir: dir}).results("out.jsonl") {
			if r.Limit == nil || r.Link != record.LinkVerbs {
				continue
			}
			tested[r.Scope+" "+r.Memory] = true
			want := 447.0
			if r.InGPU() {
				want = 8 * r.Limit.GBps
			}
			if got := 8 * r.LineRate().GBps; math.Abs(got-want) > 0.5 || 8*r.Limit.GBps < 790 {
				t.Errorf("%s: %s in %s memory has a line rate of %g Gb/s, want %g; limit %+v", command, r.Op, r.Memory, got, want, r.Limit)
			}
		}
	}
	if len(tested) != 5 {
		t.Errorf("tested %v, want loopbacks and pairs in both memories, and link", tested)
	}
}

func TestTopoNamesBothNICsIfDataDirectIsUnknown(t *testing.T) {
	t.Parallel()
	m := described(t, "nvidia-gb300-ib").machine(1)
	dir := install(t, m)
	if _, out, errs := runIn(t, dir, m, "topo", "--root", dir); strings.Count(out, "mlx5_0 or mlx5_1 (NODE)") != 2 {
		t.Errorf("a copy of the files:\n%s%s", out, errs)
	}
	m.Put("etc/nccl.conf", "NCCL_IB_DATA_DIRECT=0")
	if _, out, errs := run(t, m, "topo"); strings.Contains(out, " or mlx5_") || strings.Contains(out, "data-direct") {
		t.Errorf("without data-direct:\n%s%s", out, errs)
	}
}
