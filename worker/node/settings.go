package node

import (
	"path"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/worker/topo"
)

// CopyHome is the Home of a copy of a machine's files, which tells nothing of its user.
const CopyHome = "/root"

// NCCLSettings returns what NCCL has on this node in a job with the variables env.
func (n *Node) NCCLSettings(env map[string]string) ncclenv.Settings {
	return ncclenv.Effective(n.Root, env, n.Home)
}

// NCCLValue returns the value of one of NCCLSettings, or "".
func (n *Node) NCCLValue(env map[string]string, variable ncclenv.Checked) string {
	return strings.TrimSpace(n.NCCLSettings(env).Get(variable.Name()).Value)
}

// TopologyFile returns the NCCL_TOPO_FILE among NCCLSettings, or "".
func (n *Node) TopologyFile(env map[string]string) string {
	s := n.NCCLSettings(env).Get(ncclenv.TopoFileName)
	file := strings.TrimSpace(s.Value)
	if file != "" && s.File != "" { // a file applies to jobs in any directory, and may be another machine's
		return path.Join("/", file)
	}
	return file
}

// Tree returns the PCI tree that NCCL sees in a job with the variables env.
func (n *Node) Tree(env map[string]string) topo.Tree {
	return topo.ReadTree(n.Root, n.TopologyFile(env))
}
