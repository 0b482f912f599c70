package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// maxUnreadable is the number of a GPU's values that may be unreadable without a failure. A sensor may fail on a working GPU.
const maxUnreadable = 1

// GPUFaults judges the errors and requests of the GPU driver. A GPU without any gets no finding.
func GPUFaults(gpus []record.GPU, from Origin, node string) (out []record.Finding) {
	if slices.ContainsFunc(gpus, func(g record.GPU) bool { return g.Fault == record.DriverMismatch }) {
		return []record.Finding{{ID: findingid.GPUDriver, Node: node, Subject: "GPU driver", Device: record.Device{Class: record.GPUs},
			Verdict: record.Fail, Got: "the NVIDIA library and the loaded kernel module have different versions", Want: "one version",
			Evidence: []record.Evidence{from.evidence("", "Driver/library version mismatch")},
			Remedy:   "reboot after a driver update; in a container, use the host's library"}}
	}
	for _, g := range gpus {
		add := func(id string, v record.Verdict, got, want, remedy string) {
			f := gpuFinding(id, node, g)
			f.Verdict, f.Got, f.Want, f.Remedy = v, got, want, remedy
			f.Evidence = []record.Evidence{from.evidence("", cmp.Or(joinNames(g.Errors), got))}
			if g.Fault != "" && g.PCI == "" { // so that an Xid, which has only an address, can explain it
				f.Device = record.Device{Class: record.GPUs}
			}
			out = append(out, f)
		}
		const inspect = "check the kernel log (Xid) and the cooling, then reset the GPU or power-cycle the node"
		action := g.Recovery
		v, remedy := judgeRecovery(action)
		if g.Fault == record.ResetRequired && v != record.Fail {
			action = record.RecoveryReset
			v, remedy = judgeRecovery(action)
		}
		if v != record.Pass {
			add(findingid.GPURecovery, v, recoveryText(action), "no request", remedy)
		}
		switch {
		case g.Fault == record.GPULost:
			add(findingid.GPUCount, record.Fail, "the GPU does not respond", "an answer",
				"check the kernel log (Xid 79) and lspci, then reboot or power-cycle the node")
		case g.Fault != "":
		case g.Unreadable == maxUnreadable:
			add(findingid.GPUDriver, record.Warn, "the driver cannot read 1 of its values (ERR!)", "no ERR!", inspect)
		case g.Unreadable > maxUnreadable:
			add(findingid.GPUDriver, record.Fail, fmt.Sprintf("the driver cannot read %d of its values (ERR!)", g.Unreadable),
				"no ERR!", inspect)
		case len(g.Errors) > 0:
			add(findingid.GPUDriver, record.Unknown, joinNames(g.Errors), "", "compare with nvidia-smi -q, and check the kernel log")
		}
	}
	return out
}

// judgeRecovery returns the verdict and the remedy for a request of the driver. As in DCGM (MonitorGpuRecoveryAction), a
// reset or a reboot fails. The other requests can follow from the fault of a peer.
func judgeRecovery(action record.Recovery) (record.Verdict, string) {
	const cause = "; the kernel log (Xid) shows the cause"
	switch action {
	case "", record.RecoveryNone:
		return record.Pass, ""
	case record.RecoveryReset, record.RecoveryDrainAndReset, record.RecoveryBusReset:
		return record.Fail, "drain the node and reset the GPU" + cause
	case record.RecoveryReboot, record.RecoverySystemReboot:
		return record.Fail, "drain the node and reboot it" + cause
	}
	return record.Warn, "stop the jobs that use this GPU's peers, then check again" + cause
}

func recoveryText(action record.Recovery) string {
	return "the driver requests a recovery action: " + strings.ReplaceAll(string(action), "_", " ")
}

// NeedsNoAction reports whether the driver says that a GPU works, and waits for no reset. Old drivers do not say.
func NeedsNoAction(g record.GPU) bool {
	waits := is(g.RemapPending, true) || is(g.RetiredPending, true) || is(g.RepairPending, true)
	return g.Recovery == record.RecoveryNone && g.Fault == "" && !waits
}
