package nodetest

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const (
	asProgram = "busbw run --local 1x2 --as all_reduce_perf -n 50 -c 0 -f 2 -b 1K -e 2K"
	onEngine  = "busbw run --local 1x2 --engine nccl --op all_reduce --scope global -n 50 -w 1 -c 0 --sizes 1K,2K"
	ncclSweep = "busbw sweep --local 1x2 --engine nccl --op all_reduce --scope global -n 2 -w 1 -c 0 --sizes 1K --launches 2 --aa 0" +
		" --env NCCL_ALGO=Tree"
)

// These hold for whoever types --as or --engine nccl in place of mpirun and nccl-tests.
func TestTheCommandThatUsersKnow(t *testing.T) {
	for name, test := range map[string]func(*testing.T){
		"printed log": testPrintedLog, "log file": testLogFile, "rows": testLiveRows, "RDMA": testRunsWhereNCCLRuns,
		"other processes": testOtherProcesses,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
}

// logOf enters a command, and returns the lines of NCCL on its standard error. Its standard output must have none.
func (u user) logOf(line string) []string {
	u.Helper()
	ofNCCL := regexp.MustCompile(`(?m)^(fakehost:|NCCL version).*`)
	errs := u.enter(line+" >stdout", 0)
	if out, _ := os.ReadFile(u.dir + "/stdout"); ofNCCL.Match(out) {
		u.Errorf("%s: NCCL's log is on standard output", line)
	}
	return ofNCCL.FindAllString(errs, -1)
}

func countWith(lines []string, part string) int {
	return len(slices.DeleteFunc(slices.Clone(lines), func(line string) bool { return !strings.Contains(line, part) }))
}

func testPrintedLog(t *testing.T) {
	u := newUser(t, smallMachine("pod-h100", 1))
	const secret = "hush-hush"
	for _, line := range []string{asProgram, strings.Replace(onEngine, "--local 1x2", "-t 2 --format json", 1)} {
		log := u.logOf("NCCL_DEBUG=info NCCL_DEBUG_LEVELS=INFO NCCL_PLUGIN_TOKEN=" + secret + " " + line)
		if n := countWith(log, "2048 Bytes"); n < 1 || n > 4 { // the first iteration of each placement, but none of the 50
			t.Errorf("%s: %d lines for the collectives of one size", line, n)
		}
		if countWith(log, secret) > 0 || countWith(log, record.Redacted) == 0 {
			t.Errorf("%s: the secret is not redacted", line)
		}
	}
	if log := u.logOf("NCCL_DEBUG=WARN " + asProgram); !slices.Equal(log, []string{"NCCL version 2.23.4+cuda12.6"}) {
		t.Errorf("WARN prints %q", log)
	}
	if err := os.WriteFile(u.dir+"/own.conf", []byte("NCCL_DEBUG=INFO\nNCCL_DEBUG_LEVELS=INFO\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{"NCCL_CONF_FILE=$PWD/own.conf " + asProgram, "NCCL_DEBUG=INFO " + ncclSweep} {
		if log := u.logOf(line); log != nil {
			t.Errorf("%s prints %d lines", line, len(log))
		}
	}
}

func testLogFile(t *testing.T) {
	u := newUser(t, smallMachine("pod-h100", 1))
	for _, c := range []struct {
		line      string
		processes int
	}{{onEngine + " --launches 3", 6}, {ncclSweep, 8}, {asProgram, 2}} { // each replaces the log of the one before
		printed := u.logOf("NCCL_DEBUG=INFO NCCL_DEBUG_FILE=$PWD/nccl.log " + c.line)
		text, _ := os.ReadFile(u.dir + "/nccl.log")
		if n := strings.Count(string(text), "NCCL version"); n != c.processes || printed != nil {
			t.Errorf("%s: the file has %d processes, expected %d; %d lines are printed", c.line, n, c.processes, len(printed))
		}
	}
}

// While the second size hangs, the user has the row of the first and the log of both.
func testLiveRows(t *testing.T) {
	u := newUser(t, smallMachine("pod-h100", 1, "FAKENCCL_STALL=1:2048"))
	cmd := Command(u.dir, u.machine, "/bin/sh", "-c", "NCCL_DEBUG=INFO exec "+built+"/"+asProgram+" -T 600 2>&1")
	cmd.Dir = u.dir
	out, err := cmd.StdoutPipe()
	if err != nil || cmd.Start() != nil {
		t.Fatal("cannot start the run")
	}
	interrupt := func() { _ = cmd.Process.Signal(os.Interrupt) }
	late := time.AfterFunc(3*time.Minute, interrupt)
	rows, hasLog, isInTime, row := 0, false, false, regexp.MustCompile(`^ +1024 +256 +float( +\S+){10}$`)
	for lines := bufio.NewScanner(out); lines.Scan(); {
		if row.MatchString(lines.Text()) {
			rows++
		}
		hasLog = hasLog || strings.Contains(lines.Text(), "2048 Bytes")
		if rows > 0 && hasLog && late.Stop() {
			isInTime = true
			interrupt()
		}
	}
	if err, _ := cmd.Wait().(*exec.ExitError); err == nil || !isInTime || rows != 1 {
		t.Errorf("%d rows, log %t, during the hang %t, end %v", rows, hasLog, isInTime, err)
	}
}

func testRunsWhereNCCLRuns(t *testing.T) {
	var machines []*Machine
	for n := range 2 {
		m := New(storageServer("200 Gb/sec (2X NDR)"), n+1)
		m.CUDA = append(m.CUDA, "FAKENCCL_IB=1")               // even with NCCL_IB_DISABLE, as through a plugin
		m.Put(m.Port("mlx5_0")+"/counters/link_downed", "255") // a saturated counter is in every result
		machines = append(machines, m)
	}
	s, runs := newSite(t, built, machines...), 0
	putOnNodes := func(name, text string) {
		for _, node := range s.nodes {
			if err := os.WriteFile(filepath.Join(node.dir, name), []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
	}
	const run = " NCCL_SOCKET_IFNAME=bond0 busbw run --ssh 10.1.0.1,10.1.0.2 --sizes 1K -n 2 -w 1"
	measure := func(line string) (said string, r record.Result) {
		runs++
		said = s.enter(fmt.Sprintf("%s --output %d.jsonl", line, runs), 0)
		return oneLine(said), s.results(fmt.Sprint(runs, ".jsonl"))[0]
	}
	const engine = " --engine nccl --op all_reduce --scope global"
	said, usual := measure(run + engine)
	if !strings.Contains(said, "link between nodes: RDMA") || usual.Limit == nil {
		t.Fatalf("expected barriers over RDMA, and a ceiling: %+v", usual.Limit)
	}
	putOnNodes("etc/fakeverbs.fault", "open crash\n")
	s.enter(run+engine, 1)
	for _, c := range []struct {
		line, conf string
		ceiling    *record.Limit
	}{
		{run + " --as all_reduce_perf", "", usual.Limit},
		{"NCCL_IB_DISABLE=1" + run + engine, "", usual.Limit},
		{run + engine, "NCCL_NET=Socket\n", nil}, // bond0 has no known speed
	} {
		putOnNodes("etc/nccl.conf", c.conf)
		_, r := measure(c.line)
		isDown := func(c record.Counter) bool { return c.Name == "link_downed" && c.Saturated }
		if !reflect.DeepEqual(r.Limit, c.ceiling) || !slices.ContainsFunc(r.Counters, isDown) {
			t.Errorf("%+v: ceiling %+v, counters %+v", c, r.Limit, r.Counters)
		}
	}
	s.enter("NCCL_SOCKET_IFNAME=bond0 busbw sweep --ssh 10.1.0.1,10.1.0.2 --sizes 1K -n 2 -w 1 --launches 2 --aa 0 --env NCCL_ALGO=Tree", 0)
	putOnNodes("etc/nccl.conf", "NCCL_IB_HCA=mlx5_0, mlx5_1\n")
	const blanks = "NCCL_IB_HCA has blanks"
	if said, _ := measure(run + " --as all_reduce_perf"); strings.Count(said, blanks) != 1 {
		t.Errorf("expected one warning of the blanks: %s", said)
	}
}

func testOtherProcesses(t *testing.T) {
	m := smallMachine("pod-h100", 1)
	m.NVML = append(m.NVML, "1.pid=4242", "3.pid=4711") // no rank uses the second
	u := newUser(t, m)
	u.enter(onEngine+" --output r.jsonl", 0)
	for _, line := range []string{asProgram + " 2>&1 | tail -n 2", "busbw report r.jsonl", ncclSweep + " 2>/dev/null"} {
		if out := oneLine(u.enter(line, 0)); !strings.Contains(out, "GPU 1: in use by processes [4242]") || strings.Contains(out, "[4711]") {
			t.Errorf("%s: expected only process 4242", line)
		}
	}
	found := u.results("r.jsonl")[0].GPUProcesses
	if len(found) != 1 || found[0].ID != findingid.GPUProcesses || found[0].Node != m.Host || found[0].Verdict != record.Warn {
		t.Errorf("stored: %+v", found)
	}
}
