//go:build linux && cgo

package rdma

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"busbw/collectives/linktest"
	"busbw/collectives/transport"
	"busbw/rdma/verbstest"
)

func fourPorts() (ports []verbstest.Port) {
	for n := range MaxBundle {
		ports = append(ports, verbstest.Port{Device: fmt.Sprintf("mlx5_%d", n), PCI: fmt.Sprintf("pci0000:15/0000:1%d:00.0", n),
			Rate: "400 Gb/sec (4X NDR)", LID: 5 + n, GIDs: []string{fmt.Sprintf("fe80::%d", n+1)}})
	}
	return ports
}

func must(t testing.TB, err error) {
	if err != nil {
		t.Helper()
		t.Fatal(err)
	}
}

// bundles returns connected bundles in this process. The process has the fake libibverbs to itself, so the devices
// stay open.
func bundles(t testing.TB, ranks, ports, qps int, cfg LinkConfig) []*Bundle {
	_, s := rail(t, map[string]string{"NCCL_IB_QPS_PER_CONNECTION": fmt.Sprint(qps)})
	hcas, err := HCAs(os.DirFS("/"))
	must(t, err)
	rails, _ := Rails(hcas, s)
	bs := make([]*Bundle, ranks)
	for i := range bs {
		devices := make([]*Device, ports)
		for k := range devices {
			devices[k], err = Open(rails[k%len(rails)], s)
			must(t, err)
		}
		cfg.Rank, cfg.Peers = i, nil
		for j := 1; j < ranks; j++ {
			cfg.Peers = append(cfg.Peers, (i+j)%ranks)
		}
		bs[i], err = NewBundle(devices, cfg)
		must(t, err)
	}
	for i, b := range bs {
		for _, j := range b.links[0].cfg.Peers {
			h, err := bs[j].Hello(i)
			must(t, errors.Join(err, b.Connect(j, h)))
		}
	}
	return bs
}

// registered returns memory that is registered with all devices of a bundle.
func registered(t testing.TB, b *Bundle, n int) []byte {
	mem, err := mapMemory(n)
	must(t, err)
	_, err = b.Register(mem)
	must(t, err)
	return mem
}

func TestBundleConformsOnFakeVerbs(t *testing.T) {
	if !onFakeVerbs(t, fourPorts()) {
		return
	}
	linktest.Run(t, func(t testing.TB, ranks int, abort *transport.Abort) (out []transport.Link) {
		for _, b := range bundles(t, ranks, 3, 1, LinkConfig{Abort: abort, Ring: 256 << 10}) {
			out = append(out, b.Link())
		}
		return out
	})
}

// Four ports with eight queue pairs each carry a quarter of the data each, however a span is received.
func TestBundleStripesOnFakeVerbs(t *testing.T) {
	if !onFakeVerbs(t, fourPorts()) {
		return
	}
	const most = (roundsAhead+1)*stripeRound + 70_001
	bs := bundles(t, 2, MaxBundle, 8, LinkConfig{})
	from, to := registered(t, bs[0], most), registered(t, bs[1], most)
	rand.NewChaCha8([32]byte{}).Read(from)
	sender, receiver := stripedLink{bs[0]}, stripedLink{bs[1]}
	spans, all := uint64(0), 0.0
	for _, size := range []int{0, 1, minStripe + 1, 512 << 10, stripeRound, stripeRound + 1, most} {
		for _, way := range []string{"whole", "expected", "in pieces"} {
			clear(to)
			spans, all = spans+1, all+float64(size)
			piece := most
			switch way {
			case "expected":
				must(t, errors.Join(receiver.Expect(0, 0, to[:size]), sender.Poll()))
			case "in pieces":
				piece = stripeRound
			}
			sent := make(chan error)
			go func() { sent <- errors.Join(sender.Send(1, from[:size]), sender.WaitSent(1, spans)) }()
			for part := range slices.Chunk(to[:size], piece) {
				must(t, receiver.Recv(0, part))
			}
			if must(t, <-sent); !bytes.Equal(from[:size], to[:size]) {
				t.Errorf("%d bytes, %s: wrong data", size, way)
			}
		}
	}
	for i, l := range bs[0].links {
		if share := float64(l.peers[0].tx.pos) / all; share < 0.249 || share > 0.251 {
			t.Errorf("port %d carried %.4f of all", i, share)
		}
	}
	must(t, errors.Join(bs[0].Close(), bs[1].Close()))
}

// Sending and receiving must not allocate, over one port or four, because the garbage collector is off while ranks
// run.
func TestNoAllocationsOnFakeVerbs(t *testing.T) {
	if !onFakeVerbs(t, fourPorts()) {
		return
	}
	for _, l := range []load{{size: 64, qps: 1, ports: 1}, {size: 512 << 10, qps: 8, ports: 4}} {
		message := messenger(t, l)
		if n := testing.AllocsPerRun(50, message); n > 0 {
			t.Errorf("%+v: %v allocations a message", l, n)
		}
	}
}

// Memory that overlaps a live region is refused, until that region is closed.
func TestOverlapIsRefusedOnFakeVerbs(t *testing.T) {
	if !onFakeVerbs(t, fourPorts()) {
		return
	}
	b := bundles(t, 2, 2, 1, LinkConfig{})[0]
	mem, err := mapMemory(4 << 12)
	must(t, err)
	first, err := b.Register(mem[1<<12 : 3<<12])
	must(t, err)
	for _, other := range [][]byte{mem, mem[:1<<12+1], mem[3<<12-1:], mem[2<<12:][:8]} {
		if _, err := b.Register(other); !errors.Is(err, ErrOverlap) {
			t.Errorf("%d bytes: %v", len(other), err)
		}
	}
	next, err := b.Register(mem[3<<12:])
	must(t, errors.Join(err, first.Close(), first.Close(), next.Close()))
	_, err = b.Register(mem)
	must(t, err)
}
