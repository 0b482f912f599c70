package nodetest

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/worker/capture"
)

// A fault of a GPU gets the same verdict from NVML, from saved output of nvidia-smi, and from the kernel log.
func TestEverySourceAgrees(t *testing.T) {
	const (
		query  = "GPU 00000000:18:00.0\n    Product Name : NVIDIA H100 80GB HBM3\n    "
		row    = "| 0 NVIDIA H100 On | 00000000:18:00.0 Off | 0 |\n"
		power  = query + "GPU Power Readings\n        Current Power Limit : 310.00 W\n        Max Power Limit : 400.00 W\n        "
		xid    = "NVRM: Xid (PCI:0000:18:00): "
		action = xid + "154, GPU recovery action changed from 0x0 (None) to "
	)
	for _, c := range []struct {
		nvml, smi, log string // "" if the source cannot show it
		want           record.Verdict
		inTopo         bool
	}{
		{"FAKE_LOST=3", "Unable to determine the device handle for GPU3: 0000:18:00.0: Unknown Error",
			xid + "79, GPU has fallen off the bus.", record.Fail, true},
		{"3.temperature=!15", query + "Fan Speed : GPU is lost", "", record.Fail, true},
		{"3.channel_repair=!16", query + "Channel Repair Pending : GPU requires reset", "", record.Fail, true},
		{"FAKE_INIT=18", "Failed to initialize NVML: Driver/library version mismatch",
			"NVRM: API mismatch: the client has the version 550.54.15", record.Fail, true},
		{"3.recovery=1", query + "GPU Recovery Action : Reset", action + "0x1 (GPU Reset Required)", record.Fail, true},
		{"3.recovery=2", query + "GPU Recovery Action : Reboot", action + "0x2 (Node Reboot Required)", record.Fail, true},
		{"3.recovery=3", query + "GPU Recovery Action : Drain P2P", action + "0x3 (Drain P2P)", record.Warn, true},
		{"3.recovery=4", query + "GPU Recovery Action : Drain and Reset", action + "0x4 (Drain and Reset)", record.Fail, true},
		{"3.recovery=0", query + "GPU Recovery Action : None",
			action + "0x1 (GPU Reset Required)\n" + xid + "154, GPU recovery action changed from 0x1 (GPU Reset Required) to 0x0 (None)",
			record.Pass, false},
		{"3.sram_exceeded=1", query + "SRAM Threshold Exceeded : Yes", "", record.Fail, false},
		{"3.tpc_repair=1", query + "TPC Repair Pending : Yes", "", record.Fail, false},
		{"3.unrepairable=1", query + "Unrepairable Memory : Yes", "", record.Fail, false},
		{"3.ecc_uncorrected=2", query + "ECC Errors\n        Volatile\n            DRAM Uncorrectable : 2", xid + "48, DBE", record.Fail, false},
		{"3.fabric_health=0x1a9", query + "Bandwidth : Degraded", "", record.Fail, false},
		{"3.fabric_health=0x1a6", query + "Route Recovery in progress : True", "", record.Warn, false},
		{"3.temperature=!999", row + "| N/A ERR! |", "", record.Warn, true},
		{"3.temperature=!999 3.power_mw=!999", row + "| N/A ERR! ERR! |", "", record.Fail, true},
		{"pcie_replays=144", strings.Repeat(query+"Replays Since Reset : 144\n", 8), "", record.Pass, false},
		{"power_limit_mw=310000 power_default_mw=310000", power + "Default Power Limit : 310.00 W", "", record.Pass, false},
		{"power_limit_mw=310000 power_default_mw=400000", power + "Default Power Limit : 400.00 W", "", record.Warn, false},
	} {
		t.Run(c.nvml, func(t *testing.T) {
			t.Parallel()
			m := New(platform("hgx-h100"), 1)
			nvmlSettings(strings.Fields(c.nvml)...)(m)
			dir := install(t, m)
			code, out, _ := runIn(t, dir, m, "check", "--format", "json", "--watch", "0")
			if (code == 3) != (c.want == record.Fail) {
				t.Errorf("check exits with %d", code)
			}
			sources := map[string][]record.Finding{"NVML": problems(t, out), "nvidia-smi": judgeText(t, c.smi)}
			if c.log != "" {
				sources["kernel log"] = judgeText(t, c.log)
			}
			for name, found := range sources {
				if got := worstProblem(found); got != c.want {
					t.Errorf("%s: %s, want %s: %+v", name, got, c.want, found)
				}
			}
			if c.inTopo {
				if code, out, _ := runIn(t, dir, m, "topo"); code != 3 {
					t.Errorf("topo exits with %d:\n%s", code, out)
				}
			}
		})
	}
}

func worstProblem(found []record.Finding) record.Verdict {
	for _, v := range []record.Verdict{record.Fail, record.Warn} {
		if slices.ContainsFunc(found, func(f record.Finding) bool { return f.Verdict == v }) {
			return v
		}
	}
	return record.Pass
}

// A lost GPU has no name. The rules for PCIe slots must not apply to it for that, and advise moving cards on a tray.
func TestLostGPUOfATray(t *testing.T) {
	t.Parallel()
	m := New(gb300(), 1)
	nvmlSettings("FAKE_LOST=1")(m)
	_, out, _ := run(t, m, "check", "--format", "json", "--watch", "0")
	if found := problems(t, out); len(found) != 1 || found[0].Verdict != record.Fail || found[0].Subject != "GPU 1" {
		t.Errorf("expected only the lost GPU, got %+v", found)
	}
}

func judgeText(t *testing.T, text string) []record.Finding {
	t.Helper()
	got, err := capture.Read(strings.NewReader(text), "", 0)
	if err != nil {
		t.Fatal(err)
	}
	return got.Findings
}
