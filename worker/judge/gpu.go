package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// NoIndex is the index of a GPU that is known only by its PCI address.
const NoIndex = -1

// gpuFinding returns a passing finding about one GPU.
func gpuFinding(id, node string, g record.GPU) record.Finding {
	d := record.GPUDevice(g.Index, g.PCI)
	if g.Index == NoIndex {
		d.Name = ""
		return record.Finding{ID: id, Node: node, Subject: "GPU " + g.PCI, Device: d, Verdict: record.Pass}
	}
	return record.Finding{ID: id, Node: node, Subject: d.Name, Device: d, Verdict: record.Pass}
}

// GPUs checks that the GPUs of a node are of one model and that none seems to be missing. why is the reason if they
// could not be listed.
func GPUs(gpus []record.GPU, why, node string) []record.Finding {
	return ShareOfGPUs(gpus, 0, why, node)
}

// ShareOfGPUs is GPUs for a process from which some GPUs are hidden. Any number of the others is usual then.
func ShareOfGPUs(gpus []record.GPU, hidden int, why, node string) []record.Finding {
	f := record.Finding{ID: findingid.GPUCount, Node: node, Subject: "GPUs", Verdict: record.Pass}
	if len(gpus) == 0 {
		f.Verdict, f.Got = record.NA, "no GPU"
		if why != "" {
			f.Verdict, f.Got = record.Unknown, why
		}
		return []record.Finding{f}
	}
	var models []string
	for _, g := range gpus {
		if g.Name != "" || len(g.Absent)+g.Unreadable == 0 && g.Fault == "" { // an unresponsive GPU is not a second model
			models = append(models, cmp.Or(g.Name, "unnamed"))
		}
	}
	f.Got = textfmt.CountEach(models)
	f.Evidence = []record.Evidence{{From: "GPUs shown", Value: f.Got}}
	oneShortOfPowerOfTwo := hidden == 0 && len(gpus)&(len(gpus)+1) == 0
	isDesktop := func(g record.GPU) bool { return hardware.GPUOf(g.Name).Has(hardware.Desktop) }
	workstation := len(gpus) == 3 && slices.ContainsFunc(gpus, isDesktop)
	switch {
	case slices.ContainsFunc(models, func(m string) bool { return m != models[0] }):
		f.Verdict, f.Want = record.Warn, "one GPU model"
		f.Remedy = "expect the speed of the slowest, or leave it out of a run (CUDA_VISIBLE_DEVICES)"
	case len(gpus) >= 3 && oneShortOfPowerOfTwo && !workstation:
		f.Verdict, f.Want = record.Warn, fmt.Sprintf("%d, the usual number", len(gpus)+1)
		f.Remedy = "check the kernel log (Xid 79) and lspci for a GPU that has fallen off the bus, and reboot"
		if hardware.GPUOf(gpus[0].Name).IsCard() {
			f.Remedy = "unless it was built with this number, " + f.Remedy
		} else if hardware.GPUOf(gpus[0].Name).IsModule() { // no board has this number
			f.State = record.InDoubt
		}
	}
	if why != "" && gpus[0].Fault != record.DriverMismatch { // GPUFaults fails that
		return []record.Finding{f, {ID: findingid.GPUDriver, Node: node, Subject: "GPU driver", Verdict: record.Unknown, Got: why}}
	}
	return []record.Finding{f}
}

// Thresholds for the repairs of a GPU's memory.
const (
	maxRemapped      = 512 // rows; azurehpc-health-checks fails a GPU above that, and DCGM's diagnostic at it
	slowRemapped     = 10  // rows; above that, a GPU is often slow
	failRetiredPages = 60  // busbw's own; DCGM 4.6 fails at 63, and the driver's limit is 64
)

// GPUMemory judges ECC, row remapping and retired pages.
func GPUMemory(gpus []record.GPU, from Origin, node string) []record.Finding {
	var out []record.Finding
	for _, g := range gpus {
		f := gpuFinding(findingid.GPUMemory, node, g)
		numReported := 0
		flag := func(v record.Verdict, got, remedy string) {
			if v == record.Fail || f.Verdict == record.Pass {
				f.Verdict, f.Remedy = v, remedy
			}
			f.Got = textfmt.Clauses(f.Got, got)
		}
		yes := func(name string, b *bool) bool {
			if b != nil {
				numReported++
				f.Evidence = append(f.Evidence, from.evidence(name, *b))
			}
			return b != nil && *b
		}
		if g.ECC != nil && !yes("ECC mode", g.ECC) && !hardware.GPUOf(g.Name).Has(hardware.Desktop) {
			flag(record.Warn, "ECC is off", "enable ECC (nvidia-smi -e 1) and reboot; without it, memory errors go undetected")
		}
		if g.ECCUncorrected != nil {
			numReported++
			f.Evidence = append(f.Evidence, from.evidence("uncorrected ECC errors", *g.ECCUncorrected))
			if *g.ECCUncorrected > 0 {
				flag(record.Fail, fmt.Sprintf("%d uncorrected ECC errors", *g.ECCUncorrected), memoryRemedy)
			}
		}
		if yes("row remapping failed", g.RemapFailed) {
			flag(record.Fail, "row remapping failed", "replace the GPU: its spare rows are used up")
		}
		if yes("row remapping pending", g.RemapPending) {
			flag(record.Fail, "row remapping is pending", "reset the GPU to apply the remapping")
		}
		if yes("page retirement pending", g.RetiredPending) {
			flag(record.Fail, "page retirement is pending", "reset the GPU to retire the pages")
		}
		if yes("SRAM threshold exceeded", g.SRAMExceeded) {
			flag(record.Fail, "uncorrectable SRAM errors above NVIDIA's threshold", "replace the GPU")
		}
		if yes("repair pending", g.RepairPending) {
			flag(record.Fail, "the repair of a memory channel or TPC is pending", "reset the GPU to apply the repair")
		}
		if yes("unrepairable memory", g.Unrepairable) {
			flag(record.Fail, "its memory cannot be repaired", "replace the GPU")
		}
		if g.RemappedRows != nil {
			numReported++
			if *g.RemappedRows > maxRemapped {
				flag(record.Fail, fmt.Sprintf("%d remapped rows (more than %d)", *g.RemappedRows, maxRemapped), "replace the GPU")
			} else if *g.RemappedRows > slowRemapped {
				flag(record.Warn, fmt.Sprintf("%d remapped rows", *g.RemappedRows),
					fmt.Sprintf("measure this GPU alone: GPUs with more than %d remapped rows are often slow", slowRemapped))
			}
		}
		if g.RetiredPages != nil {
			numReported++
			if *g.RetiredPages >= failRetiredPages {
				flag(record.Fail, fmt.Sprintf("%d retired pages", *g.RetiredPages), "replace the GPU")
			}
		}
		if numReported == 0 {
			f.Verdict, f.Got = record.Unknown, "no memory health data is reported"
		} else if f.Got == "" {
			f.Got = "no uncorrected errors, nothing pending"
		}
		out = append(out, f)
	}
	return out
}

// GPUClocks judges throttling, persistence mode, and other processes on the GPU.
func GPUClocks(gpus []record.GPU, from Origin, node string) []record.Finding {
	var out []record.Finding
	for _, g := range gpus {
		f := gpuFinding(findingid.GPUThrottle, node, g)
		f.Got = "not throttled"
		var all []string
		for _, r := range g.Throttle {
			all = append(all, string(r))
			f.Evidence = append(f.Evidence, from.evidence("throttle reason", r))
		}
		for _, r := range g.Throttle {
			switch r {
			case record.ThrottleHeat, record.ThrottleHardwareHeat, record.ThrottleHardware, record.ThrottlePowerBrake:
				f.Verdict, f.Got = record.Fail, strings.Join(all, ", ")
				f.Remedy = "check this GPU's cooling, power supply and power cables; it is throttling to protect itself"
			case record.ThrottlePowerCap, record.ThrottleIdle: // normal under load and at idle, respectively
			case record.ThrottleBoard, record.ThrottleReliability: // policies of the board, which no user sets (nvml.h)
			default:
				if f.Verdict == record.Pass {
					f.Verdict, f.Got = record.Warn, strings.Join(all, ", ")
					f.Remedy = "remove the clock limit (nvidia-smi -rgc; nvidia-smi -rac)"
				}
			}
		}
		if slices.Contains(g.Throttle, record.ThrottleHeat) && !hasHardwareSlowdown(g) {
			judgeThermalSlowdown(&f, g)
		}
		if g.Throttle == nil {
			f.Verdict, f.Got = record.Unknown, "throttle reasons are not reported"
		}
		out = append(out, f)
		if g.Persistence != nil {
			p := gpuFinding(findingid.GPUPersistence, node, g)
			p.Got = onOff(*g.Persistence)
			p.Evidence = []record.Evidence{from.evidence("persistence mode", p.Got)}
			if !*g.Persistence {
				p.Verdict, p.Want = record.Warn, "on"
				p.Remedy = "run nvidia-smi -pm 1 after each boot; without it the GPU restarts for each job, and loses its counters"
			}
			out = append(out, p)
		}
		out = append(out, GPUProcesses(g, from, node))
	}
	return out
}

// GPUProcesses warns of the compute processes on a GPU.
func GPUProcesses(g record.GPU, from Origin, node string) record.Finding {
	p := gpuFinding(findingid.GPUProcesses, node, g)
	p.Got = "no other processes"
	if g.ProcessIDs == nil {
		p.Verdict, p.Got = record.NA, "processes are not reported"
	}
	if len(g.ProcessIDs) > 0 {
		p.Evidence = []record.Evidence{from.evidence("compute processes", firstPIDs(g.ProcessIDs))}
		p.Verdict, p.Got, p.Want = record.Warn, fmt.Sprintf("in use by processes %v", firstPIDs(g.ProcessIDs)), "no other processes"
		p.Remedy = "stop these processes or wait for them; they distort measurements"
	}
	if g.HasHiddenJob() {
		p.Verdict, p.Want = record.Warn, "no other processes"
		p.Got = fmt.Sprintf("in use by processes that are not listed, which hold %d MiB", *g.MemoryUsedBytes>>20)
		p.Remedy = "stop these processes or wait for them; outside of the container, nvidia-smi lists them"
	}
	return p
}

// SavedGPUClocks is GPUClocks for a single reading, which does not show whether a bare slowdown lasts.
func SavedGPUClocks(gpus []record.GPU, from Origin, node string) (out []record.Finding) {
	for _, g := range gpus {
		found := GPUClocks([]record.GPU{g}, from, node)
		if HasBareSlowdown(g) && isIdle(g) {
			deferToLoad(&found[0], "which an idle GPU may also show while its clocks change")
		}
		out = append(out, found...)
	}
	return out
}

// HasBareSlowdown reports whether a GPU shows "HW slowdown" without heat or the power brake. It may do so while its
// P-state or a clock changes (nvml.h).
func HasBareSlowdown(g record.GPU) bool {
	isCause := func(r record.Throttle) bool {
		return r == record.ThrottleHardwareHeat || r == record.ThrottleHeat || r == record.ThrottlePowerBrake
	}
	return slices.Contains(g.Throttle, record.ThrottleHardware) && !slices.ContainsFunc(g.Throttle, isCause)
}

func hasHardwareSlowdown(g record.GPU) bool {
	return slices.ContainsFunc(g.Throttle, func(r record.Throttle) bool {
		return r == record.ThrottleHardware || r == record.ThrottleHardwareHeat || r == record.ThrottlePowerBrake
	})
}

func isBusy(g record.GPU) bool { return g.UtilisationPct != nil && *g.UtilisationPct >= minBusyPercent }

// isIdle is not the opposite of isBusy: a GPU whose utilization is unknown is neither.
func isIdle(g record.GPU) bool { return g.UtilisationPct != nil && !isBusy(g) }

// isCoolAndIdle reports whether a GPU is far from any temperature at which the driver has to lower its clocks (nvml.h).
func isCoolAndIdle(g record.GPU) bool {
	return isIdle(g) && g.TemperatureC != nil && *g.TemperatureC < coolGPUTempC
}

// maxTargetTempC is busbw's own. By nvidia-smi -q, desktop cards have targets of 83 or 84 °C, and may operate up to 88 to 93 °C.
const maxTargetTempC = 90

// judgeThermalSlowdown turns the failure for "SW thermal slowdown" into a warning, unless the temperature or the clock confirms it.
// The flag may cost only one step of the clock, and DCGM's health watch only warns of it.
func judgeThermalSlowdown(f *record.Finding, g record.GPU) {
	isDesktop := hardware.GPUOf(g.Name).Has(hardware.Desktop)
	mayRunSlowly := isDesktop || slices.Contains(g.Throttle, record.ThrottlePowerCap)
	wantClock := func(share float64) {
		f.Got += fmt.Sprintf(" at %d of %d MHz", *g.ClockMHz, *g.ClockMaxMHz)
		f.Want = fmt.Sprintf("at least %.0f %% of the maximum clock", 100*share)
	}
	switch {
	case g.TemperatureC != nil && *g.TemperatureC > maxTargetTempC:
		f.Got, f.Want = fmt.Sprintf("%s at %d °C", f.Got, *g.TemperatureC), fmt.Sprintf("at most %d °C", maxTargetTempC)
	case isCoolAndIdle(g):
		deferToLoad(f, fmt.Sprintf("but the GPU is idle at %d °C", *g.TemperatureC))
	case hasLowClock(g) && !mayRunSlowly:
		wantClock(minClockShare)
	case hasCollapsedClock(g):
		wantClock(collapsedClockShare)
	case isDesktop:
		f.Verdict, f.State, f.Got = record.Warn, record.AtTemperatureTarget, f.Got+", by which a desktop card holds its temperature target"
		f.Remedy = "for its full speed, give the card more air or raise its fan speed"
	default:
		f.Verdict, f.State = record.Warn, record.ThermalSlowdown
		f.Remedy = "check this GPU's cooling: fans, filters, coolant and inlet temperature"
	}
}

func hasLowClock(g record.GPU) bool {
	return isBusy(g) && g.ClockMHz != nil && g.ClockMaxMHz != nil && float64(*g.ClockMHz) < minClockShare*float64(*g.ClockMaxMHz)
}

// deferToLoad turns the failure of an idle GPU into a warning.
func deferToLoad(f *record.Finding, why string) {
	f.Verdict, f.Got = record.Warn, f.Got+", "+why
	f.Remedy = "repeat the check while the GPU is busy; if it persists, " + f.Remedy
}

func inMIGMode(g record.GPU) bool { return g.MIG != nil && *g.MIG }

func firstPIDs(p []int) []int { return p[:min(len(p), 8)] }

// Thresholds for a working GPU; they are busbw's own. A busy GPU boosts to within a few steps of its maximum clock.
// Boards start to throttle at about 87 °C, which GPUClocks then reports.
const (
	minBusyPercent = 50
	minClockShare  = 0.75
	minPowerShare  = 0.95
	maxGPUTempC    = 85
	coolGPUTempC   = 60
)

// GPULoad judges the clock of busy GPUs, power limits, temperature and MIG mode.
func GPULoad(gpus []record.GPU, from Origin, node string) (out []record.Finding) {
	var powerLimits []float64 // power limits
	for _, g := range gpus {
		if g.PowerLimitW != nil && g.Name == gpus[0].Name {
			powerLimits = append(powerLimits, *g.PowerLimitW)
		}
	}
	for _, g := range gpus {
		out = append(out, clockFindings(g, from, node)...)
		usual, source := g.PowerLimitDefaultW, "default"
		if usual == nil {
			usual, source = g.PowerLimitMaxW, "maximum"
		}
		if w := g.PowerLimitW; w != nil && usual != nil && *usual > 0 {
			f := gpuFinding(findingid.GPUPower, node, g)
			f.Got = fmt.Sprintf("limit %s of %s W", formatNumber(*w), formatNumber(*usual))
			f.Evidence = []record.Evidence{from.evidence("enforced power limit", formatNumber(*w)+" W")}
			if *w < minPowerShare**usual {
				f.Verdict, f.Want = record.Warn, fmt.Sprintf("%s W, the board's %s", formatNumber(*usual), source)
				f.Remedy = fmt.Sprintf("if the limit is unintended, raise it (nvidia-smi -pl %.0f -i %d) and find what set it "+
					"(power supplies, the BMC)", *usual, g.Index)
				if len(powerLimits) > 1 && g.Name == gpus[0].Name && slices.Max(powerLimits) > *w*1.02 {
					f.Got += fmt.Sprintf(", while another GPU of this node has %s W", formatNumber(slices.Max(powerLimits)))
				}
			}
			out = append(out, f)
		}
		if c := g.TemperatureC; c != nil {
			f := gpuFinding(findingid.GPUTemperature, node, g)
			f.Got, f.Evidence = fmt.Sprintf("%d °C", *c), []record.Evidence{from.evidence("temperature", fmt.Sprintf("%d °C", *c))}
			if *c >= maxGPUTempC {
				f.Verdict, f.Want = record.Warn, fmt.Sprintf("below %d °C", maxGPUTempC)
				f.Remedy = "check fans, filters, coolant and inlet temperature; the GPU is close to throttling"
			}
			out = append(out, f)
		}
		if inMIGMode(g) {
			f := gpuFinding(findingid.GPUMIG, node, g)
			f.Verdict, f.Got, f.Want = record.Warn, "MIG is on", "off"
			f.Evidence = []record.Evidence{from.evidence("MIG mode", "enabled")}
			f.Remedy = "disable MIG (nvidia-smi -mig 0) on nodes that run collectives; an instance has only part of the GPU and no NVLink"
			out = append(out, f)
		}
	}
	return out
}

func clockFindings(g record.GPU, from Origin, node string) []record.Finding {
	if g.ClockMHz == nil || g.ClockMaxMHz == nil || *g.ClockMaxMHz <= 0 {
		return nil
	}
	f := gpuFinding(findingid.GPUClocks, node, g)
	f.Got = fmt.Sprintf("%d of %d MHz", *g.ClockMHz, *g.ClockMaxMHz)
	f.Evidence = []record.Evidence{from.evidence("SM clock", f.Got)}
	switch {
	case g.UtilisationPct == nil:
		f.Verdict, f.Got = record.NA, f.Got+"; not judged, because the utilization is unknown"
	case !isBusy(g):
		f.Verdict, f.Got = record.NA, f.Got+"; not judged, because the GPU is not busy"
	case hasLowClock(g):
		f.Verdict = record.Warn
		f.Want = fmt.Sprintf("at least %.0f %% of its maximum while it is %d %% busy", 100*minClockShare, *g.UtilisationPct)
		f.Remedy = "find the cause with nvidia-smi -q -d CLOCK,PERFORMANCE,POWER; remove a clock limit with nvidia-smi -rgc"
	}
	return []record.Finding{f}
}
