package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Xid is an error that the NVIDIA driver wrote to the kernel log.
type Xid struct {
	PCI  string // "0000:3b:00"
	Code int
	Line string // the log line, shortened

	// Only a live node knows these.
	Settled bool          // it was logged before the test, and the driver now reports that no action is due
	Lasting bool          // the driver does not report whether an action is due
	Age     time.Duration // 0 if it is new, or unknown
	At      time.Time     // zero if unknown; only differences are meaningful
}

var saysNonfatal = lazyregexp.AnyWord("nonfatal", "non-fatal")

// isNonfatal reports whether the driver marked the error as nonfatal. Each NVLink 5 code (Xid 144 to 150) has a
// fatal and a nonfatal form.
func (x Xid) isNonfatal() bool {
	return saysNonfatal(x.Line)
}

// recovery returns the action that an Xid 154 requests, or "": "… changed from 0x0 (None) to 0x2 (Node Reboot Required)".
func (x Xid) recovery() record.Recovery {
	if x.Code != 154 {
		return ""
	}
	var number uint64
	_, to, _ := strings.Cut(x.Line, " to 0x")
	if n, _ := fmt.Sscanf(to, "%x", &number); n != 1 {
		return ""
	}
	return record.RecoveryOf(number)
}

// xidClasses classifies Xid codes after NVIDIA's Xid catalog. Where the catalog and common practice disagree, the
// milder verdict applies. Xid 171 and 172 accompany Xid 48, for DRAM and SRAM. Xid 137 is an invalid access to a peer over NVLink.
var xidClasses = []struct {
	codes   []int
	verdict record.Verdict
	what    string
	remedy  string
}{
	{[]int{79}, record.Fail, "the GPU has fallen off the bus", "reboot; if it recurs, reseat the GPU and check its power and PCIe slot"},
	{[]int{48, 171, 172}, record.Fail, "double-bit memory error", "drain the node and reset the GPU; if it recurs, replace it"},
	{[]int{62, 64, 80, 95, 109, 119, 120, 136, 140, 143, 155, 156}, record.Fail,
		"the GPU or its firmware processor halted or had a memory fault",
		"reset the GPU; if it recurs, replace it"},
	{[]int{74, 144, 145, 146, 147, 148, 149, 150}, record.Fail, "NVLink error",
		"read the NVLink counters and reset the GPUs and NVSwitches; if it recurs, the link's GPU, baseboard or switch is faulty"},
	{[]int{56, 57, 58, 65, 68, 69, 73, 81, 92}, record.Warn, "driver or hardware error",
		"check which job was running; if it recurs only on this GPU, replace it"},
	{[]int{13, 31, 137}, record.Warn, "a program made an invalid access",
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
	alike, shown := map[key][]Xid{}, map[key]bool{}
	requests := map[string]Xid{} // the last of each GPU, which replaces the earlier ones
	var order []key
	var out []record.Finding
	for _, x := range log {
		if x.recovery() != "" {
			requests[x.PCI] = x
		}
		k := key{x.PCI, x.Code, x.isNonfatal()}
		if alike[k] == nil {
			order = append(order, k)
		}
		alike[k] = append(alike[k], x)
		shown[key{pci: x.PCI, code: x.Code}] = true
	}
	for _, k := range order {
		x, n := alike[k][0], len(alike[k])
		g := record.Finding{ID: findingid.GPUXid, Node: node, Subject: "GPU " + cmp.Or(x.PCI, "at an unknown address"),
			Device: record.Device{PCI: x.PCI}, Verdict: record.Warn, Want: "no Xid",
			Got: fmt.Sprintf("Xid %d × %d: unknown code", x.Code, n), Remedy: "look it up in NVIDIA's Xid catalog",
			Evidence: []record.Evidence{from.evidence("", x.Line)}}
		for _, c := range xidClasses {
			if slices.Contains(c.codes, x.Code) {
				g.Verdict, g.Remedy = c.verdict, c.remedy
				g.Got = fmt.Sprintf("Xid %d × %d: %s", x.Code, n, c.what)
				if k.nonfatal && c.verdict == record.Fail {
					g.Verdict, g.Got = record.Warn, g.Got+", nonfatal: the driver recovered"
					g.Remedy = "watch for a recurrence; then " + c.remedy
				}
			}
		}
		if _, cause, ok := strings.Cut(x.Line, "caused by previous Xid "); ok && g.Verdict == record.Pass {
			var code int
			if _, err := fmt.Sscanf(cause, "%d", &code); err == nil && !shown[key{pci: x.PCI, code: code}] {
				g.Verdict, g.Remedy = record.Warn, "provide the complete log; the earlier Xid determines the severity"
				g.Got = fmt.Sprintf("Xid %d × %d: a program was terminated by Xid %d, which is missing from the log",
					x.Code, n, code)
			}
		}
		if last, ok := requests[x.PCI]; ok && x.Code == last.Code {
			g.Verdict, g.Remedy = judgeRecovery(last.recovery())
			g.Got = fmt.Sprintf("Xid %d × %d: %s", x.Code, n, recoveryText(last.recovery()))
			g.Evidence = []record.Evidence{from.evidence("", last.Line)}
			alike[k] = []Xid{last}
		}
		historyOf(alike[k]).Judge(&g)
		out = append(out, g)
	}
	return out
}

// historyOf returns the history of the Xids of one GPU and code.
func historyOf(xids []Xid) History {
	times := sliceutil.Map(xids, func(x Xid) time.Time { return x.At })
	h := History{Age: xids[len(xids)-1].Age, Episodes: Episodes(times), Lasting: xids[0].Lasting,
		Unless: "if the GPU has not been reset since"}
	if !slices.ContainsFunc(xids, func(x Xid) bool { return !x.Settled }) {
		h.Settled = "no action is due now"
	}
	return h
}
