//go:build linux && cgo

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/pairs"
	"busbw/rdma/verbstest"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/worker/gpu/gputest"
)

// hosts starts a worker on each of some machines with fake RDMA ports, and returns the flags that join them. more
// is a directory of additional libraries.
func hosts(t *testing.T, ranks int, more string, machines ...[]verbstest.Port) (join []string) {
	t.Helper()
	var all []machine
	for _, ports := range machines {
		all = append(all, machine{ports, more})
	}
	return startMachines(t, ranks, all)
}

// A machine has fake RDMA ports, and a directory of additional libraries.
type machine struct {
	ports     []verbstest.Port
	libraries string
}

// startMachines is hosts for machines whose libraries differ.
func startMachines(t *testing.T, ranks int, machines []machine) (join []string) {
	t.Helper()
	verbstest.Need(t)
	lib := verbstest.Library(t, "../../../rdma")
	secret := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(secret, []byte(strings.Repeat("5a", 32)+"\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	home := t.TempDir()
	if err := os.WriteFile(filepath.Join(home, ".nccl.conf"), []byte("NCCL_IB_TIMEOUT=21\nTOKEN=hush\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	for i, m := range machines {
		root := t.TempDir()
		verbstest.Write(t, root, m.ports)
		cmd, _, errs := clitest.Command(t, "worker", "--secret-file", secret, "--bind", hostAddr(i), "--ranks", fmt.Sprint(ranks), "--name", fmt.Sprintf("h%d", i))
		if i > 0 {
			cmd.Args = append(cmd.Args, "--join", hostAddr(0))
		}
		on := verbstest.Command(root, cmd.Path, cmd.Args[1:]...)
		cmd.Path, cmd.Args, cmd.Env = on.Path, on.Args, append(cmd.Env, "LD_LIBRARY_PATH="+lib+":"+m.libraries, "HOME="+home)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
			if t.Failed() {
				t.Logf("worker %d: %s", i, errs)
			}
		})
	}
	return []string{"--secret-file", secret, "--bind", "127.0.0.1:0", "--join", hostAddr(0), "--nodes", fmt.Sprint(len(machines))}
}

func hostAddr(i int) string { return fmt.Sprintf("127.0.0.1:%d", 17946+i) }

// twoPorts returns a machine's two InfiniBand data ports, slow enough for this machine to reach their rate, and a
// storage port.
func twoPorts(machine int) []verbstest.Port {
	port := func(n int, pci string) verbstest.Port {
		return verbstest.Port{Device: fmt.Sprintf("mlx5_%d", n), PCI: pci, Type: "MT26428", Rate: "40 Gb/sec (4X QDR)",
			LID: 10*machine + n + 1, GIDs: []string{fmt.Sprintf("fe80::a088:c203:%x:%x", machine+1, n+1)}}
	}
	storage := port(2, "pci0000:37/0000:37:05.0/0000:3b:00.0")
	storage.LID, storage.Rate = 0, "10 Gb/sec (1X QDR)"
	storage.Hidden = machine == 1 // a container that was given the other two
	return []verbstest.Port{port(0, "pci0000:15/0000:15:01.0/0000:18:00.0"), port(1, "pci0000:37/0000:37:01.0/0000:3a:00.0"), storage}
}

// On two machines with RDMA ports, collectives, link tests and pairs use queue pairs, configured by the machines'
// own nccl.conf. Both pass acceptance.
func TestMachinesWithRDMA(t *testing.T) {
	if testing.Short() {
		t.Skip("judges speed")
	}
	join := hosts(t, 2, "", twoPorts(0), twoPorts(1))
	for _, args := range []string{
		"run --op all_reduce,broadcast --sizes 8,100K -n 3",
		"link --test write_bw,write_lat,send_lat -s 4K -D 0s",
		"pairs --bytes 256K --time 5ms",
		"accept --bytes 64K --time 1ms --watch 0s --min 0.000001 --min-both 0.000001",
	} {
		cmd, out, errs := clitest.Command(t, append(strings.Fields(args), join...)...)
		// Two busy CPUs make uneven links, so the verdict of pairs is not checked.
		if status := clitest.ExitCode(cmd.Run()); status != exitOK && (status == exitUsage || cmd.Args[1] != "pairs" || !strings.Contains(out.String(), "result")) {
			t.Errorf("%s: exit %d\n%s\n%s", args, status, out, errs)
			continue
		}
		if cmd.Args[1] == "run" {
			for _, want := range []string{"set on all nodes: NCCL_IB_TIMEOUT=21 by ",
				"not used: mlx5_2:1 (10 Gb/s Ethernet), because the data ports are 40 Gb/s InfiniBand", "mlx5_2 is not used: hidden from this container"} {
				if !strings.Contains(errs.String(), want) {
					t.Errorf("the header lacks %q:\n%s", want, errs)
				}
			}
		}
		if cmd.Args[1] == "accept" {
			if !strings.Contains(out.String(), "all 2 nodes passed") || !strings.Contains(out.String(), "port, one way") {
				t.Errorf("accept:\n%s\n%s", out, errs)
			}
			continue
		}
		for _, r := range clitest.Results(t, cmd.Dir) {
			if r.Verbs != nil && (!strings.Contains(strings.Join(r.Verbs.Attributes, ";"), "timeout 21") ||
				!strings.HasPrefix(r.Effective["NCCL_IB_TIMEOUT"], "21 by ")) && r.Op != "nic_loopback" {
				t.Errorf("%s: %s: %q, effective %v", args, r.Op, r.Verbs.Attributes, r.Effective)
			}
			if between := r.Nodes > 1 && r.Scope != "intra"; r.Error != "" || r.Wrong != nil && *r.Wrong != 0 || between && (r.Verbs == nil || !strings.Contains(r.Link, "verbs")) {
				t.Errorf("%s: %s %s over %s: %s, wrong %v, verbs %+v", args, r.Scope, r.Op, r.Link, r.Error, r.Wrong, r.Verbs)
			}
		}
	}
}

// Queue pairs between machines access GPU memory directly, through a dma-buf.
func TestMachinesWithRDMAAndGPUs(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	join := hosts(t, 2, cudaDriver(t, "FAKECUDA_DMABUF=1"), twoPorts(0), twoPorts(1))
	cmd, out, errs := clitest.Command(t, append(strings.Fields("run --memory gpu --op all_reduce,alltoall --scope cross,global --sizes 100004 -n 2 -w 0"), join...)...)
	cmd.Env = append(cmd.Env, "NCCL_NET_GDR_LEVEL=SYS")
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	for _, r := range clitest.Results(t, cmd.Dir) {
		if r.Memory != "cuda" || r.Wrong == nil || *r.Wrong != 0 || r.Effective["gpu direct rdma"] != "dma-buf" {
			t.Errorf("%s %s in %s memory: wrong %v, %v, notes %q", r.Scope, r.Op, r.Memory, r.Wrong, r.Effective, r.Notes)
		}
	}
}

// Pairs stream from GPU memory by default, on every port. A node that cannot register GPU memory is named, and the
// others are measured all the same.
func TestPairsStreamInGPUMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds for each cluster")
	}
	const dmabuf, neither = "FAKECUDA_DEVICES=2\nFAKECUDA_DMABUF=1", "FAKECUDA_DEVICES=2"
	for _, c := range []struct {
		name, flags string
		cuda        []string // configuration of each node's driver
		memory      string
		faulty      []int // the node of each port without GPUDirect
		message     string
	}{
		{name: "host", flags: "--memory host", cuda: []string{dmabuf, dmabuf}, memory: "host", message: "RDMA writes in host memory"},
		{name: "no node registers", cuda: []string{neither, neither}, memory: "host", message: "no port can use GPU memory"},
		{name: "one node does not", cuda: []string{dmabuf, dmabuf, neither}, memory: "cuda", faulty: []int{2, 2}, message: "RDMA writes in GPU memory"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var machines []machine
			for i, conf := range c.cuda {
				machines = append(machines, machine{twoPorts(i), cudaDriver(t, conf)})
			}
			args := strings.Fields("pairs --bytes 256K --time 2ms --min 0.00001 --min-both 0.00001 " + c.flags)
			cmd, out, errs := clitest.Command(t, append(args, startMachines(t, 2, machines)...)...)
			status := clitest.ExitCode(cmd.Run())
			if status != exitFound && (c.faulty != nil || status != exitOK) || !strings.Contains(errs.String()+out.String(), c.message) {
				t.Fatalf("exit %d, want %q\n%s\n%s", status, c.message, out, errs)
			}
			results := clitest.Results(t, cmd.Dir)
			want := pairs.TestKind{Streamed: true, Link: record.LinkVerbs, Memory: c.memory, Engine: record.NativeEngine}
			if kind := pairs.KindOf(results); kind != want {
				t.Errorf("measured %+v, want %+v", kind, want)
			}
			var faulty []int
			for _, f := range pairs.GPUFaults(results) {
				faulty = append(faulty, f.Node)
			}
			if !slices.Equal(faulty, c.faulty) {
				t.Errorf("ports without GPUDirect on nodes %v, want %v", faulty, c.faulty)
			}
			for _, r := range results {
				if r.Op == naming.WriteBandwidth && r.Error == "" && (r.Wrong == nil || *r.Wrong != 0) {
					t.Errorf("%v in %s memory was not validated, or is wrong: %q", r.Pairs, r.Memory, r.Notes)
				}
			}
			table, _, err := pairs.FromResults(results)
			if err != nil || table.Rails != 2 || len(table.Latency) != len(c.cuda)*(len(c.cuda)-1) {
				t.Fatalf("%v, table %+v", err, table)
			}
			for _, s := range table.Bandwidth {
				if failed := s.Value == pairs.FailedGBps; failed != (slices.Contains(c.faulty, s.A) || slices.Contains(c.faulty, s.B)) {
					t.Errorf("sample %+v", s)
				}
			}
		})
	}
}

// cudaDriver returns a directory with the fake CUDA driver and its configuration.
func cudaDriver(t *testing.T, conf string) string {
	t.Helper()
	return gputest.Install(t, gpuDir, conf)
}

// A watch streams from GPU memory, and continues its history in host memory.
func TestWatchStreams(t *testing.T) {
	if testing.Short() {
		t.Skip("watches for seconds")
	}
	join := hosts(t, 2, cudaDriver(t, "FAKECUDA_DEVICES=2\nFAKECUDA_DMABUF=1"), twoPorts(0), twoPorts(1))
	join = join[:slices.Index(join, "--nodes")] // a watch waits for no number of nodes
	history := filepath.Join(t.TempDir(), "h.jsonl")
	for _, c := range []struct{ flag, memory string }{{"auto", "cuda"}, {"host", "host"}} {
		cmd, out, errs := clitest.Command(t, append(strings.Fields("watch --bytes 64K --every 500ms --soak 5s --memory "+c.flag+" --output "+history), join...)...)
		if status := clitest.ExitCode(cmd.Run()); status != exitOK {
			t.Fatalf("exit %d\n%s\n%s", status, out, errs)
		}
		results, _, err := store.ReadFile(history)
		if kind := pairs.KindOf(results); err != nil || !kind.Streamed || kind.Memory != c.memory || results[0].Memory != "cuda" {
			t.Fatalf("--memory %s: %+v, %v", c.flag, kind, err)
		}
	}
}
