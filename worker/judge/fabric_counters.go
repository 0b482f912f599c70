package judge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// FabricPort identifies a port in a subnet. Port is a number, or "ALL" for the sum over a switch.
type FabricPort struct{ GUID, Port string }

// address returns the port as arguments of perfquery, for which port 255 means all.
func (p FabricPort) address() string {
	return "-G 0x" + p.GUID + " " + strings.Replace(p.Port, "ALL", "255", 1)
}

// FabricRow holds the counters of a port that exceed their thresholds.
type FabricRow struct {
	FabricPort
	Subject  string
	Counters rdma.Counters
}

// FabricReading is one run of ibqueryerrors. It has no rows for ports without errors.
type FabricReading struct {
	Node           string // where it was taken, if known
	Rows           []FabricRow
	HasSummary     bool          // it was not cut off
	Devices, Ports int           // how many were checked; 0 if unknown
	Failures       int           // queries that were not answered
	Undiscovered   int           // queries of its discovery that were not answered, if known
	Thresholds     rdma.Counters // a counter that is not shown is at most this; it has no entry for suppressed counters
	Filtered       bool          // some error counter has a threshold or is suppressed
}

const queryErrors Origin = "ibqueryerrors"

// FabricCounters judges readings of whole subnets, given in the order in which they were taken. Readings of the same
// subnet are compared, wherever they were taken.
func FabricCounters(readings []FabricReading) (out []record.Finding) {
	var subnets [][]indexedReading
	for _, r := range readings {
		next := indexReading(r)
		recent := subnets[max(0, len(subnets)-maxSubnets):]
		i := slices.IndexFunc(recent, func(series []indexedReading) bool { return continuesSeries(series, next) })
		if i < 0 {
			subnets = append(subnets, []indexedReading{next})
		} else {
			recent[i] = append(recent[i], next)
		}
	}
	var missed []record.Finding
	for i, series := range subnets {
		if len(series) == 1 {
			out = append(out, series[0].judgeAlone()...)
		} else {
			out = append(out, judgeSeries(series)...)
		}
		previous := indexedReading{}
		if i > 0 && len(series) == 1 && len(subnets[i-1]) == 1 { // without rows, a much smaller reading looks like another subnet
			if r := subnets[i-1][0]; len(r.Rows) == 0 || len(series[0].Rows) == 0 {
				previous = r
			}
		}
		for _, r := range series {
			if why := r.whyIncomplete(previous); why != "" {
				f := r.summary(record.Unknown, why)
				f.Remedy = "ibqueryerrors names the devices that do not answer on standard error; check their ports, and that no M_Key protects them"
				missed = append(missed, f)
				break
			}
			previous = r
		}
	}
	if missed != nil { // the ports that were reached do not speak for the others
		out = slices.DeleteFunc(out, func(f record.Finding) bool { return f.Verdict == record.Pass })
	}
	return append(out, missed...)
}

// whyIncomplete returns how a reading shows that it has missed ports, or "". previous may be zero.
func (r indexedReading) whyIncomplete(previous indexedReading) string {
	const adapterPorts = 2 // at most; an adapter reaches no more than one other without a switch
	switch {
	case r.HasSummary && r.Devices <= 2 && r.Ports <= adapterPorts*r.Devices:
		return "the reading reached no switch, so no switch port was examined"
	case r.Failures > 0:
		return fmt.Sprintf("failed queries: %d; those ports were not examined", r.Failures)
	case r.Undiscovered > 0:
		return fmt.Sprintf("failed queries of the discovery: %d; the ports behind them were not examined", r.Undiscovered)
	case previous.HasSummary && !r.HasSummary:
		return "the later reading is cut off before its summary, so some ports may not have been examined"
	case r.Devices < previous.Devices:
		return fmt.Sprintf("the later reading reached %d devices, and the earlier %d; the others were not examined", r.Devices, previous.Devices)
	}
	return ""
}

// maxSubnets limits the search for the subnet of a reading. Readings of single devices each count as a subnet.
const maxSubnets = 1024

type indexedReading struct {
	FabricReading
	counters map[FabricPort]rdma.Counters
	listed   map[string]bool // by GUID
}

func indexReading(r FabricReading) indexedReading {
	x := indexedReading{FabricReading: r, counters: map[FabricPort]rdma.Counters{}, listed: map[string]bool{}}
	for _, row := range r.Rows {
		x.counters[row.FabricPort] = row.Counters
		x.listed[row.GUID] = true
	}
	return x
}

// continuesSeries reports whether next is of the same subnet as the series. A common device proves that. A reading
// without errors names no device, so only its size can tell.
func continuesSeries(series []indexedReading, next indexedReading) bool {
	last := series[len(series)-1]
	if len(last.Rows) == 0 || len(next.Rows) == 0 {
		return last.hasScopeOf(next) && (last.Devices > 1 || last.Node == next.Node)
	}
	return slices.ContainsFunc(next.Rows, func(row FabricRow) bool { return last.listed[row.GUID] })
}

// hasScopeOf reports whether both readings may cover the same devices, unlike those taken with --switch and --ca.
// One device or a tenth of them may have left or joined in between (busbw's own tolerance).
func (r indexedReading) hasScopeOf(other indexedReading) bool {
	small, large := min(r.Devices, other.Devices), max(r.Devices, other.Devices)
	return !r.HasSummary || !other.HasSummary || large-small <= max(1, large/10)
}

// summary returns a finding about the whole reading.
func (r indexedReading) summary(v record.Verdict, got string) record.Finding {
	f := record.Finding{ID: findingid.RDMACounters, Node: r.Node, Subject: "fabric", Verdict: v, Got: got}
	if r.Ports > 0 {
		f.Evidence = []record.Evidence{queryErrors.evidence("ports checked", r.Ports)}
	}
	if r.Ports > 0 && v == record.Pass {
		f.Got += fmt.Sprintf(", on the %s of the %s that answered", textfmt.Count(r.Ports, "port"), textfmt.Count(r.Devices, "device"))
	}
	if r.Filtered && v == record.Pass {
		f.Got += "; suppressed counters and those within the tool's thresholds were not seen"
	}
	return f
}

// judgeAlone judges a single reading, which shows only history.
func (r indexedReading) judgeAlone() (out []record.Finding) {
	var downs []uint64
	for _, row := range r.Rows {
		if n := row.Counters["link_downed"]; n > 0 {
			downs = append(downs, n)
		}
	}
	slices.Sort(downs)
	for _, row := range r.Rows {
		found := Counters{Origin: queryErrors, Node: r.Node, Subject: row.Subject, Address: row.address(), Before: row.Counters}.judge(nil)
		f := &found[0]
		if f.Verdict == record.Unknown {
			f.Remedy = "run ibqueryerrors again after some load, and pass both outputs in that order; only an increase indicates a fault"
		}
		if n := row.Counters["link_downed"]; row.Port != "ALL" && isFlapping(n, downs, r.Ports) {
			f.Verdict = record.Warn
			f.Got = fmt.Sprintf("the link went down %d times, unlike any other link of the fabric; %s", n, f.Got)
			f.Want = "no more often than the other links of its node"
			f.Remedy = cableRemedy + "; to confirm, read the counters twice under load"
		}
		out = append(out, found...)
	}
	if len(r.Rows) == 0 {
		out = append(out, r.summary(record.Pass, "no errors since the last reset"))
	}
	return out
}

// isFlapping reports whether a link went down n times for another reason than reboots. downs are the sorted nonzero
// counts of the subnet's ports. A reboot takes all links of a node down equally often, whereas a bad cable shows on
// at most its two ends.
func isFlapping(n uint64, downs []uint64, ports int) bool {
	if n < minFlaps || ports <= 2 {
		return false
	}
	median := uint64(0)
	if i := len(downs) - 1 - ports/2; i >= 0 {
		median = downs[i]
	}
	from, _ := slices.BinarySearch(downs, n-1)
	to, _ := slices.BinarySearch(downs, n+2)
	return n >= 2*median+minFlaps && to-from <= 2
}

// portHistory is what a series of readings shows of one port.
type portHistory struct {
	Counters
	doubt   string // why the port may be missing from the earlier reading although it had errors
	bounded bool   // a value in Before is a threshold
}

// judgeSeries judges the increases between several readings of one subnet.
func judgeSeries(series []indexedReading) (out []record.Finding) {
	first, last := series[0], series[len(series)-1]
	if slices.ContainsFunc(series, func(r indexedReading) bool { return r.Node != last.Node }) {
		last.Node = ""
	}
	last.Filtered = last.Filtered || first.Filtered
	histories := map[FabricPort]*portHistory{}
	var order []*portHistory
	for i, now := range series[1:] {
		for _, row := range now.Rows {
			h := histories[row.FabricPort]
			if h == nil {
				h = &portHistory{Counters: Counters{Origin: queryErrors, Node: last.Node, Subject: row.Subject, Address: row.address()}}
				h.Before, h.After = rdma.Counters{}, rdma.Counters{}
				histories[row.FabricPort] = h
				order = append(order, h)
			}
			h.add(series[i], now, row)
		}
	}
	for _, h := range order {
		out = append(out, h.judge()...)
	}
	if cleared := clearedPorts(first, last); len(cleared) > 0 {
		f := last.summary(record.Unknown, fmt.Sprintf("the errors of %s are missing from the last reading: %s",
			textfmt.Count(len(cleared), "port"), joinNames(cleared)))
		f.Remedy = "unless the counters were cleared in between, check that these ports are up and that the earlier reading comes first"
		return append(out, f)
	}
	if v := record.Worst(out); v != record.Fail && v != record.Warn {
		out = append(out, last.summary(record.Pass, fmt.Sprintf("no error counter increased in %d readings", len(series))))
	}
	return out
}

// add records a row of the reading now, which follows was.
func (h *portHistory) add(was, now indexedReading, row FabricRow) {
	if !was.listed[row.GUID] && len(h.Before) == 0 {
		switch {
		case !was.hasScopeOf(now):
			h.Before, h.After = row.Counters, nil // the only reading of this port
			return
		case was.Failures > 0:
			h.doubt = "some queries of the earlier reading failed"
		case was.Devices > 0 && was.Devices < now.Devices:
			h.doubt = "the earlier reading had fewer devices"
		}
	}
	if h.After == nil {
		h.Before, h.After = maps.Clone(h.Before), rdma.Counters{}
	}
	for name, value := range row.Counters {
		if _, ok := h.Before[name]; !ok {
			printed, isPrinted := was.counters[row.FabricPort][name]
			threshold, isShown := was.Thresholds[name]
			if !isPrinted && !isShown {
				continue
			}
			h.Before[name] = cmp.Or(printed, min(threshold, value))
			h.bounded = h.bounded || !isPrinted && threshold > 0
		}
		h.After[name] = value
	}
}

// judge returns the findings of the port. Ports without news have none: a subnet has many thousands.
func (h *portHistory) judge() (out []record.Finding) {
	if len(h.Before) == 0 { // the earlier reading suppressed all of its counters
		return nil
	}
	for _, f := range h.Counters.judge(nil) {
		if f.Verdict == record.Pass || f.Verdict == record.NA {
			continue
		}
		if h.bounded {
			f.Evidence = append(f.Evidence, queryErrors.evidence("thresholds", "an unprinted earlier value counts as its threshold"))
		}
		if h.doubt != "" && f.Verdict != record.Unknown {
			f.Verdict = record.Warn
			f.Got += "; the count may be older, because " + h.doubt
		}
		out = append(out, f)
	}
	return out
}

// clearedPorts returns the ports with an error counter that the first reading shows and the last one does not.
func clearedPorts(first, last indexedReading) (subjects []string) {
	for _, row := range first.Rows {
		for name, value := range row.Counters {
			_, isPrinted := last.counters[row.FabricPort][name]
			threshold, isShown := last.Thresholds[name]
			if !isPrinted && isShown && value > threshold && name != "port_xmit_wait" {
				subjects = append(subjects, row.Subject)
				break
			}
		}
	}
	return subjects
}
