package ibdiag

import (
	"iter"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// AllPorts is the port of the row in which ibqueryerrors sums the counters of a switch.
const AllPorts = "ALL"

// PortErrors is one row of ibqueryerrors.
type PortErrors struct {
	Description string            // of the device; "" in an excerpt without headers
	GUID        string            // as printed
	Port        string            // a number, or AllPorts
	Counters    map[string]uint64 // by the tool's names: "PortRcvErrors"
}

// ErrorReport is the output of one run of ibqueryerrors. It omits counters that do not exceed their threshold, which
// is 0 by default, and ports without such a counter.
type ErrorReport struct {
	Ports    []PortErrors
	DataOnly bool // with --counters, which prints no error counters

	// The rest is from the summary, and zero if that is missing.
	HasSummary                   bool
	DevicesChecked, PortsChecked int
	FailedQueries                int
	Thresholds                   map[string]uint64
	Suppressed                   []string // counters that are never printed
}

var (
	// Errors for 0xb8ce… "leaf1"
	errorsHeader = lazyregexp.New(`^(Errors|Data Counters) for (?:0x[0-9a-fA-F]+ )?"([^"]*)"`)
	// GUID 0xb8ce… port 7: [SymbolErrorCounter == 12] [PortXmitWait == 2846 (2.779K)]
	errorsRow     = lazyregexp.New(`GUID\s+(0x[0-9a-fA-F]+)\s+port\s+(\w+):`)
	errorsCounter = lazyregexp.New(`\[(\w+) ==? (\d+)`)
	// ## Summary: 148 nodes checked, 1 bad nodes found
	// ##          1409 ports checked, 1 ports have errors beyond threshold
	// ##          2 PMA query failures
	// ## Thresholds: [SymbolErrorCounter = 10]
	// ## Suppressed: PortXmitWait
	errorsSummary = lazyregexp.New(`^##\s*(?:(?:Summary:\s*)?(\d{1,9}) (nodes checked|ports checked|PMA query failures)` +
		`|(Thresholds|Suppressed):((?:\s*\[\w+ = \d+\])*|(?:\s+[A-Z][a-zA-Z]*[A-Z\d]\w+)*)\s*$)`)
)

// IsErrorSummary reports whether a line belongs to the summary of ibqueryerrors. Such lines look like Markdown headings.
func IsErrorSummary(line string) bool {
	return strings.HasPrefix(line, "##") && errorsSummary.MatchString(line)
}

// maxCounters limits the counters of one row. A port has about 30.
const maxCounters = 64

// ParseErrors returns the runs of ibqueryerrors in lines, in order, and ignores all other text. A run ends with its
// summary or, if that was cut off, where a port repeats.
func ParseErrors(lines iter.Seq[string]) []ErrorReport {
	var p errorParser
	for line := range lines {
		if p.rows >= maxLinks {
			break
		}
		line = strings.TrimSpace(strings.TrimLeft(line, "> "))
		if m := errorsHeader.FindStringSubmatch(line); m != nil {
			p.description, p.dataOnly = strings.TrimSpace(m[2]), m[1] != "Errors"
		} else if m := errorsRow.FindStringSubmatch(line); m != nil {
			p.addRow(PortErrors{Description: p.description, GUID: m[1], Port: m[2], Counters: parseCounters(line)})
		} else if m := errorsSummary.FindStringSubmatch(line); m != nil {
			p.addSummary(m)
		}
	}
	return p.reports
}

type errorParser struct {
	reports     []ErrorReport
	rows        int             // including summaries
	open        map[string]bool // the ports of the last report; nil if it takes no more
	description string          // from the last header
	dataOnly    bool            // likewise
}

func (p *errorParser) addRow(row PortErrors) {
	key := row.GUID + " " + row.Port
	if p.open == nil || p.open[key] {
		p.reports = append(p.reports, ErrorReport{DataOnly: p.dataOnly})
		p.open = map[string]bool{}
	}
	p.open[key] = true
	p.rows++
	last := &p.reports[len(p.reports)-1]
	last.Ports = append(last.Ports, row)
}

// addSummary adds the groups of errorsSummary.
func (p *errorParser) addSummary(m []string) {
	field := m[2] + m[3]
	if field == "nodes checked" && p.open == nil { // a run without rows
		p.reports = append(p.reports, ErrorReport{})
		p.rows++
	}
	p.open, p.description, p.dataOnly = nil, "", false
	if len(p.reports) == 0 {
		return
	}
	last := &p.reports[len(p.reports)-1]
	n, _ := strconv.Atoi(m[1]) // at most nine digits
	switch field {
	case "nodes checked":
		last.DevicesChecked, last.HasSummary = n, true
	case "ports checked":
		last.PortsChecked = n
	case "PMA query failures":
		last.FailedQueries = n
	case "Thresholds":
		last.Thresholds = parseCounters(m[4])
	case "Suppressed":
		last.Suppressed = strings.Fields(m[4])
	}
}

func parseCounters(text string) map[string]uint64 {
	counters := map[string]uint64{}
	for _, m := range errorsCounter.FindAllStringSubmatch(text, maxCounters) {
		if n, err := strconv.ParseUint(m[2], 10, 64); err == nil {
			counters[m[1]] = n
		}
	}
	return counters
}
