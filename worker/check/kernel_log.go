package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"busbw/reports/findingid"
	"busbw/reports/lazyregexp"
	"busbw/reports/record"
	"busbw/worker/capture/logs"
	"busbw/worker/judge"
)

// kernelLogFiles lists where distributions keep the kernel log. The first that exists is read.
var kernelLogFiles = []string{"var/log/kern.log", "var/log/messages", "var/log/dmesg"}

// bootLine matches the kernel's first message.
var bootLine = lazyregexp.New(`(?:^|kernel: |\[ *0\.\d+\] )Linux version \d`)

// sinceLastBoot removes earlier boots from a log file: no repair could clear their errors.
func sinceLastBoot(log string) string {
	start, at := 0, 0
	for line := range strings.Lines(log) {
		if strings.Contains(line, "Linux version") && bootLine.MatchString(line) {
			start = at
		}
		at += len(line)
	}
	return log[start:]
}

// readKernelLog returns the log of the last boot, or "" if it cannot be read.
func (s *snapshot) readKernelLog() (log string, from judge.Origin) {
	if s.opts.KernelLog != "" {
		return sinceLastBoot(s.opts.KernelLog), "kernel log"
	}
	for _, name := range kernelLogFiles {
		if log = s.readFile(name); log != "" {
			return sinceLastBoot(log), judge.Origin("/" + name)
		}
	}
	return "", ""
}

// countXids returns how often each Xid is in the log.
func (s *snapshot) countXids() map[judge.Xid]int {
	log, from := s.readKernelLog()
	xids, _ := logs.ParseKernel(log, "", from)
	count := map[judge.Xid]int{}
	for _, x := range xids {
		count[x]++
	}
	return count
}

func checkKernelLog(s *snapshot) []record.Finding {
	if len(s.pci) == 0 && len(s.GPUs) == 0 {
		return []record.Finding{newFinding(findingid.GPUXid, "kernel log", record.NA, "no GPU or RDMA device on the PCI bus")}
	}
	log, from := s.readKernelLog()
	if log == "" {
		f := newFinding(findingid.GPUXid, "kernel log", record.Unknown, "the kernel log cannot be read")
		f.Remedy = "run as root, or allow unprivileged access (kernel.dmesg_restrict=0)"
		return []record.Finding{f}
	}
	xids, out := logs.ParseKernel(s.withoutOtherPorts(log), "", from)
	if xids = s.dateXids(xids); len(xids) > 0 {
		out = append(judge.Xids(xids, "", from), out...)
	}
	out = slices.DeleteFunc(out, func(f record.Finding) bool { return s.isOnHiddenCard(f.Device) })
	if len(out) == 0 {
		out = []record.Finding{newFinding(findingid.GPUXid, "kernel log", record.Pass, "no Xid or hardware errors")}
	}
	return out
}

// dateXids adds what only a live node knows. Old Xids are told from new ones by their lines, so no clock decides a verdict.
// After a load it drops the codes that have not recurred, because the first checks have reported them.
func (s *snapshot) dateXids(xids []judge.Xid) []judge.Xid {
	old := maps.Clone(cmp.Or(s.opts.Since, s.first).xids)
	needsNoAction := map[string]bool{}
	for _, g := range s.GPUs {
		needsNoAction[record.Device{PCI: g.PCI}.Card()] = g.PCI != "" && judge.NeedsNoAction(g)
	}
	var uptime float64
	fmt.Sscan(s.readFile("proc/uptime"), &uptime)
	isNew := map[judge.Xid]bool{} // by GPU and code
	for i, x := range xids {
		if old[x] == 0 {
			isNew[judge.Xid{PCI: x.PCI, Code: x.Code}] = true
			continue
		}
		old[x]--
		xids[i].Settled, xids[i].Age = needsNoAction[x.PCI], lineAge(x.Line, s.first.at, uptime)
	}
	return slices.DeleteFunc(xids, func(x judge.Xid) bool { return s.opts.Since != nil && !isNew[judge.Xid{PCI: x.PCI, Code: x.Code}] })
}

// sinceBoot matches the kernel's own time stamp, in seconds.
var sinceBoot = lazyregexp.New(`\[ *(\d{1,9}\.\d+)\]`)

// lineAge returns the age of a log line, or 0 if it is unknown. uptime is in seconds.
func lineAge(line string, now time.Time, uptime float64) time.Duration {
	first, _, _ := strings.Cut(line, " ")
	at, err := time.Parse(time.RFC3339, first)
	if err != nil { // the traditional format of syslog has no year
		at, err = time.ParseInLocation(time.Stamp, line[:min(len(line), len(time.Stamp))], now.Location())
		if at = at.AddDate(now.Year(), 0, 0); at.After(now.AddDate(0, 0, 1)) { // a day allows for another time zone
			at = at.AddDate(-1, 0, 0)
		}
	}
	if err == nil && at.Before(now) {
		return now.Sub(at)
	}
	if m := sinceBoot.FindStringSubmatch(line); m != nil {
		logged, _ := time.ParseDuration(m[1] + "s")
		return max(time.Duration(uptime*float64(time.Second))-logged, 0)
	}
	return 0
}
