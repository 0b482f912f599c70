//go:build linux && cgo

package rdma

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"busbw/collectives/ncclenv"
	"busbw/rdma/verbstest"
)

// Soft-RoCE rejects dma-bufs and foreign addresses. Both attempts are reported with their reasons, so staging is
// never silent.
func TestRegisterGPURefused(t *testing.T) {
	r, s := rail(t, nil)
	d, err := Open(r, s)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if d.DMABuf() == nil {
		t.Skipf("%s takes dma-bufs", d)
	}
	var m unmappedMemory
	region, err := d.RegisterGPU(&m)
	tried, _ := errors.AsType[Refusal](err)
	if region != nil || m.exported || len(tried) != 2 {
		t.Fatalf("region %v, exported %t, %v", region, m.exported, err)
	}
	if tried[0].How != "dma-buf" || !errors.Is(tried[0].Err, syscall.EOPNOTSUPP) {
		t.Errorf("dma-buf: %v", tried[0].Err)
	}
	if tried[1].How != "peer memory" || tried[1].Err == nil || !strings.Contains(tried[1].Err.Error(), "nvidia_peermem") {
		t.Errorf("peer memory: %v", tried[1].Err)
	}
}

// With a locked-memory limit and without CAP_IPC_LOCK, the error names the limit, the requested size and where to
// raise the limit.
func TestMemlockLimit(t *testing.T) {
	const inside = "BUSBW_TEST_MEMLOCK"
	if os.Getenv(inside) != "" {
		r, s := rail(t, nil)
		d, err := Open(r, s)
		if err != nil {
			t.Fatal(err)
		}
		mem, err := mapMemory(1 << 20)
		if err != nil {
			t.Fatal(err)
		}
		_, err = d.Register(mem)
		t.Logf("REFUSED %v", err)
		return
	}
	rail(t, nil)
	if os.Getuid() != 0 {
		t.Skip("only root can give up its rights here")
	}
	cmd := exec.Command("/bin/sh", "-c", "ulimit -l 64; exec \"$0\" -test.v -test.run '^TestMemlockLimit$'", os.Args[0])
	cmd.Env = append(os.Environ(), inside+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: 65534, Gid: 65534}}
	for _, dev := range []string{"/dev/infiniband/uverbs0", "/dev/infiniband", "/dev/null"} { // world-readable, as udev's rule makes it
		os.Chmod(dev, 0o777)
	}
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "may lock 65536 bytes") ||
		!strings.Contains(string(out), "needs 1048576") || !strings.Contains(string(out), "LimitMEMLOCK=infinity") {
		t.Errorf("%v\n%s", err, out)
	}
}

// A device without RC queue pairs is rejected when it is opened, with the reason. The run then uses TCP.
func TestOpenNeedsRC(t *testing.T) {
	if !onFakeVerbs(t, []verbstest.Port{
		{Device: "mlx5_0", PCI: "pci0000:15/0000:18:00.0", Rate: "400 Gb/sec (4X NDR)", LID: 5, GIDs: []string{"fe80::a"}},
		{Device: "efa_0", PCI: "pci0000:15/0000:19:00.0", Rate: "100 Gb/sec (4X EDR)", GIDs: []string{"fe80::b"}, Node: "7: unspecified"},
		{Device: "siw_0", PCI: "pci0000:15/0000:1a:00.0", Rate: "100 Gb/sec (4X EDR)", GIDs: []string{"fe80::c"}, Node: "4: RNIC"},
	}) {
		return
	}
	hcas, err := HCAs(os.DirFS("/"))
	if err != nil || len(hcas) != 3 {
		t.Fatal(hcas, err)
	}
	want := map[string]string{"mlx5_0": "", "efa_0": "efa_0:1: the device has no RC queue pairs", "siw_0": "librdmacm"}
	for _, h := range hcas {
		d, err := Open(Rail{h, h.Ports[0]}, ncclenv.IB{GIDIndex: -1})
		if want := want[h.Name]; (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", h.Name, err, want)
		}
		if err == nil {
			d.Close()
		}
	}
}

// Data-direct is detected on the mlx5 devices that have it, and only if libmlx5 is installed.
func TestHasDataDirect(t *testing.T) {
	port := func(name, pci string, more map[string]string) verbstest.Port {
		return verbstest.Port{Device: name, PCI: "pci0000:15/" + pci, Rate: "400 Gb/sec (4X NDR)", LID: 5,
			GIDs: []string{"fe80::a"}, More: more}
	}
	marker := map[string]string{"data_direct": "1"}
	ports := []verbstest.Port{
		port("bnxt_re0", "0000:17:00.0", marker),
		port("mlx5_0", "0000:18:00.0", marker),
		port("mlx5_1", "0000:19:00.0", nil),
	}
	if !onFakeVerbs(t, ports) {
		return
	}
	hcas, err := HCAs(os.DirFS("/"))
	if err != nil || len(hcas) != len(ports) {
		t.Fatalf("%d devices, %v", len(hcas), err)
	}
	settings, _, err := ParseSettings(nil)
	if err != nil {
		t.Fatal(err)
	}
	expect := func(withDataDirect string) {
		t.Helper()
		for _, hca := range hcas {
			d, err := Open(Rail{hca, hca.Ports[0]}, settings)
			if err != nil {
				t.Fatal(err)
			}
			if got := d.HasDataDirect(); got != (hca.Name == withDataDirect) {
				t.Errorf("%s: data-direct %t, expected it only on %q", hca.Name, got, withDataDirect)
			}
			if err := d.Close(); err != nil {
				t.Error(err)
			}
		}
	}
	// The fakes are in a directory of this test. An invalid file there hides a libmlx5 of the system.
	library := filepath.Join(os.Getenv("LD_LIBRARY_PATH"), "libmlx5.so.1")
	if err := os.WriteFile(library, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	expect("")
	out, err := exec.Command("gcc", "-fPIC", "-shared", "-o", library, "testdata/fakemlx5/mlx5.c").CombinedOutput()
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	expect("mlx5_0")
}

// P_Key changes and events of another port are warnings. The same events of the port in use stay fatal.
func TestEventSeverity(t *testing.T) {
	dualPort := verbstest.Port{
		Device: "mlx4_0", PCI: "pci0000:15/0000:18:00.0", Rate: "40 Gb/sec (4X QDR)", LID: 5, GIDs: []string{"fe80::a"},
		More: map[string]string{"../2/state": "4: ACTIVE", "../2/lid": "0x6"},
	}
	if !onFakeVerbs(t, []verbstest.Port{dualPort}) {
		return
	}
	hcas, err := HCAs(os.DirFS("/"))
	if err != nil {
		t.Fatal(err)
	}
	settings, _, err := ParseSettings(nil)
	if err != nil {
		t.Fatal(err)
	}
	d, err := Open(Rail{hcas[0], hcas[0].Ports[0]}, settings)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	for _, step := range []struct {
		file, text string
		event      string
		fatal      bool
	}{
		{"1/pkeys/1", "0x8001", "mlx4_0 port 1 reported PKEY_CHANGE", false},
		{"2/lid", "0x7", "mlx4_0 port 2 reported LID_CHANGE", false},
		{"2/state", "1: DOWN", "mlx4_0 port 2 reported PORT_ERR", false},
		{"1/lid", "0x8", "mlx4_0 port 1 reported LID_CHANGE", true},
		{"1/state", "1: DOWN", "mlx4_0 port 1 reported PORT_ERR", true},
	} {
		if err := os.WriteFile("/sys/class/infiniband/mlx4_0/ports/"+step.file, []byte(step.text), 0o600); err != nil {
			t.Fatal(err)
		}
		var got []string
		trouble := d.FatalEvent()
		if trouble != nil {
			got = append(got, trouble.Error())
		}
		for _, e := range d.TakeWarnings() {
			got = append(got, e.Error())
		}
		if (trouble != nil) != step.fatal || len(got) != 1 || !strings.HasPrefix(got[0], step.event) {
			t.Errorf("%s: events %q, error %v; expected %q, fatal %t", step.file, got, trouble, step.event, step.fatal)
		}
	}
}

// A queue pair gets the largest inline size that its device accepts.
func TestWithMaxInline(t *testing.T) {
	device := func(limit int) func(int) (*int, error) {
		return func(inline int) (*int, error) {
			if inline > limit {
				return nil, syscall.EINVAL
			}
			return &inline, nil
		}
	}
	for limit, want := range map[int]int{828: 256, 255: 96, 96: 96, 95: 64, 63: 0} {
		got, err := withMaxInline(device(limit))
		if err != nil {
			t.Fatalf("limit %d: %v", limit, err)
		}
		if *got != want {
			t.Errorf("limit %d: inline size %d, expected %d", limit, *got, want)
		}
	}
	if got, err := withMaxInline(device(-1)); got != nil || !errors.Is(err, syscall.EINVAL) {
		t.Errorf("a device that refuses every size: %v, %v", got, err)
	}
}

// unmappedMemory is GPU memory that no driver knows.
type unmappedMemory struct{ exported bool }

func (*unmappedMemory) Address() uint64    { return 0x7f00deadb000 }
func (*unmappedMemory) Size() int64        { return 4096 }
func (*unmappedMemory) PrepareRDMA() error { return nil }
func (*unmappedMemory) Own(io.Closer)      {}

func (m *unmappedMemory) Export(bool) (int, uint64, error) {
	m.exported = true
	return -1, 0, nil
}
