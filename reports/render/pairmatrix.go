package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/stats/straggler"
)

// pairPath is a sender, a receiver and a rail.
type pairPath struct{ from, to, rail int }

// pairMatrix holds one kind of pair test: unidirectional bandwidth, bidirectional bandwidth, or latency.
type pairMatrix struct {
	latency       bool // values are seconds, not GB/s
	bidirectional bool
	undirected    bool   // a pair has one value, whose direction is unknown
	title         string // of the table, if an input has several
	bytes         int64
	hosts         []string
	ports         []string             // by node, then rail; nil if unknown
	best          map[pairPath]float64 // interference only slows a test down, so the best value counts
	contended     map[pairPath]bool    // other pairs ran during the test that gave it
	slowest       float64              // of all tests, including those that a repeat has outdone
}

// flaggedNodes returns the nodes that the pair tests of an acceptance flagged. Its findings have no direction.
func (q *pairMatrix) flaggedNodes(findings []record.Finding) (out []straggler.SlowNode) {
	flagged := map[string]bool{}
	for i := range findings {
		if f := &findings[i]; isPairFinding(f) {
			flagged[f.Node], flagged[shortNames([]string{f.Node})[0]] = true, true
		}
	}
	for i, host := range q.hosts {
		if flagged[host] {
			out = append(out, straggler.SlowNode{Index: i, Sending: true, Receiving: true})
		}
	}
	return out
}

// measuredMatrices returns the pair tests of the last launch that has any. An earlier launch lost a node and was
// repeated without it.
func measuredMatrices(results []record.Result) []*pairMatrix {
	var last *record.Result
	for i := range results {
		if r := &results[i]; len(r.Pairs) > 0 && len(r.RankP50) > 0 {
			last = r
		}
	}
	var out []*pairMatrix
	for _, r := range results {
		if last == nil || r.Run != last.Run || r.Launch != last.Launch || r.Error != "" || len(r.Hosts) != len(last.Hosts) {
			continue
		}
		m := record.MergeLaunches([]record.Result{r})
		times := m.PairTimes()
		if len(times) == 0 {
			continue
		}
		bidirectional := r.Root == nil
		i := slices.IndexFunc(out, func(q *pairMatrix) bool { return q.bidirectional == bidirectional && q.bytes == r.Bytes })
		if i < 0 {
			i = len(out)
			out = append(out, &pairMatrix{
				latency: r.Bytes <= maxLatencyBytes, bidirectional: bidirectional, bytes: r.Bytes,
				hosts: shortNames(r.Hosts), best: map[pairPath]float64{}, contended: map[pairPath]bool{},
			})
		}
		q := out[i]
		if r.Verbs != nil && len(r.Verbs.Rails)%len(r.Hosts) == 0 {
			q.ports = r.Verbs.Rails
		}
		for _, p := range times {
			v := p.Seconds
			if !q.latency {
				v = float64(r.Bytes) / p.Seconds / 1e9
			}
			q.add(pairPath{p.From, p.To, p.Rail}, v, len(r.Pairs) > 1)
			if bidirectional {
				q.add(pairPath{p.To, p.From, p.Rail}, v, len(r.Pairs) > 1)
			}
		}
	}
	return out
}

// attachedMatrices returns the tables that were parsed from the output of other programs.
func attachedMatrices(a *conclusion.Attachments) []*pairMatrix {
	var out []*pairMatrix
	for _, t := range a.Pairs {
		q := &pairMatrix{title: t.Title, bidirectional: t.Both, undirected: t.Undirected,
			hosts: shortNames(t.Nodes), best: map[pairPath]float64{}, contended: map[pairPath]bool{}}
		for k, gbps := range t.GBps {
			q.add(pairPath{k[0], k[1], k[2]}, gbps, false)
		}
		if len(q.best) > 0 {
			out = append(out, q)
		}
	}
	return out
}

// shortNames removes the domains from host names, unless that makes two of them equal.
func shortNames(hosts []string) []string {
	var out []string
	seen := map[string]bool{}
	for _, h := range hosts {
		short, _, _ := strings.Cut(h, ".")
		out = append(out, textfmt.SanitizeNode(short))
		seen[short] = true
	}
	if len(seen) < len(hosts) {
		return textfmt.PrintableAll(hosts)
	}
	return out
}

func (q *pairMatrix) add(path pairPath, value float64, contended bool) {
	if len(q.best) == 0 || q.compare(value, q.slowest) < 0 {
		q.slowest = value
	}
	if old, ok := q.best[path]; !ok || q.compare(value, old) > 0 {
		q.best[path], q.contended[path] = value, contended
	}
}

// compare orders values from slow to fast.
func (q *pairMatrix) compare(a, b float64) int {
	if q.latency {
		return cmp.Compare(b, a)
	}
	return cmp.Compare(a, b)
}

// findVerdict returns the verdict on q, or the zero value if there is none.
func (q *pairMatrix) findVerdict(verdicts []straggler.PairVerdict) straggler.PairVerdict {
	for _, v := range verdicts {
		if !q.latency && v.Title == q.title && v.Bidirectional == q.bidirectional {
			return v
		}
	}
	return straggler.PairVerdict{}
}

// port returns the name of a node's port on a rail, or the rail's number if the name is unknown.
func (q *pairMatrix) port(node, rail int) string {
	rails := len(q.ports) / len(q.hosts)
	if rail >= rails {
		return fmt.Sprintf("rail %d", rail)
	}
	device, _, _ := strings.Cut(q.ports[node*rails+rail], " ") // "mlx5_0:1 GID 3: …"
	return textfmt.SanitizeCell(device)
}
