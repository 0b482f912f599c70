package compare

import (
	"strings"
	"testing"
)

// The baseline has 16 channels, the first variant 32 and the second 8.
func TestAdviceStatesItsChannels(t *testing.T) {
	const cost = "32 instead of 16 channels at 101 B"
	for name, c := range map[string]struct {
		wide, lean    float64 // changes of speed
		noisy, unsafe bool    // the second variant
		want          string
	}{
		"a gain that costs":   {wide: 0.2, want: cost},
		"as fast as the base": {lean: -0.019, want: "8 instead of 16"},
		"beyond the margin":   {lean: -0.021},
		"not shown":           {noisy: true},
		"unsafe":              {unsafe: true},
		"as fast as the gain": {wide: 0.03, lean: 0.015, want: "8 instead of 32"},
	} {
		b := bandWith(judgedEntry(Same, c.wide), judgedEntry(Same, c.lean))
		b.Entries[0].Channels, b.Entries[1].Channels, b.Entries[2].Channels = 16, 32, 8
		if c.noisy {
			b.Entries[2].scores = []float64{0.9, 0.95, 1, 1, 1.05, 1.1}
		}
		sweep := sweepOfBands(b)
		if sweep.Settings[2].Unsafe = c.unsafe; c.wide > 0 {
			sweep.One = []Choice{{Setting: 1}}
		}
		sweep.Advise(make([]Trial, 3))
		if warns := strings.Contains(strings.Join(sweep.Warnings, ""), cost); warns != (c.wide > 0) || sweep.warningLines() != nil {
			t.Errorf("%s: warnings %q in JSON, and %q beside the cost", name, sweep.Warnings, sweep.warningLines())
		}
		note := sweep.Conclude().Cost
		if !strings.Contains(note, c.want) || strings.Contains(note, cost) != (c.wide > 0) ||
			strings.Contains(note, "8 instead") != strings.Contains(c.want, "8 instead") {
			t.Errorf("%s: %q, expected %q", name, note, c.want)
		}
	}
}
