package judge

import (
	"strings"
	"testing"

	"busbw/reports/record"
)

// throttleReasons splits a list at its blanks. An empty list is not nil, which would mean that the GPU reports none.
func throttleReasons(list record.Throttle) []record.Throttle {
	reasons := []record.Throttle{}
	for r := range strings.FieldsSeq(string(list)) {
		reasons = append(reasons, record.Throttle(r))
	}
	return reasons
}

func TestDrawingADesktopIsNoLoad(t *testing.T) {
	const card, module, unknown = "NVIDIA GeForce RTX 5090", "NVIDIA H100 80GB HBM3", 0
	for _, c := range []struct {
		name         string
		percent, mhz int
		throttle     record.Throttle
		want         bool
	}{
		{card, 31, 210, record.ThrottleIdle, false},
		{card, 31, 210, record.ThrottleDisplay, false},
		{card, 31, 210, record.ThrottleIdle + " " + record.ThrottlePowerCap, false},
		{card, 31, 210, record.ThrottlePowerCap, true},
		{card, 31, 1499, "", false},
		{card, 31, 1500, "", true},
		{card, 19, 3000, "", false},
		{card, 20, 3000, "", true},
		{card, 89, 210, "", false},
		{card, 90, 210, "", true},
		{card, 31, unknown, "", true},
		{card, 31, unknown, record.ThrottleIdle, false},
		{module, 31, 210, "", true},
	} {
		g := record.GPU{Name: c.name, UtilisationPct: &c.percent, ClockMaxMHz: new(3000), Throttle: throttleReasons(c.throttle)}
		if c.mhz != unknown {
			g.ClockMHz = &c.mhz
		}
		if IsLoaded(g) != c.want {
			t.Errorf("%+v", c)
		}
	}
}

func TestGPUUnderLoad(t *testing.T) {
	const desktop, server = "NVIDIA RTX A6000", "NVIDIA L40S"
	for _, c := range []struct {
		name         string
		celsius, mhz int
		throttle     record.Throttle
		want         string // the verdicts on throttling, clock and temperature
	}{
		{server, 84, 1500, "", "pass pass pass"},
		{server, 85, 1499, "", "pass warn warn"},
		{server, 70, 900, record.ThrottlePowerCap, "pass pass pass"},
		{server, 55, 900, record.ThrottlePowerCap + " " + record.ThrottlePowerBrake, "fail pass pass"},
		{server, 90, 1500, record.ThrottleHeat, "warn pass warn"},
		{server, 91, 2000, record.ThrottleHeat, "fail pass warn"},
		{server, 55, 1499, record.ThrottleHeat, "fail warn pass"},
		{server, 84, 500, record.ThrottleHeat + " " + record.ThrottlePowerCap, "warn pass pass"},
		{server, 84, 499, record.ThrottleHeat + " " + record.ThrottlePowerCap, "fail warn pass"},
		{desktop, 84, 1800, record.ThrottleHeat, "warn pass pass"},
		{desktop, 90, 1800, record.ThrottleHeat, "warn pass warn"},
		{desktop, 84, 500, record.ThrottleHeat, "warn warn pass"},
		{desktop, 84, 499, record.ThrottleHeat, "fail warn pass"},
		{server, 45, 499, record.ThrottlePowerCap, "pass warn pass"},
		{desktop, 91, 1800, record.ThrottleHeat, "fail pass warn"},
		{desktop, 84, 1800, record.ThrottleHeat + " " + record.ThrottleHardwareHeat, "fail pass pass"},
	} {
		found := GPUUnderLoad(record.GPU{Name: c.name, UtilisationPct: new(100), TemperatureC: &c.celsius,
			ClockMHz: &c.mhz, ClockMaxMHz: new(2000), Throttle: throttleReasons(c.throttle), ProcessIDs: []int{7}})
		var got []string
		for _, f := range found {
			got = append(got, string(f.Verdict))
		}
		hasValues := found[1].Measured.Value == float64(c.mhz) && found[2].Measured.Value == float64(c.celsius)
		hasState := found[0].State == map[string]string{desktop: record.AtTemperatureTarget, server: record.ThermalSlowdown}[c.name]
		if strings.Join(got, " ") != c.want || !hasValues || hasState != (found[0].Verdict == record.Warn) {
			t.Errorf("%+v: %+v", c, found)
		}
	}
	if found := GPUUnderLoad(record.GPU{}); found != nil {
		t.Errorf("without readings: %+v", found)
	}
}
