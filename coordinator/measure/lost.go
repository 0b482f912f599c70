package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const (
	// maxRepeats bounds how often a launch is repeated because the coordinator lost contact with workers that are alive.
	maxRepeats = 4
	// contactTimeout is how long the coordinator waits while no worker answers. Its own link may be down.
	contactTimeout = 2 * time.Minute
)

// errNoContact blames nobody, because the coordinator cannot tell whether it or all nodes are cut off.
var errNoContact = fmt.Errorf("no worker has answered for %s: check this machine's network, and the workers", contactTimeout)

// A commonError is the error of a launch that leaving out nodes did not cure, so no node is blamed for it.
type commonError struct {
	first error
	why   string
}

func (e *commonError) Error() string { return e.first.Error() + "; " + e.why }
func (e *commonError) Unwrap() error { return e.first }

// isRunnerError reports whether err is a commonError that the runners reported. Unless they ran NCCL, busbw may be the cause.
func isRunnerError(err error) bool {
	common, ok := errors.AsType[*commonError](err)
	return ok && errors.As(common, new(*launch.Failure)) && !launch.LostContact(common)
}

// launchDroppingFailed runs do on a launch of at least minNodes members; see retryDroppingFailed.
func (l *launcher) launchDroppingFailed(
	ctx context.Context, members []cluster.Member, minNodes int, req *bench.Request, do func(context.Context, *bench.Bench) error,
) ([]cluster.Member, error) {
	return l.retryDroppingFailed(ctx, members, minNodes, req, func(members []cluster.Member, nodes []launch.Node) error {
		return l.launchOnce(ctx, members, nodes, req, do)
	})
}

// retryDroppingFailed calls attempt until it works with all members that are not at fault, and returns those. It is the one
// place that blames a node for a failed launch. Nodes that no longer answer are dropped; a search decides about the others.
// attempt may work more than once, with more members each time, and the last call counts. req is nil if it moves no data.
func (l *launcher) retryDroppingFailed(
	ctx context.Context, members []cluster.Member, minNodes int, req *bench.Request, attempt func([]cluster.Member, []launch.Node) error,
) ([]cluster.Member, error) {
	if err := l.dropBlocked(members); err != nil {
		return members, err
	}
	s, mtu := newSearch(), &mtuTest{launcher: l, like: req, outcomes: map[trialPair]trialOutcome{}}
	runsNCCL := req != nil && slices.Contains(req.Engines, record.NCCLEngine)
	for repeats := 0; ; {
		members = l.remaining(members)
		taking := without(members, s.absent())
		if err := s.checkWorthTrying(len(taking), len(members), minNodes); err != nil {
			return members, err
		}
		nodes, err := launch.Nodes(taking, l.Ranks)
		if err != nil {
			return members, err
		}
		began := time.Now()
		if err = attempt(taking, nodes); err == nil {
			back := s.addBack()
			if len(back) == 0 {
				l.conclude(s, runsNCCL)
				return taking, nil
			}
			fmt.Fprintf(l.Errs, "that worked; adding %s back, to see whether the error returns\n", textfmt.Some(hostNames(back)))
			continue
		}
		l.excuse(time.Since(began))
		if _, ofNode := launch.FailedNode(err); !ofNode || ctx.Err() != nil || errors.Is(err, launch.ErrBusy) {
			return members, err
		}
		if pingErr := l.dropSilent(ctx, err.Error()); pingErr != nil {
			return members, pingErr
		}
		if len(l.remaining(taking)) == len(taking) {
			if mtuErr := mtu.dropFaultyEnds(ctx, err, taking); mtuErr != nil {
				return members, mtuErr
			}
		}
		switch named := launch.Suspicions(err); {
		case len(l.remaining(taking)) < len(taking): // that explains the failure
		case errors.As(err, new(*bench.UnreachedError)):
			return members, err
		case len(named) == 0 && repeats < maxRepeats:
			repeats++
			fmt.Fprintf(l.Errs, "%v; all workers answer, so the launch is repeated\n", l.brief(err))
		case len(named) == 0:
			return members, &commonError{err, "contact was lost again and again"}
		case len(named) == len(members) && len(named) > 1:
			return members, &commonError{err, "it failed on all nodes"}
		default:
			s.failed(err, named, taking)
			if absent := s.absent(); len(without(taking, absent)) < len(taking) {
				fmt.Fprintf(l.Errs, "%v; trying without %s\n", l.brief(err), textfmt.Some(hostNames(absent)))
			} else {
				fmt.Fprintf(l.Errs, "%v; the launch is repeated, to see whether the error returns\n", l.brief(err))
			}
		}
	}
}

// brief returns the text of err for a progress line. It does not quote a failure that resembles the previous one.
func (l *launcher) brief(err error) string {
	text := EndText(err)
	f, ok := errors.AsType[*launch.Failure](err)
	if !ok {
		return text
	}
	if l.printed != nil && l.printed.Resembles(f.Fault) {
		return strings.Replace(text, f.Error(), "the same error on "+launch.NodeName(f.Nodes, f.Node), 1)
	}
	l.printed = f
	return text
}

// remaining returns the members that have not been dropped.
func (l *launcher) remaining(members []cluster.Member) []cluster.Member {
	return without(members, l.dropped)
}

// drop leaves a member out of all later launches, with a finding.
func (l *launcher) drop(m cluster.Member, got, evidence, remedy string) {
	if len(l.remaining([]cluster.Member{m})) == 0 {
		return
	}
	l.dropped = append(l.dropped, m)
	l.lost = append(l.lost, record.Finding{
		ID: findingid.Launch, Verdict: record.Fail, Node: m.Host, Subject: "ranks of this node", Got: got, Want: "no launch failure",
		Evidence: []record.Evidence{{From: "launch", Value: evidence}}, Remedy: remedy,
	})
}

// dropBlocked drops the members behind a firewall. If half of them or more are, the set-up is at fault and no node. It need not
// be all of them, because a firewall does not block the node on which the command runs.
func (l *launcher) dropBlocked(members []cluster.Member) error {
	blocked, ok := errors.AsType[*cluster.BlockedError](cluster.CheckBlocked(l.remaining(members)...))
	if !ok {
		return nil
	}
	if 2*len(blocked.Workers) >= len(members) {
		return &setupError{blocked.Error()}
	}
	for _, m := range blocked.Workers {
		l.dropped, l.lost = append(l.dropped, m), append(l.lost, launch.NoAnswer(m.Host, m, blocked))
	}
	fmt.Fprintf(l.Errs, "%v; continuing with the other nodes\n", blocked)
	return nil
}

// conclude drops the nodes that a search has found, and reports the errors that none of them explains.
func (l *launcher) conclude(s *search, onNCCL bool) {
	for _, x := range s.with(guilty) {
		got, remedy := "the node made a launch fail", "check that node's worker and its link, or whether the nodes are on different fabrics; "+
			"the other nodes were measured without it"
		if onNCCL && !launch.LostContact(x.err) {
			got = "NCCL failed with this node, and worked without it"
			remedy = "compare its NCCL settings and plugins with the others; reproduce with busbw run --engine nccl"
		}
		evidence := x.err.Error()
		if f, ok := errors.AsType[*launch.Failure](x.err); ok {
			got += ": " + textfmt.SanitizeText(f.Text)
			evidence, remedy = f.Cause(), cmp.Or(textfmt.SanitizeText(f.Remedy), remedy)
		} else if errors.As(x.err, new(*launch.StartError)) && !launch.LostContact(x.err) { // its worker has said why
			got += ": " + textfmt.SanitizeText(evidence)
		}
		if errors.Is(x.err, ErrHungInP2P) {
			remedy = record.SuspectP2P
		}
		l.drop(x.Member, got, evidence, remedy)
	}
	type key struct{ member, subject, got string }
	reported := map[key]bool{}
	for _, in := range s.incidents {
		if len(l.remaining(membersOfSuspects(in.nodes))) < len(in.nodes) {
			continue
		}
		f := in.finding()
		for _, x := range in.nodes {
			if k := (key{x.ID, f.Subject, f.Got}); !reported[k] {
				reported[k], f.Node = true, x.Host
				l.lost = append(l.lost, f)
			}
		}
	}
	l.dropped = append(l.dropped, membersOfSuspects(s.with(undecided))...)
}

// finding returns what is to be said of each node of an error that no faulty node explains.
func (in incident) finding() record.Finding {
	f := record.Finding{ID: findingid.Launch, Verdict: record.Unknown, Subject: "ranks of this node",
		Got: "a test broke off, and worked when it was repeated", Want: "no launch failure",
		Evidence: []record.Evidence{{From: "launch", Value: in.err.Error()}},
		Remedy:   "look for that time in the logs of its worker and kernel"}
	if len(in.nodes) == 2 {
		f.Subject = "link between " + strings.Join(slices.Sorted(slices.Values(hostNames(membersOfSuspects(in.nodes)))), " and ")
		f.Remedy = "look for that time in the logs and port counters of both nodes, and of the switches between them"
	}
	switch {
	case in.nodes[0].standing == undecided:
		f.Got = "it broke again and again, but each end works with the other nodes"
	case launch.WhileConnecting(in.err):
		f.Verdict, f.Got = record.Warn, "connecting failed, and worked when it was repeated"
	}
	if cause := launch.KnownCause(in.err); cause.IsKnown() {
		f.Got, f.Remedy = f.Got+": "+cause.What, cause.Remedy
	}
	return f
}

// dropSilent drops the members whose worker does not answer. evidence is what happened before.
func (l *launcher) dropSilent(ctx context.Context, evidence string) error {
	silent, err := l.findSilent(ctx)
	for _, m := range silent {
		l.drop(m, "its worker stopped answering", evidence, "check that the node is up, and that its worker is running and reachable")
	}
	if len(silent) > 0 {
		fmt.Fprintf(l.Errs, "%s; continuing without %s\n", evidence, textfmt.Some(hostNames(silent)))
	}
	return err
}

// dropSilentAtEnd drops the members that did not survive the last test.
func (l *launcher) dropSilentAtEnd(ctx context.Context) error {
	return l.dropSilent(ctx, "a worker did not answer after the last test")
}

// findSilent returns the remaining members that leave two pings unanswered, each of which another member answers.
func (l *launcher) findSilent(ctx context.Context) ([]cluster.Member, error) {
	members := l.remaining(l.members)
	silent, deadline := members, time.Now().Add(contactTimeout)
	for tries, waiting := 0, false; tries < 2 && len(silent) > 0; {
		var answered []cluster.Member
		for i, ok := range l.Ping(ctx, members) {
			if ok {
				answered = append(answered, members[i])
			}
		}
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case len(answered) > 0 || slices.Contains(l.Ping(ctx, l.dropped), true): // any answer shows that this machine is connected
			silent, tries = without(silent, answered), tries+1
			continue
		case time.Now().After(deadline):
			return nil, errNoContact
		case !waiting:
			waiting = true
			fmt.Fprintf(l.Errs, "no worker answers; waiting up to %s\n", contactTimeout)
		}
		select {
		case <-ctx.Done():
		case <-time.After(startRetryDelay):
		}
	}
	return silent, nil
}
