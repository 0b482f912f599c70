package launch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"busbw/coordinator/cluster"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// A Session is a running launch: one runner per node, and the loop that tracks them. Do and Close may be called
// from any goroutine. Commands run one at a time.
type Session struct {
	id        string // job ID
	nodes     []Node
	remotes   []*remote
	members   []cluster.Member
	relayedBy []int  // per node: the node that relayed the spec to it, or -1
	started   []bool // per node: it may be running the job
	began     time.Time
	awake     atomic.Int64 // that of the Job, in ns
	losses    []Loss       // those of the Job; set when the loop ends
	note      func(string) // optional; shows a warning to the user
	stacks    io.Writer    // optional; receives the stack of a crash that ends a command
	log       *logPrinter  // nil unless NCCL's log is printed

	resultsMu     sync.Mutex      // guards the next two fields
	servesMetrics []bool          // per node
	ignored       []Ignored       // per node
	results       []record.Result // the latest, for workers that export metrics

	doMu     sync.Mutex // held by Do
	events   chan Event
	requests chan *request
	ctx      context.Context // for all requests; canceled by Close
	cancel   context.CancelFunc
	work     sync.WaitGroup
	streams  sync.WaitGroup // of the events
	once     sync.Once
}

// A request passes a command from Do to the loop.
type request struct {
	kind    string
	bodies  []json.RawMessage
	shared  *sharedBody // nil if the bodies differ or are short
	timeout time.Duration
	cancel  error // if not nil, cancel the job instead
	done    chan response

	isCollective bool // it prepares a case in which several nodes may send to one
}

// A sharedBody is a body that the nodes relay to each other.
type sharedBody struct {
	part      *SharedPart
	delivered []chan struct{} // per node: closed once it has the command
}

type response struct {
	replies []json.RawMessage
	err     error
}

// loop owns the Job.
func (s *Session) loop() {
	job := NewJob(s.nodes, DefaultTimeouts)
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	var now *request
	for {
		var out []Command
		select {
		case <-s.ctx.Done():
			s.losses = job.Losses()
			if now != nil {
				now.done <- response{err: errClosed}
			}
			return
		case e := <-s.events:
			out = job.Step(time.Since(s.began), e)
		case a := <-s.requests:
			if a.cancel != nil {
				out = job.Cancel(time.Since(s.began), a.cancel)
				break
			}
			if a.isCollective {
				job.BeginCollectives()
			}
			now, out = a, job.Ask(time.Since(s.began), a.kind, a.timeout)
		case <-tick.C:
			out = job.Tick(time.Since(s.began))
		}
		s.awake.Store(int64(job.Awake()))
		for _, c := range out {
			var sh *sharedBody
			if c.Kind != kindAbort {
				c.Body, sh = now.bodies[c.Node], now.shared
			}
			s.work.Go(func() { s.dispatch(c, sh) })
		}
		if note := job.Note(time.Since(s.began)); note != "" && s.note != nil {
			s.note(note)
		}
		if now == nil {
			continue
		}
		replies, ok := job.Answers()
		if err := job.Err(); err != nil || ok {
			now.done <- response{append([]json.RawMessage(nil), replies...), err}
			now = nil
		}
	}
}

// Awake implements Running.
func (s *Session) Awake() time.Duration { return time.Duration(s.awake.Load()) }

// Losses implements Running.
func (s *Session) Losses() []Loss { return s.losses }

var errClosed = errors.New("the launch was closed")

// Do sends a command to the runner of every node. It returns the replies by node, or one error that names the root
// cause. After an error, every call returns that error, and the session must be closed. For timeout, see Job.Ask. A
// *CaseBody that is the same for all nodes is relayed from node to node.
func (s *Session) Do(ctx context.Context, kind string, body func(node int) any, timeout time.Duration) ([]json.RawMessage, error) {
	s.doMu.Lock()
	defer s.doMu.Unlock()
	a := &request{kind: kind, timeout: timeout, bodies: make([]json.RawMessage, len(s.nodes)), done: make(chan response, 1)}
	var last *CaseBody
	alike := true
	for i := range a.bodies {
		of := body(i)
		c, ok := of.(*CaseBody)
		if ok && c == last {
			a.bodies[i] = a.bodies[i-1]
			continue
		}
		last, alike = c, i == 0
		a.isCollective = ok && c.Scope != record.PairScope
		b, err := json.Marshal(of)
		if err != nil {
			return nil, fmt.Errorf("command %q: %w", kind, err)
		}
		if len(b) > MaxBody/2 {
			return nil, fmt.Errorf("command %q: %d bytes exceed the limit", kind, len(b))
		}
		a.bodies[i] = b
	}
	if part := newPart(a.bodies[0]); alike && part != nil {
		a.shared = &sharedBody{part: part}
		for range s.nodes {
			a.shared.delivered = append(a.shared.delivered, make(chan struct{}))
		}
	}
	if err := s.submit(ctx, a); err != nil {
		return nil, err
	}
	select {
	case r := <-a.done:
		s.printStack(r.err)
		return r.replies, r.err
	case <-ctx.Done():
		s.submit(context.Background(), &request{cancel: ctx.Err()})
		r := <-a.done
		return r.replies, r.err
	}
}

// printStack prints the faulting stack if err is the crash of a runner, once. The caller holds doMu.
func (s *Session) printStack(err error) {
	f, ok := errors.AsType[*Failure](err)
	if !ok || f.Stack == "" || s.stacks == nil {
		return
	}
	for line := range strings.Lines(f.Stack) {
		fmt.Fprintf(s.stacks, "%s: %s\n", NodeName(s.nodes, f.Node), textfmt.Clean(line, maxLineBytes))
	}
	s.stacks = nil
}

func (s *Session) submit(ctx context.Context, a *request) error {
	select {
	case s.requests <- a:
		return nil
	case <-s.ctx.Done():
		return errClosed
	case <-ctx.Done():
		return ctx.Err()
	}
}

// start starts a runner on every node of the spec and opens its event stream.
func start(
	ctx context.Context, id *cluster.Identity, self cluster.Member, members []cluster.Member, spec Spec, note func(string), log *logPrinter,
) (*Session, error) {
	s := &Session{
		id: JobID(spec), nodes: slices.Clone(spec.Nodes), began: time.Now(), note: note, log: log,
		members: members, started: make([]bool, len(members)),
		events: make(chan Event, 4*len(members)), requests: make(chan *request),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	for i, m := range members {
		if m.Machine == self.Machine {
			spec.Colocated++
		}
		s.relayedBy = append(s.relayedBy, -1)
		s.remotes = append(s.remotes, newRemote(id, NodeName(spec.Nodes, i), m).withLongTimeouts())
	}
	nodes, err := json.Marshal(spec.Nodes)
	if err != nil {
		return nil, err
	}
	spec.Part = newPart(nodes)
	accepted, errs := make([]Accepted, len(members)), make([]error, len(members))
	err = s.forEachNode(ctx, cluster.ReplyTimeout, func(ctx context.Context, i, before int) error {
		err := s.sendSpec(ctx, spec, i, before, &accepted[i])
		var no *refusalError
		s.started[i] = !errors.As(err, &no) // without a response, it may have started
		// Ping right away: hundreds of workers on one machine take longer to start than a worker waits for its
		// owner.
		if errs[i] = err; err == nil {
			s.streams.Go(func() { s.readEvents(i) })
			s.work.Go(func() { s.ping(i, PingInterval*time.Duration(spec.loadFactor()), spec.OwnerTimeout()) })
		}
		return err
	})
	if err != nil {
		err = wrapIfBusy(err, errs)
	}
	if err == nil {
		err = cmp.Or(spec.Iface.checkOneNetwork(members, accepted), cluster.CheckAddresses(withChosenAddrs(members, accepted), self))
	}
	if err != nil {
		s.Close()
		return nil, err
	}
	for i := range s.remotes {
		s.servesMetrics = append(s.servesMetrics, accepted[i].ServesMetrics)
		s.ignored = append(s.ignored, accepted[i].Ignored)
		s.nodes[i].Addr = accepted[i].Data.Addr.String() // chosen with the spec's settings
	}
	s.work.Go(s.loop)
	return s, nil
}

// sendSpec sends the spec to node i. The node fetches the node list from the node before. If there is none or
// the fetch fails, it gets the list inline.
func (s *Session) sendSpec(ctx context.Context, spec Spec, i, before int, out *Accepted) error {
	spec.Node = i
	send := func(p Spec) error {
		body, err := json.Marshal(p)
		if err != nil {
			return err
		}
		return s.remotes[i].callWithRetry(ctx, http.MethodPost, PathJob, body, out)
	}
	if spec.Part != nil && before >= 0 {
		short := spec
		short.Nodes, short.Part = nil, spec.Part.servedBy(s.members[before])
		if err := send(short); !isRelayFailure(err) {
			s.relayedBy[i] = before
			return err
		}
	}
	return send(spec)
}

// withChosenAddrs returns the members with the data addresses that they chose for a spec.
func withChosenAddrs(members []cluster.Member, a []Accepted) []cluster.Member {
	out := make([]cluster.Member, len(members))
	for i, m := range members {
		m.Data, m.Why = a[i].Data, textfmt.Clean(a[i].Why, cluster.MaxWhy)
		out[i] = m
	}
	return out
}

// readEvents forwards a node's events to the loop, and reports the node as lost when the stream ends.
func (s *Session) readEvents(i int) {
	err := s.remotes[i].events(s.ctx, s.id, func(e Event) {
		if e.Kind == EventLog {
			s.log.add(e.Lines)
			return
		}
		e.Node = i // not trusted
		s.deliver(e)
	})
	s.reportLost(i, err)
}

// ping sends keepalives for the job to a node.
func (s *Session) ping(i int, every, timeout time.Duration) {
	body, _ := json.Marshal(Command{Kind: KindPing})
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-time.After(every):
		}
		ctx, cancel := context.WithTimeout(s.ctx, timeout)
		// The event stream reports any failure.
		_ = s.remotes[i].call(ctx, http.MethodPost, PathJob+"/"+s.id+"/command", body, nil)
		cancel()
	}
}

// reportLost reports a lost worker with the same message, whether the event stream or a command failed first.
func (s *Session) reportLost(i int, err error) {
	text := strings.TrimPrefix(err.Error(), s.remotes[i].name+": ") // the Job adds the node's name
	if isConnectionBroken(err) || errors.Is(err, syscall.ECONNREFUSED) {
		text = "its worker ended the connection (killed, or its machine is down)"
	}
	s.deliver(Event{Node: i, Kind: EventLost, Error: &Fault{Node: i, Rank: -1, Peer: -1, Text: text, Unreachable: true}})
}

func (s *Session) deliver(e Event) {
	select {
	case s.events <- e:
	case <-s.ctx.Done():
	}
}

// dispatch executes a command of the Job.
func (s *Session) dispatch(c Command, sh *sharedBody) {
	if c.Kind == kindAbort {
		_ = s.stop(s.ctx, c.Node, -1) // Close tries again
		return
	}
	err := s.relayCommand(c, sh)
	if no, ok := errors.AsType[*refusalError](err); ok && no.status == http.StatusGone {
		return // the runner has exited, and the event stream reports why
	}
	if err != nil {
		s.reportLost(c.Node, err)
	}
}

// relayCommand sends a command to a node. The node fetches a shared body from the node that relayed the spec, to
// which it is already connected, once that node has it.
func (s *Session) relayCommand(c Command, sh *sharedBody) error {
	if sh == nil {
		return s.sendCommand(c)
	}
	defer close(sh.delivered[c.Node])
	c.Part = sh.part
	if from := s.relayedBy[c.Node]; from >= 0 {
		select {
		case <-sh.delivered[from]:
		case <-s.ctx.Done():
			return s.ctx.Err()
		}
		short := c
		short.Body, short.Part = nil, sh.part.servedBy(s.members[from])
		if err := s.sendCommand(short); !isRelayFailure(err) {
			return err
		}
	}
	return s.sendCommand(c)
}

// sendCommand posts one command.
func (s *Session) sendCommand(c Command) error {
	body, err := json.Marshal(c)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(s.ctx, requestTimeout) // the Job detects a silent node sooner
	defer cancel()
	return s.remotes[c.Node].call(ctx, http.MethodPost, PathJob+"/"+s.id+"/command", body, nil)
}

// stopTimeout is a little longer than a worker needs to kill a runner.
const stopTimeout = 3 * time.Second

// stop stops a node's runner.
func (s *Session) stop(ctx context.Context, i, _ int) error {
	if !s.started[i] {
		return nil
	}
	return s.remotes[i].call(ctx, http.MethodDelete, PathJob+"/"+s.id, s.stopBody(i), nil)
}

// Close stops the runners and waits for all goroutines. An unreachable node is not an error, because it stops its
// runner by itself.
func (s *Session) Close() error {
	s.once.Do(func() {
		_ = s.forEachNode(context.Background(), stopTimeout, s.stop)
		s.endStreams()
		s.work.Wait()
		for _, r := range s.remotes {
			r.close()
		}
	})
	return nil
}

// lastLinesTimeout is how long a node may take to send the rest of NCCL's log after its runner has exited.
const lastLinesTimeout = time.Second

// endStreams cancels all requests, and waits until the log is printed.
func (s *Session) endStreams() {
	if s.log != nil {
		late := time.AfterFunc(lastLinesTimeout, s.cancel)
		s.streams.Wait()
		late.Stop()
		s.log.printing.Wait()
	}
	s.cancel()
	s.streams.Wait()
}

// maxExportedResults is how many of a launch's latest results its workers get.
const maxExportedResults = 256

// ExportedResults is the body of the request that ends a job on a worker that exports metrics.
type ExportedResults struct {
	Results []record.Result `json:"results"`
}

// Export saves a result for the workers that export metrics. It skips pair tests: there are thousands, and each node
// takes part in few.
func (s *Session) Export(r record.Result) {
	if r.Scope == record.PairScope || r.Error != "" || len(r.Seconds) == 0 {
		return
	}
	r.Seconds, r.RankP50 = []float64{stats.Median(r.Seconds)}, nil
	r.Config, r.Effective, r.Notes, r.Hosts, r.Counters, r.Verbs = nil, nil, nil, nil, nil, nil
	s.resultsMu.Lock()
	defer s.resultsMu.Unlock()
	if len(s.results) == maxExportedResults {
		s.results = s.results[1:]
	}
	s.results = append(s.results, r)
}

// stopBody returns the body of the request that ends a node's job, or nil if the node needs none.
func (s *Session) stopBody(node int) []byte {
	s.resultsMu.Lock()
	defer s.resultsMu.Unlock()
	if node >= len(s.servesMetrics) || !s.servesMetrics[node] || len(s.results) == 0 {
		return nil
	}
	b, err := json.Marshal(ExportedResults{s.results})
	if err != nil {
		return nil // ending the job matters more
	}
	return b
}

// ResultKey identifies the case of a result. An interrupted run resumes by it, even if the second request differs.
func ResultKey(r record.Result) string {
	if r.Auto {
		r.Algorithm = "" // the choice does not matter
	}
	root := -1
	if r.Root != nil {
		root = *r.Root
	}
	return fmt.Sprintf("%d %s %s %s %s %t %s %s %d %d %d %d %t %s %d %s",
		r.Launch, r.Memory, r.Scope, r.Op, r.Algorithm, r.Auto, r.Dtype, r.Redop, root, r.Ranks, r.Nodes, r.RowBytes(), r.InPlace,
		r.Mode, r.Aggregate, r.Variant())
}
