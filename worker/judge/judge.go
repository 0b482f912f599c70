// Package judge holds the rules that turn facts about a machine into findings: RDMA ports, cables, PCIe, GPUs and
// host settings.
//
// The rules are pure functions. They apply equally to facts from a live node (package check) and from saved output
// of other programs (package capture). A missing fact yields the verdict unknown, never pass.
package judge

import (
	"fmt"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Origin is where facts were read: a directory ("/sys/class/infiniband/mlx5_0/ports/1") or a program ("ibstat").
type Origin string

// evidence returns the evidence for one field that was read from o.
func (o Origin) evidence(field string, value any) record.Evidence {
	from := string(o)
	switch {
	case from == "":
		from = field
	case strings.HasPrefix(from, "/") && field != "":
		from += "/" + field
	case field != "":
		from += " " + field
	}
	return record.Evidence{From: from, Value: fmt.Sprint(value)}
}

// joinNames joins at most eight names and counts the rest.
func joinNames(names []string) string { return textfmt.List(names, 8) }

// formatNumber formats v without trailing zeros: 25.781, 400, 2.5.
func formatNumber(v float64) string {
	return strings.TrimSuffix(strings.TrimRight(fmt.Sprintf("%.3f", v), "0"), ".")
}

// addProblem appends a problem to a finding. The worst problem sets the verdict and the remedy.
func addProblem(f *record.Finding, v record.Verdict, why, remedy string) {
	if v == record.Fail && f.Verdict != record.Fail || v == record.Warn && f.Verdict == record.Pass {
		f.Verdict, f.Remedy = v, remedy
	}
	f.Got += "; " + why
}

// warnByDesign makes f the warning about a limit by design, and adds what that costs.
func warnByDesign(f *record.Finding, cost, remedy string) {
	f.Verdict, f.State, f.Remedy = record.Warn, record.ByDesign, remedy
	f.Got += ": " + cost
}

func nonEmpty(ss ...string) []string {
	return sliceutil.Filter(ss, func(s string) bool { return s != "" })
}

// formatBER formats a bit error rate with as many digits as it takes to differ from limit.
func formatBER(ber, limit float64) string {
	for digits := 0; ; digits++ {
		text := strconv.FormatFloat(ber, 'e', digits, 64)
		if ber == limit || text != strconv.FormatFloat(limit, 'e', digits, 64) {
			return text
		}
	}
}

func onOff(on bool) string {
	if on {
		return "on"
	}
	return "off"
}
