package launch

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"busbw/reports/base/sliceutil"
)

// TCP finds the rate of a healthy link by overflowing its queue, so loss alone is no fault. The thresholds are our choice.
const (
	lossyShare       = 0.01 // of the segments of a flow
	minLossySegments = 10
	lossyFactor      = 4 // times the share that comparable flows lose
	comparableBytes  = 4 // a flow is comparable unless it has carried this many times less
)

// longRun is how long a launch runs before it prints a loss. A command that takes as long is slow: most take under a second.
const longRun = 10 * time.Second

// lossInterval is the time between two searches for packet loss.
const lossInterval = time.Second

// LossRemedy is the next step after packet loss.
const LossRemedy = "check that link (ethtool -S, the cable, the switch port)"

// LossLimit describes what is expected of a link.
func LossLimit() string {
	return fmt.Sprintf("under %g %%, or under %d times the loss of other connections", 100*lossyShare, lossyFactor)
}

// A Loss is packet loss that stands out from the other TCP traffic of a launch.
type Loss struct {
	Nodes []int   // one node, or the two ends of a link if either may be at fault
	Peers int     // with how many others the one node loses packets
	Share float64 // of the segments of the lossy flows
}

// Describe returns one line. name returns the name of a node.
func (l Loss) Describe(name func(node int) string) string {
	share := fmt.Sprintf("%.1f %% of the packets were retransmitted", 100*l.Share)
	if len(l.Nodes) == 1 {
		return fmt.Sprintf("%s loses packets: with %d other nodes %s", name(l.Nodes[0]), l.Peers, share)
	}
	return fmt.Sprintf("packet loss between %s and %s: %s", name(l.Nodes[0]), name(l.Nodes[1]), share)
}

// lossWatch is what a Job remembers about packet loss.
type lossWatch struct {
	flows     map[flow]traffic // the largest report of each, because a connection that closes takes its counters along
	checkedAt time.Duration
	wasSlow   bool   // a command has taken longRun
	noted     []Loss // by Note

	inCollectives bool
	inPairs       []Loss // the lossy nodes of the pair tests before them
}

// BeginCollectives says that from now on several nodes may send to one at once. That overflows the queue of a healthy switch port (incast).
func (j *Job) BeginCollectives() {
	if w := &j.loss; !w.inCollectives {
		w.inPairs = sliceutil.Filter(j.findLosses(), func(l Loss) bool { return len(l.Nodes) == 1 })
		w.inCollectives = true
	}
}

// Note returns a warning about packet loss in a long launch, at most once. Unless the launch is slow, it waits a while
// for a node to be known.
func (j *Job) Note(at time.Duration) string {
	w := &j.loss
	if j.left == 0 || at < w.checkedAt+lossInterval {
		return ""
	}
	w.checkedAt, w.wasSlow = at, w.wasSlow || at >= j.askedAt+longRun
	found := j.findLosses()
	if w.noted != nil || len(found) == 0 || at < longRun {
		return ""
	}
	if len(found[0].Nodes) > 1 && !w.wasSlow && at < 2*longRun {
		return ""
	}
	w.noted = found
	return j.describeLosses(found) + "; " + LossRemedy
}

// Losses returns the packet loss of the launch so far. If it no longer stands out, that is the loss which Note has reported.
func (j *Job) Losses() []Loss {
	if found := j.findLosses(); len(found) > 0 {
		return found
	}
	return j.loss.noted
}

func (j *Job) describeLosses(all []Loss) string {
	name := func(node int) string { return NodeName(j.nodes, node) }
	texts := sliceutil.Map(all[:min(len(all), maxNamedLinks)], func(l Loss) string { return l.Describe(name) })
	if more := len(all) - len(texts); more > 0 {
		texts = append(texts, fmt.Sprintf("and %d more", more))
	}
	return strings.Join(texts, "; ")
}

// findLosses returns the lossy nodes, and then the lossy links between other nodes.
func (j *Job) findLosses() []Loss {
	if len(j.loss.inPairs) > 0 { // collectives give no better evidence
		return j.loss.inPairs
	}
	flows := j.loss.flows
	for f, t := range j.currentFlows() {
		switch {
		case t.stalled: // a hang, which the time-out reports
			delete(flows, f)
		case t.segments >= flows[f].segments:
			flows[f] = t
		}
	}
	lossy := maps.Clone(flows)
	maps.DeleteFunc(lossy, func(_ flow, t traffic) bool { return t.lost < minLossySegments || t.lostShare() < lossyShare })
	if j.loss.inCollectives && !isAloneAmongEquals(lossy, flows, len(j.nodes)) {
		deleteIncast(lossy, flows)
	}
	if len(lossy) == 0 {
		return nil
	}
	limit := lossyFactor * usualLoss(flows, lossy)
	if len(j.nodes) == 2 && j.loss.wasSlow { // no other link shows what is usual
		limit = 0
	}
	links := map[flow]traffic{}
	for f, t := range lossy {
		if t.lostShare() >= limit {
			links[f.link()] = links[f.link()].plus(t)
		}
	}
	return locateLosses(links, len(j.nodes))
}

// isAloneAmongEquals reports whether all loss is towards one node, although every other receives about as much.
// Incast would hit those too.
func isAloneAmongEquals(lossy, all map[flow]traffic, nodes int) bool {
	const minNodes, equalShare = 3, 0.75
	received, target := make([]float64, nodes), -1
	for f := range lossy {
		if target >= 0 && f.to != target {
			return false
		}
		target = f.to
	}
	for f, t := range all {
		received[f.to] += float64(t.bytes)
	}
	return target >= 0 && nodes >= minNodes && slices.Min(received) >= equalShare*received[target]
}

// deleteIncast removes the lossy flows whose receiver has a comparable load from other nodes.
func deleteIncast(lossy, all map[flow]traffic) {
	received := map[int]uint64{}
	for f, t := range all {
		received[f.to] += t.bytes
	}
	maps.DeleteFunc(lossy, func(f flow, t traffic) bool { return received[f.to]-t.bytes > t.bytes/comparableBytes })
}

// usualLoss returns the lower quartile of the shares that flows lose under a load like that of the lossy ones. Those that carry only
// barriers and acknowledgements fill no queue.
func usualLoss(all, lossy map[flow]traffic) float64 {
	var loads []uint64
	for _, t := range lossy {
		loads = append(loads, t.bytes)
	}
	slices.Sort(loads)
	var shares []float64
	for _, t := range all {
		if t.bytes >= loads[len(loads)/2]/comparableBytes {
			shares = append(shares, t.lostShare())
		}
	}
	slices.Sort(shares)
	return shares[(len(shares)-1)/4]
}

// locateLosses attributes lossy links to the nodes that have several, beginning with those that have most. It consumes links.
func locateLosses(links map[flow]traffic, nodes int) (out []Loss) {
	linksOf, order := make([][]flow, nodes), make([]int, nodes)
	for f := range links {
		linksOf[f.from], linksOf[f.to] = append(linksOf[f.from], f), append(linksOf[f.to], f)
	}
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return len(linksOf[b]) - len(linksOf[a]) })
	for _, node := range order {
		own := sliceutil.Filter(linksOf[node], func(f flow) bool { return links[f].lost > 0 })
		if len(own) < 2 {
			continue
		}
		var sum traffic
		for _, f := range own {
			sum = sum.plus(links[f])
			delete(links, f)
		}
		out = append(out, Loss{Nodes: []int{node}, Peers: len(own), Share: sum.lostShare()})
	}
	for _, f := range slices.SortedFunc(maps.Keys(links), flow.compare) {
		out = append(out, Loss{Nodes: []int{f.from, f.to}, Share: links[f].lostShare()})
	}
	return out
}
