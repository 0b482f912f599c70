package bench

import (
	"slices"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// sameGroupNote explains why a table has only one of the two scopes.
const sameGroupNote = "on one node, scopes intra and global are the same: measured and shown once, and stored for both"

// hasGroupTwice reports whether the request has the scopes intra and global, and they are the same group on these nodes.
func (r *Request) hasGroupTwice(nodes []launch.Node) bool {
	hasBoth := slices.Contains(r.Scopes, record.IntraScope) && slices.Contains(r.Scopes, record.GlobalScope)
	isOneNode := len(nodes) == 1 && nodes[0].Ranks > 1
	hasOwnGroups := r.Split != (record.SplitRule{}) || r.Workload != nil
	return hasBoth && isOneNode && !hasOwnGroups
}

// measureOnce measures a case, unless it has just been measured in the other scope of the same group. It then returns a copy.
func (b *Bench) measureOnce(c Case, measure func() (record.Result, error)) (record.Result, error) {
	if !b.req.hasGroupTwice(b.Nodes) {
		return measure()
	}
	unscoped := b.NewResult(c)
	unscoped.Scope = ""
	key := launch.ResultKey(unscoped) + " " + unscoped.Engine
	if res, ok := b.uncopied[key]; ok && res.Scope != c.scope {
		delete(b.uncopied, key) // the next round of a soak measures again
		res.Scope, res.CopyOf = c.scope, res.Scope
		return res, nil
	}
	res, err := measure()
	if err == nil {
		if b.uncopied == nil {
			b.uncopied = map[string]record.Result{}
		}
		b.uncopied[key] = res
	}
	return res, err
}
