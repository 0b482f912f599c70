package imports

import (
	"strings"
	"testing"

	"busbw/reports/imports/parser"
	"busbw/reports/record"
)

const perfEnds = " local address: LID 0x01 QPN 0x0067 PSN 0xfd3206\n remote address: LID 0x01 QPN 0x0066 PSN 0xdcb546\n"

// The lines around perftest's rows determine direction, memory and failures.
func TestPerftest(t *testing.T) {
	swapped := strings.NewReplacer("local", "remote", "remote", "local").Replace(perfEnds)
	body := strings.TrimPrefix(perfHead, "                    RDMA_Write BW Test\n")
	for _, c := range []struct {
		name, text    string
		worlds, rows  int
		memory, state string
		gbps          float64 // of the first row
		says          string
	}{
		{"one direction", perfHead + perfRow, 1, 1, "host", parser.Complete, 48.81, "390.48 Gb/s"},
		{"a low rate", perfHead + " 65536 5000 0.03 0.03 0.000057\n", 1, 1, "host", parser.Complete, 0, "0.030 Gb/s = 0.0037 GB/s"},
		{"both directions", "RDMA_Write Bidirectional BW Test\n" + body + perfRow, 1, 1, "host", parser.Complete, 24.405,
			"195.24 Gb/s = 24.41 GB/s per direction"},
		{"both ends", "RDMA_Write BW Test\n" + perfEnds + body + perfRow + "RDMA_Write BW Test\n" + swapped + body + perfRow,
			1, 1, "host", parser.Complete, 48.81, "the other end of the same test"},
		{"GPU memory, chosen first", "initializing CUDA\nPicking device No. 0\n" + perfHead + perfRow, 1, 1, "cuda", parser.Complete, 48.81, ""},
		{"ROCm memory", "RDMA_Write BW Test\n Use ROCm memory : ON\n" + body + perfRow, 1, 1, "hip", parser.Complete, 48.81, ""},
		{"a negative average", perfHead + strings.Replace(perfRow, "390.48", "-390.48", 1), 1, 0, "host", parser.Failed, 0, "negative average"},
		{"retries", perfHead + " Completion with error at client\n Failed status 12: wr_id 0 syndrom 0x81\n",
			1, 0, "host", parser.Failed, 0, "status 12, transport retry counter exceeded: no acknowledgement"},
		{"access", perfHead + " Failed status-remote access error (10): wr_id 0\n", 1, 0, "host", parser.Failed, 0,
			"status 10, remote access error"},
	} {
		text, all := importText(t, c.text)
		if len(text.Runs) != c.worlds || len(all) != max(c.rows, 1) {
			t.Errorf("%s: %d records, %+v", c.name, len(all), text)
			continue
		}
		w, r := text.Runs[0], all[0]
		if w.State != c.state || w.Rows != c.rows || r.Memory != c.memory ||
			!strings.Contains(strings.Join(append(w.Says, w.Notes...), "\n")+w.Error, c.says) {
			t.Errorf("%s: %+v in %s", c.name, w, r.Memory)
		}
		if c.gbps > 0 && !near(float64(r.Bytes)/r.Seconds[0]/1e9, c.gbps) {
			t.Errorf("%s: %g s for %d B, want %g GB/s", c.name, r.Seconds[0], r.Bytes, c.gbps)
		}
	}
}

// Descriptions of rows are not notes, because report and compare print notes as warnings.
func TestRowsAreNotWarnings(t *testing.T) {
	text, _ := importText(t, perfHead+perfRow)
	if w := text.Runs[0]; len(w.Notes) > 0 || len(w.Says) != 1 {
		t.Errorf("%+v", w)
	}
}

func TestPerftestLoop(t *testing.T) {
	run := func(device, row string) string {
		return "RDMA_Write BW Test\n Dual-port : OFF\t\tDevice : " + device +
			"\n #bytes #iterations BW peak[Gb/sec] BW average[Gb/sec] MsgRate[Mpps]\n " + row + "\n"
	}
	good := run("mlx5_0", "65536 5000 390.1 390.1 0.744") + run("mlx5_1", "65536 5000 390.1 390.1 0.744")
	for row, want := range map[string]string{
		"65536 5000 98.2 98.2 0.187": "mlx5_2: 98.20 Gb/s, 25 % of the other NICs", "65536 5000 380.0 380.0 0.725": "",
		"1024 5000 40.0 40.0 4.88": "",
	} {
		text, _ := importText(t, good+run("mlx5_2", row))
		if got, _ := text.cause().Got, text.cause().Remedy; got != want {
			t.Errorf("%s: %q, want %q", row, got, want)
		}
	}
	if text, _ := importText(t, run("mlx5_0", "65536 0 0.00 0.00 0.000")); text.Runs[0].State != parser.Failed ||
		!strings.HasPrefix(text.Runs[0].Error, "0 iterations") {
		t.Errorf("%+v", text.Runs)
	}
}

// A server and a client that print into one file are one test, not a hang.
func TestEndsInOneFile(t *testing.T) {
	const title, head = "RDMA_Read BW Test\n", "#bytes #iterations BW peak[Gb/sec] BW average[Gb/sec] MsgRate[Mpps]\n"
	const row = "65536 1000 97.00 96.00 0.183105\n"
	text, rs := importText(t, title+title+head+head+row+row)
	if text.Bad() || len(rs) != 1 || rs[0].Op != "read_bw" {
		t.Errorf("%+v", text.Runs)
	}
	if text, _ := importText(t, title+head+title+head+row); !text.Bad() {
		t.Error("a test that hung before another passes")
	}
}

// Differences between ranks are only warnings, because no data was wrong.
func TestDiagnosticsOfRAS(t *testing.T) {
	for line, want := range map[string]record.Verdict{
		"[INFO] GPU inventory: count mismatch across 4 ranks": record.Warn,
		"[INFO] ECC: unavailable via NVML across 4 ranks":     record.NA,
		"[OK] CUDA driver version: 13000 consistent":          record.Pass,
	} {
		if text, _ := importText(t, "n1:7 NCCL DIAG "+line+"\n"); len(text.Findings) != 1 || text.Findings[0].Verdict != want {
			t.Errorf("%s: %+v, want %s", line, text.Findings, want)
		}
	}
}

func TestPerftestValidation(t *testing.T) {
	const failed, passed = "VALIDATION: FAILED (SERVER) - 3 error(s), first at QP 0\n", "VALIDATION: PASSED - 9 chunks, 90 bytes\n"
	for log, wrong := range map[string]int64{
		perfHead + perfRow + passed:          0,
		perfHead + perfRow + failed:          3,
		perfHead + perfRow + failed + passed: 3,
		perfHead + failed + perfRow:          3,
		failed + perfHead + perfRow:          3,
		perfHead + failed:                    3,

		perfHead + perfRow + strings.Replace(failed, "3", "1", 1): 1,
		perfHead + perfRow + "VALIDATION: FAILED\n":               1,
	} {
		if text, all := importText(t, log); text.Bad() != (wrong > 0) || all[0].Wrong == nil || *all[0].Wrong != wrong {
			t.Errorf("want %d errors, got %+v for\n%s", wrong, all[0], log)
		}
	}
	client := strings.Replace(perfHead, "Test\n", "Test\n"+perfEnds, 1) + perfRow
	server := strings.NewReplacer("local", "remote", "remote", "local").Replace(client) + strings.Replace(failed, "3", "1", 1)
	if text, _ := importText(t, client+server); len(text.Runs) != 1 || !text.Runs[0].Failed {
		t.Errorf("the server's wrong data is lost: %+v", text.Runs)
	}
}
