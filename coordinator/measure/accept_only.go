package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/store"
)

// maxPartnerChanges bounds the times that an acceptance starts again with other partners.
const maxPartnerChanges = 4

// minPairNodes is the fewest nodes whose pairs can be judged against a limit.
const minPairNodes = 2

// A lineup is the nodes of --only and their partners.
type lineup struct {
	all      []cluster.Member // every worker, in node order
	named    []cluster.Member
	partners []cluster.Member
	spares   []cluster.Member // best first
	reserves []cluster.Member // replaced only because of their NCCL
	held     []cluster.Member // reserved so far
	replaced []accept.ReplacedPartner
	failures map[string]accept.Untested // by host: the named nodes that have failed in a discarded attempt
	changed  bool                       // partners were replaced or added during this attempt
	final    bool                       // this attempt is the last
}

// newLineup chooses partners for the named nodes: those with as many ranks, and of these the nearest in node order,
// which are most likely in the same rack and NVLink domain. Without names, it returns nil.
func newLineup(members []cluster.Member, only []string) (*lineup, error) {
	if len(only) == 0 {
		return nil, nil
	}
	l, names := &lineup{all: members, failures: map[string]accept.Untested{}}, cluster.NewNames(only)
	if l.named, l.spares = names.Split(members); len(l.named) == 0 {
		return nil, fmt.Errorf("--only: %w", NoSuchWorkerError(only))
	}
	if len(members) < 2 { // alone, it would pass whatever is wrong with its cables
		return nil, fmt.Errorf("--only: no other worker is there to be a partner of %s", members[0].Host)
	}
	distance := map[string]int{}
	for _, order := range [][]cluster.Member{members, reversed(members)} {
		steps := len(members)
		for _, m := range order {
			if steps++; names.Has(m) {
				steps = 0
			}
			distance[m.ID] = min(steps, cmp.Or(distance[m.ID], steps))
		}
	}
	for _, m := range l.spares {
		if m.Ranks != l.named[0].Ranks {
			distance[m.ID] += 2 * len(members)
		}
	}
	slices.SortStableFunc(l.spares, func(x, y cluster.Member) int { return distance[x.ID] - distance[y.ID] })
	l.fill()
	return l, nil
}

func reversed(members []cluster.Member) []cluster.Member {
	members = slices.Clone(members)
	slices.Reverse(members)
	return members
}

// fill adds spares until there are enough partners.
func (l *lineup) fill() {
	n := min(len(l.spares), max(0, accept.PartnersFor(len(l.named))-len(l.partners)))
	l.partners, l.spares = append(l.partners, l.spares[:n]...), l.spares[n:]
}

// recall adds reserves until so many nodes take part.
func (l *lineup) recall(nodes int) {
	for ; len(l.reserves) > 0 && len(l.named)+len(l.partners) < nodes; l.reserves = l.reserves[1:] {
		l.partners = append(l.partners, l.reserves[0])
		l.replaced = slices.DeleteFunc(l.replaced, func(p accept.ReplacedPartner) bool { return p.Node == l.reserves[0].Host })
	}
}

// members returns the named nodes and the partners in node order.
func (l *lineup) members() []cluster.Member {
	return without(l.all, without(l.all, slices.Concat(l.named, l.partners)))
}

// runWithPartners runs the stages. With --only it adds partners, and starts again without any that proves unfit, because a
// faulty partner would fail the blocks that it shares with the named nodes, and lower what they are compared with.
func (a *acceptRun) runWithPartners(ctx context.Context) error {
	l := a.lineup
	if l == nil {
		return a.runStages(ctx)
	}
	first, launcher := *a, *a.launcher
	for changes := 0; ; changes++ {
		a.members, l.changed, l.final = l.members(), false, changes == maxPartnerChanges
		a.input.Partners, a.input.ReplacedPartners = hostNames(l.partners), slices.Clone(l.replaced)
		fmt.Fprintf(a.Errs, "partners: %s\n", cmp.Or(strings.Join(a.input.Partners, ", "), "none"))
		if err := a.runStages(ctx); err != nil || !l.changed {
			return err
		}
		launcher.nextLaunch, launcher.deadline = a.nextLaunch, a.deadline
		*a.launcher = launcher
		*a = first
		if err := a.discardResults(); err != nil {
			a.input.Stages = []accept.Stage{{Name: "starting again", Why: err.Error()}}
			return err
		}
		_ = a.reserveNodes(ctx) // the stages report an interrupt, and a partner that stays busy
	}
}

// discardResults removes what was measured with unfit partners, so that the stored results match the report.
func (a *acceptRun) discardResults() error {
	clear(a.extraResults)
	err := a.file.Close()
	for _, name := range acceptResultNames() {
		if failed := store.Remove(filepath.Join(a.opts.Out, name)); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	if err != nil {
		return err
	}
	file, err := openResults(a.runID, a.file.Path, "")
	if err == nil {
		*a.file = *file
	}
	return err
}

var errNamedNodesFailed = errors.New("no node of --only can pass")

// reviewLineup is called between the stages. It returns why the remaining ones are pointless, or nil.
func (a *acceptRun) reviewLineup(ctx context.Context) error {
	if a.lineup == nil || a.hasOtherTraffic() { // it would reach other partners too
		return nil
	}
	if len(a.busy) > 0 { // in a running cluster, trying a few spares at a time would not find the idle ones
		a.lineup.spares = a.withoutBusy(ctx, a.lineup.spares)
	}
	a.findCables()
	r := accept.Judge(a.input)
	partnersMatter := slices.ContainsFunc(r.Statuses(), func(s accept.NodeStatus) bool { return s.Status != accept.Failed })
	switch {
	case partnersMatter && (a.replacePartners(r) || a.addPartners(r)):
		a.lineup.keepFailures(r)
		return errors.New("partners were changed")
	case r.AllExcluded() && a.input.Pairs != nil: // later stages would measure only the partners
		return errNamedNodesFailed
	}
	return nil
}

// keepFailures keeps the named nodes that have failed from passing a later attempt, which may not show the fault again.
func (l *lineup) keepFailures(r *accept.Report) {
	for _, n := range sliceutil.Pointers(r.Nodes) {
		if n.Status == accept.Failed {
			l.failures[n.Node] = accept.Untested{Test: "the attempt with other partners", Why: "it failed: " + r.Unfit(n),
				Remedy: "look for a fault that comes and goes"}
		}
	}
}

// earlierFailure returns what keepFailures has kept of a node. l may be nil.
func (l *lineup) earlierFailure(m cluster.Member) accept.Untested {
	if l == nil {
		return accept.Untested{}
	}
	return l.failures[m.Host]
}

// replacePartners replaces the unfit partners if enough remain, and reports whether it did. A partner that lacks CUDA or NCCL
// is replaced too, if a spare is left. One without NCCL can still run the pair tests, so it is recalled if too few healthy
// partners remain for a verdict.
func (a *acceptRun) replacePartners(r *accept.Report) bool {
	l := a.lineup
	if l.final || time.Now().After(a.deadline) {
		return false
	}
	var unfit, lacking []cluster.Member
	var reasons []accept.ReplacedPartner
	for _, m := range l.partners {
		why := whyFaulty(m, r)
		if why == "" && len(unfit) < len(l.spares) { // it still serves for the other tests, so it stays unless it has a successor
			if why = a.whatIsLacking(m); why != "" {
				lacking = append(lacking, m)
			}
		}
		if why != "" {
			unfit, reasons = append(unfit, m), append(reasons, accept.ReplacedPartner{Node: m.Host, Why: why})
		}
	}
	nodes := len(l.named) + len(l.partners)
	reserves := slices.Concat(l.reserves, a.able(lacking, nativeInGPU))
	if len(unfit) == 0 || nodes-len(unfit)+len(l.spares)+len(reserves) < minPairNodes {
		return false
	}
	a.printNotes(append(sliceutil.Map(reasons, accept.ReplacedPartner.String), "starting again without them"))
	l.partners, l.replaced, l.changed = without(l.partners, unfit), append(l.replaced, reasons...), true
	l.reserves = reserves
	l.fill()
	l.recall(minPairNodes)
	return true
}

// addPartners adds partners if the present ones are slow together with the named nodes, and reports whether it did. The slow ones
// stay: among healthy partners only, a slow switch would look like the named node's cable.
func (a *acceptRun) addPartners(r *accept.Report) bool {
	l := a.lineup
	more := min(len(l.spares), accept.PartnersFor(len(l.named)))
	isWitness := func(n accept.NodeReport) bool { return r.IsWitness(&n) }
	if l.final || time.Now().After(a.deadline) || more == 0 || !slices.ContainsFunc(r.Partners, isWitness) {
		return false
	}
	a.printNotes([]string{"the pairs do not show whose ports are slow; starting again with more partners"})
	l.partners, l.spares, l.changed = append(l.partners, l.spares[:more]...), l.spares[more:], true
	return true
}

// whyFaulty returns why a partner is faulty or busy, or "".
func whyFaulty(partner cluster.Member, r *accept.Report) string {
	if r.SharesACause(partner.Host) { // without it, the fault would look like the named node's own
		return ""
	}
	for i := range r.Partners {
		if n := &r.Partners[i]; n.Node == partner.Host && !r.IsWitness(n) {
			return r.Unfit(n)
		}
	}
	return ""
}

// whatIsLacking returns why a partner cannot run something that the named nodes are to be tested on, or "".
func (a *acceptRun) whatIsLacking(partner cluster.Member) string {
	if a.abilities == nil || a.opts.Memory == record.MemoryHost {
		return ""
	}
	for _, path := range []dataPath{nativeInGPU, onNCCL} {
		if why, _ := a.obstacle(partner, path); why != "" && len(a.able(a.lineup.named, path)) > 0 {
			return why
		}
	}
	return ""
}
