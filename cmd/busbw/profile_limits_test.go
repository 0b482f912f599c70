package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/reports/fmtutil"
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
