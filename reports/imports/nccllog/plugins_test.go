package nccllog

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// parsed returns the log of messages by one host. A message that begins with WARN is a warning.
func parsed(messages ...string) *Log {
	l := New()
	for i, m := range messages {
		if !strings.HasPrefix(m, "WARN ") {
			m = "INFO " + m
		}
		l.Parse([]byte("gpu01:7:8 [0] NCCL "+m), i+1)
	}
	return l
}

// verdicts returns the verdict and id of each finding.
func verdicts(l *Log) (all []string) {
	for _, f := range l.Findings("log", false) {
		all = append(all, string(f.Verdict)+" "+f.ID)
	}
	return all
}

func TestSurroundings(t *testing.T) {
	const (
		siblings = "01,00000000,00000000,00000001"
		failed   = "WARN NET/OFI aws-ofi-nccl initialization failed"
	)
	warn := func(id string) []string { return []string{string(record.Warn) + " " + id} }
	remark := func(id string) []string { return []string{string(record.NA) + " " + id} }
	gpus := func(n int, format string) (lines []string) {
		for i := range n {
			lines = append(lines, fmt.Sprintf(format, i))
		}
		return lines
	}
	shared := func(text string) map[string]string {
		return map[string]string{record.NCCLAffinity: text, record.NCCLSharedCPUs: text}
	}
	own := func(text string) map[string]string {
		return map[string]string{record.NCCLAffinity: "each GPU may use " + text}
	}
	tuner := func(name string) map[string]string { return map[string]string{record.NCCLTuner: name} }
	for _, c := range []struct {
		lines    []string
		want     map[string]string
		findings []string
	}{
		{gpus(4, "Setting affinity for GPU %d to 01"), shared("4 GPUs share 1 CPU"), warn("nccl-affinity")},
		{gpus(2, "Setting affinity for GPU %d to "+siblings), shared("2 GPUs share 2 CPUs"), warn("nccl-affinity")},
		{gpus(8, "Setting affinity for GPU %d to 0-3"), shared("8 GPUs share 4 CPUs"), warn("nccl-affinity")},
		{gpus(4, "ncclTopoGetCpuAffinity: Affinity for GPU %d is 0,112. (GPU affinity = 0-55,112-167 ; CPU affinity = 0,112)."),
			shared("4 GPUs share 2 CPUs"), warn("nccl-affinity")},
		{gpus(4, "Affinity for GPU %d is empty, ignoring. (GPU affinity = 56-111 ; CPU affinity = 30)."),
			shared("4 GPUs share 1 CPU"), warn("nccl-affinity")},
		{gpus(4, "Setting affinity for GPU %d to ffffff,ffffffff"), own("56 CPUs"), nil},
		{gpus(4, "Setting affinity for GPU %d to 0-55,112-167"), own("112 CPUs"), nil},
		{gpus(4, "Setting affinity for GPU %[1]d to %[1]d"), own("1 CPU"), nil},
		{append([]string{"NCCL version 2.27.3+cuda12.9"}, gpus(1, "Setting affinity for GPU %d to 55")...), own("1 CPU"), nil},
		{append([]string{"NCCL version 2.21.5+cuda12.4"}, gpus(1, "Setting affinity for GPU %d to 55")...), own("4 CPUs"), nil},
		{slices.Repeat([]string{"Setting affinity for GPU 0 to 01"}, 3), own("1 CPU"), nil}, // three communicators

		{[]string{"TUNER/Plugin: Could not find: libnccl-tuner.so. Using internal tuner plugin."}, tuner("none"), nil},
		{[]string{"TUNER/Plugin: Failed to find ncclTunerPlugin_v4 symbol.", "TUNER/Plugin: Using tuner plugin site"},
			tuner("site"), remark("nccl-tuner")},
		{[]string{"TUNER/Plugin: Using nccl_ofi_tuner (v3)", "TUNER/Plugin: Could not find: x"},
			tuner("nccl_ofi_tuner"), remark("nccl-tuner")},
		{[]string{"Using tuner plugin: 'old'"}, tuner("old"), remark("nccl-tuner")},
		{[]string{"NCCL_TUNER_PLUGIN set by environment to /x.so", "TUNER/Plugin: Could not find: /x.so"},
			tuner("none"), warn("nccl-tuner")},

		{[]string{"NET/OFI Selected provider is efa, fabric is efa (found 4 nics)"},
			map[string]string{record.LibfabricProvider: "efa"}, nil},
		{[]string{"WARN NET/OFI Request 0x7f01 completed with error. RC: 103. Error: Unresponsive receiver. Completed length: 0"},
			map[string]string{record.LibfabricErrors: "Unresponsive receiver"}, warn("nccl-warn")},
		{[]string{failed}, map[string]string{record.LibfabricErrors: "aws-ofi-nccl initialization failed"}, warn("libfabric")},
		{[]string{failed, "Using network IB"},
			map[string]string{record.LibfabricErrors: "aws-ofi-nccl initialization failed", record.NCCLNetwork: "IB"}, remark("libfabric")},
	} {
		l := parsed(c.lines...)
		if got := l.Surroundings(); !maps.Equal(got, c.want) {
			t.Errorf("%q: %v, want %v", c.lines, got, c.want)
		}
		l.EndJob()
		if got := verdicts(l); !slices.Equal(got, c.findings) || len(l.Surroundings()) > 0 {
			t.Errorf("%q: after the job, findings %q and %v, want %q", c.lines, got, l.Surroundings(), c.findings)
		}
	}
}

// A job also has small communicators, which stay inside one NVLink domain even if a tray is detached.
func TestDomainsAreThoseOfTheLargestCommunicator(t *testing.T) {
	const (
		large = "comm 0x1 rank 0 nRanks 144 nNodes 3 localRanks 72 localRank 0 MNNVL 1"
		small = "comm 0x2 rank 0 nRanks 4 nNodes 1 localRanks 4 localRank 0 MNNVL 0"
	)
	for _, lines := range [][]string{{large, small}, {small, large}} {
		if got := parsed(lines...).Surroundings(); got[record.NCCLNodes] != "3" || got[record.NCCLMNNVL] != "1" {
			t.Errorf("%q: %v, expected 3 nodes and MNNVL 1", lines, got)
		}
	}
}

func FuzzSurroundings(f *testing.F) {
	f.Add("Setting affinity for GPU 0 to 01,00000001", "Affinity for GPU 1 is 0-3,9.")
	f.Add("TUNER/Plugin: Using x (v5)", "WARN NET/OFI failed. Error: 5 (No route)")
	f.Fuzz(func(t *testing.T, a, b string) {
		l := parsed(a, b)
		l.Findings("log", false)
		for k, v := range l.Surroundings() {
			if v == "" || len(v) > 400 {
				t.Errorf("%s is %q", k, v)
			}
		}
	})
}
