package profile

import (
	"cmp"
	"strconv"
	"strings"

	"busbw/reports/record"
	"busbw/reports/stats"
)

// InGPU reports whether a result's Memory value denotes GPU memory.
func InGPU(memory string) bool { return (&record.Result{Memory: memory}).InGPU() }

// memoryMatches reports whether a limit's memory ("" for any) matches that of a result.
func memoryMatches(limit, result string) bool {
	return limit == "" || (limit == inDevice) == InGPU(result)
}

// DeviceSubject returns the subject of findings about a device test.
func DeviceSubject(r *record.Result) string {
	s := strings.ReplaceAll(r.Op, "_", " ") + ", " + r.Config[record.DeviceName]
	if r.Op == record.NICLoopback && r.InGPU() {
		s += ", GPU memory"
	}
	return s
}

// DeviceGBps returns the bandwidth of a device's median transfer, or 0 if it was not measured.
func DeviceGBps(r *record.Result) float64 {
	if m := stats.Median(r.Seconds); r.Error == "" && len(r.Seconds) > 0 && m > 0 {
		return float64(r.Bytes) / m / 1e9
	}
	return 0
}

// A DeviceType is equal for the same test on the same type of device.
type DeviceType struct {
	Op, Kind string
	InGPU    bool
	Bytes    int64
	LineGBps float64
	SlotGbps int // see record.DeviceSlotGbps; 0 if unknown
}

// DeviceTypeOf returns the DeviceType of a device test.
func DeviceTypeOf(r *record.Result) DeviceType {
	key := DeviceType{Op: r.Op, Kind: r.Config[record.DeviceKind], InGPU: r.InGPU(), Bytes: r.Bytes}
	if r.Limit != nil {
		key.LineGBps = r.Limit.GBps
	}
	if text, ok := r.Config[record.DeviceSlotGbps]; ok {
		key.SlotGbps, _ = strconv.Atoi(text) // an invalid one is unknown
	}
	return key
}

// DeviceLimit returns the limit for a device test, or nil. The profile may be nil. Loopback limits apply
// only to ports at the profile's rate. Slower ports serve storage, or have a fault that the rate check reports.
func (p *Profile) DeviceLimit(r *record.Result) *Limit {
	if p == nil {
		return nil
	}
	hasRate := r.Op == record.NICLoopback && p.NICs != nil && r.Limit != nil
	if hasRate && 8*r.Limit.GBps < 0.95*cmp.Or(p.planeGbps, p.NICs.Gbps) {
		return nil
	}
	test := deviceTestOf(r)
	for i := range p.Limits {
		if l := &p.Limits[i]; l.Test == test && l.appliesToDevice(r) {
			return l
		}
	}
	return nil
}

// deviceTestOf returns the name that a profile has for a device test.
func deviceTestOf(r *record.Result) string { return strings.ReplaceAll(r.Op, "_", " ") }

// appliesToDevice reports whether the limit applies to a device test.
func (l *Limit) appliesToDevice(r *record.Result) bool {
	sameTest := r.Scope == record.DeviceScope && l.Test == deviceTestOf(r)
	return sameTest && memoryMatches(l.Memory, r.Memory) && r.Bytes >= int64(l.Bytes) && l.AtLeast > 0
}
