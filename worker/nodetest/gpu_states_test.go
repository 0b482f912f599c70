package nodetest

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/record"
)

const (
	oneCase     = "busbw run --op all_reduce --sizes 1K -n 2 -w 0 "
	checkStatus = "busbw check --watch 0 --format status"
)

func TestGPUsWithoutCUDA(t *testing.T) {
	t.Parallel()
	u := newUser(t, smallMachine("wsl", 1, "FAKECUDA_FAIL=cuInit:1:999")) // not even its bus shows the GPU
	expectAll(t, u.enter(checkStatus, 1), "unverified ", "999", "nvidia-uvm")
	expectAll(t, u.enter(oneCase+"-g 2", 1), "999", "--memory host")
	u.enter(oneCase+"-g 2 --memory host --output host.jsonl", 0)
	u.enter(oneCase+"-g 2 --memory host --resume host.jsonl", 0)
	_, unjudged, _ := strings.Cut(u.enter(oneCase+"--local 1x1", 0), "\nnot judged")
	expectAll(t, unjudged, "999")
	expectAll(t, oneLine(u.enter(shortened("busbw accept"), 3)), "the node could not be verified", "nvidia-uvm")
}

// The Slurm health script drains a node whose status is failed.
func TestGPUsFailANodeOnlyByTheirOwnFault(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		failure, status string
		exit            int
	}{
		{"cuInit:1:34", "unverified ", 3},                   // a stub library
		{"cuInit:1:100", "passed ", 0},                      // all are hidden
		{"cuDevicePrimaryCtxRetain:1:46", "unverified ", 3}, // a job has it exclusively
		{"cuMemAlloc_v2:1:2", "unverified ", 3},             // a job has its memory
		{"cuMemAlloc_v2:1:214", "failed ", 3},               // an ECC error
	} {
		out := newUser(t, smallMachine("lab-server", 1, "FAKECUDA_FAIL="+c.failure)).enter(checkStatus, c.exit)
		if !strings.HasPrefix(out, c.status) {
			t.Errorf("%s: %s", c.failure, out)
		}
	}
	m := smallMachine("lab-server", 1, "FAKECUDA_FAIL=cuInit:1:999")
	m.NVML = append(m.NVML, "1.ecc_uncorrected=2")
	expectAll(t, newUser(t, m).enter(checkStatus, 3), "failed - GPU 1")
}

func TestGPUsThatAreTooOldRunNCCL(t *testing.T) {
	t.Parallel()
	u := newUser(t, smallMachine("workstation", 1, "FAKECUDA_CC=60"))
	expectAll(t, u.enter(checkStatus, 0), "passed ")
	for line, status := range map[string]int{"busbw run --local 1x1": 0, "busbw run -g 2": 1, "busbw selftest": 0} {
		expectAll(t, oneLine(u.enter(shortened(line), status)), "use --engine nccl")
	}
	out := oneLine(u.enter(shortened("busbw accept"), 3))
	expectAll(t, out, "use --engine nccl")
	expectAll(t, out[strings.LastIndex(out, "busbw accept"):], " --engine nccl") // the re-test
	u.enter(oneCase+"-g 2 --engine nccl", 0)
	u.enter(shortened(u.acceptAlone()+" --engine nccl"), 0)
	newUser(t, smallMachine("workstation", 1, "FAKECUDA_CC=60", "FAKENCCL_WRONG=all_reduce")).enter(oneCase+"--engine nccl", 3)
}

func TestGPUsGetOneRankEach(t *testing.T) {
	t.Parallel()
	users := map[int]user{}
	for _, gpus := range []int{2, 3} {
		m := New(desktop("desktop", "", gpus), 1)
		m.CUDA = append([]string{"FAKECUDA_MEM=64"}, m.CUDA...)
		users[gpus] = newUser(t, m)
	}
	for i, c := range []struct {
		gpus         int
		flags        string
		nodes, ranks int
		shared       bool
	}{
		{2, "", 1, 2, false},
		{2, "--local 2x2", 2, 4, true},
		{3, "--scope intra", 1, 3, false},
		{3, "--scope cross", 3, 3, false},
		{3, "--scope intra,cross", 2, 4, true},
		{2, "--scope global --op broadcast -r 3", 2, 4, true},
		{2, "--memory host", 2, 4, false},
	} {
		u, file := users[c.gpus], fmt.Sprint(i, ".jsonl")
		said := strings.Contains(oneLine(u.enter(oneCase+c.flags+" --output "+file, 0)), "ranks shared")
		r := u.results(file)[0]
		_, shared := r.Gaps[record.GapSharedGPUs]
		if r.Nodes != c.nodes || r.TotalRanks() != c.ranks || shared != c.shared || said != c.shared {
			t.Errorf("%+v: %d nodes, %d ranks, gaps %v", c, r.Nodes, r.TotalRanks(), r.Gaps)
		}
	}
	users[2].enter(oneCase+"--resume 0.jsonl", 0)
}

func TestGPUsOfOtherJobs(t *testing.T) {
	t.Parallel()
	for busy, status := range []int{3, 0} {
		m := smallMachine("workstation", 1, "FAKECUDA_DEVICES=1")
		m.NVML = append(m.NVML, fmt.Sprint(busy, ".pid=4242"))
		u := newUser(t, m)
		u.enter(shortened("CUDA_VISIBLE_DEVICES=0 "+u.acceptAlone()), status)
	}
	if out := newUser(t, smallMachine("container", 1)).enter(shortened("busbw selftest"), 0); strings.Contains(out, "PCI bus") {
		t.Error("the selftest misses the GPUs of other containers")
	}
}

func TestGPUsBesideBuiltInGraphics(t *testing.T) {
	t.Parallel()
	m := smallMachine("laptop", 1)
	const at = "sys/devices/pci0000:70/0000:70:00.0"
	m.addFunction(at, 0x1002, 0x13c0, 0x030000, 0, 4, 16)
	m.Put(at+"/current_link_width", "1")
	m.Put("sys/class/kfd/kfd/topology/nodes/1/properties", "simd_count 4\ngfx_target_version 100306\nlocation_id 28672\ndomain 0")
	out := newUser(t, m).enter("busbw check --watch 0 --all --profile auto", 0)
	if strings.Contains(out, "AMD GPU") || strings.Contains(out, "70:00.0") {
		t.Error("the built-in graphics was judged")
	}
}

func TestGPUsNeedNVLinkUnlessAloneInAGuest(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		guest              bool
		hidden, down, exit int
	}{
		"alone":            {true, 0, 18, 0},
		"some links":       {true, 0, 2, 3},
		"a peer is hidden": {true, 1, 18, 3},
		"bare metal":       {false, 0, 18, 3},
	} {
		t.Run(name, func(t *testing.T) {
			if c.exit != 0 { // the check waits ten seconds for the links
				requireAllPlatforms(t)
			}
			t.Parallel()
			p := desktop("module", "", 1+c.hidden)
			p.GPU, p.Guest, p.Hidden = platform("hgx-h100").GPU, c.guest, []string{"21:00.0"}
			m := New(p, 1)
			var down []string
			for link := range c.down {
				down = append(down, fmt.Sprint("0:", link))
			}
			m.NVML = append(m.NVML, "FAKE_DOWN="+strings.Join(down, ","))
			out := newUser(t, m).enter("busbw check --watch 0 --all && busbw topo && "+checkStatus+" --profile auto", c.exit)
			expectAll(t, out, "gpu-nvlink")
		})
	}
}

func TestNCCLHasItsStackUnderAnUnlimitedLimit(t *testing.T) {
	t.Parallel()
	for kib, status := range map[int]int{8 << 10: 0, 1 << 20: 1} {
		u := newUser(t, smallMachine("workstation", 1, fmt.Sprint("FAKENCCL_STACK=", kib)))
		u.enter("ulimit -s unlimited && "+oneCase+"-g 2 --engine nccl", status)
	}
}

func TestGPUThatCUDALeavesOut(t *testing.T) {
	t.Parallel()
	u := newUser(t, smallMachine("workstation", 1, "FAKECUDA_DEVICES=1"))
	expectAll(t, u.enter(checkStatus, 1), "unverified ")
	expectAll(t, u.enter(oneCase+"-g 2", 1), "CUDA leaves out 1")
	expectAll(t, oneLine(u.enter(shortened("busbw accept"), 3)), "could not be verified", "CUDA does not list it")
}
