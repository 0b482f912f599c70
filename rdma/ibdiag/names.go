package ibdiag

import (
	"iter"
	"maps"
)

// counterNames maps the counter names of infiniband-diags to those of the kernel.
var counterNames = map[string]string{
	"SymbolErrorCounter": "symbol_error", "SymbolErrors": "symbol_error", "LinkErrorRecoveryCounter": "link_error_recovery",
	"LinkRecovers": "link_error_recovery", "LinkDownedCounter": "link_downed", "LinkDowned": "link_downed",
	"PortRcvErrors": "port_rcv_errors", "RcvErrors": "port_rcv_errors", "PortRcvRemotePhysicalErrors": "port_rcv_remote_physical_errors",
	"RcvRemotePhysErrors":      "port_rcv_remote_physical_errors",
	"PortRcvSwitchRelayErrors": "port_rcv_switch_relay_errors", "RcvSwRelayErrors": "port_rcv_switch_relay_errors",
	"PortXmitDiscards": "port_xmit_discards",
	"XmtDiscards":      "port_xmit_discards", "PortXmitConstraintErrors": "port_xmit_constraint_errors",
	"XmtConstraintErrors":     "port_xmit_constraint_errors",
	"PortRcvConstraintErrors": "port_rcv_constraint_errors", "RcvConstraintErrors": "port_rcv_constraint_errors",
	"LocalLinkIntegrityErrors": "local_link_integrity_errors", "LinkIntegrityErrors": "local_link_integrity_errors",
	"ExcessiveBufferOverrunErrors": "excessive_buffer_overrun_errors", "ExcBufOverrunErrors": "excessive_buffer_overrun_errors",
	"VL15Dropped": "VL15_dropped", "PortXmitWait": "port_xmit_wait", "XmtWait": "port_xmit_wait",
}

// KernelName returns the kernel's name for a counter of infiniband-diags, or "".
func KernelName(printed string) string { return counterNames[printed] }

// KernelNames returns every result of KernelName, some of them twice.
func KernelNames() iter.Seq[string] { return maps.Values(counterNames) }

// KernelCounters returns the known counters of infiniband-diags under the kernel's names.
func KernelCounters(printed map[string]uint64) map[string]uint64 {
	counters := map[string]uint64{}
	for name, value := range printed {
		if counterNames[name] != "" {
			counters[counterNames[name]] = value
		}
	}
	return counters
}
