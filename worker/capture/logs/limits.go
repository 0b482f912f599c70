package logs

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

var (
	limitUlimit   = lazyregexp.New(`(?i)max locked memory\s+\(k?bytes, -l\)\s+(\d+|unlimited)`)
	limitProc     = lazyregexp.New(`^\s*Max locked memory\s+(\d+|unlimited)\s+(\d+|unlimited)\s+bytes`)
	limitUCX      = lazyregexp.New(`max locked memory \(ulimit -l\).*\(current: (\d+) kbytes\)`)
	ulimitCommand = lazyregexp.New(`ulimit -[HS]?l\s*$`)
	limitRemark   = lazyregexp.New(`(?:ulimit -[HS]?l|[Mm]emlock(?: limit)?)\s*[:=]\s*(\d+|unlimited)\s*(?:kB|kbytes|KiB)?\s*$`)
	limitsConf    = lazyregexp.New(`^\s*[\w*@%.-]+\s+(?:soft|hard|-)\s+memlock\s+(\d+|unlimited|infinity)\s*$`)
	limitValue    = lazyregexp.New(`^\s*(\d+|unlimited)\s*$`)
	limitSystemd  = lazyregexp.New(`^\s*LimitMEMLOCK(?:Soft)?=(\d+|infinity)\s*$`)
	limitPrlimit  = lazyregexp.New(`^\s*MEMLOCK\s+max locked-in-memory.*?\s(\d+|unlimited)\s+(\d+|unlimited)\s+bytes`)
	capEff        = lazyregexp.New(`^\s*CapEff:\s*([0-9a-fA-F]{8,16})\s*$`)
	// allocationFailed matches the words of other programs than NCCL.
	allocationFailed = lazyregexp.New(`[Cc]ouldn'?t allocate MR|Failed to (?:create|register) (?:CQ|MR).*memory`)
)

// limitWords is a fast filter: every line about the limit contains one of these words.
var limitWords = []string{"locked", "ulimit", "emlock", "MEMLOCK", "CapEff", "ibv_", "llocate MR", "Failed to "}

// limitUnknown marks a limit that the output has not shown yet. -1 means unlimited.
const limitUnknown = -2

// configuredLimit is the origin of a limit that may not be in effect.
const configuredLimit judge.Origin = "limits.conf"

// parseMemlock returns the lowest limit that a section shows.
func parseMemlock(s section.Section) judge.Memlock {
	m := judge.Memlock{Origin: "limits", Node: s.Node, Bytes: limitUnknown, Needed: true}
	afterUlimit := false
	for _, l := range s.Lines {
		if afterUlimit {
			keepLowest(&m, "ulimit -l", limitValue.FindStringSubmatch(l), 1024)
		}
		afterUlimit = false
		if !section.ContainsAny(l, limitWords) {
			continue
		}
		afterUlimit = ulimitCommand.MatchString(l)
		keepLowest(&m, "ulimit -l", limitRemark.FindStringSubmatch(l), 1024)
		keepLowest(&m, configuredLimit, limitsConf.FindStringSubmatch(l), 1024)
		keepLowest(&m, "ulimit -a", limitUlimit.FindStringSubmatch(l), 1024)
		keepLowest(&m, "/proc/self/limits", limitProc.FindStringSubmatch(l), 1)
		keepLowest(&m, "prlimit", limitPrlimit.FindStringSubmatch(l), 1)
		keepLowest(&m, "systemd", limitSystemd.FindStringSubmatch(l), 1)
		keepLowest(&m, "message", limitUCX.FindStringSubmatch(l), 1024)
		if v := capEff.FindStringSubmatch(l); v != nil {
			if n, err := strconv.ParseUint(v[1], 16, 64); err == nil {
				p := n&(1<<14) != 0 // CAP_IPC_LOCK
				m.Privileged = &p
			}
		}
	}
	return m
}

// checkMemlock judges the limit and the failed calls in some lines of a section. ofSection is the limit in all of its lines.
func checkMemlock(s section.Section, ofSection judge.Memlock) []record.Finding {
	suspect, message := "", "" // a failure without a reason, and one for lack of memory
	cause := nccllog.FailedAllocation()
	for _, l := range s.Lines {
		if !section.ContainsAny(l, limitWords) {
			continue
		}
		switch d, known := nccllog.Diagnose(l); {
		case limitUCX.MatchString(l):
			message = l
		case message != "" || suspect != "":
		case known && d.IsOutOfMemory():
			cause, message = d.Cause, l
		case known && d.ID == findingid.Memlock, allocationFailed.MatchString(l):
			suspect = l
		}
	}
	if suspect != "" && registersGPUMemory(s) {
		suspect = "" // CheckGPURegistration reports this
	}
	m := parseMemlock(s)
	if refused := cmp.Or(message, suspect); refused != "" {
		m = ofSection
		m.Refused = section.Shorten(refused)
		if m.IsAmple() && m.Origin == configuredLimit {
			m.Bytes = limitUnknown
		}
	}
	if m.Bytes == limitUnknown {
		if m.Refused == "" {
			return nil
		}
		return []record.Finding{{ID: cause.ID, Node: s.Node, Subject: "locked memory", Verdict: cause.Verdict,
			Got: cause.What, Want: "unlimited", Remedy: cause.Remedy, Evidence: []record.Evidence{{From: "message", Value: m.Refused}}}}
	}
	out := judge.MemlockLimit(m)
	if strings.Contains(message, "UCX") && strings.Contains(message, "ibv_create_cq") {
		out[0].Remedy += "; if the job does not need RDMA, it continued without it"
	}
	return out
}

// isOfCause reports whether a finding with this id has judged the cause of a message.
func isOfCause(id, cause string) bool {
	return id == cause || id == findingid.MemlockRegister && cause == findingid.Memlock
}

// keepLowest takes the limit that a pattern matched, in units of so many bytes, if it is the lowest so far. match may be nil.
func keepLowest(m *judge.Memlock, from judge.Origin, match []string, unit int64) {
	if match == nil {
		return
	}
	n := int64(-1)
	if v := match[1]; v != "unlimited" && v != "infinity" {
		n, _ = strconv.ParseInt(v, 10, 64)
		n *= unit
	}
	confirms := n == m.Bytes && m.Origin == configuredLimit
	if m.Bytes == limitUnknown || confirms || n >= 0 && (m.Bytes < 0 || n < m.Bytes) {
		m.Bytes, m.Origin = n, from
	}
}

// dfShm matches "tmpfs 64M 0 64M 0% /dev/shm", in any of df's units.
var dfShm = lazyregexp.New(`^\s*\S+\s+(?:tmpfs\s+)?(\d+(?:[.,]\d+)?)([KMGTP]?)i?B?\s.*\s(\d+)%\s+/dev/shm\s*$`)

var dfHeader = lazyregexp.New(`^\s*Filesystem\s+(1M|1024|1K|512B?|1B)-blocks`)

// CheckShm checks the size of /dev/shm in the output of df. Sizes without a unit are in KiB unless the header names
// a block size.
func CheckShm(s section.Section) (out []record.Finding) {
	blockSize, inodes := 1024.0, false
	for _, l := range s.Lines {
		if m := dfHeader.FindStringSubmatch(l); m != nil {
			blockSize = map[string]float64{"1M": 1 << 20, "1K": 1024, "1024": 1024, "512": 512, "512B": 512, "1B": 1}[m[1]]
		}
		if strings.Contains(l, "Mounted on") {
			inodes = strings.Contains(l, "Inodes")
		}
		m := dfShm.FindStringSubmatch(l)
		if m == nil || inodes {
			continue
		}
		unit := blockSize
		if i := strings.Index("KMGTP", m[2]); m[2] != "" {
			unit = float64(int64(1024) << (10 * i))
		}
		size := section.Float(strings.ReplaceAll(m[1], ",", ".")) * unit
		f := judge.SharedMemory(int64(min(size, 1<<60)), "df", section.Shorten(l), s.Node)
		if used := section.Float(m[3]); f.Verdict == record.Pass && used >= 90 && size*(100-used)/100 < 1<<30 {
			f.Verdict, f.Got, f.Want = record.Warn, f.Got+", "+m[3]+" % in use", "1 GiB or more free"
			f.Remedy = "remove the files that finished jobs left there (ls -l /dev/shm)"
		}
		if len(out) < section.MaxItems && !slices.ContainsFunc(out, func(o record.Finding) bool { return o.Got == f.Got }) {
			out = append(out, f)
		}
	}
	return out
}
