package hardware

import (
	"math"
	"testing"
)

func TestPCIeRates(t *testing.T) {
	for generation, want := range map[int]float64{-1: 0, 0: 0, 1: 4, 2: 8, 3: 15.754, 4: 31.508, 5: 63.015, 6: 121, 7: 242, 8: 0} {
		if got := PCIeGbps(PCIeSpeed(generation), 16) / 8; math.Abs(got-want) > 0.001 {
			t.Errorf("Gen%d x16 has %g GB/s, want %g", generation, got, want)
		}
	}
}
