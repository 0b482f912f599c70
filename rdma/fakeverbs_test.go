//go:build linux && cgo

package rdma

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"busbw/rdma/verbstest"
)

// onFakeVerbs reruns the calling test in a new process on a fake machine with these ports. It returns true in that
// process. If it returns false, the caller should return.
func onFakeVerbs(t *testing.T, ports []verbstest.Port) bool {
	t.Helper()
	const inside = "BUSBW_TEST_STANDIN"
	if os.Getenv(inside) == t.Name() {
		return true
	}
	runOnFakeVerbs(t, ports, "^"+regexp.QuoteMeta(t.Name())+"$", inside+"="+t.Name())
	return false
}

// runOnFakeVerbs runs tests of this package on a fake machine.
func runOnFakeVerbs(t *testing.T, ports []verbstest.Port, tests string, env ...string) {
	t.Helper()
	verbstest.NeedNamespace(t)
	lib, root := verbstest.Library(t, "."), t.TempDir()
	verbstest.Write(t, root, ports)
	cmd := verbstest.Command(root, os.Args[0], "-test.v", "-test.short", "-test.count=1", "-test.run", tests)
	cmd.Env = append(append(os.Environ(), "LD_LIBRARY_PATH="+lib), env...)
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), "--- PASS") || strings.Contains(string(out), "--- SKIP") {
		t.Errorf("on the fake libibverbs: %v\n%s", err, out)
	}
}

// The tests of links and pairs pass on InfiniBand and on RoCE.
func TestOnFakeVerbs(t *testing.T) {
	for name, port := range map[string]verbstest.Port{
		"InfiniBand": {Device: "mlx5_0", PCI: "pci0000:15/0000:18:00.0", Rate: "400 Gb/sec (4X NDR)", LID: 5, GIDs: []string{"fe80::a"}},
		"RoCE": {Device: "mlx5_0", PCI: "pci0000:15/0000:18:00.0", Rate: "400 Gb/sec (4X NDR)",
			GIDs: []string{"fe80::a", "fe80::a", "::ffff:10.0.0.1", "::ffff:10.0.0.1"}},
	} {
		t.Run(name, func(t *testing.T) {
			// Short runs omit the tests with time limits, and run the long suites on one link layer.
			tests := "^Test(Link|Pair|Conformance)"
			switch {
			case testing.Short() && port.LID == 0:
				tests = "^Test(LinkAttributes|Pair)$"
			case testing.Short():
				tests = "^Test(LinkExchange|LinkAbort|LinkAttributes|Pair|PairGivesUp|Conformance)$"
			}
			// At this rate a message of TestPairSlow takes 84 ms, however fast the machine copies.
			runOnFakeVerbs(t, []verbstest.Port{port}, tests, "FAKEVERBS_GBPS=0.4")
		})
	}
}

// Two different devices agree on their common ECE options, and use a global route if the port requires one. They
// also connect if ECE is disabled or unsupported.
func TestUnlikeDevices(t *testing.T) {
	port := func(n int, ece string) verbstest.Port {
		return verbstest.Port{Device: fmt.Sprintf("mlx5_%d", n), PCI: fmt.Sprintf("pci0000:15/0000:1%d:00.0", n),
			Rate: "400 Gb/sec (4X NDR)", LID: 5 + n, GIDs: []string{fmt.Sprintf("fe80::%d", n+1)},
			More: map[string]string{"ece": ece, "grh_required": "1"}}
	}
	if !onFakeVerbs(t, []verbstest.Port{port(0, "0x6"), port(1, "0x3"), port(2, "0")}) {
		return
	}
	hcas, err := HCAs(os.DirFS("/"))
	if err != nil {
		t.Fatal(err)
	}
	for _, tc := range []struct {
		peer   int // device
		enable string
		want   uint32
	}{{1, "1", 2}, {0, "1", 6}, {2, "1", 0}, {1, "0", 0}} {
		s, _, err := ParseSettings(map[string]string{"NCCL_IB_ECE_ENABLE": tc.enable})
		if err != nil {
			t.Fatal(err)
		}
		var ls [2]*Link
		for i, device := range []int{0, tc.peer} {
			d, err := Open(Rail{hcas[device], hcas[device].Ports[0]}, s)
			if err != nil {
				t.Fatal(err)
			}
			if ls[i], err = NewLink(d, LinkConfig{Rank: i, Peers: []int{1 - i}}); err != nil {
				t.Fatal(err)
			}
			defer func() {
				if err := errors.Join(ls[i].Close(), d.Close()); err != nil {
					t.Error(err)
				}
			}()
		}
		for i, l := range ls {
			h, err := ls[1-i].Hello(i)
			if err == nil {
				err = l.Connect(1-i, h)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		for i, l := range ls {
			if as, err := l.Attributes(1 - i); err != nil || as[0].ECE != tc.want {
				t.Errorf("device 0 with device %d, NCCL_IB_ECE_ENABLE=%s: end %d has options %+v, %v; want %#x", tc.peer,
					tc.enable, i, as, err, tc.want)
			}
		}
		got := make([]byte, 5)
		each(t, ls[:], func(rank int, l *Link) error {
			if rank == 0 {
				return l.Send(1, []byte("hello"))
			}
			return l.Recv(0, got)
		})
		if string(got) != "hello" {
			t.Errorf("got %q", got)
		}
	}
}

// On RoCE, a connection survives rtrRetries address resolutions that time out, and reports one more.
func TestResolutionTimesOutOnFakeVerbs(t *testing.T) {
	port := func(n int) verbstest.Port {
		gid := fmt.Sprintf("::ffff:10.0.0.%d", n+1)
		return verbstest.Port{Device: fmt.Sprintf("mlx5_%d", n), PCI: fmt.Sprintf("pci0000:15/0000:1%d:00.0", n),
			Rate: "400 Gb/sec (4X NDR)", GIDs: []string{"fe80::a", "fe80::a", gid, gid}}
	}
	if !onFakeVerbs(t, []verbstest.Port{port(0), port(1)}) {
		return
	}
	hcas, err := HCAs(os.DirFS("/"))
	settings, _, err2 := ParseSettings(nil)
	if err := errors.Join(err, err2); err != nil {
		t.Fatal(err)
	}
	timeouts := filepath.Join(t.TempDir(), "arp")
	t.Setenv("FAKEVERBS_ARP", timeouts)
	for count, want := range map[int]error{1: nil, rtrRetries: nil, rtrRetries + 1: syscall.ETIMEDOUT} {
		var ends [2]*Pair
		for i := range ends {
			d, err := Open(Rail{hcas[i], hcas[i].Ports[0]}, settings)
			if err != nil {
				t.Fatal(err)
			}
			if ends[i], err = NewPair(d, PairConfig{Rank: i, Peer: 1 - i}); err != nil {
				t.Fatal(err)
			}
			defer func() {
				if err := errors.Join(ends[i].Close(), d.Close()); err != nil {
					t.Error(err)
				}
			}()
		}
		if err := os.WriteFile(timeouts, fmt.Append(nil, count), 0o600); err != nil {
			t.Fatal(err)
		}
		err := ends[0].Connect(ends[1].Hello())
		if left, _ := os.ReadFile(timeouts); !errors.Is(err, want) || len(left) > 0 {
			t.Errorf("%d time-outs, %q left: %v, want %v", count, left, err, want)
		}
	}
}
