package compare

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/stats/straggler"
)

// alignJobs makes the records of a job comparable with tests. A job has its own sizes, types and communicators. So
// each record is mapped to the test of the same operation and scope with the nearest size, keeping the job's bus
// bandwidth.
func alignJobs(sides []Input) (out []Input, notes []string) {
	if !anySide(sides, func(r Sample) bool { return r.Source == record.FromTraining }) {
		return sides, nil
	}
	tests := testsOf(sides)
	if len(tests) == 0 {
		return sides, nil
	}
	out = slices.Clone(sides)
	for i, s := range sides {
		if !slices.ContainsFunc(s.Samples, func(r Sample) bool { return r.Source == record.FromTraining }) {
			continue
		}
		out[i].Samples = nil
		lost := 0
		for _, r := range s.Samples {
			switch t := nearestTest(&r, tests); {
			case r.Source != record.FromTraining:
				out[i].Samples = append(out[i].Samples, r)
			case t == nil:
				lost++
			default:
				out[i].Samples = append(out[i].Samples, rescaledTo(&r, t))
			}
		}
		notes = append(notes, fmt.Sprintf("%s is a job: "+
			"each size is compared with the nearest tested size, by bus bandwidth; its times include waiting for late ranks", s.Label))
		if lost > 0 {
			notes = append(notes, fmt.Sprintf(
				"%s: %d of its cases have no test of the same operation and scope within a factor of 4 in size", s.Label, lost))
		}
		if len(out[i].Samples) == 0 {
			out[i].Samples = s.Samples // so that Compare reports nothing in common
		}
	}
	return out, notes
}

// testsOf returns the measured records that are not from a job.
func testsOf(sides []Input) (tests []Sample) {
	for _, s := range sides {
		for _, r := range s.Samples {
			if r.Source != record.FromTraining && len(r.Seconds) > 0 && r.Error == "" {
				tests = append(tests, r)
			}
		}
	}
	return tests
}

// nearestTest returns the test of the same operation and scope with the nearest size, preferring an equal rank
// count. It returns nil if none is within a factor of 4.
func nearestTest(r *Sample, tests []Sample) (best *Sample) {
	least := math.Inf(1)
	for i := range tests {
		t := &tests[i]
		if t.Op != r.Op || t.Scope != r.Scope || t.Bytes <= 0 || t.InPlace && best != nil && !best.InPlace {
			continue
		}
		d := math.Abs(math.Log(float64(t.Bytes) / float64(r.Bytes)))
		if t.Ranks != r.Ranks {
			d += 1e-6
		}
		if d < least && max(t.Bytes, r.Bytes) <= 4*min(t.Bytes, r.Bytes) {
			best, least = t, d
		}
	}
	return best
}

// rescaledTo returns r with the size and ranks of the test t, and with times that preserve its bus bandwidth.
func rescaledTo(r *Sample, t *Sample) Sample {
	out := t.record()
	out.Run, out.Launch, out.Source, out.Time, out.Stated, out.Wrong, out.Notes = r.Run, r.Launch, r.Source, r.Time, r.Stated, nil, nil
	scale := float64(t.Bytes) / float64(r.Bytes)
	if op, err := schedule.ParseOp(r.Op); err == nil {
		mine, ok1 := op.BusFactor(r.Ranks)
		its, ok2 := op.BusFactor(t.Ranks)
		if ok1 && ok2 && mine > 0 {
			scale *= its / mine
		}
	}
	out.Seconds = make([]float64, len(r.Seconds))
	for i, s := range r.Seconds {
		out.Seconds[i] = s * scale
	}
	return newSample(&out)
}

// NodeRow compares a job's bandwidth on one node with the nearest test.
type NodeRow struct {
	Side   string  `json:"side"`
	Op     string  `json:"op"`
	Scope  string  `json:"scope"`
	Bytes  int64   `json:"bytes"` // of the test
	Node   string  `json:"node"`
	Job    float64 `json:"job_gb_per_s"`    // busbw of the node's communicators, weighted by their time
	Tested float64 `json:"tested_gb_per_s"` // busbw
	Own    bool    `json:"own"`             // the test includes this node; otherwise Tested is the median of the other nodes
	Share  float64 `json:"share"`           // Job / Tested
	Late   float64 `json:"late,omitempty"`  // fraction of their time that other ranks wait for a rank of this node
	spent  float64 // seconds in collectives
}

const (
	maxNodesPerCase = 5 // rows per case in text and Markdown tables
	minCalls        = 5 // least number of collectives from which a rank is called late
)

// nodeRows returns the per-node rows of all jobs among the sides, by case, worst first.
func nodeRows(sides []Input) (rows []NodeRow) {
	for _, s := range sides {
		if slices.ContainsFunc(s.Samples, func(r Sample) bool { return r.Source == record.FromTraining }) {
			rows = append(rows, jobRows(s, testsOf(sides))...)
		}
	}
	return rows
}

func jobRows(job Input, tests []Sample) (rows []NodeRow) {
	tested := map[*Sample]map[string]float64{}
	at := map[NodeRow]int{}
	for i := range job.Samples {
		r := &job.Samples[i]
		t := nearestTest(r, tests)
		if r.Source != record.FromTraining || t == nil || len(r.Seconds) == 0 {
			continue
		}
		if tested[t] == nil {
			tested[t] = testedByNode(t, tests)
		}
		each := stats.Median(r.Seconds)
		got, ok := busbwAt(r, each)
		if !ok || tested[t][""] == 0 {
			continue
		}
		late, spent := lateNodes(r), each*float64(len(r.Seconds))
		for n, host := range r.Hosts {
			can, own := tested[t][host]
			k := NodeRow{Side: job.Label, Op: r.Op, Scope: r.Scope, Bytes: record.UnroundedBytes(t.Result), Node: host,
				Tested: cmp.Or(can, tested[t][""]), Own: own}
			if _, ok := at[k]; !ok {
				at[k], rows = len(rows), append(rows, k)
			}
			row := &rows[at[k]]
			row.spent += spent
			row.Job += (got - row.Job) * spent / row.spent
			row.Share, row.Late = row.Job/row.Tested, max(row.Late, late[n])
		}
	}
	slices.SortFunc(rows, func(a, b NodeRow) int {
		return cmp.Or(cmp.Compare(a.Op, b.Op), cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.Bytes, b.Bytes),
			cmp.Compare(b.Late, a.Late), cmp.Compare(a.Share, b.Share), cmp.Compare(a.Node, b.Node))
	})
	return rows
}

// testedByNode returns each node's median busbw in the tests that match like. The key "" has the median of all.
func testedByNode(like *Sample, tests []Sample) map[string]float64 {
	kind := func(r *Sample) string {
		return fmt.Sprintln(caseKey(r), r.Ranks, r.Engine, r.Memory, r.RequestedAlgorithm(), r.Config)
	}
	rates := map[string][]float64{}
	for i := range tests {
		t := &tests[i]
		if t.Bytes != like.Bytes || kind(t) != kind(like) || t.HasWrongData() {
			continue
		}
		all, ok := busbwAt(t, stats.Median(t.Seconds))
		if !ok {
			continue
		}
		if len(t.Hosts) == 0 {
			rates[""] = append(rates[""], all)
		}
		for n, host := range t.Hosts {
			own := all
			if t.nodeSeconds != nil {
				own, ok = busbwAt(t, t.nodeSeconds[n])
			}
			if ok {
				rates[host], rates[""] = append(rates[host], own), append(rates[""], own)
			}
		}
	}
	out := map[string]float64{}
	for host, of := range rates {
		out[host] = stats.Median(of)
	}
	return out
}

// lateNodes returns, by index in Hosts, the fraction of their time that other ranks wait for a node. The last rank
// to arrive spends the least time in a collective. That does not hold for broadcast and reduce, where not all ranks
// wait for all.
func lateNodes(r *Sample) map[int]float64 {
	rooted := r.Op == schedule.Broadcast.String() || r.Op == schedule.Reduce.String()
	if rooted || len(r.Seconds) < minCalls || len(r.RankP50) == 0 || len(r.RankNodes) != len(r.RankP50) {
		return nil
	}
	usual := slices.Sorted(slices.Values(r.RankP50))[len(r.RankP50)/2] // the upper median, because one of two nodes may be late
	late := map[int]float64{}
	for rank, n := range r.RankNodes {
		if straggler.CollectiveWait.Slow(r.RankP50[rank], usual) {
			late[n] = max(late[n], 1-r.RankP50[rank]/usual)
		}
	}
	return late
}

var nodeHeads = []string{"SIZE", "NODE", "JOB", "TESTED", "SHARE", "NOTE"}

const nodeLegend = "JOB, TESTED: bus bandwidth in GB/s; all nodes of a communicator share one value. " +
	"late: the share of their time that other ranks wait for this node."

func (r *NodeRow) title() string {
	return fmt.Sprintf("%s by node, worst first: %s, scope %s", textfmt.SanitizeCell(r.Side),
		textfmt.SanitizeCell(r.Op), textfmt.SanitizeCell(r.Scope))
}

func (r *NodeRow) texts() []string {
	note := ""
	if r.Late > 0 {
		note = "late: " + textfmt.Percent(r.Late)
	}
	if !r.Own {
		note = textfmt.Clauses(note, "not in the test")
	}
	return []string{textfmt.Size(r.Bytes), textfmt.SanitizeNode(r.Node), textfmt.Rate(r.Job),
		textfmt.Rate(r.Tested), textfmt.Percent(r.Share), note}
}

// nodeTables returns a table for each job, operation and scope, with the worst nodes of each size.
func (c *Comparison) nodeTables() (all []Section) {
	for _, nodes := range sliceutil.Runs(c.Nodes, func(a, b NodeRow) bool { return a.title() == b.title() }) {
		table, seen := Section{Title: nodes[0].title(), Heads: nodeHeads}, map[int64]int{}
		for _, r := range nodes {
			seen[r.Bytes]++
			if seen[r.Bytes] <= maxNodesPerCase {
				table.Rows = append(table.Rows, r.texts())
			}
		}
		if more := len(nodes) - len(table.Rows); more > 0 {
			table.Foot = []string{textfmt.Count(more, "more row") + ": --format json has every node"}
		}
		all = append(all, table)
	}
	return all
}
