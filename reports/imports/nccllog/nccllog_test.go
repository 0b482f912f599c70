package nccllog

import (
	"maps"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const head = "gpu01:700:731 [1] "

func TestDiagnose(t *testing.T) {
	for _, c := range []struct{ line, id, subject string }{
		{head + "transport/nvls.cc:301 NCCL WARN Cuda failure 1 'invalid argument'", findingid.GPUFabric, "gpu01 nvls"},
		{head + "NCCL WARN Failed to bind NVLink SHARP multicast memory", findingid.GPUFabric, "gpu01"},
		{head + "NCCL WARN Call to ibv_reg_mr failed with error Bad address", findingid.GPUDirect, "gpu01 ibv_reg_mr"},
		{head + "NCCL WARN Call to ibv_reg_mr failed with error Cannot allocate memory", findingid.Memlock, "gpu01 ibv_reg_mr"},
		{head + "NCCL WARN NET/IB : mlx5_0:1 Got async event : port error", findingid.RDMAEvent, "gpu01"},
		{head + "NCCL WARN socketProgress: Connection closed by remote peer gpu02<4711>", findingid.PeerLost, "gpu01 gpu02"},
		{"Host key verification failed.", findingid.LaunchSSH, "Host key verification failed"},
		{"There are not enough slots available in the system", findingid.LaunchSlots, ""},
	} {
		if d, ok := Diagnose(c.line); !ok || d.ID != c.id || d.Subject != c.subject || !d.Fatal() {
			t.Errorf("%s: got %+v, %q, want %s, %q", c.line, d.Cause, d.Subject, c.id, c.subject)
		}
	}
	if d, ok := Diagnose(head + "NCCL INFO 24 coll channels, 16 nvls channels"); ok {
		t.Errorf("a harmless line has the cause %q", d.What)
	}
}

func TestCauseFindingsCountRepeats(t *testing.T) {
	line := head + "NCCL WARN Too many open files"
	got := CauseFindings("n", []string{line, head + "NCCL WARN Connection closed by remote peer gpu02<1>", line})
	if len(got) != 1 || got[0].ID != findingid.OpenFiles || got[0].Node != "n" || !strings.HasSuffix(got[0].Got, "(2 lines)") {
		t.Errorf("got %+v", got)
	}
}

func TestParseReturnsOtherText(t *testing.T) {
	for line, want := range map[string]string{
		head + "NCCL INFO Using network IB":                "",
		"NCCL WARN quoted":                                 "",
		head + "NCCL TRACE x":                              "",
		"1024 256 float " + head + "NCCL INFO Connected":   "1024 256 float ",
		"gpu01: Test NCCL failure common.cu:1 'unhandled'": "gpu01: Test NCCL failure common.cu:1 'unhandled'",
	} {
		if got := string(New().Parse([]byte(line), 1)); got != want {
			t.Errorf("%q: got %q, want %q", line, got, want)
		}
	}
}

func TestSettings(t *testing.T) {
	for _, line := range []string{
		head + "NCCL INFO NCCL_IB_DISABLE set by environment to 1.", "mpirun -x NCCL_IB_DISABLE=1 test",
		`os.environ["NCCL_IB_DISABLE"] = "1"`, `NCCL_IB_DISABLE: "1"`,
	} {
		if got := maps.Collect(Settings([]string{line})); len(got) != 1 || got[Setting{"NCCL_IB_DISABLE", "1"}] != line {
			t.Errorf("%s: got %v", line, got)
		}
	}
	for _, line := range []string{
		record.SuspectP2P, "NCCL_NET_GDR_LEVEL=LOC avoids GPUDirect", "Hint: set NCCL_IB_DISABLE=1", "# export NCCL_IB_DISABLE=1",
		"you could run mpirun -x NCCL_IB_DISABLE=1 test", head + "NCCL WARN Disable NVLS (NCCL_NVLS_ENABLE=0), e.g. NCCL_NVLS_ENABLE=0",
	} {
		if got := maps.Collect(Settings([]string{line})); len(got) > 0 {
			t.Errorf("%s: got %v", line, got)
		}
	}
}

func TestHarmfulSetting(t *testing.T) {
	for s, want := range map[Setting]bool{
		{"NCCL_IB_DISABLE", "1"}: true, {"NCCL_IB_DISABLE", "0"}: false, {"NCCL_NET", "socket"}: true, {"NCCL_P2P_LEVEL", "NVL"}: false,
	} {
		if _, got := HarmfulSetting(s.Name, s.Value); got != want {
			t.Errorf("%v: got %v", s, got)
		}
	}
}

func TestParseCompletion(t *testing.T) {
	for line, want := range map[string]Completion{
		head + "NCCL WARN NET/IB : Got completion from peer 10.0.0.1<4711> with error 12, opcode 0":       {"gpu01", "10.0.0.1", 12},
		head + "NCCL WARN NET/IB: Got completion from peer ::1<1> with status=IBV_WC_LOC_LEN_ERR(1) op=0": {"gpu01", "::1", 1},
		"NET/IB : Got completion with error 5, opcode 0":                                                  {"", "", 5},
	} {
		if got, ok := ParseCompletion(line); !ok || got != want {
			t.Errorf("%s: got %+v", line, got)
		}
	}
}
