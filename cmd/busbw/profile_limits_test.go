package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/terminal/fmtutil"
)

// A log without hosts is judged by import and report alike, and one to which no limit applies says so.
func TestLogAgainstProfile(t *testing.T) {
	profile, err := optionalProfile("hgx-h100-ndr")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		bytes int64
		busbw float64
		err   error
		want  string
	}{
		{8 << 30, 330, nil, "limit   at least 299 GB/s (75 % of the network"},
		{8 << 30, 231, errFound, "MISSED profile hgx-h100-ndr"},
		{128 << 20, 231, nil, "No limit of this profile applies"},
	} {
		algbw := c.busbw / (2 * 31.0 / 32)
		half := fmt.Sprintf("%.1f %.2f %.2f 0", float64(c.bytes)/algbw/1e3, algbw, c.busbw)
		log := filepath.Join(t.TempDir(), "log")
		text := fmt.Sprintf("#  size count type redop root time algbw busbw #wrong time algbw busbw #wrong\n"+
			"%d %d float sum -1 %s %s\n# Out of bounds values : 0 OK\n# Avg bus bandwidth : %g\n", c.bytes, c.bytes/4, half, half, c.busbw)
		if err := os.WriteFile(log, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		err := importFiles(&out, &out, []string{log}, fmtutil.TableFormat, "", profile)
		if !errors.Is(err, c.err) || !strings.Contains(out.String(), c.want) {
			t.Errorf("import: %v, want %v and %q in\n%s", err, c.err, c.want, &out)
		}
		out.Reset()
		err = renderWithProfile(&out, &out, []string{log}, fmtutil.TableFormat, false, profile)
		if !errors.Is(err, c.err) || !strings.Contains(out.String(), c.want) {
			t.Errorf("report: %v, want %v and %q in\n%s", err, c.err, c.want, &out)
		}
	}
}

// What a limit cannot decide is compared with the plan, and a log that may be healthy gets only a warning.
func TestLogBeyondTheLimits(t *testing.T) {
	const noRack = "node0:1:1 [0] NCCL INFO NCCL_MNNVL_ENABLE set by environment to 0.\n"
	const ranNVLS = "node0:1:1 [0] NCCL INFO AllReduce: 8589934592 Bytes -> Algo NVLS_TREE proto SIMPLE channel{Lo..Hi}={0..15}\n"
	for _, c := range []struct {
		profile, kind, head string
		ranks               int
		bytes               int64
		busbw               float64
		status              int
		want                string
	}{
		{"hgx-h100-ndr", "float sum", "", 16, 128 << 20, 5, exitFail, "gives 1 warning.*busbw plan predicts"},
		{"hgx-h100-ndr", "float sum", "", 16, 128 << 20, 300, exitOK, "UNKNOWN.*busbw plan predicts"},
		{"a100-pcie-bridge", "float sum", "", 2, 8 << 30, 58, exitFound, "MISSED"},
		{"a100-pcie-bridge", "float sum", "", 2, 8 << 30, 195, exitOK, "UNKNOWN.*predicts 1.* to 2"},
		{"mi300x", "float sum", "", 2, 8 << 30, 48, exitOK, "UNKNOWN.*predicts 4.* to 5"},
		{"gb200-nvl72", "float sum", noRack, 8, 128 << 20, 5, exitFail, "gives 1 warning"},
		{"hgx-b200-ndr", "float sum", "", 16, 8 << 30, 390, exitFail, "which is the rate of rings"},
		{"hgx-b200-ndr", "float sum", ranNVLS, 16, 8 << 30, 390, exitFound, "MISSED"},
		{"hgx-b200-ndr", "float sum", "", 16, 8 << 30, 200, exitFound, "2 of 2 limits are missed"},
		{"hgx-b200-ndr", "int8 sum", "", 16, 8 << 30, 390, exitOK, "meets all limits"},
		{"hgx-b200-ndr", "float max", "", 16, 8 << 30, 390, exitOK, "meets all limits"},
		{"hgx-b200-ndr", "float sum", "", 512, 8 << 30, 280, exitFail, "sources end at 12 nodes"},
		{"hgx-b200-ndr", "float sum", "", 512, 8 << 30, 100, exitFound, "MISSED"},
		{"hgx-b200-ndr", "float sum", "", 64, 8 << 30, 280, exitFound, "MISSED"},
	} {
		profile, err := optionalProfile(c.profile)
		if err != nil {
			t.Fatal(err)
		}
		var text strings.Builder
		text.WriteString("# Collective test starting: all_reduce_perf\n# Using devices\n")
		for rank, gpus := 0, profile.GPUs.Count; rank < c.ranks; rank++ {
			fmt.Fprintf(&text, "#  Rank %d Group 0 Pid %d on node%d device %d [0x10] NVIDIA Graphics Device\n",
				rank, rank+1, rank/gpus, rank%gpus)
		}
		algbw, count := c.busbw/(2*float64(c.ranks-1)/float64(c.ranks)), c.bytes/4
		if strings.HasPrefix(c.kind, "int8") {
			count = c.bytes
		}
		half := fmt.Sprintf("%.1f %.2f %.2f 0", float64(c.bytes)/algbw/1e3, algbw, c.busbw)
		fmt.Fprintf(&text, "#  size count type redop root time algbw busbw #wrong time algbw busbw #wrong\n%s%d %d %s -1 %s %s\n"+
			"# Out of bounds values : 0 OK\n# Avg bus bandwidth : %g\n", c.head, c.bytes, count, c.kind, half, half, c.busbw)
		log := filepath.Join(t.TempDir(), "log")
		if err := os.WriteFile(log, []byte(text.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		var out bytes.Buffer
		err = importFiles(&out, &out, []string{log}, fmtutil.TableFormat, "", profile)
		if statusOf(err) != c.status || !regexp.MustCompile(c.want).MatchString(strings.Join(strings.Fields(out.String()), " ")) {
			t.Errorf("%+v: %v\n%s", c, err, &out)
		}
	}
}

// A copy keeps the name of its original, and may be called anything.
func TestRetestUsesTheGivenProfile(t *testing.T) {
	text, _, _ := clitest.Run(t, "profile", "show", "hgx-h100-ndr")
	text = strings.Replace(text, "at_least: 346.5", "at_least: 490", 1)
	log, err := filepath.Abs(filepath.Join(top, "docs", "examples", "all_reduce.log"))
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"hgx-h100-ndr", "auto", "mine"} {
		file := describeIn(t, strings.Replace(text, "name: hgx-h100-ndr", "name: "+name, 1))
		for _, command := range []string{"import", "report", "report --network 8x400"} {
			out, _, status := clitest.Run(t, append(strings.Fields(command), "--profile", file, log)...)
			if _, next, _ := strings.Cut(out, "\nnext "); status != exitFound || !strings.Contains(next, file) {
				t.Errorf("%s with a profile named %s: status %d, next step %s", command, name, status, next)
			}
		}
	}
}
