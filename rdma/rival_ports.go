package rdma

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// NCCL knows no data ports. It merges the ports of an adapter, and gives each GPU the fastest and nearest adapters, of any model or
// link layer (ncclTopoGetLocal in src/graph/topo.cc). So it takes a storage adapter of 2 × 200 Gb/s beside a port of 400.

// A pathType is the distance from a GPU to an adapter, with NCCL's names. The nearest is first.
type pathType int

const (
	pathPIX pathType = iota // one PCIe switch
	pathPXB                 // several
	pathPHB                 // a CPU
	pathSYS                 // another NUMA node, or unknown
)

func (c *card) pathTo(gpu Place) pathType {
	switchOf := func(device string) string { return path.Dir(path.Dir(device)) }
	switch r := c.ports[0]; {
	case sharesRootPort(r, gpu) && switchOf(r.HCA.Path) == switchOf(gpu.Path):
		return pathPIX
	case sharesRootPort(r, gpu):
		return pathPXB
	case sameNUMA(r.HCA.NUMA, gpu.NUMA):
		return pathPHB
	}
	return pathSYS
}

func (c *card) totalGbps() (gbps float64) {
	for _, r := range c.ports {
		if r.Port.HasLink() {
			gbps += r.Port.LineGbps()
		}
	}
	return gbps
}

// rivalPorts returns the active ports among others whose adapter is as near to some GPU as its data adapters, and as fast in total.
// A data adapter that is down has its own finding, and counts as the fastest here.
func rivalPorts(data, others []Rail, gpus []Place) (rivals []Rail) {
	own := cardsOf(data, gpus)
	if fastest(own) == 0 {
		return nil
	}
	topGbps := slices.Max(sliceutil.Map(own, (*card).totalGbps))
	usable := keep(others, func(r Rail) bool {
		sharesCable := slices.ContainsFunc(data, func(d Rail) bool { return r.HCA.YieldsTo(d.HCA) })
		return r.Port.State == PortActive && r.HCA.Hidden == "" && !sharesCable
	})
	for _, c := range cardsOf(usable, gpus) {
		competesFor := func(gpu Place) bool {
			nearest := slices.Min(sliceutil.Map(own, func(o *card) pathType { return o.pathTo(gpu) }))
			isFaster := func(o *card) bool { return o.pathTo(gpu) == nearest && cmp.Or(o.totalGbps(), topGbps) > c.totalGbps() }
			return c.pathTo(gpu) <= nearest && !slices.ContainsFunc(own, isFaster)
		}
		if slices.ContainsFunc(gpus, competesFor) {
			rivals = append(rivals, c.ports...)
		}
	}
	return rivals
}

// HasRivals reports whether NCCL may use other ports than the data ports.
func (n NodePorts) HasRivals() bool {
	return len(n.Rivals) > 0 || len(n.Representors) > 0 && len(n.Data) > 0
}

// RivalWarning describes the rivals, and how to keep NCCL from them. current is NCCL_IB_HCA. busbw does not set that variable
// itself: its data ports are a guess, and jobs would still use the rivals.
func (n NodePorts) RivalWarning(current ncclenv.HCAList) (text, remedy string) {
	var kinds []string
	remedy = "set " + ncclenv.HCAName + "=" + textfmt.ShellQuote(n.listWithoutRivals(current)) + " for busbw and for jobs"
	if len(n.Representors) > 0 { // NCCL takes every active port (ncclIbInitDevices in src/transport/net_ib/init.cc)
		names := sliceutil.Map(n.Representors, func(h HCA) string { return h.Name })
		kinds = append(kinds, strings.Join(names, ", ")+": representors of embedded switches, over which it cannot connect")
	}
	if len(n.Rivals) > 0 {
		kinds = append(kinds, DescribePorts(n.Rivals)+": as near to a GPU as its data port, and as fast in total")
	}
	if len(n.Representors) == 0 {
		remedy = "unless these are data ports, " + remedy
	}
	return "NCCL may also use " + strings.Join(kinds, "; and "), remedy
}

// listWithoutRivals returns a value of NCCL_IB_HCA that keeps NCCL from the rivals, in place of the current one. It names the data ports
// only if it must: a named port that is uncabled on purpose would fail.
func (n NodePorts) listWithoutRivals(current ncclenv.HCAList) string {
	// What is left out now must stay so, and virtual functions may be too many to list.
	needsNoEntry := func(r Rail) bool { return current.Match(r.HCA.Name, r.Port.Num) && r.HCA.Physical == "" }
	isSwitchdev := func(r Rail) bool { return r.HCA.EmbeddedSwitch != "" }
	if sliceutil.All(n.Other, needsNoEntry) && len(n.Representors) == 0 && !slices.ContainsFunc(n.Data, isSwitchdev) {
		return "^=" + listEntries(n.Rivals)
	}
	return "=" + listEntries(n.Data)
}

// listEntries names ports for NCCL_IB_HCA. A device's name stands for all its ports.
func listEntries(ports []Rail) string {
	entries := sliceutil.Map(ports, func(r Rail) string {
		isListed := func(p Port) bool { return !p.HasLink() || slices.ContainsFunc(ports, Rail{r.HCA, p}.Equal) }
		if sliceutil.All(r.HCA.Ports, isListed) {
			return r.HCA.Name
		}
		return r.String()
	})
	return strings.Join(slices.Compact(entries), ",")
}
