package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// runCheck runs busbw check --from on a text, or on a directory if there are several files. It reports whether that fails.
func runCheck(t *testing.T, files map[string]string, flags ...string) (out, errs string, failed bool) {
	t.Helper()
	from := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(from, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	var stdout, stderr bytes.Buffer
	cmd := checkCommand()
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.SetArgs(append([]string{"--from", from}, flags...))
	cmd.SetOut(&stdout)
	cmd.SetErr(&stderr)
	err := cmd.Execute()
	if err != nil && !errors.Is(err, errFound) && !isConcluded(err) {
		t.Fatalf("%v: %v", files, err)
	}
	if strings.Contains("\n"+stdout.String(), "\nunverified ") && err == nil {
		t.Errorf("%v: exit status 0 with an unverified node:\n%s", files, &stdout)
	}
	return stdout.String(), stderr.String(), errors.Is(err, errFound)
}

// statusesOf returns "STATUS NAME" for each node, in order of the names.
func statusesOf(t *testing.T, files map[string]string, flags ...string) (statuses string, failed bool) {
	t.Helper()
	out, _, failed := runCheck(t, files, append(flags, "--format", "status")...)
	var all []string
	for line := range strings.Lines(out) {
		all = append(all, strings.Join(strings.Fields(line)[:2], " "))
	}
	slices.SortFunc(all, func(a, b string) int { return strings.Compare(strings.Fields(a)[1], strings.Fields(b)[1]) })
	return strings.Join(all, "; "), failed
}

// jobLines returns lines of NCCL. Each begins with the number of its host and W or I; any other is kept as it is.
func jobLines(lines ...string) (text string) {
	for _, l := range lines {
		if level := map[byte]string{'W': "a.cc:1 NCCL WARN", 'I': "NCCL INFO"}[l[1]]; level != "" {
			l = "gpu0" + l[:1] + ":7:8 [0] " + level + l[2:]
		}
		text += l + "\n"
	}
	return text
}

const initComplete = "I comm 0x1 rank 0 nranks 2 - Init COMPLETE"

// Wherever the log of a healthy job ends, exactly the nodes that got through the initialization pass, and nothing fails.
func TestCutLogPassesOnlyWithEvidence(t *testing.T) {
	steps := []string{
		"I Bootstrap: Using eth0:10.0.0.1<0>", "I NET/Socket : Using [0]eth0:10.0.0.1<0> [1]docker0:172.17.0.1<0>",
		"I NET/Socket : GPU Direct RDMA Disabled for HCA 0 'eth0'", "W Call to ibv_query_port_speed failed",
		"I Channel 00/0 : 0[0] -> 1[0] [send] via NET/IB/0/GDRDMA",
	}
	for seed := range uint64(6) {
		rng := rand.New(rand.NewPCG(seed, 0))
		own := slices.Concat(steps, []string{[]string{initComplete, "I Connected all rings"}[seed%2], "I Launch mode Parallel"})
		lines := []string{"1I NCCL version 2.27.5", "2I NCCL version 2.27.5"}
		for done := [2]int{}; done[0]+done[1] < 2*len(own); {
			host := rng.IntN(2)
			if done[host] == len(own) {
				continue
			}
			lines = append(lines, fmt.Sprint(host+1, own[done[host]]))
			done[host]++
			status := func(host int) string {
				return map[bool]string{true: "passed", false: "unverified"}[done[host] > len(steps)]
			}
			log := jobLines(lines...)
			got, failed := statusesOf(t, map[string]string{"job.log": log})
			if want := status(0) + " gpu01; " + status(1) + " gpu02"; got != want || failed {
				t.Errorf("got %q, failed %t, want %q for\n%s", got, failed, want, log)
			}
			if _, table := checkLog(t, log); !strings.Contains(table, "not judged") ||
				strings.Contains(table, "ready for tests") == strings.Contains(got, "unverified") {
				t.Errorf("%s gives\n%s", log, table)
			}
			got, failed = statusesOf(t, map[string]string{"job.log": log + logCancelled + "TIME LIMIT ***\n"})
			if strings.Contains(got, "passed") || failed {
				t.Errorf("after a cancellation, got %q, failed %t for\n%s", got, failed, log)
			}
		}
	}
}

const initStart = "I ncclCommSplit comm 0x2 rank 0 nranks 2 cudaDev 0 nvmlDev 0 busId 18000 parent 0x1 color 1 key 0- Init START"

// The node at fault is the one that never joins, and its log looks healthy.
func TestPeersOfACommunicatorThatNeverCompleted(t *testing.T) {
	const ready1, ready2, rings2 = "1" + initComplete, "2" + initComplete, "2I Connected all rings"
	for want, lines := range map[string][]string{
		"unverified gpu01; unverified gpu02": {ready1, ready2, rings2, "1" + initStart},
		"unverified gpu01; passed gpu02":     {ready1, ready2, "2I comm 0x1 - Destroy COMPLETE", "1" + initStart},
		"passed gpu01; passed gpu02":         {ready1, ready2, "1" + initStart, ready1},
	} {
		if got, failed := statusesOf(t, map[string]string{"job.log": jobLines(lines...)}); got != want || failed {
			t.Errorf("%q: got %q, failed %t; want %q", lines, got, failed, want)
		}
	}
}

func TestStepsAfterTheInitialization(t *testing.T) {
	const (
		channel, send = "1I Channel 00/0 : 0[0] -> 1[0] [send] via NET/IB/0", "1I Channel 00/1 : 0[0] -> 1[1] via P2P/CUMEM"
		shm, rings    = "1I Channel 00 : 0[0] -> 1[1] via SHM/direct/direct", "1I Connected all rings"
		destroy       = "1I comm 0x1 rank 0 nranks 2 - Destroy COMPLETE"
		start         = "1" + initStart
	)
	for _, c := range []struct {
		lines     []string
		status    string
		namesRest bool
	}{
		{nil, "passed", true},
		{[]string{channel}, "unverified", false},
		{[]string{"1I CollNet 00/0 : 0 [receive] via COLLNET/SHARP/0/GDRDMA"}, "unverified", false},
		{[]string{shm, shm}, "unverified", false},
		{[]string{channel, rings, channel}, "unverified", false},
		{[]string{channel, "1I comm 0x1 - Abort COMPLETE"}, "unverified", false},
		{[]string{channel, "gpu01:9:9 [0] NCCL INFO Connected all rings"}, "unverified", false},
		{[]string{channel, "gpu01:7:9 [1] NCCL INFO Connected all rings"}, "unverified", false},
		{[]string{channel, rings, send, shm}, "passed", true},
		{[]string{channel, "1I Connected NVLS tree"}, "passed", true},
		{[]string{channel, "1I Connected binomial trees"}, "passed", true},
		{[]string{destroy, "1" + initComplete}, "passed", true},
		{[]string{"gpu01:9:9 [1] NCCL INFO" + channel[2:], destroy}, "passed", false},
		{[]string{channel, rings, destroy}, "passed", false},
		{[]string{channel, logRow + logSummary}, "passed", false},
		{[]string{channel, rings, start}, "unverified", false},
		{[]string{start, "1I comm 0x2 - Abort COMPLETE"}, "unverified", false},
		{[]string{start, "gpu01:7:9 [1] NCCL INFO" + initComplete[1:]}, "unverified", false},
		{[]string{destroy, start}, "unverified", false},
		{[]string{start, start, "1" + initComplete}, "passed", true},
		{[]string{start, rings}, "passed", true},
		{[]string{start, destroy}, "passed", false},
		{[]string{start, logRow + logSummary}, "passed", false},
	} {
		files := map[string]string{"job.log": jobLines("1"+initComplete) + jobLines(c.lines...)}
		status, failed := statusesOf(t, files)
		table, _, _ := runCheck(t, files)
		if status != c.status+" -" || failed || strings.Contains(table, "the rest of the job") != c.namesRest {
			t.Errorf("%q: want %s, and the rest named: %t\n%s", c.lines, c.status, c.namesRest, table)
		}
	}
}

func TestSavedPortsThatDoNotSuffice(t *testing.T) {
	for want, files := range map[string]map[string]string{
		"passed n1; unverified n2":        {"n1": savedGPU + savedPort, "n2": savedGPU},
		"passed n1; passed n2; passed n3": {"n1": savedGPU + savedPort, "n2": savedGPU, "n3": savedGPU},
		"unverified -":                    {"all": strings.Repeat("=== Devices ===\n"+savedPort, 2)},
	} {
		if got, failed := statusesOf(t, files); got != want || failed {
			t.Errorf("%v: got %q, want %q", files, got, want)
		}
	}
}

func TestCheckTakesTheOutcomeFromImport(t *testing.T) {
	const (
		ready1, ready2 = "1" + initComplete, "2" + initComplete
		memlock        = "2W Call to ibv_reg_mr failed with error Cannot allocate memory"
		ranks          = "# Rank 0 Pid 7 on gpu01 device 0 [0x01] H100\n# Rank 1 Pid 7 on gpu02 device 0 [0x01] H100"
		banner         = "# nThread 1 nGpus 1 minBytes 8 maxBytes 8 step: 2(factor) warmup iters: 5 iters: 20 validation: 1"
		ecc            = "uncorrectable ECC error encountered"
		both, second   = "passed gpu01; passed gpu02", "passed gpu01; unverified gpu02"
		neither        = "unverified gpu01; unverified gpu02"
	)
	for _, c := range []struct {
		lines        []string
		statuses, id string // of the first failure
		importFails  bool
	}{
		{[]string{memlock, ready2, ready1}, both, "", false},
		{[]string{"2W Cuda failure 'out of memory'", "2I init.cc:1 -> 1", ready2, ready1}, both, "", false},
		{[]string{ready2, memlock, ready1}, second, findingid.Memlock, true},
		{[]string{memlock, ready2, "2W out of wool", "2I init.cc:1 -> 2", ready1}, second, findingid.NCCLMessage, true},
		{[]string{"2I init.cc:1500 -> 2", ready1}, second, findingid.NCCLMessage, true},
		{[]string{"2W Got async event : port error", ready2, ready1}, "passed gpu01; failed gpu02", findingid.RDMAEvent, true},
		{[]string{"2W Got completion with error 12, opcode 0", ready2, ready1}, neither, findingid.PeerLost, true},
		{[]string{"2I NET/IB : GPU Direct RDMA Disabled for HCA 0 'mlx5_0'", ready2, ready1}, both, "", false},
		{[]string{ready1, ready2, "Segmentation fault (core dumped)"}, neither, findingid.NCCLMessage, true},
		{[]string{"1I comm 0x1 rank 0 nranks 2 - COMPLETE", "2I AllReduce: 8 Bytes -> Algo RING proto LL"}, both, "", false},
		{[]string{ready1, ready2, "[rank1]: RuntimeError: CUDA error: " + ecc}, neither, findingid.GPUMemory, true},
		{[]string{ready1, ready2, "2W Cuda failure '" + ecc + "'"}, "passed gpu01; failed gpu02", findingid.GPUMemory, true},
		{[]string{banner, ranks, ready1, ready2, logRow + logSummary, "CUDA error: " + ecc}, neither, findingid.GPUMemory, true},
		{[]string{ready1, ready2, "2W Cuda failure 'uncorrectable NVLink error detected'"}, second, findingid.TestFailure, true},
		{[]string{ready1, ready2, "gpu02: Test CUDA failure common.cu:9 '" + ecc + "'"}, "passed gpu01; failed gpu02", findingid.GPUMemory, true},
		{[]string{ready1, ready2, "2I Channel 00/0 : 1[0] -> 0[0] [send] via NET/IB/0"}, neither, "", false},
		{[]string{ready1, ready2, "wandb: Connection refused"}, both, "", false},
		{[]string{"[rank1]:[W901 10:00:00.1 socket.cpp:4] [c10d] The client socket has failed to connect (111 - Connection refused)",
			"1I NCCL version 2.27.5", "2I NCCL version 2.27.5"}, neither, "", false},
		{[]string{banner, ranks, "1W p", "2W p", logRow + logSummary}, both, "", false},
		{[]string{banner, ranks, ready1, ready2}, neither, "", true},
		{[]string{banner, ranks, "1I Bootstrap: Using docker0:172.17.0.1<0>", "2W p"}, neither, "", true},
		{[]string{banner, ranks, "1I Bootstrap: Using docker0:172.17.0.1<0>", banner, ranks, "2W p", logRow + logSummary},
			neither, findingid.Interface, true},
		{[]string{banner, ranks, ready1, ready2, logRow + "# Out of bounds values : 2 FAILED"}, neither, findingid.TestFailure, true},
		{[]string{banner, ranks, ready1, logRow + logSummary, "3I Bootstrap: Using eth0:10.0.0.3<0>", "3I init.cc:1 -> 2"},
			"passed gpu01; unverified gpu03", findingid.NCCLMessage, true},
		{[]string{banner, ranks, ready1, logRow + logSummary, "2I Bootstrap: Using eth0:10.0.0.2<0>", "2I init.cc:1 -> 2"}, both, "", false},
	} {
		log := jobLines(c.lines...)
		statuses, failed := statusesOf(t, map[string]string{"job.log": log})
		found, table := checkLog(t, log)
		var first record.Finding
		if i := slices.IndexFunc(found, func(f record.Finding) bool { return f.Verdict == record.Fail }); i >= 0 {
			first = found[i]
		}
		importFails := errors.Is(importFiles(io.Discard, io.Discard, []string{writeLog(t, log)}, "table", "", nil), errFound)
		if statuses != c.statuses || first.ID != c.id || failed != (c.id != "") || importFails != c.importFails {
			t.Errorf("%s: got %q and %q, want %q and %q; import fails: %t\n%s", log, statuses, first.ID, c.statuses, c.id, importFails, table)
		}
	}
}

func TestResultsOfOneNodeClearNoOther(t *testing.T) {
	header := "# nThread 1 nGpus 1 minBytes 8 maxBytes 8 step: 2(factor) warmup iters: 5 iters: 20 validation: 1\n"
	bad, good := header+logRow+jobLines("1"+initComplete, "1I init.cc:1 -> 2"), header+jobLines("2W p")+logRow+logSummary
	label := func(host, text string) string {
		return host + strings.ReplaceAll(strings.TrimSpace(text), "\n", "\n"+host) + "\n"
	}
	for _, text := range []string{"==> gpu01 <==\n" + bad + "==> gpu02 <==\n" + good, label("gpu01: ", bad) + label("gpu02: ", good)} {
		if got, failed := statusesOf(t, map[string]string{"all": text}); got != "unverified gpu01; passed gpu02" || !failed {
			t.Errorf("got %q, failed %t for\n%s", got, failed, text)
		}
	}
}

const (
	savedPort = "CA 'mlx5_0'\n Port 1:\n  State: Active\n  Physical state: LinkUp\n  Rate: 400\n  Link layer: InfiniBand\n"
	savedGPU  = "GPU 0: NVIDIA H100 80GB HBM3 (UUID: GPU-1)\n"
	savedXid  = "[1.0] NVRM: Xid (PCI:0000:3b:00): 79, pid=1, GPU has fallen off the bus.\n"
)

func TestNoNodePassesBesideAFailureWithoutANode(t *testing.T) {
	const nodes = "=== n1 ===\n" + savedPort + "=== n2 ===\n" + savedPort
	for want, files := range map[string]map[string]string{
		"unverified n1; unverified n2":                           {"a": savedXid + nodes},
		"passed n1; failed n2":                                   {"a": nodes + savedXid},
		"failed a; unverified a:_n1; unverified a:_n2; passed b": {"a": savedXid + savedPort + nodes, "b": savedPort},
	} {
		if got, failed := statusesOf(t, files); got != want || !failed {
			t.Errorf("%v: got %q, want %q", files, got, want)
		}
	}
}

func TestNodeWithoutTheUsualOutputIsUnverified(t *testing.T) {
	outputs := map[string]string{
		"RDMA ports": savedPort, "GPUs": savedGPU, "locked memory": "ulimit -l: unlimited\n", "/dev/shm": "tmpfs 9G 0 9G 0% /dev/shm\n",
		"the kernel log": "[1.0] NVRM: loading NVIDIA UNIX x86_64 Kernel Module\n", "routes": "default via 10.0.0.1 dev a\n",
		"the GPU topology": "GPU0 GPU1\nGPU0 X NV2\nGPU1 NV2 X\n\n",
	}
	for lost := range outputs {
		all, rest := "", "sh: command not found\n"
		for kind, text := range outputs {
			if all += text; kind != lost {
				rest += text
			}
		}
		files := map[string]string{"n1": all, "n2": all, "n3": rest}
		table, _, _ := runCheck(t, files)
		if got, failed := statusesOf(t, files); got != "passed n1; passed n2; unverified n3" || failed ||
			!strings.Contains(table, "not judged  "+lost+" on n3") || strings.Contains(table, "ready for tests") {
			t.Errorf("without %s: got %q\n%s", lost, got, table)
		}
	}
	const harmless = "[1.0] EDAC MC2: 1 CE\n"
	for name, files := range map[string]map[string]string{
		"complete":       {"n1": savedPort, "n2": savedPort},
		"half lack it":   {"n1": savedPort + savedGPU, "n2": savedPort},
		"a filtered log": {"n1": savedPort + harmless, "n2": savedPort + harmless, "n3": savedPort},
	} {
		if table, _, _ := runCheck(t, files); strings.Contains(table, "unverified") || strings.Contains(table, "not judged") {
			t.Errorf("%s gives\n%s", name, table)
		}
	}
}

func TestSavedOutputNamesWhatAProfileAskedFor(t *testing.T) {
	for _, flags := range [][]string{{"--profile", "hgx-h100-ndr"}, {"--network", "8x400"}} {
		for text, lacksRates := range map[string]bool{savedPort: false, savedGPU: true} {
			for format, isInOutput := range map[string]bool{"table": true, "json": true, "status": false, "junit": false} {
				out, errs, _ := runCheck(t, map[string]string{"n1": text}, append(flags, "--format", format)...)
				if !isInOutput {
					out, errs = errs, ""
				}
				out = strings.Join(strings.Fields(out), " ")
				if !strings.Contains(out, "that "+strings.Join(flags, " ")+" asks for") || errs != "" ||
					strings.Contains(out, "the rate of the ports") != lacksRates {
					t.Errorf("%v, %s: %s\n%s", flags, format, out, errs)
				}
			}
		}
	}
}

// Processes that share a log overwrite parts of each other's lines, and the remains touch the next host name.
func TestDamagedHostNameIsNoNode(t *testing.T) {
	healthy := strings.Repeat(jobLines("1I Trees", "2I Trees"), 10) + jobLines("1"+initComplete, "2"+initComplete)
	for more, want := range map[string]string{
		"proxy" + jobLines("1I Trees"):             "passed gpu01; passed gpu02",
		"gpu" + jobLines("2"+initComplete):         "passed gpu01; passed gpu02",
		jobLines("2I Trees")[3:]:                   "passed gpu01; passed gpu02",
		"x" + jobLines("2I init.cc:1 -> 2"):        "passed gpu01; unverified gpu02",
		"xgpu01:9:9 [0] NCCL INFO Trees\n":         "passed gpu01; passed gpu02; unverified xgpu01",
		strings.Repeat("x"+jobLines("1I Tree"), 2): "passed gpu01; passed gpu02; unverified xgpu01",
	} {
		if got, _ := statusesOf(t, map[string]string{"job.log": healthy + more}); got != want {
			t.Errorf("with %q: got %q, want %q", more, got, want)
		}
	}
}

func TestNoNodePassesBesideAFileWhoseFailureHasNoNode(t *testing.T) {
	const (
		timeout = "[rank1]:[E ProcessGroupNCCL.cpp:563] [Rank 1] Watchdog caught collective operation timeout: WorkNCCL(" +
			"SeqNum=5, OpType=ALLREDUCE) ran for 600010 milliseconds before timing out.\n"
		crash = "srun: error: gpu02: task 1: Segmentation fault (core dumped)\n"
		wrong = "# nThread 1 nGpus 1 minBytes 8 maxBytes 8\n" + logRow + "# Out of bounds values : 2 FAILED\n"
	)
	cancelled, first, second := logCancelled+"TIME LIMIT ***\n", jobLines("1"+initComplete), jobLines("2"+initComplete)
	for _, end := range []string{timeout, crash, cancelled, wrong} {
		for _, c := range []struct {
			files  map[string]string
			passed string
		}{
			{map[string]string{"job.out": first + second, "job.err": end}, ""},
			{map[string]string{"stdout": first + second, "stderr": end}, ""},
			{map[string]string{"nccl.gpu01.7": first, "nccl.gpu02.7": second, "slurm-5.out": end}, ""},
			{map[string]string{"a.out": first, "b.out": second, "b.err": end}, "a"},
			{map[string]string{"slurm-4.out": first, "slurm-5.out": end}, "slurm-4"},
			{map[string]string{"a.out": first, "b.out": second + end}, "a"},
			{map[string]string{"n1": savedPort, "stdout": first, "stderr": end}, "n1"},
		} {
			statuses, _ := statusesOf(t, c.files)
			var passed []string
			for status := range strings.SplitSeq(statuses, "; ") {
				if node, ok := strings.CutPrefix(status, "passed "); ok {
					passed = append(passed, node)
				}
			}
			if strings.Join(passed, " ") != c.passed {
				t.Errorf("%v: got %q, want only %q to pass", c.files, statuses, c.passed)
			}
		}
	}
	for want, files := range map[string]map[string]string{
		"failed dmesg; unverified n1; unverified n2": {"n1": savedPort, "n2": savedPort, "dmesg.txt": savedXid},
		"passed job; passed n1":                      {"job": first, "n1": savedPort + "Segmentation fault (core dumped)\n"},
		"passed job; unverified notes":               {"job": first, "notes": "Unable to init server: Connection refused\n"},
	} {
		if got, _ := statusesOf(t, files); got != want {
			t.Errorf("%v: got %q, want %q", files, got, want)
		}
	}
}

func TestRepeatedOutputBelowAHeadingThatIsNoNode(t *testing.T) {
	down := strings.NewReplacer("Active", "Down", "LinkUp", "Polling").Replace(savedPort)
	working := strings.ReplaceAll(savedPort, "mlx5_0", "mlx5_1")
	for text, want := range map[string]string{
		"=== castor ===\n" + savedPort + "=== pollux ===\n" + down + working:      "passed castor; failed pollux",
		"=== before ===\n" + savedPort + "=== after ===\n" + down + working:       "failed -",
		"=== n1 ===\n" + savedPort + "=== pollux ===\n" + savedPort + savedXid:    "passed n1; failed pollux",
		"=== n1 ===\n" + savedPort + "=== the other ===\n" + savedPort + savedXid: "unverified n1",
		"=== n1 ===\n" + savedPort + "=== after ===\n" + savedPort + savedXid:     "failed n1",
		"=== n1 ===\n" + savedPort + "--- again ---\n" + savedPort + savedXid:     "failed n1",
		"=== n1 ===\n" + savedPort + "=== errors ===\n" + savedXid:                "failed n1",
		"=== n1 ===\n" + savedPort + "=== other ===\n" + working + savedXid:       "failed n1",
	} {
		if got, failed := statusesOf(t, map[string]string{"all": text}); got != want || !failed {
			t.Errorf("got %q, failed %t, want %q for\n%s", got, failed, want, text)
		}
	}
}

// Saved output does not show whether the links were still training, so the next step says to repeat the check after a boot.
func TestSavedLinksMayStillBeTraining(t *testing.T) {
	const tray = "GPU 0: NVIDIA GB200 (UUID: GPU-1)\n\t Link 0: <inactive>\nGPU 1: NVIDIA GB200 (UUID: GPU-2)\n\t Link 0: "
	for name, saved := range map[string]string{
		"one link":     tray + "53.125 GB/s\n",
		"all links":    tray + "<inactive>\n",
		"dcgmi health": "| Overall Health | Failure |\n| -> 3 | GPU 3's NvLink link 16 is currently down |\n",
	} {
		out, _, failed := runCheck(t, map[string]string{"tray1.txt": saved})
		_, next, _ := strings.Cut(out, "\nnext ")
		if !failed || !strings.Contains(strings.Join(strings.Fields(next), " "), "just after a boot") {
			t.Errorf("%s:\n%s", name, out)
		}
	}
}
