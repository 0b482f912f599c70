//go:build linux && cgo

package gpu

import (
	"net/netip"
	"sync"
	"testing"

	"busbw/collectives"
	"busbw/collectives/linktest"
	"busbw/collectives/transport"
	"busbw/collectives/transport/tcp"
	"busbw/reports/testkit/skiptest"
)

// store adapts a RankContext to the conformance suite.
type store struct {
	*RankContext
	spans map[*byte]*Memory
}

func (s *store) Alloc(n int64) ([]byte, error) {
	m, err := s.RankContext.Alloc(n)
	if err != nil {
		return nil, err
	}
	b := m.Span(0, n)
	s.spans[&b[0]] = m
	return b, nil
}

func (s *store) Free(b []byte) error {
	m := s.spans[&b[0]]
	delete(s.spans, &b[0])
	return s.RankContext.Free(m)
}

// recorder is a store whose ranks record graphs.
type recorder struct {
	*store
	most int
}

func (s *recorder) Recordings() int { return s.most }

func (s *recorder) Record(lead collectives.Recorder) error {
	return s.RankContext.Record(lead.(*recorder).RankContext)
}

func (s *recorder) After(other collectives.Device, step int32) error {
	return s.RankContext.After(other.(*recorder).RankContext, step)
}

// After unwraps what the suite wrapped.
func (s *store) After(other collectives.Device, step int32) error {
	return s.RankContext.After(other.(*store).RankContext, step)
}

// rankStores creates a store for each rank, round-robin over the devices.
func rankStores(t testing.TB, ranks int, peers bool) (out []*store) {
	d := open(t)
	all, err := d.Devices()
	ok(t, err)
	var devices []*Device
	for i := range all {
		devices = append(devices, device(t, i))
	}
	for r := range ranks {
		q, err := devices[r%len(devices)].NewRankContext()
		ok(t, err)
		t.Cleanup(func() { ok(t, q.Close()) })
		for _, o := range devices {
			if peers {
				if yes, why, err := q.EnablePeerAccess(o); !yes || err != nil {
					t.Fatal(why, err)
				}
			}
		}
		out = append(out, &store{q, map[*byte]*Memory{}})
	}
	return out
}

// Ranks on GPUs with peer access pass the same suite as ranks in host memory.
func TestPeerConformance(t *testing.T) {
	if !onFake(t, "FAKECUDA_DEVICES=3", "FAKECUDA_JITTER=60") { // some share a device
		return
	}
	linktest.Kit{Stores: func(t testing.TB, ranks int) (s []linktest.Store) {
		for _, q := range rankStores(t, ranks, true) {
			s = append(s, q)
		}
		return s
	}}.Together(t)
}

// Results are correct with only the declared dependencies: streams run as late as possible, and graph nodes in any
// allowed order.
func TestOnlyWhatIsDeclared(t *testing.T) {
	for _, c := range skiptest.First(1, []struct {
		name  string
		most  int // recordings
		ranks []int
		env   []string
	}{
		{"queued, lazy", 0, []int{5}, []string{"FAKECUDA_LAZY=1"}},
		{"recorded", 2, []int{2, 5}, []string{"FAKECUDA_LAZY=1"}},
		{"not to be recorded", 2, []int{3}, []string{"FAKECUDA_GRAPH=801", "FAKECUDA_LAZY=1"}},
		{"recorded in vain", 2, []int{3}, []string{"FAKECUDA_FAIL=cuGraphInstantiateWithFlags:1:2"}},
	}) {
		t.Run(c.name, func(t *testing.T) {
			if !onFake(t, append(c.env, "FAKECUDA_DEVICES=3")...) {
				return
			}
			kit := linktest.Kit{Stores: func(t testing.TB, ranks int) (s []linktest.Store) {
				for _, q := range rankStores(t, ranks, true) {
					s = append(s, &recorder{q, c.most})
				}
				return s
			}}
			for _, n := range skiptest.First(1, c.ranks) {
				kit.Ranks(t, n)
			}
		})
	}
}

// Without peer access, data goes through host memory, and over TCP to other processes. Some ranks do have peer
// access.
func TestStagedConformance(t *testing.T) {
	for _, net := range []bool{false, true} {
		t.Run(map[bool]string{false: "through host memory", true: "over TCP"}[net], func(t *testing.T) {
			if !onFake(t, "FAKECUDA_DEVICES=8", "FAKECUDA_P2P=pairs") {
				return
			}
			if testing.Short() {
				stagedKit(net, 2).Rails(t, 2)
				return
			}
			stagedKit(net, 2).Apart(t)
		})
	}
}

// The tasks of a ring's rails run as one kernel, with only the declared dependencies.
func TestRailsOnGPUs(t *testing.T) {
	if testing.Short() {
		t.Skip("TestStagedConformance has two rails")
	}
	if onFake(t, "FAKECUDA_DEVICES=8", "FAKECUDA_JITTER=60") {
		stagedKit(false, 4).Rails(t, 4)
	}
}

// stagedKit places ranks round-robin on the devices. So many neighbours as an island has have peer access. With net,
// every four ranks act as one process.
func stagedKit(net bool, island int) linktest.Kit {
	const piece = 4096 // so that spans take more than a window of them
	var now []*store
	return linktest.Kit{
		Stores: func(t testing.TB, ranks int) (s []linktest.Store) {
			now = rankStores(t, ranks, false)
			for i, q := range now {
				for j := i - i%island; j < min(ranks, i-i%island+island); j++ {
					if yes, why, err := q.EnablePeerAccess(now[j].Device); !yes || err != nil {
						t.Fatal(why, err)
					}
				}
				s = append(s, q)
			}
			return s
		},
		Links: func(t testing.TB, ranks int, abort *transport.Abort) (links []transport.Link) {
			var nets []*tcp.Link
			if net {
				nets = connectTCP(t, ranks, abort)
			}
			x := NewExchange(piece, abort)
			for me, q := range now {
				var here []int
				for p := range ranks {
					if p != me && (!net || p/4 == me/4) {
						here = append(here, p)
					}
				}
				l, err := NewLink(q.RankContext, me, x, here)
				ok(t, err)
				if net {
					ok(t, l.OverTCP(nets[me], piece))
				}
				links = append(links, l)
			}
			return links
		},
	}
}

// connectTCP connects all ranks to each other.
func connectTCP(t testing.TB, ranks int, abort *transport.Abort) []*tcp.Link {
	t.Helper()
	var all []int
	for r := range ranks {
		all = append(all, r)
	}
	l, err := tcp.Listen(netip.MustParseAddrPort("127.0.0.1:0"), [32]byte{7}, all, tcp.Config{})
	ok(t, err)
	t.Cleanup(func() { l.Close() })
	links, errs := make([]*tcp.Link, ranks), make([]error, ranks)
	var wg sync.WaitGroup
	for me := range all {
		wg.Go(func() {
			var peers []tcp.Peer
			for p := range all {
				if p != me {
					peers = append(peers, tcp.Peer{Rank: p, Addr: l.Addr()})
				}
			}
			links[me], errs[me] = tcp.Connect(t.Context(), l, me, peers, abort)
		})
	}
	wg.Wait()
	for me, err := range errs {
		ok(t, err)
		t.Cleanup(func() { links[me].Close() })
	}
	return links
}
