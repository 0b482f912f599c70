package main

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/capture"
)

func TestLockedMemoryIsBlamedOnlyIfItMayBeShort(t *testing.T) {
	const refusal = "n0:100:9 [0] misc/ibvwrap.cc:183 NCCL WARN Call to ibv_reg_mr_iova2 failed with error Cannot allocate memory\n"
	const configured = "* soft memlock unlimited\n"
	header, _, _ := strings.Cut(allReduceLog(loggedH100, 30, ""), "\n8589934592")
	rows, _, _ := strings.Cut(allReduceLog(loggedH100, 30, ""), "# Out of bounds")
	for limit, want := range map[string]string{
		"$ ulimit -l\nunlimited\n":                                      findingid.MemlockRegister,
		"$ ulimit -l\n67108864\n":                                       findingid.MemlockRegister,
		configured + "$ ulimit -l\nunlimited\n":                         findingid.MemlockRegister,
		"$ ulimit -l\n67108863\n":                                       findingid.Memlock,
		"$ ulimit -l\n64\n":                                             findingid.Memlock,
		"$ ulimit -l\nunlimited\nMax locked memory 65536 65536 bytes\n": findingid.Memlock,
		configured: findingid.Memlock,
		"":         findingid.Memlock,
	} {
		for _, log := range []string{refusal + limit, limit + header + "\n" + refusal, limit + rows + refusal} {
			next := importedRows(t, writeLog(t, log), "", nil, errFound)[conclusion.NextLabel]
			if strings.Contains(next, "LimitMEMLOCK") != (want == findingid.Memlock) || !strings.Contains(next, "BAR1") {
				t.Errorf("expected the remedy of %s: %s\n%s", want, next, log)
			}
			checked, err := capture.Read(strings.NewReader(log), "", 0)
			failures := sliceutil.Filter(checked.Findings, func(f record.Finding) bool { return f.Verdict == record.Fail })
			ids := sliceutil.Map(failures, func(f record.Finding) string { return f.ID })
			if err != nil || !slices.Equal(ids, []string{want}) {
				t.Errorf("check fails %q, expected %s: %v\n%s", ids, want, err, log)
			}
		}
	}
}

func TestAHostWithAnotherPluginExplainsAHang(t *testing.T) {
	const plugin, own = "Using network IBext_v8", "Using network IB"
	for _, c := range []struct {
		messages []string
		want     string
	}{
		{[]string{own, plugin}, "n0: NCCL"},
		{[]string{plugin, own}, "n1: NCCL"},
		{[]string{own, own, plugin}, "n2: NCCL"},
		{[]string{own, "Using network Socket"}, "n1: NCCL"},
		{[]string{plugin, plugin, ""}, ""},
		{[]string{own, own + " [repeated 7x across cluster]", own + "n1:5:9 [0]"}, ""},
		{[]string{own, "Using network Socket|" + own}, ""},
	} {
		hung, _, _ := strings.Cut(allReduceLog(loggedH100, 30, c.messages...), "8589934592 2147483648")
		rows := importedRows(t, writeLog(t, hung), "", nil, errFound)
		cause, next := rows["result"]+rows[conclusion.FindingsLabel], rows[conclusion.NextLabel]
		if !strings.Contains(cause, c.want) || strings.Contains(next, "NCCL_NET_PLUGIN") != (c.want != "") {
			t.Errorf("%q: expected %q in %q", c.messages, c.want, rows)
		}
	}
	twoJobs := allReduceLog(loggedH100, 30, own, own, own) + allReduceLog(loggedH100, 30, plugin, plugin)
	if found := importedRows(t, writeLog(t, twoJobs), "", nil, nil)[conclusion.FindingsLabel]; found != "" {
		t.Errorf("each job has one network: %s", found)
	}
}
