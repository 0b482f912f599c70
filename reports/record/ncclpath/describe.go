package ncclpath

import (
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
)

// Describe names all that some paths have taken, such as "between GPUs: peer access (P2P); network: TCP sockets". It returns ""
// if they show nothing.
func Describe(paths ...Path) string {
	some := func(took func(Path) bool) bool { return slices.ContainsFunc(paths, took) }
	var inside, network, parts []string
	switch {
	case some(func(p Path) bool { return p.NVLink && p.Peer }):
		inside = append(inside, "multi-node NVLink")
	case some(func(p Path) bool { return p.Peer }):
		inside = append(inside, "peer access (P2P)")
	}
	if some(func(p Path) bool { return p.Multicast }) {
		inside = append(inside, "NVLink SHARP (NVLS)")
	}
	if some(func(p Path) bool { return p.SharedMemory }) {
		inside = append(inside, "shared host memory (SHM)")
	}
	rdma := "RDMA"
	if some(func(p Path) bool { return p.Plugin }) {
		rdma = "a plugin"
	}
	switch direct, staged := some(func(p Path) bool { return p.GPUDirect }), some(func(p Path) bool { return p.Staged }); {
	case direct && staged:
		network = append(network, rdma+", partly with GPUDirect")
	case direct:
		network = append(network, rdma+" with GPUDirect")
	case staged:
		network = append(network, rdma+" without GPUDirect")
	case some(func(p Path) bool { return p.RDMA }):
		network = append(network, rdma)
	}
	if some(func(p Path) bool { return p.Sockets }) {
		network = append(network, "TCP sockets")
	}
	if inside != nil {
		parts = append(parts, "between GPUs: "+textfmt.And(inside))
	}
	if network != nil {
		parts = append(parts, "network: "+textfmt.And(network))
	}
	return strings.Join(parts, "; ")
}
