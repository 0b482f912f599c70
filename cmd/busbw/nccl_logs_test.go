package main

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// logForm is how a launcher and a release of NCCL print the lines of two hosts, gpu01 and gpu02.
type logForm struct {
	label    string // N stands for the host's number
	time     string // before a warning
	function string // after a place in the source
	bareEnd  bool   // the last lines have no label
}

var launcherLabels = []string{"", "N: ", "[1,N]<stdout>:", "[N] ", "[defaultN]:", "gpu0N: ", "[pod/w-N/main] ", "(w pid=N) ",
	"2026-09-01T10:00:00.1Z ", "w-N  | "}

const logCancelled = "slurmstepd: error: *** JOB 1 ON gpu01 CANCELLED AT 2026-09-01T10:00:00 DUE TO "

// logForms returns a form for each launcher.
func logForms(seed int) (all []logForm) {
	rng := rand.New(rand.NewPCG(uint64(seed), 0))
	times := []string{"", "[2026-09-01 10:00:00] ", "[10:00:00.123] ", "1788256800.123 ", "[2026-09-01T10:00:00]", "Sep 01 10:00:00 "}
	for _, label := range launcherLabels {
		all = append(all, logForm{label, times[rng.IntN(len(times))], []string{"", "(f) "}[rng.IntN(2)], rng.IntN(3) == 0})
	}
	return all
}

// log returns a healthy start and then the lines of end. These begin with the host's number and W, I or T for a warning,
// an INFO line or a trace. Others are printed as they are.
func (f logForm) log(end ...string) string {
	var lines []string
	for _, n := range []string{"1", "2"} {
		lines = append(lines, n+"W Call to ibv_query_port_speed failed", n+"I Bootstrap: Using eth0:10.0.0."+n+"<0>")
		lines = append(lines, slices.Repeat([]string{n + "I Channel 00/0 : 0[0] -> 1[0] [send] via NET/IB/0/GDRDMA"}, 9)...)
		lines = append(lines, n+"I Connected all rings")
	}
	var b strings.Builder
	for i, l := range slices.Concat(lines, end) {
		label, origin := strings.ReplaceAll(f.label, "N", l[:1]), "gpu0"+l[:1]+":7:8 [0] "
		if f.bareEnd && i >= len(lines) {
			label = ""
		}
		switch l[1] {
		case 'W':
			l = label + "\n" + label + f.time + origin + "nvls.cc:1 " + f.function + "NCCL WARN" + l[2:]
		case 'I':
			l = label + origin + "NCCL INFO" + l[2:]
		case 'T':
			l = label + origin + "NCCL INFO init.cc:1 " + f.function + "-> 2"
		}
		b.WriteString(l + "\n")
	}
	return b.String()
}

func TestBothCommandsNameTheSameCauseInEveryForm(t *testing.T) {
	t.Parallel()
	const closed = "1W Connection closed by remote peer gpu02.example<1>"
	for seed, c := range skiptest.First(3, []struct {
		end, id, says string
		passed        int // nodes
	}{
		{"2W Call to ibv_reg_mr failed with error Cannot allocate memory|2T", findingid.Memlock, "could not be registered", 1},
		{"2W mlx5_0:1 Got non-fatal async event: port error(10)", findingid.RDMAEvent, "port went down", 1},
		{"2W Cuda failure 1 'invalid argument'|2T", findingid.GPUFabric, "(NVLS)", 1},
		{closed + "|2W Multiple Ranks are using the same GPU/Partition.", findingid.GPUShared, "two ranks use one GPU", 0},
		{closed, findingid.PeerLost, "gpu02", 0},
		{"1W Got completion from peer 10.0.0.2<1> with status=12", findingid.PeerLost, "retry counter exceeded", 0},
		{"2W out of wool|2T", findingid.NCCLMessage, "out of wool", 1},
		{"2W p|2W q|2W r|2W s|2W t|2W out of wool|2T|2W u|2W v|2W w", findingid.NCCLMessage, "out of wool", 1},
		{"2W out of wool|2T|srun: error: gpu02: task 1: Exited with exit code 3", findingid.NCCLMessage, "out of wool", 0},
		{"ncclSystemError: System call failed", findingid.NCCLMessage, "ended the job", 0},
		{"Watchdog caught collective operation timeout: WorkNCCL(SeqNum=7, OpType=ALLREDUCE)", findingid.Hang, "timed out", 0},
		{"2W out of wool|RuntimeError: NCCL error: internal error", findingid.NCCLMessage, "out of wool", 0},
		{"Process group watchdog thread terminated with exception: CUDA error: no wool", findingid.NCCLMessage, "no wool", 0},
		{"ProcessGroupNCCL's watchdog got stuck for 480 seconds", findingid.NCCLMessage, "got stuck", 0},
		{"torch.distributed.DistBackendError: NCCL communicator was aborted", findingid.NCCLMessage, "was aborted", 0},
		{"AssertionError: no wool|    raise ChildFailedError(", findingid.NCCLMessage, "no wool", 0},
		{"2W out of wool|2T|OSError: broken pipe|    raise ChildFailedError(", findingid.NCCLMessage, "out of wool", 0},
		{"ImportError: no wool", "", "", 2},
		{logCancelled + "NODE FAILURE", findingid.NCCLMessage, "NODE FAILURE", 0},
		{"2W Got non-fatal async event: port error(10)|" + logRow + logSummary, findingid.RDMAEvent, "port went down", 1},
		{"1W Got completion from peer 10.0.0.2<1> with status=12|" + logRow + logSummary, findingid.PeerLost, "retry counter exceeded", 0},
		{"[rank0]:[W901 10:00:00.1 socket.cpp:4] [c10d] The server socket has failed to bind (errno: 98)", "", "", 2},
		{"2W out of wool", "", "", 2},
		{"2W out of wool|2T|2I Init COMPLETE", "", "", 2},
		{"2W Call to bind failed: Address already in use|2T|2I Init COMPLETE", "", "", 2},
		{"2I Call to ibv_modify_qp failed with 110 Connection timed out, retrying 1/35|2I Init COMPLETE", "", "", 2},
		{"libfabric:7:1::core:core:ofi_shm_map():171<warn> shm_open failed", "", "", 2},
		{logRow + logSummary + "|" + closed + "|1T", "", "", 2},
	}) {
		for _, form := range logForms(seed) {
			log := form.log(strings.Split(c.end, "|")...)
			imported, failed := importLog(t, log, "table", "")
			conclusion := strings.Join(strings.Fields(imported[strings.LastIndex(imported, "\n\n")+1:]), " ")
			if failed != (c.id != "") || !strings.Contains(conclusion, c.says) {
				t.Errorf("%s in %+v: import says\n%s", c.end, form, imported)
			}
			found, table := checkLog(t, log)
			var first record.Finding
			if i := slices.IndexFunc(found, func(f record.Finding) bool { return f.Verdict == record.Fail }); i >= 0 {
				first = found[i]
			}
			count := map[accept.Status]int{}
			for _, s := range accept.CheckStatuses(found, nil, nil) {
				count[s.Status]++
			}
			blamed := c.id == findingid.NCCLMessage && count[accept.Failed] > 0
			if first.ID != c.id || !strings.Contains(first.Got, c.says) || count[accept.Passed] != c.passed || blamed ||
				strings.Contains(table, "which logged nothing") {
				t.Errorf("%s in %+v: check says\n%s", c.end, form, table)
			}
		}
	}
}

func TestRanksAreNotNodes(t *testing.T) {
	for _, label := range []string{"RANK: ", "[RANK] ", "[defaultGPU]:", "NODE: [defaultGPU]:", "[pod/w-NODE/main] (w pid=GPU) "} {
		log := ""
		for rank := range 16 {
			lines := strings.Repeat(label+"gpuNODE:7GPU:8 [GPU] NCCL INFO Channel 00/0 : 0[0] -> 1[0] via NET/IB/0/GDRDMA\n", 5)
			lines += label + "gpuNODE:7GPU:8 [GPU] NCCL INFO Connected all rings\n"
			if rank == 11 {
				lines += label + "gpuNODE:7GPU:8 [GPU] ib.cc:1 NCCL WARN Got async event : port error\n"
			}
			log += strings.NewReplacer("RANK", fmt.Sprint(rank), "NODE", fmt.Sprint(rank/8), "GPU", fmt.Sprint(rank%8)).Replace(lines)
		}
		if _, table := checkLog(t, log); !strings.Contains(table, "failed: gpu1; passed: gpu0 ") {
			t.Errorf("%s gives\n%s", label, table)
		}
	}
}

func TestCancellationFailsNoNodeAndHidesNoError(t *testing.T) {
	for _, form := range logForms(0) {
		for before, failed := range map[string]bool{"2W out of wool": false, "2T": true} {
			found, table := checkLog(t, form.log(before, logCancelled+"TIME LIMIT ***", "srun: error: gpu02: task 1: Killed"))
			if (record.Worst(found) == record.Fail) != failed {
				t.Errorf("%s in %+v gives\n%s", before, form, table)
			}
		}
	}
}

func TestSingleNodeUsesNoNetwork(t *testing.T) {
	for nodes, link := range map[int]string{1: "", 2: "net/socket"} {
		log := fmt.Sprintf("%sNCCL INFO Using network Socket\n%[1]sNCCL INFO comm 0x1 rank 0 nRanks 2 nNodes %d\n", logPrefix, nodes)
		ranks := fmt.Sprintf("# Rank 0 Pid 1 on n1 device 0 [0x01] H100\n# Rank 1 Pid 2 on n%d device 1 [0x02] H100\n", nodes)
		if got := loadLog(t, ranks+log+logRow+logSummary).Results[0].Link; got != link {
			t.Errorf("%d nodes: link %q, want %q", nodes, got, link)
		}
		out, _ := importLog(t, log+logPrefix+"a.cc:1 NCCL WARN out of wool\n", "table", "")
		if strings.Contains(out, "goes over TCP") != (nodes > 1) {
			t.Errorf("%d nodes give\n%s", nodes, out)
		}
	}
}

const logColumns = "#  size  count  type  redop  root  time  algbw  busbw  #wrong  time  algbw  busbw  #wrong"

func loadLog(t *testing.T, text string) imports.Loaded {
	t.Helper()
	set, err := inputs.Read([]string{writeLog(t, text)}, inputs.Options{})
	if err != nil && !errors.Is(err, inputs.ErrNoResults) {
		t.Fatal(err)
	}
	return set.Loaded
}

func TestImportReadsInterruptedRowsAndTrailingColumns(t *testing.T) {
	const tuning, choice = "  impl  algo  proto  sync  #channels  #warps", "  GEN  NVLS  SIMPLE  N/A  16  20"
	for columns, cells := range map[string]string{
		"": "", "  new": "  7", tuning: choice, "  timestamp" + tuning: "  2026-09-01 10:00:00" + choice,
	} {
		for _, host := range []string{"", "gpu01", "04f3a", "[2026-09-01 10:00:00] gpu01"} {
			message := ""
			if host != "" {
				message = host + ":7:7 [0] NCCL INFO AllReduce: opCount 0\n"
			}
			text := logHeader + logColumns + columns + "\n" + message + "  1048576  262144  float  sum  -1" + message + message +
				"  104.86  10.00  10.00  12" + message + "  52.43  20.00  20.00  0" + cells + "\n"
			for _, label := range launcherLabels {
				label = strings.ReplaceAll(label, "N", "0")
				got := loadLog(t, label+strings.ReplaceAll(text, "\n", "\n"+label)).Results
				if len(got) != 2 || *got[0].Wrong != 12 || *got[1].Stated.Busbw != 20 ||
					strings.HasSuffix(cells, choice) != (got[1].Algorithm == "nvls" && got[1].Effective[record.NCCLChannels] == "16") {
					t.Errorf("columns %q, host %q, label %q: got %+v", columns, host, label, got)
				}
			}
		}
	}
}

func TestImportRefusesATableWithoutAReadableRow(t *testing.T) {
	for _, text := range []string{
		"# OSU MPI Allreduce Latency Test v7.0\n# Size       Avg Latency(us)\n4 1.2us\n",
		" #bytes     #iterations    BW peak[Gb/sec]    BW average[Gb/sec]   MsgRate[Mpps]\n 64K 5000 1.0x 1.0x 0.1\n",
	} {
		if err := importFiles(io.Discard, io.Discard, []string{writeLog(t, text)}, "table", "", nil); err == nil || errors.Is(err, errFound) {
			t.Errorf("%s: got %v", text, err)
		}
	}
	for _, row := range []string{strings.Replace(logRow, "float", "f4e2m1", 1), strings.ReplaceAll(logRow, "104.86", "104us")} {
		for end, failed := range map[string]bool{logSummary: false, "": false, logNVLS: true, "# Out of bounds values : 2 FAILED\n": true} {
			err := importFiles(io.Discard, io.Discard, []string{writeLog(t, logHeader+logColumns+"\n"+row+row+end)}, "table", "", nil)
			if err == nil || errors.Is(err, errFound) != failed {
				t.Errorf("%s%s: got %v", row, end, err)
			}
		}
	}
}

func TestVariablesOfAContinuedCommandEndWithIt(t *testing.T) {
	for command, later := range map[string]string{
		"mpirun -np 2 \\\n -x NCCL_PROTO=LL \\\n all_reduce_perf \\\n -b 1M": "",
		"mpirun -x NCCL_PROTO=LL -np 2 \\\n all_reduce_perf":                 "",
		"NCCL_PROTO=LL \\\n ./run.sh":                                        "",
		"srun \\\n --export=ALL,NCCL_PROTO=LL \\\n all_reduce_perf":          "",
		"export A=1 \\\n NCCL_PROTO=LL \\\n B=2\nall_reduce_perf":            "LL",
	} {
		for _, label := range []string{"", "0: "} {
			test := label + strings.ReplaceAll(logPassed, "\n", "\n"+label)
			got := map[string]string{}
			for _, r := range loadLog(t, fmt.Sprintf("$ %s\n%s\n$ mpirun \\\n all_reduce_perf\n%[2]s\n", command, test)).Results {
				got[r.Run[len(r.Run)-2:]] = r.Config["NCCL_PROTO"]
			}
			if !maps.Equal(got, map[string]string{"#1": "LL", "#2": later}) {
				t.Errorf("%s, label %q: got %v", command, label, got)
			}
		}
	}
}

func TestNoticesOfNCCLCountAsInfo(t *testing.T) {
	loaded := loadLog(t, logPrefix+"NCCL INFO NCCL_TUNER_PLUGIN set by environment to t.so\n"+
		logPrefix+"tuner.cc:9 (f) NCCL ATTN External tuner plugin t.so is unsupported\n"+
		logPrefix+"init.cc:9 (f) NCCL ATTN Mismatched NCCL git versions detected\n")
	found := loaded.Ends.Findings()
	if len(found) != 1 || found[0].ID != findingid.NCCLTuner || found[0].Verdict != record.Warn {
		t.Errorf("got %+v", found)
	}
}

func TestCheckTakesNoNodeOrFaultFromCommands(t *testing.T) {
	for text, node := range map[string]string{
		"*** /proc/modules\n*** ls: -r--r--r-- 1 root root 0 /proc/modules\nnvidia_peermem 16384 0\n": "",
		"$ pdsh lsmod | grep peermem\ngpu01: nvidia_peermem 16384 0\ngpu02: nvidia_peermem 16384 0\n": "gpu01",
	} {
		if found, table := checkLog(t, text); found[0].Node != node || record.Worst(found) == record.Fail {
			t.Errorf("%s gives\n%s", text, table)
		}
	}
}

func TestHeadingsOfAJobAreNotNodes(t *testing.T) {
	const portError = "Got async event : port error"
	for _, heading := range []string{"=== TRAIN ===", "---- end of arguments ----", "*** Epoch 1 ***", "######## PART 3: run ########"} {
		start := heading + "\n" + strings.Repeat("loss 1.0\n", 50)
		if _, table := checkLog(t, start+logForm{}.log("2W "+portError)); !strings.Contains(table, "failed: gpu02; passed: gpu01 ") {
			t.Errorf("%s on two hosts gives\n%s", heading, table)
		}
		for _, end := range []string{logPrefix + "a.cc:1 NCCL WARN " + portError, "torch.distributed.DistBackendError: NCCL timed out"} {
			if found, table := checkLog(t, start+end); found[0].Node != "" {
				t.Errorf("%s on one host gives\n%s", heading, table)
			}
		}
	}
}

func TestHeadingsOfNodesCountBesideALog(t *testing.T) {
	for _, c := range []struct{ heading, first, second string }{
		{"=== %s ===", "gpu01", "gpu02"}, {"## %s", "gpu01", "gpu02"}, {"==> %s.txt <==", "left", "right"}, {"==> %s <==", "node A", "node B"},
	} {
		const log = "\nalpha:7:8 [0] NCCL INFO Init COMPLETE\n"
		text := fmt.Sprintf(c.heading+log+c.heading+"\n---- end of arguments ----\nToo many open files\n", c.first, c.second)
		if found, table := checkLog(t, text); found[0].Node != c.second {
			t.Errorf("%s gives\n%s", text, table)
		}
	}
}

func TestImportMissesNVLSOnlyIfNoCommunicatorHasIt(t *testing.T) {
	for counts, missing := range map[string]bool{"0 0": true, "32 0": false, "0 32": false} {
		log := logPassed
		for n := range strings.FieldsSeq(counts) {
			log += logPrefix + "NCCL INFO 32 coll channels, " + n + " nvls channels\n"
		}
		if out, _ := importLog(t, log, "table", ""); strings.Contains(out, "0 nvls channels") != missing {
			t.Errorf("%s channels give\n%s", counts, out)
		}
	}
}

func TestFailedTestPassesNoNodeWithoutTheLaunchersReport(t *testing.T) {
	const end = "# Out of bounds values : 2 FAILED\n# Avg bus bandwidth : 10\n .. gpu02 pid 7: Test failure common.cu:1"
	for _, form := range logForms(0) {
		if found, table := checkLog(t, form.log(logRow+end)); record.Worst(found) != record.Fail || strings.Contains(table, "passed") {
			t.Errorf("%+v gives\n%s", form, table)
		}
	}
}

func TestWrongDataPassesNoNodeInATruncatedLog(t *testing.T) {
	const wrongRow = "2097152 524288 float sum -1 209.7 10.00 10.00 7 209.7 10.00 10.00 7"
	for _, form := range logForms(0) {
		if _, table := checkLog(t, form.log(logRow+wrongRow)); strings.Contains(table, "passed") || !strings.Contains(table, "unverified") {
			t.Errorf("%+v gives\n%s", form, table)
		}
	}
}
