//go:build linux && cgo

package rdma

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"busbw/collectives/linktest"
	"busbw/collectives/ncclenv"
	"busbw/collectives/reduce"
	"busbw/collectives/transport"
)

// rail returns the first active port of this machine, and skips the test if there is none. The machines of rdma/lab
// have one.
func rail(t testing.TB, env map[string]string) (Rail, ncclenv.IB) {
	t.Helper()
	s, _, err := ParseSettings(env)
	if err != nil {
		t.Fatal(err)
	}
	if err := Available(); err != nil {
		t.Skip(err)
	}
	hcas, err := HCAs(os.DirFS("/"))
	if err != nil {
		t.Fatal(err)
	}
	rails, passed := Rails(hcas, s)
	if len(rails) == 0 {
		t.Skip("no active RDMA port", passed)
	}
	return rails[0], s
}

// links returns the connected links of n ranks in this process, and closes them after the test.
func links(t testing.TB, n int, env map[string]string, cfg LinkConfig) []*Link {
	t.Helper()
	ls := open(t, n, env, cfg)
	for i, l := range ls {
		d := l.q.dev
		t.Cleanup(func() {
			if err := errors.Join(l.Close(), d.Close()); err != nil {
				t.Errorf("rank %d: close: %v", i, err)
			}
		})
	}
	return ls
}

func open(t testing.TB, n int, env map[string]string, cfg LinkConfig) []*Link {
	t.Helper()
	r, s := rail(t, env)
	ls := make([]*Link, n)
	for i := range ls {
		d, err := Open(r, s)
		if err != nil {
			t.Fatal(err)
		}
		c := cfg
		c.Rank, c.Peers = i, nil
		for j := range n {
			if j != i {
				c.Peers = append(c.Peers, j)
			}
		}
		if ls[i], err = NewLink(d, c); err != nil {
			t.Fatal(err)
		}
	}
	for i := range ls {
		for j := range ls {
			if i == j {
				continue
			}
			h, err := ls[j].Hello(i)
			if err == nil {
				err = ls[i].Connect(j, h)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
	}
	return ls
}

// memory returns memory that is registered with a link.
func memory(t testing.TB, l *Link, n int) []byte {
	t.Helper()
	b, err := mapMemory(n)
	if err == nil {
		_, err = l.Register(b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// each runs f for every rank on its own thread, and fails on the first error.
func each(t testing.TB, ls []*Link, f func(rank int, l *Link) error) {
	t.Helper()
	var wg sync.WaitGroup
	errs := make([]error, len(ls))
	for i, l := range ls {
		wg.Go(func() {
			runtime.LockOSThread()
			defer runtime.UnlockOSThread()
			errs[i] = f(i, l)
		})
	}
	wg.Wait()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

// Two ranks exchange messages of all boundary lengths in both directions at once. The cases cover registered and
// unregistered memory, receiving and reducing, one and several queue pairs, and every setting that changes the data
// path.
func TestLinkExchange(t *testing.T) {
	for _, tc := range []struct {
		name string
		env  map[string]string
		cfg  LinkConfig
	}{
		{"defaults", nil, LinkConfig{}},
		{"small ring", nil, LinkConfig{Ring: minRing, Window: 8}},
		{"four queue pairs", map[string]string{"NCCL_IB_QPS_PER_CONNECTION": "4"}, LinkConfig{Ring: 256 << 10}},
		{"three, split", map[string]string{"NCCL_IB_QPS_PER_CONNECTION": "3", "NCCL_IB_SPLIT_DATA_ON_QPS": "1"},
			LinkConfig{Ring: 256 << 10}},
		{"adaptive routing", map[string]string{"NCCL_IB_ADAPTIVE_ROUTING": "1", "NCCL_IB_QPS_PER_CONNECTION": "2",
			"NCCL_IB_AR_THRESHOLD": "1000"}, LinkConfig{}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			ls := links(t, 2, tc.env, tc.cfg)
			const size = 1 << 20
			var reg [2][]byte
			for i, l := range ls {
				reg[i] = memory(t, l, 2*size)
			}
			k := reduce.For(reduce.Uint32, reduce.Sum)
			each(t, ls, func(rank int, l *Link) error {
				other := 1 - rank
				rng := rand.New(rand.NewPCG(7, 7)) // the same choices on both sides
				out, in := reg[rank][:size], reg[rank][size:]
				heap, own := make([]byte, size), make([]byte, size)
				sent := uint64(0)
				for round, n := range []int{0, 4, 8, 252, 256, 260, 4096, 65536, 65540, 0, 300000, 8, size, 32768, 131072 + 64, size - 4} {
					fromHeap, toHeap, combine := rng.IntN(3) == 0, rng.IntN(3) == 0, rng.IntN(2) == 0
					src, dst := out, in
					if fromHeap {
						src = heap
					}
					if toHeap {
						dst = own
					}
					if err := l.WaitSent(other, sent); err != nil {
						return err
					}
					fill(src[:n], rank, round)
					parts := 1 + rng.IntN(5)
					clear(dst[:n])
					for i := 0; !combine && rng.IntN(2) == 0 && i < parts; i++ { // some of the first parts, all or none
						if err := l.Expect(other, uint64(cut(n, i, parts)), dst[cut(n, i, parts):cut(n, i+1, parts)]); err != nil {
							return err
						}
					}
					for i := range parts {
						if err := l.Send(other, src[cut(n, i, parts):cut(n, i+1, parts)]); err != nil {
							return err
						}
						sent++
					}
					for i := range parts {
						p := dst[cut(n, i, parts):cut(n, i+1, parts)]
						var err error
						if combine {
							err = l.Reduce(other, p, p, k)
						} else {
							err = l.Recv(other, p)
						}
						if err != nil {
							return err
						}
					}
					want := make([]byte, n)
					fill(want, other, round)
					if !bytes.Equal(dst[:n], want) {
						return fmt.Errorf("rank %d, round %d: %d bytes came out wrong (from heap %t, to heap %t, combined %t)",
							rank, round, n, fromHeap, toHeap, combine)
					}
				}
				return l.WaitSent(other, sent)
			})
		})
	}
}

// cut returns the offset of part i of n bytes, aligned to four bytes.
func cut(n, i, parts int) int {
	if i == parts {
		return n
	}
	return n / parts * i &^ 3
}

func fill(b []byte, rank, round int) {
	for i := range b {
		b[i] = byte(i*7 + i>>9 + 31*rank + round)
	}
}

// A rank that waits for a silent peer returns when the run is aborted.
func TestLinkAbort(t *testing.T) {
	abort := new(transport.Abort)
	ls := links(t, 2, nil, LinkConfig{Abort: abort})
	cause := errors.New("rank 7 has had enough")
	time.AfterFunc(50*time.Millisecond, func() { abort.Set(cause) })
	err := ls[0].Recv(1, make([]byte, 100))
	var le *transport.LinkError
	if !errors.As(err, &le) || !le.Consequence() || !strings.Contains(err.Error(), cause.Error()) {
		t.Errorf("got %v", err)
	}
}

// A waiting rank detects that its peer's queue pairs are gone, although it sends nothing and the device would retry
// forever.
func TestLinkDeadPeer(t *testing.T) {
	ls := links(t, 2, nil, LinkConfig{Dead: 500 * time.Millisecond})
	if err := ls[1].free(); err != nil {
		t.Fatal(err)
	}
	ls[1].q, ls[1].peers, ls[1].localRegion, ls[1].memory = nil, nil, nil, nil
	start := time.Now()
	err := ls[0].Recv(1, make([]byte, 100))
	t.Logf("after %v: %v", time.Since(start), err)
	const statusExceeded = 12
	var done *Completion
	if !errors.Is(err, ErrDead) && !(errors.As(err, &done) && done.Status == statusExceeded) {
		t.Errorf("got %v", err)
	}
	if took := time.Since(start); took > 20*time.Second {
		t.Errorf("it took %v to find out", took)
	}
}

// The device reports the queue pair attributes that the settings request.
func TestLinkAttributes(t *testing.T) {
	ls := links(t, 2, map[string]string{"NCCL_IB_TIMEOUT": "18", "NCCL_IB_RETRY_CNT": "5",
		"NCCL_IB_TC": "41", "NCCL_IB_QPS_PER_CONNECTION": "2", "NCCL_IB_GID_INDEX": "1"}, LinkConfig{})
	as, err := ls[0].Attributes(1)
	if err != nil {
		t.Fatal(err)
	}
	if len(as) != 2 {
		t.Fatalf("%d queue pairs, want 2", len(as))
	}
	for lane, a := range as {
		a.MTU, a.SL = 0, 0 // the MTU is the port's, and Soft-RoCE does not keep the SL
		row := 1
		if ls[0].q.dev.usesLID() {
			row = 0 // NCCL_IB_GID_INDEX applies only to RoCE
		}
		if want := (Attributes{State: 3, GIDIndex: row, TrafficClass: 41, Timeout: 18, Retries: 5, RNRRetries: 7, RNRTimer: 12,
			Remote: ls[1].byRank[0].hello.QPs[lane].Num}); a != want {
			t.Errorf("queue pair %d: %+v, want %+v", lane, a, want)
		}
	}
}

// owned is a link that also closes its device.
type owned struct {
	*Link
	d *Device
}

func (o owned) Close() error { return errors.Join(o.Link.Close(), o.d.Close()) }

// TestConformance runs the conformance suite of all links, with every operation and algorithm, over queue pairs.
// Its buffers are not registered, so long messages use the bounce buffers. TestLinkExchange covers the zero-copy
// paths.
func TestConformance(t *testing.T) {
	rail(t, nil)
	linktest.Run(t, func(t testing.TB, ranks int, abort *transport.Abort) []transport.Link {
		var out []transport.Link
		for _, l := range open(t, ranks, map[string]string{"NCCL_IB_QPS_PER_CONNECTION": "2"}, LinkConfig{Abort: abort, Ring: 256 << 10}) {
			out = append(out, owned{l, l.q.dev})
		}
		return out
	})
}
