package measure

import (
	"maps"
	"slices"

	"busbw/coordinator/launch"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// maxHotSensors bounds the sensors that are kept for one node.
const maxHotSensors = 256

// nicPeaks holds the verdict on the highest temperature of the NICs' sensors in a soak, by host and sensor. A NIC may have
// cooled down by the time of the checks after the load.
type nicPeaks map[string]map[string]record.Finding

func (p nicPeaks) add(host string, s *launch.NodeState) {
	if p[host] == nil {
		p[host] = map[string]record.Finding{}
	}
	for _, f := range s.SensorFindings(host) {
		isPeak := f.ID == findingid.NICTemperature && f.Measured.Value > p[host][f.Subject].Measured.Value
		if isPeak && len(p[host]) < maxHotSensors {
			p[host][f.Subject] = f
		}
	}
}

func (p nicPeaks) findings() (out []record.Finding) {
	for _, host := range slices.Sorted(maps.Keys(p)) {
		for _, sensor := range slices.Sorted(maps.Keys(p[host])) {
			f := p[host][sensor]
			f.Measured = record.Measured{} // it is not a rate
			out = append(out, f)
		}
	}
	return out
}
