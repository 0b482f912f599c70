package nodetest

import (
	"encoding/json"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/skiptest"
)

// The fake H200, alone in a virtual machine, answers as the real one did, and gets the same verdict.
func TestFakeH200AnswersLikeTheRealOne(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("zstd"); err != nil {
		skiptest.Missing(t, "zstd is not installed")
	}
	recording, err := exec.Command("tar", "xOf", "../../cmd/busbw/e2e/testdata/recordings/vm-h200.tar.zst",
		"busbw-selftest/nodes/0-vm/busbw-recording.json").Output()
	if err != nil {
		t.Fatal(err)
	}
	real := parseInto[struct{ GPUs []record.GPU }](t, string(recording)).GPUs[0]

	m := New(&Platform{Name: "vm-h200", Guest: true, CPU: CPU{xeon.Model, []string{"0-15"}}, GPU: hgxH200.GPU,
		Slots: []Slot{{GPUs: []string{real.PCI}}}}, 1)
	m.NVML = append(m.NVML, "links=0", "fabric=0") // the host has disabled its NVLinks
	m.Put(m.PCI(real.PCI)+"/numa_node", "-1")
	u := newUser(t, m)
	fake := parseInto[struct{ Nodes []record.Topology }](t, u.enter("busbw topo --format json", 0)).Nodes[0].GPUs[0]

	// A recording has no serial number, and the other values depend on the moment.
	fake.Serial, fake.ClockMHz, fake.TemperatureC, fake.PowerW = "", real.ClockMHz, real.TemperatureC, real.PowerW
	fake.UtilisationPct = real.UtilisationPct
	lines := func(g record.GPU) []string {
		text, _ := json.MarshalIndent(g, "", " ")
		return strings.Split(string(text), "\n")
	}
	expectSameLines(t, "the fake", lines(fake), lines(real))

	check := func(flags string, status int) []record.Finding {
		out := u.enter("busbw check --watch 0 --format json 2>/dev/null "+flags, status)
		return parseInto[struct{ Findings []record.Finding }](t, out).Findings
	}
	isNVLinkGap := func(f record.Finding) bool { return f.Subject == "GPU 0 NVLink" && f.Verdict == record.Unknown }
	if !slices.ContainsFunc(check("--profile hgx-h200-ndr", 3), isNVLinkGap) {
		t.Error("the links that a profile expects are excused")
	}
	for _, f := range check("", 0) {
		if strings.HasPrefix(f.ID, "gpu-") && f.Verdict != record.Pass && f.Verdict != record.NA {
			t.Errorf("%+v", f)
		}
	}
}
