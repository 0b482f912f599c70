package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// In a directory of logs, one without results counts as a failed pair.
func TestDirectoryWithFailedLogs(t *testing.T) {
	dir := t.TempDir()
	for i := 1; i <= 6; i++ {
		for j := i + 1; j <= 6; j++ {
			text := "#       size         count      type   redop    root     time   algbw   busbw #wrong     time   algbw   busbw #wrong\n" +
				"  1073741824     268435456     float     sum      -1  5441.0  197.34  370.01      0  5441.0  197.34  370.01      0\n# Avg bus bandwidth    : 370.01\n"
			switch {
			case i == 4 && j == 6: // fails in the middle of its run
				text, _, _ = strings.Cut(text, "# Avg")
				text += "gpu4: Test NCCL failure common.cu:401 'remote process exited or there was a network error'\n"
			case i == 4:
				text = "gpu4:123:123 [0] NCCL INFO Bootstrap\ngpu4: Test NCCL failure common.cu:958 'remote process exited or there was a network error'\n"
			case j == 4:
				text = ""
			}
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("gpu%d_gpu%d.log", i, j)), []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
		}
	}
	var out strings.Builder
	f := pairFlags{format: "table"}
	if err := f.judge([]string{dir}, nil, &out, io.Discard); err != errFound {
		t.Errorf("%v; expected errFound", err)
	}
	for _, want := range []string{" of 6 nodes", "gpu4 – gpu6 could not be measured",
		"FAIL  node: gpu4: 0 GB/s", "passed: gpu1 gpu2 gpu3 gpu5 gpu6\n",
		"gpu4 – gpu5 could not be measured: gpu4: Test NCCL failure"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("no %q in\n%s", want, out.String())
		}
	}
}

func TestJUnitOfUndecidedPairs(t *testing.T) {
	file := filepath.Join(t.TempDir(), "three.txt")
	if err := os.WriteFile(file, []byte("a b 10\na c 10\nb c 10\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if out, _, _ := clitest.Run(t, "pairs", "--from", file, "--format", "junit"); !strings.Contains(out, "<skipped") ||
		!strings.Contains(out, "fewer than 5 nodes") {
		t.Error(out)
	}
}

// A text without pairs is refused, with the command that reads it.
func TestPairsNamesTheCommandForOtherFormats(t *testing.T) {
	for _, c := range []struct{ text, want string }{
		{"Switch: 0x00000000000000b1 leaf1:\n" +
			"   7    1[  ] ==( 4X        53.125 Gbps Active/  LinkUp)==>      11    1[  ] \"n1 HCA-1\" ( )\n", "busbw report"},
		{" elements   min (us)   p50 (us)   p99 (us)   max (us)   avg (GB/s)    samples\n" +
			"     1000        210        220        230        240        0.018         10\n" +
			"   100000        910        920        930        940        0.435         10\n", "busbw report"},
		{"hello\n", "node names in its header"},
	} {
		f := pairFlags{format: "table"}
		if err := f.judge([]string{"-"}, strings.NewReader(c.text), io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v; expected %q", c.text, err, c.want)
		}
	}
}
