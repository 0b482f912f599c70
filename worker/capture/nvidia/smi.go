package nvidia

import (
	"cmp"
	"encoding/csv"
	"fmt"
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
	smiGPU      = lazyregexp.New(`^\s*GPU ([0-9A-Fa-f]{8}:[0-9A-Fa-f]{2}:[0-9A-Fa-f]{2}\.[0-7])\s*$`)
	smiAttached = lazyregexp.New(`^\s*Attached GPUs\s*: (\d+)`)
	smiLine     = lazyregexp.New(`^(\s+)([A-Za-z][\w /().-]*?)\s*(?::\s*(.*))?$`)
)

// CheckSMI checks the output of nvidia-smi: the default table, -L, -q and --query-gpu=… --format=csv.
func CheckSMI(s section.Section) []record.Finding {
	queried := ParseQuery(s.Lines)
	gpus := slices.Concat(queried, parseCSV(s.Lines))
	listed := ParseTable(s)
	out := judge.GPUFaults(slices.Concat(listed, gpus), "nvidia-smi", s.Node)
	if len(gpus) == 0 {
		return append(out, judgeListed(listed, s.Node)...)
	}
	var slots []judge.PCI
	for _, g := range gpus {
		if g.PCIeGen != nil && g.PCIeGenMax != nil {
			d := judge.PCI{Origin: "nvidia-smi", Node: s.Node, Addr: g.PCI, Name: g.Name, Kind: judge.GPU, C2C: g.C2C != nil && *g.C2C,
				Speed: hardware.PCIeSpeed(*g.PCIeGen), MaxSpeed: hardware.PCIeSpeed(*g.PCIeGenMax)}
			if g.PCIeWidth != nil && g.PCIeWidthMax != nil {
				d.Width, d.MaxWidth = *g.PCIeWidth, *g.PCIeWidthMax
			} else if g.PCIeWidth != nil {
				d.Width = *g.PCIeWidth
			} else {
				d.Width, d.MaxWidth = 16, 16
			}
			if g.UtilisationPct != nil {
				d.Busy = new(judge.IsLoaded(g))
			}
			slots = append(slots, d)
		}
	}
	if _, m := s.Grep(smiAttached); m != nil && len(queried) < section.Int(m[1]) {
		out = append(out, s.Truncated("GPUs", fmt.Sprintf("nvidia-smi -q shows %d of %s attached GPUs", len(queried), m[1])))
	} else if s.Mentions("Product Name", "Attached GPUs") || queried == nil {
		out = append(out, judge.GPUs(gpus, "", s.Node)...)
	}
	out = slices.Concat(out, judge.PCIeLinks(slots), judge.ErrorCounters(judge.GPUCounters(gpus, "nvidia-smi", s.Node)))
	health := slices.Concat(judge.GPUMemory(gpus, "nvidia-smi", s.Node), judge.SavedGPUClocks(gpus, "nvidia-smi", s.Node),
		judge.GPULoad(gpus, "nvidia-smi", s.Node))
	out = append(out, section.WithoutUnknown(health)...) // output without these lines is not a finding
	return append(out, judge.Fabric(gpus, "nvidia-smi", s.Node)...)
}

// ParseQuery parses the nested "name : value" lines of nvidia-smi -q. The path of a value consists of the less
// indented lines above it.
func ParseQuery(lines []string) []record.GPU {
	var out []record.GPU
	type level struct {
		indent int
		name   string
	}
	var above []level
	for _, l := range lines {
		if m := smiGPU.FindStringSubmatch(l); m != nil && len(out) < 256 {
			out = append(out, record.GPU{Index: len(out), Vendor: record.NVIDIA, PCI: strings.ToLower(m[1][4:])})
			above = nil
			continue
		}
		m := smiLine.FindStringSubmatch(l)
		if m == nil || len(out) == 0 {
			continue
		}
		indent := len(m[1])
		for len(above) > 0 && above[len(above)-1].indent >= indent {
			above = above[:len(above)-1]
		}
		path := ""
		for _, a := range above {
			path += a.name + "/"
		}
		if len(above) < 16 {
			above = append(above, level{indent, m[2]})
		}
		setQueryField(&out[len(out)-1], path, m[2], strings.TrimSpace(m[3]))
	}
	return out
}

// setQueryField stores one value of nvidia-smi -q. path lists the enclosing blocks, each followed by a slash.
func setQueryField(g *record.GPU, path, name, v string) {
	switch {
	case setHealth(g, name, v):
	case name == "Product Name":
		g.Name = v
	case name == "GPU C2C Mode":
		g.C2C = parseFlag(v)
	case name == "Persistence Mode":
		g.Persistence = parseFlag(v)
	case name == "Replays Since Reset":
		addCount(&g.PCIeReplays, v)
	case strings.Contains(path, "ECC Errors/Volatile/") && strings.Contains(name, "Uncorrectable"),
		strings.HasSuffix(path, "Volatile/Double Bit/") && name == "Total":
		addCount(&g.ECCUncorrected, v)
	case strings.Contains(path, "ECC Errors/Volatile/") && strings.HasSuffix(name, " Correctable"):
		addCount(&g.ECCCorrected, v)
	case strings.Contains(path, "Event Reasons/"), strings.Contains(path, "Throttle Reasons/"):
		setThrottle(g, name, v)
	case strings.HasSuffix(path, "Fabric/"):
		setFabric(g, name, v)
	default:
		setBlockField(g, path, name, v)
	}
}

// setHealth stores an error or a flag with which the driver reports a fault, and reports whether v is one.
func setHealth(g *record.GPU, name, v string) bool {
	if setFault(g, v) {
		return true
	}
	switch name + ": " + v {
	case "Reset Required: Yes":
		g.Recovery = cmp.Or(g.Recovery, record.RecoveryReset)
	case "Drain and Reset Recommended: Yes":
		g.Recovery = cmp.Or(g.Recovery, record.RecoveryDrainAndReset)
	case "SRAM Threshold Exceeded: Yes":
		g.SRAMExceeded = new(true)
	case "Channel Repair Pending: Yes", "TPC Repair Pending: Yes":
		g.RepairPending = new(true)
	case "Unrepairable Memory: Yes":
		g.Unrepairable = new(true)
	case "Bandwidth: Degraded":
		addFabricFault(g, judge.FabricDegraded)
	case "Route Recovery in progress: True":
		addFabricFault(g, judge.FabricRouteRecovery)
	case "Route Unhealthy: True":
		addFabricFault(g, judge.FabricRouteUnhealthy)
	case "Access Timeout Recovery: True":
		addFabricFault(g, judge.FabricAccessRecovery)
	case "Summary: Unhealthy":
		addFabricFault(g, judge.FabricUnhealthy)
	default:
		return name == "GPU Recovery Action" && setRecovery(g, v)
	}
	return true
}

// setFault stores the error that nvidia-smi prints in place of a value, and reports whether v is one.
func setFault(g *record.GPU, v string) bool {
	switch strings.Trim(v, "[]") {
	case "GPU is lost":
		g.Fault = record.GPULost
	case "GPU requires reset":
		g.Fault = cmp.Or(g.Fault, record.ResetRequired)
	default:
		return false
	}
	return true
}

// setRecovery stores a recovery action, and reports whether v is one. Drivers word them differently.
func setRecovery(g *record.GPU, v string) bool {
	switch action := snakeCase(v); {
	case strings.Contains(action, "reboot"):
		g.Recovery = record.RecoveryReboot
	case strings.Contains(action, "reset"):
		g.Recovery = record.RecoveryReset
	case strings.Contains(action, "drain"):
		g.Recovery = record.RecoveryDrainP2P
	case strings.Contains(action, "imex"):
		g.Recovery = record.RecoveryIMEX
	default:
		return false
	}
	return true
}

func addFabricFault(g *record.GPU, bit uint32) {
	g.Fabric = cmp.Or(g.Fabric, &record.Fabric{State: record.FabricCompleted}) // only a registered GPU has a health
	g.Fabric.HealthMask = new(bit | *cmp.Or(g.Fabric.HealthMask, new(uint32)))
}

// setBlockField stores a value that is identified by its name and its innermost block.
func setBlockField(g *record.GPU, path, name, v string) {
	block := strings.TrimSuffix(path, "/")
	block = block[strings.LastIndexByte(block, '/')+1:]
	if block == "GPU Power Readings" || block == "GPU Ceiling Power Limit" { // newer drivers; the module's limits include the CPU
		block = "Power Readings"
	}
	switch block + "/" + name {
	case "PCIe Generation/Max":
		g.PCIeGenMax = parseNumber(v)
	case "PCIe Generation/Current":
		g.PCIeGen = parseNumber(v)
	case "Link Width/Max":
		g.PCIeWidthMax = parseNumber(v)
	case "Link Width/Current":
		g.PCIeWidth = parseNumber(v)
	case "Remapped Rows/Pending":
		g.RemapPending = parseFlag(v)
	case "Remapped Rows/Uncorrectable Error":
		g.RemappedRows = parseNumber(v)
	case "ECC Mode/Current":
		g.ECC = parseFlag(v)
	case "Temperature/GPU Current Temp":
		g.TemperatureC = parseNumber(v)
	case "Max Clocks/SM":
		g.ClockMaxMHz = parseNumber(v)
	case "Clocks/SM":
		g.ClockMHz = parseNumber(v)
	case "Power Readings/Current Power Limit", "Power Readings/Enforced Power Limit":
		g.PowerLimitW = parseWatts(v)
	case "Power Readings/Default Power Limit":
		g.PowerLimitDefaultW = parseWatts(v)
	case "Power Readings/Max Power Limit":
		g.PowerLimitMaxW = parseWatts(v)
	case "MIG Mode/Current":
		g.MIG = parseFlag(v)
	case "Utilization/Gpu", "Utilization/GPU":
		g.UtilisationPct = parseNumber(v)
	}
	// The ends of these names vary between driver versions.
	switch {
	case block == "Remapped Rows" && strings.HasPrefix(name, "Remapping Failure"):
		g.RemapFailed = parseFlag(v)
	case block == "Retired Pages" && strings.HasPrefix(name, "Pending"):
		g.RetiredPending = parseFlag(v)
	}
}

func setThrottle(g *record.GPU, reason, v string) {
	active := parseFlag(v)
	if active == nil {
		return
	}
	if g.Throttle == nil {
		g.Throttle = []record.Throttle{} // empty, as opposed to unknown
	}
	if *active && reason == "Idle" { // nothing runs on the GPU (nvml.h); nvidia-smi -q -d PERFORMANCE shows no utilization
		g.UtilisationPct = cmp.Or(g.UtilisationPct, new(0))
	}
	if *active && reason != "Idle" && reason != "SW Power Cap" {
		g.Throttle = append(g.Throttle, record.Throttle(snakeCase(reason)))
	}
}

func setFabric(g *record.GPU, name, v string) {
	switch {
	case name == "State" && v == "N/A":
		g.Fabric = nil
	case name == "State":
		g.Fabric = &record.Fabric{State: record.FabricState(snakeCase(v))}
	case name != "Status" || g.Fabric == nil || v == "N/A":
	case strings.EqualFold(v, "Success"):
		g.Fabric.Status = record.FabricOK
	default:
		g.Fabric.Status = record.FabricStatus(v)
	}
}

func snakeCase(s string) string { return strings.ReplaceAll(strings.ToLower(s), " ", "_") }

// parseNumber parses "60 C" or "16x". It returns nil for anything else, such as "N/A".
func parseNumber(v string) *int {
	n, err := strconv.Atoi(strings.TrimSuffix(firstWord(v), "x"))
	if err != nil {
		return nil
	}
	return &n
}

// parseFlag parses nvidia-smi's words for true and false. It returns nil for anything else.
func parseFlag(v string) *bool {
	switch strings.ToLower(v) {
	case "yes", "enabled", "active":
		return new(true)
	case "no", "disabled", "not active":
		return new(false)
	}
	return nil
}

// addCount adds v to a counter that is nil while unknown.
func addCount(counter **uint64, v string) {
	n := parseNumber(v)
	if n == nil || *n < 0 {
		return
	}
	if *counter == nil {
		*counter = new(uint64)
	}
	**counter += uint64(*n)
}

// parseWatts parses "700.00 W". It returns nil for anything else.
func parseWatts(v string) *float64 {
	w, err := strconv.ParseFloat(firstWord(v), 64)
	if err != nil || !(w > 0) || w > 1e5 {
		return nil
	}
	return &w
}

func firstWord(s string) string {
	s, _, _ = strings.Cut(s, " ")
	return s
}

// parseCSV parses the output of nvidia-smi --query-gpu=… --format=csv.
func parseCSV(lines []string) []record.GPU {
	var head []string
	var out []record.GPU
	for _, l := range lines {
		if strings.Contains(l, "pcie.link.") || strings.Contains(l, "ecc.errors") || strings.Contains(l, "remapped_rows") ||
			strings.Contains(l, "clocks_throttle_reasons") || strings.Contains(l, "clocks_event_reasons") {
			if h := splitCSV(l); len(h) > 1 {
				head = h
				continue
			}
		}
		if head == nil || strings.Count(l, ",") < len(head)-1 || len(out) >= 256 {
			continue
		}
		row := splitCSV(l)
		if len(row) != len(head) {
			continue
		}
		g := record.GPU{Index: len(out), Vendor: record.NVIDIA}
		for i, h := range head {
			setCSVField(&g, strings.Fields(h)[0], row[i])
		}
		out = append(out, g)
	}
	return out
}

// splitCSV splits a line at its commas. It returns nil if a field is empty.
func splitCSV(l string) []string {
	r, err := csv.NewReader(strings.NewReader(l)).Read()
	if err != nil {
		return nil
	}
	for i := range r {
		r[i] = strings.TrimSpace(r[i])
		if r[i] == "" {
			return nil
		}
	}
	return r
}

func setCSVField(g *record.GPU, name, v string) {
	if setFault(g, v) {
		return
	}
	for _, group := range []string{"clocks_throttle_reasons.", "clocks_event_reasons."} { // one column per reason: "Active" or "Not Active"
		if r, ok := strings.CutPrefix(name, group); ok && strings.HasSuffix(v, "ctive") && r != "supported" {
			if g.Throttle == nil {
				g.Throttle = []record.Throttle{}
			}
			if v == "Active" {
				g.Throttle = append(g.Throttle, record.Throttle(r))
			}
			if v == "Active" && r == "gpu_idle" {
				g.UtilisationPct = cmp.Or(g.UtilisationPct, new(0))
			}
		}
	}
	n, err := strconv.Atoi(firstWord(v))
	set := func(p **int) {
		if err == nil {
			*p = &n
		}
	}
	switch name {
	case "index":
		if err == nil {
			g.Index = n
		}
	case "name", "gpu_name":
		g.Name = v
	case "pci.bus_id", "gpu_bus_id":
		if len(v) > 12 {
			g.PCI = strings.ToLower(v[len(v)-12:])
		}
	case "pcie.link.gen.current", "pcie.link.gen.gpucurrent":
		set(&g.PCIeGen)
	case "pcie.link.gen.max", "pcie.link.gen.gpumax":
		set(&g.PCIeGenMax)
	case "pcie.link.width.current":
		set(&g.PCIeWidth)
	case "pcie.link.width.max":
		set(&g.PCIeWidthMax)
	case "utilization.gpu":
		set(&g.UtilisationPct)
	case "remapped_rows.uncorrectable":
		set(&g.RemappedRows)
	case "remapped_rows.pending":
		b := v == "1" || strings.EqualFold(v, "yes")
		g.RemapPending = &b
	case "remapped_rows.failure":
		b := v == "1" || strings.EqualFold(v, "yes")
		g.RemapFailed = &b
	case "ecc.errors.uncorrected.volatile.total":
		if err == nil && n >= 0 {
			u := uint64(n)
			g.ECCUncorrected = &u
		}
	}
}

var (
	// smiRow matches "| 0 NVIDIA A40 On | 00000000:44:00.0 Off | 0 |". The last cell counts uncorrected ECC errors.
	smiRow = lazyregexp.New(`^\s*\|\s+(\d{1,3})\s+(\S.*?)\s+(?:On|Off|N/A|ERR!|TCC|WDDM)\s*\` +
		`|\s*(?:0000)?([0-9A-Fa-f]{4}:[0-9A-Fa-f:.]{7})\s[^|]*\|\s*([^\s|]*)`)
	smiList = lazyregexp.New(`^\s*GPU (\d{1,3}): (\S.*?) \(UUID: `)
)

var numberedLink = lazyregexp.New(`Link \d+:`)

// ParseTable parses the default table of nvidia-smi, and nvidia-smi -L. If a GPU appears several times, its worst
// values win.
func ParseTable(s section.Section) (gpus []record.GPU) {
	at := func(index, name string) *record.GPU {
		i := slices.IndexFunc(gpus, func(g record.GPU) bool { return g.Index == section.Int(index) })
		if i < 0 {
			i, gpus = len(gpus), append(gpus, record.GPU{Index: section.Int(index), Name: name, Vendor: record.NVIDIA})
		}
		return &gpus[i]
	}
	// nvidia-smi nvlink prints the same lines as -L.
	links := s.Mentions("links are") || s.Mentions("Link ") && slices.ContainsFunc(s.Lines, numberedLink.MatchString)
	for i, l := range s.Lines {
		if m := smiList.FindStringSubmatch(l); m != nil && !links {
			at(m[1], m[2]).Name = m[2] // the table may have cut it short
		}
		m := smiRow.FindStringSubmatch(l)
		if m == nil {
			continue
		}
		g := at(m[1], strings.TrimPrefix(m[2], unreadable))
		g.PCI = strings.ToLower(m[3])
		if m[4] == "Off" {
			g.ECC = new(false)
		}
		if n := section.FirstInt(m[4]); n != nil && (g.ECCUncorrected == nil || *n > 0) {
			g.ECCUncorrected = new(uint64(*n))
		}
		rows := l
		for _, next := range s.Lines[i+1 : min(i+3, len(s.Lines))] {
			if smiRow.MatchString(next) {
				break
			}
			rows += next
		}
		if n := strings.Count(rows, unreadable); n > g.Unreadable {
			g.Unreadable, g.Errors = n, []string{section.Shorten(strings.Join(strings.Fields(rows), " "))}
		}
	}
	return gpus
}

// unreadable is what the table shows for a value that the driver could not read.
const unreadable = "ERR!"

// judgeListed judges the few properties that the default table shows.
func judgeListed(gpus []record.GPU, node string) []record.Finding {
	if gpus == nil {
		return nil
	}
	memory := slices.DeleteFunc(judge.GPUMemory(gpus, "nvidia-smi", node),
		func(f record.Finding) bool { return f.Verdict != record.Fail && f.Verdict != record.Warn })
	return append(judge.GPUs(gpus, "", node), memory...)
}

var lostGPU = lazyregexp.New(`(?i)Unable to determine the device handle for GPU ?(?:\d+: )?([0-9a-f:.]*[0-9a-f])(.*)`)

// CheckLostGPUs checks nvidia-smi's messages about GPUs that it cannot open. It names them by PCI address, because
// indexes shift when a GPU is lost.
func CheckLostGPUs(s section.Section) []record.Finding {
	var gpus []record.GPU
	for _, l := range s.Lines {
		m := lostGPU.FindStringSubmatch(l)
		if m == nil || len(gpus) == section.MaxItems {
			continue
		}
		g := record.GPU{Index: judge.NoIndex, PCI: strings.ToLower(m[1]), Errors: []string{section.Shorten(l)}}
		if !strings.Contains(m[2], "Permissions") {
			g.Fault = record.GPULost
		}
		if !slices.ContainsFunc(gpus, func(o record.GPU) bool { return o.PCI == g.PCI }) {
			gpus = append(gpus, g)
		}
	}
	return judge.GPUFaults(gpus, "nvidia-smi", s.Node)
}
