package judge

import (
	"maps"
	"strings"
	"testing"
	"time"

	"busbw/rdma"
	"busbw/reports/record"
)

// Each counter rises by 1000 in a second, which exceeds every tolerance. The verdicts are the worst on InfiniBand, on
// Ethernet and under a shared load, and then that of an old count of 200 beside devices without any.
func TestVerdictOfEachCounter(t *testing.T) {
	for _, c := range []struct{ name, id, prefix, counters, want string }{
		{"faults of the cable", "", "", `link_downed link_failure_count link_error_recovery symbol_error port_rcv_errors
			local_link_integrity_errors excessive_buffer_overrun_errors rx_crc_errors_phy link_down_events_phy rx_pcs_symbol_err_phy
			rx_fcs_err_frames frames_rx_bad_fcs rx_crc_errors link_down_events carrier_down_count rx_pcs_symbol_err`, "fail fail fail warn"},
		{"lesser faults of the cable", "", "", "rx_symbol_err_phy hw_counters/rx_roce_errors", "warn warn warn warn"},
		{"faults of the NIC", "", "hw_counters/", "unrecoverable_err res_tx_pci_err res_rx_pci_err", "fail fail fail warn"},
		{"exceeded retries", "", "hw_counters/", `req_transport_retries_exceeded max_retry_exceeded req_tx_retry_excd_err
			retry_exceeded_err unresponsive_remote_events`, "fail fail warn pass"},
		{"no flow control", "", "", "rx_discards_phy", "fail fail warn pass"},
		{"lost packets", "", "hw_counters/", "local_ack_timeout_err packet_seq_err implied_nak_seq_err", "fail warn warn pass"},
		{"drops", "", "", `port_xmit_discards VL15_dropped port_rcv_switch_relay_errors port_xmit_constraint_errors
			port_rcv_constraint_errors`, "warn warn warn pass"},
		{"recovered loss", "", "hw_counters/", `out_of_sequence roce_adp_retrans roce_adp_retrans_to roce_slow_restart rnr_nak_retry_err
			out_of_buffer to_retransmits seq_err_naks_rcvd missing_resp oos_drop_count rx_roce_discards rnr_naks_rcvd rx_out_of_buffer
			tx_rdma_ack_timeout req_rx_pkt_seq_err req_rx_impl_nak_seq_err resp_tx_pkt_seq_err resp_rx_outouf_seq req_rx_rnr_retry_err
			resp_rx_outof_buf rcvd_seq_err impaired_remote_conn_events retrans_timeout_events rdma_read_wr_err rdma_write_wr_err rx_drops
			tcpRetransSegs tcpInProtoErrors ip4InDiscards ip6InDiscards ip4InTruncatedPkts ip6InTruncatedPkts`, "warn warn warn pass"},
		{"causes elsewhere", "", "", "port_xmit_wait port_rcv_remote_physical_errors", "pass pass pass pass"},
		{"congestion control", "", "hw_counters/", "np_ecn_marked_roce_packets np_cnp_sent rp_cnp_handled retrans_pkts", "pass pass pass pass"},
		{"fatal PCIe errors", "pcie-aer", "", "aer_dev_fatal", "fail fail fail fail"},
		{"uncorrected PCIe errors", "pcie-aer", "", "aer_dev_nonfatal", "fail fail fail warn"},
		{"corrected errors", "pcie-aer", "", "aer_dev_correctable pcie_replays ecc_corrected", "warn warn warn warn"},
		{"old ECC errors are left to GPUMemory", "gpu-memory", "", "ecc_uncorrected", "fail fail fail n/a"},
		{"faults of an NVLink", "gpu-nvlink-errors", "link 3 ", `replay recovery crc crc_data crc_flit rcv_errors effective_errors
			symbol_errors local_link_integrity recovery_events recovery_failed malformed_packets rcv_general_errors buffer_overruns`,
			"fail fail fail warn"},
		{"faults of another NVLink", "gpu-nvlink-errors", "link 3 ", "rcv_remote_errors xmit_discards", "warn warn warn pass"},
		{"corrected NVLink errors", "gpu-nvlink-errors", "link 3 ", "ecc", "pass pass pass pass"},
	} {
		for name := range strings.FieldsSeq(c.counters) {
			reading := func(n uint64) rdma.Counters { return rdma.Counters{"hw_counters/rx_drops": 0, c.prefix + name: n} }
			var got []string
			for _, d := range []Counters{{}, {Ethernet: true}, {SharedLoad: true}} {
				d.ID, d.Gbps, d.Interval, d.Before, d.After = c.id, 400, time.Second, reading(0), reading(1000)
				got = append(got, string(worstVerdict(onePort(d))))
			}
			old := ErrorCounters([]Counters{{ID: c.id, Before: reading(200), After: reading(200)}, {ID: c.id, Before: reading(0)}})
			if got = append(got, string(worstVerdict(old))); strings.Join(got, " ") != c.want {
				t.Errorf("%s, %s: %s, want %s", c.name, name, got, c.want)
			}
		}
	}
}

func TestOneCounterForEachFaultOfACable(t *testing.T) {
	sysfs := rdma.Counters{"rx_crc_errors": 0, "carrier_down_count": 2}
	driver := rdma.Counters{"rx_crc_errors_phy": 3, "rx_pcs_symbol_err_phy": 4, "link_down_events_phy": 5}
	all := rdma.Counters{"rx_packets": 6}
	maps.Copy(all, sysfs)
	maps.Copy(all, driver)
	for _, c := range []struct {
		name          string
		got, want     rdma.Counters
		corruptFrames bool
	}{
		{"the driver's are preferred", CableCounters(all, false), driver, true},
		{"sysfs has no symbol errors", CableCounters(sysfs, false), sysfs, true},
		{"a virtual function sees only flaps", CableCounters(all, true), rdma.Counters{"carrier_down_count": 2}, false},
	} {
		if !maps.Equal(c.got, c.want) || (Counters{Before: c.got}).CountsCorruptFrames() != c.corruptFrames {
			t.Errorf("%s: %v, want %v", c.name, c.got, c.want)
		}
	}
	for name, want := range map[string]bool{"rx_crc_errors": true, "link_down_events": true, "link_downed": false, "rx_packets": false} {
		if IsInterfaceCounter(name) != want {
			t.Errorf("%s is an interface's error counter: %t", name, !want)
		}
	}
}

func TestPortWithoutKnownErrorCounters(t *testing.T) {
	with := func(ethernet bool, names ...string) []record.Finding {
		c := Counters{Ethernet: ethernet, Before: rdma.Counters{}}
		for _, name := range names {
			c.Before[name] = 0
		}
		return onePort(c)
	}
	saturated := Counters{Ethernet: true, Before: rdma.Counters{"link_downed": 255, "hw_counters/new": 0}}
	checkRules(t, "rdma-counters", []ruleCase{
		{"no counters", with(false), "unknown: performance management"},
		{"only traffic", with(false, "port_xmit_data"), "unknown: vendor"},
		{"only congestion control", with(true, "hw_counters/np_cnp_sent"), "unknown"},
		{"a driver's error counter", with(true, "hw_counters/packet_seq_err"), "pass"},
		{"standard counters on Ethernet", with(true, "symbol_error"), "pass"},
		{"an unknown driver on InfiniBand", with(false, "symbol_error", "hw_counters/new"), "pass"},
		{"an unknown driver hides no warning", onePort(saturated), "warn"},
	})
	for range 20 { // in any order of the map
		expectVerdicts(t, "u", with(true, "symbol_error", "hw_counters/new", "link_downed"))
	}
}
