package ib

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/rdma"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	mlxlinkField  = lazyregexp.New(`^\s*([A-Z][\w ()\[\]/.-]{2,50}?)\s+:\s?(.*)$`)
	mlxlinkHeader = lazyregexp.New(`^\s*(Operational Info|Supported Info|Troubleshooting Info|Module Info` +
		`|Physical Counters and BER Info)\s*$`)
	parenthesized  = lazyregexp.New(`\(([^)]*)\)`)
	signedNumber   = lazyregexp.New(`-?\d+(?:\.\d+)?(?:[eE][-+]?\d+)?`)
	mlxlinkCommand = lazyregexp.New(`m(?:lx|st)link\b.*?-d\s+(\S+)`)
	deviceTitle    = lazyregexp.New(`^[\s=#*\[-]*(?:(?i:device|hca|checking):? +)?(mlx\d_\w+|/dev/mst/[\w.]+)[\s=#*\]:-]*$`)
	valueWithRange = lazyregexp.New(`^([-\d., ]+)\[(\S+?)\.\.(\S+)\]`)
	mlxlinkPCIe    = lazyregexp.New(`Link (Speed|Width) Active \(Enabled\)\s*:\s*([\d.]+)[GX][^(]*\(([\d.]+)[GX]`)
	ethSpeed       = lazyregexp.New(`(\d+(?:\.\d+)?)\s*G`)
)

// moduleCounters maps mlxlink's counter names to those of the kernel.
var moduleCounters = map[string]string{"link down counter": "link_downed", "link error recovery counter": "link_error_recovery"}

// ParseMlxlink parses the output of mlxlink, with one module per port.
func ParseMlxlink(s section.Section) []judge.Module {
	var out []judge.Module
	var m *judge.Module
	subject, n, unnamed := s.Device, 0, 0
	flush := func() {
		if m != nil && (m.State != "" && m.Phys != "" || m.State+m.Phys != "" && n >= 3 || m.Measured()) {
			if m.Subject == "" {
				m.Subject = "port"
				unnamed++
				if unnamed > 1 {
					m.Subject = fmt.Sprintf("port of output %d", unnamed)
				}
			}
			out = append(out, *m)
		}
		m, n = nil, 0
	}
	above := "" // the last nonempty line
	for _, l := range splitColumns(s.Lines) {
		if c := mlxlinkCommand.FindStringSubmatch(l); c != nil {
			flush()
			subject = c[1]
		}
		if h := mlxlinkHeader.FindStringSubmatch(l); h != nil && h[1] == "Operational Info" {
			flush()
			if t := deviceTitle.FindStringSubmatch(above); t != nil { // printed by a shell loop over devices
				subject = t[1]
			}
		}
		if l != "" {
			above = l
		}
		if mlxlinkHeader.MatchString(l) && m == nil {
			m = &judge.Module{Origin: "mlxlink", Node: s.Node, Subject: subject}
		}
		k := mlxlinkField.FindStringSubmatch(l)
		if k == nil {
			continue
		}
		key, v := k[1], strings.TrimSpace(k[2])
		if m != nil && key == "State" && m.State != "" { // the next port, or another program: nvidia-smi -q has one per GPU
			flush()
		}
		if m == nil && (key == "State" || key == "Physical state" || strings.Contains(key, "Power Current")) {
			m = &judge.Module{Origin: "mlxlink", Node: s.Node, Subject: subject}
		}
		if m != nil && setModuleField(m, key, v) {
			n++
		}
	}
	flush()
	return out
}

// setModuleField stores one field of mlxlink and reports whether it is a known one.
func setModuleField(m *judge.Module, key, v string) bool {
	// Per-lane values look like "0,0,0,0 [0..0]".
	plain, _, _ := strings.Cut(v, "[")
	num := func() *float64 {
		f, err := strconv.ParseFloat(signedNumber.FindString(plain), 64)
		if err != nil {
			return nil
		}
		return &f
	}
	words := func() []string {
		if b := parenthesized.FindStringSubmatch(v); b != nil {
			return strings.FieldsFunc(b[1], func(r rune) bool { return r == ',' || r == ' ' })
		}
		return nil
	}
	name := strings.ToLower(key)
	if r := valueWithRange.FindStringSubmatch(v); r != nil && len(m.Gauges) < 16 {
		if limits := parseLanes(r[2] + " " + r[3]); len(limits) == 2 && limits[0] < limits[1] { // passive copper has [0..0]
			m.Gauges = append(m.Gauges, judge.Gauge{Name: key, Lanes: parseLanes(r[1]), Low: limits[0], High: limits[1]})
		}
	}
	switch {
	case name == "state":
		m.State = v
	case name == "physical state":
		m.Phys = v
	case name == "speed":
		m.Speed = v
		if i := strings.LastIndexByte(v, '-'); i >= 0 {
			v = v[i+1:]
		}
		m.Gbps = hardware.LaneOf(strings.TrimSpace(v)).PortGbps()
		if m.Gbps > 0 {
			m.Layer = naming.InfiniBand
		} else if e := ethSpeed.FindStringSubmatch(v); e != nil {
			m.Gbps, m.Layer = section.Float(e[1]), naming.Ethernet
		}
	case name == "width":
		m.Width = v
		if w, err := strconv.Atoi(strings.TrimSuffix(strings.ToLower(v), "x")); err == nil && m.Layer == naming.InfiniBand &&
			w > 0 && w < 4 {
			m.Gbps = m.Gbps * float64(w) / 4
		}
	case strings.HasPrefix(name, "enabled link speed"):
		m.Enabled = words()
		if m.Layer == "" && len(m.Enabled) > 0 { // a port that is down has no speed
			m.Layer = naming.Ethernet
			if hardware.LaneOf(m.Enabled[0]).Gbps > 0 {
				m.Layer = naming.InfiniBand
			}
		}
	case strings.HasPrefix(name, "supported cable speed"):
		m.Cable = words()
	case name == "status opcode":
		m.Opcode = v
	case name == "recommendation":
		m.Advice = v
	case strings.HasPrefix(name, "temperature"):
		m.Temperature = num()
	case strings.HasPrefix(name, "cable technology"), strings.HasPrefix(name, "cable type") && m.Technology == "":
		m.Technology = v
	case strings.HasPrefix(name, "rx los"):
		for f := range strings.SplitSeq(plain, ",") {
			if x, err := strconv.Atoi(strings.TrimSpace(f)); err == nil && len(m.LossOfSignal) < 16 {
				m.LossOfSignal = append(m.LossOfSignal, x)
			}
		}
	case moduleCounters[name] != "":
		if n, err := strconv.ParseUint(v, 10, 64); err == nil {
			if m.Counters == nil {
				m.Counters = rdma.Counters{}
			}
			m.Counters[moduleCounters[name]] = n
		}
	case strings.HasPrefix(name, "time since last clear"):
		if t := num(); t != nil && *t > 0 && *t < 1e8 {
			m.Cleared = time.Duration(*t * float64(time.Minute))
		}
	case strings.HasPrefix(name, "effective physical ber"):
		m.EffectiveBER = num()
	case strings.HasPrefix(name, "symbol ber"):
		m.SymbolBER = num()
	case strings.HasPrefix(name, "raw physical ber"):
		m.BER = num()
	default:
		return false
	}
	return true
}

// judgedByRate matches the counters of mlxlink from which its bit error rates follow.
var judgedByRate = lazyregexp.New(`^(?:symbol|effective physical|raw physical) errors`)

// CheckMlxlinkCounters reports the error counters of mlxlink that have no rule, such as those of the PCIe link.
func CheckMlxlinkCounters(s section.Section) []record.Finding {
	largest, inCounters, hasRates := rdma.Counters{}, false, s.Mentions("Physical BER", "Symbol BER")
	for _, l := range s.Lines {
		m := mlxlinkField.FindStringSubmatch(l)
		if m == nil {
			if strings.Trim(l, " \t-") != "" {
				inCounters = strings.Contains(l, "Counters")
			}
			continue
		}
		name := strings.ToLower(m[1])
		isJudged := moduleCounters[name] != "" || judgedByRate.MatchString(name) && hasRates
		if n, err := strconv.ParseUint(strings.TrimSpace(m[2]), 10, 64); err == nil && inCounters && !isJudged {
			largest[m[1]] = max(largest[m[1]], n)
		}
	}
	return judge.Counters{Origin: "mlxlink", Node: s.Node, Subject: "port", Before: largest}.Unread()
}

// parseLanes returns the numbers in a per-lane value.
func parseLanes(v string) (out []float64) {
	for _, m := range signedNumber.FindAllStringSubmatch(v, 16) {
		if f, err := strconv.ParseFloat(m[0], 64); err == nil {
			out = append(out, f)
		}
	}
	return out
}

// CheckMlxlinkPCIe checks the output of mlxlink --port_type PCIE.
func CheckMlxlinkPCIe(s section.Section) (out []record.Finding) {
	d := judge.PCI{Origin: "mlxlink", Node: s.Node, Kind: judge.NIC}
	for _, l := range s.Lines {
		if c := mlxlinkCommand.FindStringSubmatch(l); c != nil {
			d.Addr = c[1]
		}
		switch m := mlxlinkPCIe.FindStringSubmatch(l); {
		case m == nil:
		case m[1] == "Speed":
			d.Speed, d.MaxSpeed = section.Float(m[2]), section.Float(m[3])
		default:
			d.Width, d.MaxWidth = section.Int(m[2]), section.Int(m[3])
			out = append(out, judge.PCIeLinks([]judge.PCI{d})...)
		}
	}
	return out
}

// ExpandMlxlinkJSON replaces the output of mlxlink --json with the equivalent text.
func ExpandMlxlinkJSON(text string) string {
	const port, slot = "Operational Info", "PCIe Operational (Enabled) Info"
	if !section.ContainsAny(text, []string{port + `"`, slot + `"`}) {
		return text
	}
	return section.ReplaceJSON(text, "{", func(d *json.Decoder, out *strings.Builder) bool {
		var doc struct {
			Result struct {
				Output map[string]map[string]any `json:"output"`
			} `json:"result"`
		}
		if err := d.Decode(&doc); err != nil || doc.Result.Output[port] == nil && doc.Result.Output[slot] == nil {
			return false
		}
		heads := []string{port, slot, "Supported Info", "Troubleshooting Info", "Module Info", "Physical Counters and BER Info"}
		for _, head := range heads {
			fields := doc.Result.Output[head]
			if fields == nil {
				continue
			}
			fmt.Fprintf(out, "\n%s\n", head)
			for _, k := range slices.Sorted(maps.Keys(fields)) { // Width depends on Speed, which sorts first
				fmt.Fprintf(out, "%s : %s\n", k, mlxlinkValue(fields[k]))
			}
		}
		return true
	})
}

// mlxlinkValue formats a JSON value as mlxlink prints it: lanes separated by commas, and the names of a mask in
// parentheses.
func mlxlinkValue(v any) string {
	switch v := v.(type) {
	case []any:
		return strings.Join(sliceutil.Map(v, mlxlinkValue), ",")
	case map[string]any:
		if list, ok := v["values"]; ok {
			if mask, ok := v["mask"]; ok {
				return fmt.Sprintf("%v (%s)", mask, mlxlinkValue(list))
			}
			return mlxlinkValue(list)
		}
	}
	return fmt.Sprint(v)
}
