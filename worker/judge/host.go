package judge

import (
	"cmp"
	"fmt"

	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
)

// Memlock describes a locked-memory limit (RLIMIT_MEMLOCK).
type Memlock struct {
	Origin
	Node, Subject string
	Bytes         int64  // −1 if unlimited
	Privileged    *bool  // CAP_IPC_LOCK, which overrides the limit; nil if unknown
	Refused       string // the error of a failed memory registration, if any
	Needed        bool   // the node uses RDMA
	OnlySoft      bool   // there is no hard limit, so the user can lift this one
}

const (
	// MinMemlock is the smallest limit that does not fail. It is twice what a pair test registers for eight ports by default.
	MinMemlock = 512 << 20
	// AmpleMemlock is the smallest limit that counts as unlimited. Some distributions give a login an eighth of the RAM.
	AmpleMemlock = 64 << 30
)

// IsAmple reports whether the limit counts as unlimited. CAP_IPC_LOCK does not prove that: in a user namespace, it lifts nothing.
func (m Memlock) IsAmple() bool { return m.Bytes == -1 || m.Bytes >= AmpleMemlock }

// MemlockLimit judges a locked-memory limit. It must be the limit of the process that registers memory, which may differ
// from that of a login shell.
func MemlockLimit(m Memlock) []record.Finding {
	f := record.Finding{ID: findingid.Memlock, Node: m.Node, Subject: cmp.Or(m.Subject, "locked memory"),
		Verdict: record.Pass, Want: "unlimited"}
	f.Got = "unlimited"
	if m.Bytes >= 0 {
		f.Got = fmt.Sprintf("%d kB", m.Bytes/1024)
	}
	f.Evidence = []record.Evidence{m.evidence("max locked memory", f.Got)}
	if m.Refused != "" {
		f.Evidence = append(f.Evidence, record.Evidence{From: "message", Value: m.Refused})
	}
	remedy := "raise the limit where the ranks run: " +
		"systemd unit (LimitMEMLOCK=infinity), limits.conf and a new login, container (--ulimit memlock=-1 --cap-add=IPC_LOCK), " +
		"Slurm (PropagateResourceLimits)"
	if m.OnlySoft {
		remedy = "busbw lifts this soft limit for itself, but other jobs keep it: add ulimit -l unlimited at the top of your " +
			"shell's startup file, or " + remedy
	}
	switch {
	case m.IsAmple() && m.Refused != "":
		refusal := record.Finding{ID: findingid.MemlockRegister, Node: m.Node, Subject: "registering memory", Verdict: record.Fail,
			Got: "refused, although locked memory is " + f.Got, Evidence: f.Evidence, Remedy: nccllog.RemedyBeyondMemlock(m.Refused)}
		return []record.Finding{refusal}
	case m.IsAmple():
	case m.Refused != "":
		f.Verdict, f.Remedy = record.Fail, remedy
	case m.Privileged != nil && *m.Privileged:
		f.Got += ", but this process is exempt (CAP_IPC_LOCK)"
	case !m.Needed:
		f.Verdict, f.Got = record.NA, f.Got+"; sufficient without RDMA devices"
	case m.Bytes >= MinMemlock:
		warnByDesign(&f, fmt.Sprintf("a process can register no more than %.3g GiB of host memory", float64(m.Bytes)/(1<<30)), remedy)
	default:
		f.Verdict, f.Remedy = record.Fail, remedy
	}
	return []record.Finding{f}
}

// MinShmBytes is what NCCL's shared memory transport may need on a full node.
const MinShmBytes = 1 << 30

// SharedMemory judges the size of /dev/shm.
func SharedMemory(bytes int64, from Origin, line, node string) record.Finding {
	f := record.Finding{ID: findingid.Shm, Node: node, Subject: "/dev/shm", Verdict: record.Pass,
		Want: "1 GiB or more (NCCL's shared memory transport)",
		Got:  fmt.Sprintf("%d MiB", bytes>>20), Evidence: []record.Evidence{from.evidence("", line)}}
	if bytes < MinShmBytes {
		f.Verdict, f.Remedy = record.Warn, "enlarge /dev/shm; in containers use --shm-size=1g, or an emptyDir of medium Memory"
	}
	return f
}
