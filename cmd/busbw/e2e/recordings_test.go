package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
	"busbw/reports/testkit/goldentest"
	"busbw/reports/testkit/skiptest"
)

// Each archive of a selftest in testdata/recordings gives what the text file beside it says.
func TestRecordings(t *testing.T) {
	t.Parallel()
	if _, err := exec.LookPath("zstd"); err != nil {
		skiptest.Missing(t, "zstd is not installed")
	}
	archives, _ := filepath.Glob("testdata/recordings/*.tar.zst")
	if len(archives) == 0 {
		t.Fatal("no archives")
	}
	for _, archive := range archives {
		t.Run(filepath.Base(archive), func(t *testing.T) {
			dir := t.TempDir()
			if out, err := exec.Command("tar", "xf", archive, "-C", dir).CombinedOutput(); err != nil {
				t.Fatalf("tar: %v\n%s", err, out)
			}
			recorded, _ := filepath.Glob(dir + "/*/nodes/*/sys")
			if len(recorded) == 0 {
				t.Fatal("it has no recording")
			}
			var got bytes.Buffer
			for _, sys := range recorded {
				describeRecording(t, &got, filepath.Dir(sys))
			}
			goldentest.Check(t, strings.TrimSuffix(archive, ".tar.zst")+".txt", got.Bytes())
		})
	}
}

// describeRecording writes a node's status, failures, warnings and gaps, with and without a profile, its NICs, and those of each GPU.
func describeRecording(t *testing.T, to *bytes.Buffer, root string) {
	t.Helper()
	replay := func(command string, report any) {
		out, errs, status := clitest.Run(t, append(strings.Fields(command), "--root", root, "--format", "json")...)
		fmt.Fprintf(to, "%s: %s: exit status %d\n", filepath.Base(root), command, status)
		if err := json.Unmarshal([]byte(out), report); err != nil {
			t.Fatalf("%s: %v\n%s", command, err, errs)
		}
	}
	for _, command := range []string{"check", "check --profile auto"} {
		var report struct {
			Findings []record.Finding
			Statuses []struct{ Status string }
		}
		replay(command, &report)
		for _, s := range report.Statuses {
			fmt.Fprintf(to, "  %s\n", s.Status)
		}
		for _, f := range report.Findings {
			if f.Verdict != record.Pass && f.Verdict != record.NA {
				fmt.Fprintf(to, "  %s | %s | %s\n", f.Verdict, f.ID, f.Subject)
			}
		}
	}
	var report struct{ Nodes []record.Topology }
	replay("topo", &report)
	node := report.Nodes[0]
	for _, n := range node.NICs {
		fmt.Fprintf(to, "  %s: %s", n.Name, n.Role)
		if n.Gbps != nil {
			fmt.Fprintf(to, ", %g Gb/s", *n.Gbps)
		}
		to.WriteByte('\n')
	}
	for _, use := range node.Use {
		fmt.Fprintf(to, "  GPU %d:", use.GPU)
		for _, i := range use.NICs {
			fmt.Fprintf(to, " %s", node.NICs[i].Name)
		}
		to.WriteByte('\n')
	}
}
