package verdict

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/profile"
	"busbw/reports/conclusion"
	"busbw/reports/record"
)

const modelH100, modelA100, modelH20 = "NVIDIA H100 80GB HBM3", "NVIDIA A100-SXM4-40GB", "NVIDIA H20"

// loggedAt returns a test of 8 GiB with so many GPUs on each host.
func loggedAt(gbps float64, op schedule.Op, model string, gpus int, hosts ...string) record.Result {
	r := record.Result{Run: op.String() + hosts[0], Op: op.String(), Source: record.ImportedSource + "nccl-tests", Engine: record.NCCLEngine,
		Memory: "cuda", Scope: record.GlobalScope, Ranks: gpus * len(hosts), Nodes: len(hosts), Groups: 1, Hosts: hosts, Bytes: 8 << 30,
		Config: map[string]string{record.ImportedGPU: model}, Effective: map[string]string{}}
	if len(hosts) == 1 {
		r.Scope = record.IntraScope
	} else if gpus == 1 {
		r.Scope = record.CrossScope
	}
	factor, _ := op.BusFactor(r.Ranks)
	r.Seconds = []float64{factor * float64(r.Bytes) / gbps / 1e9}
	return r
}

func byYardsticks(t *testing.T, p *profile.Profile, results ...record.Result) conclusion.Conclusion {
	t.Helper()
	c := conclusion.Conclusion{Verdict: record.Pass}
	setStatedLineRates(p, results)
	if addYardsticks(&c, results, byProfile(p, results)); !c.OK() {
		t.Error("a yardstick has changed the status")
	}
	return c
}

func TestTheRateOfRingsNeedsAReason(t *testing.T) {
	type result = record.Result
	for name, c := range map[string]struct {
		change func(*result)
		next   string
	}{
		"no reason":     {func(*result) {}, profile.NVLSRemedy},
		"a setting":     {func(r *result) { r.Config["NCCL_NVLS_ENABLE"] = "0" }, ""},
		"a product":     {func(r *result) { r.Redop = "prod" }, ""},
		"NCCL 2.16":     {func(r *result) { r.Config["nccl_version"] = "2.16.5" }, ""},
		"NCCL 2.17":     {func(r *result) { r.Config["nccl_version"] = "2.17.1" }, profile.NVLSRemedy},
		"NCCL's choice": {func(r *result) { r.Effective[record.NCCLAlgorithm] = "Ring" }, nextWithoutNVLS},
		"NVLS ran":      {func(r *result) { r.Effective[record.NCCLRanNVLS] = "ran" }, nextCheckOfNode},
	} {
		for gbps, want := range map[float64]string{480: "", 361: c.next, 344: nextCheckOfNode} {
			r := loggedAt(gbps, schedule.AllReduce, modelH100, 8, "a")
			c.change(&r)
			if got := byYardsticks(t, nil, r).Next; got != want {
				t.Errorf("%s at %g GB/s: next is %q, expected %q", name, gbps, got, want)
			}
		}
	}
}

func TestARunAtTheRateOfRingsGetsTheRemedy(t *testing.T) {
	p, err := profile.Builtin("hgx-h100-ndr")
	if err != nil {
		t.Fatal(err)
	}
	for verb, want := range map[string]string{record.RunVerb: profile.NVLSRemedy, record.SweepVerb: ""} {
		r := loggedAt(361, schedule.AllReduce, modelH100, 8, "a")
		r.Source, r.Verb = "busbw", verb
		if got := byYardsticks(t, p, r).Next; got != want {
			t.Errorf("%s: next is %q, expected %q", verb, got, want)
		}
	}
	slow := loggedAt(300, schedule.AllReduce, modelH100, 8, "a")
	slow.Source, slow.Verb = "busbw", record.RunVerb
	if c := byYardsticks(t, nil, slow); c.Step().Kind != conclusion.StepSlowNode || c.Next != conclusion.NextCheck {
		t.Errorf("below the rate of rings, the step is %+v", c.Step())
	}
}

func TestFourGPUsMayLackASwitch(t *testing.T) {
	hgx, err := profile.Builtin("hgx-a100-hdr")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		profile *profile.Profile
		op      schedule.Op
		model   string
		gpus    int
		gbps    float64
		isSlow  bool
	}{
		{nil, schedule.SendRecv, modelA100, 4, 83, false},
		{nil, schedule.SendRecv, modelA100, 4, 25, true},
		{nil, schedule.SendRecv, modelA100, 5, 83, true},
		{hgx, schedule.SendRecv, modelA100, 4, 83, true},
		{nil, schedule.AllReduce, modelA100, 2, 75, false},
		{nil, schedule.AllReduce, modelA100, 4, 150, true},
		{nil, schedule.AllReduce, modelH100, 2, 115, false},
		{nil, schedule.AllReduce, "NVIDIA B200", 2, 230, true},
	} {
		if got := byYardsticks(t, c.profile, loggedAt(c.gbps, c.op, c.model, c.gpus, "a")); got.Slow != c.isSlow {
			t.Errorf("%s on %d × %s at %g GB/s: slow is %t: %s", c.op, c.gpus, c.model, c.gbps, got.Slow, got.Expected)
		}
	}
}

func TestANodeBelowItsPeersIsNamed(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	for range 8 {
		nodes, model := 3+rng.IntN(8), []string{modelH100, modelH20}[rng.IntN(2)]
		odd := rng.IntN(nodes)
		for share, isSlow := range map[float64]bool{0.91: false, 0.89: true, 0.75: true} {
			var results []record.Result
			for n := range nodes {
				results = append(results, loggedAt(481+rng.Float64(), schedule.AllReduce, model, 8, fmt.Sprint("gpu", n)))
			}
			results[odd].Seconds[0] /= share
			c := byYardsticks(t, nil, results...)
			if strings.Contains(c.Expected, fmt.Sprint("gpu", odd)) != isSlow || (c.Next != "") != isSlow {
				t.Errorf("%s, node %d of %d at %g: %q, next %q", model, odd, nodes, share, c.Expected, c.Next)
			}
		}
	}
}
