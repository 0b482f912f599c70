package realtest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/rdma/verbstest"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// closedPort returns a port on loopback that the test holds without listening.
func closedPort(t *testing.T) int {
	t.Helper()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { syscall.Close(fd) })
	if err := syscall.Bind(fd, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}}); err != nil {
		t.Fatal(err)
	}
	address, err := syscall.Getsockname(fd)
	if err != nil {
		t.Fatal(err)
	}
	return address.(*syscall.SockaddrInet4).Port
}

// jobLog runs a shell script, and returns the file with its output. With rdma, it runs on a fake machine with one RoCE port.
func (m machine) jobLog(script string, rdma bool) (file string, status int) {
	m.Helper()
	cmd, libraries := exec.Command("sh", "-c", script), m.dir
	if rdma {
		verbstest.NeedNamespace(m.T)
		root, verbs := m.TempDir(), filepath.Dir(verbstest.Preload(m.T, "../../../rdma"))
		const gid = "0000:0000:0000:0000:0000:ffff:c000:0201"
		verbstest.Write(m.T, root, []verbstest.Port{
			{Device: "mlx5_0", PCI: "pci0000:c0/0000:c0:01.0/0000:c1:00.0", Rate: "400 Gb/sec (4X NDR)", GIDs: []string{gid, gid}},
		})
		if err := os.Symlink("libfakeverbs.so", filepath.Join(verbs, "libibverbs.so")); err != nil {
			m.Fatal(err)
		}
		cmd, libraries = verbstest.Command(root, "sh", "-c", "export NCCL_IB_DISABLE=0; "+script), libraries+":"+verbs
	}
	cmd.Dir = m.dir
	cmd.Env = []string{"PATH=" + os.Getenv("PATH"), "LD_LIBRARY_PATH=" + libraries, "NCCL_DEBUG=INFO", "NCCL_RUNTIME_CONNECT=0",
		"NCCL_MAX_NCHANNELS=2"}
	out, err := cmd.CombinedOutput()
	// These jobs run on loopback and without GPUDirect, which are findings of their own.
	lines := slices.DeleteFunc(slices.Collect(strings.Lines(string(out))), func(l string) bool {
		return strings.Contains(l, "lo:127.0.0.1") || strings.Contains(l, "GPU Direct RDMA Disabled")
	})
	clitest.WriteFile(m.T, m.path("job.log"), strings.Join(lines, ""))
	return m.path("job.log"), clitest.ExitCode(err)
}

func TestBothCommandsExplainRealErrors(t *testing.T) {
	job := filepath.Join(t.TempDir(), "job")
	cases := []struct {
		name, script string
		rdma         bool
		id, says     string // of the failure; empty if the job runs
	}{
		{"healthy", "NCCL_HOSTID=a JOB 0 1", false, "", ""},
		{"shared GPU", "NCCL_HOSTID=a JOB 0 0", false, findingid.GPUShared, "two ranks use one GPU"},
		{"no interface", "NCCL_SOCKET_IFNAME=absent JOB 0", false, findingid.Interface, "no network interface matches"},
		{"refused", fmt.Sprintf("NCCL_SOCKET_RETRY_CNT=2 NCCL_COMM_ID=127.0.0.1:%d JOB - 1", closedPort(t)), false,
			findingid.PeerUnreachable, "socket could not be reached"},
		{"multicast", "REALNCCL_FAIL=cuMulticastCreate NCCL_NVLS_ENABLE=1 NCCL_HOSTID=a JOB 0 1 2", false, findingid.GPUFabric, "(NVLS)"},
		{"unknown", "NCCL_NET=absent JOB 0", false, findingid.NCCLMessage, "an error ended the job"},
		{"healthy RDMA", "JOB 0 8", true, "", ""},
		{"registration", "ulimit -l 64; setpriv --bounding-set -ipc_lock JOB 0 8", true, findingid.Memlock, "could not be"},
		{"queue pair", "NCCL_IB_GID_INDEX=3 JOB 0 8", true, findingid.RDMAConnect, "an empty GID entry"},
		{"shared memory", "mount -t tmpfs -o size=4k shm /dev/shm; NCCL_HOSTID=a JOB 0 1", true, findingid.Shm, "/dev/shm is full"},
	}
	for _, version := range []string{newest, older, oldest} {
		t.Run(version, func(t *testing.T) {
			dir := newMachine(t, version).dir
			if out, err := exec.Command("gcc", "-w", "-o", job, "testdata/job/job.c", "-ldl").CombinedOutput(); err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			for _, c := range cases {
				if version == oldest && c.id == findingid.GPUFabric { // it is built for CUDA 11, which has no multicast
					continue
				}
				if version == newest && c.id == findingid.NCCLMessage { // its message for that has a known cause
					c.id, c.says = findingid.NCCLNetwork, "no network could be started"
				}
				t.Run(c.name, func(t *testing.T) {
					file, status := machine{T: t, dir: dir}.jobLog(strings.Replace(c.script, "JOB", job, 1), c.rdma)
					expectCause(t, file, status, c.id, c.says)
				})
			}
		})
	}
}

func expectCause(t *testing.T, file string, jobStatus int, id, says string) {
	t.Helper()
	imported, _, importStatus := clitest.Run(t, "import", file)
	checked, _, checkStatus := clitest.Run(t, "check", "--from", file, "--format", "json")
	var report struct{ Findings []record.Finding }
	_ = json.Unmarshal([]byte(checked), &report) // a healthy log may have nothing to check
	var first record.Finding
	if i := slices.IndexFunc(report.Findings, func(f record.Finding) bool { return f.Verdict == record.Fail }); i >= 0 {
		first = report.Findings[i]
	}
	conclusion := strings.Join(strings.Fields(imported[strings.LastIndex(imported, "\n\n")+1:]), " ")
	fails := id != ""
	statusesAgree := (jobStatus != 0) == fails && (importStatus == 3) == fails && (checkStatus == 3) == fails
	if !statusesAgree || first.ID != id || !strings.Contains(first.Got, says) || !strings.Contains(conclusion, says) {
		t.Errorf("expected %q, %q; the job exits with %d\ncheck, exit %d: %+v\nimport, exit %d: %s",
			id, says, jobStatus, checkStatus, first, importStatus, imported)
	}
}

// NCCL logs further warnings and its call stack after the one that has the cause.
func TestRunExplainsARealError(t *testing.T) {
	m := newMachine(t, newest, "REALNCCL_FAIL=cuMulticastCreate")
	o := m.busbw("NCCL_NVLS_ENABLE=1 run --local 1x3 --scope global --op all_reduce --sizes 1M")
	results := clitest.Results(t, o.dir)
	if len(results) != 1 || !strings.Contains(results[0].ErrorCause.What, "(NVLS)") || strings.Contains(o.all, "Xid") {
		t.Errorf("exit %d: %s", o.status, o.all)
	}
}
