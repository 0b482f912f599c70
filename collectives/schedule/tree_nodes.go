package schedule

import (
	"slices"
)

// nodeTree is a double binary tree of nodes that use one NIC each. One rank of each node, its head, has the node's
// place in both trees. The other ranks form a chain below it, as in NCCL, so that the load on a rank's PCIe link does
// not grow with their number. The nodes may have different numbers of ranks.
//
// Like every topology, it identifies a rank by its distance from the root.
type nodeTree struct {
	nodes  doubleTree
	chains [][]int      // by node, starting with the root's: its ranks, starting with the head
	places []chainPlace // by rank
}

// chainPlace is the position of a rank in nodeTree.chains.
type chainPlace struct{ node, index int }

func nodeTreeOf(op Op) func(Params, Shape) (Schedule, error) {
	return func(p Params, s Shape) (Schedule, error) {
		s.Blocks, s.Rails, s.TreeOfNodes = 1, 1, true
		t := &tree{shape: s, topo: newNodeTree(op, p), root: p.Root, up: op != Broadcast, down: op != Reduce, twoTrees: s.Pieces > 1}
		return t.placeRanks(), nil
	}
}

// newNodeTree gives the heads the local index of the root, so that no rail is crossed between equal nodes.
func newNodeTree(op Op, p Params) *nodeTree {
	nodes := ranksByNode(p)
	first := slices.IndexFunc(nodes, func(ranks []int32) bool { return slices.Contains(ranks, int32(p.Root)) })
	head := slices.Index(nodes[first], int32(p.Root))
	t := &nodeTree{nodes: doubleTree{rooted: op != AllReduce}, chains: make([][]int, len(nodes)), places: make([]chainPlace, p.Ranks)}
	for node := range nodes {
		ranks := nodes[(first+node)%len(nodes)]
		for index := range ranks {
			v := Mod(int(ranks[(head+index)%len(ranks)])-p.Root, p.Ranks)
			t.chains[node] = append(t.chains[node], v)
			t.places[v] = chainPlace{node, index}
		}
	}
	return t
}

func (t *nodeTree) parent(v, _, which int) int {
	at := t.places[v]
	if at.index > 0 {
		return t.chains[at.node][at.index-1]
	}
	if node := t.nodes.parent(at.node, len(t.chains), which); node >= 0 {
		return t.chains[node][0]
	}
	return -1
}

// remoteChildren returns the number of a rank's children on other nodes. They precede the child on its own.
func (t *nodeTree) remoteChildren(at chainPlace, which int) int {
	if at.index > 0 {
		return 0
	}
	return t.nodes.children(at.node, len(t.chains), which)
}

func (t *nodeTree) children(v, _, which int) int {
	at := t.places[v]
	below := len(t.chains[at.node]) - 1 - at.index
	return t.remoteChildren(at, which) + min(below, 1)
}

func (t *nodeTree) child(v, _, which, i int) int {
	at := t.places[v]
	if i < t.remoteChildren(at, which) {
		return t.chains[t.nodes.child(at.node, len(t.chains), which, i)][0]
	}
	return t.chains[at.node][at.index+1]
}

func (t *nodeTree) depth(v, _, which int) int {
	at := t.places[v]
	return t.nodes.depth(at.node, len(t.chains), which) + at.index
}

func nodeTreeDepth(nodes, perNode int) int { return treeDepth(nodes, 1) + perNode - 1 }
