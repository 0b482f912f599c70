//go:build linux && cgo

package runner

import (
	"errors"
	"io"
	"net"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

func algorithmsInUse(t *testing.T) []string {
	connections, err := tcpConnections()
	if err != nil {
		t.Fatal(err)
	}
	return slices.Compact(slices.Sorted(slices.Values(sliceutil.Map(connections, func(c tcpConnection) string { return c.algorithm }))))
}

func TestAvoidBBR(t *testing.T) {
	if !onFakeGPUs(t) { // for a process without other connections
		return
	}
	var lc net.ListenConfig
	listener, err := lc.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer listener.Close()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", listener.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	connections, err := tcpConnections()
	if err != nil || len(connections) != 1 {
		t.Fatalf("%+v, %v; want the connection without the listener", connections, err)
	}
	for system, whileAvoided := range map[string]string{"bbr": "reno", "cubic": "cubic", "reno": "reno"} {
		if err := unix.SetsockoptString(connections[0].fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, system); err != nil {
			t.Logf("the kernel does not offer %s: %v", system, err)
			continue
		}
		var c congestionControl
		for i, avoid := range []bool{false, true, true, false} {
			want := system
			if c.avoidBBR(avoid); avoid {
				want = whileAvoided
			}
			if got := algorithmsInUse(t); !slices.Equal(got, []string{want}) || c.takeWarnings() != nil {
				t.Errorf("%s, step %d: %v, want %s without a warning", system, i, got, want)
			}
		}
	}
	var c congestionControl
	c.set(connections[0], "nonesuch")
	if err := c.err; !errors.Is(err, unix.ENOENT) || len(c.takeWarnings()) != 1 || c.takeWarnings() != nil {
		t.Errorf("%v, want one warning", err)
	}
}

func TestOnlyPairTestsOfNCCLAvoidBBR(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_DEVICES=2") {
		return
	}
	req, spec := ncclRequest(t, "nccl"), testSpec(nil, 1, 1)
	req.Layout, req.Scopes, req.Ops = record.Threads, []string{record.GlobalScope}, []schedule.Op{schedule.AllReduce}
	runners := make(chan func(io.Reader, io.Writer) error, 2)
	runners <- runHere
	runners <- runInChild // NCCL has one log per process
	b := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	session := pipesTo(t, spec, func(in io.Reader, out io.Writer) error { return (<-runners)(in, out) })
	if _, err := b.Open(t.Context(), session, req); err != nil {
		t.Fatal(err)
	}
	global, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	pair, err := bench.NewPairTester(t.Context(), b, req, 1<<14)
	if err != nil {
		t.Fatal(err)
	}
	pairs, err := pair.RoundCases([][2]int{{0, 1}}, bench.Both)
	if err != nil {
		t.Fatal(err)
	}
	usesBBR := func(c bench.Case) bool {
		if r, err := b.Measure(t.Context(), c); err != nil || r.Error != "" || !r.OnNCCL() {
			t.Fatalf("%s: %v, %q on %s", c, err, r.Error, r.Engine)
		}
		return slices.ContainsFunc(algorithmsInUse(t), func(name string) bool { return strings.HasPrefix(name, "bbr") })
	}
	if !usesBBR(global[0]) {
		t.Skip("BBR is not this kernel's default")
	}
	if inPairs, afterwards := usesBBR(pairs[0]), usesBBR(global[0]); inPairs || !afterwards {
		t.Errorf("BBR in the pair test: %t; in the next collective: %t", inPairs, afterwards)
	}
}
