package accept

import (
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// notVerified is the outcome of nodes that neither passed nor failed.
const notVerified = "could not be verified"

// summary states the verdict, and claims no more than was tested.
func (r *Report) summary() string {
	byVerdict := map[record.Verdict][]string{}
	var busy, failed []string
	for _, n := range r.Nodes {
		switch {
		case n.Status == Failed:
			failed = append(failed, n.Node)
		case r.failsLikeMost(&n):
		case r.failsBesideAJob(&n):
			busy = append(busy, n.Node)
		default:
			byVerdict[n.Verdict] = append(byVerdict[n.Verdict], n.Node)
		}
	}
	notPassed, unknown, total := byVerdict[record.Fail], byVerdict[record.Unknown], len(r.Nodes)
	var clauses []string
	if r.SetupFault != "" {
		clauses = append(clauses, textfmt.OneLine(r.SetupFault))
	} else if r.hasSkippedStage() {
		clauses = append(clauses, "the acceptance is incomplete")
	}
	if len(failed) > 0 {
		clauses = append(clauses, formatShare(failed, total, "node", "failed"))
	}
	link := r.slowLink()
	if link != nil && len(failed)+len(notPassed)+len(busy) > 0 { // otherwise see clusterClause
		clauses = append(clauses, textfmt.OneLine("the network failed: "+link.Subject))
	}
	if len(notPassed) > 0 {
		clauses = append(clauses, formatShare(notPassed, total, "node", "did not pass"))
	}
	if len(busy) > 0 {
		clauses = append(clauses, formatUnverified(busy, total, "node")+": other processes used the GPUs")
	}
	if isMost(len(notPassed), total) && len(failed) == 0 && link == nil {
		clauses = append(clauses, "suspect what they have in common")
	}
	if shared := r.sharedClauses(); shared != nil {
		clauses = append(clauses, shared...)
	} else if set := worstFirst(r.Set); len(failed)+len(notPassed)+len(busy) == 0 && r.SetupFault == "" &&
		len(set) > 0 && set[0].Verdict == record.Fail {
		clauses = append(clauses, clusterClause(&set[0]))
	}
	if len(unknown) > 0 {
		clauses = append(clauses, formatUnverified(unknown, total, "node"))
	}
	switch miss := r.openMiss(); {
	case len(clauses) > 0:
	case miss != nil:
		clauses = []string{formatAll(total, "node") + " passed, but the network " + notVerified + ": " + textfmt.OneLine(miss.Subject)}
	case total == 0:
		clauses = []string{"no node was tested"}
	case r.Verdict == record.Warn && r.Coverage == nil:
		clauses = []string{formatAll(total, "node") + " passed, with warnings"}
	default:
		clauses = []string{formatAll(total, "node") + " passed"}
	}
	if r.Coverage != nil && !r.hasSkippedStage() {
		clauses = append(clauses, r.Coverage.String())
	}
	return strings.Join(clauses, "; ")
}

// slowLink returns the first failure of the pair tests that belongs to no node, or nil.
func (r *Report) slowLink() *record.Finding {
	for _, id := range []string{findingid.Pairs, findingid.NCCL} {
		if i := slices.IndexFunc(r.Set, func(f record.Finding) bool { return f.ID == id && failsFabric(f) && len(f.Nodes) == 0 }); i >= 0 {
			return &r.Set[i]
		}
	}
	return nil
}

// clusterClause words a failure that belongs to no node.
func clusterClause(f *record.Finding) string {
	if f.ID == findingid.Member {
		return "not all workers joined"
	}
	return textfmt.OneLine("the cluster failed, but no single node did: " + f.Subject)
}

// worstFirst returns a copy of fs, sorted by verdict.
func worstFirst(fs []record.Finding) []record.Finding {
	return slices.SortedStableFunc(slices.Values(fs), func(a, b record.Finding) int { return compareVerdicts(a.Verdict, b.Verdict) })
}
