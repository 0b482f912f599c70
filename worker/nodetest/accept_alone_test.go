package nodetest

import (
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"busbw/coordinator/accept"
)

// On a GPU node, a profile without --join tests that node, with one rank for each GPU.
func TestProfileTestsThisNode(t *testing.T) {
	m := New(platform("hgx-h100"), 1)
	dir := install(t, m)
	writeProfile(t, dir, "hgx-h100-ndr", testLimits)
	code, out, errs := runIn(t, dir, m, strings.Fields("accept --profile ./own.yaml --time 2ms --bytes 64K --watch 0 --output out")...)
	passing, _ := os.ReadFile(filepath.Join(dir, "out", "passing_nodes.txt"))
	names := strings.Fields(string(passing))
	if code != 0 || len(names) != 1 || names[0] == "local0" || !strings.Contains(errs, "1 worker with 8 ranks") {
		t.Errorf("exit %d, passing %q\n%s%s", code, names, errs, out)
	}
	if !strings.Contains(strings.Join(strings.Fields(out), " "), accept.AloneText) {
		t.Errorf("the verdict does not say what one node leaves open:\n%s", out)
	}
	// A wrong profile fails the check, but drains no node.
	for _, c := range []struct {
		profile, status string
		code            int
	}{{"hgx-h100-ndr", "passed ", 0}, {"hgx-b300", "unverified ", 3}, {"hgx-h100-roce", "unverified ", 3}} {
		code, out, errs := runIn(t, dir, m, "check", "--watch", "0", "--format", "status", "--profile", c.profile)
		if code != c.code || !strings.HasPrefix(out, c.status) {
			t.Errorf("check --profile %s: exit %d\n%s%s", c.profile, code, errs, out)
		}
	}
}

// One machine is judged by the rates that its hardware reports. If it cannot pass as it is, no command is suggested.
func TestOneMachineGetsAVerdict(t *testing.T) {
	for _, c := range []struct {
		name, platform string
		cuda, nvml     []string
		status         string
		hasRetest      bool
	}{
		{name: "healthy", platform: "laptop", cuda: []string{"FAKECUDA_GBPS=16"}, status: "passed"}, // PCIe 4 x16 has 31.5 GB/s
		{name: "idle link", platform: "laptop", cuda: []string{"FAKECUDA_GBPS=15"}, nvml: []string{"pcie_gen=1"},
			status: "unverified", hasRetest: true},
		{name: "slow memory", platform: "laptop", cuda: []string{"FAKECUDA_MEMORY_GBPS=110"}, status: "unverified", hasRetest: true},
		{name: "one slow GPU of two", platform: "workstation", cuda: []string{"FAKECUDA_GBPS=26", "FAKECUDA_SLOW_SOURCE=1"},
			status: "failed", hasRetest: true},
		{name: "guest with half of the lanes", platform: "wsl", cuda: []string{"FAKECUDA_GBPS=13"}, nvml: []string{"pcie_width=8"},
			status: "passed"},
		{name: "slow guest", platform: "wsl", cuda: []string{"FAKECUDA_GBPS=13"}, status: "unverified", hasRetest: true},
		{name: "virtual GPU", platform: "wsl", nvml: []string{"virtualization=2"}, status: "unverified"},
		{name: "MIG", platform: "laptop", nvml: []string{"mig=1"}, status: "unverified"},
		{name: "unified memory", platform: "laptop", cuda: []string{"FAKECUDA_INTEGRATED=1"}, status: "unverified"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := smallMachine(c.platform, 1, c.cuda...)
			m.NVML = append(m.NVML, c.nvml...)
			u, code := newUser(t, m), 3
			if c.status == "passed" {
				code = 0
			}
			out := u.enter("busbw accept --time 1us --watch 0 --output out", code)
			status, _ := os.ReadFile(filepath.Join(u.dir, "out", "node_status.txt"))
			if !strings.HasPrefix(string(status), c.status+" ") || strings.Contains(out, "busbw accept --") != c.hasRetest {
				t.Errorf("%s, expected %s; a re-test: %t", status, c.status, c.hasRetest)
			}
		})
	}
}

// A slot that gives a card a quarter of its rate or less leaves one machine unverified, until a profile says that it is intended.
func TestSlowSlotOfOneMachine(t *testing.T) {
	for _, c := range []struct {
		name, speed, lanes string
		gbps               int // of the copies
		isSlow             bool
	}{
		{"an older board", "8.0", "16", 13, false},
		{"half of the lanes", "16.0", "8", 13, false},
		{"a quarter of the lanes", "16.0", "4", 6, true},
		{"behind an older chipset", "8.0", "4", 3, true},
		{"made up by a hypervisor", "8.0", "4", 26, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			m := smallMachine("laptop", 1, fmt.Sprint("FAKECUDA_GBPS=", c.gbps))
			card := m.PCI(m.gpus[0])
			link := map[string]string{"current_link_speed": c.speed + " GT/s PCIe", "current_link_width": c.lanes}
			m.putAll(card, link)
			link["max_link_speed"], link["max_link_width"] = link["current_link_speed"], c.lanes
			m.putAll(path.Dir(card), link)
			u, line := newUser(t, m), "busbw accept --time 1us --watch 0"
			if !c.isSlow {
				u.enter(line, 0)
				return
			}
			out := oneLine(u.enter(line+" --output out", 3))
			status, _ := os.ReadFile(filepath.Join(u.dir, "out", "node_status.txt"))
			step := regexp.MustCompile(`write (\{.*?\}\}) to (\S+), and add (--profile \S+yaml)`).FindStringSubmatch(out)
			if !strings.HasPrefix(string(status), "unverified ") || step == nil {
				t.Fatalf("%s, with the step %q", status, step)
			}
			u.enter(fmt.Sprintf("echo '%s' > %s; %s %s", step[1], step[2], line, step[3]), 0)
		})
	}
}

func TestRunOnOneGPUWarnsOfAnotherJob(t *testing.T) {
	t.Parallel()
	m := smallMachine("laptop", 1)
	m.NVML = append(m.NVML, "pid=4711")
	expectAll(t, newUser(t, m).enter("busbw run", 0), "busbw: warning:", "in use")
}

// A plain run on one GPU shows its copies, and leads to its acceptance. Flags that name a collective still get one.
func TestOneGPUHasNoCollective(t *testing.T) {
	t.Parallel()
	u := newUser(t, smallMachine("laptop", 1, "FAKECUDA_GBPS=26", "FAKECUDA_MEMORY_GBPS=200"))
	out := u.enter("busbw run -e 64K", 0)
	expectAll(t, oneLine(out), "26.00 GB/s 83 %", "200.0 GB/s 78 %")
	if next := nextCommand(out); next != "busbw accept" {
		t.Errorf("next is %q", next)
	}
	u.enter("busbw sweep --env NCCL_PROTO=LL,Simple", 1)
	expectAll(t, u.enter("busbw sweep", 1), "at least two GPUs")
	u.enter("busbw accept --min 1", 2)
	expectAll(t, u.enter("busbw run --op broadcast --sizes 8 -n 1 -w 0", 0), "2 workers with 2 ranks")
}

// The only node of a Slurm step or of torchrun is accepted like any single machine.
func TestOnlyTaskAcceptsItsMachine(t *testing.T) {
	t.Parallel()
	u := newUser(t, smallMachine("laptop", 1, "FAKECUDA_GBPS=16"))
	const task = "SLURM_STEP_ID=0 SLURM_PROCID=0 SLURM_STEP_NUM_TASKS=1 SLURM_STEP_NUM_NODES=1 SLURM_STEP_NODELIST=gpu7 "
	expectAll(t, u.enter(task+"busbw accept --time 1us --watch 0 --output out", 0), "1 worker with 1 rank")
	if status, _ := os.ReadFile(filepath.Join(u.dir, "out", "node_status.txt")); string(status) != "passed gpu7\n" {
		t.Errorf("the status is %q", status)
	}
	u.enter(task+"busbw accept --min 1", 2)
	u.enter(task+"busbw sweep --env NCCL_PROTO=LL,Simple", 1)
	out := oneLine(u.enter(task+"busbw run -e 64K", 0)) // the user types the next command on a login node
	expectAll(t, out, "16.00 GB/s", "srun --nodelist=gpu7", "--propagate=NONE busbw accept")
}
