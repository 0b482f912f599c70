package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/profile"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/store"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/skiptest"
)

// writeGatherLog writes a log of all_gather at 8 GiB on two nodes of eight GPUs.
func writeGatherLog(t *testing.T, model string, busbw float64) string {
	text := "# Collective test starting: all_gather_perf\n# Using devices\n"
	for rank := range 16 {
		text += fmt.Sprintf("#  Rank %d Group 0 Pid %d on node%d device %d [0x10] %s\n", rank, rank+1, rank/8, rank%8, model)
	}
	algbw := busbw * 16 / 15
	half := fmt.Sprintf("%.1f %.2f %.2f 0", (8<<30)/algbw/1e3, algbw, busbw)
	text += fmt.Sprintf("#  size count type redop root time algbw busbw #wrong time algbw busbw #wrong\n%d %d float none -1 %s %s\n"+
		"# Out of bounds values : 0 OK\n# Avg bus bandwidth : %g\n", 8<<30, 8<<30/64, half, half, busbw)
	log := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(log, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return log
}

// --network replaces the ports that a log lacks. Without it, import and report say what they assumed.
func TestNetworkOfALog(t *testing.T) {
	t.Parallel()
	shown, _, _ := clitest.Run(t, "profile", "show", "hgx-b300")
	saved := filepath.Join(t.TempDir(), "saved.yaml")
	if err := os.WriteFile(saved, []byte(shown), 0o600); err != nil {
		t.Fatal(err)
	}
	const b300, h100 = "NVIDIA B300 SXM6 AC", "NVIDIA H100 80GB HBM3"
	for _, c := range []struct {
		model  string
		busbw  float64
		flags  string
		status int
		want   string
	}{
		{b300, 380, "--profile hgx-b300", 3, "16 × 400 Gb/s is assumed"},
		{b300, 380, "--profile hgx-b300 --network 8x400", 0, "at least 266 GB/s (67 % of the network, less latency)\n"},
		{b300, 380, "--profile hgx-b300 --network 8x400 --format detail", 0, "(67 % of the network, 50 GB/s per GPU from 8 × 400 Gb/s"},
		{b300, 380, "--network 8x400 --profile " + saved, 0, "at least 266 GB/s"},
		{b300, 260, "--profile hgx-b300 --network 8x400", 3, "at least 266 GB/s"},
		{h100, 190, "--profile auto", 3, "8 × 400 Gb/s is assumed"},
		{h100, 190, "--network 4x400-roce", 0, "at least 150 GB/s"},
		{"NVIDIA H200 NVL", 10, "--network 4x400", 0, "No limit of this profile applies"},
		{"NVIDIA H200 NVL", 10, "--network 1x100", 0, "80 % of the line rate"},
		{"NVIDIA H200 NVL", 10, "--profile auto", 1, "a profile for the NVIDIA H200 NVL"},
		{"NVIDIA A100 80GB PCIe", 10, "--profile auto", 1, "busbw compare"}, // a100-pcie-bridge has only four GPUs
		{h100, 190, "--network 400", 2, "such as 8x400"},
	} {
		log := writeGatherLog(t, c.model, c.busbw)
		for _, verb := range skiptest.First(1, []string{"import", "report"}) {
			out, errs, status := clitest.Run(t, append([]string{verb, log}, strings.Fields(c.flags)...)...)
			if status != c.status || !strings.Contains(out+errs, c.want) || strings.Contains(c.flags, "--network") && strings.Contains(out, "assumed") {
				t.Errorf("%s %+v: exit %d\n%s%s", verb, c, status, out, errs)
			}
		}
	}
}

// A file with an incident has more records than results.
func TestJSONHasTheStatedLineRate(t *testing.T) {
	t.Parallel()
	result := record.Result{Format: 1, Run: "r", Verb: record.RunVerb, Op: "all_reduce", Scope: record.CrossScope, Ranks: 2, Nodes: 2,
		Groups: 1, Bytes: 1e9, Seconds: []float64{1}}
	incident := result
	incident.Seconds, incident.Error, incident.Incident = nil, "lost", &record.Incident{Kind: record.PacketLoss}
	var file, out strings.Builder
	if err := render.Render(&file, fmtutil.JSONFormat, []record.Result{result, incident}); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "run.jsonl")
	clitest.WriteFile(t, path, file.String())
	onePort := profile.NewAuto().WithNetwork(record.Network{Ports: 1, Gbps: 100})
	onePort.Implied = true
	if err := renderWithProfile(&out, io.Discard, []string{path}, fmtutil.JSONFormat, false, onePort); err != nil {
		t.Fatal(err)
	}
	clitest.WriteFile(t, path, out.String())
	got, _, err := store.ReadFile(path)
	if err != nil || len(got) != 2 || got[0].Limit == nil || got[0].Limit.GBps != 12.5 || got[1].Limit != nil {
		t.Errorf("%v; expected a limit of 12.5 GB/s in the first record only:\n%s", err, &out)
	}
}

// A plan has the ports of --network, and cannot look at nodes.
func TestPlanWithANetwork(t *testing.T) {
	predict := func(flags string) (string, int) {
		out, _, status := clitest.Run(t, strings.Fields("plan --op all_gather --nodes 4 --sizes 8G "+flags)...)
		return out, status
	}
	for network, want := range map[string]string{"": "16 NICs of 50", " --network 8x400": "8 NICs of 50", " --network 4x200": "4 NICs of 25"} {
		if out, status := predict("--profile hgx-b300" + network); status != 0 || !strings.Contains(out, want) {
			t.Errorf("%q: exit %d, want %q in\n%s", network, status, want, out)
		}
	}
	if _, status := predict("--profile auto"); status != 2 {
		t.Errorf("auto: exit %d", status)
	}
}
