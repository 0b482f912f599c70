package judge

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestGPULoad(t *testing.T) {
	gpu := func(clock, most, busy int, watts, limit float64, c int) record.GPU {
		return record.GPU{Name: "NVIDIA H100 80GB HBM3", ClockMHz: &clock, ClockMaxMHz: &most, UtilisationPct: &busy, PowerLimitW: &watts, PowerLimitMaxW: &limit, TemperatureC: &c}
	}
	mig := gpu(1980, 1980, 0, 700, 700, 40)
	mig.MIG = new(true)
	for _, c := range []struct {
		name string
		gpu  record.GPU
		want string // verdicts of gpu-clocks, gpu-power, gpu-temperature and gpu-mig
		text string
	}{
		{"at rest", gpu(345, 1980, 0, 700, 700, 31), "n/a pass pass", "not busy"},
		{"busy and fast", gpu(1755, 1980, 98, 700, 700, 62), "pass pass pass", "1755 of 1980"},
		{"busy and held down", gpu(1095, 1980, 98, 700, 700, 62), "warn pass pass", "75 % of its maximum"},
		{"power taken away", gpu(1755, 1980, 98, 500, 700, 62), "pass warn pass", "limit 500 of 700 W"},
		{"hot", gpu(1755, 1980, 98, 700, 700, 88), "pass pass warn", "88 °C"},
		{"shared out", mig, "n/a pass pass warn", "MIG is on"},
		{"nothing reported", record.GPU{Name: "x"}, "", ""},
		{"a maximum of 0 is none", record.GPU{ClockMHz: new(100), ClockMaxMHz: new(0)}, "", ""},
	} {
		var got []string
		text := ""
		for _, f := range GPULoad([]record.GPU{c.gpu}, "GPU driver", "n") {
			got = append(got, string(f.Verdict))
			text += f.Got + " " + f.Want + ";"
			if f.Verdict == record.Warn && (f.Remedy == "" || len(f.Evidence) == 0) {
				t.Errorf("%s: %s without remedy or evidence", c.name, f.ID)
			}
		}
		if g := strings.Join(got, " "); g != c.want || !strings.Contains(text, c.text) {
			t.Errorf("%s: %s: %s; want %s with %q", c.name, g, text, c.want, c.text)
		}
	}
	two := []record.GPU{gpu(345, 1980, 0, 700, 700, 30), gpu(345, 1980, 0, 450, 700, 30)}
	if f := GPULoad(two, "", "n"); !strings.Contains(f[4].Got, "another GPU of this node has 700 W") {
		t.Errorf("one of two limited: %+v", f[4])
	}
}

func TestNVLinks(t *testing.T) {
	gpu := func(name string, up, down int) record.GPU {
		g := record.GPU{Name: name, Vendor: "nvidia"}
		for i := range up + down {
			on := i < up
			g.NVLinks = append(g.NVLinks, record.NVLink{Link: i, Up: &on})
		}
		return g
	}
	one := func(g record.GPU) []record.Finding { return NVLinks([]record.GPU{g}, "NVML", "", nil) }
	expect(t, "H100", one(gpu("NVIDIA H100 80GB HBM3", 18, 0)), "pass")
	expect(t, "H100 with a dead link", one(gpu("NVIDIA H100 80GB HBM3", 17, 1)), "fail 6 %")
	expect(t, "H100 NVL by design", one(gpu("NVIDIA H100 NVL", 12, 6)), "pass")
	expect(t, "H100 PCIe by design", one(gpu("NVIDIA H100 PCIe", 12, 6)), "pass")
	expect(t, "H100 PCIe without bridge", one(gpu("NVIDIA H100 PCIe", 0, 18)), "warn bridge")
	expect(t, "unknown product", one(gpu("NVIDIA X1", 4, 2)), "unknown")
	expect(t, "unknown product, peers", NVLinks([]record.GPU{gpu("NVIDIA X1", 4, 2), gpu("NVIDIA X1", 6, 0)}, "NVML", "", nil), "fail", "pass")
	expect(t, "fabric manager", NVLinks([]record.GPU{gpu("NVIDIA H100 80GB HBM3", 0, 18), gpu("NVIDIA H100 80GB HBM3", 0, 18)}, "NVML", "", nil), "fail fabric manager")
	slow := gpu("NVIDIA A100-SXM4-80GB", 12, 0)
	for i := range slow.NVLinks {
		slow.NVLinks[i].GBps = new(25.0)
	}
	expect(t, "A100", one(slow), "pass")
	slow.NVLinks[3].GBps = new(12.5)
	expect(t, "slow link", one(slow), "fail link 3")
	expect(t, "no NVLink", one(record.GPU{Name: "NVIDIA L40S"}), "n/a")
}

func TestGPUs(t *testing.T) {
	h := record.GPU{Name: "NVIDIA H100 80GB HBM3"}
	eight := []record.GPU{h, h, h, h, h, h, h, h}
	expect(t, "eight", GPUs(eight, "", ""), "pass")
	expect(t, "seven", GPUs(eight[:7], "", ""), "warn bus")
	expect(t, "not reported", GPUs(nil, "no driver", ""), "unknown")
	expect(t, "none", GPUs(nil, "", ""), "n/a")
	bad := h
	bad.ECCUncorrected, bad.RemapPending = new(uint64(1)), new(true)
	expect(t, "memory", GPUMemory([]record.GPU{bad, h}, "NVML", ""), "fail pending", "unknown")
	ok := h
	ok.ECC, ok.RemappedRows, ok.RetiredPages = new(true), new(1), new(0)
	expect(t, "memory", GPUMemory([]record.GPU{ok}, "NVML", ""), "pass")
	hot, idle := h, h
	hot.Throttle, idle.Throttle = []record.Throttle{record.ThrottleHardwareHeat}, []record.Throttle{record.ThrottleIdle}
	expect(t, "throttle", GPUClocks([]record.GPU{hot}, "NVML", ""), "fail cooling", "n/a")
	idle.ProcessIDs = []int{}
	mute := h
	mute.ClockMHz = new(1980) // a clock does not reveal throttling
	expect(t, "throttling not reported", GPUClocks([]record.GPU{mute}, "NVML", ""), "unknown", "n/a")
	expect(t, "idle", GPUClocks([]record.GPU{idle}, "NVML", ""), "pass", "pass")
	h.Fabric = &record.Fabric{State: record.FabricCompleted, Status: record.FabricOK}
	bad.Fabric = &record.Fabric{State: record.FabricNotStarted}
	erred := record.GPU{Fabric: &record.Fabric{State: record.FabricCompleted, Status: "Unknown Error"}}
	expect(t, "fabric", Fabric([]record.GPU{h, bad, erred}, "NVML", ""), "pass", "fail fabric manager", "fail Unknown Error")
}

func TestXids(t *testing.T) {
	log := []Xid{{PCI: "0000:3b:00", Code: 79}, {PCI: "0000:3b:00", Code: 79}, {PCI: "0000:3b:00", Code: 63}, {PCI: "0000:3b:00", Code: 31}, {PCI: "0000:5d:00", Code: 999}}
	expect(t, "log", Xids(log, "", "kernel log"), "fail × 2", "pass", "warn program", "warn unknown code")
	expect(t, "clean", Xids(nil, "", "kernel log"), "pass")
}

// NVLink 5 reports fatal and nonfatal errors under one code.
func TestNonfatalXid(t *testing.T) {
	fatal, mild := "Xid (PCI:0000:01:00): 144, SAW_MVB Fatal XC0 i0 Link 0", "Xid (PCI:0000:01:00): 144, SAW_MVB Nonfatal XC0 i0 Link 0"
	expect(t, "both", Xids([]Xid{{PCI: "0000:01:00", Code: 144, Line: fatal}, {PCI: "0000:01:00", Code: 144, Line: mild}}, "", ""), "fail reset", "warn watch")
}

func TestDirect(t *testing.T) {
	expect(t, "proved", GPUDirectRDMA(GPUDirect{Proved: new(true)}), "pass")
	expect(t, "refused", GPUDirectRDMA(GPUDirect{Proved: new(false), Why: "EFAULT", Module: new(true)}), "fail EFAULT")
	expect(t, "a name is not proof", GPUDirectRDMA(GPUDirect{Module: new(true)}), "unknown not tested")
	expect(t, "registered is not proof", GPUDirectRDMA(GPUDirect{Module: new(true), Registered: new(true)}), "unknown")
	expect(t, "missing", GPUDirectRDMA(GPUDirect{Module: new(false), DMABuf: new(false)}), "fail missing")
	expect(t, "dma-buf", GPUDirectRDMA(GPUDirect{Module: new(false), DMABuf: new(true)}), "unknown dma-buf")
	expect(t, "old library", GPUDirectRDMA(GPUDirect{Module: new(true), Disabled: []string{"mlx5_0"}, NCCL: "2.22.3"}), "fail 2.23.4")
	expect(t, "new library", GPUDirectRDMA(GPUDirect{Module: new(true), Disabled: []string{"mlx5_0"}, NCCL: "2.27.1"}), "fail not reported")
	expect(t, "staged", GPUDirectRDMA(GPUDirect{Staged: true, NCCL: "2.23.4"}), "warn host memory")
	expect(t, "used", GPUDirectRDMA(GPUDirect{Used: true}), "pass")
}

func TestThreeGPUs(t *testing.T) {
	expect(t, "workstation", GPUs(slices.Repeat([]record.GPU{{Name: "NVIDIA GeForce RTX 4090"}}, 3), "", ""), "pass")
	expect(t, "server", GPUs(slices.Repeat([]record.GPU{{Name: "NVIDIA GB200"}}, 3), "", ""), "warn Xid 79")
}

func TestGPUInterconnect(t *testing.T) {
	tray := []record.GPU{{C2C: new(true), Fabric: &record.Fabric{State: record.FabricCompleted, Status: record.FabricOK}}}
	expect(t, "IMEX channel", IMEX(tray, true, ""), "pass")
	expect(t, "no IMEX channel", IMEX(tray, false, ""), "warn nvidia-imex")
	expect(t, "no NVLink domain", IMEX(make([]record.GPU, 2), false, ""))

	amd := func(links int) record.GPU {
		return record.GPU{Vendor: record.AMD, XGMI: make([]record.XGMI, links)}
	}
	expect(t, "xGMI, one link down", XGMI([]record.GPU{amd(3), amd(3), amd(2), amd(2)}, ""), "pass", "pass", "fail", "fail")
	expect(t, "xGMI, one GPU cut off", XGMI([]record.GPU{amd(2), amd(2), amd(2), amd(0)}, ""), "pass", "pass", "pass", "fail")

	topology := record.Topology{
		GPUs:  make([]record.GPU, 3),
		Paths: [][]string{{"X", "NV18", "SYS"}, {"NV18", "X", "SYS"}, {"SYS", "SYS", "X"}},
	}
	expect(t, "isolated GPU", NVLinkPeers(topology, []int{2}, "", ""), "pass", "pass", "fail no other GPU")
	expect(t, "no bridge", NVLinkPeers(topology, nil, "", ""), "pass", "pass")
}

func TestNumberAndModelsOfGPUs(t *testing.T) {
	of := func(n int, model string, more ...record.GPU) []record.Finding {
		return GPUs(append(slices.Repeat([]record.GPU{{Name: model}}, n), more...), "", "a")
	}
	checkRules(t, "gpu-count", []ruleCase{
		{"eight", of(8, "H200"), "pass: 8 × H200"},
		{"seven", of(7, "H200"), "warn: 7, 8, Xid 79"},
		{"five", of(5, "H200"), "pass"},
		{"a workstation", of(3, "RTX"), "pass"},
		{"seven cards are not a workstation", of(7, "RTX"), "warn"},
		{"two models", of(3, "H200", record.GPU{Name: "L4"}), "warn: 3 × H200, 1 × L4, CUDA_VISIBLE_DEVICES"},
		{"an unreadable name", of(2, "H200", record.GPU{Absent: []string{"name"}}, record.GPU{Absent: []string{"name"}, Unreadable: 1}),
			"pass: 2"},
		{"no list", GPUs(nil, "E1", "a"), "unknown: E1"},
		{"no driver", GPUs([]record.GPU{{}}, "E1", "a"), "pass | unknown gpu-driver: E1"},
		{"a mismatch is left to GPUFaults", GPUs([]record.GPU{{Name: "H200", Fault: record.DriverMismatch}}, "E1", "a"), "pass"},
	})
	expectPart(t, of(8, "H200"), "a", "GPUs", record.Device{})
	expectEvidence(t, of(8, "H200"), "8 × H200")
}

// onGPU3 applies a rule to one GPU, and checks that its findings name it.
func onGPU3(t *testing.T, rule func([]record.GPU, Origin, string) []record.Finding) func(record.GPU) []record.Finding {
	return func(g record.GPU) []record.Finding {
		t.Helper()
		g.Index, g.PCI = 3, "g3"
		found := rule([]record.GPU{g}, "", "a")
		if len(found) > 0 {
			expectGPU3(t, found, "a")
		}
		return found
	}
}

func TestResetOrReplaceGPUMemory(t *testing.T) {
	of, yes, no := onGPU3(t, GPUMemory), new(true), new(false)
	checkRules(t, "gpu-memory", []ruleCase{
		{"healthy", of(record.GPU{ECC: yes, ECCCorrected: new(uint64(9)), ECCUncorrected: new(uint64(0))}), "pass"},
		{"uncorrected errors", of(record.GPU{ECCUncorrected: new(uint64(2))}), "fail: 2, reset"},
		{"a failed remapping", of(record.GPU{RemapFailed: yes}), "fail: remapping, replace"},
		{"a pending remapping", of(record.GPU{RemapPending: yes}), "fail: remapping, reset"},
		{"a pending retirement", of(record.GPU{RetiredPending: yes}), "fail: retirement, reset"},
		{"a pending repair", of(record.GPU{RepairPending: yes}), "fail: repair, reset"},
		{"SRAM errors", of(record.GPU{SRAMExceeded: yes}), "fail: SRAM, replace"},
		{"unrepairable", of(record.GPU{Unrepairable: yes}), "fail: repair, replace"},
		{"remapped rows", of(record.GPU{RemappedRows: new(513)}), "fail: 513, 512, replace"},
		{"retired pages", of(record.GPU{RetiredPages: new(61)}), "fail: 61, replace"},
		{"a warning after a failure", of(record.GPU{RemapPending: yes, RemappedRows: new(11)}), "fail: pending, 11, reset"},
		{"two warnings", of(record.GPU{ECC: no, RemappedRows: new(11)}), "warn: ECC, 11, -e 1"},
	})
	expectEvidence(t, of(record.GPU{ECC: yes, ECCUncorrected: new(uint64(2)), RemapFailed: no}), "=true", "=2", "=false")
}

func TestThrottleReasonsAndProcesses(t *testing.T) {
	of := onGPU3(t, GPUClocks)
	by := func(reasons ...record.Throttle) []record.Finding {
		return of(record.GPU{Throttle: append([]record.Throttle{}, reasons...)})[:1]
	}
	shared := of(record.GPU{Persistence: new(false), ProcessIDs: []int{11, 12, 13, 14, 15, 16, 17, 18, 19}})
	checkRules(t, "gpu-throttle", []ruleCase{
		{"policies of the board", by(record.ThrottleBoard, record.ThrottleReliability), "pass"},
		{"none", by(), "pass"},
		{"normal ones", by("gpu_idle", "sw_power_cap"), "pass"},
		{"heat", by("sw_thermal_slowdown"), "warn: sw_thermal_slowdown, cooling"},
		{"more heat", by("hw_thermal_slowdown"), "fail"},
		{"the power brake", by("hw_power_brake_slowdown"), "fail"},
		{"a clock limit", by("applications_clocks_setting"), "warn: applications_clocks_setting, -rgc"},
		{"the worst decides", by("sync_boost", "hw_slowdown", "display_clock_setting"), "fail: sync_boost, hw_slowdown, cooling"},
		{"free", of(record.GPU{Persistence: new(true), ProcessIDs: []int{}}), "unknown | pass gpu-persistence: on | pass gpu-processes"},
		{"in use", shared, "unknown | warn gpu-persistence: off | warn gpu-processes: 11, 18, !19"},
	})
	expectEvidence(t, slices.Concat(by("gpu_idle"), shared), "gpu_idle", "=off", "11")
}

func TestClockPowerAndHeatOfAGPU(t *testing.T) {
	of := onGPU3(t, GPULoad)
	limited := func(model string, watts float64) record.GPU {
		return record.GPU{Name: model, PowerLimitW: &watts, PowerLimitDefaultW: new(700.0), PowerLimitMaxW: new(800.0)}
	}
	node := func(gpus ...record.GPU) []record.Finding { return GPULoad(gpus, "", "") }
	low := limited("H200", 500)
	all := of(record.GPU{ClockMHz: new(1200), ClockMaxMHz: new(1980), UtilisationPct: new(97), PowerLimitW: new(500.0),
		PowerLimitMaxW: new(800.0), TemperatureC: new(88), MIG: new(true)})
	checkRules(t, "gpu-power", []ruleCase{
		{"every problem", all, "warn gpu-clocks: 1200, 1980, 75, 97 | warn: 500, 800, maximum | warn gpu-temperature: 88, 85 | warn gpu-mig"},
		{"no maxima", of(record.GPU{ClockMHz: new(1200), PowerLimitW: new(500.0), MIG: new(false)}), ""},
		{"only maxima", of(record.GPU{ClockMaxMHz: new(1980), PowerLimitMaxW: new(800.0)}), ""},
		{"maxima of zero", of(record.GPU{ClockMHz: new(1200), ClockMaxMHz: new(0), PowerLimitW: new(500.0), PowerLimitMaxW: new(0.0)}), ""},
		{"an unknown load", of(record.GPU{ClockMHz: new(345), ClockMaxMHz: new(1980)}), "n/a gpu-clocks"},
		{"95 % of the default", of(limited("H200", 665)), "pass: 665, 700"},
		{"less", of(limited("H200", 664.9)), "warn: 664.9, 700, 700, default, -pl 700 -i 3"},
		{"a peer within 2 %", node(low, limited("H200", 510)), "warn: !510 | warn"},
		{"a peer with more", node(low, limited("H200", 511)), "warn: 511 | warn: !another"},
		{"another model is not a peer", node(low, low, limited("L4", 690), limited("L4", 400)), "warn: !690 | warn | pass | warn: !500"},
	})
	expectEvidence(t, all, "1200", "500", "88", "MIG")
}

func TestSlowdownsOfAnIdleGPU(t *testing.T) {
	gpu := func(busyPct, celsius int, reasons ...record.Throttle) []record.GPU {
		return []record.GPU{{UtilisationPct: &busyPct, TemperatureC: &celsius, Throttle: reasons}}
	}
	live := func(gpus []record.GPU) []record.Finding { return GPUClocks(gpus, "", "")[:1] }
	saved := func(gpus []record.GPU) []record.Finding { return SavedGPUClocks(gpus, "", "")[:1] }
	const heat, bare = record.ThrottleHeat, record.ThrottleHardware
	checkRules(t, "gpu-throttle", []ruleCase{
		{"cool and idle", live(gpu(49, 59, heat)), "warn: 59 °C, busy, cooling"},
		{"warm", live(gpu(0, 60, heat)), "warn: !idle"},
		{"hot", live(gpu(0, 91, heat)), "fail: 91, 90"},
		{"busy", live(gpu(50, 30, heat)), "warn: !idle"},
		{"no maximum clock", live([]record.GPU{{UtilisationPct: new(99), ClockMHz: new(300), Throttle: []record.Throttle{heat}}}), "warn"},
		{"with the power brake", live(gpu(0, 30, heat, record.ThrottlePowerBrake)), "fail"},
		{"with the hardware's protection", live(gpu(0, 30, heat, record.ThrottleHardwareHeat)), "fail"},
		{"with a hardware slowdown", live(gpu(0, 30, heat, bare)), "fail"},
		{"a bare slowdown that has lasted", live(gpu(0, 30, bare)), "fail"},
		{"one reading of it", saved(gpu(0, 30, bare)), "warn: clocks change, busy"},
		{"one reading under load", saved(gpu(50, 30, bare)), "fail"},
		{"one reading with a cause", saved(gpu(0, 30, bare, record.ThrottlePowerBrake)), "fail"},
	})
}
