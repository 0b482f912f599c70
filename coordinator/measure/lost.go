package measure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

const (
	// maxSuspects bounds the nodes that are left out in turn, to see whether a launch works without them.
	maxSuspects = 8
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

// A suspect is a node whose worker answers, and which made a launch fail.
type suspect struct {
	cluster.Member
	err error
}

// launchDroppingFailed runs do on a launch of at least minNodes members; see retryDroppingFailed.
func (l *launcher) launchDroppingFailed(
	ctx context.Context, members []cluster.Member, minNodes int, req *bench.Request, do func(context.Context, *bench.Bench) error,
) ([]cluster.Member, error) {
	return l.retryDroppingFailed(ctx, members, minNodes, req, func(members []cluster.Member, nodes []launch.Node) error {
		return l.launchOnce(ctx, members, nodes, req, do)
	})
}

// retryDroppingFailed calls attempt until no node makes it fail, and returns the members that are left. It is the one
// place that blames a node for a failed launch. Nodes that no longer answer are dropped. Any other node is dropped
// only once the launch has worked without it.
func (l *launcher) retryDroppingFailed(
	ctx context.Context, members []cluster.Member, minNodes int, req *bench.Request, attempt func([]cluster.Member, []launch.Node) error,
) ([]cluster.Member, error) {
	var suspects []suspect
	for repeats := 0; ; {
		members = l.remaining(members)
		taking := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool {
			return slices.ContainsFunc(suspects, func(s suspect) bool { return s.ID == m.ID })
		})
		if err := checkEnough(len(taking), len(members), minNodes, suspects); err != nil {
			return members, err
		}
		nodes, err := launch.Nodes(taking, l.Ranks)
		if err != nil {
			return members, err
		}
		if err = attempt(taking, nodes); err == nil {
			l.dropSuspects(suspects, slices.Contains(req.Engines, record.NCCLEngine))
			return taking, nil
		}
		if _, ofNode := launch.FailedNode(err); !ofNode || ctx.Err() != nil || errors.Is(err, launch.ErrBusy) {
			return members, err
		}
		if pingErr := l.dropSilent(ctx, err.Error()); pingErr != nil {
			return members, pingErr
		}
		switch named := launch.Suspects(err); {
		case len(l.remaining(taking)) < len(taking): // that explains the failure
		case len(named) == 0 && repeats < maxRepeats:
			repeats++
			fmt.Fprintf(l.Errs, "%v; all workers answer, so the launch is repeated\n", err)
		case len(named) == 0:
			return members, &commonError{err, "contact was lost again and again"}
		case len(named) == len(members) && len(named) > 1:
			return members, &commonError{err, "it failed on all nodes"}
		default:
			var hosts []string
			for _, i := range named {
				suspects, hosts = append(suspects, suspect{taking[i], err}), append(hosts, taking[i].Host)
			}
			fmt.Fprintf(l.Errs, "%v; trying without %s\n", err, textfmt.Some(hosts))
		}
	}
}

// checkEnough returns an error unless a launch on taking of all nodes is worth trying. If most nodes must be left
// out, they are not the cause.
func checkEnough(taking, all, minNodes int, suspects []suspect) error {
	switch {
	case len(suspects) > 1 && (2*taking < all || all-taking > maxSuspects):
		return &commonError{suspects[0].err, fmt.Sprintf("%d of %d nodes failed in turn", len(suspects), all)}
	case taking >= minNodes:
		return nil
	case taking < all:
		return &commonError{suspects[0].err, "too few nodes are left to try without it"}
	}
	return fmt.Errorf("the test needs %s, and %d can be measured", textfmt.Count(minNodes, "node"), taking)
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

func (l *launcher) dropSuspects(suspects []suspect, onNCCL bool) {
	got, remedy := "the node made a launch fail", "check that node's worker and its link; the other nodes were measured without it"
	for _, s := range suspects {
		if onNCCL && !launch.LostContact(s.err) {
			l.drop(s.Member, "NCCL failed with this node, and worked without it", s.err.Error(),
				"compare its NCCL settings and plugins with the others; reproduce with busbw run --engine nccl")
		} else {
			l.drop(s.Member, got, s.err.Error(), remedy)
		}
	}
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
