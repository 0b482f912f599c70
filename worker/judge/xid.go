package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// Xid is an error that the NVIDIA driver wrote to the kernel log.
type Xid struct {
	PCI  string // "0000:3b:00"
	Code int
	Line string // the log line, shortened

	// Only a live node knows these.
	Settled bool          // it was logged before the test, and the driver now reports that no action is due
	Age     time.Duration // 0 if unknown
}

// isNonfatal reports whether the driver marked the error as nonfatal. Each NVLink 5 code (Xid 144 to 150) has a
// fatal and a nonfatal form.
func (x Xid) isNonfatal() bool {
	l := strings.ToLower(x.Line)
	return strings.Contains(l, "nonfatal") || strings.Contains(l, "non-fatal")
}

// recovery returns the action that an Xid 154 requests, or "": "… changed from 0x0 (None) to 0x2 (Node Reboot Required)".
func (x Xid) recovery() record.Recovery {
	var number uint64
	_, to, _ := strings.Cut(x.Line, " to 0x")
	if n, _ := fmt.Sscanf(to, "%x", &number); n != 1 || x.Code != 154 {
		return ""
	}
	return record.RecoveryOf(number)
}

// xidClasses classifies Xid codes after NVIDIA's Xid catalog. Where the catalog and common practice disagree, the
// milder verdict applies.
var xidClasses = []struct {
	codes   []int
	verdict record.Verdict
	what    string
	remedy  string
}{
	{[]int{79}, record.Fail, "the GPU has fallen off the bus", "reboot; if it recurs, reseat the GPU and check its power and PCIe slot"},
	{[]int{48}, record.Fail, "double-bit memory error", "drain the node and reset the GPU; if it recurs, replace it"},
	{[]int{62, 64, 80, 95, 109, 119, 120, 136, 140, 143, 155, 156}, record.Fail,
		"the GPU or its firmware processor halted or had a memory fault",
		"reset the GPU; if it recurs, replace it"},
	{[]int{74, 144, 145, 146, 147, 148, 149, 150}, record.Fail, "NVLink error",
		"read the NVLink counters and reset the GPUs and NVSwitches; if it recurs, the link's GPU, baseboard or switch is faulty"},
	{[]int{56, 57, 58, 65, 68, 69, 73, 81, 92}, record.Warn, "driver or hardware error",
		"check which job was running; if it recurs only on this GPU, replace it"},
	{[]int{13, 31}, record.Warn, "a program made an invalid access",
		"check the program first; if it recurs with other programs only on this GPU, suspect the GPU"},
	{[]int{94}, record.Warn, "contained uncorrectable memory error, which terminated one program",
		"restart that program, and reset the GPU when it is idle to remap the memory; if it recurs, replace it"},
	{[]int{154}, record.Warn, "the driver recommends a recovery action", "take the action that the log line names"},
	{[]int{63, 43, 38, 44, 45}, record.Pass, "informational, no action needed", ""},
}

// Xids judges the Xids of a log. It returns one finding per GPU and code.
func Xids(log []Xid, node string, from Origin) []record.Finding {
	f := record.Finding{ID: findingid.GPUXid, Node: node, Subject: "kernel log", Verdict: record.Pass, Got: "no Xid"}
	if len(log) == 0 {
		return []record.Finding{f}
	}
	type key struct {
		pci      string
		code     int
		nonfatal bool
	}
	count, shown := map[key]int{}, map[key]bool{}
	requests := map[string]Xid{} // the last of each GPU, which replaces the earlier ones
	var out []record.Finding
	for _, x := range log {
		if x.recovery() != "" {
			requests[x.PCI] = x
		}
		count[key{x.PCI, x.Code, x.isNonfatal()}]++
		shown[key{pci: x.PCI, code: x.Code}] = true
	}
	for _, x := range log {
		k := key{x.PCI, x.Code, x.isNonfatal()}
		if count[k] == 0 {
			continue
		}
		g := record.Finding{ID: findingid.GPUXid, Node: node, Subject: "GPU " + cmp.Or(x.PCI, "at an unknown address"),
			Device: record.Device{PCI: x.PCI}, Verdict: record.Warn, Want: "no Xid",
			Got: fmt.Sprintf("Xid %d × %d: unknown code", x.Code, count[k]), Remedy: "look it up in NVIDIA's Xid catalog",
			Evidence: []record.Evidence{from.evidence("", x.Line)}}
		for _, c := range xidClasses {
			if slices.Contains(c.codes, x.Code) {
				g.Verdict, g.Remedy = c.verdict, c.remedy
				g.Got = fmt.Sprintf("Xid %d × %d: %s", x.Code, count[k], c.what)
				if k.nonfatal && c.verdict == record.Fail {
					g.Verdict, g.Got = record.Warn, g.Got+", nonfatal: the driver recovered"
					g.Remedy = "watch for a recurrence; then " + c.remedy
				}
			}
		}
		if _, cause, ok := strings.Cut(x.Line, "caused by previous Xid "); ok && g.Verdict == record.Pass {
			var code int
			if n, _ := fmt.Sscanf(cause, "%d", &code); n == 1 && !shown[key{pci: x.PCI, code: code}] {
				g.Verdict, g.Remedy = record.Warn, "provide the complete log; the earlier Xid determines the severity"
				g.Got = fmt.Sprintf("Xid %d × %d: a program was terminated by Xid %d, which is missing from the log",
					x.Code, count[k], code)
			}
		}
		if last, ok := requests[x.PCI]; ok && x.Code == last.Code {
			g.Verdict, g.Remedy = judgeRecovery(last.recovery())
			g.Got = fmt.Sprintf("Xid %d × %d: %s", x.Code, count[k], recoveryText(last.recovery()))
			g.Evidence = []record.Evidence{from.evidence("", last.Line)}
		}
		if g.Verdict == record.Fail {
			judgeAge(&g, x, count[k], requests[x.PCI])
		}
		delete(count, k)
		out = append(out, g)
	}
	return out
}

// judgeAge turns the failure about n Xids like x into a warning if they are over: a reset of the GPU leaves them in the log.
// lastRequest is the GPU's last request for an action, which the driver's present answer replaces.
func judgeAge(f *record.Finding, x Xid, n int, lastRequest Xid) {
	if x.Code == lastRequest.Code {
		x, n = lastRequest, 1
	}
	if !x.Settled || n > 1 {
		f.Remedy += "; a reboot clears the kernel log"
		return
	}
	f.Verdict = record.Warn
	f.Got += fmt.Sprintf(" (%s; no action is due now)", ageText(x.Age))
	f.Remedy = "if the GPU has not been reset since, " + f.Remedy
}

func ageText(age time.Duration) string {
	const day = 24 * time.Hour
	in := func(unit time.Duration, name string) string {
		return textfmt.Count(int(age.Round(unit)/unit), name) + " ago"
	}
	switch {
	case age <= 0:
		return "before the test"
	case age < 2*time.Hour:
		return in(time.Minute, "minute")
	case age < 2*day:
		return in(time.Hour, "hour")
	}
	return in(day, "day")
}
