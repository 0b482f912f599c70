package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"busbw/coordinator/cluster"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// NodeCheck is a worker's response to PathCheck.
type NodeCheck struct {
	Findings []record.Finding  `json:"findings"`
	Facts    map[string]string `json:"facts"` // compared across nodes
	Time     time.Time         `json:"time"`  // the node's clock at the response
}

// MaxWatch is the longest interval between two counter readings that a check may request.
const MaxWatch = time.Minute

// maxParallelQueries is the number of nodes that are queried in parallel. A query takes a node seconds and costs the
// coordinator almost nothing.
const maxParallelQueries = 256

// QueryEach calls query for all nodes, maxParallelQueries at a time, and waits until all calls have returned.
func QueryEach[Node any](nodes []Node, query func(i int, node Node)) {
	var all sync.WaitGroup
	few := make(chan struct{}, maxParallelQueries)
	for i, node := range nodes {
		few <- struct{}{}
		all.Go(func() {
			defer func() { <-few }()
			query(i, node)
		})
	}
	all.Wait()
}

// inspectTimeout is how long a node may take to inspect itself. Drivers that must first initialize GPUs are slow.
const inspectTimeout = 2 * time.Minute

// Limits on a node's response.
const (
	maxFindings = 1 << 14
	maxFacts    = 1 << 10
)

// CheckNodes makes all members check themselves in parallel, and compares their facts. gbps is the expected rate of
// RDMA ports, or 0 if unknown. A node that does not answer and a clock that is off are findings. done, if not nil,
// is called for each node.
func (c *Client) CheckNodes(ctx context.Context, members []cluster.Member, watch time.Duration, gbps float64,
	done func(node string, err error),
) ([]record.Finding, error) {
	nodes, err := Nodes(members, 1)
	if err != nil {
		return nil, err
	}
	path := withPortSettings(PathCheck, url.Values{"watch": {min(watch, MaxWatch).String()},
		"gbps": {strconv.FormatFloat(gbps, 'g', -1, 64)}})
	answers := make([]NodeCheck, len(members))
	errs := make([]error, len(members))
	skew := make([]clockOffset, len(members))
	timeout := watch + inspectTimeout*time.Duration(1+len(members)/maxParallelQueries)
	var mu sync.Mutex
	QueryEach(members, func(i int, m cluster.Member) {
		r := newRemote(c.Identity(), "node "+nodes[i].Host, m)
		defer r.close()
		if errs[i] = r.check(ctx, path, timeout, &answers[i]); errs[i] == nil {
			skew[i], errs[i] = r.measureClock(ctx)
		}
		if done != nil {
			mu.Lock()
			done(nodes[i].Host, errs[i])
			mu.Unlock()
		}
	})
	var out []record.Finding
	var facts []NodeFacts
	for i := range members {
		name := nodes[i].Host
		if errs[i] != nil {
			out = append(out, NoAnswer(name, members[i], errs[i]))
			continue
		}
		a := answers[i]
		out = append(out, a.findingsOf(name)...)
		if len(a.Facts) > maxFacts {
			a.Facts = nil
		}
		facts = append(facts, NodeFacts{name, members[i].Machine, a.Facts})
		out = append(out, skew[i].finding(name))
	}
	CompareDesigns(out, facts)
	return DiscountDownPorts(slices.Concat(ComparePartitions(out), ExcuseMixedCards(CompareFacts(facts), facts), CompareLinks(out))), ctx.Err()
}

// check makes the node check itself. It waits for the checks of other commands, which does not count towards timeout,
// unless one has taken longer than any check may.
func (r *remote) check(ctx context.Context, path string, timeout time.Duration, answer *NodeCheck) error {
	for {
		within, cancel := context.WithTimeout(ctx, timeout)
		err := r.callWithRetry(within, http.MethodGet, path, nil, answer)
		cancel()
		other := busyWith(err)
		if other == nil {
			return err
		}
		if other.Seconds > (MaxWatch + timeout).Seconds() {
			return fmt.Errorf("%s: an earlier check hangs: %s", r.name, other)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(cluster.Jitter(AliveInterval)):
		}
	}
}

// findingsOf returns the findings, whose node and verdict are not trusted.
func (a *NodeCheck) findingsOf(node string) []record.Finding {
	out := a.Findings[:min(len(a.Findings), maxFindings)]
	for i := range out {
		out[i].Node = node
		if !slices.Contains([]record.Verdict{record.Pass, record.Warn, record.Fail, record.NA}, out[i].Verdict) {
			out[i].Verdict = record.Unknown
		}
	}
	return out
}

// CheckAgain makes a member repeat the checks of what a load can break. Error counters are compared with those at this
// client's last CheckNodes.
func (c *Client) CheckAgain(ctx context.Context, m cluster.Member, gbps float64) ([]record.Finding, error) {
	r := newRemote(c.Identity(), "node "+m.Host, m)
	defer r.close()
	query := url.Values{"again": {""}, "watch": {"0s"}, "gbps": {strconv.FormatFloat(gbps, 'g', -1, 64)}}
	var answer NodeCheck
	if err := r.check(ctx, withPortSettings(PathCheck, query), inspectTimeout, &answer); err != nil {
		return nil, err
	}
	return answer.findingsOf(m.Host), nil
}

// NoAnswer returns the finding about a node whose worker did not answer.
func NoAnswer(node string, m cluster.Member, why error) record.Finding {
	f := record.Finding{ID: findingid.NodeAnswer, Verdict: record.Fail, Node: node,
		Subject: "worker", Got: "did not answer: " + why.Error(), Want: "an answer",
		Evidence: []record.Evidence{{From: "HTTPS " + m.API.String(), Value: why.Error()}},
		Remedy:   "check that the node is up, and that its worker is running and reachable"}
	if timeout, ok := errors.AsType[net.Error](why); ok && timeout.Timeout() { // gossip fits into small packets, but TLS does not
		f.Remedy += "; if it answers a ping, check the MTU of its switch port"
	}
	if m.Blocked {
		f.Got, f.Remedy = "a firewall blocks the port on which it listens for jobs", cluster.FirewallRemedy // alike, so that nodes are merged
		f.Evidence[0].Value = fmt.Sprintf("TCP port %d is blocked, although its gossip port answers", m.API.Port())
	}
	return f
}

// A clockOffset is how far a node's clock is ahead of ours. Its uncertainty is half the round-trip time.
type clockOffset struct{ ahead, uncertainty time.Duration }

// maxSkew is the largest clock offset at which the logs of nodes are still comparable.
const maxSkew = 100 * time.Millisecond

// measureClock queries a node's time several times and keeps the sample with the shortest round trip.
func (r *remote) measureClock(ctx context.Context) (best clockOffset, err error) {
	ctx, cancel := context.WithTimeout(ctx, inspectTimeout)
	defer cancel()
	for i := range 4 {
		var info struct {
			Time time.Time `json:"time"`
		}
		before := time.Now()
		if err := r.call(ctx, http.MethodGet, PathTime, nil, &info); err != nil {
			return best, err
		}
		rtt := time.Since(before)
		if i == 0 || rtt/2 < best.uncertainty {
			best = clockOffset{info.Time.Sub(before.Add(rtt / 2)), rtt / 2}
		}
	}
	return best, nil
}

func (k clockOffset) finding(node string) record.Finding {
	f := record.Finding{ID: findingid.ClockOffset, Verdict: record.Pass, Node: node,
		Subject: "clock", Want: "within " + maxSkew.String() + " of this machine's"}
	f.Got = fmt.Sprintf("%s ahead of this machine's, ±%s", k.ahead.Round(time.Microsecond), k.uncertainty.Round(time.Microsecond))
	f.Evidence = []record.Evidence{{From: "HTTPS " + PathTime, Value: f.Got}}
	switch off := k.ahead.Abs(); {
	case off > maxSkew+k.uncertainty:
		f.Verdict = record.Warn
		f.Remedy = "run chrony or ntpd on every node, so that log timestamps are comparable (measurements are not affected)"
	case off+k.uncertainty > maxSkew && k.uncertainty > maxSkew:
		f.Verdict = record.Unknown
	}
	return f
}

// NodeFacts holds the properties that a node reports about itself.
type NodeFacts struct {
	Node    string
	Machine string // cluster.MachineID: workers on one machine share facts that should otherwise differ
	Facts   map[string]string
}

// A factRule defines how a fact is compared across nodes. A fact without a rule should be equal, and a difference
// is a warning.
type factRule struct {
	name    string // the fact's name, or its first words
	unique  bool   // must differ
	verdict record.Verdict
	remedy  string
}

func factRules() []factRule {
	return []factRule{
		{"machine id", true, record.Warn,
			"cloned images share it, which confuses DHCP and logs: regenerate it on each node (systemd-machine-id-setup)"},
		{"host name", true, record.Warn, "give each node a unique name, so that logs and reports can tell them apart"},
		{"GPUs with NVLink", false, record.Fail,
			"check the node's links (nvidia-smi nvlink -s), its fabric manager, and whether MIG is on"},
		{"GPUs", false, record.Fail, "if a GPU is missing, check the kernel log (Xid 79) and its slot; accept other models separately"},
		{"RDMA devices", false, record.Fail, "if a NIC is missing, check lspci, the kernel log and its slot; accept other models separately"},
		{"RDMA ports active", false, record.Fail, "check the cable and the switch port of each port that is down"},
		{"RDMA port rates", false, record.Fail, "check the cable of the slower port, and the speed of its switch port"},
		{"subnet manager", false, record.Warn, "check that the nodes are on one fabric: ports in a subnet report the same subnet manager"},
		{"RoCE GID row", false, record.Warn, "leave NCCL_IB_GID_INDEX unset: one index for all nodes cannot work"},
		{memlockFact, false, record.Fail, "raise it where the worker is started (systemd: LimitMEMLOCK=infinity)"},
		{"NCCL files", false, record.Warn, "make /etc/nccl.conf equal on all nodes, or remove it"},
	}
}

// countedDevices returns the devices whose number a fact depends on, so that one that is down explains a difference.
func countedDevices(fact string) record.Device {
	switch fact {
	case "GPUs", "GPUs with NVLink":
		return record.Device{Class: record.GPUs}
	case "RDMA devices", "RDMA ports active", "RDMA port rates", "RDMA interface MTU", "RoCE GID row", "subnet manager":
		return record.Device{Class: record.NICs}
	}
	return record.Device{}
}

// differenceOf describes a fact that differs. by holds the nodes with each value.
func differenceOf(fact string, by map[string][]string) *record.Difference {
	d := &record.Difference{Fact: fact, Nodes: by}
	switch {
	case fact == "RDMA devices", fact == "RDMA driver", strings.HasPrefix(fact, "firmware of "), strings.HasPrefix(fact, "board of "):
		d.MaySlow, d.Class = true, record.NICs
	case fact == memlockFact: // it makes tests fail
	default:
		d.MaySlow = fact == "GPUs" || countedDevices(fact) == record.Device{}
	}
	return d
}

func ruleFor(name string) factRule {
	for _, f := range factRules() {
		if f.name == name || strings.HasPrefix(name, f.name+" ") {
			return f
		}
	}
	return factRule{name, false, record.Warn, "give the differing nodes the same version or setting as the others"}
}

// CompareFacts compares the facts of the nodes and flags those that differ from the majority. Without a majority it flags
// no node.
func CompareFacts(nodes []NodeFacts) []record.Finding {
	if len(nodes) < 2 {
		return nil
	}
	names := map[string]bool{}
	for _, n := range nodes {
		for k := range n.Facts {
			names[k] = true
		}
	}
	machines := map[string]string{}
	for _, n := range nodes {
		machines[n.Node] = n.Machine
	}
	var out []record.Finding
	for _, name := range slices.Sorted(maps.Keys(names)) {
		by := map[string][]string{} // nodes by value
		compared := 0
		for _, n := range nodes {
			if v := n.Facts[name]; v != record.NotCompared {
				by[v] = append(by[v], n.Node)
				compared++
			}
		}
		if compared < 2 {
			continue
		}
		f := ruleFor(name)
		if f.unique {
			out = append(out, checkDistinct(f, name, by, machines)...)
			continue
		}
		out = append(out, checkEqual(f, name, by, compared)...)
	}
	return out
}

// CompareLinks flags the PCIe links whose width or speed differs from the same link of most nodes, as in a slot that the
// BIOS has limited. It takes them from the nodes' findings, and leaves out those that have failed or save power.
func CompareLinks(findings []record.Finding) (out []record.Finding) {
	links := map[string]map[string]record.Slot{} // by subject and node
	for _, f := range findings {
		isUp := f.Verdict == record.Pass || f.Verdict == record.Warn
		if f.ID == findingid.PCIeLink && isUp && f.Slot != nil && f.Slot.PCI != "" {
			if links[f.Subject] == nil {
				links[f.Subject] = map[string]record.Slot{}
			}
			links[f.Subject][f.Node] = *f.Slot
		}
	}
	rule := factRule{verdict: record.Warn, remedy: "compare the slot, its riser and its BIOS settings with those of the other nodes"}
	for _, subject := range slices.Sorted(maps.Keys(links)) {
		by, device := map[string][]string{}, record.Device{}
		for _, node := range slices.Sorted(maps.Keys(links[subject])) {
			slot := links[subject][node]
			text := fmt.Sprintf("%g GT/s x%d", slot.GTs, slot.Lanes)
			by[text], device.PCI = append(by[text], node), slot.PCI
		}
		if len(by) == 1 {
			continue
		}
		for _, f := range checkEqual(rule, "PCIe link of "+subject, by, len(links[subject])) {
			f.Device = device
			f.Difference.MaySlow = false // it is evidence about that one slot
			out = append(out, f)
		}
	}
	return out
}

func checkDistinct(f factRule, name string, by map[string][]string, machine map[string]string) []record.Finding {
	var out []record.Finding
	for _, v := range slices.Sorted(maps.Keys(by)) {
		one := machine[by[v][0]]
		other := slices.ContainsFunc(by[v], func(n string) bool { return machine[n] != one || one == "" })
		switch {
		case len(by[v]) > 1 && !other:
			out = append(out, record.Finding{ID: findingid.NodesDistinct, Verdict: record.NA, Subject: name,
				Got: listNodes(by[v]) + " are workers on one machine"})
		case len(by[v]) > 1 && v != "":
			out = append(out, record.Finding{ID: findingid.NodesDistinct, Verdict: f.verdict, Subject: name,
				Got: "the same on " + listNodes(by[v]), Want: "different on each node", Remedy: f.remedy,
				Evidence: []record.Evidence{{From: listNodes(by[v]), Value: v}}})
		}
	}
	if out == nil {
		out = []record.Finding{{ID: findingid.NodesDistinct, Verdict: record.Pass, Subject: name, Got: "different on each node"}}
	}
	return out
}

func checkEqual(f factRule, name string, by map[string][]string, n int) []record.Finding {
	values := commonestFirst(by)
	if len(values) == 1 {
		return []record.Finding{{ID: findingid.NodesEqual, Verdict: record.Pass, Subject: name,
			Got: factText(values[0]), Want: "equal on all nodes"}}
	}
	most, difference := by[values[0]], differenceOf(name, by)
	var evidence []record.Evidence
	for _, v := range values[:min(len(values), 8)] {
		evidence = append(evidence, record.Evidence{From: listNodes(by[v]), Value: factText(v)})
	}
	if len(most)*2 <= n {
		return []record.Finding{splitFinding(f, difference, evidence)}
	}
	var out []record.Finding
	for _, v := range values[1:] {
		for _, node := range by[v] {
			g := record.Finding{ID: findingid.NodesEqual, Verdict: f.verdict, Node: node, Subject: name, Got: factText(v),
				Want: fmt.Sprintf("%s, as on %d of %d nodes", factText(values[0]), len(most), n), Evidence: evidence, Remedy: f.remedy}
			g.Device, g.Difference = countedDevices(name), difference
			if v == "" {
				g.Verdict, g.Remedy = record.Unknown, ""
			}
			out = append(out, g)
		}
	}
	return out
}

// commonestFirst returns the values of a fact. by holds the nodes with each.
func commonestFirst(by map[string][]string) []string {
	return slices.SortedFunc(maps.Keys(by), func(a, b string) int {
		return cmp.Or(len(by[b])-len(by[a]), strings.Compare(factText(a), factText(b)))
	})
}

// splitFinding reports a difference without saying which nodes are wrong.
func splitFinding(rule factRule, d *record.Difference, evidence []record.Evidence) record.Finding {
	return record.Finding{ID: findingid.NodesEqual, Verdict: withoutMajority(rule.verdict), Subject: d.Fact,
		Got: describeSplit(commonestFirst(d.Nodes), d.Nodes), Want: "equal on all nodes", Evidence: evidence,
		Device: countedDevices(d.Fact), Difference: d, Remedy: "decide which is right: " + rule.remedy}
}

// describeSplit lists the nodes that have each value, for a fact without a majority.
func describeSplit(values []string, by map[string][]string) string {
	if len(values) > 4 {
		return fmt.Sprintf("%d different values and no majority", len(values))
	}
	all := sliceutil.Map(values, func(v string) string { return factText(v) + " on " + listNodes(by[v]) })
	return strings.Join(all, "; ")
}

// withoutMajority downgrades a failure to a warning, since the faulty node is unknown.
func withoutMajority(v record.Verdict) record.Verdict {
	if v == record.Fail {
		return record.Warn
	}
	return v
}

// listNodes joins at most four names and counts the rest.
func listNodes(names []string) string { return textfmt.List(names, 4) }

// factText formats the value of a fact, which is empty if the node did not report it.
func factText(value string) string { return cmp.Or(value, "not reported") }
