package judge

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/rdma"
	"busbw/reports/findingid"
	"busbw/reports/record"
)

// Counters holds two readings of a port's counters. If After is nil, only saturation can be detected.
type Counters struct {
	Origin
	Node, Subject string
	Ethernet      bool
	Before, After rdma.Counters
	Interval      time.Duration // time between the readings; 0 if unknown
	Cleared       time.Duration // time from the last reset to the first reading; 0 if unknown
	Gbps          float64       // port rate; 0 if unknown
}

// CounterDeltas judges the counters that changed between two readings. Absolute values are not judged, because they
// include everything since the last reset, even reboots.
func CounterDeltas(c Counters) []record.Finding {
	f := record.Finding{ID: findingid.RDMACounters, Node: c.Node, Subject: c.Subject, Verdict: record.Pass,
		Want: "no increase in error counters"}
	if len(c.Before) == 0 {
		f.Verdict, f.Got = record.Unknown, "no counters are reported (they need performance management)"
		return []record.Finding{f}
	}
	if c.After == nil {
		return []record.Finding{c.unknownIfBlind(c.judgeSingleReading(f))}
	}
	var out []record.Finding
	for _, d := range c.Before.Changed(c.After) {
		i := slices.IndexFunc(counterRules, func(s counterRule) bool { return s.name == d.Name })
		if i < 0 {
			continue
		}
		s := counterRules[i]
		g := record.Finding{ID: findingid.RDMACounters, Node: c.Node, Subject: c.Subject + " " + d.Name, Verdict: s.verdict, Want: "+0"}
		if c.Ethernet && s.roce != "" {
			g.Verdict = s.roce
		}
		g.Got = fmt.Sprintf("+%d%s: %s", d.Add, c.intervalText(), s.meaning)
		bits := c.Gbps * 1e9 * c.Interval.Seconds()
		if d.Name == "symbol_error" && bits > 0 && d.Add >= 10 && float64(d.Add)/bits > failBER {
			g.Verdict = record.Fail
			g.Got += fmt.Sprintf(" (bit error rate %s; the InfiniBand specification allows %.0e)",
				formatBER(float64(d.Add)/bits, failBER), failBER)
		}
		g.Remedy = s.remedy
		if g.Verdict == record.Pass {
			g.Got, g.Want, g.Remedy = g.Got+" ("+s.remedy+")", "", ""
		}
		if d.Saturated {
			g.Verdict, g.Got, g.Want = record.Unknown, "saturated at its maximum, so new errors are not counted", ""
			if s.verdict == record.Pass {
				g.Verdict = record.NA
			}
			g.Remedy = "clear it (perfquery -R) and measure again"
		}
		g.Evidence = []record.Evidence{c.evidence(strings.TrimPrefix(d.Name, "hw_counters/"),
			fmt.Sprintf("%d → %d", c.Before[d.Name], c.After[d.Name]))}
		out = append(out, g)
	}
	if worstVerdict(out) != record.Fail && worstVerdict(out) != record.Warn {
		f.Got = "no error counter increased" + c.intervalText() + c.oldCountsText()
		f.Evidence = c.nonzeroEvidence(c.After)
		out = append([]record.Finding{c.unknownIfBlind(f)}, out...)
	}
	return out
}

// unknownIfBlind turns a pass into unknown if no known counter would have shown an error.
func (c Counters) unknownIfBlind(f record.Finding) record.Finding {
	if f.Verdict == record.Pass && !c.showsErrors() {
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
	for _, s := range counterRules {
		if s.verdict != record.Pass && c.Before[s.name] > 0 {
			return "; older counts include reboots and are ignored"
		}
	}
	return ""
}

// nonzeroEvidence returns the nonzero counters as evidence.
func (c Counters) nonzeroEvidence(from rdma.Counters) []record.Evidence {
	var out []record.Evidence
	for _, s := range counterRules {
		if v := from[s.name]; v > 0 {
			out = append(out, c.evidence(strings.TrimPrefix(s.name, "hw_counters/"), v))
		}
	}
	return out
}

func (c Counters) judgeSingleReading(f record.Finding) record.Finding {
	f.Evidence = c.nonzeroEvidence(c.Before)
	var history, full []string
	for _, s := range counterRules {
		v := c.Before[s.name]
		if rdma.Saturated(s.name, v) {
			full = append(full, s.name)
		}
		if v > 0 && s.verdict != record.Pass {
			history = append(history, s.name)
		}
	}
	switch {
	case len(history) > 0:
		f.Verdict = record.Unknown
		f.Got = "nonzero since the last reset (reboots count too): " + joinNames(history)
		f.Remedy = "read the counters twice under load; only an increase indicates a fault"
	default:
		f.Got = "no errors since the last reset"
	}
	if c.Before["port_xmit_wait"] > 0 && !slices.Contains(full, "port_xmit_wait") {
		f.Got += "; port_xmit_wait shows congestion, not errors"
	}
	if slices.ContainsFunc(full, func(n string) bool { return slices.Contains(history, n) }) {
		f.Verdict = record.Warn
	}
	if len(full) > 0 {
		f.Got += "; saturated: " + joinNames(full)
		f.Remedy = "clear the counters (perfquery -R) and read them twice under load"
	}
	return f
}

// Thresholds for a flapping link; both are busbw's own. A reboot takes all links of a node down equally often, and
// no node is rebooted four times a day for long.
const (
	minFlaps        = 5
	minFlapInterval = 6 * time.Hour
)

// PortCounters judges the counters of several ports. A single reading shows only history, with one exception: the
// number of link-down events can be compared with the node's other ports and with the time since the counters were
// cleared.
func PortCounters(all []Counters) []record.Finding {
	downs := map[string][]uint64{} // by node, sorted
	for _, c := range all {
		if n, counter := c.linkDowns(); counter != "" {
			downs[c.Node] = append(downs[c.Node], n)
		}
	}
	for _, d := range downs {
		slices.Sort(d)
	}
	var out []record.Finding
	for _, c := range all {
		fs := CounterDeltas(c)
		if n, name := c.linkDowns(); c.After == nil && n >= minFlaps {
			c.checkFlapping(&fs[0], n, name, downs[c.Node])
		}
		out = append(out, fs...)
	}
	return out
}

// linkDowns returns how often the link went down and the name of that counter, or "" if there is none.
func (c Counters) linkDowns() (n uint64, name string) {
	for _, name := range []string{"link_downed", "link_down_events_phy"} {
		if n, ok := c.Before[name]; ok {
			return n, name
		}
	}
	return 0, ""
}

func (c Counters) checkFlapping(f *record.Finding, n uint64, name string, ports []uint64) {
	median := ports[(len(ports)-1)/2]
	why := ""
	switch {
	case c.Cleared > 0 && c.Cleared/time.Duration(min(n, 1<<20)) < minFlapInterval:
		why = fmt.Sprintf("%d times in the %.1f h since the counters were cleared", n, c.Cleared.Hours())
		f.Want = fmt.Sprintf("fewer than %d, or at least %.0f h apart (reboots count too)", minFlaps, minFlapInterval.Hours())
	case len(ports) > 2 && n >= 2*median+minFlaps:
		why = fmt.Sprintf("%d times, against at most %d on most ports of the node, so reboots are not the cause", n, median)
		f.Want = fmt.Sprintf("fewer than %d", 2*median+minFlaps)
	default:
		return
	}
	f.Verdict, f.Got = record.Warn, "the link went down "+why
	f.Remedy = cableRemedy + "; to confirm, read the counters twice under load"
	if !slices.ContainsFunc(f.Evidence, func(e record.Evidence) bool { return strings.Contains(e.From, name) }) {
		f.Evidence = append(f.Evidence, c.evidence(name, n))
	}
}
