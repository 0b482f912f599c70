//go:build cgo && linux

package nvml

import "testing"

func TestCodingOverheadIsRemovedOnce(t *testing.T) {
	for _, c := range []struct {
		version        int
		reported, want float64 // GB/s
	}{{2, 25.781, 25}, {2, 25, 25}, {3, 25, 25}, {4, 26.562, 25}, {4, 25, 25}, {5, 53.125, 50}, {5, 50, 50}, {5, 26.562, 25}} {
		if got := payloadRate(c.version, c.reported); got != c.want {
			t.Errorf("NVLink %d at %g GB/s: got %g, want %g", c.version, c.reported, got, c.want)
		}
	}
}
