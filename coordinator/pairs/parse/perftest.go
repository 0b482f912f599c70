package parse

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/hardware/naming"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// ErrNoPerfPairs means that the perftest logs contain no pair.
var ErrNoPerfPairs = errors.New("no pair in the output of perftest: expected a bandwidth test between two nodes, " +
	"named in the file name (gpu01_gpu02.log), in a line above the test, or by the prompt and command line")

// perfRun is the result of one perftest run.
type perfRun struct {
	test      string // equal for comparable runs
	direction pairs.Direction
	gbps      map[int64]float64 // by size
	failed    string
	unusable  bool // a latency or loopback test
}

func perfRuns(results []record.Result) map[string]perfRun {
	runs := map[string]perfRun{}
	for i := range results {
		r := &results[i]
		run, ok := runs[r.Run]
		if !ok {
			run = perfRun{test: r.Op + ", " + r.Memory + " memory", gbps: map[int64]float64{},
				unusable: strings.HasSuffix(r.Op, naming.Latency) || r.Scope == record.IntraScope}
			if n := r.Config["number_of_qps"]; n != "" && n != "1" {
				run.test += ", " + n + " queue pairs"
			}
			if r.Config["bidirectional"] != "" {
				run.test, run.direction = run.test+", bidirectional", pairs.Both
			}
		}
		if r.Stated != nil && r.Stated.Algbw != nil {
			run.gbps[r.Bytes] = max(run.gbps[r.Bytes], *r.Stated.Algbw, pairs.FailedGBps)
		}
		run.failed = cmp.Or(run.failed, r.Error)
		runs[r.Run] = run
	}
	return runs
}

// FromPerftest builds a table for each kind of bandwidth test in perftest logs.
func FromPerftest(results []record.Result, calls []parser.PerfCall) (out Runs, err error) {
	runs, tests := perfRuns(results), map[string][]perfPair{}
	var without []perfPair // runs without a result
	var left []string
	for _, p := range perfPairs(calls) {
		switch run := runs[p.run]; {
		case run.unusable || p.nodes[0] == "" || p.nodes[1] == "" || strings.EqualFold(p.nodes[0], p.nodes[1]) ||
			p.nodes[1] == "localhost":
			if p.run != "" {
				left = append(left, p.run)
			}
		case run.failed != "" || len(run.gbps) == 0:
			without = append(without, p)
		default:
			tests[run.test] = append(tests[run.test], p)
		}
	}
	if len(tests) == 0 {
		if !slices.ContainsFunc(without, func(p perfPair) bool { return runs[p.run].failed != "" }) {
			return out, ErrNoPerfPairs
		}
		tests[""] = nil
	}
	for _, test := range slices.Sorted(maps.Keys(tests)) {
		list := tests[test]
		for _, p := range without { // a run that failed early does not show its kind
			if its := runs[p.run].test; its == test || tests[its] == nil {
				list = append(list, p)
			}
		}
		if err := out.addPerftestTable(test, list, runs); err != nil {
			return out, err
		}
	}
	out.assignFailures()
	if len(left) > 0 {
		out.Notes = append(out.Notes, "skipped, not a bandwidth test between two named nodes: "+textfmt.Some(left))
	}
	return out, nil
}

// commonSize returns the largest size that was measured at least half as often as the most frequent one.
func commonSize(list []perfPair, runs map[string]perfRun) (size int64) {
	count, often := map[int64]int{}, 0
	for _, p := range list {
		for b := range runs[p.run].gbps {
			count[b] += stats.Bit(runs[p.run].failed == "")
			often = max(often, count[b])
		}
	}
	for b, n := range count {
		if 2*n >= often {
			size = max(size, b)
		}
	}
	return size
}

// devicesOf returns the devices of the tests, or only "" if no client uses several.
func devicesOf(list []perfPair) []string {
	of, all, several := map[string]string{}, map[string]bool{}, false
	for _, p := range list {
		if d := p.devices[0]; d != "" {
			several = several || cmp.Or(of[p.nodes[0]], d) != d
			of[p.nodes[0]], all[d] = d, true
		}
	}
	if !several {
		return []string{""}
	}
	return slices.Sorted(maps.Keys(all))
}

// ports returns the endpoints of a test. A test with an unknown device applies to all devices.
func (p *perfPair) ports(devices []string) (ports [][2]string) {
	switch {
	case len(devices) == 1:
		return [][2]string{p.nodes}
	case p.devices[0] != "":
		return [][2]string{{p.nodes[0] + ":" + p.devices[0], p.nodes[1] + ":" + p.devices[1]}}
	}
	for _, d := range devices[:min(len(devices), pairs.MaxRails)] {
		ports = append(ports, [2]string{p.nodes[0] + ":" + d, p.nodes[1] + ":" + d})
	}
	return ports
}

// addPerftestTable adds the table of one test. Runs with results must come first in list, because a failure counts
// only for a pair without a result.
func (o *Runs) addPerftestTable(test string, list []perfPair, runs map[string]perfRun) error {
	direction, size, devices := runs[list[0].run].direction, commonSize(list, runs), devicesOf(list)
	d := &draft{Table: &pairs.Table{Rails: 1, Title: test, Undirected: direction == pairs.Both, Saved: true}, index: map[string]int{}}
	met := map[[2]string]bool{}
	var short []string
	for _, p := range list {
		run := runs[p.run]
		for _, ends := range p.ports(devices) {
			v := entry{from: ends[0], to: ends[1], gbps: run.gbps[size]}
			switch {
			case met[ends] && (run.failed != "" || v.gbps == 0):
				continue
			case run.failed != "":
				v.gbps = pairs.FailedGBps
				o.addFailure(test, p.nodes[0]+" – "+p.nodes[1], run.failed, p.file, "a result")
			case v.gbps == 0:
				d.drop(v.from, v.to)
				short = append(short, v.from+" – "+v.to)
				continue
			}
			met[ends] = true
			if strings.HasPrefix(test, "read") { // data flows to the client
				v.from, v.to = v.to, v.from
			}
			if err := d.add(v); err != nil {
				return err
			}
		}
	}
	for i := range d.Bandwidth {
		d.Bandwidth[i].Direction = direction
	}
	r := &textParser{}
	r.foldDevices(d)
	d.findUnmeasured()
	o.Tables, o.Notes = append(o.Tables, d.Table), slices.Concat(o.Notes, r.notes, d.hiddenValues())
	if size > 0 {
		note := fmt.Sprintf("%s: perftest's average at %d B", test, size)
		if direction == pairs.Both {
			note += ", halved to give the bandwidth per direction"
		} else if slices.ContainsFunc(list, func(p perfPair) bool { return p.guessed }) {
			note += "; the first node named is assumed to be the client; otherwise, swap sending and receiving"
		}
		o.Notes = append(o.Notes, note)
	}
	if len(short) > 0 {
		o.Notes = append(o.Notes, "skipped, no result at that size: "+textfmt.Some(short))
	}
	return nil
}

// perfPair is one test between two nodes, with the client first.
type perfPair struct {
	file, run      string
	nodes, devices [2]string
	guessed        bool // it is not certain which node is the client
}

var (
	deviceName = lazyregexp.New(
		`[-_.:]?((?:mlx\d|ionic|efa|erdma)_(?:bond_)?\d+|(?:bnxt_re|irdma|rxe)\d+|(?:roce|ib|rdma)p\d+s\d+(?:f\d)?)`)
	dateOrExtension = lazyregexp.New(`(?i)[-_.]?(?:20\d\d-?\d\d-?\d\d(?:[-_T]\d\d[-:]?\d\d[-:]?\d\d)?|\.json)`)
	roleWord        = lazyregexp.New(`(?i)(?:server|client)[-_=]([a-z]|\d+\.\d)`)
	bothRoles       = lazyregexp.New(`(?i)server.*client`)
	fabricName      = lazyregexp.New(`-(?:ib|rdma|roce)\d*$`)
)

func isAddress(name string) bool {
	_, err := netip.ParseAddr(name)
	return err == nil
}

// shortName returns a host name without its domain and without a suffix such as "-ib0".
func shortName(host string) string {
	if isAddress(host) {
		return host
	}
	host, _, _ = strings.Cut(host, ".")
	return fabricName.ReplaceAllString(host, "")
}

// pairInLabel finds two nodes, and possibly their devices, in a file name or a line.
func pairInLabel(text string) (p perfPair, ok bool) {
	for i, m := range deviceName.FindAllSubmatch([]byte(text), 2) {
		p.devices[i] = string(m[1])
	}
	plain := roleWord.ReplaceAllString(dateOrExtension.ReplaceAllString(deviceName.ReplaceAllString(text, ""), ""), "$1")
	if p.nodes[0], p.nodes[1], ok = strings.Cut(pairInLine(plain), " "); !ok {
		plain = strings.Trim(plain, "=<> ")
		if !strings.Contains(plain, " ") { // "==> file <==" of head and tail
			p.nodes, ok = pairInFileName(path.Base(plain))
		}
	}
	if !ok || p.nodes[0][0] <= '9' && !isAddress(p.nodes[0]) {
		return perfPair{devices: p.devices}, false
	}
	p.nodes, p.guessed = [2]string{shortName(p.nodes[0]), shortName(p.nodes[1])}, true
	if bothRoles.MatchString(text) {
		p.swap()
	}
	return p, true
}

func (p *perfPair) swap() {
	slices.Reverse(p.nodes[:])
	slices.Reverse(p.devices[:])
}

// pairInPath finds the pair in the name of a file, or in the names of its directory and the file together.
func pairInPath(file string) perfPair {
	p, ok := pairInLabel(path.Base(file))
	if !ok {
		p, _ = pairInLabel(path.Base(path.Dir(file)) + "_" + path.Base(file))
	}
	return p
}

// addressOwners maps addresses to hosts, or to "" if several hosts claim one.
type addressOwners map[string]string

func (o addressOwners) learn(address, host string) {
	if address == "" || host == "" {
		return
	}
	if known, ok := o[address]; ok && known != host {
		host = ""
	}
	o[address] = host
}

// hostOf returns the host on which a call ran. The log may be named after it.
func hostOf(c *parser.PerfCall) string {
	if c.Host == "" && c.Peer != "" && pairInPath(c.File).nodes[0] == "" {
		for _, w := range strings.FieldsFunc(path.Base(c.File), func(r rune) bool { return r == '_' || r == '.' }) {
			if peer := shortName(c.Peer); w != peer && textio.NamePattern(w) == textio.NamePattern(peer) {
				return w
			}
		}
	}
	return shortName(c.Host)
}

// perfPairs finds the nodes of each test. The client and server of one test yield one pair.
func perfPairs(calls []parser.PerfCall) (out []perfPair) {
	calls = slices.Clone(calls)
	hosts, ends := addressOwners{}, map[[2]string]parser.PerfCall{}
	for i := range calls {
		c := &calls[i]
		c.Host, c.Peer = hostOf(c), shortName(c.Peer)
		hosts.learn(c.Ports[0], c.Host)
		hosts.learn(c.Host, c.Host)
		if c.Queues[0] != c.Queues[1] {
			ends[c.Queues] = *c
		}
	}
	for _, c := range calls {
		hosts.learn(c.Peer, hosts[c.Ports[1]])
	}
	var label perfPair
	for i, c := range calls {
		if i == 0 || c.File != calls[i-1].File {
			label = pairInPath(c.File)
		}
		for _, line := range c.Above {
			if p, ok := pairInLabel(line); ok {
				label = p
			}
		}
		other := ends[[2]string{c.Queues[1], c.Queues[0]}]
		if c.Peer == "" && (c.Run == "" || other.Peer != "" || c.Server && other.Run != "" && !other.Server) {
			continue // the client's log has more information
		}
		c.Host, c.Peer = cmp.Or(c.Host, hosts[c.Ports[0]]), cmp.Or(hosts[c.Peer], c.Peer, other.Host, hosts[c.Ports[1]])
		out = append(out, pairOfCall(&c, label, other.Device))
	}
	return out
}

// pairOfCall returns the pair of a call. It prefers the call's own names, then those of label, then addresses.
func pairOfCall(c *parser.PerfCall, label perfPair, otherDevice string) perfPair {
	p := perfPair{nodes: [2]string{c.Host, c.Peer}, devices: [2]string{c.Device, otherDevice}}
	if c.Server {
		p.swap()
	}
	if label.nodes[0] != "" && (p.nodes[0] == label.nodes[1] || p.nodes[1] == label.nodes[0]) {
		label.swap()
	}
	if label.nodes[0] != "" && (c.Host == "" || c.Peer == "" || isAddress(c.Host) || isAddress(c.Peer)) {
		p.nodes, p.guessed = label.nodes, p.nodes[0] != label.nodes[0] && p.nodes[1] != label.nodes[1]
	} else if (c.Host == "" || c.Peer == "") && isAddress(c.Ports[0]) && isAddress(c.Ports[1]) {
		p.nodes[stats.Bit(c.Server)], p.nodes[stats.Bit(!c.Server)] = cmp.Or(c.Host, c.Ports[0]), c.Ports[1]
	}
	for i := range p.devices {
		p.devices[i] = cmp.Or(p.devices[i], label.devices[i], c.Device, label.devices[1-i])
	}
	p.file, p.run = c.File, c.Run
	return p
}
