package measure

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const recheckName = "checks after the load"

// recheck repeats the checks of what a load can break, also on nodes that a failed launch has removed: it may show why.
// The workers first wait for their runners, so any process on a GPU is another's.
// It returns the hosts that remain unchecked. The error is that of an interrupt or a loss of contact.
func (a *acceptRun) recheck(ctx context.Context) (unchecked map[string]accept.Untested, err error) {
	open := slices.DeleteFunc(slices.Clone(a.members), func(m cluster.Member) bool { return !a.credits[credit{checksName, m.ID}] })
	fmt.Fprintf(a.Errs, "%s: %s\n", recheckName, textfmt.Count(len(open), "node"))
	unchecked = map[string]accept.Untested{}
	for try := 0; try == 0 || len(open) > 0 && try <= maxRepeats; try++ {
		var alive []cluster.Member
		for i, answers := range a.Ping(ctx, open) { // a dead worker would cost the time limit of a check
			if unchecked[open[i].Host] = (accept.Untested{Test: recheckName, Why: "its worker did not answer"}); answers {
				alive = append(alive, open[i])
			}
		}
		found, errs := askEach(alive, func(m cluster.Member) ([]record.Finding, error) { return a.CheckAgain(ctx, m, a.portGbps()) })
		for i, m := range alive {
			if errs[i] != nil {
				unchecked[m.Host] = accept.Untested{Test: recheckName, Why: errs[i].Error(), Remedy: "run busbw check on the node"}
			} else {
				delete(unchecked, m.Host)
			}
		}
		later := a.opts.Profile.Uncabled(a.input.Topologies).Drop(slices.Concat(found...))
		a.input.Findings = addRestartedCounters(addNewFindings(a.input.Findings, later, "after the load"), later)
		if err := a.dropSilentAtEnd(ctx); err != nil {
			return nil, err
		}
		open = slices.DeleteFunc(a.remaining(open), func(m cluster.Member) bool { return unchecked[m.Host] == accept.Untested{} })
	}
	return unchecked, nil
}

// addNewFindings adds the problems and driver messages that only the later checks have. They replace what had passed.
func addNewFindings(first, later []record.Finding, when string) []record.Finding {
	type key struct {
		node, id, subject, event string
		verdict                  record.Verdict
	}
	keyOf := func(f record.Finding) key {
		k := key{node: f.Node, id: f.ID, subject: f.Subject, verdict: f.Verdict}
		isLogged := f.ID == findingid.GPUXid || f.ID == findingid.GPUSXid || strings.HasPrefix(f.ID, "kernel-")
		if isLogged && f.Verdict != record.Pass { // a device has one finding for each kind of line, with its count
			k.event = f.Got
		}
		return k
	}
	index := map[key]int{}
	for i, f := range first {
		index[keyOf(f)] = i
	}
	for _, f := range later {
		_, known := index[keyOf(f)]
		passed, hadPassed := index[key{node: f.Node, id: f.ID, subject: f.Subject, verdict: record.Pass}]
		isNotable := f.Verdict == record.Fail || f.Verdict == record.Warn || conclusion.IsDriverMessage(f) || conclusion.NeedsRoot(f)
		ownTrace := f.ID == findingid.GPUClocks // the driver's utilization lags, so a GPU that has become idle seems busy and slow
		if known || !isNotable || ownTrace || f.State == record.ByDesign {
			continue
		}
		if f.Got = when + ": " + f.Got; hadPassed && first[passed].Verdict == record.Pass {
			first[passed] = f
		} else {
			first = append(first, f)
		}
	}
	return first
}
