package realtest

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
)

// The calls are those of nccl-tests 2.19, on a rank that is not the root. Arguments are the buffers and the count, or
// the count and the peer.
func TestCallsOfEachOperation(t *testing.T) {
	current := map[string]string{
		"all_reduce": "ncclAllReduce(in,out,2048)", "broadcast": "ncclBroadcast(in,out,2048)", "reduce": "ncclReduce(in,out,2048)",
		"all_gather": "ncclAllGather(in,out,1024)", "reduce_scatter": "ncclReduceScatter(in,out,1024)",
		"alltoall": "ncclAlltoAll(in,out,1024)", "gather": "ncclGather(in,out,1024)", "scatter": "ncclScatter(in,out,1024)",
		"sendrecv": "ncclSend(2048,1)ncclRecv(2048,1)",
	}
	earlier := maps.Clone(current)
	earlier["alltoall"] = "ncclSend(1024,0)ncclRecv(1024,0)ncclSend(1024,1)ncclRecv(1024,1)"
	earlier["gather"], earlier["scatter"] = "ncclSend(1024,1)", "ncclRecv(1024,1)"
	for version, calls := range map[string]map[string]string{newest: current, older: earlier} {
		t.Run(version, func(t *testing.T) {
			m := newMachine(t, version, "REALNCCL_CALLS=1")
			want := `^(ncclMemAlloc\(\d+\)){2}`
			for _, r := range m.measure(len(calls), "run --local 1x2 --scope global --sizes 8K -r 1 --op "+allOps) {
				want += `(ncclMemAlloc\(\d+\))*(` + regexp.QuoteMeta(calls[r.Op]) + "){4,}"
			}
			got := strings.Join(regexp.MustCompile(`nccl\w+\(.*\)`).FindAllString(m.read(m.path("trace")), -1), "")
			if !regexp.MustCompile(want + "$").MatchString(got) {
				t.Errorf("\n%s\nexpected\n%s", got, want)
			}
		})
	}
}

// read returns the text of all files that match a pattern.
func (m machine) read(pattern string) (all string) {
	m.Helper()
	paths, _ := filepath.Glob(pattern)
	for _, path := range paths {
		text, err := os.ReadFile(path)
		if err != nil {
			m.Fatal(err)
		}
		all += string(text)
	}
	return all
}

// logged runs a command with n results, and returns what NCCL logged of a subsystem.
func (m machine) logged(subsystem string, n int, line string) string {
	m.Helper()
	dir := m.TempDir()
	m.measure(n, "NCCL_DEBUG=INFO NCCL_DEBUG_SUBSYS="+subsystem+" NCCL_DEBUG_FILE="+dir+"/log.%p "+line)
	return m.read(dir + "/log.*")
}

func TestOnlySendrecvLimitsItsPeers(t *testing.T) {
	m := newMachine(t, newest)
	for ops, limited := range map[string]int{"alltoall": 0, "alltoall,sendrecv": 2, "sendrecv,alltoall": 2} {
		n := strings.Count(ops, ",") + 1
		log := m.logged("ENV", n, "run --local 1x2 --scope global --sizes 8K --op "+ops)
		peers, centric := strings.Count(log, "maxP2pPeers set to 2"), strings.Count(log, "nvlinkCentricSched set to 1")
		if peers != limited || centric != 2*n {
			t.Errorf("%s: %d communicators have two peers, and %d are NVLink-centric\n%s", ops, peers, centric, log)
		}
	}
}

// A rank that has registered its buffers waits for those of its neighbor.
func TestAllRanksRegisterOrNone(t *testing.T) {
	m := newMachine(t, newest)
	registration := regexp.MustCompile(`\[(\d+)\] NCCL INFO .*IPC register`)
	for op, want := range map[string][]int{"broadcast": {4}, "reduce": {0, 4}} {
		gpus := map[string]bool{}
		for _, match := range registration.FindAllStringSubmatch(m.logged("REG", 1, "run --local 2x2 --scope global --sizes 8M -R 1 --op "+op), -1) {
			gpus[match[1]] = true
		}
		if !slices.Contains(want, len(gpus)) {
			t.Errorf("%s: of 4 GPUs, these registered: %v", op, gpus)
		}
	}
}

func TestCopyEnginesMoveData(t *testing.T) {
	const (
		line   = "NCCL_NVLS_ENABLE=0 run --local 1x4 --scope global --op all_gather,alltoall --sizes 64K -R 2 -x 2 -c 1"
		driver = "FAKECUDA_DRIVER=12060" // before cudaMemcpyBatchAsync
	)
	for payload, wrong := range map[string]int64{"whole": 0, "short": 4 * 4} { // each rank gets a copy from each
		o := newMachine(t, newest, driver, "REALNCCL_PAYLOAD="+payload).busbw(line)
		results := clitest.Results(t, o.dir)
		if len(results) != 2 || (o.status == 0) != (wrong == 0) {
			t.Fatalf("%s: exit %d\n%s", payload, o.status, o.all)
		}
		for _, r := range results {
			if r.Wrong == nil || *r.Wrong != wrong || r.Effective[record.NCCLAlgorithm] != nccllog.CopyEngine {
				t.Errorf("%s, %s: expected %d wrong elements from the copy engines: %v\n%s", payload, r.Op, wrong, r.Effective, o.all)
			}
		}
	}
}
