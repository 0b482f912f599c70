// Package inspector parses the JSON dumps that NCCL Inspector (NCCL's ext-profiler/inspector) writes during a job.
package inspector

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
	"busbw/reports/imports/parser"
	"busbw/reports/imports/token"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// Job collects the events of one job: one per collective and rank. Events of different ranks are matched by
// communicator and sequence number.
type Job struct {
	series  map[string]*series // by communicator, operation and size
	order   []*series
	comms   []string
	marker  []token.Member // header and metadata for the following events, since format v4.3
	times   int            // events kept
	skipped int            // events that are invalid, of an unknown operation, or beyond the limits
}

// series holds the events of one operation and size on one communicator.
type series struct {
	op           schedule.Op
	bytes        int64
	ranks, nodes int
	comm         int
	bySequence   map[int64]float64 // time of the slowest rank in µs
	byRank       map[int][]float64
	hosts        map[int]string // by rank
	timing       string
	began        float64 // µs since 1970
	line         int
}

const (
	maxTimes = 1 << 22 // over all ranks
	maxComms = 1 << 12
)

// isDump reports whether a text begins like a dump.
func isDump(head []byte) bool {
	return (bytes.Contains(head, []byte(`"coll_perf"`)) || bytes.Contains(head, []byte(`"inspector_output_format_version"`))) &&
		bytes.Contains(head, []byte(`"n_ranks"`))
}

// applyMarker records the marker of a dump, and copies it into events that have no header.
func (n *Job) applyMarker(o *token.Object) {
	switch {
	case o.Has("inspectoroutputformatversion"):
		n.marker = o.Members
	case o.Has("collmsgsizebytes") && !o.Has("nranks"):
		o.Members = append(o.Members, n.marker...)
	}
}

// addEvent adds one collective on one rank.
func (n *Job) addEvent(o *token.Object) {
	op, known := operations[o.Text("coll")]
	size, us, ranks := o.Number("collmsgsizebytes"), o.Number("collexectimeus"), o.Number("nranks")
	if !known || !size.OK || !us.OK || us.Value <= 0 || us.Value > 1e12 ||
		size.Value <= 0 || size.Value > 1<<50 || ranks.Value < 1 || ranks.Value > parser.MaxRanks || n.times == maxTimes {
		n.skipped++
		return
	}
	whole := int64(size.Value)
	if op == schedule.AllGather || op == schedule.ReduceScatter { // the dump has the size per rank
		whole *= int64(ranks.Value)
	}
	key := fmt.Sprint(o.Text("id"), " ", op, " ", whole)
	c := n.series[key]
	if c == nil {
		comm := slices.Index(n.comms, o.Text("id"))
		if comm < 0 {
			if len(n.comms) == maxComms {
				n.skipped++
				return
			}
			comm = len(n.comms)
			n.comms = append(n.comms, strings.Clone(o.Text("id")))
		}
		c = &series{op: op, bytes: whole, ranks: int(ranks.Value), nodes: int(max(min(o.Number("nnodes").Value, ranks.Value), 0)),
			comm: comm, bySequence: map[int64]float64{}, byRank: map[int][]float64{}, hosts: map[int]string{},
			timing: o.Text("colltimingsource"), began: o.Number("dumptimestampus").Value, line: o.Line}
		if n.series == nil {
			n.series = map[string]*series{}
		}
		n.series[key] = c
		n.order = append(n.order, c)
	}
	n.times++
	rank, sn := int(max(min(o.Number("rank").Value, parser.MaxRanks), 0)), int64(o.Number("collsn").Value)
	c.bySequence[sn] = max(c.bySequence[sn], us.Value)
	c.byRank[rank] = append(c.byRank[rank], us.Value)
	if c.hosts[rank] == "" {
		c.hosts[rank] = strings.Clone(o.Text("hostname"))
	}
}

// Finish emits one record per operation, size and communicator. Each communicator counts as a launch.
func (n *Job) Finish(s *parser.Sink) {
	if len(n.order) == 0 {
		return
	}
	w := parser.TestRun{Run: s.NextRunName(), Tool: "NCCL Inspector", Groups: 1, Beside: 1, Line: n.order[0].line,
		Rows: len(n.order), State: parser.Complete}
	for i, c := range n.order {
		if i == 0 || c.ranks < w.Ranks[0] {
			w.Ranks[0] = c.ranks
		}
		w.Ranks[1] = max(w.Ranks[1], c.ranks)
		if name := c.op.String(); i == 0 {
			w.Op, w.OpFrom = name, parser.Named
		} else if w.Op != name {
			w.Op = "several operations"
		}
		maps.DeleteFunc(c.hosts, func(_ int, h string) bool { return s.SkipsHost(c.line, h) })
		for _, h := range c.hosts {
			if len(w.Hosts) < parser.MaxHosts && !slices.Contains(w.Hosts, h) {
				w.Hosts = append(w.Hosts, h)
			}
		}
		r := c.result(w.Run)
		s.Emit(c.line, &r)
	}
	slices.Sort(w.Hosts)
	w.Notef("%d communicator%s of a job; each time is that of the slowest rank, including its wait for the others",
		len(n.comms), textfmt.Plural(len(n.comms)))
	if n.skipped > 0 {
		w.Notef("%d event%s skipped: no time, an unknown operation, or beyond the limit of %d", n.skipped, textfmt.Plural(n.skipped), maxTimes)
	}
	s.AddRun(w)
}

func (c *series) result(run string) record.Result {
	r := record.Result{Run: run, Launch: c.comm, Op: c.op.String(), Engine: record.NCCLEngine,
		Memory: "cuda", Ranks: c.ranks, Nodes: c.nodes, Groups: 1, Bytes: c.bytes, Aggregate: 1,
		Mode: record.Pipelined, Source: record.FromTraining,
		Scope: parser.Scope(c.ranks, c.nodes), Stated: &record.Stated{Iterations: int64(len(c.bySequence))},
		Config: map[string]string{}}
	if c.timing != "" {
		r.Config["timed by"] = c.timing
	}
	if c.began > 0 && c.began < 1e17 {
		r.Time = time.UnixMicro(int64(c.began)).UTC()
	}
	for _, sn := range slices.Sorted(maps.Keys(c.bySequence)) {
		r.Seconds = append(r.Seconds, c.bySequence[sn]/1e6)
	}
	if len(c.byRank) == c.ranks {
		for rank := range c.ranks {
			r.RankP50 = append(r.RankP50, stats.Median(c.byRank[rank])/1e6)
		}
	}
	for rank := range c.ranks {
		h := c.hosts[rank]
		if h == "" {
			continue
		}
		n := slices.Index(r.Hosts, h)
		if n < 0 && len(r.Hosts) < c.nodes {
			n, r.Hosts = len(r.Hosts), append(r.Hosts, h)
		}
		if n >= 0 {
			r.RankNodes = append(r.RankNodes, n)
		}
	}
	if len(r.Hosts) < c.nodes {
		r.Hosts = nil // some hosts are unknown
	}
	if r.Hosts == nil || len(r.RankNodes) < c.ranks {
		r.RankNodes = nil
	}
	return r
}

var operations = map[string]schedule.Op{
	"AllReduce": schedule.AllReduce, "AllGather": schedule.AllGather, "ReduceScatter": schedule.ReduceScatter,
	"Broadcast": schedule.Broadcast, "Reduce": schedule.Reduce, "AlltoAll": schedule.AllToAll,
	"SendRecv": schedule.SendRecv, "Send": schedule.SendRecv,
}

// IsSection reports whether a member of this name holds part of an event. The caller merges such members into one object.
func IsSection(name string) bool {
	return name == "coll_perf" || name == "header" || name == "metadata"
}

// Add adds o to the job if it is an event, and reports whether it is.
func (n *Job) Add(o *token.Object) bool {
	n.applyMarker(o)
	if !o.Has("collmsgsizebytes") || !o.Has("nranks") {
		return false
	}
	n.addEvent(o)
	return true
}

// RankTimes holds how long each rank spent in the collectives of one operation, size and communicator.
type RankTimes struct {
	Op          schedule.Op
	Ranks       int // size of the communicator
	Collectives int
	Micros      map[int][]float64 // by rank; ranks without a dump are missing
	Hosts       map[int]string    // by rank
}

// RankTimes returns the times of all ranks, from which the caller can find stragglers.
func (n *Job) RankTimes() (times []RankTimes) {
	for _, c := range n.order {
		times = append(times, RankTimes{c.op, c.ranks, len(c.bySequence), c.byRank, c.hosts})
	}
	return times
}
