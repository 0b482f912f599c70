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
	isOwn   bool           // ownFault or anyCause
	meaning string
	remedy  string
}

// What can raise a counter.
const (
	ownFault = true  // only the device or its link
	anyCause = false // also a peer, congestion or a program
)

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
	{"link_downed", record.Fail, "", ownFault, "the link went down and could not be retrained", cableRemedy},
	{MemberFailures, record.Fail, "", ownFault, "the link went down", cableRemedy},
	{"link_error_recovery", record.Fail, "", ownFault, "the link was retrained", cableRemedy},
	{"symbol_error", record.Fail, "", ownFault, "symbol errors on the lanes", cableRemedy},
	{"port_rcv_errors", record.Fail, "", ownFault, "corrupt packets were received", cableRemedy},
	{"local_link_integrity_errors", record.Fail, "", ownFault, "the local physical layer exceeded its error threshold", cableRemedy},
	{"excessive_buffer_overrun_errors", record.Fail, "", ownFault, "a receive buffer overran its flow control credits", cableRemedy},
	{"port_rcv_remote_physical_errors", record.Pass, "", anyCause,
		"a switch had marked received packets as bad, so the fault is elsewhere", "check the upstream links"},
	{"port_xmit_discards", record.Warn, "", anyCause, "packets were dropped at a congested or inactive egress port",
		"check for congestion, and check the remote port"},
	{"port_xmit_wait", record.Pass, "", anyCause, "data waited for credits, which is congestion and not an error",
		"meaningful only relative to other ports"},
	{"VL15_dropped", record.Warn, "", anyCause, "management packets were dropped", "check the load on the subnet manager"},
	{"port_rcv_switch_relay_errors", record.Warn, "", anyCause, "a switch could not forward packets", "check the subnet manager's routing"},
	{"port_xmit_constraint_errors", record.Warn, "", anyCause, "partition enforcement dropped packets", pkeyRemedy},
	{"port_rcv_constraint_errors", record.Warn, "", anyCause, "partition enforcement dropped packets", pkeyRemedy},
	{"hw_counters/req_transport_retries_exceeded", record.Fail, "", anyCause, "a queue pair exceeded its retry count", retryRemedy},
	{"hw_counters/local_ack_timeout_err", record.Fail, record.Warn, anyCause, "acknowledgments timed out", lossRemedy},
	{"hw_counters/packet_seq_err", record.Fail, record.Warn, anyCause, "packets were lost", lossRemedy},
	{"hw_counters/implied_nak_seq_err", record.Fail, record.Warn, anyCause, "packets were lost", lossRemedy},
	{"hw_counters/out_of_sequence", record.Warn, "", anyCause,
		"packets arrived out of order", lossRemedy + ", unless adaptive routing is on"},
	{"hw_counters/roce_adp_retrans", record.Warn, "", anyCause, "adaptive retransmission", lossRemedy},
	{"hw_counters/roce_adp_retrans_to", record.Warn, "", anyCause, "adaptive retransmission after a timeout", lossRemedy},
	{"hw_counters/roce_slow_restart", record.Warn, "", anyCause, "slow restart after loss", lossRemedy},
	{"hw_counters/rnr_nak_retry_err", record.Warn, "", anyCause, "the receiver was not ready", receiverRemedy},
	{"hw_counters/out_of_buffer", record.Warn, "", anyCause, "no receive buffer was posted", receiverRemedy},
	{"hw_counters/np_ecn_marked_roce_packets", record.Pass, "", anyCause, "packets arrived with ECN marks", "normal congestion control"},
	{"hw_counters/np_cnp_sent", record.Pass, "", anyCause, "congestion notifications were sent", "normal congestion control"},
	{"hw_counters/rp_cnp_handled", record.Pass, "", anyCause, "the sender slowed down", "normal congestion control"},
	{"rx_discards_phy", record.Fail, "", anyCause, "the port dropped packets for lack of buffers", flowControlRemedy},
	{"rx_symbol_err_phy", record.Warn, "", ownFault, "symbol errors on the lanes", cableRemedy},
	{"rx_crc_errors_phy", record.Fail, "", ownFault, "corrupt frames were received", cableRemedy},
	{"link_down_events_phy", record.Fail, "", ownFault, "the link went down", cableRemedy},
	{"rx_pcs_symbol_err_phy", record.Fail, "", ownFault, "symbol errors remained after correction", cableRemedy},

	// The same under the names of bnxt_en, ionic and sysfs.
	{"rx_fcs_err_frames", record.Fail, "", ownFault, "corrupt frames were received", cableRemedy},
	{"frames_rx_bad_fcs", record.Fail, "", ownFault, "corrupt frames were received", cableRemedy},
	{"rx_crc_errors", record.Fail, "", ownFault, "corrupt frames were received", cableRemedy},
	{"link_down_events", record.Fail, "", ownFault, "the link went down", cableRemedy},
	{"carrier_down_count", record.Fail, "", ownFault, "the link went down", cableRemedy},
	{"rx_pcs_symbol_err", record.Fail, "", ownFault, "symbol errors remained after correction", cableRemedy},

	// Broadcom (Linux drivers/infiniband/hw/bnxt_re/hw_counters.c). As on other RoCE ports, recovered loss is a warning.
	{"hw_counters/max_retry_exceeded", record.Fail, "", anyCause, "a queue pair exceeded its retry count", retryRemedy},
	{"hw_counters/unrecoverable_err", record.Fail, "", ownFault, "a queue pair had an unrecoverable error", kernelLogRemedy},
	{"hw_counters/res_tx_pci_err", record.Fail, "", ownFault, "PCIe errors while sending", kernelLogRemedy},
	{"hw_counters/res_rx_pci_err", record.Fail, "", ownFault, "PCIe errors while receiving", kernelLogRemedy},
	{"hw_counters/to_retransmits", record.Warn, "", anyCause, "acknowledgments timed out", lossRemedy},
	{"hw_counters/seq_err_naks_rcvd", record.Warn, "", anyCause, "packets were lost", lossRemedy},
	{"hw_counters/missing_resp", record.Warn, "", anyCause, "responses were lost", lossRemedy},
	{"hw_counters/oos_drop_count", record.Warn, "", anyCause, "packets arrived out of order and were dropped", lossRemedy},
	{"hw_counters/rx_roce_errors", record.Warn, "", ownFault, "packets were received with errors", cableRemedy},
	{"hw_counters/rx_roce_discards", record.Warn, "", anyCause, "received packets were dropped", flowControlRemedy},
	{"hw_counters/rnr_naks_rcvd", record.Warn, "", anyCause, "the receiver was not ready", receiverRemedy},
	{"hw_counters/rx_out_of_buffer", record.Warn, "", anyCause, "no receive buffer was posted", receiverRemedy},

	// AMD Pensando Pollara (ionic). The firmware supplies the names, including the misspelled one.
	{"hw_counters/req_tx_retry_excd_err", record.Fail, "", anyCause, "a queue pair exceeded its retry count", retryRemedy},
	{"hw_counters/tx_rdma_ack_timeout", record.Warn, "", anyCause, "acknowledgments timed out", lossRemedy},
	{"hw_counters/req_rx_pkt_seq_err", record.Warn, "", anyCause, "packets were lost", lossRemedy},
	{"hw_counters/req_rx_impl_nak_seq_err", record.Warn, "", anyCause, "packets were lost", lossRemedy},
	{"hw_counters/resp_tx_pkt_seq_err", record.Warn, "", anyCause, "lost packets were requested again", lossRemedy},
	{"hw_counters/resp_rx_outouf_seq", record.Warn, "", anyCause, "packets arrived out of order", lossRemedy},
	{"hw_counters/req_rx_rnr_retry_err", record.Warn, "", anyCause, "the receiver was not ready", receiverRemedy},
	{"hw_counters/resp_rx_outof_buf", record.Warn, "", anyCause, "no receive buffer was posted", receiverRemedy},

	// Soft-RoCE (Linux drivers/infiniband/sw/rxe/rxe_hw_counters.c).
	{"hw_counters/retry_exceeded_err", record.Fail, "", anyCause, "a queue pair exceeded its retry count", retryRemedy},
	{"hw_counters/rcvd_seq_err", record.Warn, "", anyCause, "packets were lost", lossRemedy},

	// Amazon EFA (Linux drivers/infiniband/hw/efa/efa_verbs.c).
	{"hw_counters/unresponsive_remote_events", record.Fail, "", anyCause, "a peer did not respond", efaRemedy},
	{"hw_counters/impaired_remote_conn_events", record.Warn, "", anyCause, "a connection was impaired", efaRemedy},
	{"hw_counters/retrans_timeout_events", record.Warn, "", anyCause, "acknowledgments timed out", efaRemedy},
	{"hw_counters/rdma_read_wr_err", record.Warn, "", anyCause, "RDMA reads failed", efaRemedy},
	{"hw_counters/rdma_write_wr_err", record.Warn, "", anyCause, "RDMA writes failed", efaRemedy},
	{"hw_counters/rx_drops", record.Warn, "", anyCause, "received packets were dropped", efaRemedy},
	{"hw_counters/retrans_pkts", record.Pass, "", anyCause, "packets were sent again", "meaningful only relative to other ports"},

	// Intel (Linux drivers/infiniband/hw/irdma/verbs.c).
	{"hw_counters/tcpRetransSegs", record.Warn, "", anyCause, "segments were sent again", lossRemedy},
	{"hw_counters/tcpInProtoErrors", record.Warn, "", anyCause, "segments with protocol errors were received", lossRemedy},
	{"hw_counters/ip4InDiscards", record.Warn, "", anyCause, "received packets were dropped", flowControlRemedy},
	{"hw_counters/ip6InDiscards", record.Warn, "", anyCause, "received packets were dropped", flowControlRemedy},
	{"hw_counters/ip4InTruncatedPkts", record.Warn, "", anyCause, "truncated packets were received", "compare the MTUs along the path"},
	{"hw_counters/ip6InTruncatedPkts", record.Warn, "", anyCause, "truncated packets were received", "compare the MTUs along the path"},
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
	{aerFatal, record.Fail, "", ownFault, "fatal PCIe errors", slotRemedy},
	{aerNonFatal, record.Fail, "", ownFault, "uncorrected PCIe errors", slotRemedy},
	{aerCorrected, record.Warn, "", ownFault, "corrected PCIe errors", slotRemedy},
	{pcieReplays, record.Warn, "", ownFault, "PCIe packets were sent again", "reseat the GPU or its riser"},
	{eccUncorrected, record.Fail, "", ownFault, "uncorrected ECC errors", memoryRemedy},
	{eccCorrected, record.Warn, "", ownFault,
		"corrected ECC errors", "test the memory with dcgmi diag -r 3; if they continue, replace the GPU"},

	{"replay", record.Fail, "", ownFault, "NVLink packets were sent again", nvlinkRemedy},
	{"recovery", record.Fail, "", ownFault, "an NVLink was retrained", nvlinkRemedy},
	{"crc", record.Fail, "", ownFault, "corrupt NVLink data was received", nvlinkRemedy}, // nvidia-smi's name
	{"crc_data", record.Fail, "", ownFault, "corrupt NVLink data was received", nvlinkRemedy},
	{"crc_flit", record.Fail, "", ownFault, "corrupt NVLink flow control was received", nvlinkRemedy},
	{"ecc", record.Pass, "", anyCause, "NVLink corrected bit errors", "normal under load"},

	// NVLink 5. These count what forward error correction could not correct.
	{"rcv_errors", record.Fail, "", ownFault, "corrupt NVLink packets were received", nvlinkRemedy},
	{"effective_errors", record.Fail, "", ownFault, "NVLink errors remained after correction", nvlinkRemedy},
	{"symbol_errors", record.Fail, "", ownFault, "NVLink symbol errors remained after correction", nvlinkRemedy},
	{"local_link_integrity", record.Fail, "", ownFault, "an NVLink exceeded its error threshold", nvlinkRemedy},
	{"recovery_events", record.Fail, "", ownFault, "an NVLink was retrained", nvlinkRemedy},
	{"recovery_failed", record.Fail, "", ownFault, "an NVLink went down and could not be retrained", nvlinkRemedy},
	{"malformed_packets", record.Fail, "", ownFault, "malformed NVLink packets were received", nvlinkRemedy},
	{"rcv_general_errors", record.Fail, "", ownFault, "NVLink packets with a wrong header were received", nvlinkRemedy},
	{"buffer_overruns", record.Fail, "", ownFault, "an NVLink's receive buffer overran", nvlinkRemedy},
	{"rcv_remote_errors", record.Warn, "", anyCause, "NVLink packets arrived marked as bad, so the fault is elsewhere",
		"check the links of the GPU's peers"},
	{"xmit_discards", record.Warn, "", anyCause, "NVLink packets were dropped before sending", "check the links of the GPU's peers"},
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
