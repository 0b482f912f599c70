package hardware

import (
	"math"
	"testing"
)

func TestNVLinkOfACapability(t *testing.T) {
	for _, c := range []struct {
		capability     string
		generation     int
		reported, want float64 // GB/s
	}{
		{"6.0", 1, 20, 20}, {"7.0", 2, 25.781, 25}, {"7.0", 2, 25, 25}, {"8.0", 3, 25, 25}, {"8.6", 3, 14.063, 14.063},
		{"9.0", 4, 26.562, 25}, {"9.0", 4, 25, 25}, {"10.0", 5, 53.125, 50}, {"10.3", 5, 50, 50}, {"10.0", 5, 26.562, 25},
		{"10.7", 0, 106.25, 106.25}, {"", 0, 25, 25},
	} {
		link := NVLinkAt(c.capability)
		if got := link.Payload(c.reported); link.Generation != c.generation || math.Abs(got-c.want) > 0.001 {
			t.Errorf("capability %q: NVLink %d, %g GB/s of %g; want NVLink %d, %g", c.capability, link.Generation, got, c.reported,
				c.generation, c.want)
		}
	}
}
