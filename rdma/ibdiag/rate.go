package ibdiag

import (
	"strconv"
	"strings"

	"busbw/reports/hardware"
)

// ParseLane parses a speed such as "HDR", "53.125" or "53.125 Gbps". It returns zero for any other text.
func ParseLane(speed string) hardware.Lane {
	speed = strings.ToUpper(strings.TrimSpace(speed))
	if l := hardware.LaneOf(speed); l.Name != "" {
		return l
	}
	signaling, err := strconv.ParseFloat(strings.TrimSpace(strings.TrimSuffix(speed, "GBPS")), 64)
	if err != nil || !(signaling > 0 && signaling < 1e6) {
		return hardware.Lane{}
	}
	return hardware.LaneAt(signaling)
}

// Rate is the width and speed of a link, independent of the tool that printed it.
type Rate struct {
	Width    int
	LaneGbps float64 // nominal data rate
}

// Gbps returns the nominal data rate of the link.
func (r Rate) Gbps() float64 { return float64(r.Width) * r.LaneGbps }

// ParseRate parses "4xNDR" or "4X 106.25 Gbps". What it does not recognize is zero.
func ParseRate(rate string) Rate {
	width, speed, _ := strings.Cut(strings.ToUpper(rate), "X")
	return Rate{Width: atoi(width), LaneGbps: ParseLane(speed).Gbps}
}
