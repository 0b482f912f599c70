package simcluster

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"busbw/coordinator/launch"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// The kinds of events that WithBreaks adds. Each happens to one node.
const (
	LinkFault EventKind = "link fault" // its switch port forwards no data, while the link stays up and its worker answers
	Glitch    EventKind = "glitch"     // one command fails: its link breaks if OnLink, or else its runner crashes
	Hang      EventKind = "hang"       // its runner does not finish a measurement
	WrongData EventKind = "wrong data" // what it receives is corrupt
	LateJob   EventKind = "late job"   // another process uses its GPU 0, and leaves it Fraction of its rates
)

// SlowCopies is the event that all GPUs were delivered with copies to and from the host of Fraction of HostCopyRate.
const SlowCopies EventKind = "slow copies"

// WithSlowCopies adds that event to a tenth of the histories in which all nodes can use their GPUs. The copies are 1 to
// 5 % slower than a limit in GB/s.
func (h History) WithSlowCopies(limit float64) History {
	if r := rand.New(rand.NewPCG(h.Seed, 8)); h.GPUs && len(h.NoCUDA) == 0 && r.IntN(10) == 0 {
		e := Event{Kind: SlowCopies, For: Forever, Fraction: (0.95 + 0.04*r.Float64()) * limit / HostCopyRate}
		h.Events = append([]Event{e}, h.Events...)
	}
	return h
}

// copyFraction returns the fraction of HostCopyRate that events leave to a GPU.
func (t *timeline) copyFraction(node, gpu int) float64 {
	if e := t.active(SlowCopies, anyone, t.now()); e != nil {
		return e.Fraction * t.leftByJob(node, gpu)
	}
	return t.leftByJob(node, gpu)
}

// linkTimeout is how long a rank waits for a peer that does not answer.
const linkTimeout = 10 * time.Second

// WithBreaks adds up to two such events to about half of the histories. They begin within a time.
func (h History) WithBreaks(within time.Duration) History {
	r := rand.New(rand.NewPCG(h.Seed, 7))
	kinds := []EventKind{LinkFault, LinkFault, LinkFault, Glitch, Glitch, Glitch, Hang, WrongData}
	if h.GPUs {
		kinds = append(kinds, LateJob, LateJob)
	}
	h.Events = slices.Clone(h.Events)
	for range min([]int{0, 0, 0, 1, 1, 2}[r.IntN(6)], 3-len(h.Events)) {
		e := Event{Kind: kinds[r.IntN(len(kinds))], At: drawTime(r, time.Millisecond, within), For: Forever}
		e.Nodes, e.Fraction = drawNodes(r, h.Nodes, 1), 0.3+0.5*r.Float64()
		e.ByPeer, e.OnLink, e.Connecting = r.IntN(3) > 0, r.IntN(3) > 0, r.IntN(2) == 0
		switch mayPass := e.Kind == LinkFault || e.Kind == Hang; {
		case e.Kind == LateJob:
			e.At = drawTime(r, 10*time.Second, within/2+10*time.Second)
		case mayPass && r.IntN(2) == 0:
			e.For = drawTime(r, 2*time.Second, time.Minute)
		case e.Kind != Glitch && r.IntN(2) == 0:
			e.At = 0
		}
		h.Events = append(h.Events, e)
	}
	slices.SortStableFunc(h.Events, func(a, b Event) int { return int(a.At - b.At) })
	return h
}

// A Break is a command that a LinkFault, Glitch or Hang has made fail.
type Break struct {
	Event      Event
	Nodes      []int // that of the event, and the other end if a link broke
	Connecting bool
}

// breakOff returns the error with which such an event ends a command, or nil. A real launch.Job makes the error.
func (s *session) breakOff(ctx context.Context, kind string, timeout time.Duration) error {
	c, t := s.cluster, s.cluster.history
	connecting := kind == launch.KindStreamJoin || kind == launch.KindCase
	if t == nil || !connecting && !isMeasuring(kind) {
		return nil
	}
	job, took := launch.NewJob(s.spec.Nodes, launch.DefaultTimeouts), time.Duration(0)
	job.Ask(0, kind, timeout)
	hung, broken := map[int]bool{}, len(c.Breaks)
	for _, e := range t.Of(LinkFault, Glitch, Hang) {
		i := slices.Index(s.nodes, e.Nodes[0])
		if i < 0 || t.now() < e.At || t.now() >= e.End() || e.Kind == Glitch && (e.Connecting != connecting || c.hasBroken(e)) {
			continue
		}
		b := Break{Event: e, Nodes: e.Nodes, Connecting: connecting}
		switch peer := s.peerOf(i, kind); {
		case e.Kind == Hang && !connecting:
			hung[i] = true
		case len(c.Breaks) > broken && e.Kind == Glitch, e.Kind == Hang: // a glitch waits for a command of its own
			continue
		case e.Kind == Glitch && !e.OnLink:
			job.Step(0, launch.Event{Node: i, Kind: launch.EventLost, Error: &launch.Fault{Rank: -1, Peer: -1, Text: "its runner crashed"}})
		case peer >= 0:
			b.Nodes, took = []int{s.nodes[i], s.nodes[peer]}, linkTimeout
			s.reportBrokenLink(job, kind, i, peer, e.ByPeer)
		default:
			continue
		}
		if c.Breaks = append(c.Breaks, b); e.Kind == Glitch {
			break
		}
	}
	if len(c.Breaks) == broken {
		return nil
	}
	for at := time.Duration(0); job.Err() == nil; at, took = at+time.Second, took+time.Second {
		for i := range s.nodes {
			beat := launch.Event{Node: i, Kind: launch.EventHeartbeat, Progress: &launch.Progress{Rank: i * c.Ranks, Iteration: 1}}
			if hung[i] {
				beat.Progress.Iteration = 0
			}
			job.Step(at, beat)
		}
	}
	if err := t.sleep(ctx, took); err != nil {
		return err
	}
	return job.Err()
}

func (c *Cluster) hasBroken(e Event) bool {
	return slices.ContainsFunc(c.Breaks, func(b Break) bool { return b.Event.Kind == e.Kind && b.Event.At == e.At })
}

// peerOf returns a node of the launch with which its node i exchanges data in a command, or -1.
func (s *session) peerOf(i int, kind string) int {
	ranks := s.cluster.Ranks
	if kind == launch.KindStreamJoin || kind == launch.KindStreamTime {
		if peer := s.streams.ends[i].Peers[0]; peer >= 0 {
			return peer / ranks
		}
		return -1
	}
	groups, _ := launch.GroupsOf(s.current, s.spec.Nodes) // setCase has checked it
	for _, g := range groups {
		first := slices.IndexFunc(g, func(rank int) bool { return rank/ranks == i })
		if first < 0 {
			continue
		}
		if before := g[(first+len(g)-1)%len(g)] / ranks; before != i {
			return before
		}
	}
	return -1
}

// reportBrokenLink sends a job what both ends of a link report. NCCL names no peer: both get ncclRemoteError.
func (s *session) reportBrokenLink(job *launch.Job, kind string, faulty, peer int, byPeer bool) {
	ranks, ends := s.cluster.Ranks, []int{faulty, peer}
	if byPeer {
		slices.Reverse(ends)
	}
	for k, i := range ends {
		f := &launch.Fault{Rank: i * ranks, Peer: ends[1-k] * ranks, Link: record.LinkVerbs, Text: "retries exceeded", Consequence: k > 0}
		if s.current.NCCL != nil && (kind == launch.KindCase || kind == launch.KindBatch) {
			f.Peer, f.Link, f.Text, f.Consequence = -1, record.LinkNCCL, "remote process exited or there was a network error", true
		}
		job.Step(0, launch.Event{Node: i, Kind: launch.EventFailed, Error: f})
	}
}

// wrongElements returns how many elements the launch's node i finds wrong.
func (s *session) wrongElements(i int) int64 {
	if t := s.cluster.history; t.active(WrongData, s.nodes[i], t.now()) == nil {
		return 0
	}
	s.cluster.Corrupted = true
	return 3
}

// leftByJob returns the fraction of its rates that a LateJob leaves to a GPU.
func (t *timeline) leftByJob(node, gpu int) float64 {
	if gpu > 0 {
		return 1
	}
	return t.fraction(LateJob, Port{Node: node})
}

// checkProcesses returns the finding about a LateJob, if one runs on a node.
func (t *timeline) checkProcesses(node int) []record.Finding {
	if t.active(LateJob, node, t.now()) == nil {
		return nil
	}
	return []record.Finding{{ID: findingid.GPUProcesses, Verdict: record.Warn, Node: Host(node), Subject: "GPU 0", Device: GPU(0),
		Got: "in use by processes [4711]", Want: "no other processes", Remedy: "stop these processes or wait for them"}}
}

// Awake implements launch.Running.
func (s *session) Awake() time.Duration { return time.Since(s.began) - s.outages }

// Losses implements launch.Running.
func (s *session) Losses() []launch.Loss {
	if s.cluster.Losses == nil {
		return nil
	}
	return s.cluster.Losses(s.nodes)
}

// countLoad adds a command that succeeded to the nodes' time under load: that of measurements beside the compute load.
func (s *session) countLoad(kind string, took time.Duration) {
	if s.cluster.Load == nil {
		s.cluster.Load = map[int]time.Duration{}
	}
	if s.burning && (kind != launch.KindGPUBurn || s.lastKind != kind) {
		for _, node := range s.nodes {
			s.cluster.Load[node] += took
		}
	}
	s.burning, s.lastKind = s.burning || kind == launch.KindGPUBurn, kind
}
