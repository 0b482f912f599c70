package launch

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// A Failure is the error that ends a launch: the root cause, and what the other nodes saw.
type Failure struct {
	Fault
	Nodes     []Node
	During    string    // command in progress; empty between commands
	Last      *Progress // progress of the node that timed out
	Suspect   int       // the node that all stalled links share, or that most faults point at if all are consequences; or -1
	Witnesses []Fault   // faults of other nodes
	Gone      []int     // lost nodes
	TimedOut  bool      // no node reported an error, so Node is only the one that seems to hold up the others

	timedOutIn string // the command; the text names it already
	stalled    []flow // after a time-out: the links on which TCP retransmits in vain
}

// A StartError is the error of a launch that did not start on some nodes. It wraps the error of the first.
type StartError struct {
	first error
	Nodes []int // where it did not start; not empty
}

func (e *StartError) Unwrap() error { return e.first }

func (e *StartError) Error() string {
	switch others := len(e.Nodes) - 1; others {
	case 0:
		return e.first.Error()
	case 1:
		return e.first.Error() + " (and one more node)"
	default:
		return fmt.Sprintf("%v (and %d more nodes)", e.first, others)
	}
}

// JoinNodeErrors returns a StartError for the errors of a request to each node, or nil if there is none.
func JoinNodeErrors(errs []error) error {
	e := &StartError{}
	for i, err := range errs {
		if err != nil {
			e.first, e.Nodes = cmp.Or(e.first, err), append(e.Nodes, i)
		}
	}
	if e.first == nil {
		return nil
	}
	return e
}

// LostContact reports whether a launch failed because the coordinator and a worker did not hear from each other.
// Such an error says nothing about what was being measured.
func LostContact(err error) bool {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f.Unreachable || f.Aborted || f.WasOrphaned()
	}
	if no, ok := errors.AsType[*refusalError](err); ok {
		return no.status == http.StatusServiceUnavailable // the worker is stopping
	}
	_, atStart := errors.AsType[*StartError](err)
	return atStart && IsTransient(err)
}

// WasOrphaned reports whether a worker ended the launch because the coordinator was silent.
func (f *Failure) WasOrphaned() bool {
	return f.Orphaned || slices.ContainsFunc(f.Witnesses, func(w Fault) bool { return w.Orphaned })
}

// FailedNode returns the index of the node that an error of a launch is attributed to.
func FailedNode(err error) (node int, ok bool) {
	if f, ok := errors.AsType[*Failure](err); ok {
		if f.Suspect >= 0 {
			return f.Suspect, true
		}
		return f.Node, f.Node >= 0
	}
	if e, ok := errors.AsType[*StartError](err); ok {
		return e.Nodes[0], true
	}
	return 0, false
}

// KnownCause returns the diagnosis of an error of a launch, with its remedy. It is zero if there is none.
func KnownCause(err error) record.ErrorCause {
	f, ok := errors.AsType[*Failure](err)
	if !ok || f.Diagnosis == "" {
		return record.ErrorCause{}
	}
	return record.ErrorCause{What: textfmt.Clean(f.Diagnosis, maxRemedyBytes), Remedy: textfmt.Clean(f.Remedy, maxRemedyBytes)}
}

// maxRemedyBytes limits a node's text for a remedy or a diagnosis.
const maxRemedyBytes = 400

// WasPreempted reports whether the launch ended because another job preempted it.
func (f *Failure) WasPreempted() bool { return f.Preempted }

// NodeName returns the name of a node for messages. It includes the index, because host names may repeat.
func NodeName(nodes []Node, i int) string {
	if i < 0 || i >= len(nodes) {
		return fmt.Sprintf("node %d", i)
	}
	return fmt.Sprintf("node %d (%s)", i, textfmt.Clean(nodes[i].Host, textfmt.MaxHostName))
}

// activities describes commands in error messages.
var activities = map[string]string{
	KindOpen:      "while opening its data listener",
	KindRails:     "while opening its RDMA ports",
	KindLimits:    "while measuring the ceilings of its machine",
	KindDevices:   "while testing its own ports and GPUs",
	KindProcesses: "while starting a process for each GPU",
	KindCase:      "while preparing this size",
	KindCheck:     "while validating data",
	KindBatch:     "while measuring",
}

// Error returns the cause and the next step. Each worker logs its whole error.
func (f *Failure) Error() string {
	if f.Remedy == "" {
		return f.Cause()
	}
	return f.Cause() + "; " + textfmt.Clean(f.Remedy, maxRemedyBytes)
}

// Cause returns one line: where and what failed, and who else did.
func (f *Failure) Cause() string {
	var b strings.Builder
	b.WriteString(f.formatFault(f.Fault))
	if does := activities[f.During]; does != "" && f.Chain == "" { // a runner's own errors say what failed
		b.WriteString(", " + does)
	}
	if f.Last != nil && f.Last.Iteration > 0 {
		fmt.Fprintf(&b, "; rank %d had completed %s", f.Last.Rank, textfmt.Count(f.Last.Iteration, "iteration"))
		if f.Last.Step > 0 {
			fmt.Fprintf(&b, " and %s of the next", textfmt.Count(f.Last.Step, "step"))
		}
	}
	if f.Suspect >= 0 {
		fmt.Fprintf(&b, "; suspect is %s", NodeName(f.Nodes, f.Suspect))
	}
	if n := len(f.Gone); n > 1 { // the other faults are consequences
		hosts := sliceutil.Map(f.Gone, f.host)
		fmt.Fprintf(&b, "; %d nodes are gone: %s", n, textfmt.List(hosts, maxNamedNodes))
	} else {
		b.WriteString(f.describeWitnesses())
	}
	return b.String()
}

func (f *Failure) host(node int) string {
	return textfmt.Clean(f.Nodes[node].Host, textfmt.MaxHostName)
}

// describeWitnesses names the nodes with the same error, and quotes the first different one, which may be the true cause: a
// port that goes down can be noticed at its peer first. Consequences are left out.
func (f *Failure) describeWitnesses() (text string) {
	var same []string
	var different []Fault
	for _, w := range f.Witnesses {
		switch {
		case w.Consequence, f.lost && f.peerNode(w) == f.Node:
		case f.Resembles(w):
			same = textfmt.AppendUnique(same, f.host(w.Node))
		default:
			different = append(different, w)
		}
	}
	if len(same) > 0 {
		slices.SortFunc(same, textfmt.CompareNatural)
		text = "; likewise on " + textfmt.Some(same)
	}
	if len(different) > 0 {
		text += "; also " + f.formatFault(different[0])
	}
	if len(different) > 1 {
		text += fmt.Sprintf(" (and %d more)", len(different)-1)
	}
	return text
}

var wordWithDigit = lazyregexp.New(`\S*\d\S*`)

// Resembles reports whether two faults have the same remedy, or differ only in numbers, devices and addresses. It serves only to
// shorten messages.
func (f Fault) Resembles(other Fault) bool {
	if f.Remedy != "" {
		return f.Remedy == other.Remedy
	}
	return wordWithDigit.ReplaceAllString(f.Text, "") == wordWithDigit.ReplaceAllString(other.Text, "")
}

// maxNamedNodes limits the lost nodes that a message lists.
const maxNamedNodes = 100

// formatFault formats a single fault.
func (f *Failure) formatFault(x Fault) string {
	var b strings.Builder
	b.WriteString(NodeName(f.Nodes, x.Node))
	if x.Rank >= 0 {
		fmt.Fprintf(&b, ", rank %d", x.Rank)
	}
	if x.Peer >= 0 {
		fmt.Fprintf(&b, " with peer rank %d", x.Peer)
		if p := NodeOf(f.Nodes, x.Peer); p >= 0 && p != x.Node {
			fmt.Fprintf(&b, " on %s", NodeName(f.Nodes, p))
		}
	}
	if x.Link != "" && x.Link != record.LinkNCCL { // NCCL's errors name it
		fmt.Fprintf(&b, " over %s", textfmt.Clean(x.Link, 40))
	}
	b.WriteString(": " + textfmt.Clean(x.Text, 2000))
	return b.String()
}

// rootCause returns the first fault that is not a consequence. If that fault names a peer on a lost node, the loss
// is the cause: to its peers, a dead rank 0 looks like "connection refused by rank 0".
func (j *Job) rootCause() *Failure {
	k := max(0, slices.IndexFunc(j.faults, func(f Fault) bool { return !f.Consequence }))
	f := j.faults[k]
	if p := j.nodeOf(f.Peer); p >= 0 && p != f.Node {
		for i, o := range j.faults {
			if o.Node == p && j.gone[p] && !o.Consequence {
				k, f = i, o
			}
		}
	}
	out := &Failure{Fault: f, Nodes: j.nodes, During: j.currentCommand(), Suspect: -1}
	for i, gone := range j.gone {
		wasOrphaned := slices.ContainsFunc(j.faults, func(o Fault) bool { return o.Node == i && o.Orphaned }) // its worker is alive
		if gone && f.lost && !wasOrphaned {
			out.Gone = append(out.Gone, i)
		}
	}
	for i, o := range j.faults {
		if i != k && o.Node != f.Node {
			out.Witnesses = append(out.Witnesses, o)
		}
	}
	if f.Consequence {
		out.Suspect = j.mostBlamedNode()
	}
	return out
}

// mostBlamedNode returns the node whose ranks most faults name as the peer, or -1 if there is a tie or none.
func (j *Job) mostBlamedNode() int {
	votes := make([]int, len(j.nodes))
	for _, f := range j.faults {
		if p := j.nodeOf(f.Peer); p >= 0 && p != f.Node {
			votes[p]++
		}
	}
	best, most := -1, 0
	for i, v := range votes {
		switch {
		case v > most:
			best, most = i, v
		case v == most:
			best = -1
		}
	}
	return best
}

// timeoutFailure returns the Failure for a command that timed out. It names the node with the least progress.
func (j *Job) timeoutFailure() *Failure {
	slow, names := -1, []string(nil)
	for i, w := range j.waiting {
		if !w {
			continue
		}
		names = append(names, NodeName(j.nodes, i))
		if slow < 0 || j.progress[i].less(j.progress[slow]) {
			slow = i
		}
	}
	text := fmt.Sprintf("no answer to %q within %s", j.kind, j.timeout.Round(time.Millisecond))
	if j.sinceProgress {
		text += " of the last progress"
	}
	switch {
	case len(names) == len(j.nodes) && len(names) > 1:
		text += fmt.Sprintf("; none of the %d nodes answered", len(names))
		if slices.ContainsFunc(j.progress, func(p *Progress) bool { return p != nil }) {
			text += ", and this one made the least progress"
		}
	case len(names) > 1:
		text += fmt.Sprintf("; %d of %d nodes did not answer: %s", len(names), len(j.nodes), strings.Join(names[:min(8, len(names))], ", "))
	case len(j.nodes) > 1:
		text += "; all other nodes answered"
	}
	f := Fault{Node: slow, Rank: -1, Peer: -1, Text: text}
	if p := j.progress[slow]; p != nil {
		f.Rank = p.Rank
	}
	if more, first := j.findMissingRanks(); more != "" {
		f.Text += "; " + more
		if first >= 0 {
			f.Rank, f.Node = first, j.nodeOf(first)
			slow = f.Node
		}
	}
	stalled := j.stalledLinks()
	if len(stalled) > 0 {
		f.Text += "; TCP retransmits in vain between " + j.listLinks(stalled)
		f.Remedy = "check the switch ports of both ends; if small messages pass, check their MTU"
	} else if losses := j.findLosses(); len(losses) > 0 {
		f.Text += "; " + j.describeLosses(losses)
		if at := losses[0].Nodes; len(losses) == 1 && len(at) == 1 {
			f.Node, f.Rank, slow = at[0], -1, at[0]
		}
	}
	out := &Failure{Fault: f, Nodes: j.nodes, Suspect: commonEnd(stalled), TimedOut: true, timedOutIn: j.kind, stalled: stalled}
	if j.kind == KindBatch {
		out.Last = j.progress[slow]
	}
	return out
}

// findMissingRanks describes the ranks that have not reached an NCCL call in which others wait, and returns the
// first of them. The text is empty if their progress is unknown.
func (j *Job) findMissingRanks() (text string, first int) {
	var calls []ncclCalls
	rank, known := 0, 0
	for i, n := range j.nodes {
		if p := j.progress[i]; p != nil && len(p.Arrived) == n.Ranks && len(p.Finished) == n.Ranks {
			known++
			for l := range n.Ranks {
				if p.Arrived[l] >= 0 {
					calls = append(calls, ncclCalls{rank + l, p.Arrived[l], p.Finished[l]})
				}
			}
		}
		rank += n.Ranks
	}
	if known < len(j.nodes) || len(calls) == 0 {
		return "", -1
	}
	most := slices.MaxFunc(calls, func(a, b ncclCalls) int { return cmp.Compare(a.started, b.started) }).started
	var missing, waiting, done []int
	for _, c := range calls {
		switch {
		case c.started < most:
			missing = append(missing, c.rank)
		case c.done < most:
			waiting = append(waiting, c.rank)
		default:
			done = append(done, c.rank)
		}
	}
	switch {
	case most == 0:
		return "no rank has returned from its first NCCL call", -1
	case missing != nil:
		return fmt.Sprintf("%s not reached NCCL call %d; %s", ranksHave(missing), most, describeCall(waiting, done)), missing[0]
	case waiting != nil && done != nil:
		return fmt.Sprintf("all ranks have reached NCCL call %d; %s", most, describeCall(waiting, done)), waiting[0]
	case waiting != nil:
		return fmt.Sprintf("all ranks have reached NCCL call %d, and none has completed it", most), -1
	}
	return "", -1
}

// ncclCalls counts the calls that a rank has started and completed.
type ncclCalls struct {
	rank          int
	started, done int64
}

func ranksHave(ranks []int) string { return ranksWithVerb(ranks, "has", "have") }

func describeCall(waiting, done []int) string {
	var both []string
	if waiting != nil {
		both = append(both, ranksWithVerb(waiting, "is waiting in it", "are waiting in it"))
	}
	if done != nil {
		both = append(both, ranksWithVerb(done, "has completed it", "have completed it"))
	}
	return strings.Join(both, " and ")
}

// ranksWithVerb formats ranks with the singular or plural of a verb.
func ranksWithVerb(ranks []int, one, many string) string {
	if len(ranks) == 1 {
		return fmt.Sprintf("rank %d %s", ranks[0], one)
	}
	return "ranks " + listRanks(ranks) + " " + many
}

// listRanks formats at most 16 ranks and counts the rest.
func listRanks(ranks []int) string {
	return textfmt.List(sliceutil.Map(ranks, strconv.Itoa), 16)
}
