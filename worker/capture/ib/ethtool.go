package ib

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	ethtoolHeader  = lazyregexp.New(`^Settings for ([\w.@-]{1,32}):`)
	ethtoolMode    = lazyregexp.New(`\b(\d{2,7})base[\w-]*/(?:Full|Half)`)
	ethtoolField   = lazyregexp.New(`^\s*([A-Z][\w -]{1,40}):\s*(.*)$`)
	ethtoolRate    = lazyregexp.New(`^(\d{1,8})Mb/s`)
	ethtoolReason  = lazyregexp.New(`^no\s*\(([^)]{1,80})\)`)
	ethtoolCommand = lazyregexp.New(`\bethtool\s+(?:--?[\w-]+\s+)*([\w.@-]{1,32})\s*$`)
)

// minDataGbps is the lowest rate of a data port. Slower ports are for management: any speed is acceptable, and many
// are not connected.
const minDataGbps = 25

// ParseEthtool parses the output of ethtool IFACE. It returns the data ports that have a link, for comparison with
// each other, and findings for the other ports.
func ParseEthtool(s section.Section) (up []judge.Module, out []record.Finding) {
	var m *judge.Module
	half, link := false, ""
	modes, supported := []float64(nil), false
	flush := func() {
		if m == nil {
			return
		}
		best := 0.0
		for _, g := range modes {
			best = max(best, g)
		}
		why := ethtoolReason.FindStringSubmatch(link)
		f := record.Finding{ID: findingid.RDMAPortState, Node: s.Node, Subject: m.Subject,
			Evidence: []record.Evidence{{From: "ethtool Link detected", Value: link}}}
		switch {
		case strings.HasPrefix(link, "yes") && best < minDataGbps && m.Gbps < minDataGbps:
			f.Verdict, f.Got = record.Pass, fmt.Sprintf("link at %g Gb/s (management port)", m.Gbps)
		case strings.HasPrefix(link, "yes"):
			m.State, m.Phys = "Active", "LinkUp"
			slices.Sort(modes)
			for _, g := range slices.Compact(modes) {
				m.Enabled = append(m.Enabled, fmt.Sprintf("%gG", g))
			}
			m.Speed = fmt.Sprintf("%gG", m.Gbps)
			if m.Gbps == 0 {
				m.Speed = "unknown speed"
			}
			up, f.Verdict = append(up, *m), ""
		case strings.HasPrefix(link, "no") && best < minDataGbps:
			f.Verdict, f.Got = record.NA, "no link (unconnected management port)"
		case strings.HasPrefix(link, "no"):
			f.Verdict, f.Got, f.Want = record.Warn, fmt.Sprintf("no link on a %g Gb/s port", best), "a link"
			f.Remedy = "if the port should be in use, run ip link set " + textfmt.ShellQuote(m.Subject) +
				" up, then check the cable, the module and the switch port"
			if why != nil {
				f.Got += ": " + why[1]
			}
		default:
			f.Verdict, f.Got = record.Unknown, "the output does not show the link state"
		}
		if half {
			f.Verdict, f.Got, f.Want, f.Remedy = record.Fail, "half duplex: the two ends cannot send at the same time",
				"full duplex", "enable autonegotiation at both ends, or set both to the same speed and duplex"
		}
		if f.Verdict != "" {
			out = append(out, f)
		}
		m, half, link, modes, supported = nil, false, "", nil, false
	}
	for _, l := range s.Lines {
		if h := ethtoolHeader.FindStringSubmatch(l); h != nil {
			flush()
			if len(up)+len(out) < 4096 {
				m = &judge.Module{Origin: "ethtool", Node: s.Node, Subject: h[1], Layer: naming.Ethernet}
			}
			continue
		}
		if m == nil {
			continue
		}
		f := ethtoolField.FindStringSubmatch(l)
		if f != nil {
			supported = f[1] == "Supported link modes"
		}
		if supported {
			for _, x := range ethtoolMode.FindAllStringSubmatch(l, 64) {
				if len(modes) < 256 {
					modes = append(modes, section.Float(x[1])/1000)
				}
			}
		}
		if f == nil {
			continue
		}
		switch f[1] {
		case "Speed":
			if r := ethtoolRate.FindStringSubmatch(f[2]); r != nil {
				m.Gbps = section.Float(r[1]) / 1000
			}
		case "Duplex":
			half = strings.HasPrefix(f[2], "Half")
		case "Port":
			if strings.Contains(f[2], "Copper") {
				m.Technology = "passive copper"
			}
		case "Link detected":
			link = strings.TrimSpace(f[2])
		}
	}
	flush()
	return up, out
}

var (
	transceiverField = lazyregexp.New(`^\s*([A-Z][\w (),/.-]{1,50}?)\s*:\s(.*)$`)
	opticalPower     = lazyregexp.New(`(-?\d+(?:\.\d+)?|-inf) dBm`)
	opticalLane      = lazyregexp.New(`\(Chan(?:nel)? (\d{1,2})\)`)
	celsius          = lazyregexp.New(`^(-?\d+(?:\.\d+)?) degrees C`)
)

// noLightDBm is the received power below which a lane counts as dark. Modules measure down to about -40 dBm and
// work down to about -12 dBm.
const noLightDBm = -30

// transceiver is a module as described by ethtool -m.
type transceiver struct {
	subject, product string
	copper           bool
	temperature, hot *float64 // °C; hot is the module's alarm threshold
	darkLanes        []string // dark lanes
	powers           []float64
	alarms           []string
}

// CheckTransceivers checks the output of ethtool -m.
func CheckTransceivers(s section.Section) (out []record.Finding) {
	var o *transceiver
	subject, n := "", 0
	flush := func() {
		if o != nil {
			out = append(out, o.judge(s.Node))
		}
		o = nil
	}
	for _, l := range s.Lines {
		if c := ethtoolCommand.FindStringSubmatch(l); c != nil {
			flush()
			subject = c[1]
			continue
		}
		m := transceiverField.FindStringSubmatch(l)
		if m == nil {
			continue
		}
		if m[1] == "Identifier" && strings.HasPrefix(m[2], "0x") && n < 4096 {
			flush()
			n++
			o = &transceiver{subject: cmp.Or(subject, "module")}
			if subject == "" && n > 1 {
				o.subject = fmt.Sprintf("module of output %d", n)
			}
		}
		if o != nil {
			o.setField(m[1], strings.TrimSpace(m[2]))
		}
	}
	flush()
	return out
}

func (o *transceiver) setField(name, v string) {
	lane := ""
	if m := opticalLane.FindStringSubmatch(name); m != nil {
		lane = " " + m[1]
	}
	low := strings.ToLower(name)
	switch {
	case strings.HasPrefix(low, "vendor name"), strings.HasPrefix(low, "vendor pn"), strings.HasPrefix(low, "vendor sn"):
		o.product = strings.TrimSpace(o.product + " " + v)
	case strings.Contains(strings.ToLower(v), "copper") && !strings.Contains(low, "length"):
		o.copper = true
	case low == "module temperature":
		if m := celsius.FindStringSubmatch(v); m != nil {
			o.temperature = new(section.Float(m[1]))
		}
	case low == "module temperature high alarm threshold":
		if m := celsius.FindStringSubmatch(v); m != nil {
			o.hot = new(section.Float(m[1]))
		}
	case strings.HasPrefix(low, "rcvr signal avg optical power"), strings.HasPrefix(low, "receiver signal average optical power"):
		if m := opticalPower.FindStringSubmatch(v); m != nil {
			dbm := noLightDBm - 1.0
			if m[1] != "-inf" {
				fmt.Sscan(m[1], &dbm)
			}
			if dbm < noLightDBm {
				o.darkLanes = append(o.darkLanes, strings.TrimSpace(lane))
			} else {
				o.powers = append(o.powers, dbm)
			}
		}
	case v == "On" && (strings.Contains(low, " alarm") || strings.Contains(low, " warning")):
		at := strings.Index(low+"(", "(")
		o.alarms = append(o.alarms, strings.Join(strings.Fields(low[:at]), " ")+lane)
	}
}

func (o *transceiver) judge(node string) record.Finding {
	f := record.Finding{ID: findingid.RDMAModule, Node: node, Subject: o.subject, Verdict: record.Pass,
		Evidence: []record.Evidence{{From: "ethtool -m", Value: cmp.Or(o.product, "no vendor")}}}
	var got []string
	add := func(v record.Verdict, text, want, remedy string) {
		got = append(got, text)
		if v == record.Fail || f.Verdict == record.Pass {
			f.Verdict, f.Want, f.Remedy = v, want, remedy
		}
	}
	const clean = "clean or replace the fiber and its module; check the transmit power at the other end"
	switch {
	case o.copper:
		got = append(got, "copper cable: no optical readings")
	case len(o.darkLanes) > 0 && len(o.powers) == 0:
		add(record.Fail, "no light received", "light on every lane", "check the fiber, and that the port at the other end is enabled")
	case len(o.darkLanes) > 0:
		add(record.Fail, "no light received on lane "+strings.Join(o.darkLanes, ", "), "light on every lane", clean)
	}
	if len(o.alarms) > 0 && !o.copper {
		add(record.Warn, "module alarms: "+strings.Join(o.alarms[:min(len(o.alarms), 8)], ", "), "no alarm", clean)
	}
	if o.temperature != nil && *o.temperature > 0 {
		t := fmt.Sprintf("%g °C", *o.temperature)
		if o.hot != nil && *o.hot > 0 && *o.temperature >= *o.hot {
			add(record.Fail, t, fmt.Sprintf("below %g °C, the module's alarm threshold", *o.hot), "check the airflow at this cage")
		} else {
			got = append(got, t)
		}
	}
	if len(o.powers) > 0 {
		least := slices.Min(o.powers)
		got = append(got, fmt.Sprintf("lowest received power %g dBm", least))
	}
	f.Got = strings.Join(got, "; ")
	if got == nil {
		f.Verdict, f.Got = record.Unknown, "the module reports neither temperature nor optical power"
	}
	return f
}
