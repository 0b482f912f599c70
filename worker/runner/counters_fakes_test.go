//go:build linux && cgo

package runner

import (
	"errors"
	"net/netip"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"busbw/coordinator/launch"
	"busbw/reports/testkit/skiptest"
	"busbw/worker/gpu/gputest"
	"busbw/worker/node"
)

// The fake libibverbs turns changes in the files of its machine into events.
func TestEventsOfPortsReachTheReplies(t *testing.T) {
	if !onTwoPorts(t) {
		return
	}
	r := twoPortNodes(t, "host", 2).runners[1]
	change := func(device, file, text string) {
		must(t, os.WriteFile("/sys/class/infiniband/"+device+"/ports/1/"+file, []byte(text), 0o600))
	}
	warnings := func() int { return len(replyTo[launch.PortsReply](t, r, launch.KindPorts, nil).Warnings) }
	change("mlx5_0", "pkeys/1", "0x8001")
	change("mlx5_1", "pkeys/1", "0x8001")
	expectKnown(t, "once per port, although both ranks see them", []int{warnings(), warnings()}, []int{2, 0})
	change("mlx5_1", "pkeys/1", "0x8002")
	expectKnown(t, "in a link test",
		len(replyTo[launch.PairTimes](t, r, launch.KindPairTest, launch.PairTest{Kind: "write_bw"}).Warnings), 1)

	change("mlx5_1", "state", "1: DOWN")
	_, err := r.reportCounters()
	f := r.fault(err)
	expectValues(t, "2 -1 verbs", f.Rank, f.Peer, f.Link)
	synctest.Test(t, func(t *testing.T) { // a heartbeat finds the event of the other rank
		go r.sendHeartbeats(t.Context())
		time.Sleep(time.Second)
	})
	expectValues(t, "3", r.fault(r.abort.Err()).Rank)
}

// onFakeNVML is onFakeGPUs for three GPUs with 18 NVLinks each. Only the first two have peer access.
func onFakeNVML(t *testing.T) bool {
	if gputest.Child() {
		gpus, _ := node.LocalGPUs(fstest.MapFS{})
		t.Setenv("FAKECUDA_PCI", gpus[0].PCI+","+gpus[1].PCI+","+gpus[2].PCI)
		return true
	}
	dir, err := exec.Command("go", "list", "-m", "-f", "{{.Dir}}", "github.com/NVIDIA/go-nvml").Output()
	must(t, err)
	lib := gputest.BuildLibrary(t, "libnvidia-ml.so.1", "../nvml/testdata", "-w", "-I"+strings.TrimSpace(string(dir))+"/pkg/nvml")
	return onFakeGPUs(t, gputest.Libraries+lib, "FAKE_GPUS=3", "FAKECUDA_DEVICES=3", "FAKECUDA_P2P=pairs")
}

func TestNVLinksAreKnownThroughNVML(t *testing.T) {
	if !onFakeNVML(t) {
		return
	}
	r := secondNode(t, 2, true)
	expectValues(t, "NVLink 450", r.peer.Name, r.peer.GBps)
	replyTo[struct{}](t, r, launch.KindMark, nil)
	sent := replyTo[launch.PortsReply](t, r, launch.KindPorts, nil).Sent
	expectValues(t, "2 GPU1 450", len(sent), sent[1].Device, sent[1].Carries)
	unknown := unopenedNode(t, 1, 0)
	unknown.watchGPUs([]string{"0000:ff:00.0"}, true)
	expectKnown(t, "counters of an unknown GPU", unknown.gpuCounters, nil)

	r = secondNode(t, 3, true)
	r.gpus.islands = [][]int{{0, 0}, {0, 0, 1}}
	expectKnown(t, "GPUs whose NVLink is refused", regexp.MustCompile(`\d+`).FindAllString(r.refusedNVLink(), -1), []string{"0", "2"})
	r.env.P2PLevel = "LOC"
	expectKnown(t, "excluded by a level", r.refusedNVLink(), "")
	r.env.P2PLevel, r.env.P2PDisable = "", true
	expectKnown(t, "switched off", r.refusedNVLink(), "")
}

// onPrivateNetwork is onFakeGPUs in a new network namespace. Its only interface is loopback, which has 198.18.0.0/16.
func onPrivateNetwork(t *testing.T) bool {
	if !gputest.Child() {
		if err := exec.Command("unshare", "-rn", "true").Run(); err != nil {
			skiptest.Missing(t, "no network namespaces: %v", err)
		}
		return onFakeBy(t, exec.Command("unshare", "-rn", os.Args[0]))
	}
	fd := rawTCPSocket(t, unix.AF_INET)
	lo, err := unix.NewIfreq("lo")
	must(t, err)
	lo.SetUint16(unix.IFF_UP)
	must(t, errors.Join(unix.IoctlIfreq(fd, unix.SIOCSIFFLAGS, lo),
		lo.SetInet4Addr([]byte{198, 18, 0, 1}), unix.IoctlIfreq(fd, unix.SIOCSIFADDR, lo),
		lo.SetInet4Addr([]byte{255, 255, 0, 0}), unix.IoctlIfreq(fd, unix.SIOCSIFNETMASK, lo)))
	return true
}

func rawTCPSocket(t *testing.T, family int) int {
	fd, err := unix.Socket(family, unix.SOCK_STREAM, 0)
	if errors.Is(err, unix.EAFNOSUPPORT) {
		t.Skip(err)
	}
	must(t, err)
	t.Cleanup(func() { unix.Close(fd) })
	return fd
}

// The server accepts nothing, so only the clients count. A handshake takes two of their segments.
func TestRetransmitsAddUpByPeer(t *testing.T) {
	if !onPrivateNetwork(t) {
		return
	}
	const port = 5000
	peer := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{198, 18, byte(i >> 8), byte(i)}) }
	at := func(i int) unix.Sockaddr { return &unix.SockaddrInet4{Addr: peer(i).As4(), Port: port} }
	expectKnown[error](t, "before the server listens", unix.Connect(rawTCPSocket(t, unix.AF_INET), at(1)), unix.ECONNREFUSED)
	server := rawTCPSocket(t, unix.AF_INET)
	must(t, errors.Join(unix.Bind(server, &unix.SockaddrInet4{Port: port}), unix.Listen(server, 512)))
	connect := func(i int) { must(t, unix.Connect(rawTCPSocket(t, unix.AF_INET), at(i))) }
	connect(3)
	connect(2)
	must(t, unix.Connect(rawTCPSocket(t, unix.AF_INET6), &unix.SockaddrInet6{Addr: peer(3).As16(), Port: port}))
	expectKnown(t, "without losses", tcpRetransmits(), []launch.Retransmits{ // a SYN counts as a byte
		{Local: peer(1), Peer: peer(2), Bytes: 1, Segments: 2}, {Local: peer(1), Peer: peer(3), Bytes: 2, Segments: 4},
	})

	for _, i := range []int{5, 4, 5} { // a server without Fast Open drops the data of a SYN, which is then sent again at once
		fd := rawTCPSocket(t, unix.AF_INET)
		must(t, unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_FASTOPEN_NO_COOKIE, 1))
		must(t, unix.Sendto(fd, []byte{1}, unix.MSG_FASTOPEN, at(i)))
	}
	for i := 6; i <= 258; i++ {
		connect(i)
	}
	all := tcpRetransmits()
	expectValues(t, "198.18.0.5 2 198.18.0.4 1", all[0].Peer, all[0].Retransmitted, all[1].Peer, all[1].Retransmitted)
	expectKnown(t, "reported of 257 peers", len(all), 256)
	expectKnown(t, "total", totalRetransmits(), 3)
}

func TestGPUsAreReadOnce(t *testing.T) {
	skipWithRealNVML(t)
	r := &runner{root: busWithCards(3, "0x10de", "0x030200")}
	r.watchGPUs(nil, true)
	r.root = fstest.MapFS{}
	if n := len(r.readTopology().t.GPUs); n != 3 {
		t.Errorf("the topology has %d GPUs, expected the 3 of the first reading", n)
	}
}

// Without NVML, the limit comes from sysfs. Only the second of three GPUs has eight lanes.
func TestPCIeLimitIsThatOfTheRanksGPUs(t *testing.T) {
	skipWithRealNVML(t)
	root := busWithCards(3, "0x10de", "0x030200")
	addresses := []string{"0000:18:00.0", "0000:28:00.0", "0000:38:00.0"}
	for i, lanes := range []string{"16", "8", "16"} {
		for name, text := range map[string]string{"current_link_width": lanes, "max_link_width": "16",
			"current_link_speed": "16.0 GT/s PCIe", "max_link_speed": "16.0 GT/s PCIe"} {
			root["sys/bus/pci/devices/"+addresses[i]+"/"+name] = &fstest.MapFile{Data: []byte(text)}
		}
	}
	wide, narrow := &runner{root: root}, &runner{root: root}
	wide.watchGPUs([]string{addresses[0], addresses[2]}, true)
	narrow.watchGPUs(addresses[:2], true)
	expectValues(t, "PCIe 2 true", wide.peer.Name, wide.peer.GBps/narrow.peer.GBps, wide.gpuCounters.read == nil)
}
