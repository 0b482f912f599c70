package launch

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"
)

// Timeouts configure a Job.
type Timeouts struct {
	Silence time.Duration // a node that is silent for this long is lost
	Settle  time.Duration // wait after the first root cause, to collect other faults
	Grace   time.Duration // wait after the first consequence, to learn its cause
}

// DefaultTimeouts suit agents that send two events per second.
var DefaultTimeouts = Timeouts{Silence: 5 * time.Second, Settle: 250 * time.Millisecond, Grace: 1500 * time.Millisecond}

// kindAbort is the command that a Job emits after a failure, to stop a runner.
const kindAbort = "abort"

// A Job tracks the runners of a launch. It has no clock and does no I/O: each call passes in the time since the
// launch started, and returns the Commands to send. One command is in progress at a time.
type Job struct {
	nodes       []Node
	timeouts    Timeouts
	last        time.Duration   // time of the latest call
	inContact   []time.Duration // per node: the part of it in which its events arrived regularly
	lastHeard   []time.Duration
	gaps        []time.Duration // per node: decaying maximum of the time between events
	progress    []*Progress
	retransmits [][]Retransmits // by node
	askedAt     time.Duration   // start of the command in progress
	loss        lossWatch
	gone        []bool

	seq           uint64
	kind          string
	timeout       time.Duration
	deadline      time.Duration
	sinceProgress bool // progress extends the deadline
	waiting       []bool
	left          int
	answers       []json.RawMessage

	faults       []Fault
	firstFaultAt time.Duration
	decideAt     time.Duration
	verdict      error
}

// NewJob returns a Job for a launch on these nodes.
func NewJob(nodes []Node, l Timeouts) *Job {
	n := len(nodes)
	return &Job{
		nodes: nodes, timeouts: l, lastHeard: make([]time.Duration, n), gaps: make([]time.Duration, n), inContact: make([]time.Duration, n),
		progress: make([]*Progress, n), retransmits: make([][]Retransmits, n), loss: lossWatch{flows: map[flow]traffic{}},
		gone: make([]bool, n), waiting: make([]bool, n), answers: make([]json.RawMessage, n),
	}
}

// Ask starts a command on every runner; the caller adds the bodies. All runners must reply within timeout. A
// negative timeout counts from the last progress of any rank instead, which suits overloaded machines.
func (j *Job) Ask(at time.Duration, kind string, timeout time.Duration) []Command {
	out := j.Tick(at)
	if j.verdict != nil || j.left > 0 {
		return out
	}
	j.seq++
	j.kind, j.timeout, j.sinceProgress, j.left = kind, timeout.Abs(), timeout < 0, len(j.nodes)
	j.askedAt, j.deadline = at, at+j.timeout
	for i := range j.nodes {
		j.waiting[i], j.answers[i] = true, nil
		if len(j.faults) == 0 { // otherwise the failure will be the reply
			out = append(out, Command{Node: i, Seq: j.seq, Kind: kind})
		}
	}
	return out
}

// Answers returns the replies to the last Ask by node, and whether all have arrived.
func (j *Job) Answers() ([]json.RawMessage, bool) {
	return j.answers, j.left == 0 && j.seq > 0 && j.verdict == nil
}

// Err returns the error that ended the job, or nil.
func (j *Job) Err() error { return j.verdict }

// Step processes an event from a node.
func (j *Job) Step(at time.Duration, e Event) []Command {
	out := j.Tick(at)
	if e.Node < 0 || e.Node >= len(j.nodes) || j.verdict != nil || j.gone[e.Node] {
		return out
	}
	j.gaps[e.Node] = max(at-j.lastHeard[e.Node], j.gaps[e.Node]*7/8)
	j.inContact[e.Node] += min(at-j.lastHeard[e.Node], maxContactGap)
	j.lastHeard[e.Node] = at
	if e.Progress != nil {
		if was := j.progress[e.Node]; j.sinceProgress &&
			(was == nil || was.Iteration != e.Progress.Iteration || was.Step != e.Progress.Step) {
			j.deadline = at + j.timeout
		}
		j.progress[e.Node] = e.Progress
	}
	if e.Retransmits != nil {
		j.retransmits[e.Node] = e.Retransmits
	}
	switch e.Kind {
	case EventOK:
		if e.Seq == j.seq && j.waiting[e.Node] {
			j.waiting[e.Node], j.answers[e.Node] = false, e.Body
			j.left--
		}
	case EventFailed, EventLost:
		f := Fault{Rank: -1, Peer: -1, Text: "it gave no reason"}
		if e.Error != nil {
			f = *e.Error
		}
		f.Node = e.Node
		if e.Kind == EventLost {
			j.gone[e.Node], f.lost = true, true
			// A runner that reported an error and then exited counts as one error.
			f.Consequence = f.Consequence || slices.ContainsFunc(j.faults, func(o Fault) bool { return o.Node == e.Node })
		}
		j.recordFault(at, f)
	}
	return append(out, j.decideIfDue(at)...)
}

// maxContactGap is the most that the time between two events of a node adds to Awake (our choice).
const maxContactGap = 2 * AliveInterval

// Awake returns the time for which each node has been in contact. It omits network outages and suspensions of this process.
func (j *Job) Awake() time.Duration { return slices.Min(j.inContact) }

// Tick advances the time.
func (j *Job) Tick(at time.Duration) []Command {
	if gap := at - j.last; gap > j.timeouts.Silence/2 {
		// This process was suspended, so the gap must not count against the nodes.
		for i := range j.lastHeard {
			j.lastHeard[i] += gap
		}
		j.deadline += gap
	}
	j.last = at
	if j.verdict != nil {
		return nil
	}
	silence := time.Duration(0) // computed on first use
	for i, h := range j.lastHeard {
		if j.gone[i] || at-h < j.timeouts.Silence {
			continue
		}
		if silence == 0 {
			silence = j.silenceTimeout()
		}
		if at-h >= silence {
			j.gone[i] = true
			j.recordFault(at, Fault{Node: i, Rank: -1, Peer: -1, lost: true, Unreachable: true,
				Text: fmt.Sprintf("no heartbeat for %s (machine down, worker stopped, or network cut)",
					(at - h).Round(100*time.Millisecond))})
		}
	}
	if j.left > 0 && at >= j.deadline && len(j.faults) == 0 {
		return j.decide(j.timeoutFailure())
	}
	return j.decideIfDue(at)
}

// silenceFactor is how many times longer than the median gap a node must be silent to be lost.
const silenceFactor = 4

// silenceTimeout returns how long a node may be silent. It grows if half of the nodes are late too, which indicates
// overloaded machines or an overloaded network.
func (j *Job) silenceTimeout() time.Duration {
	if len(j.nodes) == 1 {
		return j.timeouts.Silence
	}
	gaps := slices.Clone(j.gaps)
	for i := range gaps {
		gaps[i] = max(gaps[i], j.last-j.lastHeard[i])
	}
	slices.Sort(gaps)
	return min(max(j.timeouts.Silence, silenceFactor*gaps[(len(gaps)-1)/2]), silenceFactor*j.timeouts.Silence)
}

// Cancel ends the job at the user's request.
func (j *Job) Cancel(at time.Duration, why error) []Command {
	j.last = at
	if j.verdict != nil {
		return nil
	}
	return j.decide(why)
}

// recordFault stores a fault and schedules the decision: soon after the first root cause, later if there are only
// consequences.
func (j *Job) recordFault(at time.Duration, f Fault) {
	if len(j.faults) >= 4*len(j.nodes)+16 {
		return // enough evidence
	}
	due := at + j.timeouts.Settle
	if f.Consequence {
		due = at + j.timeouts.Grace
	}
	switch {
	case len(j.faults) == 0 || due < j.decideAt:
		j.decideAt = due
	case f.lost && at < j.firstFaultAt+j.timeouts.Grace && slices.ContainsFunc(j.faults, func(o Fault) bool { return o.lost }):
		j.decideAt = due // more nodes are being lost: wait to name them all
	}
	if len(j.faults) == 0 {
		j.firstFaultAt = at
	}
	j.faults = append(j.faults, f)
}

// decideIfDue ends the job once the decision is due or every node has reported a fault.
func (j *Job) decideIfDue(at time.Duration) []Command {
	if j.verdict != nil || len(j.faults) == 0 {
		return nil
	}
	all := true
	for i := range j.nodes {
		all = all && slices.ContainsFunc(j.faults, func(f Fault) bool { return f.Node == i })
	}
	if at < j.decideAt && !all {
		return nil
	}
	return j.decide(j.rootCause())
}

// decide ends the job and stops the runners that may still be alive.
func (j *Job) decide(why error) (out []Command) {
	j.verdict = why
	for i := range j.nodes {
		if !j.gone[i] {
			out = append(out, Command{Node: i, Kind: kindAbort})
		}
	}
	return out
}

// currentCommand returns the command in progress, or "".
func (j *Job) currentCommand() string {
	if j.left == 0 {
		return ""
	}
	return j.kind
}

func (j *Job) nodeOf(rank int) int {
	if rank < 0 {
		return -1
	}
	return NodeOf(j.nodes, rank)
}

// less reports whether p is less advanced than q. Nil is the least.
func (p *Progress) less(q *Progress) bool {
	if p == nil || q == nil {
		return p == nil && q != nil
	}
	if p.Iteration != q.Iteration {
		return p.Iteration < q.Iteration
	}
	return p.Step < q.Step
}
