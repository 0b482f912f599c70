package runner

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/testkit/skiptest"
)

// Only entries of a routing table count: the loopback interface leads to its own network and no other.
func TestHasRoute(t *testing.T) {
	here := netip.MustParseAddr("127.0.0.1")
	for to, want := range map[string]bool{"127.0.0.2": true, "192.0.2.1": false} {
		got, err := hasRoute("lo", here, netip.MustParseAddr(to))
		if err != nil || got != want {
			t.Errorf("from %s to %s: %t, %v; want %t", here, to, got, err, want)
		}
	}
	if _, err := hasRoute("nowhere0", here, here); err == nil {
		t.Error("an interface that is not there: no error")
	}
}

func networksOfRails(rails ...rdma.Rail) []string {
	var devices []*rdma.Device
	for _, rail := range rails {
		devices = append(devices, &rdma.Device{Rail: rail, GID: rail.Port.GIDs[0]})
	}
	return isolatedNetworks(devices)
}

func TestIsolatedSubnets(t *testing.T) {
	ib := func(gid string) rdma.Rail { return railWithGID("", "InfiniBand", gid, "") }
	const one, two = "subnet fec0000000000001", "subnet fec0000000000102"
	for _, c := range []struct {
		rule  string
		other rdma.Rail
		want  []string
	}{
		{"one prefix", ib("fec0:0:0:1:ff00::2"), nil},
		{"two prefixes", ib("fec0:0:0:102::2"), []string{one, two, one}},
		{"a router with a low LID", ib("fec0:0:1:2::2"), nil},
		{"a router with a high LID", ib("fec0:0:100:2::2"), nil},
		{"Ethernet", railWithGID("", "Ethernet", "127.0.0.1", "lo"), []string{one, "127.0.0.0/8", one}},
		{"an address that the interface lacks", railWithGID("", "Ethernet", "127.9.9.9", "lo"), nil},
	} {
		expectWhole(t, c.rule, networksOfRails(ib("fec0:0:0:1::1"), c.other, ib("fec0:0:0:1::3")), c.want)
	}
}

// The test runs again in a network namespace of its own, whose two interfaces lead only to each other.
func TestRoutesBetweenRails(t *testing.T) {
	const inside = "BUSBW_TEST_ROUTES"
	if os.Getenv(inside) == "" {
		if _, err := exec.LookPath("ip"); err != nil {
			skiptest.Missing(t, "ip is not installed (package iproute2)")
		}
		const script = `ip link add rail0 type veth peer name rail1 && echo ready && exec "$0" -test.run='^TestRoutesBetweenRails$'`
		t.Setenv(inside, "1")
		out, err := exec.Command("unshare", "-rn", "sh", "-c", script, os.Args[0]).CombinedOutput()
		if !bytes.HasPrefix(out, []byte("ready")) {
			skiptest.Missing(t, "no network namespace with veth: %v %s", err, out)
		}
		expectWhole(t, string(out), err, nil)
		return
	}
	ip := func(lines ...string) {
		cmd := exec.Command("ip", "-batch", "-")
		cmd.Stdin, cmd.Stderr = strings.NewReader(strings.Join(lines, "\n")+"\n"), os.Stderr
		must(t, cmd.Run())
	}
	ip("link set rail0 up", "link set rail1 up", "addr add 192.0.2.2/26 dev rail0", "addr add 192.0.2.66/26 dev rail1")
	a, b := railWithGID("", "Ethernet", "192.0.2.2", "rail0"), railWithGID("", "Ethernet", "192.0.2.66", "rail1")
	expectPrinted(t, "no route", "[192.0.2.0/26 192.0.2.64/26]", networksOfRails(a, b))
	r, reply := emptyNode(t, 0, 1), launch.OpenReply{}
	r.net.read = rdma.InterfaceCounters
	must(t, r.openInterfaces(&reply, netip.MustParseAddr("192.0.2.66")))
	expectPrinted(t, "the interface of the data address is watched", "rail1 [rail1]", reply.Iface, r.net.names)
	ip("route add 192.0.2.0/24 via 192.0.2.65 dev rail1 table 7", "rule add from 192.0.2.66 table 7")
	expectPrinted(t, "a route for the source address", "[]", networksOfRails(a, b))
	var routes []string
	for _, p := range describeDataPorts([]rdma.Rail{b}, nil, ncclenv.IB{})[0].Routes {
		if p.Addr().Is4() {
			routes = append(routes, p.String())
		}
	}
	slices.Sort(routes)
	expectPrinted(t, "a port reports the routes of all tables", "[192.0.2.0/24 192.0.2.64/26]", routes)
}

func TestNeighborIsInTheSmallestSubnet(t *testing.T) {
	for own, want := range map[string]string{"127.0.0.4/31": "127.0.0.5", "127.0.0.7/31": "127.0.0.6", "::2/127": "::3"} {
		expectPrinted(t, own, want, neighborAddr(netip.MustParsePrefix(own)))
	}
}

func TestLayoutOfARouteRequest(t *testing.T) {
	type request struct {
		unix.NlMsghdr
		Route unix.RtMsg
		Dst   unix.RtAttr
		To    [16]byte
		Src   unix.RtAttr
		From  [16]byte
		Oif   unix.RtAttr
		Iface uint32
	}
	var got request
	_, err := binary.Decode(routeRequest(7, netip.MustParseAddr("::1"), netip.MustParseAddr("::2")), binary.NativeEndian, &got)
	must(t, err)
	expectWhole(t, "IPv6", got, request{
		unix.NlMsghdr{Len: 76, Type: unix.RTM_GETROUTE, Flags: unix.NLM_F_REQUEST},
		unix.RtMsg{Family: unix.AF_INET6, Dst_len: 128, Src_len: 128, Flags: unix.RTM_F_FIB_MATCH},
		unix.RtAttr{Len: 20, Type: unix.RTA_DST}, [16]byte{15: 2},
		unix.RtAttr{Len: 20, Type: unix.RTA_SRC}, [16]byte{15: 1},
		unix.RtAttr{Len: 8, Type: unix.RTA_OIF}, 7,
	})
}

func TestRepliesToARouteRequest(t *testing.T) {
	for _, c := range []struct {
		rule  string
		kind  uint16
		errno unix.Errno
		bytes int
		want  string // a route, an error
	}{
		{"a route", unix.RTM_NEWROUTE, 0, 20, "true false"},
		{"too short", unix.RTM_NEWROUTE, 0, 19, "false true"},
		{"no network", unix.NLMSG_ERROR, unix.ENETUNREACH, 20, "false false"},
		{"no host", unix.NLMSG_ERROR, unix.EHOSTUNREACH, 20, "false false"},
		{"another error", unix.NLMSG_ERROR, unix.EPERM, 20, "false true"},
		{"another type", unix.NLMSG_DONE, 0, 20, "false true"},
	} {
		reply, _ := binary.Append(nil, binary.NativeEndian, unix.NlMsghdr{Type: c.kind})
		found, err := parseRouteReply(binary.NativeEndian.AppendUint32(reply, -uint32(c.errno))[:c.bytes])
		expectPrinted(t, c.rule, c.want, found, err != nil)
	}
}
