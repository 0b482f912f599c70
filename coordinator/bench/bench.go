package bench

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/collectives/schedule"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// commander is a running launch. Do sends a command to the runner of every node. It returns their replies by node,
// or one error that names the node at fault.
type commander interface {
	Do(ctx context.Context, kind string, body func(node int) any, timeout time.Duration) ([]json.RawMessage, error)
}

// Bench measures a request on one launch. Its fields become valid in this order:
//   - the caller sets the exported ones.
//   - Open sets session, req and what describes the nodes: their addresses, machines, limits, transport and memory, and
//     bootstrap, ncclWire, ncclHow, ncclLine and ncclPorts. Survey sets only session, and nothing can be measured after it.
//   - each case sets turnOf, byNode and ncclSockets, and adds to proved and connected. The first also sets addrsSent and inventoried.
//   - a case on NCCL sets ncclKey, ncclIDs and ncclNotes. Its IDs hold until the groups change, or a node asks for new ones.
//
// Of what Open has set, SetRequest replaces req, selectPort changes bundles, and measuring the limits again changes
// machine and fabric. verbs becomes nil if the barriers of the NCCL engine fall back to TCP.
type Bench struct {
	proved        map[string]bool // schedules that were verified, by their parameters
	connected     map[string]bool // kinds of cases whose queue pairs exist
	Run           string          // run ID
	Launch        int
	Nodes         []launch.Node
	Source        string                   // "busbw VERSION"
	Token         []byte                   // 32 random bytes that authenticate this launch's connections
	Calibration   Calibration              // if an earlier launch has filled it in, Open does not measure the limits
	ResumedOn     string                   // Measure moves it into the next result
	GPUProcesses  []record.Finding         // likewise
	uncopied      map[string]record.Result // see measureOnce
	session       commander
	req           *Request
	addrs         []string
	defaults      nodeDefaults      // variables that the nodes set
	network       map[string]string // interface and address family of the nodes' sockets
	machines      []string
	addrsSent     bool  // every node has received addrs and machines
	turnOf        []int // each node's turn in the current case; see assignTurns
	opened        []launch.OpenReply
	quota         quotaNotes
	inventoried   bool // a result has the inventory
	named         bool // see takeHostNames
	machine       Machine
	fabric        schedule.Fabric
	mixedSharing  bool          // only some nodes share a machine, so no limit is known
	verbs         *record.Verbs // set if nodes use RDMA; nil: TCP
	bundles       bundles
	notes         []string    // added to every inter-node result
	gaps          record.Gaps // likewise
	unpaired      error       // why the ports cannot be connected; nil: they can
	railsIsolated error       // why traffic cannot cross rails; nil: it can
	gpu           bool        // buffers are in GPU memory
	islands       [][]int     // with gpu: each node's island per local rank
	gpuNotes      []string    // with gpu: added to every result of the native engine
	memoryGaps    record.Gaps // added to every result of a collective
	ncclKey       string      // the groups that ncclIDs belong to
	ncclIDs       [][]byte    // ncclUniqueId of each group's communicator
	ncclNotes     []string    // added to every NCCL result
	ncclWire      float64     // Machine.Wire for NCCL; 0: unknown
	ncclHow       string      // Machine.WireHow for NCCL

	bootstrap   bootstrap
	byNode      []map[string]string // see EffectiveByNode
	ncclLine    record.LineRate     // Machine.Line for NCCL
	ncclPorts   int                 // Machine.Ports for NCCL
	ncclSockets launch.Interfaces   // of the slowest node in the last case; zero if any node's rate is unknown
}

// commandGrace is added to a command's expected duration to get its timeout. Connecting hundreds of ranks and
// touching gigabytes is slow on a weak machine.
const commandGrace = 60 * time.Second

func (b *Bench) openBody() launch.OpenBody {
	req := b.req
	gpus := req.Memory == MemoryGPU || req.Memory == MemoryAuto
	return launch.OpenBody{Token: b.Token, Rails: req.Rails, MaxPorts: req.MaxPorts, GPUs: gpus,
		OnlyBarriers: req.onlyBarriers(), BarriersOverTCP: req.AsProgram}
}

// Open makes every node listen, checks that the nodes are compatible, chooses memory and transport, and measures
// the hardware limits. It returns the lines of the run's header.
func (b *Bench) Open(ctx context.Context, session commander, req *Request) (facts []string, err error) {
	b.session, b.req = session, req
	replies, err := ask[launch.OpenReply](ctx, b, launch.KindOpen, func(int) any { return b.openBody() }, commandGrace)
	if err != nil {
		return nil, err
	}
	b.opened, b.quota, b.bootstrap = replies, newQuotaNotes(b.Nodes, replies), newBootstrap(replies)
	for i, r := range replies {
		b.addrs, b.machines = append(b.addrs, cmp.Or(strings.Join(r.Addrs, ","), r.Addr)), append(b.machines, r.Machine)
		b.network = mergeEffective(b.network, socketSettings(r))
		// A worker that was started before an upgrade starts runners of the new release.
		own := cluster.Release{Version: r.Version, Protocol: r.Protocol}
		first := cluster.Release{Version: replies[0].Version, Protocol: replies[0].Protocol}
		if !own.CompatibleWith(first) {
			return nil, cluster.ReleaseMismatch(b.Nodes[i].Host, own, b.Nodes[0].Host, first)
		}
	}
	if err := b.connectPorts(ctx, replies); err != nil {
		return nil, err
	}
	if facts, err = b.chooseMemory(replies); err != nil {
		return facts, err
	}
	if err := b.startProcesses(ctx); err != nil {
		return facts, err
	}
	if i := slices.IndexFunc(replies, func(r launch.OpenReply) bool { return r.Version != replies[0].Version }); i > 0 {
		mixed := fmt.Sprintf("nodes run different releases of busbw: %s %s, %s %s",
			b.Nodes[0].Host, textfmt.Clean(replies[0].Version, cluster.MaxVersion), b.Nodes[i].Host,
			textfmt.Clean(replies[i].Version, cluster.MaxVersion))
		b.notes, facts = append(b.notes, mixed), append(facts, mixed)
	}
	facts = slices.Concat(facts, b.collectDefaults(replies), b.chooseTransport(replies), b.noteBlanksInHCAList())
	if len(b.Calibration.limits) != len(replies) || b.Calibration.gpu != b.gpu {
		b.Calibration = Calibration{gpu: b.gpu, chosen: b.Calibration.chosen, Straggler: b.Calibration.Straggler}
	}
	if b.Calibration.limits == nil && req.SkipLimits {
		b.Calibration.limits = make([]launch.LimitsReply, len(replies))
	}
	limits := b.measureLimits
	if b.Calibration.limits != nil {
		limits = b.applyLimits
	}
	if b.gpu {
		limits = b.measureGPULimits
		if len(replies) > 1 && b.verbs == nil {
			b.notes = append(b.notes, "data between nodes is staged through pinned host memory and sent over TCP")
		}
	}
	more, err := limits(ctx, replies)
	return append(facts, more...), err
}

// ask sends a command to all nodes and decodes their replies.
func ask[T any](ctx context.Context, b *Bench, kind string, body func(int) any, timeout time.Duration) ([]T, error) {
	raw, err := b.session.Do(ctx, kind, body, timeout)
	if err != nil {
		return nil, err
	}
	out := make([]T, len(raw))
	for i, r := range raw {
		if err := json.Unmarshal(r, &out[i]); err != nil {
			return nil, fmt.Errorf("node %s: answer to %q: %w", b.Nodes[i].Host, kind, err)
		}
	}
	return out, nil
}

// SetRequest replaces the request whose timing and validation options apply.
func (b *Bench) SetRequest(req *Request) { b.req = req }
