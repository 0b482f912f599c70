package ib

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"busbw/rdma"
	"busbw/rdma/ibdiag"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	perfqueryHeader  = lazyregexp.New(`^#\s*Port\w*(?: extended)? counters:\s*Lid\s+(\d+)\s+port\s+(\d+)`)
	perfqueryCounter = lazyregexp.New(`^\s*(\w+):\.{2,}\s*(\d+)\s*$`)
	sysfsCounter     = lazyregexp.New(`/?sys/class/infiniband/([\w.-]+)/(?:ports/(\d{1,3})/)?(counters` +
		`|hw_counters)/(\w+)[:=\s]\s*(\d+)(?:\s+(\d+))?\s*$`)
	rdmaStatistic  = lazyregexp.New(`^\s*link ([\w.-]+)/(\d{1,3}) ((?:\w+ \d+\s*)+)$`)
	ethtoolCounter = lazyregexp.New(`^\s*((?:\[\d+\]: )?[\w.-]+):\s*(\d+)\s*$`) // bnxt_en numbers its queues
)

// ethtoolStatistics begins the output of ethtool -S.
const ethtoolStatistics = "NIC statistics"

// subjectScope is where the name of a port identifies it.
type subjectScope int

const (
	onNode   subjectScope = iota // a device or an interface
	inSubnet                     // a LID
	unnamed                      // the output does not name the port
)

// portCounters are one or two readings of a port.
type portCounters struct {
	judge.Counters
	scope subjectScope
}

// counterReadings collects the readings of each port in a section.
type counterReadings struct {
	order     []string
	bySubject map[string]*portCounters
}

func (c *counterReadings) port(subject string, scope subjectScope, from judge.Origin) *judge.Counters {
	x := c.bySubject[subject]
	if x == nil {
		x = &portCounters{Counters: judge.Counters{Origin: from, Subject: subject, Before: rdma.Counters{}}, scope: scope}
		if len(c.order) < 1<<16 {
			c.bySubject[subject] = x
			c.order = append(c.order, subject)
		}
	}
	return &x.Counters
}

// addReading stores a counter's value. A repeated name belongs to the second reading.
func addReading(c *judge.Counters, name string, v uint64) {
	if _, ok := c.Before[name]; !ok {
		c.Before[name] = v
		return
	}
	if c.After == nil {
		c.After = rdma.Counters{}
	}
	c.After[name] = v
}

// ParseCounters parses the port counters printed by ibqueryerrors, perfquery, rdma statistic and ethtool -S, or
// read from sysfs. It reports whether the section has any.
func ParseCounters(s section.Section) (Counters, bool) {
	all := Counters{Node: s.Node, title: s.Title}
	if s.Mentions("GUID 0x", " nodes checked") {
		all.fabric = ibdiag.ParseErrors(slices.Values(s.Lines))
		all.warnings = ibdiag.ParseWarnings(slices.Values(s.Lines))
	}
	if s.Mentions("ounter", "_phy:", "link ", ethtoolStatistics, "rx_", "link_down") {
		all.ports = parsePortCounters(s)
	}
	return all, len(all.fabric)+len(all.ports) > 0
}

func parsePortCounters(s section.Section) (all []portCounters) {
	c := &counterReadings{bySubject: map[string]*portCounters{}}
	subject, subjectIn := "port", unnamed
	inPerfquery := false // other programs print settings in the same format
	for _, l := range s.Lines {
		if m := sysfsCounter.FindStringSubmatch(l); m != nil {
			dir, where := "/sys/class/infiniband/"+m[1], m[1]
			if m[2] != "" {
				dir, where = dir+"/ports/"+m[2], where+" port "+m[2]
			}
			name := m[4]
			if m[3] == "hw_counters" {
				name = "hw_counters/" + name
			}
			x := c.port(where, onNode, judge.Origin(dir+"/"+m[3]))
			x.Address = judge.LocalAddress(m[1], cmp.Or(m[2], "1"))
			for _, v := range m[5:] {
				if n, err := strconv.ParseUint(v, 10, 64); err == nil {
					addReading(x, name, n)
				}
			}
			continue
		}
		if m := rdmaStatistic.FindStringSubmatch(l); m != nil {
			x := c.port(m[1]+" port "+m[2], onNode, "rdma statistic")
			w := strings.Fields(m[3])
			for i := 0; i+1 < len(w) && i < 256; i += 2 {
				if n, err := strconv.ParseUint(w[i+1], 10, 64); err == nil {
					addReading(x, "hw_counters/"+w[i], n)
				}
			}
			continue
		}
		if strings.HasPrefix(l, "#") {
			inPerfquery = perfqueryHeader.MatchString(l)
		}
		if m := perfqueryHeader.FindStringSubmatch(l); m != nil {
			subject, subjectIn = "LID "+m[1]+" port "+m[2], inSubnet
			if m[1] == "0" || m[1] == "65535" { // no LID is assigned
				subjectIn = unnamed
			}
		}
		if m := perfqueryCounter.FindStringSubmatch(l); m != nil && (ibdiag.KernelName(m[1]) != "" || inPerfquery && judge.NamesErrors(m[1])) {
			if n, err := strconv.ParseUint(m[2], 10, 64); err == nil {
				addReading(c.port(subject, subjectIn, "perfquery"), cmp.Or(ibdiag.KernelName(m[1]), m[1]), n)
			}
		}
	}
	c.addInterfaces(s.Lines)
	for _, name := range c.order {
		p := *c.bySubject[name]
		if !strings.Contains(p.Subject, s.Device) {
			p.Subject = s.Device + " " + p.Subject
			if p.scope == unnamed {
				p.scope = onNode
			}
		}
		all = append(all, p)
	}
	return all
}

// addInterfaces adds the counters of ethtool -S that have a rule, or that suggest errors.
func (c *counterReadings) addInterfaces(lines []string) {
	netdev, scope, inOutput := "network interface", unnamed, false
	for _, l := range lines {
		if m := ethtoolCommand.FindStringSubmatch(l); m != nil {
			netdev, scope = m[1], onNode
		}
		m := ethtoolCounter.FindStringSubmatch(l)
		if m == nil {
			if strings.TrimSpace(l) != "" {
				inOutput = strings.Contains(l, ethtoolStatistics) || strings.Contains(l, "ethtool -S")
			}
			continue
		}
		n, err := strconv.ParseUint(m[2], 10, 64)
		isKnown := judge.IsInterfaceCounter(m[1])
		if err != nil || !isKnown && !inOutput && !strings.HasSuffix(m[1], "_phy") {
			continue
		}
		if isKnown || judge.NamesErrors(m[1]) {
			x := c.port(netdev, scope, "ethtool -S")
			x.Ethernet = true
			addReading(x, m[1], n)
		}
	}
}

// unreadInSweep reports the counters of ibqueryerrors that have no rule.
func unreadInSweep(node string, report ibdiag.ErrorReport) []record.Finding {
	largest := rdma.Counters{}
	for _, p := range report.Ports {
		for name, n := range p.Counters {
			if ibdiag.KernelName(name) == "" {
				largest[name] = max(largest[name], n)
			}
		}
	}
	return judge.Counters{Origin: "ibqueryerrors", Node: node, Subject: "fabric", Before: largest}.Unread()
}
