package nodetest

import (
	"archive/tar"
	"bufio"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"busbw/coordinator/selftest"
	"busbw/reports/record"
)

// selftestMachine returns an HGX H100 node with more lines in its fakecuda.conf.
func selftestMachine(n int, cuda ...string) *Machine {
	m := New(platform("hgx-h100"), n)
	m.CUDA = slices.Concat(cuda, m.CUDA) // the first line counts
	return m
}

// quickSelftest tries two GPUs, and ends the default run early.
func quickSelftest(more ...string) []string {
	return append([]string{"selftest", "--local", "1x2", "-e", "8"}, more...)
}

// selftestArchive holds the files of an archive, by their path below its directory.
type selftestArchive map[string]string

// readSelftest reads the only archive in dir.
func readSelftest(t *testing.T, dir string) selftestArchive {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(dir, "busbw-selftest-*.tar.zst"))
	if len(names) != 1 {
		t.Fatalf("expected one archive, found %q", names)
	}
	f, err := os.Open(names[0])
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := zstd.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	defer z.Close()
	files := selftestArchive{}
	for r := tar.NewReader(z); ; {
		h, err := r.Next()
		if err == io.EOF {
			return files
		}
		text, err2 := io.ReadAll(r)
		if err != nil || err2 != nil {
			t.Fatal(err, err2)
		}
		_, name, _ := strings.Cut(h.Name, "/")
		if files[name] = string(text); strings.HasSuffix(name, ".json") && !json.Valid(text) {
			t.Errorf("%s is not valid JSON", name)
		}
	}
}

// text returns the files whose path ends with suffix.
func (a selftestArchive) text(suffix string) (text string) {
	for name, contents := range a {
		if strings.HasSuffix(name, suffix) {
			text += contents
		}
	}
	return text
}

func (a selftestArchive) outcomes(t *testing.T) (all []selftest.Outcome) {
	t.Helper()
	if err := json.Unmarshal([]byte(a["layers.json"]), &all); err != nil {
		t.Fatal(err)
	}
	return all
}

// statuses returns the first letter of the status in each layer's line.
func statuses(out string) (letters string) {
	for _, m := range regexp.MustCompile(`(?m)^.{15}  (FAIL|error|warn|pass|skipped|n/a) `).FindAllStringSubmatch(out, -1) {
		letters += m[1][:1]
	}
	return letters
}

// expectAll reports the parts that text lacks, however its lines are wrapped.
func expectAll(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(strings.Join(strings.Fields(text), " "), part) {
			t.Errorf("expected %q in:\n%.6000s", part, text)
		}
	}
}

// expectNoProcess fails if a process still runs on the machine in dir.
func expectNoProcess(t *testing.T, dir string) {
	t.Helper()
	files, _ := filepath.Glob("/proc/[0-9]*/environ")
	for _, name := range files {
		if env, _ := os.ReadFile(name); strings.Contains(string(env), "LD_LIBRARY_PATH="+dir+"/lib") {
			command, _ := os.ReadFile(filepath.Join(filepath.Dir(name), "cmdline"))
			t.Errorf("%q is still running", command)
		}
	}
}

// Two healthy nodes pass every layer. The archive has all that a bug report needs, and no secret.
func TestSelftestOfTwoNodes(t *testing.T) {
	t.Parallel()
	const inFile, inJob = "from-a-file-of-the-node", "from-the-command's-shell"
	a, b := selftestMachine(1), selftestMachine(2)
	a.Put("etc/nccl.conf", "NCCL_PLUGIN_TOKEN="+inFile+" second-word\nNCCL_MIRROR=https://mirror/?sig=in-a-query")
	join := start(t, a, b)
	key, err := os.ReadFile(join[1])
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	env := []string{"NCCL_API_KEY=" + inJob, "HF_TOKEN=" + inJob, "NCCL_HARMLESS=" + string(key), "NCCL_OTHER=" + inJob,
		"FI_PROXY=me:in-a-url@proxy"} // a worker refuses a value with a slash
	code, out, errs := outsideWith(t, dir, env, append([]string{"selftest", "--nodes", "2", "-e", "4K"}, join...)...)
	t.Log("\n" + out)
	if code != 0 || statuses(out) != "ppppppppp" || strings.Count(out, "on 2 nodes and between hgx-h100-0") != 5 {
		t.Fatalf("exit %d\n%s", code, errs)
	}
	archive := readSelftest(t, dir)
	expectAll(t, archive["versions.json"], a.Host, b.Host, `"GPU driver": "550.90.07"`, `"CUDA": "12.`, `"NCCL": "2.`,
		`"libibverbs": "libibverbs.so.1`, `"kernel": "5.15`, `"busbw": "`)
	expectAll(t, archive["model.json"], "8 threads", "between GPUs", "NVLINK_GBPS")
	expectAll(t, archive["checks.txt"], "gpudirect")
	expectAll(t, archive["results.jsonl"], `"staged":0`, "NCCL_HARMLESS", "NCCL_API_KEY")
	for _, algorithm := range []string{"ring", "tree"} {
		overAll := func(line string) bool {
			var r record.Result
			return json.Unmarshal([]byte(line), &r) == nil && r.Algorithm == algorithm && !r.Auto && r.Ranks == 4 && r.InGPU()
		}
		if !slices.ContainsFunc(strings.Split(archive["results.jsonl"], "\n"), overAll) {
			t.Errorf("no %s over all GPUs", algorithm)
		}
	}
	expectAll(t, archive.text("topology.json"), "NV18", b.Host)
	expectAll(t, archive.text("nccl-between-nodes.log"), "NCCL INFO")
	expectAll(t, archive.text(""), "NCCL_PLUGIN_TOKEN")
	for name, text := range archive {
		for _, secret := range []string{string(key), inFile, "s-shell", "second-word", "in-a-query", "in-a-url"} {
			if strings.Contains(text, secret) {
				t.Errorf("%s has the secret %q", name, secret)
			}
		}
	}
}

// A selftestFault is planted on one machine.
type selftestFault struct {
	name     string
	cuda     string // lines of fakecuda.conf
	verbs    string // fakeverbs.fault
	plant    func(*Machine)
	statuses string // of the nine layers
	cause    string
	inLog    string
}

func selftestFaults() []selftestFault {
	const hang, crash = "it hangs", "SIGSEGV"
	noPorts := func(m *Machine) {
		for i := range 12 {
			if device := "mlx5_" + strconv.Itoa(i); m.links["sys/class/infiniband/"+device] != "" {
				m.Put(m.Port(device)+"/state", "2: INIT")
			}
		}
	}
	noGPUDirect := func(m *Machine) { m.SetGPUDirect(NoGPUDirect) }
	return []selftestFault{
		{name: "driver fails", cuda: "FAKECUDA_FAIL=cuInit:1:802", statuses: "Fssspsssp", cause: "fabric manager"},
		{name: "driver finds no GPU", cuda: "FAKECUDA_FAIL=cuInit:1:100", statuses: "Fssspsssp", cause: "8 NVIDIA GPUs on the PCI bus"},
		{name: "driver hangs", cuda: "FAKECUDA_FAIL=cuInit:1:-1", statuses: "Fssspsssp", cause: hang, inLog: "gpu_init"},
		{name: "driver crashes", cuda: "FAKECUDA_FAIL=cuMemAlloc_v2:1:-2", statuses: "Fssspsssp", cause: crash, inLog: "gpu_alloc"},
		{name: "kernels fail", cuda: "FAKECUDA_FAIL=cuLaunchKernel:1:719", statuses: "pFsspssFp", cause: "Xid"},
		{name: "kernels hang", cuda: "FAKECUDA_FAIL=cuLaunchKernel:1:-1", statuses: "pFsspssFp", cause: hang, inLog: "gpu_launch"},
		{name: "kernels crash", cuda: "FAKECUDA_FAIL=cuLaunchKernel:1:-2", statuses: "pFsspssFp", cause: crash, inLog: "gpu_launch"},
		{name: "a sum is wrong", cuda: "FAKECUDA_BAD=sum_float", statuses: "pFsspsspp", cause: "sum_float"},
		{name: "fused kernels are wrong", cuda: "FAKECUDA_BAD=rows", statuses: "pFsspsspp", cause: "fused segments"},
		{name: "the load is wrong", cuda: "FAKECUDA_BAD=heat", statuses: "pFsspsspp", cause: "kernel heat"},
		{name: "validation is blind", cuda: "FAKECUDA_BAD=check", statuses: "pFsspsspp", cause: "fill or check"},
		{name: "peer copies fall back", cuda: "FAKECUDA_P2P=none", statuses: "ppFpppppp", cause: "they have NVLink"},
		{name: "peer copies fail", cuda: "FAKECUDA_FAIL=cuCtxEnablePeerAccess:1:999", statuses: "ppFpppppp", cause: "enable peer access"},
		{name: "peer copies hang", cuda: "FAKECUDA_FAIL=cuCtxEnablePeerAccess:1:-1", statuses: "ppFpppppp", cause: hang},
		{name: "peer copies crash", cuda: "FAKECUDA_FAIL=cuCtxEnablePeerAccess:1:-2", statuses: "ppFpppppp", cause: crash},
		{name: "graphs fall back", cuda: "FAKECUDA_GRAPH=801", statuses: "pppFppppp", cause: "not as a graph"},
		{name: "graphs hang", cuda: "FAKECUDA_FAIL=cuGraphLaunch:1:-1", statuses: "pppFppppp", cause: hang},
		{name: "graphs crash", cuda: "FAKECUDA_FAIL=cuGraphLaunch:1:-2", statuses: "pppFppppp", cause: crash},
		{name: "queue pairs fall back", plant: noPorts, statuses: "ppppFsspp", cause: "no port can be used"},
		{name: "queue pairs fail", verbs: "any 12", statuses: "ppppFsspp", cause: "status 12"},
		{name: "queue pairs lose data", verbs: "any lose", statuses: "ppppFsspp", cause: "WRONG data"},
		{name: "queue pairs hang", verbs: "any hang", statuses: "ppppFsspp", cause: hang},
		{name: "queue pairs crash", verbs: "any crash", statuses: "ppppFsspp", cause: crash, inLog: "busbw/rdma"},
		{name: "writes fall back", plant: noGPUDirect, statuses: "pppppFspp", cause: "was staged in host memory"},
		{name: "writes fail", verbs: "to-gpu 10", statuses: "pppppFspp", cause: "the transfer was in GPU memory"},
		{name: "writes lose data", verbs: "to-gpu lose", statuses: "pppppFspp", cause: "WRONG data"},
		{name: "writes hang", verbs: "to-gpu hang", statuses: "pppppFspp", cause: hang},
		{name: "writes crash", verbs: "to-gpu crash", statuses: "pppppFspp", cause: crash},
		{name: "reads fail", verbs: "from-gpu 4", statuses: "ppppppFpp", cause: "the transfer was in GPU memory"},
		{name: "reads hang", verbs: "from-gpu hang", statuses: "ppppppFpp", cause: hang},
		{name: "reads crash", verbs: "from-gpu crash", statuses: "ppppppFpp", cause: crash},
		{name: "NCCL is wrong", cuda: "FAKENCCL_WRONG=all_reduce", statuses: "pppppppFp", cause: "WRONG data", inLog: "NCCL INFO"},
		{name: "NCCL hangs", cuda: "FAKENCCL_BLOCK=1", statuses: "pppppppFp", cause: hang, inLog: "NCCL INFO"},
		{name: "NCCL crashes", cuda: "FAKENCCL_FAIL=AllReduce:-2", statuses: "pppppppFp", cause: crash},
	}
}

func (f selftestFault) machine(n int) *Machine {
	m := selftestMachine(n, strings.Fields(f.cuda)...)
	if f.verbs != "" {
		m.Put("etc/fakeverbs.fault", f.verbs)
	}
	if f.plant != nil {
		f.plant(m)
	}
	return m
}

// A failure, a fallback, a hang or a crash is named as its layer and no other. The default run passes with the setting.
// Hangs take their time limit, so only make test-selftest has all faults.
func TestSelftestNamesTheLayer(t *testing.T) {
	quick := []string{"driver crashes", "kernels fail", "fused kernels are wrong", "graphs fall back", "writes fail"}
	for _, f := range selftestFaults() {
		if os.Getenv("BUSBW_SELFTEST") == "" && !slices.Contains(quick, f.name) {
			continue
		}
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			m, args := f.machine(1), quickSelftest()
			if f.cause == "it hangs" {
				args = quickSelftest("--timeout", "10s")
			}
			dir := install(t, m)
			code, out, errs := runIn(t, dir, m, args...)
			if code != 3 || statuses(out) != f.statuses {
				t.Fatalf("exit %d and %s, expected 3 and %s\n%s%s", code, statuses(out), f.statuses, out, errs)
			}
			t.Log("\n" + out)
			archive := readSelftest(t, dir)
			failed := archive.outcomes(t)[strings.Index(f.statuses, "F")]
			expectAll(t, out, "FAIL: "+string(failed.Layer), f.cause, "avoid "+failed.Avoid)
			if failed.Layer != selftest.NCCL {
				expectAll(t, out, "the default run passes with "+failed.Avoid)
			}
			expectAll(t, archive.text(".log"), f.inLog)
			expectNoProcess(t, dir)
		})
	}
}

// A fault that only shows between nodes is named there, and busbw run passes with the printed setting and not without.
func TestSelftestSettingAvoidsTheFault(t *testing.T) {
	requireAllSelftests(t)
	for _, f := range []selftestFault{
		{verbs: "remote 12", statuses: "ppppFsspp", cause: "FAIL: queue pairs between hgx-h100-0"},
		{verbs: "to-gpu 10", statuses: "pppppFspp", cause: "FAIL: GPUDirect write on hgx-h100-02"},
		{verbs: "from-gpu 4", statuses: "ppppppFpp", cause: "FAIL: GPUDirect read on hgx-h100-02"},
		{cuda: "FAKECUDA_FAIL=cuGraphLaunch:1:-2", statuses: "pppFppppp", cause: "FAIL: graphs on hgx-h100-02"},
		{cuda: "FAKECUDA_FAIL=cuCtxEnablePeerAccess:1:999", statuses: "ppFpppppp", cause: "FAIL: peer copies on hgx-h100-02"},
		{cuda: "FAKECUDA_FAIL=cuLaunchKernel:1:719", statuses: "pFpppppFp", cause: "FAIL: kernels on hgx-h100-02"},
	} {
		t.Run(f.verbs+f.cuda, func(t *testing.T) {
			t.Parallel()
			dir, join := t.TempDir(), append(start(t, selftestMachine(1), f.machine(2)), "--nodes", "2")
			code, out, errs := outside(t, dir, append([]string{"selftest", "-e", "8"}, join...)...)
			if code != 3 || strings.Index(statuses(out), "F") != strings.Index(f.statuses, "F") ||
				strings.Count(statuses(out), "F") != strings.Count(f.statuses, "F") {
				t.Fatalf("exit %d\n%s%s", code, out, errs)
			}
			t.Log("\n" + out)
			expectAll(t, out, f.cause)
			setting := regexp.MustCompile(`(?m)^avoid +(.*?) \(`).FindStringSubmatch(out)[1]
			args, env := append([]string{"run", "--sizes", "8,64K", "-n", "2", "-w", "0"}, join...), []string{setting}
			if code, out, _ := outside(t, dir, args...); code == 0 {
				t.Errorf("run passes without %s:\n%s", setting, out)
			}
			if strings.HasPrefix(setting, "--") {
				args, env = append(args, strings.Fields(setting)...), nil
			}
			if code, out, errs := outsideWith(t, dir, env, args...); code != 0 {
				t.Errorf("run with %s: exit %d\n%s%s", setting, code, out, errs)
			}
		})
	}
}

// NCCL over TCP does not pass between nodes whose queue pairs work.
func TestSelftestOfNCCLOverTCP(t *testing.T) {
	requireAllSelftests(t)
	join := start(t, selftestMachine(1), selftestMachine(2, "FAKENCCL_TCP=1"))
	code, out, errs := outside(t, t.TempDir(), append([]string{"selftest", "--nodes", "2", "-e", "8"}, join...)...)
	if code != 3 || statuses(out) != "pppppppFp" {
		t.Fatalf("exit %d\n%s%s", code, out, errs)
	}
	expectAll(t, out, "FAIL: NCCL between", "NCCL used TCP")
}

func requireAllSelftests(t *testing.T) {
	if os.Getenv("BUSBW_SELFTEST") == "" {
		t.Skip("make test-selftest runs it")
	}
}

// A fault that only the default run has is avoided by trial.
func TestSelftestFindsASettingForTheDefaultRun(t *testing.T) {
	t.Parallel()
	m := selftestMachine(1, "FAKECUDA_FAIL=cuGraphLaunch:300:-2") // more launches than the layer "graphs" makes
	code, out, errs := run(t, m, "selftest", "--local", "1x2", "-e", "256K")
	if code != 3 || statuses(out) != "ppppppppF" {
		t.Fatalf("exit %d\n%s%s", code, out, errs)
	}
	expectAll(t, out, "avoid --no-graph")
}

// Ctrl-C during a hang leaves an archive and no process.
func TestSelftestInterrupted(t *testing.T) {
	t.Parallel()
	m := selftestMachine(1, "FAKECUDA_FAIL=cuLaunchKernel:1:-1")
	dir := install(t, m)
	cmd := Command(dir, m, append([]string{built + "/busbw"}, quickSelftest()...)...)
	cmd.Dir = dir
	pipe, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	out := bufio.NewReader(pipe)
	first, _ := out.ReadString('\n')
	cmd.Process.Signal(os.Interrupt)
	rest, _ := io.ReadAll(out)
	if cmd.Wait(); cmd.ProcessState.ExitCode() != 1 || statuses(first+string(rest)) != "p" {
		t.Errorf("%v\n%s%s", cmd.ProcessState, first, rest)
	}
	expectAll(t, readSelftest(t, dir)["summary.txt"], "INCOMPLETE: interrupted in layer")
	expectNoProcess(t, dir)
}

// What a healthy machine lacks, or a setting switches off, is n/a.
func TestSelftestOfEachPlatform(t *testing.T) {
	requireAllSelftests(t)
	for _, p := range Platforms() {
		t.Run(p.Name, func(t *testing.T) {
			t.Parallel()
			m := New(p, 1)
			m.WithoutNCCL = p.Name == "dgx-a100"
			code, out, errs := run(t, m, "selftest", "-e", "64")
			t.Log("\n" + out)
			if got := statuses(out); code != 0 || len(got) != 9 || strings.Trim(got, "pn") != "" || m.WithoutNCCL && got[7] != 'n' {
				t.Errorf("exit %d\n%s", code, errs)
			}
		})
	}
}

// Nobody can read the log of a local worker, so busbw run prints the stack of a crash in the driver.
func TestLocalRunPrintsTheFaultingStack(t *testing.T) {
	t.Parallel()
	code, _, errs := run(t, selftestMachine(1, "FAKECUDA_FAIL=cuLaunchKernel:1:-2"), "run", "--local", "1x2", "--sizes", "8")
	if code != 1 {
		t.Errorf("exit %d", code)
	}
	expectAll(t, errs, "its runner crashed: SIGSEGV", "signal arrived during cgo execution", "gpu_launch", "busbw/worker/runner")
}

// Frameworks use peer access even where collectives do not.
func TestSelftestTriesUnusedPeerAccess(t *testing.T) {
	t.Parallel()
	m := selftestMachine(1, "FAKECUDA_SHORT_COPY=peer")
	m.Put("etc/nccl.conf", "NCCL_P2P_DISABLE=1")
	code, out, errs := run(t, m, quickSelftest()...)
	if code != 3 || statuses(out) != "ppFpppppp" {
		t.Fatalf("exit %d\n%s%s", code, out, errs)
	}
	expectAll(t, oneLine(out), "WRONG data", "another version of the GPU driver") // its checks rule out ACS and the IOMMU
}
