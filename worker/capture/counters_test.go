package capture

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture/ib"
)

// blackwellCounters returns nvidia-smi nvlink -e of healthy GPUs. On link 14 of GPU 0, the counter is n.
func blackwellCounters(gpus int, counter string, n int) string {
	const healthy = `Tx packets: 9000000;Tx bytes: 72000000;Rx packets: 9000000;Rx bytes: 72000000;Malformed packet Errors: 0;` +
		`Buffer overrun Errors: 0;Rx Errors: 0;Rx remote Errors: 0;Rx General Errors: 0;Local link integrity Errors: 0;Tx discards: 0;` +
		`Link recovery successful events: 0;Link recovery failed events: 0;Total link recovery events: 0;Effective Errors: 0;` +
		`Effective BER: 15e-255;Symbol Errors: 0;Symbol BER: 15e-255;FEC Errors - 0: 36140749276;FEC Errors - 1: 77;Raw BER Lane 0: 2061;` +
		`Raw Errors Lane 0: 82`
	var b strings.Builder
	for gpu := range gpus {
		fmt.Fprintf(&b, "GPU %d: NVIDIA GB200 (UUID: GPU-%d)\n", gpu, gpu)
		for link := range 18 {
			for line := range strings.SplitSeq(healthy, ";") {
				if gpu == 0 && link == 14 && strings.HasPrefix(line, counter+":") {
					line = fmt.Sprint(counter, ": ", n)
				}
				fmt.Fprintf(&b, "\t Link %d: %s\n", link, line)
			}
		}
	}
	return b.String()
}

func TestSavedCounters(t *testing.T) {
	const (
		nvlink, port, unread = findingid.GPUNVLinkErrors, findingid.RDMACounters, findingid.Output

		gpu       = "GPU 0: NVIDIA GB200 (UUID: a)\n"
		dcgmi     = "| NVLINK Error Counts |\n| GPU 0 |\n| Error Detail | |\n| -> Rx Error | 0 |\n| -> Symbol BER | 1.5e-254 |\n"
		perfquery = "# Port counters: Lid 5 port 1\nPortSelect:....1\nSymbolErrorCounter:....0\n"
		ethtool   = "$ ethtool -S eth0\nNIC statistics:\n rx_packets: 9\n rx_err_lane_0_phy: 28116\n"
		sysfs     = "/sys/class/infiniband/a/ports/1/counters/"
		sweep     = "Errors for 0x1 \"leaf\"\n GUID 0x1 port 2: [PortXmitWait == 5] "
		mlxlink   = "Physical Counters and BER Info\n---\nEffective Physical Errors : 3\nEffective Physical BER : 1E-17\n"
	)
	for name, c := range map[string]struct{ text, want, names string }{
		"healthy Blackwell":       {blackwellCounters(4, "", 0), "", ""},
		"499 recoveries":          {blackwellCounters(4, "Total link recovery events", 499), "warn " + nvlink, "link 14"},
		"505 recoveries":          {blackwellCounters(4, "Total link recovery events", 505), "fail " + nvlink, "link 14"},
		"505 successful ones":     {blackwellCounters(4, "Link recovery successful events", 505), "fail " + nvlink, "link 14"},
		"505 on the only GPU":     {blackwellCounters(1, "Total link recovery events", 505), "fail " + nvlink, "link 14"},
		"malformed packets":       {blackwellCounters(4, "Malformed packet Errors", 200), "warn " + nvlink, "link 14"},
		"a new NVLink counter":    {blackwellCounters(4, "", 0) + "Link 3: Lost flits: 7\n", "warn " + unread, "Lost flits"},
		"a new one at zero":       {blackwellCounters(4, "", 0) + "Link 3: Lost flits: 0\n", "unknown " + unread, "Lost flits"},
		"only new ones":           {gpu + "Link 3: Lost flits: 0\n", "warn " + unread, "Lost flits"},
		"no values":               {gpu + "Link 3: Replay Errors: N/A\n", "warn " + unread, "Replay"},
		"no GPU named":            {"Link 3: Replay Errors: 5\n", "warn " + unread, "Replay"},
		"traffic":                 {blackwellCounters(1, "", 0) + "Link 3: Data Tx: 5 KiB\n", "", ""},
		"dcgmi on Blackwell":      {dcgmi, "", ""},
		"its errors":              {dcgmi + "| -> Malformed Packet Error | 4 |\n", "unknown " + nvlink, "malformed"},
		"a new counter of dcgmi":  {dcgmi + "| -> Lost Flits | 4 |\n", "warn " + unread, "Lost Flits"},
		"dcgmi in JSON":           {`{"header": ["NVLINK Error Counts", "GPU 0"]}`, "warn " + unread, ""},
		"perfquery":               {perfquery + "QP1Dropped:....0\n# Port info: Lid 5 port 1\nLocalPhysErr:....8\n", "", ""},
		"more of perfquery":       {perfquery + "QP1Dropped:....9\n", "warn " + unread, "QP1Dropped"},
		"ethtool":                 {ethtool + " rx_crc_errors_phy: 0\n tx_errors_phy: 0\n", "", ""},
		"more of ethtool":         {ethtool + " rx_crc_errors_phy: 0\n tx_errors_phy: 6\n", "warn " + unread, "tx_errors_phy"},
		"corrupt frames of bnxt":  {ethtool + " rx_fcs_err_frames: 0\n" + ethtool + " rx_fcs_err_frames: 900\n", "fail " + port, "900"},
		"sysfs, a steady count":   {sysfs + "symbol_error: 0 0\n" + sysfs + "new_errors: 4 4\n", "", ""},
		"sysfs, a rising count":   {sysfs + "symbol_error: 0 0\n" + sysfs + "new_errors: 4 9\n", "warn " + unread, "new_errors (5)"},
		"more of ibqueryerrors":   {sweep + "[PortLoopingErrors == 3]\n", "warn " + unread, "PortLoopingErrors"},
		"mlxlink":                 {mlxlink, "", ""},
		"mlxlink's PCIe counters": {"Management PCIe Performance Counters (PCIe)\n---\nCRC Error tlp : 12\n", "warn " + unread, "tlp"},
	} {
		got, err := Read(strings.NewReader(c.text), "", 0)
		found := slices.DeleteFunc(append(got.Findings, ib.CheckCounters(got.Counters)...), func(f record.Finding) bool {
			return f.Verdict == record.Pass || f.ID != nvlink && f.ID != port && f.ID != unread
		})
		isWanted := func(f record.Finding) bool {
			return fmt.Sprint(f.Verdict, " ", f.ID) == c.want && strings.Contains(f.Got, c.names)
		}
		if err != nil || slices.ContainsFunc(found, isWanted) != (c.want != "") || c.want == "" && len(found) > 0 {
			t.Errorf("%s: %+v, %v; want %q", name, found, err, c.want)
		}
	}
}
