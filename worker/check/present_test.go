package check

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

const (
	day    = 24 * time.Hour
	booted = 20 * day
)

// A logForm writes a line of some age as one program does.
type logForm func(age time.Duration, text string) string

func logForms() map[string]logForm {
	wall := func(layout string) logForm {
		return func(age time.Duration, text string) string {
			return time.Now().Add(-age).Format(layout) + " " + text + "\n"
		}
	}
	syslog := func(layout string) logForm {
		return func(age time.Duration, text string) string { return wall(layout)(age, "gpu7 kernel: "+text) }
	}
	stamp := func(age time.Duration, text string) string {
		return fmt.Sprintf("[%12.6f] %s", (booted - age).Seconds(), text)
	}
	return map[string]logForm{
		"syslog(2)":                func(age time.Duration, text string) string { return "<4>" + stamp(age, text) + "\n" },
		"kern.log":                 func(age time.Duration, text string) string { return syslog(time.Stamp)(age, stamp(age, text)) },
		"rsyslog":                  syslog("2006-01-02T15:04:05.000000-07:00"),
		"dmesg -T":                 wall("[" + time.ANSIC + "]"),
		"dmesg --time-format iso":  wall("2006-01-02T15:04:05,000000-07:00"),
		"journalctl":               syslog("Jan 02 15:04:05"),
		"journalctl -o short-iso":  syslog("2006-01-02T15:04:05-0700"),
		"journalctl -o short-full": syslog("Mon 2006-01-02 15:04:05 MST"),
	}
}

// healthyNode returns a node with an NVSwitch, and two GPUs that each share a switch with a NIC. Unused are a storage NIC on the
// first switch, and an onboard Ethernet chip and a disk on root ports.
func healthyNode(t *testing.T, change func(*board)) *node.Node {
	b := &board{gts: "32.0"}
	b.gpu(b.down(2, 0), "0000:23:00.0", "NVIDIA H100 80GB HBM3")
	b.nic(b.down(2, 4), "0000:27:00.0", "mlx5_2", 400)
	b.gpu(b.down(3, 0), "0000:33:00.0", "NVIDIA H100 80GB HBM3")
	b.nic(b.down(3, 4), "0000:37:00.0", "mlx5_3", 400)
	b.nic(b.down(2, 5), "0000:28:00.0", "mlx5_8", 100)
	b.put("%s/0000:28:00.0/infiniband/mlx5_8/hca_type: MT4123", b.down(2, 5))
	b.put("%s/vendor: 0x10de", b.function(b.root(7), "0000:71:00.0", "0x068000"))
	b.put("%s/vendor: 0x14e4", b.function(b.root(8), "0000:81:00.0", "0x020000"))
	b.function(b.root(9), "0000:91:00.0", "0x010802")
	b.root(10)
	b.put("proc/uptime: %.0f.00 1.00", booted.Seconds())
	if change != nil {
		change(b)
	}
	n := b.node(t)
	for i := range n.GPUs {
		g := &n.GPUs[i]
		g.Index, g.Vendor, g.Recovery = i, record.NVIDIA, record.RecoveryNone
		for link := range 18 {
			g.NVLinks = append(g.NVLinks, record.NVLink{Link: link, Up: new(true)})
		}
	}
	return n
}

// with returns the snapshot that the same node gives with another log. Reading its files again would take long.
func (s snapshot) with(o Options) *snapshot {
	s.opts = o
	s.first = &Reading{at: time.Now(), lines: s.countLines()}
	return &s
}

// logProblems returns the warnings and failures about a node's log.
func logProblems(s *snapshot) []record.Finding {
	return slices.DeleteFunc(checkKernelLog(s), func(f record.Finding) bool {
		return f.Verdict != record.Warn && f.Verdict != record.Fail
	})
}

const (
	ofNIC       = "mlx5_core 0000:27:00.0: "
	unplugged   = ofNIC + "Port module event: module 0, Cable unplugged"
	cableError  = ofNIC + "Port module event[error]: module 0, Cable error, Bus stuck(I2C or data shorted)"
	stuck       = ofNIC + "poll_health:971:(pid 0): device's health compromised - reached miss count"
	notStarted  = ofNIC + "probe_one:1952:(pid 911): mlx5_init_one failed with error code -110"
	timedOut    = ofNIC + "wait_func:1181:(pid 77): CREATE_QP(0x500) timeout. Will cause a leak of a command resource"
	nonFatal    = "pcieport 0000:20:01.0: AER: Uncorrected (Non-Fatal) error received: 0000:27:00.0"
	ofStorage   = "pcieport 0000:20:01.0: AER: Uncorrected (Non-Fatal) error received: 0000:28:00.0"
	noAdapter   = "NVRM: rm_init_adapter failed for device bearing minor number 0"
	fatalSXid   = "nvidia-nvswitch2: SXid (PCI:0000:71:00.0): 20034, Fatal, Link 30 LTSSM Fault Up"
	initAdapter = "NVRM: GPU 0000:23:00.0: RmInitAdapter failed! (0x62:0x40:1860)"
	mismatch    = "NVRM: API mismatch: the client has the version 580.95.05, but"
	limitedBy   = ": 126.024 Gb/s available PCIe bandwidth, limited by 16.0 GT/s PCIe x8 link at 0000:20:01.0 (capable of 504.112 Gb/s)"
)

func fatalAER(port, source string) string {
	return "pcieport 0000:" + port + ": AER: Uncorrectable (Fatal) error message received from 0000:" + source
}

// A lineCase has the verdicts on an episode of three lines on a healthy node. "" is not a finding.
type lineCase struct {
	text, id          string
	once, twice, anew record.Verdict
}

func lineCases() []lineCase {
	const fail, warn = record.Fail, record.Warn
	cases := []lineCase{
		{unplugged, findingid.KernelModule, warn, warn, fail},
		{cableError, findingid.KernelModule, warn, fail, fail},
		{stuck, findingid.KernelDeviceStuck, warn, fail, fail},
		{notStarted, findingid.KernelDeviceStuck, warn, fail, fail},
		{timedOut, findingid.KernelDeviceTimeout, warn, fail, fail},
		{nonFatal, findingid.KernelAER, warn, fail, fail},
		{fatalSXid, findingid.GPUSXid, warn, fail, fail},
		{initAdapter, findingid.GPUDriver, warn, fail, fail},
		{noAdapter, findingid.GPUDriver, warn, fail, fail},

		// No reading settles these.
		{fatalAER("20:01.0", "27:00.0"), findingid.KernelAER, fail, fail, fail},
		{fatalAER("20:01.0", "20:01.0"), findingid.KernelAER, fail, fail, fail},
		{strings.Replace(fatalAER("20:01.0", "28:00.0"), "AER:", "AER: Multiple", 1), findingid.KernelAER, fail, fail, fail},
		{fatalAER("70:01.0", "71:00.0"), findingid.KernelAER, fail, fail, fail},
		{fatalAER("a0:01.0", "a0:01.0"), findingid.KernelAER, fail, fail, fail},
		{fatalAER("80:01.0", "82:00.0"), findingid.KernelAER, fail, fail, fail},
		{"amdgpu 0000:23:00.0: amdgpu: GPU reset begin!", findingid.GPUDriver, fail, fail, fail},
		{"EDAC MC0: 1 UE memory read error on CPU_SrcID#0_MC#0_Chan#1_DIMM#0", findingid.KernelMemory, fail, fail, fail},
		{"watchdog: BUG: soft lockup - CPU#3 stuck for 23s! [kworker/3:1:77]", findingid.KernelHung, fail, fail, fail},

		// States that other checks read, and unused cards.
		{mismatch, findingid.GPUDriver, "", "", fail},
		{"pci 0000:27:00.0" + limitedBy, findingid.KernelPCIeBandwidth, "", "", warn},
		{"pci 0000:81:00.0" + limitedBy, findingid.KernelPCIeBandwidth, "", "", warn},
		{"pci 0000:71:00.0" + limitedBy, findingid.KernelPCIeBandwidth, warn, warn, warn},
		{fatalAER("80:01.0", "81:00.0"), findingid.KernelAER, "", "", fail},
		{fatalAER("22:05.0", "28:00.0"), findingid.KernelAER, "", "", fail},
		{fatalAER("20:01.0", "28:00.0"), findingid.KernelAER, "", "", fail},
		{ofStorage, findingid.KernelAER, "", "", fail},
		{"nvme 0000:91:00.0: PCIe Bus Error: severity=Corrected, type=Physical Layer", findingid.KernelAERCorrected, "", "", warn},
		{"bnxt_en 0000:81:00.0 eno1: NIC Link is Down", findingid.KernelLink, "", "", warn},
	}
	for text, id := range map[string]string{
		ofNIC + "temp_warn:173:(pid 0): High temperature on sensors with bit set 0 1":           findingid.KernelModule,
		ofNIC + "mlx5_pcie_event:301:(pid 9): Detected insufficient power on the PCIe slot":     findingid.KernelPCIePower,
		"mlx5_core 0000:27:00.0 rdma2: Link down":                                               findingid.KernelLink,
		ofNIC + "PCIe Bus Error: severity=Correctable, type=Physical Layer":                     findingid.KernelAERCorrected,
		"nvidia-nvswitch2: SXid (PCI:0000:71:00.0): 12028, Non-fatal, Link 32 egress":           findingid.GPUSXid,
		"nvidia-peermem nv_get_p2p_free_callback:127 ERROR detected invalid context, skipping":  findingid.KernelPeerMemory,
		"EDAC MC0: 1 CE memory read error":                                                      findingid.KernelMemory,
		"INFO: task python:77 blocked for more than 120 seconds.":                               findingid.KernelHung,
		"mce: [Hardware Error]: Machine check events logged":                                    findingid.KernelMCE,
		"Out of memory: Killed process 77 (python) total-vm:1kB":                                findingid.KernelOOM,
		"DMAR: [DMA Read NO_PASID] Request device [27:00.0] fault addr 0x1 [fault reason 0x06]": findingid.KernelIOMMU,
	} {
		cases = append(cases, lineCase{text, id, warn, warn, warn})
	}
	return cases
}

// expectHistory checks a line's verdicts as one episode, as two, and as one that begins under load.
func (c lineCase) expectHistory(t *testing.T, s *snapshot, form logForm) {
	t.Helper()
	episode := func(age time.Duration) string {
		return form(age, c.text) + form(age-6*time.Second, c.text) + form(age-59*time.Minute, c.text)
	}
	expect := func(when string, o Options, want record.Verdict, age string) {
		t.Helper()
		found := logProblems(s.with(o))
		if want == "" && len(found) == 0 {
			return
		}
		if len(found) != 1 || found[0].ID != c.id || found[0].Verdict != want || !strings.Contains(found[0].Got, age) {
			t.Errorf("%s: %s: %+v, want %s %s", c.text, when, found, want, age)
			return
		}
		// A fault that fails on this healthy node needs a reboot, and a conclusion shows only the first clause of its fix.
		if fix, _, _ := strings.Cut(found[0].Remedy, ";"); want == record.Fail && o.Since == nil && !strings.Contains(fix, "reboot") {
			t.Errorf("%s: %s: the fix cannot make a re-test pass: %s", c.text, when, found[0].Remedy)
		}
	}
	old := episode(9 * day)
	before := s.with(Options{KernelLog: old}).first
	expect("once", Options{KernelLog: old}, c.once, "9 days ago")
	expect("twice", Options{KernelLog: old + episode(9*day-2*time.Hour)}, c.twice, "9 days ago")
	expect("after a quiet load", Options{KernelLog: old, Since: before}, "", "")
	expect("again under load", Options{KernelLog: old + form(0, c.text), Since: before}, c.anew, "")
	expect("under load, with the old time", Options{KernelLog: old + form(9*day-59*time.Minute, c.text), Since: before}, c.anew, "")
}

func TestHistoryOfEachLine(t *testing.T) {
	s := takeSnapshot(healthyNode(t, nil), Options{})
	for name, form := range logForms() {
		t.Run(name, func(t *testing.T) {
			for _, c := range lineCases() {
				c.expectHistory(t, s, form)
			}
		})
	}
}

func TestHistoryOfEachXid(t *testing.T) {
	s := takeSnapshot(healthyNode(t, nil), Options{})
	for code := range 180 {
		c := lineCase{text: fmt.Sprintf("NVRM: Xid (PCI:0000:23:00): %d, pid=77", code), id: findingid.GPUXid}
		saved := judge.Xids([]judge.Xid{{Code: code}}, "", "")[0].Verdict
		if saved == record.Pass {
			continue
		}
		c.once, c.twice, c.anew = record.Warn, saved, saved
		c.expectHistory(t, s, logForms()["syslog(2)"])
	}
}

func TestAPresentFaultIsNotExcused(t *testing.T) {
	const port = "0000:27:00.0"
	down := healthyNode(t, func(b *board) { b.unplug(b.down(2, 4), port, "mlx5_2") })
	bare := healthyNode(t, func(b *board) {
		b.put("%s/vendor: 0x15b3", b.function(b.root(11), "0000:b1:00.0", "0x020700"))
	})
	narrow := healthyNode(t, func(b *board) { b.put("%s/%s/current_link_width: 8", b.down(2, 4), port) })
	withGPU := func(change func(*record.GPU)) *node.Node {
		n := healthyNode(t, nil)
		change(&n.GPUs[0])
		return n
	}
	aCopy := healthyNode(t, nil)
	aCopy.NoGPUs = "only the driver reports them"
	for name, c := range map[string]struct {
		n     *node.Node
		o     Options
		lines []string
	}{
		"the port is down":     {n: down, lines: []string{unplugged, cableError, stuck, notStarted, timedOut, nonFatal}},
		"it does not open":     {healthyNode(t, nil), Options{Probes: []Probe{{HCA: "mlx5_2", Port: 1, Host: "EIO"}}}, []string{stuck, timedOut}},
		"its probe hangs":      {healthyNode(t, nil), Options{NoProbes: "timeout"}, []string{stuck}},
		"no RDMA device":       {n: bare, lines: []string{strings.Replace(notStarted, "27:", "b1:", 1), fatalAER("b0:01.0", "b1:00.0")}},
		"the NIC is gone":      {n: healthyNode(t, nil), lines: []string{strings.Replace(stuck, "27:", "29:", 1)}},
		"the slot is narrow":   {n: narrow, lines: []string{nonFatal}},
		"an NVLink is down":    {n: withGPU(func(g *record.GPU) { g.NVLinks[3].Up = new(false) }), lines: []string{fatalSXid}},
		"an NVLink is unread":  {n: withGPU(func(g *record.GPU) { g.NVLinks[3].Up = nil }), lines: []string{fatalSXid}},
		"a reset is due":       {n: withGPU(func(g *record.GPU) { g.Recovery = record.RecoveryReset }), lines: []string{fatalSXid}},
		"no fabric":            {n: withGPU(func(g *record.GPU) { g.Fabric = &record.Fabric{State: "not started"} }), lines: []string{fatalSXid}},
		"the GPU is lost":      {n: withGPU(func(g *record.GPU) { g.Fault = record.GPULost }), lines: []string{initAdapter, fatalSXid, mismatch}},
		"the GPU is skipped":   {n: withGPU(func(g *record.GPU) { g.PCI = "0000:24:00.0" }), lines: []string{initAdapter, fatalSXid}},
		"the driver is unread": {n: aCopy, lines: []string{initAdapter, mismatch}},
	} {
		for _, text := range c.lines {
			c.o.KernelLog = strings.Repeat(logForms()["kern.log"](9*day, text), 3)
			if found := logProblems(takeSnapshot(c.n, c.o)); len(found) != 1 || found[0].Verdict != record.Fail {
				t.Errorf("%s: %s: %+v", name, text, found)
			}
		}
	}
}

func TestLinesOfSeveralKinds(t *testing.T) {
	n, line := healthyNode(t, nil), logForms()["kern.log"]
	for name, c := range map[string]struct {
		log  string
		want record.Verdict
	}{
		"a bad cable, swapped days later": {line(9*day, cableError) + line(day, unplugged), record.Warn},
		"two SXids, once each":            {line(9*day, fatalSXid) + line(day, strings.Replace(fatalSXid, "20034", "24007", 1)), record.Warn},
		"a fatal error, then a mild one":  {line(day, fatalAER("20:01.0", "27:00.0")) + line(day, nonFatal), record.Fail},
		"an unused card, then a used one": {line(9*day, ofStorage) + line(day, nonFatal), record.Warn},
		"a state after an event":          {line(9*day, noAdapter) + line(day, mismatch), record.Warn},
		"a state before two events":       {line(9*day, mismatch) + line(2*day, noAdapter) + line(day, noAdapter), record.Fail},
		"two single time-outs":            {line(9*day, timedOut) + line(day, timedOut), record.Warn},
		"the clock was set in between":    {"Mar  3 01:00:00 [50.0] " + stuck + "\nMar  3 09:00:00 [56.0] " + stuck, record.Warn},
		"a cable that came after the boot": {line(booted, ofNIC+"firmware version: 28.43.1014") + line(booted, unplugged) +
			line(day, ofNIC+"Port module event: module 0, Cable plugged"), record.Pass},
	} {
		if got := checkKernelLog(takeSnapshot(n, Options{KernelLog: c.log})); len(got) != 1 || got[0].Verdict != c.want {
			t.Errorf("%s: %+v, want %s", name, got, c.want)
		}
	}
}
