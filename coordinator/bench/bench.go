// Package bench expands a Request into cases and measures each case on a running launch: it sends the commands to
// the runners, merges their replies into a Result, and computes its hardware limit.
//
// It starts no launch, prints nothing and writes no file. That is the job of package measure.
//
// This package is not API.
package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/collectives"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// commander is a running launch. Do sends a command to the runner of every node. It returns their replies by node,
// or one error that names the node at fault.
type commander interface {
	Do(ctx context.Context, kind string, body func(node int) any, timeout time.Duration) ([]json.RawMessage, error)
}

// Bench measures a request on one launch. Its fields become valid in this order:
//   - the caller sets the exported ones.
//   - Open sets session, req and what describes the nodes: their addresses, machines, limits, transport and memory, and
//     ncclWire and ncclHow. Survey sets only session, and nothing can be measured after it.
//   - each case sets turnOf, and adds to proved and connected. The first also sets addrsSent and inventoried.
//   - a case on NCCL sets ncclKey, ncclIDs and ncclNotes. Its IDs hold until the groups change.
//
// Of what Open has set, SetRequest replaces req, selectPort changes bundles, and measuring the limits again changes
// machine and fabric. verbs becomes nil if the barriers of the NCCL engine fall back to TCP.
type Bench struct {
	proved        map[string]bool // schedules that were verified, by their parameters
	connected     map[string]bool // kinds of cases whose queue pairs exist
	Run           string          // run ID
	Launch        int
	Nodes         []launch.Node
	Source        string      // "busbw VERSION"
	Token         []byte      // 32 random bytes that authenticate this launch's connections
	Calibration   Calibration // if an earlier launch has filled it in, Open does not measure the limits
	session       commander
	req           *Request
	addrs         []string
	defaults      nodeDefaults      // variables that the nodes set
	network       map[string]string // interface and address family of the nodes' sockets
	machines      []string
	addrsSent     bool  // every node has received addrs and machines
	turnOf        []int // each node's turn in the current case; see assignTurns
	opened        []launch.OpenReply
	inventoried   bool // a result has the inventory
	machine       Machine
	fabric        collectives.Fabric
	mixedSharing  bool          // only some nodes share a machine, so no limit is known
	verbs         *record.Verbs // set if nodes use RDMA; nil: TCP
	bundles       bundles
	notes         []string // added to every inter-node result
	unpaired      error    // why the ports cannot be connected; nil: they can
	railsIsolated error    // why traffic cannot cross rails; nil: it can
	gpu           bool     // buffers are in GPU memory
	islands       [][]int  // with gpu: each node's island per local rank
	gpuNotes      []string // with gpu: added to every result
	ncclKey       string   // the groups that ncclIDs belong to
	ncclIDs       [][]byte // ncclUniqueId of each group's communicator
	ncclNotes     []string // added to every NCCL result
	ncclWire      float64  // Machine.Wire for NCCL; 0: unknown
	ncclHow       string   // Machine.WireHow for NCCL
}

// commandGrace is added to a command's expected duration to get its timeout. Connecting hundreds of ranks and
// touching gigabytes is slow on a weak machine.
const commandGrace = 60 * time.Second

// Open makes every node listen, checks that the nodes are compatible, chooses memory and transport, and measures
// the hardware limits. It returns the lines of the run's header.
func (s *Bench) Open(ctx context.Context, session commander, req *Request) (facts []string, err error) {
	s.session, s.req = session, req
	replies, err := ask[launch.OpenReply](ctx, s, launch.KindOpen, func(int) any {
		gpus := req.Memory == MemoryGPU || req.Memory == MemoryAuto
		return launch.OpenBody{Token: s.Token, Rails: req.Rails, MaxPorts: req.MaxPorts, GPUs: gpus, OnlyBarriers: req.onlyBarriers()}
	}, commandGrace)
	if err != nil {
		return nil, err
	}
	s.opened = replies
	for i, r := range replies {
		s.addrs, s.machines = append(s.addrs, cmp.Or(strings.Join(r.Addrs, ","), r.Addr)), append(s.machines, r.Machine)
		s.network = mergeEffective(s.network, socketSettings(r))
		// A worker that was started before an upgrade starts runners of the new release.
		a := cluster.Release{Version: r.Version, Protocol: r.Protocol}
		b := cluster.Release{Version: replies[0].Version, Protocol: replies[0].Protocol}
		if !a.CompatibleWith(b) {
			return nil, cluster.ReleaseMismatch(s.Nodes[i].Host, a, s.Nodes[0].Host, b)
		}
	}
	if err := s.connectPorts(ctx, replies); err != nil {
		return nil, err
	}
	if facts, err = s.chooseMemory(replies); err != nil {
		return facts, err
	}
	if err := s.startProcesses(ctx); err != nil {
		return facts, err
	}
	if i := slices.IndexFunc(replies, func(r launch.OpenReply) bool { return r.Version != replies[0].Version }); i > 0 {
		mixed := fmt.Sprintf("nodes run different releases of busbw: %s %s, %s %s",
			s.Nodes[0].Host, textfmt.Clean(replies[0].Version, cluster.MaxVersion), s.Nodes[i].Host,
			textfmt.Clean(replies[i].Version, cluster.MaxVersion))
		s.notes, facts = append(s.notes, mixed), append(facts, mixed)
	}
	facts = append(append(facts, s.collectDefaults(replies)...), s.chooseTransport(replies)...)
	if len(s.Calibration.limits) != len(replies) || s.Calibration.gpu != s.gpu {
		s.Calibration = Calibration{gpu: s.gpu, chosen: s.Calibration.chosen, Straggler: s.Calibration.Straggler}
	}
	if s.Calibration.limits == nil && req.SkipLimits {
		s.Calibration.limits = make([]launch.LimitsReply, len(replies))
	}
	limits := s.measureLimits
	if s.Calibration.limits != nil {
		limits = s.applyLimits
	}
	if s.gpu {
		limits = s.measureGPULimits
		if len(replies) > 1 && s.verbs == nil {
			s.notes = append(s.notes, "data between nodes is staged through pinned host memory and sent over TCP")
		}
	}
	more, err := limits(ctx, replies)
	return append(facts, more...), err
}

// ask sends a command to all nodes and decodes their replies.
func ask[T any](ctx context.Context, s *Bench, kind string, body func(int) any, timeout time.Duration) ([]T, error) {
	raw, err := s.session.Do(ctx, kind, body, timeout)
	if err != nil {
		return nil, err
	}
	out := make([]T, len(raw))
	for i, r := range raw {
		if err := json.Unmarshal(r, &out[i]); err != nil {
			return nil, fmt.Errorf("node %s: answer to %q: %w", s.Nodes[i].Host, kind, err)
		}
	}
	return out, nil
}

// SetRequest replaces the request whose timing and validation options apply.
func (s *Bench) SetRequest(req *Request) { s.req = req }

// Memories returns the values of --memory.
func Memories() []string { return []string{MemoryAuto, record.MemoryHost, MemoryGPU} }

// Values of --memory besides record.MemoryHost.
const (
	MemoryAuto = "auto" // GPU memory if every node has one GPU per rank
	MemoryGPU  = "gpu"
)

// chooseMemory decides whether the buffers are in GPU memory, and returns header lines.
func (s *Bench) chooseMemory(nodes []launch.OpenReply) (facts []string, err error) {
	if s.req.Memory != MemoryGPU && s.req.Memory != MemoryAuto {
		return nil, nil
	}
	why, some := "", false
	for i, n := range nodes {
		none, ranks := n.GPUs.None, s.Nodes[i].Ranks
		distinct := slices.Clone(n.GPUs.Own)
		slices.Sort(distinct)
		distinct = slices.Compact(distinct)
		switch {
		case none == "" && (len(n.GPUs.Own) != ranks || len(n.GPUs.Islands) != ranks || len(n.GPUs.IDs) != ranks):
			none = "it did not report a GPU for each rank"
		case none == "" && s.req.Memory == MemoryAuto && len(distinct) < len(n.GPUs.Own):
			some, none = true, fmt.Sprintf("%d GPUs for %d ranks (--memory gpu shares them)", len(distinct), len(n.GPUs.Own))
			if s.req.OnNCCL() {
				none = fmt.Sprintf("%d GPUs for %d ranks, but NCCL needs one GPU per rank", len(distinct), len(n.GPUs.Own))
			}
		case none == "":
			some = true
		}
		if none != "" && why == "" {
			why = fmt.Sprintf("%s: %s", launch.NodeName(s.Nodes, i), textfmt.Clean(none, 400))
		}
	}
	switch {
	case why != "" && s.req.OnNCCL():
		return nil, fmt.Errorf("--engine nccl: %s", why)
	case why != "" && s.req.Memory == MemoryGPU:
		return nil, fmt.Errorf("--memory gpu: %s", why)
	case why != "" && some:
		return []string{"buffers in host memory, though some nodes have GPUs; " + why}, nil
	case why != "":
		return nil, nil
	}
	s.gpu = true
	for i, n := range nodes {
		s.islands = append(s.islands, n.GPUs.Islands)
		for _, t := range n.GPUs.Notes {
			t = textfmt.Clean(launch.NodeName(s.Nodes, i)+": "+t, 300)
			if len(s.gpuNotes) < 16 {
				s.gpuNotes = append(s.gpuNotes, t)
			}
		}
	}
	return s.deviceLines("buffers in GPU memory", nodes, describeGPUs), nil
}
