package judge

import (
	"net/netip"
	"slices"
	"testing"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/record"
)

// gidsOf returns a table as the kernel fills it: each address has an entry for RoCE v1, and then one for v2.
func gidsOf(chosen int, addresses ...string) GIDs {
	t := GIDs{Node: "a", Subject: "port", Ethernet: true, Chosen: chosen}
	for _, a := range addresses {
		for _, version := range []string{"IB/RoCE v1", "RoCE v2"} {
			t.Rows = append(t.Rows, rdma.GID{Index: len(t.Rows), Addr: netip.MustParseAddr(a), Type: version})
		}
	}
	return t
}

const localGID, ipv4GID, ipv6GID = "fe80::7", "192.0.2.7", "2001:db8::7"

func TestBestAndSelectedGID(t *testing.T) {
	of := func(chosen int, addresses ...string) []record.Finding { return GIDTable(gidsOf(chosen, addresses...)) }
	with := func(change func(*GIDs)) []record.Finding {
		return GIDTable(changed(gidsOf(-1, localGID, ipv4GID), change))
	}
	setting := func(name, value string) []record.Finding {
		return with(func(t *GIDs) {
			t.Setting = func(v ncclenv.Checked) string { return map[string]string{name: value}[v.Name()] }
		})
	}
	checkRules(t, "rdma-gid", []ruleCase{
		{"InfiniBand", with(func(t *GIDs) { t.Ethernet = false }), "n/a"},
		{"no address", of(3), "fail"},
		{"IPv4", of(-1, localGID, ipv4GID), "pass: index 3, global"},
		{"only link-local", of(-1, localGID), "warn: index 1, link-local, link-local"},
		{"only RoCE v1", with(func(t *GIDs) { t.Rows, t.Chosen = t.Rows[2:3], 2 }), "warn: routable, cma_roce_mode | pass rdma-gid-index"},
		{"no versions", with(func(t *GIDs) { t.Rows = []rdma.GID{{Addr: t.Rows[3].Addr}} }), "unknown: versions"},
		{"NCCL ignores IPv6", of(-1, localGID, ipv6GID), "pass | warn rdma-gid-index: index 0, fe80, index 3, FAMILY=AF_INET6"},
		{"it selects an empty entry", GIDTable(changed(gidsOf(-1, ipv6GID), func(t *GIDs) { t.Rows = t.Rows[1:] })),
			"pass | warn rdma-gid-index: index 0, no address, index 1"},
		{"it selects link-local RoCE v2", GIDTable(changed(gidsOf(-1, localGID, ipv6GID), func(t *GIDs) { t.Rows[0].Type = "RoCE v2" })),
			"pass | warn rdma-gid-index: index 0"},
		{"the wrong family", setting("NCCL_IB_ADDR_FAMILY", "AF_INET6"), "pass | warn rdma-gid-index: FAMILY=AF_INET, !AF_INET6"},
		{"the wrong version", setting("NCCL_IB_ROCE_VERSION_NUM", "1"), "pass | warn rdma-gid-index: index 2, GID_INDEX=3"},
		{"the wrong range", setting("NCCL_IB_ADDR_RANGE", "198.51.100.0/24"), "pass | warn rdma-gid-index: index 0, GID_INDEX=3"},
		{"index 0 is chosen", of(0, localGID, ipv4GID), "pass | fail rdma-gid-index: index 0, link-local, index 3, to 3"},
		{"link-local is chosen", of(1, localGID, ipv4GID), "pass | fail rdma-gid-index: index 1"},
		{"RoCE v1 is chosen", of(2, localGID, ipv4GID), "pass | fail rdma-gid-index: index 2, segment"},
		{"the best is chosen", of(3, localGID, ipv4GID), "pass | pass rdma-gid-index"},
		{"an empty entry is chosen", of(4, localGID, ipv4GID), "pass | fail rdma-gid-index: index 4, empty"},
		{"there is no better choice", of(1, localGID), "warn | pass rdma-gid-index"},
	})
	expectPart(t, slices.Concat(of(1, localGID), of(-1, localGID, ipv6GID)), "a", "port", record.Device{})
	expectEvidence(t, of(2, localGID, ipv4GID), "gids/3", "NCCL_IB_GID_INDEX=2")
	if best, err := (GIDs{Rows: gidsOf(-1, localGID, ipv4GID).Rows}).Best(); err != nil || best.Index != 0 {
		t.Errorf("InfiniBand uses index %d (%v), want 0", best.Index, err)
	}
}

func TestOneGIDIndexForAllPorts(t *testing.T) {
	of := func(tables ...GIDs) []record.Finding { return GIDAgreement(tables) }
	at1, at3 := gidsOf(-1, ipv4GID), gidsOf(-1, localGID, ipv4GID)
	at0 := changed(at1, func(t *GIDs) { t.Rows = t.Rows[:1] })
	checkRules(t, "rdma-gid-equal", []ruleCase{
		{"one port", of(at3), ""},
		{"equal", of(at3, gidsOf(3, localGID, ipv4GID)), "pass: index 3"},
		{"ports without a routable GID", of(GIDs{Rows: at1.Rows}, gidsOf(-1), gidsOf(-1, localGID), at3, at3), "pass: index 3"},
		{"the first differs", of(at0, at3, at3), "warn"},
		{"the last differs", of(at3, at1), "warn"},
		{"an index is set", of(gidsOf(0, ipv4GID), at3), "fail"},
	})
}
