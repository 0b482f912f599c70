package accept

import (
	"slices"

	"busbw/reports"
	"busbw/reports/findingid"
)

// Status tells a scheduler what to do with a node. Unlike a verdict, it blames a node only if no fault of the set-up
// can explain the failure.
type Status string

// The statuses, from best to worst.
const (
	Passed     Status = "passed"     // the node may go into service
	Unverified Status = "unverified" // it is not known to be healthy or faulty
	Failed     Status = "failed"     // it has a fault of its own
)

// NodeStatus is the status of a node, under the full name of its worker.
type NodeStatus struct {
	Node   string
	Status Status
}

// Statuses returns each node name once. If workers share a name, the worst counts.
func (r *Report) Statuses() (out []NodeStatus) {
	c, index := r.takeCensus(), map[string]int{}
	order := []Status{Passed, Unverified, Failed}
	for i := range r.Nodes {
		n := &r.Nodes[i]
		status := c.status(n)
		at, seen := index[n.Node]
		switch {
		case !seen:
			index[n.Node] = len(out)
			out = append(out, NodeStatus{n.Node, status})
		case slices.Index(order, status) > slices.Index(order, out[at].Status):
			out[at].Status = status
		}
	}
	return out
}

// A failureKind groups finding ids by what else than the node can make them fail.
type failureKind int

const (
	ofNode    failureKind = iota // the node reports it about itself
	ofWorker                     // the worker is missing, crashed, or lacks a library or a permission
	ofCompare                    // it depends on the profile, the fabric, and what the worker may use
)

func kindOf(id string) failureKind {
	switch id {
	case findingid.Member, findingid.NodeAnswer, findingid.NodesDistinct, findingid.Launch,
		findingid.Memlock, findingid.MemlockRegister, findingid.Shm:
		return ofWorker
	case findingid.Hardware, findingid.RDMAPortRate, findingid.GPUCount, findingid.GPUDirect, findingid.NodesEqual,
		findingid.NICLoopback, findingid.GPUCopy, findingid.GPUPeerCopy, findingid.Pairs, findingid.NodeSpeed, findingid.BlockSpeed,
		findingid.Limit, findingid.Soak, findingid.GPUCompute:
		return ofCompare
	}
	return ofNode
}

// A census counts how the nodes of a report fared.
type census struct {
	tested     int            // nodes whose worker answered
	passed     int            // nodes that passed, which shows that the set-up works
	failures   map[string]int // nodes by the id of a failed finding
	untestable map[string]bool
}

func (r *Report) takeCensus() *census {
	c := &census{failures: map[string]int{}, untestable: r.untestable}
	for _, n := range r.Nodes {
		ids := map[string]bool{}
		for _, f := range n.Findings {
			if f.Verdict == reports.Fail && !ids[f.ID] {
				ids[f.ID] = true
				c.failures[f.ID]++
			}
		}
		c.tested += bit(!ids[findingid.Member] && !ids[findingid.NodeAnswer])
		c.passed += bit(n.Verdict == reports.Pass || n.Verdict == reports.Warn)
	}
	return c
}

func (c *census) status(n *NodeReport) Status {
	if (n.Verdict == reports.Pass || n.Verdict == reports.Warn) && !c.untestable[n.Node] {
		return Passed
	}
	trusted := c.passed > 0 && !c.untestable[n.Node] && !slices.ContainsFunc(n.Findings, distortsTests)
	for _, f := range n.Findings {
		if f.Verdict != reports.Fail {
			continue
		}
		alike := c.failures[f.ID]
		switch kindOf(f.ID) {
		case ofNode:
			if alike == 1 || alike < c.tested { // what all nodes lack is central, such as a subnet manager
				return Failed
			}
		case ofCompare:
			if trusted && 2*alike <= c.tested {
				return Failed
			}
		case ofWorker:
		}
	}
	return Unverified
}

// distortsTests reports whether a finding explains why a healthy node would miss its limits.
func distortsTests(f reports.Finding) bool {
	if f.ID == findingid.GPUProcesses {
		return f.Verdict == reports.Warn
	}
	return f.Verdict == reports.Fail && kindOf(f.ID) == ofWorker && f.ID != findingid.Launch // a bad part also ends launches
}

// untestable returns the nodes that the profile is not for, and those whose worker could not use NVIDIA GPUs or RDMA
// devices, as without libcuda or libibverbs.
func (in *Input) untestable() map[string]bool {
	copied := map[string]bool{}
	for i := range in.Results {
		if r := &in.Results[i]; r.Op == reports.HostToDevice && len(r.Hosts) == 1 {
			copied[r.Hosts[0]] = true
		}
	}
	out := map[string]bool{}
	for _, t := range in.Topologies {
		fits := true
		if in.Profile != nil {
			_, fits = in.Profile.Hardware(t)
		}
		hasGPUs := slices.ContainsFunc(t.GPUs, func(g reports.GPU) bool { return g.Vendor == reports.NVIDIA })
		out[t.Node] = !fits || hasGPUs && !copied[t.Node]
	}
	for _, f := range in.Findings {
		if f.ID == findingid.MemlockRegister && f.Verdict == reports.Unknown {
			out[f.Node] = true
		}
	}
	return out
}
