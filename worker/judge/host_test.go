package judge

import (
	"net/netip"
	"slices"
	"testing"

	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
)

func TestHost(t *testing.T) {
	m := Memlock{Bytes: 64 << 10, Needed: true}
	expect(t, "64 kB", MemlockLimit(m), "fail")
	m.Privileged = new(true)
	expect(t, "root", MemlockLimit(m), "pass CAP_IPC_LOCK")
	expect(t, "no RDMA", MemlockLimit(Memlock{Bytes: 64 << 10}), "n/a")
	expect(t, "unlimited", MemlockLimit(Memlock{Bytes: -1, Needed: true}), "pass")
	a := func(name, addr string) nccllog.Address {
		return nccllog.Address{Iface: name, Addr: netip.MustParseAddr(addr)}
	}
	expect(t, "a container's uplink", Interfaces([]nccllog.Address{a("veth0", "2001:db8::1")}, "", ""), "pass")
	expect(t, "bridges", Interfaces([]nccllog.Address{a("docker0", "172.17.0.1"), a("eth0", "10.0.0.1"), a("lo", "127.0.0.1")}, "", ""), "fail eth0", "fail eth0")
}

func TestNetwork(t *testing.T) {
	route := func(iface, metric string, down bool) Route {
		return Route{Net: "10.0.0.0/24", Iface: iface, Metric: metric, Down: down}
	}
	routes := func(rs ...Route) []record.Finding { return Routes(rs, "", "") }
	expect(t, "different metrics", routes(route("eth0", "0", false), route("eth1", "1", false)), "pass")
	expect(t, "equal metrics", routes(route("eth0", "0", false), route("eth1", "0", false)), "warn eth0 and eth1")
	expect(t, "no carrier", routes(route("eth0", "0", true), route("eth1", "1", false)), "warn no carrier")

	hostName := func(name string, addrs ...netip.Addr) record.Finding { return HostName(name, addrs, "", "") }
	expect(t, "host names", []record.Finding{
		hostName("a", netip.MustParseAddr("10.0.0.1")), hostName("a", netip.MustParseAddr("127.0.1.1")), hostName("a"), hostName(""),
	}, "pass", "warn loopback", "n/a", "unknown")

	ibUp := Netdev{Device: "mlx5_0", Iface: "ib0", Layer: "InfiniBand", Up: true}
	ibDown := Netdev{Device: "mlx5_1", Iface: "ib1", Layer: "InfiniBand"}
	activePort := []Port{{Device: "mlx5_1", State: stateActive}}
	expect(t, "no IPoIB", Netdevs([]Netdev{ibDown}, nil), "n/a")
	expect(t, "one interface down", Netdevs([]Netdev{ibUp, ibDown}, nil), "pass", "warn ibstat mlx5_1")
	expect(t, "its port is active", Netdevs([]Netdev{ibUp, ibDown}, activePort), "pass", "n/a")
	expect(t, "RoCE", Netdevs([]Netdev{{Iface: "eth2", Layer: "Ethernet"}}, nil), "warn ip link set eth2 up")
}

func TestSharedMemory(t *testing.T) {
	expect(t, "sizes", []record.Finding{SharedMemory(64<<20, "", "", ""), SharedMemory(1<<30, "", "", "")}, "warn --shm-size", "pass")
}

func TestNCCLSettings(t *testing.T) {
	for _, c := range []struct {
		file NCCLFile
		want string
	}{
		{NCCLFile{Set: []Setting{{"NCCL_IB_TC", "106"}}}, "pass"},
		{NCCLFile{Set: []Setting{{"NCCL_IB_TC", "106"}, {"NCCL_P2P_DISABLE", "1"}}}, "warn applies NCCL_P2P_DISABLE to"},
		{NCCLFile{Set: []Setting{{"NCCL_TOPO_FILE", "/x"}}, Unlisted: []string{"0001:00:00.0"}}, "warn GPU 0001:00:00.0"},
	} {
		expect(t, c.want, []record.Finding{NCCLSettings(c.file)}, c.want)
	}
}

func TestTrials(t *testing.T) {
	trial := func(algo, proto string, gbps float64) Trial {
		return Trial{Settings: map[string]string{"ALGO": algo, "PROTO": proto}, GBps: gbps, LineRate: 50}
	}
	wrong := trial("Tree", "LL", 45)
	wrong.Wrong = "FAILED"
	for _, c := range []struct {
		second Trial
		want   string
	}{
		{trial("Ring", "LL", 20.5), "pass no listed setting changed"},
		{trial("Ring", "LL", 30), "unknown but the bandwidth did"},
		{trial("Tree", "LL", 20.5), "pass no difference"},
		{trial("Tree", "LL", 24), "pass +20 %: the only change is ALGO Ring → Tree"},
		{trial("Tree", "", 40), "unknown 2.0 times: 2 settings changed"},
		{trial("Tree", "LL", 52), "fail 1.04 times the port's line rate"},
		{wrong, "fail validation failed"},
	} {
		expect(t, c.want, Trials([]Trial{trial("Ring", "LL", 20), c.second}, "", ""), c.want)
	}
}

func TestLockedAndSharedMemory(t *testing.T) {
	refused := MemlockLimit(Memlock{Node: "a", Subject: "worker", Bytes: 64 << 10, Refused: "ENOMEM", Privileged: new(true)})
	shm := []record.Finding{SharedMemory(64<<20, "df", "shm 64M", "a")}
	checkRules(t, "memlock", []ruleCase{
		{"unlimited", MemlockLimit(Memlock{Bytes: -1}), "pass: !kB"},
		{"zero", MemlockLimit(Memlock{Needed: true}), "fail: 0 kB"},
		{"a common default", MemlockLimit(Memlock{Bytes: 8 << 20, Needed: true, Privileged: new(false)}), "fail: 8192 kB"},
		{"a privileged process", MemlockLimit(Memlock{Bytes: 8 << 20, Needed: true, Privileged: new(true)}), "pass: CAP_IPC_LOCK"},
		{"no RDMA", MemlockLimit(Memlock{Bytes: 8 << 20}), "n/a"},
		{"a refusal outweighs the exemption", refused, "fail"},
		{"Docker's shared memory", shm, "warn shm: 64 MiB"},
	})
	expectPart(t, refused, "a", "worker", record.Device{})
	expectPart(t, shm, "a", "/dev/shm", record.Device{})
	expectEvidence(t, slices.Concat(refused, MemlockLimit(Memlock{}), shm), "64 kB", "ENOMEM", "0 kB", "df=shm 64M")
}
