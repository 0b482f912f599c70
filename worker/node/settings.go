package node

import (
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
)

// NCCLFiles returns NCCL's configuration files. The last takes precedence.
func NCCLFiles() []string { return []string{"etc/nccl.conf", "root/.nccl.conf"} }

// NCCLValue returns the value of a variable for NCCL on this node, or "". settings override the node's files.
func (n *Node) NCCLValue(settings map[string]string, variable ncclenv.Checked) string {
	name := variable.Name()
	if value, set := settings[name]; set {
		return value
	}
	for _, file := range slices.Backward(NCCLFiles()) {
		for l := range strings.Lines(rdma.ReadAttr(n.Root, ".", file)) {
			if k, v, ok := strings.Cut(l, "="); ok && k == name {
				return strings.TrimSpace(v)
			}
		}
	}
	return ""
}
