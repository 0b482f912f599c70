package hardware

import (
	"slices"
	"strings"
)

// Lane is a speed of one lane of InfiniBand.
type Lane struct {
	Name      string  // "HDR"; "" if the speed has none
	Signaling float64 // Gb/s, as iblinkinfo prints it
	Gbps      float64 // nominal data rate
}

// lanes lists the speeds of the InfiniBand specification, and Mellanox's FDR10.
var lanes = []Lane{
	{"SDR", 2.5, 2.5}, {"DDR", 5, 5}, {"QDR", 10, 10}, {"FDR10", 10.3125, 10}, {"FDR", 14.0625, 14},
	{"EDR", 25.78125, 25}, {"HDR", 53.125, 50}, {"NDR", 106.25, 100}, {"XDR", 212.5, 200},
}

// portRates lists the usual rates of a port of InfiniBand or Ethernet, in Gb/s.
var portRates = []float64{10, 25, 40, 50, 56, 100, 200, 400, 800}

// LaneAt returns the speed with a signaling rate in Gb/s. An unlisted rate counts as the data rate.
func LaneAt(signaling float64) Lane {
	for _, l := range lanes {
		if signaling > l.Signaling*0.98 && signaling < l.Signaling*1.02 {
			return l
		}
	}
	return Lane{Signaling: signaling, Gbps: signaling}
}

// LaneOf looks up a speed such as "NDR", in any case. An unlisted speed gives the zero value.
func LaneOf(name string) Lane {
	if i := slices.IndexFunc(lanes, func(l Lane) bool { return strings.EqualFold(l.Name, name) }); i >= 0 {
		return lanes[i]
	}
	return Lane{}
}

// PortGbps returns the rate of a port with the usual four lanes.
func (l Lane) PortGbps() float64 { return 4 * l.Gbps }

// IsPortRate reports whether ports with this rate in Gb/s are listed.
func IsPortRate(gbps float64) bool { return slices.Contains(portRates, gbps) }

// FastestPortGbps returns the highest listed rate of a port.
func FastestPortGbps() float64 { return slices.Max(portRates) }
