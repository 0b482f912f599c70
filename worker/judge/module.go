package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

// Module describes a port and its cable, as mlxlink reports them.
type Module struct {
	Origin
	Node, Subject     string
	State, Phys       string
	Layer             string   // "InfiniBand", "Ethernet"
	Speed             string   // "NDR"
	Gbps              float64  // 0 if unknown
	Enabled, Cable    []string // speeds that are enabled on the port, and that the cable supports
	Width             string   // "4x"
	Technology        string   // "Copper cable, passive, unequalized"
	Opcode            string   // status opcode; "0" means no issue
	Advice            string   // mlxlink's recommendation
	Temperature       *float64 // °C
	Gauges            []Gauge
	LossOfSignal      []int    // per lane
	EffectiveBER, BER *float64 // bit error rates after and before error correction
	SymbolBER         *float64
	Counters          rdma.Counters // since the last reset
	Cleared           time.Duration // time since the last reset; 0 if unknown
}

// parseSpeed returns the Gb/s of a speed of InfiniBand or Ethernet, or 0: "NDR", "400G_4X", "100G", "25GbE".
func parseSpeed(name string) float64 {
	if g := hardware.LaneOf(name).PortGbps(); g > 0 {
		return g
	}
	n, _, ok := strings.Cut(name, "G")
	g, err := strconv.ParseFloat(n, 64)
	if !ok || err != nil || !(g > 0 && g < 1e5) {
		return 0
	}
	return g
}

func fastestSpeed(names []string) (best string, gbps float64) {
	for _, n := range names {
		if g := parseSpeed(n); g > gbps {
			best, gbps = n, g
		}
	}
	return best, gbps
}

// Thresholds for bit error rates. InfiniBand requires less than 1e-12 after error correction; vendors test cables
// to 1e-15.
const (
	failBER = 1e-12
	warnBER = 1e-15
)

const maxModuleC = 75 // °C

const moduleRemedy = "clean and reseat the module, then replace the cable or module, then try another remote port"

func (m Module) isUp() bool {
	return strings.EqualFold(m.State, "Active") || m.State == "" && strings.EqualFold(m.Phys, "LinkUp")
}

func (m Module) isDisabled() bool {
	return !m.isUp() && strings.Contains(strings.ToLower(m.State+m.Phys), "disable")
}

func (m Module) isUnplugged() bool { return strings.Contains(m.Advice, "unplugged") }

// judgeModule judges the link and module of one port. Passive copper has no electronics, so its temperature, power
// and loss-of-signal flags are ignored.
func judgeModule(m Module) []record.Finding {
	f := record.Finding{ID: findingid.RDMAModule, Node: m.Node, Subject: m.Subject, Verdict: record.Pass}
	f.Got = strings.TrimSpace(strings.Join(nonEmpty(m.State, m.Phys, m.Speed, m.Width), ", "))
	f.Evidence = append(f.Evidence, m.evidence("State, Physical state, Speed, Width", f.Got))
	passive := strings.Contains(strings.ToLower(m.Technology), "passive") || strings.Contains(strings.ToLower(m.Technology), "copper")
	if m.Technology != "" {
		f.Evidence = append(f.Evidence, m.evidence("Cable Technology", m.Technology))
	}
	flag := func(v record.Verdict, why, remedy string) { addProblem(&f, v, why, remedy) }
	up := m.isUp()
	if m.State == "" && m.Phys == "" {
		f.Got = "module or link readings only, no link state"
	}
	m.judgeOpcode(&f)
	switch {
	case m.State == "" && m.Phys == "" && m.Measured():
		f.Evidence[0] = m.evidence("State", "not reported")
	case m.State == "" && m.Phys == "":
		f.Verdict, f.Got = record.Unknown, "the link state is not reported"
		return []record.Finding{f}
	case m.isDisabled() && m.isUnplugged():
		flag(record.Warn, "no cable is plugged in", "plug in a cable if the port should be in use")
	case m.isDisabled():
		flag(record.Warn, "no cable or module, or disabled by an administrator",
			"if the port should be in use, check that its cable or module is seated, then enable it")
	case !up && strings.EqualFold(m.Phys, "LinkUp"):
		flag(record.Fail, "the physical link is up but the port is not active", "check the subnet manager; the cable is not the cause")
	case !up:
		flag(record.Fail, "the link is not up", "check that the cable or module is seated, and check the remote port")
	}
	if up {
		m.judgeSpeed(&f)
	}
	m.judgeErrorRates(&f)
	if !passive {
		m.judgeElectronics(&f)
	}
	return []record.Finding{f}
}

// judgeOpcode judges the port's own diagnosis.
func (m Module) judgeOpcode(f *record.Finding) {
	hasOpcode := m.Opcode != "" && m.Opcode != "0"
	if m.isDisabled() || !hasOpcode && !strings.Contains(m.Advice, "Bad signal") {
		return
	}
	v := record.Warn
	if hasOpcode && !m.isUp() {
		v = record.Fail
	}
	f.Evidence = append(f.Evidence, m.evidence("Status Opcode", m.Opcode+" "+m.Advice))
	remedy := cmp.Or(m.Advice, moduleRemedy)
	if strings.TrimSuffix(remedy, ".") == "Bad signal integrity" { // not a remedy
		remedy = moduleRemedy
	}
	addProblem(f, v, "the port reports: "+cmp.Or(m.Advice, "opcode "+m.Opcode), remedy)
}

// judgeSpeed judges the speed and width of a link that is up.
func (m Module) judgeSpeed(f *record.Finding) {
	both := m.Enabled
	if len(m.Cable) > 0 && len(m.Enabled) > 0 {
		both = sliceutil.Filter(m.Enabled, func(s string) bool { return slices.Contains(m.Cable, s) })
	}
	if best, g := fastestSpeed(both); g > 0 && m.Gbps > 0 && m.Gbps < g*0.99 && !isSplitCable(m, g) {
		f.Want = best
		v := record.Fail
		if m.Layer == naming.Ethernet { // Ethernet switches are often slower than NICs and cables
			v = record.Warn
		}
		who := "both the port and the cable support"
		if len(m.Cable) == 0 {
			who = "the port supports"
		}
		addProblem(f, v, fmt.Sprintf("slower than %s, which %s", best, who),
			moduleRemedy+"; also compare the speeds enabled at the remote port")
	}
	if strings.EqualFold(m.Width, "1x") && m.Layer != naming.Ethernet { // 10G, 25G and other Ethernet links have one lane by design
		addProblem(f, record.Fail, "only one lane is active", moduleRemedy)
	}
}

// judgeErrorRates judges the bit error rates.
func (m Module) judgeErrorRates(f *record.Finding) {
	for _, b := range []struct {
		name string
		v    *float64
	}{{"effective BER", m.EffectiveBER}, {"symbol BER", m.SymbolBER}} {
		if b.v == nil {
			continue
		}
		f.Evidence = append(f.Evidence, m.evidence(b.name, fmt.Sprintf("%.0e", *b.v)))
		switch {
		case *b.v > failBER:
			addProblem(f, record.Fail, fmt.Sprintf("%s %s is above %.0e (InfiniBand specification)", b.name,
				formatBER(*b.v, failBER), failBER), moduleRemedy)
		case *b.v > warnBER:
			addProblem(f, record.Warn, fmt.Sprintf("%s %s is above %.0e (the vendors' limit for cables)", b.name,
				formatBER(*b.v, warnBER), warnBER), moduleRemedy)
		}
	}
}

// judgeElectronics judges the gauges, temperature and signal of a module that is not known to be passive.
func (m Module) judgeElectronics(f *record.Finding) {
	m.judgeGauges(f)
	if m.Temperature != nil && *m.Temperature > maxModuleC {
		addProblem(f, record.Warn, fmt.Sprintf("the module is at %s °C (the usual limit is 70–75 °C)", formatNumber(*m.Temperature)),
			"check the airflow at this cage")
	}
	if m.Technology == "" { // it may be copper
		return
	}
	var lost []string
	for i, l := range m.LossOfSignal {
		if l != 0 {
			lost = append(lost, fmt.Sprint(i+1))
		}
	}
	if lost != nil {
		v := record.Warn
		if !m.isUp() {
			v = record.Fail
		}
		addProblem(f, v, "loss of signal on lane "+joinNames(lost), moduleRemedy)
	}
}

// isSplitCable reports whether the port runs two lanes at half of the four-lane rate g.
func isSplitCable(m Module, g float64) bool {
	return strings.EqualFold(m.Width, "2x") && m.Gbps >= g/2*0.99
}

// Modules judges each link by itself and against the ports that have the same speeds enabled. gbps is the expected
// rate, or 0 if unknown.
func Modules(all []Module, gbps float64) []record.Finding {
	ports := make([]Port, len(all))
	members := make([]portUsage, len(all))
	hasActive, lanes := map[string]bool{}, map[string]int{} // nodes with a working port; two-lane ports by typeKey
	for i, m := range all {
		ports[i] = m.port()
		members[i] = portUsage{m.Node, m.Layer, ports[i].typeKey(), m.isUp() || strings.EqualFold(m.Phys, "LinkUp")}
		hasActive[m.Node] = hasActive[m.Node] || m.isUp()
		if ports[i].Width == 2 {
			lanes[ports[i].typeKey()]++
		}
	}
	unused, rates := countUnused(members), PortRates(ports, gbps)
	var out []record.Finding
	var counters []Counters
	for i, m := range all {
		f, r := judgeModule(m)[0], rates[i]
		switch {
		case m.isDisabled() && !m.isUnplugged() && hasActive[m.Node] && m.Layer != naming.Ethernet:
			f.Verdict, f.Remedy = record.NA, ""
			f.Got += ": not in use"
		case m.State+m.Phys == "":
		case !m.isUp():
			downgradeUnused(&f, unused[i])
		case ports[i].Width == 1 && m.Layer != naming.Ethernet: // reported by judgeModule
		case r.Verdict == record.Fail && f.Verdict != record.Fail, r.Verdict == record.Warn && f.Want == "":
			f.Want = r.Want
			addProblem(&f, r.Verdict, r.Got+" is below the expected rate", r.Remedy)
		case ports[i].hasUnexplainedHalfWidth(lanes[ports[i].typeKey()], gbps):
			f.Want = "4x"
			addProblem(&f, record.Warn, twoLanesText, "check the lane count of the NIC and cable models; if it is 4, "+moduleRemedy)
		}
		out = append(out, f)
		if len(m.Counters) > 0 {
			counters = append(counters, Counters{Origin: m.Origin, Node: m.Node, Subject: m.Subject,
				Ethernet: m.Layer == naming.Ethernet, Before: m.Counters, Cleared: m.Cleared})
		}
	}
	for i, f := range ErrorCounters(counters) { // one finding per port, as there is no second reading
		if n := counters[i].Before["link_downed"]; n < minFlaps && counters[i].Before["link_error_recovery"] == 0 {
			f.Verdict, f.Want, f.Remedy = record.Pass, "", ""
			f.Got = fmt.Sprintf("the link went down %d times since the counters were cleared (reboots count too)", n)
		}
		out = append(out, f)
	}
	return out
}

// port converts m for PortRates. The fastest enabled speed takes the place of the board id, and so groups the ports.
func (m Module) port() Port {
	p := Port{Origin: m.Origin, Node: m.Node, Device: m.Subject, Layer: m.Layer, Gbps: m.Gbps}
	p.Board, _ = fastestSpeed(m.Enabled)
	if m.isUp() {
		p.State = stateActive
	}
	fmt.Sscanf(m.Width, "%d", &p.Width)
	return p
}

const twoLanesText = "2 of 4 lanes, which is normal only for HDR100 and NDR200 NICs and split cables"

// hasUnexplainedHalfWidth reports whether an InfiniBand port runs on two lanes, with neither an expected rate nor a
// second such port to suggest that this is intended. same counts the two-lane ports of its type.
func (p Port) hasUnexplainedHalfWidth(same int, gbps float64) bool {
	return p.isActive() && p.isInfiniBand() && p.Width == 2 && same < 2 && gbps == 0
}

// HalfWidth adds a warning to found, the findings of PortRates, for each port that runs at half width. It is for saved
// output, where no measurement can show whether the port is slow.
func HalfWidth(ports []Port, found []record.Finding) {
	same := map[string]int{}
	for _, p := range ports {
		if p.Width == 2 {
			same[p.typeKey()]++
		}
	}
	for i, p := range ports {
		if found[i].Verdict == record.Pass && p.hasUnexplainedHalfWidth(same[p.typeKey()], 0) {
			found[i].Verdict, found[i].Want, found[i].Remedy = record.Warn, "4 lanes",
				"check the lane count of the NIC and cable models, or specify the expected rate (--rate)"
			found[i].Got += ": " + twoLanesText
		}
	}
}

// Gauge is a sensor reading of a module, with the module's own limits.
type Gauge struct {
	Name      string // "Rx Power Current [dBm]"
	Lanes     []float64
	Low, High float64
}

// Measured reports whether m has readings that can be judged without the link state.
func (m Module) Measured() bool { return m.Gauges != nil || m.EffectiveBER != nil }

// judgeGauges warns about readings outside their limits. Lanes that a narrow link does not use may be dark.
func (m Module) judgeGauges(f *record.Finding) {
	for _, s := range m.Gauges {
		var beyond []string
		for i, v := range s.Lanes {
			if text := formatNumber(v); v < s.Low || v > s.High {
				if len(s.Lanes) > 1 {
					text += fmt.Sprint(" on lane ", i+1)
				}
				beyond = append(beyond, text)
			}
		}
		if used := m.port().Width; beyond == nil || m.isDisabled() || used > 0 && len(s.Lanes)-len(beyond) >= used {
			continue
		}
		remedy := moduleRemedy
		if strings.HasPrefix(s.Name, "Temperature") {
			if s.Lanes[0] > maxModuleC { // reported by judgeModule
				continue
			}
			remedy = "check the airflow at this cage"
		}
		addProblem(f, record.Warn, fmt.Sprintf("%s is %s, outside the module's limits of %s to %s", s.Name,
			joinNames(beyond), formatNumber(s.Low), formatNumber(s.High)), remedy)
	}
}

// Sensor is a temperature sensor of a NIC or of one of its modules.
type Sensor struct {
	Origin
	Subject   string // "NIC 0000:3b:00.0 Module0"
	Device    record.Device
	C         float64
	CriticalC float64 // 0 if unknown
}

// nearCriticalC is the distance from a critical temperature at which a sensor warns, in °C.
const nearCriticalC = 5

// Temperatures judges each sensor against its own critical temperature. A sensor without one is not judged.
func Temperatures(ss []Sensor, node string) (out []record.Finding) {
	for _, s := range ss {
		f := record.Finding{ID: findingid.NICTemperature, Node: node, Subject: s.Subject, Device: s.Device, Verdict: record.Pass,
			Got: formatNumber(s.C) + " °C", Evidence: []record.Evidence{s.evidence("", formatNumber(s.C)+" °C")}}
		const remedy = "check the airflow and the module (active cables and optics run hot); above its limit the NIC shuts the module down"
		switch {
		case s.CriticalC <= 0:
			f.Verdict, f.Got = record.NA, f.Got+"; no limit is reported"
		case s.C >= s.CriticalC:
			f.Verdict, f.Want, f.Remedy = record.Fail, "below "+formatNumber(s.CriticalC)+" °C (its critical temperature)", remedy
		case s.C >= s.CriticalC-nearCriticalC:
			f.Verdict, f.Remedy = record.Warn, remedy
			f.Want = fmt.Sprintf("at least %d °C below %s °C (its critical temperature)", nearCriticalC, formatNumber(s.CriticalC))
		default:
			f.Want = "below " + formatNumber(s.CriticalC) + " °C (its critical temperature)"
		}
		out = append(out, f)
	}
	return out
}
