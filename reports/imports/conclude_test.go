package imports

import (
	"bytes"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/render"
)

// The conclusion has the cause of a failure and its remedy.
func TestConclude(t *testing.T) {
	for _, c := range []struct{ file, data, behind, next string }{
		{"hostname-with-blank.txt", "2 passed, 0 failed", "", ""},
		{"two-worlds-no-mpi-build.txt", "8 passed, 0 failed",
			"the launch: 2 separate runs of 2 ranks, not one of 4", "MPI=1"},
		{"allgather-4gib-wrong-but-fast.txt", "FAILED: wrong data in 2 of 2 results, first in all_gather 4 GiB", "", "NCCL_PROTO=^LL128"},
		{"human-edited-scaling-table.txt", "not checked", "", ""},
		{"stall-after-header.txt", "nothing was measured; 1 test hung or killed",
			"the first collective never finished", "suspect the path between GPUs"},
		{"hash-stripped-truncated-mid-row.txt", "nothing was measured", "", "to its end"},
		{"perftest-mr-fail-gpu-memory.txt", "nothing was measured; 5 tests FAILED", "GPU memory registration failed", "busbw check"},
		{"gpu-count-mismatch.txt", "nothing was measured; 1 test FAILED", "invalid device ordinal", "check the placement of ranks"},
		{"rank-dies-mid-collective.txt", "nothing was measured", "Connection closed by remote peer", "check that peer first"},
	} {
		text, all := read(t, c.file)
		var e Ends
		e.Add(text)
		got := e.Conclude(all)
		if got.Data != c.data || !strings.Contains(got.Behind, c.behind) || !strings.Contains(got.Next, c.next) ||
			(got.Behind == "") != (c.behind == "") || (got.Next == "") != (c.next == "") {
			t.Errorf("%s: %+v, want %+v", c.file, got, c)
		}
		if text.Bad() != (got.Verdict == record.Fail) {
			t.Errorf("%s: verdict %s, bad %t", c.file, got.Verdict, text.Bad())
		}
	}
}

// Wrong data counts even if only the summary reports it. A note about rows without scope or algorithm has no
// parentheses.
func TestConcludeWrong(t *testing.T) {
	text, _ := importText(t, "# nThread 1 nGpus 2 minBytes 8 maxBytes 8\n# Out of bounds values : 3 FAILED\n# Avg bus bandwidth    : 1.5\n")
	var e Ends
	e.Add(text)
	if c := e.Conclude(nil); c.Data != "FAILED: wrong data in 1 test" || c.Verdict != record.Fail || c.Next == "" {
		t.Errorf("%+v", c)
	}
	_, all := read(t, "allgather-4gib-wrong-but-fast.txt")
	var b bytes.Buffer
	if err := render.Render(&b, "table", all); err != nil || !strings.Contains(b.String(), "(number not reported)\n") {
		t.Errorf("%v\n%s", err, &b)
	}
	_, all = read(t, "human-edited-scaling-table.txt")
	for i := range all { // one table, not mixed lines
		if strings.Contains(strings.Join(all[i].Notes, ""), "interleaved in") {
			t.Errorf("%q", all[i].Notes)
		}
	}
}

// import explains a failure with the same table of causes as check --from.
func TestKnownCause(t *testing.T) {
	text, records := importText(t, `# Using devices
#  Rank  0 Group  0 Pid    700 on     gpu01 device  0 [0x10] NVIDIA H200
#  Rank  1 Group  0 Pid    701 on     gpu01 device  1 [0x11] NVIDIA H200
gpu01:700:731 [1] transport/nvls.cc:301 NCCL WARN Cuda failure 1 'invalid argument'
gpu01: Test NCCL failure common.cu:1100 'unhandled cuda error'
`)
	var ends Ends
	ends.Add(text)
	c := ends.Conclude(records)
	if !text.Bad() || !strings.Contains(c.Behind, "(NVLS)") || !strings.Contains(c.Next, "fabric manager") {
		t.Errorf("got %+v", c)
	}
}
