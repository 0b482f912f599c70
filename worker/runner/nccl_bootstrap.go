package runner

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"sync"
	"time"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record/ncclpath"
)

// describeBootstrap tells the coordinator what it needs to choose NCCL's interface. addr is the node's data address.
func (r *runner) describeBootstrap(addr netip.Addr, hasPorts bool) launch.Bootstrap {
	if r.spec.NCCL == nil || len(r.spec.Nodes) < 2 {
		return launch.Bootstrap{}
	}
	value := func(name string) string { return r.spec.NCCL[name] }
	ifs, _ := cluster.Interfaces() // without them, NCCL keeps its choice
	return bootstrapOf(ifs, cluster.DataAddr{Iface: ifaceOf(addr), Addr: addr}, hasPorts, value)
}

// bootstrapOf is describeBootstrap for any machine. value returns a variable as NCCL sees it.
func bootstrapOf(ifs []cluster.Interface, worker cluster.DataAddr, hasPorts bool, value func(string) string) launch.Bootstrap {
	names, family := value(ncclenv.SocketIfnameName), value(ncclenv.SocketFamilyName)
	asksForSockets := socketSetting(value) != ""
	b := launch.Bootstrap{Chosen: cluster.NCCLInterfaces(ifs, names, family), IsSet: names != "", OnRDMA: hasPorts && !asksForSockets}
	if worker.Iface == "" { // behind NAT
		return b
	}
	// NCCL takes the first address of an interface. Where hosts route to an address on lo, that is 127.0.0.1.
	for _, first := range cluster.NCCLInterfaces(ifs, "="+worker.Iface, family) {
		if first.Addr == worker.Addr.WithZone("") || nccllog.Address(first).Problem() == "" {
			b.Worker = first
		}
	}
	return b
}

// socketSetting returns the setting that keeps NCCL off verbs, or "".
func socketSetting(value func(string) string) string {
	const netName = "NCCL_NET"
	switch {
	case ncclenv.DisablesRDMA(value(ncclenv.IBDisableName)):
		return ncclenv.IBDisableName + " is " + value(ncclenv.IBDisableName)
	case strings.EqualFold(value(netName), string(ncclpath.Socket)):
		return netName + " is " + value(netName)
	}
	return ""
}

// giveInterface names an interface to NCCL, which reads the variable when it first creates or joins a communicator.
func giveInterface(name string) error {
	if name == "" || os.Getenv(ncclenv.SocketIfnameName) == "="+name { // by now, NCCL's threads may be reading the environment
		return nil
	}
	return os.Setenv(ncclenv.SocketIfnameName, "="+name)
}

// listenLikeNCCL listens on any port, as NCCL does despite Spec.Ports. The kernel completes connections, and none is accepted.
func (r *runner) listenLikeNCCL(b launch.ListenBody) (any, error) {
	if r.nccl.trial != nil {
		return nil, errors.New("already listening")
	}
	var reply launch.ListenReply
	listener, err := net.ListenTCP("tcp", net.TCPAddrFromAddrPort(netip.AddrPortFrom(b.At.Addr.WithZone(b.At.Iface), 0)))
	if err == nil { // otherwise NCCL reports its own error
		r.nccl.trial, r.nccl.trialIface = listener, b.At.Iface
		reply.Port = uint16(listener.Addr().(*net.TCPAddr).Port)
	}
	return reply, nil
}

// trialDialTimeout allows for one lost SYN, which Linux repeats after a second.
const trialDialTimeout = 2500 * time.Millisecond

// dialLikeNCCL tries the listeners of other nodes.
func (r *runner) dialLikeNCCL(b launch.DialBody) (any, error) {
	if len(b.To) > launch.MaxDials {
		return nil, fmt.Errorf("%d addresses to try: expected at most %d", len(b.To), launch.MaxDials)
	}
	conns := make([]net.Conn, len(b.To))
	var all sync.WaitGroup
	for i, to := range b.To {
		scoped := netip.AddrPortFrom(to.Addr().WithZone(r.nccl.trialIface), to.Port()) // for link-local IPv6
		all.Go(func() { conns[i], _ = net.DialTimeout("tcp", scoped.String(), trialDialTimeout) })
	}
	all.Wait()
	var reply launch.DialReply
	for i, conn := range conns {
		if conn != nil {
			conn.Close()
			reply.Reached = append(reply.Reached, b.To[i])
		}
	}
	return reply, nil
}
