package runner

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/rdma"
	"busbw/reports/record"
)

// openOnLoopback opens a node until the end of the test.
func openOnLoopback(t *testing.T, r *runner, b launch.OpenBody) (launch.OpenReply, error) {
	if b.Token == nil {
		b.Token = make([]byte, 32)
	}
	wasOpen := r.listener != nil
	body, err := r.open(b)
	if r.listener != nil && !wasOpen {
		t.Cleanup(func() { r.listener.Close() })
	}
	reply, _ := body.(launch.OpenReply)
	return reply, err
}

// openTogether opens the nodes of a launch, and gives each the addresses of all.
func openTogether(t *testing.T, nodes ...*runner) {
	addrs := make([]string, len(nodes))
	for i, r := range nodes {
		reply, err := openOnLoopback(t, r, launch.OpenBody{})
		must(t, err)
		r.addrs, addrs[i] = addrs, cmp.Or(strings.Join(reply.Addrs, ","), reply.Addr)
	}
}

// onEachNode runs f on the nodes at once. After an error, the others stop waiting.
func onEachNode(t *testing.T, nodes []*runner, f func(context.Context, *runner) error) error {
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	var all sync.WaitGroup
	for _, r := range nodes {
		all.Go(func() {
			if err := f(ctx, r); err != nil {
				cancel(err)
			}
		})
	}
	all.Wait()
	return context.Cause(ctx)
}

func TestOpenDescribesTheNode(t *testing.T) {
	r := emptyNode(t, 0, 1)
	r.version, r.spec.Diagnose, r.spec.Files = "1.2", true, []settings.FileSetting{{Name: "NCCL_IB_TC"}}
	r.root = fstest.MapFS{"sys/class/net/lo/speed": {Data: []byte("100000")}, "proc/sys/kernel/osrelease": {Data: []byte("6.8")},
		"proc/self/maps": {Data: []byte("/lib/libcuda.so.570\n")}}
	fails := func(token int) bool {
		_, err := openOnLoopback(t, r, launch.OpenBody{Token: make([]byte, token)})
		return err != nil
	}
	expectPrinted(t, "a token has 32 bytes", "true true", fails(31), fails(33))
	got, err := openOnLoopback(t, r, launch.OpenBody{})
	must(t, err)
	expectWhole(t, "the reply", got, launch.OpenReply{Addr: r.listener.Addr().String(), Machine: cluster.MachineID(),
		Kernel: cluster.KernelID(""), CPUs: runtime.NumCPU(), Version: "1.2", Protocol: cluster.Protocol,
		Iface: "lo", LineGBps: new(12.5), Files: r.spec.Files, Libraries: []string{"libcuda.so.570"},
		Inventory: map[string]string{record.ItemKernel: "6.8"}, RDMA: launch.RDMA{None: got.RDMA.None}})
	expectPrinted(t, "only once", "true", fails(32))
	expectWhole(t, "an address of no interface", ifaceOf(netip.MustParseAddr("127.9.9.9")), "")
}

func TestInvalidRDMASettingIsLeftToNCCL(t *testing.T) {
	for _, c := range []struct {
		rule  string
		cause error
		body  launch.OpenBody
		want  string // an error, a reason for no RDMA
	}{
		{"only barriers", rdma.ErrSetting, launch.OpenBody{OnlyBarriers: true}, "false true"},
		{"data", rdma.ErrSetting, launch.OpenBody{}, "true false"},
		{"named ports", rdma.ErrSetting, launch.OpenBody{OnlyBarriers: true, Rails: []string{"mlx5_0"}}, "true false"},
		{"another error", io.EOF, launch.OpenBody{OnlyBarriers: true}, "true false"},
	} {
		r := emptyNode(t, 0, 1, 1)
		r.envErr = c.cause
		got, err := openOnLoopback(t, r, c.body)
		expectPrinted(t, c.rule, c.want, err != nil, got.RDMA.None != "")
	}
}

// loopbackRails returns interfaces with one-letter names, and the addresses from 127.0.0.1 on.
func loopbackRails(names string) (rails []cluster.DataAddr) {
	for i, name := range names {
		rails = append(rails, cluster.DataAddr{Iface: string(name), Addr: netip.AddrFrom4([4]byte{127, 0, 0, byte(i + 1)})})
	}
	return rails
}

func TestNodeListensOnEachInterface(t *testing.T) {
	for _, c := range []struct {
		rule, rails, want string
		gbps              *float64
	}{
		{"one", "a", "lo [] []", nil},
		{"rates add up", "ab", "a,b [a b] [127.0.0.1 127.0.0.2]", new(0.375)},
		{"no more than ranks", "abcx", "a,b,c [a b c] [127.0.0.1 127.0.0.2 127.0.0.3]", new(50.375)},
		{"one rate is unknown", "axc", "a,x,c [a x c] [127.0.0.1 127.0.0.2 127.0.0.3]", nil},
	} {
		r := emptyNode(t, 0, 3)
		r.root = fstest.MapFS{"sys/class/net/a/speed": {Data: []byte("1000")}, "sys/class/net/b/speed": {Data: []byte("2000")},
			"sys/class/net/c/speed": {Data: []byte("400000")}}
		r.spec.Nodes[0].Rails, r.net.read = loopbackRails(c.rails), rdma.InterfaceCounters
		got, err := openOnLoopback(t, r, launch.OpenBody{})
		must(t, err)
		var addrs []netip.Addr
		for _, addr := range got.Addrs {
			addrs = append(addrs, netip.MustParseAddrPort(addr).Addr())
		}
		expectPrinted(t, c.rule, c.want, got.Iface, r.net.names, addrs)
		expectWhole(t, c.rule, got.LineGBps, c.gbps)
	}
}

func TestRanksUseAddressesInTurn(t *testing.T) {
	r := emptyNode(t, 1, 1, 4, 5) // ranks 1 to 4
	r.spec.Nodes[1].Rails = loopbackRails("abc")
	r.addrs = []string{"127.0.1.1:1", "127.0.0.1:2,127.0.0.2:3,127.0.0.3:4", "127.0.2.1:5,127.0.2.2:6,127.0.2.3:7"}
	for rank, port := range []uint16{1, 2, 3, 4, 2, 5, 6, 7, 5, 6} {
		addr, err := r.addrOf(rank, r.addrs)
		must(t, err)
		expectWhole(t, fmt.Sprint("port of rank ", rank), addr.Port(), port)
	}
	expectPrinted(t, "on the same rail", "127.0.0.1 127.0.0.2 127.0.0.3", r.sourceAddr(4, 5), r.sourceAddr(2, 9), r.sourceAddr(3, 7))
	expectPrinted(t, "another rail, or a node with fewer", "false false", r.sourceAddr(1, 6).IsValid(), r.sourceAddr(1, 0).IsValid())
}

func TestRanksDialWithTheirSockets(t *testing.T) {
	nodes := []*runner{emptyNode(t, 0, 1, 1), emptyNode(t, 1, 1, 1)}
	for _, r := range nodes {
		r.env.SocketThreads, r.env.SocketsPerThread = 2, 3
	}
	openTogether(t, nodes...)
	for _, r := range nodes {
		must(t, r.ranks[0].dial(t.Context(), r, nil, r.addrs))
		defer r.ranks[0].link.Close()
	}
	k := nodes[0].ranks[0]
	link := k.link
	must(t, onEachNode(t, nodes, func(ctx context.Context, r *runner) error {
		return r.ranks[0].dial(ctx, r, []int{1 - r.first}, r.addrs)
	}))
	sockets, threads := link.Streams()
	expectPrinted(t, "the first link gains the peer", "6 2 true", sockets, threads, k.wire.Link == link)
}

func TestBoundsOfALimitsRequest(t *testing.T) {
	r := &runner{}
	_, _, noGPUs := r.gpuBandwidth(0) // a valid request gets so far
	for _, c := range []struct {
		threads int
		seconds float64
		valid   bool
	}{{1, 0.001, true}, {1024, 60, true}, {0, 1, false}, {1025, 1, false}, {1, 0, false}, {1, 60.1, false}, {1, math.NaN(), false}} {
		_, err := r.measureLimits(launch.LimitsBody{Measure: true, GPU: true, Threads: c.threads, Seconds: c.seconds})
		expectWhole(t, fmt.Sprint(c), err.Error() == noGPUs.Error(), c.valid)
	}
}

func TestRankDialsFromItsOwnInterface(t *testing.T) {
	peer, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer peer.Close()
	r := emptyNode(t, 1, 2, 2, 2)
	r.spec.Nodes[1].Rails = loopbackRails("ab")
	openTogether(t, r)
	r.addrs = slices.Repeat([]string{fmt.Sprint(peer.Addr(), ",", peer.Addr())}, 3)
	ctx, cancel := context.WithCancel(t.Context())
	var dialing sync.WaitGroup
	defer dialing.Wait()
	defer cancel()
	dialing.Go(func() { _, _ = r.ranks[1].dial(ctx, r, []int{1, 5}, r.addrs), peer.Close() }) // the peers never answer
	conn, err := peer.Accept()
	must(t, err)
	defer conn.Close()
	expectPrinted(t, "the second rank", "127.0.0.2", conn.RemoteAddr().(*net.TCPAddr).IP)
}

// The rates are those of this machine, so only their presence is known.
func TestLimitsOfTheHost(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(4)) // the two threads keep their Ps
	body := launch.LimitsBody{Measure: true, Loopback: true, Threads: 2, Seconds: 0.001}
	got := dispatchedReply(t, emptyNode(t, 0, 1), launch.KindLimits, body).(launch.LimitsReply)
	expectPrinted(t, "memory, by two threads", "true 2", got.MemoryGBps != nil, numbersOfNotes(got.MemoryHow)[0])
	expectPrinted(t, "loopback, on its own", "true true true",
		got.LoopbackGBps != nil, got.LoopbackGBps != got.MemoryGBps, got.LoopbackHow != got.MemoryHow)
}
