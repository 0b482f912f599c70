package logs

import (
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	columnGap  = lazyregexp.New(`\t+|\s*\|\s*| {2,}`)
	unitColumn = lazyregexp.New(`(?i)^(?:algbw|busbw|bandwidth|bw|speed|rate)?[ _(]*(GB|Gb|GiB|MB|MiB)(?:/s|ps` +
		`|it/s|yte/s|it/sec|/sec|)\)?$`)
	bandwidthColumn  = lazyregexp.New(`(?i)^(?:avg[ _]?)?busbw$|^(?:busbw|algbw|bw)[ _(]*(GB|Gb|MB)`)
	validationColumn = lazyregexp.New(`(?i)^(?:validation|#?wrong|check|data|errors|out of bounds)$`)
	nameColumn       = lazyregexp.New(`(?i)^(?:run|trial|name|id|#|case)$`)
	remarkColumn     = lazyregexp.New(`(?i)^(?:dmesg|note|notes|remark|comment|log|xid)$`)
	trialLine        = lazyregexp.New(`^\s*((?:[A-Za-z][\w.]*=\S*\s+)+)(\d+(?:\.\d+)?)\s*(GB/s|Gb/s|MB/s|Gbps|Gbit/s)\s*$`)
	portRate         = lazyregexp.New(`(?i)\b(?:(\d{1,2}) ?[x×] ?)?(\d{2,3}) ?G(?:b/s|bps)?\b`)
	oneRail          = lazyregexp.New(`(?i)\b(?:1|one|single) (?:rail|port|NIC|QSFP|cable|link|\d+G)\b`)
	plainNumber      = lazyregexp.New(`^\d+(?:\.\d+)?$`)
)

// bandwidthWords is a fast filter: every table header contains one of these words.
var bandwidthWords = []string{"usbw", "USBW", "usBw", "BW", "bw", "GB", "Gb", "MB", "andwidth", "peed", "ate"}

// hasSettingWord is a fast filter: every name that isSetting accepts contains one of these words.
var hasSettingWord = lazyregexp.AnyWord("ccl", "ucx_", "mtu", "driver", "firmware", "kernel", "ofed", "hca")

// CheckTrials checks handwritten records of settings and the bandwidth that each gave: a table with a header, or
// lines like "name=value … 98 Gb/s".
func CheckTrials(s section.Section) (out []record.Finding) {
	var header []string
	var table, loose []judge.Trial
	lineRate := 0.0
	for _, l := range s.Lines {
		if w, ok := parseLineRate(l); ok {
			lineRate = w
		}
		if m := trialLine.FindStringSubmatch(l); m != nil && len(loose) < section.MaxItems {
			t := judge.Trial{Settings: map[string]string{}, Line: section.Shorten(l)}
			for f := range strings.FieldsSeq(m[1]) {
				k, v, _ := strings.Cut(f, "=")
				t.Settings[k] = v
			}
			t.GBps = parseGBps(m[2], m[3])
			if t.GBps > 0 {
				loose = append(loose, t)
			}
			continue
		}
		if strings.TrimSpace(l) == "" {
			out = append(out, judge.Trials(table, "table", s.Node)...)
			header, table = nil, nil
		}
		if header == nil && (!hasSettingWord(l) || !section.ContainsAny(l, bandwidthWords)) {
			continue
		}
		cells := splitCells(l)
		if isTrialHeader(cells) {
			out = append(out, judge.Trials(table, "table", s.Node)...)
			header, table = cells, nil
			continue
		}
		if header == nil || len(cells) != len(header) || len(table) == section.MaxItems {
			continue
		}
		if t, ok := parseTrial(header, cells, lineRate); ok {
			t.Line = section.Shorten(l)
			table = append(table, t)
		}
	}
	out = append(out, judge.Trials(table, "table", s.Node)...)
	if len(loose) > 1 {
		out = append(out, judge.Trials(loose, "lines", s.Node)...)
	}
	return out
}

// splitCells splits a line at wide gaps, tabs or bars, or at single spaces if that yields fewer than three cells.
func splitCells(l string) []string {
	l = strings.Trim(strings.TrimSpace(strings.TrimLeft(l, "#")), "|")
	cells := columnGap.Split(strings.TrimSpace(l), -1)
	if len(cells) < 3 {
		cells = strings.Fields(l)
	}
	return cells
}

// isTrialHeader reports whether cells name at least one setting and exactly one bandwidth.
func isTrialHeader(cells []string) bool {
	settings, bandwidths := 0, 0
	for _, c := range cells {
		switch {
		case plainNumber.MatchString(c):
			return false
		case isBandwidth(c):
			bandwidths++
		case isSetting(c):
			settings++
		}
	}
	return settings > 0 && bandwidths == 1 && len(cells) <= 32
}

func isBandwidth(c string) bool { return bandwidthColumn.MatchString(c) || unitColumn.MatchString(c) }

// isSetting reports whether c names a variable of NCCL, RCCL or UCX, or something else that is commonly varied.
func isSetting(c string) bool {
	return strings.HasPrefix(c, "NCCL_") || strings.HasPrefix(c, "UCX_") || strings.HasPrefix(c, "RCCL_") ||
		slices.Contains([]string{"mtu", "MTU", "nccl_build", "nccl", "nccl_version", "driver", "firmware", "kernel", "ofed",
			"OFED", "hca", "HCA"}, c)
}

func parseTrial(header, cells []string, lineRate float64) (judge.Trial, bool) {
	t := judge.Trial{Settings: map[string]string{}, LineRate: lineRate}
	for i, h := range header {
		c := strings.TrimSpace(cells[i])
		switch {
		case isBandwidth(h):
			unit := "GB/s"
			if m := unitColumn.FindStringSubmatch(h); m != nil && m[1] != "" {
				unit = m[1] + "/s"
			} else if m := bandwidthColumn.FindStringSubmatch(h); m != nil && m[1] != "" {
				unit = m[1] + "/s"
			}
			if !plainNumber.MatchString(c) {
				return t, false
			}
			t.GBps = parseGBps(c, unit)
		case validationColumn.MatchString(h):
			if f := strings.Fields(c); len(f) > 0 && (strings.EqualFold(f[0], "failed") || strings.EqualFold(f[0], "wrong") ||
				strings.EqualFold(f[0], "bad") || plainNumber.MatchString(f[0]) && strings.Trim(f[0], "0.") != "") {
				t.Wrong = c
			}
		case nameColumn.MatchString(h):
			t.Name = c
		case remarkColumn.MatchString(h):
		default:
			if strings.HasPrefix(c, "(unset") || c == "-" || c == "unset" || c == "default" {
				c = ""
			}
			t.Settings[h] = c
		}
	}
	return t, t.GBps > 0
}

// parseGBps converts a bandwidth to GB/s. It returns 0 if v is not a plausible one.
func parseGBps(v, unit string) float64 {
	x, err := strconv.ParseFloat(v, 64)
	if err != nil || !(x > 0) || x > 1e6 {
		return 0
	}
	switch {
	case strings.HasPrefix(unit, "Gb"), strings.HasPrefix(unit, "Gbit"):
		return x / 8
	case strings.HasPrefix(unit, "MB"), strings.HasPrefix(unit, "MiB"):
		return x / 1000
	}
	return x
}

// parseLineRate returns the line rate in GB/s from a comment about a test on one port: "8 x 400G RoCE, 2 ranks
// on 1 rail" or "one QSFP 200G DAC".
func parseLineRate(l string) (float64, bool) {
	if !strings.HasPrefix(strings.TrimSpace(l), "#") {
		return 0, false
	}
	m := portRate.FindStringSubmatch(l)
	if m == nil {
		return 0, false
	}
	if !oneRail.MatchString(l) {
		return 0, true // another measurement, with an unknown number of ports
	}
	g, err := strconv.ParseFloat(m[2], 64)
	if err != nil || !hardware.IsPortRate(g) {
		return 0, false
	}
	return g / 8, true
}
