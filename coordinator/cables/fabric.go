package cables

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"busbw/rdma/ibdiag"
)

// end is one end of a link. Its GUID is normalized.
type end struct {
	ibdiag.End
	leaf string // the switch's name in the map
}

func (e end) isSwitch() bool { return e.Kind == ibdiag.Switch }

// isNIC reports whether the end belongs to a node. SHARP's aggregation nodes are adapters inside a switch.
func (e end) isNIC() bool {
	return e.Kind == ibdiag.Adapter && !strings.HasSuffix(e.Description, "Aggregation Node")
}

// link is a link that is up. Most appear twice, once from each end.
type link struct {
	local, remote end
	rate          string
	could         string // as in Cable
	unconfigured  bool   // by a subnet manager
}

// factorySuffix ends the description of a device that was never named.
const factorySuffix = "Mellanox Technologies"

// ParseFabric returns the cables between nodes and switches in the output of ibnetdiscover or iblinkinfo, each once.
func ParseFabric(text string) (out []Cable) {
	type ends struct{ node, port, leaf, leafPort string }
	seen := map[ends]bool{}
	sameName := map[string]int{}
	for _, l := range parseLinks(text) {
		sw, nic := l.local, l.remote
		if !sw.isSwitch() {
			sw, nic = nic, sw
		}
		if !sw.isSwitch() || !nic.isNIC() {
			continue
		}
		c := Cable{Port: nic.Port, Leaf: sw.leaf, LeafPort: strconv.Itoa(sw.Port)}
		c.Node, c.Device = splitDescription(nic.Description)
		key := ends{c.Node, c.portName(), c.Leaf, c.LeafPort}
		if seen[key] || c.Leaf == "" || c.Device == "" || len(out) > MaxCables {
			continue
		}
		seen[key] = true
		sameName[c.Node+" "+c.portName()]++
		c.Rate, c.could, c.guid = l.rate, l.could, nic.GUID
		c.unnamed = shortHost(c.Node) == "localhost" || strings.HasSuffix(nic.Description, factorySuffix)
		out = append(out, c)
	}
	for i := range out {
		c := &out[i]
		if c.unnamed || sameName[c.Node+" "+c.portName()] > 1 {
			c.unnamed = true
			c.Device += "@" + c.Leaf + "/" + c.LeafPort
		}
	}
	return out
}

// parseLinks returns the links in a text that are up. It ignores rows without the header that names their device, and
// rows that do not identify the switch at their other end: that switch has its own rows.
func parseLinks(text string) (out []link) {
	for _, l := range ibdiag.Parse(strings.Lines(text)) {
		if !l.Up() || l.Format == ibdiag.LinkInfo && l.Local.Description == "" || l.Remote.Ambiguous && l.Remote.Kind == ibdiag.Switch {
			continue
		}
		l.Local.GUID = ibdiag.NormalizeGUID(l.Local.GUID)
		l.Remote.GUID = ibdiag.NormalizeGUID(l.Remote.GUID)
		out = append(out, link{
			local:        end{End: l.Local},
			remote:       end{End: l.Remote},
			rate:         l.Rate,
			could:        strings.ReplaceAll(l.CouldBe, "Could be ", ""),
			unconfigured: ibdiag.Unconfigured(l.State),
		})
	}
	nameLeaves(out)
	return out
}

// nameLeaves names each switch after its description, and adds the GUID if the description is not unique.
func nameLeaves(links []link) {
	firstGUID := map[string]string{}
	shared := map[string]bool{}
	for _, l := range links {
		for _, e := range []end{l.local, l.remote} {
			if e.isSwitch() && e.GUID != "" {
				firstGUID[e.Description] = cmp.Or(firstGUID[e.Description], e.GUID)
				shared[e.Description] = shared[e.Description] || firstGUID[e.Description] != e.GUID
			}
		}
	}
	for i := range links {
		for _, e := range []*end{&links[i].local, &links[i].remote} {
			e.leaf = leafName(e.Description)
			if shared[e.Description] || strings.HasSuffix(e.Description, factorySuffix) {
				model := strings.TrimSuffix(e.leaf, "_"+leafName(factorySuffix))
				e.leaf = model + "_" + cmp.Or(e.GUID, fmt.Sprint("lid", e.LID))
			}
		}
	}
}

// splitDescription returns the node and device in a NIC's description, such as "gpu-01 mlx5_0" or "gpu-01 HCA-1".
func splitDescription(s string) (node, device string) {
	f := strings.Fields(s)
	switch len(f) {
	case 0:
		return "", ""
	case 1:
		return f[0], f[0]
	}
	return f[0], f[len(f)-1]
}

// leafName returns the switch's name in a description such as "MF0;leaf1:MQM8700/U1".
func leafName(s string) string {
	_, after, ok := strings.Cut(s, ";")
	if !ok {
		after = s
	}
	name, _, _ := strings.Cut(after, ":")
	return strings.Join(strings.Fields(name), "_")
}

func parsePort(s string) int {
	n, err := strconv.Atoi(s)
	if err != nil || n < 0 || n > 1<<16 {
		return 0
	}
	return n
}
