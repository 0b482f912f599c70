package judge

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"busbw/rdma"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Counters holds one or two readings of a device's error counters. A counter of one of its links has a prefix: "link 5 replay".
type Counters struct {
	Origin
	ID            string // of the findings; "" for a port
	Node, Subject string
	Device        record.Device
	Address       string // of a port, as arguments of perfquery; "" if unknown
	Kind          Kind   // of a PCIe device
	Ethernet      bool
	OnlyTCP       bool          // the port has no RDMA
	Before, After rdma.Counters // After is nil if there is one reading
	Interval      time.Duration // time between the readings; 0 if unknown
	Cleared       time.Duration // time from the last reset to the first reading; 0 if unknown
	Gbps          float64       // rate of the port or PCIe link; 0 if unknown
	SharedLoad    bool          // many nodes exchanged data between the readings, so the fault of one shows on others
}

// ErrorCounters is the one rule for all error counters. An increase decides the verdict. A lifetime count includes reboots
// and replugged cables, so it only warns, and only if it stands out from the node's other devices of the kind. For the
// exception, see isGross.
func ErrorCounters(all []Counters) (out []record.Finding) {
	type group struct {
		id, node string
		kind     Kind
		ethernet bool
	}
	groups := map[group]peerCounts{}
	for _, c := range all {
		g := group{c.ID, c.Node, c.Kind, c.Ethernet}
		if groups[g] == nil {
			groups[g] = peerCounts{}
		}
		increases := sumLinks(c.increases())
		for name, n := range sumLinks(c.Before) {
			others := groups[g][name]
			groups[g][name] = sortedCounts{append(others.lifetimes, n), append(others.increases, increases[name])}
		}
	}
	for _, peers := range groups {
		for _, counts := range peers {
			slices.Sort(counts.lifetimes)
			slices.Sort(counts.increases)
		}
	}
	for _, c := range all {
		out = append(out, c.judge(groups[group{c.ID, c.Node, c.Kind, c.Ethernet}])...)
	}
	return out
}

// peerCounts holds what a node's devices of one kind have counted, by counter.
type peerCounts map[string]sortedCounts

type sortedCounts struct{ lifetimes, increases []uint64 }

// usualCount returns the median of sorted counts without one that is n. ok is false if there are no others.
func usualCount(all []uint64, n uint64) (median uint64, ok bool) {
	if len(all) < 2 {
		return 0, false
	}
	middle := (len(all) - 2) / 2
	if all[middle] >= n {
		middle++
	}
	return all[middle], true
}

// grossFactor is busbw's own. A GB200 whose link had 505 recoveries, while all others had none, lost that link five days
// later (https://github.com/marin-community/marin/issues/9086).
const grossFactor = 100

// isGross reports whether n errors of a GPU fail although they would only warn: they are a hundred times both the limit
// for a warning and what is usual on its peers. The counts of a port survive the swap of its cable, so they never do.
func (c Counters) isGross(rule counterRule, n uint64, warnLimit float64, usual uint64) bool {
	isGPU := c.Kind == GPU || c.ID != "" && !slices.Contains([]string{aerNonFatal, aerCorrected}, rule.name)
	return isGPU && float64(n) >= grossFactor*max(warnLimit, float64(usual))
}

func (c Counters) increases() rdma.Counters {
	out := rdma.Counters{}
	for _, d := range c.Before.Changed(c.After) {
		out[d.Name] = d.Add
	}
	return out
}

// linksText names the links on which a counter is not zero, the worst first: " on link 14". It is "" for other devices.
func linksText(reading rdma.Counters, counter string) string {
	names := slices.DeleteFunc(slices.Collect(maps.Keys(reading)), func(name string) bool {
		return reading[name] == 0 || !strings.HasSuffix(name, " "+counter)
	})
	if len(names) == 0 {
		return ""
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(cmp.Compare(reading[b], reading[a]), cmp.Compare(a, b)) })
	worst := strings.TrimSuffix(names[0], " "+counter)
	if len(names) == 1 {
		return " on " + worst
	}
	return fmt.Sprintf(" on %d links, most on %s", len(names), worst)
}

// withoutLink returns the name of a counter without its link.
func withoutLink(name string) string { return name[strings.LastIndexByte(name, ' ')+1:] }

func sumLinks(reading rdma.Counters) rdma.Counters {
	sums := rdma.Counters{}
	for name, n := range reading {
		sums[withoutLink(name)] += n
	}
	return sums
}

func (c Counters) rules() []counterRule {
	if c.ID == "" {
		return counterRules
	}
	return deviceCounterRules
}

func (c Counters) finding() record.Finding {
	id := cmp.Or(c.ID, findingid.RDMACounters)
	if c.OnlyTCP {
		id = findingid.EthernetCounters
	}
	return record.Finding{ID: id, Node: c.Node, Subject: c.Subject, Device: c.Device, Verdict: record.Pass}
}

// judge returns a finding for each counter that rose, and one about the device unless it would only say that none did.
func (c Counters) judge(peers peerCounts) []record.Finding {
	f := c.finding()
	f.Want = "no increase in error counters"
	if len(c.Before) == 0 {
		f.Verdict, f.Got = record.Unknown, "no counters are reported (they need performance management)"
		if c.ID == findingid.PCIeAER {
			f.Got, f.Want = "no error counters: AER is disabled, or this is a virtual machine", ""
		}
		return []record.Finding{f}
	}
	var rose []record.Finding
	if c.After == nil {
		f = c.judgeSingleReading(f, peers)
	} else {
		rose = c.judgeIncreases(peers)
		f.Got, f.Evidence = "no error counter increased"+c.intervalText()+c.oldCountsText(), c.nonzeroEvidence(c.After)
		if len(rose) > 0 && c.ID != "" {
			f.Got = "no error counter increased abnormally" + c.intervalText()
		}
	}
	f = c.unknownIfBlind(f)
	isProblem := func(v record.Verdict) bool { return v == record.Fail || v == record.Warn }
	c.judgeLifetimes(&f, peers)
	if !isProblem(f.Verdict) && (isProblem(record.Worst(rose)) || c.ID == findingid.GPUMemory) { // GPUMemory reports on the rest
		return rose
	}
	return append([]record.Finding{f}, rose...)
}

func (c Counters) judgeIncreases(peers peerCounts) (out []record.Finding) {
	changed := c.Before.Changed(c.After)
	for _, rule := range c.rules() {
		f, add, saturated := c.finding(), uint64(0), false
		for _, d := range changed {
			if withoutLink(d.Name) == rule.name {
				add, saturated = add+d.Add, d.Saturated
				f.Evidence = append(f.Evidence, c.evidence(strings.TrimPrefix(d.Name, driverPrefix),
					fmt.Sprintf("%d → %d", c.Before[d.Name], c.After[d.Name])))
			}
		}
		f.Subject += " " + rule.name
		switch {
		case saturated:
			f.Verdict, f.Got = record.Unknown, "saturated at its maximum, so new errors are not counted"
			f.Remedy = "clear it (" + c.clearCommand() + ") and measure again"
			if rule.verdict == record.Pass {
				f.Verdict = record.NA
			}
		case add > 0:
			c.judgeIncrease(&f, rule, add, peers)
		default:
			continue
		}
		out = append(out, f)
	}
	return out
}

// clearCommand returns the command that clears a port's counters. Without an address, it would clear the first local port.
func (c Counters) clearCommand() string { return "perfquery -R " + cmp.Or(c.Address, "LID PORT") }

// LocalAddress returns the Address of a port of the node itself.
func LocalAddress(device, port string) string {
	return "-C " + textfmt.ShellQuote(device) + " -P " + port
}

func (c Counters) judgeIncrease(f *record.Finding, rule counterRule, add uint64, peers peerCounts) {
	f.Verdict, f.Want, f.Remedy = rule.verdict, "+0", rule.remedy
	f.Got = fmt.Sprintf("+%d%s%s: %s", add, linksText(c.increases(), rule.name), c.intervalText(), rule.meaning)
	usual, compared := usualCount(peers[rule.name].increases, add)
	switch t := c.tolerance(rule.name); {
	case rule.verdict == record.Pass:
		f.Got += " (" + rule.remedy + ")"
	case float64(add) <= t.count && t.verdict == record.Pass:
		f.Verdict, f.Got = record.Pass, f.Got+" (within "+t.source+")"
	case float64(add) <= t.count:
		f.Verdict = t.verdict
	case t.verdict == record.Pass && compared && c.isGross(rule, add, t.count, usual):
		f.Verdict, f.Want = record.Fail, fmt.Sprintf("at most +%.0f (%s)", math.Floor(t.count), t.source)
		f.Got += fmt.Sprintf(" (%d times the limit or more, against +%d on the node's other GPUs)", grossFactor, usual)
	case t.count >= 1:
		f.Got += fmt.Sprintf(" (more than %.0f: %s)", math.Floor(t.count), t.source)
		if t.verdict == record.Pass {
			f.Want = fmt.Sprintf("at most +%.0f", math.Floor(t.count))
		}
	case c.Ethernet && rule.roce != "":
		f.Verdict = rule.roce
	case c.SharedLoad && !rule.isOwn:
		f.Verdict = record.Warn
	}
	if f.Verdict == record.Pass {
		f.Want, f.Remedy = "", ""
	}
}

// unknownIfBlind turns a pass into unknown if no known counter would have shown an error.
func (c Counters) unknownIfBlind(f record.Finding) record.Finding {
	if f.Verdict == record.Pass && c.ID == "" && !c.showsErrors() {
		f.Verdict, f.Got = record.Unknown, "busbw knows none of this adapter's counters as an error counter"
		f.Remedy = "read all of its counters twice under load, and compare them with the vendor's documentation"
	}
	return f
}

func (c Counters) intervalText() string {
	if c.Interval <= 0 {
		return ""
	}
	return fmt.Sprintf(" in %s", c.Interval.Round(time.Second/10))
}

// oldCountsText returns a remark if an error counter was already nonzero at the first reading.
func (c Counters) oldCountsText() string {
	old := sumLinks(c.Before)
	if slices.ContainsFunc(c.rules(), func(r counterRule) bool { return r.verdict != record.Pass && old[r.name] > 0 }) {
		return "; older counts include reboots and are ignored"
	}
	return ""
}

// nonzeroEvidence returns the nonzero counters as evidence.
func (c Counters) nonzeroEvidence(from rdma.Counters) (out []record.Evidence) {
	for _, name := range slices.Sorted(maps.Keys(from)) {
		if from[name] > 0 && slices.ContainsFunc(c.rules(), func(r counterRule) bool { return r.name == withoutLink(name) }) {
			out = append(out, c.evidence(strings.TrimPrefix(name, driverPrefix), from[name]))
		}
	}
	return out
}

func (c Counters) judgeSingleReading(f record.Finding, peers peerCounts) record.Finding {
	f.Evidence, f.Got = c.nonzeroEvidence(c.Before), "no errors since the last reset"
	var history, full []string
	counts := sumLinks(c.Before)
	for _, s := range c.rules() {
		v := counts[s.name]
		if rdma.Saturated(s.name, v) {
			full = append(full, s.name)
		}
		_, compared := usualCount(peers[s.name].lifetimes, v)
		switch {
		case v == 0 || s.verdict == record.Pass:
		case c.tolerance(s.name).verdict == record.Pass && (compared || v < s.margin()):
			f.Got = "only corrected errors since the last reset, as healthy devices have"
		default:
			history = append(history, s.name)
		}
	}
	if len(history) > 0 {
		f.Verdict = record.Unknown
		f.Got = "nonzero since the last reset (reboots count too): " + joinNames(history)
		f.Remedy = "read the counters twice under load; only an increase indicates a fault"
	}
	if c.Before["port_xmit_wait"] > 0 && !slices.Contains(full, "port_xmit_wait") {
		f.Got += "; port_xmit_wait shows congestion, not errors"
	}
	if slices.ContainsFunc(full, func(n string) bool { return slices.Contains(history, n) }) {
		f.Verdict = record.Warn
	}
	if len(full) > 0 {
		f.Got += "; saturated: " + joinNames(full)
		f.Remedy = "clear the counters (" + c.clearCommand() + ") and read them twice under load"
	}
	return f
}

// Thresholds for a flapping link; both are busbw's own. A reboot takes all links of a node down equally often, and
// no node is rebooted four times a day for long.
const (
	minFlaps        = 5
	minFlapInterval = 6 * time.Hour
)

// judgeLifetimes changes the finding about a device if counts of its first reading are abnormal. The worst one decides.
func (c Counters) judgeLifetimes(f *record.Finding, peers peerCounts) {
	counts := sumLinks(c.Before)
	var worst record.Finding
	for _, rule := range c.rules() {
		if counts[rule.name] == 0 || !rule.isOwn || rule.name == eccUncorrected { // GPUMemory fails that
			continue
		}
		if g := c.judgeLifetime(rule, counts[rule.name], peers); worst.Verdict == "" || g.Verdict == record.Fail {
			worst = g
		}
		if worst.Verdict == record.Fail {
			break
		}
	}
	if worst.Verdict != "" {
		f.Verdict, f.Got, f.Want, f.Remedy, f.Evidence = worst.Verdict, worst.Got, worst.Want, worst.Remedy, c.nonzeroEvidence(c.Before)
	}
}

// judgeLifetime judges a count of the first reading. The finding has no verdict if the count is normal.
func (c Counters) judgeLifetime(rule counterRule, n uint64, peers peerCounts) (f record.Finding) {
	others := "the node's other devices"
	usual, compared := usualCount(peers[rule.name].lifetimes, n)
	if !compared {
		others = "its other links"
		usual, compared = c.usualOnOtherLinks(rule.name)
	}
	limit := 2*usual + rule.margin()
	what := fmt.Sprintf("%s (%s is %d%s)", rule.meaning, strings.TrimPrefix(rule.name, driverPrefix), n, linksText(c.Before, rule.name))
	isLinkDown := slices.Contains(linkDowns, rule.name)
	if isLinkDown {
		what = fmt.Sprintf("the link went down %d times", n)
	}
	isReplay := rule.name == "replay" || slices.Contains(nvlinkCRCErrors, rule.name) // its cause; healthy H100 have old ones
	f.Verdict, f.Remedy = record.Warn, "if it rises under load (busbw accept, or check --watch during a job), "+rule.remedy
	f.Got, f.Want = fmt.Sprintf("%s, against %d on %s", what, usual, others), fmt.Sprintf("fewer than %d", limit)
	switch {
	case rule.name == aerFatal: // not history: the device was reset since the node booted
		f.Verdict, f.Got, f.Want = record.Fail, fmt.Sprintf("%d fatal PCIe errors since boot", n), "none"
		f.Remedy = withReboot(rule.remedy, "the count")
	case isLinkDown && n >= minFlaps && c.Cleared > 0 && c.Cleared/time.Duration(min(n, 1<<20)) < minFlapInterval:
		f.Got = fmt.Sprintf("%s in the %.1f h since the counters were cleared", what, c.Cleared.Hours())
		f.Want = fmt.Sprintf("fewer than %d, or at least %.0f h apart (reboots count too)", minFlaps, minFlapInterval.Hours())
	case n < limit && rule.margin() == minFlaps && c.isGross(rule, n, minFlaps, 0): // no restart of a switch explains so many
		f.Want = fmt.Sprintf("fewer than %d, also if the other GPUs have as many (busbw's own limit)", grossFactor*minFlaps)
	case !compared || n < limit:
		return record.Finding{}
	case isLinkDown:
		f.Got += ", so reboots are not the cause"
	case !isReplay && c.isGross(rule, n, float64(rule.margin()), usual):
		f.Verdict, f.Remedy = record.Fail, withReboot(rule.remedy, "the count")
		f.Want += fmt.Sprintf("; %d or more fail (busbw's own limit)", grossFactor*max(rule.margin(), usual))
	}
	return f
}

// usualOnOtherLinks returns what a GPU's links but the worst count together, going by their median. It stands in for other GPUs.
func (c Counters) usualOnOtherLinks(counter string) (sum uint64, ok bool) {
	var counts []uint64
	for name, n := range c.Before {
		if withoutLink(name) == counter {
			counts = append(counts, n)
		}
	}
	slices.Sort(counts)
	median, ok := usualCount(counts, slices.Max(counts))
	return median * uint64(len(counts)-1), ok
}

// AllLinks is the number of an NVLink whose counters are the sums over a GPU.
const AllLinks = -1

// GPUCounters returns a reading of the error counters of GPUs: those of NVLink, PCIe and memory.
func GPUCounters(gpus []record.GPU, from Origin, node string) (out []Counters) {
	for _, g := range gpus {
		add := func(id string, reading rdma.Counters, gbps float64) {
			if f := gpuFinding(id, node, g); len(reading) > 0 {
				out = append(out, Counters{Origin: from, ID: id, Node: node, Subject: f.Subject, Device: f.Device,
					Before: reading, Gbps: gbps})
			}
		}
		links, pcieGbps := rdma.Counters{}, 0.0
		for _, l := range g.NVLinks {
			for kind, n := range l.Errors {
				if l.Link != AllLinks {
					kind = fmt.Sprintf("link %d %s", l.Link, kind)
				}
				links[kind] = n
			}
		}
		if g.PCIeGenMax != nil && g.PCIeWidthMax != nil {
			pcieGbps = hardware.PCIeSpeed(*g.PCIeGenMax) * float64(*g.PCIeWidthMax)
		}
		add(findingid.GPUNVLinkErrors, links, 0)
		add(findingid.GPUPCIeReplays, reported(map[string]*uint64{pcieReplays: g.PCIeReplays}), pcieGbps)
		add(findingid.GPUMemory, reported(map[string]*uint64{eccCorrected: g.ECCCorrected, eccUncorrected: g.ECCUncorrected}), 0)
	}
	return out
}

// AERCounters returns a reading of the kernel's Advanced Error Reporting counters. It omits bridges without any.
func AERCounters(devices []PCI) (out []Counters) {
	for _, d := range devices {
		reading := reported(map[string]*uint64{aerFatal: d.Fatal, aerNonFatal: d.NonFatal, aerCorrected: d.Correctable})
		if len(reading) > 0 || d.Kind == NIC || d.Kind == GPU {
			out = append(out, Counters{Origin: d.Origin, ID: findingid.PCIeAER, Node: d.Node, Subject: d.Subject(), Device: d.Device(),
				Kind: d.Kind, Before: reading, Gbps: d.MaxSpeed * float64(d.MaxWidth)})
		}
	}
	return out
}

// reported returns the counters that have a value.
func reported(counters map[string]*uint64) rdma.Counters {
	out := rdma.Counters{}
	for name, n := range counters {
		if n != nil {
			out[name] = *n
		}
	}
	return out
}
