package rdma

import (
	"strings"
	"testing"

	"busbw/collectives/ncclenv"
)

func TestRivalPorts(t *testing.T) {
	beside := func(c testCard) *testNode { return hgxNode(ndrCard).add("s", c, 3) }
	oneSwitchDown := func(h *HCA) { h.Path = strings.Replace(h.Path, "/switch/", "/switch/port/second/", 1) }
	for _, c := range []struct {
		name, list, rivals, advice string
		node                       *testNode
	}{
		{name: "2 × 200", node: beside(roceCard), rivals: "s3 s3b", advice: "^=s3,s3b"},
		{name: "1 × 400", node: beside(spareCard), rivals: "s3", advice: "^=s3"},
		{name: "2 × 100", node: beside(frontCard)},
		{name: "one of two ports is down", node: beside(roceCard).down("s3b")},
		{name: "the data port is down", node: beside(frontCard).down("d3")},
		{name: "behind another switch", node: beside(roceCard).change("s3 s3b", oneSwitchDown)},
		{name: "on a CPU, as in a DGX", node: hgxNode(ndrCard).add("s", storageCard, 8, 12).down("d0")},
		{name: "not accessible", node: beside(spareCard).change("s3", func(h *HCA) { h.Hidden = "no device file" })},
		{name: "a data NIC's virtual function", node: beside(spareCard).change("s3", func(h *HCA) { h.Physical = "0000:03:00.0" })},
		{name: "a list without it", node: beside(roceCard), list: "d"},
		{name: "a list without others", node: beside(roceCard), list: "^d0,d1,d2,d4", rivals: "s3 s3b", advice: "=d3,d5,d6,d7"},
		{name: "a tray", node: newTestNode(4, true).add("d", ndrCard, 0, 1, 2, 3).add("s", roceCard, 8, 12), rivals: "s8 s8b", advice: "^=s8,s8b"},
		{name: "no GPUs", node: newTestNode(0, true).add("d", ndrCard, 0, 1).add("s", roceCard, 2)},
	} {
		before := c.node.sorted(t, c.list)
		if got := deviceNames(before.Rivals); got != c.rivals {
			t.Errorf("%s: rivals %q, want %q", c.name, got, c.rivals)
		}
		if c.rivals == "" {
			continue
		}
		list, _ := ncclenv.ParseHCAList(c.list)
		advice := before.listWithoutRivals(list)
		after := c.node.sorted(t, advice)
		if advice != c.advice || len(after.Rivals) > 0 || deviceNames(after.Data) != deviceNames(before.Data) {
			t.Errorf("%s: %s leaves the data ports %q and the rivals %q", c.name, advice, deviceNames(after.Data), deviceNames(after.Rivals))
		}
	}
}
