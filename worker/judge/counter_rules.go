package judge

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"busbw/rdma"
	"busbw/reports/hardware"
	"busbw/reports/record"
)

// counterRule describes what it means if a counter rises during a measurement (Linux ABI documentation
// sysfs-class-infiniband; mlx5 hw_counters).
type counterRule struct {
	name    string
	verdict record.Verdict
	roce    record.Verdict // the verdict on Ethernet, if it differs
	isOwn   bool           // only the device or its link can raise it, and no peer, congestion or program
	meaning string
	remedy  string
}

const (
	cableRemedy       = "check the cable, and the module and port at both ends"
	receiverRemedy    = "check the receiving program; the fabric is not the cause"
	lossRemedy        = "check the fabric for packet loss"
	pkeyRemedy        = "check the P_Key table"
	retryRemedy       = lossRemedy + ", and that the peer is up"
	flowControlRemedy = "check priority flow control and its buffers"
	kernelLogRemedy   = "check the kernel log, and the NIC's PCIe link and firmware"
	efaRemedy         = "check that the peers are up, and that the security group allows all traffic from and to itself"
)

// MemberFailures counts how often a member of a bond went down (Linux, Documentation/networking/bonding.rst).
const MemberFailures = "link_failure_count"

// counterRules lists the counters of ports that indicate errors or congestion. All others are ignored.
var counterRules = []counterRule{
	{name: "link_downed", verdict: record.Fail, isOwn: true, meaning: "the link went down and could not be retrained", remedy: cableRemedy},
	{name: MemberFailures, verdict: record.Fail, isOwn: true, meaning: "the link went down", remedy: cableRemedy},
	{name: "link_error_recovery", verdict: record.Fail, isOwn: true, meaning: "the link was retrained", remedy: cableRemedy},
	{name: "symbol_error", verdict: record.Fail, isOwn: true, meaning: "symbol errors on the lanes", remedy: cableRemedy},
	{name: "port_rcv_errors", verdict: record.Fail, isOwn: true, meaning: "corrupt packets were received", remedy: cableRemedy},
	{name: "local_link_integrity_errors", verdict: record.Fail, isOwn: true,
		meaning: "the local physical layer exceeded its error threshold", remedy: cableRemedy},
	{name: "excessive_buffer_overrun_errors", verdict: record.Fail, isOwn: true,
		meaning: "a receive buffer overran its flow control credits", remedy: cableRemedy},
	{name: "port_rcv_remote_physical_errors", verdict: record.Pass,
		meaning: "a switch had marked received packets as bad, so the fault is elsewhere", remedy: "check the upstream links"},
	{name: "port_xmit_discards", verdict: record.Warn,
		meaning: "packets were dropped at a congested or inactive egress port", remedy: "check for congestion, and check the remote port"},
	{name: "port_xmit_wait", verdict: record.Pass,
		meaning: "data waited for credits, which is congestion and not an error", remedy: "meaningful only relative to other ports"},
	{name: "VL15_dropped", verdict: record.Warn, meaning: "management packets were dropped", remedy: "check the load on the subnet manager"},
	{name: "port_rcv_switch_relay_errors", verdict: record.Warn,
		meaning: "a switch could not forward packets", remedy: "check the subnet manager's routing"},
	{name: "port_xmit_constraint_errors", verdict: record.Warn, meaning: "partition enforcement dropped packets", remedy: pkeyRemedy},
	{name: "port_rcv_constraint_errors", verdict: record.Warn, meaning: "partition enforcement dropped packets", remedy: pkeyRemedy},
	{name: "hw_counters/req_transport_retries_exceeded", verdict: record.Fail,
		meaning: "a queue pair exceeded its retry count", remedy: retryRemedy},
	{name: "hw_counters/local_ack_timeout_err", verdict: record.Fail, roce: record.Warn,
		meaning: "acknowledgments timed out", remedy: lossRemedy},
	{name: "hw_counters/packet_seq_err", verdict: record.Fail, roce: record.Warn, meaning: "packets were lost", remedy: lossRemedy},
	{name: "hw_counters/implied_nak_seq_err", verdict: record.Fail, roce: record.Warn, meaning: "packets were lost", remedy: lossRemedy},
	{name: "hw_counters/out_of_sequence", verdict: record.Warn,
		meaning: "packets arrived out of order", remedy: lossRemedy + ", unless adaptive routing is on"},
	{name: "hw_counters/roce_adp_retrans", verdict: record.Warn, meaning: "adaptive retransmission", remedy: lossRemedy},
	{name: "hw_counters/roce_adp_retrans_to", verdict: record.Warn, meaning: "adaptive retransmission after a timeout", remedy: lossRemedy},
	{name: "hw_counters/roce_slow_restart", verdict: record.Warn, meaning: "slow restart after loss", remedy: lossRemedy},
	{name: "hw_counters/rnr_nak_retry_err", verdict: record.Warn, meaning: "the receiver was not ready", remedy: receiverRemedy},
	{name: "hw_counters/out_of_buffer", verdict: record.Warn, meaning: "no receive buffer was posted", remedy: receiverRemedy},
	{name: "hw_counters/np_ecn_marked_roce_packets", verdict: record.Pass,
		meaning: "packets arrived with ECN marks", remedy: "normal congestion control"},
	{name: "hw_counters/np_cnp_sent", verdict: record.Pass,
		meaning: "congestion notifications were sent", remedy: "normal congestion control"},
	{name: "hw_counters/rp_cnp_handled", verdict: record.Pass, meaning: "the sender slowed down", remedy: "normal congestion control"},
	{name: "rx_discards_phy", verdict: record.Fail, meaning: "the port dropped packets for lack of buffers", remedy: flowControlRemedy},
	{name: "rx_symbol_err_phy", verdict: record.Warn, isOwn: true, meaning: "symbol errors on the lanes", remedy: cableRemedy},
	{name: "rx_crc_errors_phy", verdict: record.Fail, isOwn: true, meaning: "corrupt frames were received", remedy: cableRemedy},
	{name: "link_down_events_phy", verdict: record.Fail, isOwn: true, meaning: "the link went down", remedy: cableRemedy},
	{name: "rx_pcs_symbol_err_phy", verdict: record.Fail, isOwn: true,
		meaning: "symbol errors remained after correction", remedy: cableRemedy},

	// The same under the names of bnxt_en, ionic and sysfs.
	{name: "rx_fcs_err_frames", verdict: record.Fail, isOwn: true, meaning: "corrupt frames were received", remedy: cableRemedy},
	{name: "frames_rx_bad_fcs", verdict: record.Fail, isOwn: true, meaning: "corrupt frames were received", remedy: cableRemedy},
	{name: "rx_crc_errors", verdict: record.Fail, isOwn: true, meaning: "corrupt frames were received", remedy: cableRemedy},
	{name: "link_down_events", verdict: record.Fail, isOwn: true, meaning: "the link went down", remedy: cableRemedy},
	{name: "carrier_down_count", verdict: record.Fail, isOwn: true, meaning: "the link went down", remedy: cableRemedy},
	{name: "rx_pcs_symbol_err", verdict: record.Fail, isOwn: true, meaning: "symbol errors remained after correction", remedy: cableRemedy},

	// Broadcom (Linux drivers/infiniband/hw/bnxt_re/hw_counters.c). As on other RoCE ports, recovered loss is a warning.
	{name: "hw_counters/max_retry_exceeded", verdict: record.Fail, meaning: "a queue pair exceeded its retry count", remedy: retryRemedy},
	{name: "hw_counters/unrecoverable_err", verdict: record.Fail, isOwn: true,
		meaning: "a queue pair had an unrecoverable error", remedy: kernelLogRemedy},
	{name: "hw_counters/res_tx_pci_err", verdict: record.Fail, isOwn: true, meaning: "PCIe errors while sending", remedy: kernelLogRemedy},
	{name: "hw_counters/res_rx_pci_err", verdict: record.Fail, isOwn: true, meaning: "PCIe errors while receiving", remedy: kernelLogRemedy},
	{name: "hw_counters/to_retransmits", verdict: record.Warn, meaning: "acknowledgments timed out", remedy: lossRemedy},
	{name: "hw_counters/seq_err_naks_rcvd", verdict: record.Warn, meaning: "packets were lost", remedy: lossRemedy},
	{name: "hw_counters/missing_resp", verdict: record.Warn, meaning: "responses were lost", remedy: lossRemedy},
	{name: "hw_counters/oos_drop_count", verdict: record.Warn, meaning: "packets arrived out of order and were dropped", remedy: lossRemedy},
	{name: "hw_counters/rx_roce_errors", verdict: record.Warn, isOwn: true, meaning: "packets were received with errors", remedy: cableRemedy},
	{name: "hw_counters/rx_roce_discards", verdict: record.Warn, meaning: "received packets were dropped", remedy: flowControlRemedy},
	{name: "hw_counters/rnr_naks_rcvd", verdict: record.Warn, meaning: "the receiver was not ready", remedy: receiverRemedy},
	{name: "hw_counters/rx_out_of_buffer", verdict: record.Warn, meaning: "no receive buffer was posted", remedy: receiverRemedy},

	// AMD Pensando Pollara (ionic). The firmware supplies the names, including the misspelled one.
	{name: "hw_counters/req_tx_retry_excd_err", verdict: record.Fail, meaning: "a queue pair exceeded its retry count", remedy: retryRemedy},
	{name: "hw_counters/tx_rdma_ack_timeout", verdict: record.Warn, meaning: "acknowledgments timed out", remedy: lossRemedy},
	{name: "hw_counters/req_rx_pkt_seq_err", verdict: record.Warn, meaning: "packets were lost", remedy: lossRemedy},
	{name: "hw_counters/req_rx_impl_nak_seq_err", verdict: record.Warn, meaning: "packets were lost", remedy: lossRemedy},
	{name: "hw_counters/resp_tx_pkt_seq_err", verdict: record.Warn, meaning: "lost packets were requested again", remedy: lossRemedy},
	{name: "hw_counters/resp_rx_outouf_seq", verdict: record.Warn, meaning: "packets arrived out of order", remedy: lossRemedy},
	{name: "hw_counters/req_rx_rnr_retry_err", verdict: record.Warn, meaning: "the receiver was not ready", remedy: receiverRemedy},
	{name: "hw_counters/resp_rx_outof_buf", verdict: record.Warn, meaning: "no receive buffer was posted", remedy: receiverRemedy},

	// Soft-RoCE (Linux drivers/infiniband/sw/rxe/rxe_hw_counters.c).
	{name: "hw_counters/retry_exceeded_err", verdict: record.Fail, meaning: "a queue pair exceeded its retry count", remedy: retryRemedy},
	{name: "hw_counters/rcvd_seq_err", verdict: record.Warn, meaning: "packets were lost", remedy: lossRemedy},

	// Amazon EFA (Linux drivers/infiniband/hw/efa/efa_verbs.c).
	{name: "hw_counters/unresponsive_remote_events", verdict: record.Fail, meaning: "a peer did not respond", remedy: efaRemedy},
	{name: "hw_counters/impaired_remote_conn_events", verdict: record.Warn, meaning: "a connection was impaired", remedy: efaRemedy},
	{name: "hw_counters/retrans_timeout_events", verdict: record.Warn, meaning: "acknowledgments timed out", remedy: efaRemedy},
	{name: "hw_counters/rdma_read_wr_err", verdict: record.Warn, meaning: "RDMA reads failed", remedy: efaRemedy},
	{name: "hw_counters/rdma_write_wr_err", verdict: record.Warn, meaning: "RDMA writes failed", remedy: efaRemedy},
	{name: "hw_counters/rx_drops", verdict: record.Warn, meaning: "received packets were dropped", remedy: efaRemedy},
	{name: "hw_counters/retrans_pkts", verdict: record.Pass,
		meaning: "packets were sent again", remedy: "meaningful only relative to other ports"},

	// Intel (Linux drivers/infiniband/hw/irdma/verbs.c).
	{name: "hw_counters/tcpRetransSegs", verdict: record.Warn, meaning: "segments were sent again", remedy: lossRemedy},
	{name: "hw_counters/tcpInProtoErrors", verdict: record.Warn, meaning: "segments with protocol errors were received", remedy: lossRemedy},
	{name: "hw_counters/ip4InDiscards", verdict: record.Warn, meaning: "received packets were dropped", remedy: flowControlRemedy},
	{name: "hw_counters/ip6InDiscards", verdict: record.Warn, meaning: "received packets were dropped", remedy: flowControlRemedy},
	{name: "hw_counters/ip4InTruncatedPkts", verdict: record.Warn,
		meaning: "truncated packets were received", remedy: "compare the MTUs along the path"},
	{name: "hw_counters/ip6InTruncatedPkts", verdict: record.Warn,
		meaning: "truncated packets were received", remedy: "compare the MTUs along the path"},
}

// The names that drivers and sysfs have for the same fault of a cable, the most exact first.
var (
	corruptFrames = []string{"rx_crc_errors_phy", "rx_fcs_err_frames", "frames_rx_bad_fcs", "rx_crc_errors"}
	symbolErrors  = []string{"symbol_error", "rx_pcs_symbol_err_phy", "rx_pcs_symbol_err"}
	linkDowns     = []string{"link_downed", MemberFailures, "link_down_events_phy", "link_down_events", "carrier_down_count"}
)

// CableCounters returns one of an interface's counters for each fault of a cable. A virtual function cannot read the
// port's registers and reports zeros for them, but its carrier follows the link.
func CableCounters(all rdma.Counters, virtual bool) rdma.Counters {
	faults := [][]string{corruptFrames, symbolErrors, linkDowns}
	if virtual {
		faults = [][]string{{"carrier_down_count"}}
	}
	out := rdma.Counters{}
	for _, names := range faults {
		if name := firstPresent(all, names); name != "" {
			out[name] = all[name]
		}
	}
	return out
}

// CountsCorruptFrames reports whether the reading has a counter of Ethernet's CRC errors.
func (c Counters) CountsCorruptFrames() bool { return firstPresent(c.Before, corruptFrames) != "" }

func firstPresent(reading rdma.Counters, names []string) string {
	for _, name := range names {
		if _, ok := reading[name]; ok {
			return name
		}
	}
	return ""
}

const (
	slotRemedy   = "check the kernel log for the error type; reseat the card, then its riser, then replace the card"
	nvlinkRemedy = "reset the GPUs and NVSwitches; if it recurs, the link's GPU, baseboard or switch is faulty"
	memoryRemedy = "drain the node and reset the GPU; if it recurs, replace the GPU"
)

// deviceCounterRules lists the error counters of GPUs and PCIe devices. The verdicts on NVLink and on replays are those of DCGM 4.6
// (modules/health/DcgmHealthWatch.cpp).
var deviceCounterRules = []counterRule{
	{name: aerFatal, verdict: record.Fail, isOwn: true, meaning: "fatal PCIe errors", remedy: slotRemedy},
	{name: aerNonFatal, verdict: record.Fail, isOwn: true, meaning: "uncorrected PCIe errors", remedy: slotRemedy},
	{name: aerCorrected, verdict: record.Warn, isOwn: true, meaning: "corrected PCIe errors", remedy: slotRemedy},
	{name: pcieReplays, verdict: record.Warn, isOwn: true, meaning: "PCIe packets were sent again", remedy: "reseat the GPU or its riser"},
	{name: eccUncorrected, verdict: record.Fail, isOwn: true, meaning: "uncorrected ECC errors", remedy: memoryRemedy},
	{name: eccCorrected, verdict: record.Warn, isOwn: true,
		meaning: "corrected ECC errors", remedy: "test the memory with dcgmi diag -r 3; if they continue, replace the GPU"},

	{name: "replay", verdict: record.Fail, isOwn: true, meaning: "NVLink packets were sent again", remedy: nvlinkRemedy},
	{name: "recovery", verdict: record.Fail, isOwn: true, meaning: "an NVLink was retrained", remedy: nvlinkRemedy},
	{name: "crc", verdict: record.Fail, isOwn: true, meaning: "corrupt NVLink data was received", remedy: nvlinkRemedy}, // nvidia-smi's name
	{name: "crc_data", verdict: record.Fail, isOwn: true, meaning: "corrupt NVLink data was received", remedy: nvlinkRemedy},
	{name: "crc_flit", verdict: record.Fail, isOwn: true, meaning: "corrupt NVLink flow control was received", remedy: nvlinkRemedy},
	{name: "ecc", verdict: record.Pass, meaning: "NVLink corrected bit errors", remedy: "normal under load"},

	// NVLink 5. These count what forward error correction could not correct.
	{name: "rcv_errors", verdict: record.Fail, isOwn: true, meaning: "corrupt NVLink packets were received", remedy: nvlinkRemedy},
	{name: "effective_errors", verdict: record.Fail, isOwn: true, meaning: "NVLink errors remained after correction", remedy: nvlinkRemedy},
	{name: "symbol_errors", verdict: record.Fail, isOwn: true,
		meaning: "NVLink symbol errors remained after correction", remedy: nvlinkRemedy},
	{name: "local_link_integrity", verdict: record.Fail, isOwn: true, meaning: "an NVLink exceeded its error threshold", remedy: nvlinkRemedy},
	{name: "recovery_events", verdict: record.Fail, isOwn: true, meaning: "an NVLink was retrained", remedy: nvlinkRemedy},
	{name: "recovery_failed", verdict: record.Fail, isOwn: true,
		meaning: "an NVLink went down and could not be retrained", remedy: nvlinkRemedy},
	{name: "malformed_packets", verdict: record.Fail, isOwn: true, meaning: "malformed NVLink packets were received", remedy: nvlinkRemedy},
	{name: "rcv_general_errors", verdict: record.Fail, isOwn: true,
		meaning: "NVLink packets with a wrong header were received", remedy: nvlinkRemedy},
	{name: "buffer_overruns", verdict: record.Fail, isOwn: true, meaning: "an NVLink's receive buffer overran", remedy: nvlinkRemedy},
	{name: "rcv_remote_errors", verdict: record.Warn,
		meaning: "NVLink packets arrived marked as bad, so the fault is elsewhere", remedy: "check the links of the GPU's peers"},
	{name: "xmit_discards", verdict: record.Warn,
		meaning: "NVLink packets were dropped before sending", remedy: "check the links of the GPU's peers"},
}

// Names of the counters of PCIe and of GPU memory.
const (
	aerFatal       = "aer_dev_fatal"
	aerNonFatal    = "aer_dev_nonfatal"
	aerCorrected   = "aer_dev_correctable"
	pcieReplays    = "pcie_replays"
	eccUncorrected = "ecc_uncorrected"
	eccCorrected   = "ecc_corrected"
)

var nvlinkCRCErrors = []string{"crc", "crc_data", "crc_flit"}

// A tolerance is the increase up to which a counter gets a milder verdict than that of its rule.
type tolerance struct {
	count   float64
	verdict record.Verdict // "": there is none
	source  string
}

// The tolerated rates of a GPU's corrected ECC errors, and of its NVLink CRC errors.
const (
	maxCorrectedPerMinute = 10
	maxCRCPerSecond       = 100
)

// gigabitBER is the bit error rate that Gigabit Ethernet over copper may have (IEEE 802.3, clause 40).
const gigabitBER = 1e-10

// fewSymbolErrors are too few to show a rate, so they only warn. The number is busbw's own.
const fewSymbolErrors = 9

// tolerance returns what a working link or memory may add to a counter between the readings.
func (c Counters) tolerance(counter string) tolerance {
	const specification = "a bit error rate of 1e-12, the limit of InfiniBand and Ethernet"
	bitErrors := failBER * c.Gbps * 1e9 * c.Interval.Seconds()
	window := max(c.Interval, time.Minute) // DCGM's: errors come in bursts
	switch {
	case counter == pcieReplays, counter == aerCorrected:
		allowed := failBER * cmp.Or(c.Gbps, 16*hardware.PCIeSpeed(hardware.NewestPCIe)) * 1e9 * window.Seconds()
		return tolerance{math.Ceil(allowed), record.Pass, "PCIe's bit error rate of 1e-12, as in DCGM"}
	case counter == eccCorrected:
		return tolerance{maxCorrectedPerMinute * window.Minutes(), record.Pass, fmt.Sprint(maxCorrectedPerMinute, " a minute, busbw's own limit")}
	case slices.Contains(nvlinkCRCErrors, counter):
		return tolerance{maxCRCPerSecond * c.Interval.Seconds(), record.Warn, fmt.Sprint(maxCRCPerSecond, " a second, as in DCGM")}
	case slices.Contains(corruptFrames, counter) && c.Gbps == 1:
		return tolerance{gigabitBER * 1e9 * window.Seconds(), record.Warn, "a bit error rate of 1e-10, the limit of 1000BASE-T"}
	case counter == "port_rcv_errors", slices.Contains(corruptFrames, counter):
		return tolerance{bitErrors, record.Warn, specification}
	case slices.Contains(symbolErrors, counter):
		if bitErrors == 0 {
			return tolerance{math.Inf(1), record.Warn, specification}
		}
		return tolerance{max(bitErrors, fewSymbolErrors), record.Warn, specification}
	}
	return tolerance{}
}

// oldCountMargin is the margin of most counters.
const oldCountMargin = 100

// margin returns by how much a lifetime count must exceed twice that of the other devices to stand out. The values
// are busbw's own: links count a few errors whenever they train.
func (r counterRule) margin() uint64 {
	switch {
	case r.name == aerNonFatal:
		return 1
	case slices.Contains(linkDowns, r.name), strings.Contains(r.name, "recovery"):
		return minFlaps
	}
	return oldCountMargin
}

// IsHealthCounter reports whether a counter indicates errors or congestion.
func IsHealthCounter(counter string) bool {
	return slices.ContainsFunc(counterRules, func(s counterRule) bool { return s.name == counter })
}

// IsInterfaceCounter reports whether a counter is one of a network interface, and has a rule.
func IsInterfaceCounter(counter string) bool {
	return (strings.Contains(counter, "rx_") || strings.HasPrefix(counter, "link_down_")) && IsHealthCounter(counter)
}

// driverPrefix begins the names of the counters that each driver defines for itself.
const driverPrefix = "hw_counters/"

// showsErrors reports whether errors of the port would show in a counter that has a rule. On Ethernet, loss shows only
// in the driver's counters, so InfiniBand's standard ones do not count beside them.
func (c Counters) showsErrors() bool {
	standard, hasDriverCounters := false, false
	for name := range c.Before {
		hasDriverCounters = hasDriverCounters || strings.HasPrefix(name, driverPrefix)
	}
	for _, rule := range counterRules {
		_, present := c.Before[rule.name]
		switch {
		case !present:
		case !strings.HasPrefix(rule.name, driverPrefix):
			standard = true
		case rule.verdict != record.Pass:
			return true
		}
	}
	return standard && !(c.Ethernet && hasDriverCounters)
}
