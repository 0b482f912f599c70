package check

import (
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func TestOldXids(t *testing.T) {
	const (
		xid         = "] NVRM: Xid (PCI:0000:43:00): "
		old         = "<4>[100.5" + xid + "119, Timeout\n"
		later       = "<4>[900.5" + xid + "119, Timeout\n"
		anHourLater = "<4>[3700.5" + xid + "119, Timeout\n"
		undated     = xid + "119, Timeout\n"
		bridged     = "[1.0" + xid + "145, Fatal\n[3000.0" + xid + "145, Nonfatal\n[6000.0" + xid + "145, Fatal\n"
		other       = "<4>[900.5" + xid + "48, DBE\n"
		request     = "<4>[101.5" + xid + "154, GPU recovery action changed from 0x0 (None) to 0x1 (GPU Reset Required)\n"
		works       = `"pci": "0000:43:00.0", "recovery": "none"`
	)
	fail, warn, pass := record.Fail, record.Warn, record.Pass
	for name, c := range map[string]struct {
		gpu, log, afterLoad string
		first, last         record.Verdict
	}{
		"once":                           {works, old, old, warn, pass},
		"its request is still there":     {works, old + request, old + request, warn, pass},
		"one episode":                    {works, old + later, old + later, warn, pass},
		"twice":                          {works, old + anHourLater, old + anHourLater, fail, pass},
		"twice, without times":           {works, undated + undated, undated + undated, fail, pass},
		"nonfatal ones join no episodes": {works, bridged, bridged, fail, pass},
		"a reset is due":                 {`"pci": "0000:43:00.0", "recovery": "reset"`, old, old, fail, pass},
		"a remapping is due":             {works + `, "remap_pending": true`, old, old, fail, pass},
		"the driver does not say":        {`"pci": "0000:43:00.0"`, old, old, fail, pass},
		"only another GPU works":         {`"pci": "0000:44:00.0", "recovery": "none"`, old, old, fail, pass},
		"new under load":                 {works, "boot\n", later, pass, fail},
		"again under load":               {works, old, old + later, warn, fail},
		"again, in the same words":       {works, old, old + old, warn, fail},
		"again, after a rotation":        {works, old, later, warn, fail},
		"another code under load":        {works, old, old + other, warn, fail},
		"a request under load":           {works, old, old + request, warn, fail},
	} {
		n := parseMachine(t, "gpu {"+c.gpu+"}")
		judged := func(o Options) record.Verdict {
			found := slices.DeleteFunc(Run(t.Context(), n, o), func(f record.Finding) bool { return f.ID != findingid.GPUXid })
			for _, f := range found {
				if f.Verdict == fail && !strings.Contains(f.Remedy, "reboot") {
					t.Errorf("%s: the fix cannot make a re-test pass: %s", name, f.Remedy)
				}
			}
			return record.Worst(found)
		}
		before := Options{KernelLog: c.log}
		first, last := judged(before), judged(Options{KernelLog: c.afterLoad, Since: ReadCounters(n, before)})
		if first != c.first || last != c.last {
			t.Errorf("%s: %s, then %s; want %s, then %s", name, first, last, c.first, c.last)
		}
	}
}

func TestLineAge(t *testing.T) {
	now := time.Date(2027, 1, 3, 12, 0, 0, 0, time.UTC)
	for line, want := range map[string]time.Duration{
		"<4>[ 6400.000000] NVRM":                     time.Hour,
		"Jan  3 09:00:00 a kernel: [1.0] NVRM":       3 * time.Hour,
		"Jan 02 12:00:00 a kernel: NVRM":             24 * time.Hour,
		"Dec 25 12:00:00 a kernel: NVRM":             9 * 24 * time.Hour,
		"2027-01-03T12:00:00.000000+02:00 a kernel:": 2 * time.Hour,
		"Jan  3 20:00:00 a kernel: [6400.0] NVRM":    time.Hour, // the host is in another time zone
		"[20000.0] NVRM":                             0,
		"NVRM":                                       0,
	} {
		if got := lineAge(line, now, 10000); got != want {
			t.Errorf("%q: %s, want %s", line, got, want)
		}
	}
}

func TestUnknownDriverLines(t *testing.T) {
	const (
		refused    = "NVRM: dma-buf attach failed: topology not supported for mapping type FORCE_PCIE\n"
		notMovable = "NVRM: Failing GPU memory onlining as the onlining zone is not movable. pa: 0x4842"
		notStarted = "NVRM: GPU 0009:01:00.0: RmInitAdapter failed! (0x25:0x40:1249)\n"
	)
	var many string
	for _, word := range strings.Fields("one two three four five six seven") {
		many += "NVRM: assertion " + word + "\n"
	}
	for name, c := range map[string]struct {
		log   string
		worst record.Verdict
		shown []string // the end of each message
	}{
		"from the kernel":    {"<4>[   12.500000] " + refused, record.Pass, []string{"FORCE_PCIE"}},
		"with its thread":    {"<4>[   12.500000][ T4711] " + refused, record.Pass, []string{"FORCE_PCIE"}},
		"from syslog":        {"Jan  3 09:00:00 a kernel: " + refused, record.Pass, []string{"FORCE_PCIE"}},
		"beside a failure":   {"[1.0] " + notMovable + "6\n[2.0] " + notMovable + "a0\n" + notStarted, record.Fail, []string{"0x48426"}},
		"of an earlier boot": {refused + "[    0.000000] Linux version 6.8.0\n", record.Pass, nil},
		"a driver's start":   {"[9.0] NVRM: loading NVIDIA UNIX Open Kernel Module for aarch64  580.82.07\n", record.Pass, nil},
		"too many":           {many, record.Pass, []string{"one", "four", "five", "six", "seven"}},
	} {
		n := parseMachine(t, `gpu {"pci": "0008:01:00.0"}`)
		found := checkKernelLog(takeSnapshot(n, Options{KernelLog: c.log}))
		shown := slices.DeleteFunc(slices.Clone(found), func(f record.Finding) bool { return f.ID != findingid.KernelLog })
		isShown := func(f record.Finding, end string) bool {
			return f.Verdict == record.NA && strings.HasSuffix(f.Got, end)
		}
		if record.Worst(found) != c.worst || !slices.EqualFunc(shown, c.shown, isShown) {
			t.Errorf("%s: %+v", name, found)
		}
		later := checkKernelLog(takeSnapshot(n, Options{KernelLog: c.log, Since: ReadCounters(n, Options{})}))
		if !slices.EqualFunc(later[max(len(later)-len(c.shown), 0):], c.shown, isShown) {
			t.Errorf("%s, after a load: %+v", name, later)
		}
	}
}
