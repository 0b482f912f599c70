package nodetest

import (
	"encoding/json"
	"strings"
	"testing"

	"busbw/reports/record"
)

// Transfers of several pieces between two HGX H100 nodes pass validation, with GPUDirect on both nodes or on one.
// The result records the path.
func TestDataBetweenGPUNodes(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		second GPUDirect // the first node uses dma-buf
		staged float64
	}{{"GPUDirect on both", PeerMemory, 0}, {"GPUDirect on one", NoGPUDirect, 1}} {
		t.Run(c.name, func(t *testing.T) {
			a, b := New(platform("hgx-h100"), 1), New(platform("hgx-h100"), 2)
			b.SetGPUDirect(c.second)
			join := start(t, a, b)
			for _, flags := range []string{
				"--op all_reduce,broadcast --algo ring,tree --scope global --sizes 9000004",
				"--op all_reduce --algo direct --scope cross --sizes 32M --ranks 1",
				"--op reduce,broadcast --scope cross --sizes 8M --ranks 1",
			} {
				args := append(strings.Fields("run --nodes 2 -n 1 -w 0 --no-rotate --format json "+flags), join...)
				code, out, errs := outside(t, t.TempDir(), args...)
				if code != 0 || out == "" {
					t.Fatalf("%s: exit status %d\n%s%s", flags, code, out, errs)
				}
				for line := range strings.Lines(out) {
					var r record.Result
					if err := json.Unmarshal([]byte(line), &r); err != nil {
						t.Fatal(err)
					}
					if r.Wrong == nil || *r.Wrong != 0 || r.Staged == nil || *r.Staged != c.staged {
						t.Errorf("%s: %s", flags, line)
					}
				}
			}
		})
	}
}

// A rank may have remote peers in one case and none in the next, or none in the first.
func TestRanksWithoutPeers(t *testing.T) {
	t.Parallel()
	p := platform("hgx-h100")
	join := startWith(t, []string{"--ranks", "3"}, New(p, 1), New(p, 2))
	for _, memory := range []string{"host", "gpu"} {
		const flags = "run --nodes 2 -n 1 -w 0 --no-rotate --scope global --op gather,alltoall,scatter --algo direct --sizes 60000 --memory "
		if code, out, errs := outside(t, t.TempDir(), append(strings.Fields(flags+memory), join...)...); code != 0 {
			t.Errorf("%s memory: exit status %d\n%s%s", memory, code, out, errs)
		}
	}
}

// Groups of different sizes get the right data over queue pairs, with iterations that are queued. DIV 5 leaves a single rank.
func TestUnequalGroupsOverQueuePairs(t *testing.T) {
	t.Parallel()
	p := platform("hgx-h100")
	join := startWith(t, []string{"--ranks", "2"}, New(p, 1), New(p, 2), New(p, 3))
	for _, c := range []struct{ memory, rule string }{{"host", "%4"}, {"gpu", "%4"}, {"gpu", "/5"}} {
		const flags = "run --nodes 3 -n 2 -w 0 -z 0 --no-rotate --scope global --op all_reduce,alltoall,gather --sizes 60000 --format json"
		args := append(strings.Fields(flags), "--memory", c.memory, "--split", c.rule)
		code, out, errs := outside(t, t.TempDir(), append(args, join...)...)
		if code != 0 || strings.Count(out, `"wrong":0`) < 3 || !strings.Contains(out, `"verbs":{`) {
			t.Errorf("%+v: exit status %d\n%s%s", c, code, out, errs)
		}
	}
}

// The limit of an intra run is the interconnect of the machine's GPUs.
func TestLimit(t *testing.T) {
	t.Parallel()
	for _, p := range Platforms() {
		t.Run(p.Name, func(t *testing.T) {
			code, out, errs := run(t, New(p, 1), "run", "--local", "1x2", "--op", "all_reduce", "--sizes", "64K", "--time", "2ms", "--format", "json", "--output", "out.jsonl")
			if code != 0 {
				t.Fatalf("exit %d\n%s%s", code, out, errs)
			}
			if out == "" {
				t.Error("no result")
			}
			for line := range strings.Lines(out) {
				var r record.Result
				if err := json.Unmarshal([]byte(line), &r); err != nil {
					t.Fatalf("%v\n%s", err, line)
				}
				if r.Limit == nil || r.Limit.Name != p.Limit {
					t.Errorf("%s %s: limit %+v, want %s", r.Op, r.Scope, r.Limit, p.Limit)
				}
			}
		})
	}
}

// A rank with four ports passes validation between GPUs, with GPUDirect and through host memory.
func TestPortsOfOneRank(t *testing.T) {
	t.Parallel()
	p := platform("hgx-h100")
	a, b := New(p, 1), New(p, 2)
	a.SetGPUDirect(PeerMemory)
	b.SetGPUDirect(PeerMemory)
	join := start(t, a, b)
	for level, direct := range map[string]string{"SYS": "peer memory", "LOC": "off"} {
		code, out, errs := outsideWith(t, t.TempDir(), []string{"NCCL_NET_GDR_LEVEL=" + level}, append([]string{"run", "--nodes", "2", "--ranks", "1",
			"--rails", "mlx5_0+mlx5_1+mlx5_2+mlx5_3", "--op", "all_reduce", "--scope", "global", "--sizes", "1000004",
			"-n", "2", "-w", "0", "--no-rotate", "--format", "json"}, join...)...)
		var r record.Result
		if err := json.Unmarshal([]byte(out), &r); err != nil || code != 0 {
			t.Fatalf("exit %d, %v\n%s%s", code, err, out, errs)
		}
		if r.Wrong == nil || *r.Wrong != 0 || strings.Count(r.Verbs.Rails[1], "mlx5") != 4 || r.Effective["gpu direct rdma"] != direct {
			t.Errorf("%s: %s", level, out)
		}
	}
}

// The default cases free buffers whose addresses the next case gets.
func TestBuffersOfEarlierCases(t *testing.T) {
	t.Parallel()
	p := platform("hgx-h100")
	args := append(strings.Fields("run --nodes 2 --ranks 1 --sizes 8,4K,256K -n 1 -w 0"), start(t, New(p, 1), New(p, 2))...)
	if code, out, errs := outside(t, t.TempDir(), args...); code != 0 {
		t.Errorf("exit status %d\n%s%s", code, out, errs)
	}
}
