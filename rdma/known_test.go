//go:build linux && cgo

package rdma

import (
	"bytes"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"busbw/rdma/verbstest"
	"busbw/reports/hardware/naming"
	"busbw/worker/gpu/gputest"
)

const (
	pieceBytes = 4 * minStripe // so that every port carries a stripe
	slotCount  = 4
)

// slotLinks connects ranks 0 and 1, each over the same ports. slots returns a rank's registered memory for its slots.
func slotLinks(t *testing.T, ports int, slots func(*Bundle) []byte) (links [2]*SlotLink) {
	_, s := rail(t, nil)
	hcas, err := HCAs(os.DirFS("/"))
	must(t, err)
	LocateDataDirect(hcas, s)
	for rank := range links {
		devices := make([]*Device, ports)
		for i := range devices {
			devices[i], err = Open(Rail{hcas[i], hcas[i].Ports[0]}, s)
			must(t, err)
		}
		b, err := NewBundle(devices, LinkConfig{Rank: rank, Peers: []int{1 - rank}})
		must(t, err)
		links[rank], err = b.Slots(slots(b), pieceBytes, slotCount)
		must(t, err)
	}
	for rank, l := range links {
		hello, err := links[1-rank].b.Hello(rank)
		must(t, errors.Join(err, l.b.Connect(1-rank, hello)))
	}
	return links
}

// A buffer may be reused only when every port has completed its stripe, whichever is the last.
func TestSentWaitsForEveryPortOnFakeVerbs(t *testing.T) {
	if !onFakeVerbs(t, fourPorts()) {
		return
	}
	sender := slotLinks(t, MaxBundle, func(b *Bundle) []byte { return registered(t, b, slotCount*pieceBytes) })[0]
	piece := registered(t, sender.b, pieceBytes)
	for last := range MaxBundle {
		must(t, sender.Post(1, piece))
		for i, l := range sender.b.links {
			if i != last { // that one's completion stays in its queue
				_, err := l.progress(1)
				must(t, err)
			}
		}
		early, err := sender.Sent(1)
		must(t, errors.Join(err, sender.Poll()))
		if late, err := sender.Sent(1); err != nil || early != uint64(last) || late != early+1 {
			t.Errorf("piece %d: %d are sent before port %d completes, and %d after: %v", last+1, early, last, late, err)
		}
	}
}

// exportedMemory is GPU memory as the fake libibverbs sees it: a file, and addresses at which it is not mapped.
type exportedMemory struct {
	file      *os.File
	addresses []byte
}

func (m exportedMemory) Address() uint64    { return address(m.addresses) }
func (m exportedMemory) Size() int64        { return int64(len(m.addresses)) }
func (m exportedMemory) PrepareRDMA() error { return nil }
func (m exportedMemory) Own(io.Closer)      {}

func (m exportedMemory) Export(bool) (int, uint64, error) {
	fd, err := unix.Dup(int(m.file.Fd()))
	return fd, 0, err
}

// Before a piece is taken, each data-direct interface that wrote a part of it has flushed that by a read.
func TestDataDirectWritesAreFlushedOnFakeVerbs(t *testing.T) {
	ports := fourPorts()
	ports[1].More, ports[2].More = map[string]string{"data_direct": "1"}, map[string]string{"data_direct": "1"}
	if !onFakeVerbs(t, ports) {
		return
	}
	library := filepath.Join(os.Getenv("LD_LIBRARY_PATH"), "libmlx5.so.1")
	if out, err := exec.Command("gcc", "-fPIC", "-shared", "-o", library, "testdata/fakemlx5/mlx5.c").CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	const size = slotCount * pieceBytes
	for used, want := range map[int]int{1: 0, 2: 1, 4: 2} { // ports, and those of them with the interface
		links := slotLinks(t, used, func(b *Bundle) []byte {
			file, err := os.Create(filepath.Join(t.TempDir(), "dma-buf"))
			must(t, errors.Join(err, file.Truncate(size)))
			addresses, err := mapMemory(size)
			must(t, err)
			if how, err := b.RegisterGPU(exportedMemory{file, addresses}); err != nil || (how == naming.DMABuf) != (want == 0) {
				t.Fatalf("%d ports: registered by %s: %v", used, how, err)
			}
			return addresses
		})
		piece := registered(t, links[0].b, pieceBytes)
		for range 3 {
			before := gputest.Counter("libibverbs.so.1", "fake_gpu_reads")
			must(t, errors.Join(links[0].Post(1, piece), links[0].Poll(), links[1].Poll()))
			slot, err := links[1].Take(0, pieceBytes)
			if reads := gputest.Counter("libibverbs.so.1", "fake_gpu_reads") - before; err != nil || slot == nil || reads != want {
				t.Errorf("%d ports: took %d bytes after %d reads, want %d reads: %v", used, len(slot), reads, want, err)
			}
		}
	}
}

// Data crosses between InfiniBand subnets, with and without a LID for routers in the GID.
func TestRouteBetweenSubnetsOnFakeVerbs(t *testing.T) {
	ports := fourPorts()
	ports[1].GIDs = []string{"fe80:0:0:1::2"}
	ports[2].GIDs = []string{"fe80:0:0:2::3", "fe80:0:123:2::3"}
	if !onFakeVerbs(t, ports) {
		return
	}
	hcas, err := HCAs(os.DirFS("/"))
	must(t, err)
	_, s := rail(t, map[string]string{"NCCL_IB_TIMEOUT": "10"}) // so that a wrong route fails soon
	for _, far := range []verbstest.Port{ports[1], ports[2], ports[3]} {
		links := make([]*Link, 2)
		for rank, hca := range []HCA{hcas[0], hcas[far.LID-ports[0].LID]} {
			d, err := Open(Rail{hca, hca.Ports[0]}, s)
			must(t, err)
			links[rank], err = NewLink(d, LinkConfig{Rank: rank, Peers: []int{1 - rank}})
			must(t, err)
		}
		for rank, l := range links {
			hello, err := links[1-rank].Hello(rank)
			must(t, errors.Join(err, l.Connect(1-rank, hello)))
		}
		each(t, links, func(rank int, l *Link) error {
			got := make([]byte, 1)
			err := errors.Join(l.Send(1-rank, []byte{byte(1 + rank)}), l.Recv(1-rank, got))
			if !bytes.Equal(got, []byte{byte(2 - rank)}) {
				t.Errorf("GIDs %s: rank %d got %v", far.GIDs, rank, got)
			}
			return err
		})
	}
}
