package runner

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives"
	"busbw/collectives/host"
	"busbw/collectives/ncclenv"
	"busbw/collectives/transport"
	"busbw/collectives/transport/tcp"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/worker/topo"
)

// maxLine limits the length of a command. The longest lists the address of every node.
const maxLine = 4 << 20

// A runner holds a node's ranks for one launch. It executes commands one at a time, and sends heartbeats meanwhile.
//
// Its fields become valid in this order:
//   - start: env, first, hub, ranks, cpus and isChild.
//   - open: listener and net; mesh and opened with RDMA; gpus, gpuCounters and peer with GPUs. A child has no listener,
//     ports or counters, and gets gpus from its assignment.
//   - rails: mesh and opened anew, and env.IB.QPs. It is refused after a case.
//   - processes: children. From then on, NCCL and its buffers are theirs, and nccl holds only the merged log.
//   - case: addrs, machines and onNCCL; active and gpus.islands until the next case. A refused case may have no active.
//   - streaming is set only while the streams of a pair test run, and burn from the start of a soak.
//
// Only commands write them. Heartbeats read what start has set, and what is atomic or has a lock.
type runner struct {
	version      string
	hostClock    func() time.Duration
	spec         launch.Spec
	env          ncclenv.Config // parsed from the spec's settings
	envErr       error          // an invalid NCCL_IB_* value; reported only when RDMA is needed
	first        int            // global index of the first local rank
	abort        *transport.Abort
	hub          *collectives.Hub
	ranks        []*rank
	cpus         unix.CPUSet   // the process's affinity; rank threads use subsets
	listener     *tcp.Listener // nil until open
	addrs        []string      // data addresses, per node
	machines     []string      // machine IDs, per node
	active       *activeCase
	streaming    []*rank       // the ranks whose threads run a stream
	mesh         *mesh         // nil if the ranks have no RDMA device
	ports        []watchedPort // the distinct RDMA ports of the ranks, open or not
	gpuCounters  *gpuCounters  // nil if the buffers are in host memory
	net          netCounters
	congestion   congestionControl
	peer         *launch.PeerLink // the GPU interconnect; nil if unknown or unused
	root         fs.FS            // the machine's root directory
	gpus         gpuState
	nodeGPUs     *gpuInventory // nil until readGPUs
	nodeWiring   *topo.Wiring  // see wiring
	readWiring   sync.Once
	burn         *gpuBurn // nil until a soak starts it
	nccl         ncclEngine
	children     atomic.Pointer[children] // nil if the ranks are threads
	isChild      bool                     // this process holds one rank for its node's runner
	onNCCL       atomic.Bool              // the current case runs on NCCL
	heartbeats   sync.WaitGroup
	opened       openDevices
	commandStart atomic.Pointer[time.Time]            // of the latest command
	retransmits  atomic.Pointer[[]launch.Retransmits] // for the next heartbeat
	caches       cachePolicy
	allocated    uint64 // total bytes allocated at the last garbage collection

	mu  sync.Mutex // guards out
	out *json.Encoder
}

// Events returns the writer for a runner's events: a duplicate of standard output. It then redirects standard
// output to standard error, because libraries print there (NCCL does with NCCL_DEBUG=VERSION).
func Events() (io.Writer, error) {
	fd, err := unix.FcntlInt(uintptr(unix.Stdout), unix.F_DUPFD_CLOEXEC, 3)
	if err == nil {
		err = unix.Dup3(unix.Stderr, unix.Stdout, 0)
	}
	if err != nil {
		return nil, fmt.Errorf("runner: standard output: %w", err)
	}
	return os.NewFile(uintptr(fd), "events"), nil
}

// Run is the main loop of a runner process. It reads the spec and then commands from in, and writes events to out,
// all as JSON lines. It returns at the end of the input or at the command "exit".
func Run(version string, in io.Reader, out io.Writer) error {
	return serve(version, machineClock, in, out)
}

// serve is Run with the clock that times the ends of a batch.
func serve(version string, hostClock func() time.Duration, in io.Reader, out io.Writer) error {
	lines := bufio.NewScanner(in)
	lines.Buffer(make([]byte, 64<<10), maxLine)
	r := &runner{version: version, hostClock: hostClock, abort: &transport.Abort{}, root: os.DirFS("/"), out: json.NewEncoder(out),
		net: netCounters{read: rdma.InterfaceCounters, retransmits: totalRetransmits}}
	if !lines.Scan() {
		return fmt.Errorf("runner: no spec: %w", errors.Join(lines.Err(), io.ErrUnexpectedEOF))
	}
	if err := json.Unmarshal(lines.Bytes(), &r.spec); err != nil {
		return fmt.Errorf("runner: spec: %w", err)
	}
	if err := r.start(); err != nil {
		return err
	}
	defer r.stop()
	ctx, cancel := context.WithCancel(context.Background())
	defer func() {
		cancel()
		r.heartbeats.Wait()
	}()
	r.heartbeats.Go(func() { r.sendHeartbeats(ctx) })
	commands := make(chan []byte)
	go r.readCommands(ctx, cancel, lines, commands)
	checkedAt := time.Now()
	for line := range commands {
		var c launch.Command
		if err := json.Unmarshal(line, &c); err != nil {
			return fmt.Errorf("runner: command: %w", err)
		}
		r.commandStart.Store(new(time.Now()))
		body, err := r.dispatch(ctx, c)
		// Between commands, this disturbs no measurement. KindPorts ends a case, whose connections the next may close.
		if since := time.Since(checkedAt); since > longCommand || c.Kind == launch.KindPorts && since > launch.AliveInterval {
			again := tcpRetransmits()
			r.retransmits.Store(&again)
			checkedAt = time.Now()
		}
		r.answer(c.Seq, body, err)
		if c.Kind == launch.KindExit {
			return nil
		}
	}
	return lines.Err()
}

// readCommands forwards the lines of the input. At its end it aborts the run, even if the ranks are busy.
func (r *runner) readCommands(ctx context.Context, cancel context.CancelFunc, lines *bufio.Scanner, commands chan<- []byte) {
	defer close(commands)
	for lines.Scan() {
		select {
		case commands <- bytes.Clone(lines.Bytes()):
		case <-ctx.Done():
			return
		}
	}
	r.abort.Set(errLaunchEnded)
	cancel()
	if r.onNCCL.Load() {
		r.abortNCCL()
	}
}

// start creates the node's ranks, each a goroutine on its own thread.
func (r *runner) start() error {
	if r.spec.Node < 0 || r.spec.Node >= len(r.spec.Nodes) {
		return fmt.Errorf("runner: node %d of %d", r.spec.Node, len(r.spec.Nodes))
	}
	r.env, r.envErr = ncclenv.Parse(r.spec.Settings)
	var local int
	r.first, local = r.ownRanks()
	if local < 1 || local > cluster.MaxRanks {
		return fmt.Errorf("runner: %d ranks on a node; at most %d are possible", local, cluster.MaxRanks)
	}
	if local <= 4*runtime.NumCPU() {
		runtime.GOMAXPROCS(local + 2)
	}
	debug.SetGCPercent(-1) // collect only between batches
	r.hub = collectives.NewHub(local, r.abort)
	r.hub.FitMachine()
	if here := r.colocatedNodes(); len(here) > 1 {
		ranks := launch.Ranks(here)
		r.hub.Beside = ranks > runtime.NumCPU()
	}
	r.cpus = host.AllowedCPUs()
	for i, at := range topo.Places(r.root, r.first, local) {
		k := newRank(r.first+i, at, r.cpus, r.hub.Beside)
		k.hostClock = r.hostClock
		r.ranks = append(r.ranks, k)
	}
	return nil
}

// colocatedNodes returns the nodes of the launch that have this node's address.
func (r *runner) colocatedNodes() []launch.Node {
	return sliceutil.Filter(r.spec.Nodes, func(n launch.Node) bool { return n.Addr == r.spec.Nodes[r.spec.Node].Addr })
}

// hasEnoughCPUs reports whether cpus suffice for all ranks on this machine, including those in other network
// namespaces.
func (r *runner) hasEnoughCPUs(cpus int) bool {
	for i, n := range r.spec.Nodes {
		if r.machines[i] == r.machines[r.spec.Node] {
			cpus -= n.Ranks
		}
	}
	return cpus >= 0 && !r.hub.Beside
}

// firstOf returns the global index of a node's first rank.
func (r *runner) firstOf(node int) int {
	return launch.Ranks(r.spec.Nodes[:node])
}

func (r *runner) stop() {
	r.abort.Set(errLaunchEnded) // so that links stop waiting for peers
	r.stopChildren()
	r.endStreams()
	r.endGPUPair()
	r.stopGPUBurn()
	r.endNCCL()
	r.useAllPorts() // so that all are closed
	r.settleGPUs()
	for _, k := range r.ranks {
		if k.link != nil {
			k.link.Close()
		}
		k.queues.close() // first, because requests that are not complete still read the buffers
		if k.gpuLink != nil {
			k.gpuLink.Close()
		}
		_ = k.freeGraphs() // the process is exiting
		_ = k.slots.free()
		if k.gpuCtx != nil {
			k.gpuCtx.Close()
		}
		close(k.work)
	}
	if r.listener != nil {
		r.listener.Close()
	}
}

// errLaunchEnded reaches a coordinator only if something else ended the launch.
var errLaunchEnded = errors.New("its worker ended the launch: was the worker stopped?")

// handle executes one command and returns the body of its reply.
func (r *runner) handle(ctx context.Context, c launch.Command) (any, error) {
	if r.streaming != nil && !continuesStreams(c.Kind) {
		return nil, fmt.Errorf("command %q during a pair test", c.Kind)
	}
	switch c.Kind {
	case launch.KindOpen:
		return decodeAndCall(c.Body, r.open)
	case launch.KindRails:
		return decodeAndCall(c.Body, r.limitPorts)
	case launch.KindSelectPort:
		return decodeAndCall(c.Body, r.selectPort)
	case launch.KindLimits:
		return decodeAndCall(c.Body, r.measureLimits)
	case launch.KindCase:
		return decodeAndCall(c.Body, func(b launch.CaseBody) (any, error) { return r.prepareCase(ctx, b) })
	case launch.KindJoin:
		return r.joinQueuePairs(ctx)
	case launch.KindTry:
		return decodeAndCall(c.Body, func(b launch.TryBody) (any, error) { return r.tryQueuePairs(ctx, b.Step) })
	case launch.KindNeeds:
		return decodeAndCall(c.Body, r.needsNewLinks)
	case launch.KindMark:
		r.gpuCounters.mark()
		r.takeTraffic()
		return struct{}{}, nil
	case launch.KindPorts:
		return r.reportCounters()
	case launch.KindTrace:
		return r.trace()
	case launch.KindPair:
		return decodeAndCall(c.Body, r.openPair)
	case launch.KindPairJoin:
		return decodeAndCall(c.Body, r.joinPair)
	case launch.KindPairTest:
		return decodeAndCall(c.Body, r.testPair)
	case launch.KindStreamProbe:
		return r.probeGPUDirect()
	case launch.KindStreamOpen:
		return decodeAndCall(c.Body, r.openStreams)
	case launch.KindStreamJoin:
		return decodeAndCall(c.Body, r.joinStreams)
	case launch.KindStreamLatency:
		return decodeAndCall(c.Body, r.measureLatencies)
	case launch.KindStreamStart:
		return decodeAndCall(c.Body, func(b launch.StreamTest) (any, error) { return r.startStreams(ctx, b) })
	case launch.KindStreamTime:
		return r.timeStreams(ctx)
	case launch.KindStreamStop:
		return r.stopStreams(ctx)
	case launch.KindStreamCheck:
		return decodeAndCall(c.Body, func(b launch.StreamCheckBody) (any, error) { return r.checkStreams(ctx, b) })
	case launch.KindDevices:
		return decodeAndCall(c.Body, r.testDevices)
	case launch.KindCheck:
		return decodeAndCall(c.Body, r.validate)
	case launch.KindBatch:
		return decodeAndCall(c.Body, r.runBatch)
	case launch.KindNCCL:
		return decodeAndCall(c.Body, r.openNCCL)
	case launch.KindListen:
		return decodeAndCall(c.Body, r.listenLikeNCCL)
	case launch.KindDial:
		return decodeAndCall(c.Body, r.dialLikeNCCL)
	case launch.KindProcesses:
		return decodeAndCall(c.Body, r.startChildren)
	case launch.KindGPUBurn:
		return r.startGPUBurn()
	case launch.KindDriver:
		return r.tryDriver()
	case launch.KindKernels:
		return r.tryKernels()
	case launch.KindPaths:
		return r.reportPaths()
	case launch.KindModel:
		return decodeAndCall(c.Body, r.measureModel)
	case launch.KindExit:
		return nil, nil
	}
	return nil, fmt.Errorf("unknown command %q: the coordinator's busbw is newer than this one", c.Kind)
}

// decodeAndCall decodes a command's body and passes it to do.
func decodeAndCall[T any](raw json.RawMessage, do func(T) (any, error)) (any, error) {
	var body T
	if err := json.Unmarshal(raw, &body); err != nil {
		return nil, fmt.Errorf("command body: %w", err)
	}
	return do(body)
}

func (r *runner) answer(seq uint64, body any, err error) {
	e := launch.Event{Node: r.spec.Node, Seq: seq, Kind: launch.EventOK}
	if err == nil && body != nil {
		e.Body, err = json.Marshal(body)
	}
	if err != nil {
		e.Kind, e.Error = launch.EventFailed, r.fault(err)
	} else {
		r.nccl.log.markPassed()
	}
	r.send(e)
}

// longCommand is how long a command runs before heartbeats sample TCP retransmits. Normal measurements are shorter,
// and so are not disturbed. The wait for the next command counts too: a sender is done once the kernel has its data.
const longCommand = 5 * time.Second

// sendHeartbeats periodically reports that this process is alive, with the progress of its slowest rank.
func (r *runner) sendHeartbeats(ctx context.Context) {
	tick := time.NewTicker(r.spec.HeartbeatInterval())
	defer tick.Stop()
	var checkedAt time.Time
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			beat := launch.Event{Node: r.spec.Node, Kind: launch.EventHeartbeat, Progress: r.progress()}
			if again := r.retransmits.Swap(nil); again != nil {
				beat.Retransmits = *again
			}
			if began := r.commandStart.Load(); began != nil && time.Since(*began) > longCommand &&
				time.Since(checkedAt) > longCommand/2 {
				checkedAt, beat.Retransmits = time.Now(), tcpRetransmits()
			}
			r.watchChildren(&beat)
			r.send(beat)
			if err := r.fatalEvent(); err != nil {
				r.fail(err)
			}
		}
	}
}

func (r *runner) send(e launch.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.out.Encode(e) // if the pipe is broken, the input ends too, and with it the process
}
