package main

import (
	"strings"
	"testing"

	"busbw/reports/base/textio"
	"busbw/worker/capture"
)

// Matrices of several nodes in one text are all read: what the second lacks is told.
func TestTopoReadsEveryMatrix(t *testing.T) {
	head := "\tGPU0\tGPU1\tGPU2\tCPU Affinity\tNUMA Affinity\n"
	good := head + "GPU0\t X \tNV18\tNV18\t0-55\t0\nGPU1\tNV18\t X \tNV18\t0-55\t0\nGPU2\tNV18\tNV18\t X \t0-55\t0\n"
	bad := head + "GPU0\t X \tNV18\tSYS\t0-55\t0\nGPU1\tNV18\t X \tSYS\t0-55\t0\nGPU2\tSYS\tSYS\t X \t0-55\t0\n"
	for name, text := range map[string]string{"headings": "=== gpu-01 ===\n" + good + "=== gpu-02 ===\n" + bad,
		"one below the other": good + "\n" + bad} {
		all, _, err := capture.ReadTopologies("-", []textio.Source{textio.Stdin(strings.NewReader(text))})
		if err != nil || len(all) != 2 || all[1].Paths[0][2] != "SYS" || len(all[1].Odd) == 0 || len(all[0].Odd) != 0 {
			t.Errorf("%s: %d matrices, %v: %+v", name, len(all), err, all)
		}
	}
}
