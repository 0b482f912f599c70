package measure

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/launch"
	"busbw/coordinator/profile"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// deviceRun tests the NICs and GPUs of each node, without traffic between nodes.
type deviceRun struct {
	bytes    int              // per transfer
	time     time.Duration    // per device and direction
	profile  *profile.Profile // nil: devices are compared with each other
	results  int              // number of results recorded
	untested map[string]map[string]string
	hidden   map[string]launch.HiddenPorts // by host
}

// The sizes that published limits refer to: ib_write_bw -s 8388608 for ports, and nvbandwidth's default for GPUs.
const (
	loopbackBytes = 8 << 20
	gpuCopyBytes  = 512 << 20
)

// fullCopyTime is the shortest test that has copies of gpuCopyBytes, which take 20 ms each over PCIe 4 x16.
const fullCopyTime = 40 * time.Millisecond

// request returns the sizes and duration of the tests. A smaller size or a shorter time than the published limits
// need asks for a quick test, which has smaller copies too.
func (d *deviceRun) request() launch.DevicesBody {
	b := launch.DevicesBody{Bytes: min(d.bytes, loopbackBytes), CopyBytes: gpuCopyBytes, Seconds: d.time.Seconds()}
	for t := fullCopyTime; t > d.time && b.CopyBytes > loopbackBytes; t /= 2 {
		b.CopyBytes /= 2
	}
	if d.bytes < loopbackBytes {
		b.CopyBytes = d.bytes
	}
	return b
}

// Devices that seem slow are measured again, at most maxDeviceRetries times. A faulty device repeats its time
// within repeatTolerance; a larger difference means interference from other load.
const (
	maxDeviceRetries = 6
	repeatTolerance  = 0.03
)

// measure tests the devices of all nodes of a launch and passes each result to keep.
func (d *deviceRun) measure(ctx context.Context, s *bench.Bench, keep func(record.Result) error) error {
	all, none, err := s.Devices(ctx, d.request())
	if err != nil {
		return err
	}
	for tries := 1; tries <= maxDeviceRetries; tries++ { // other load can slow a device down, but never speed it up
		slow := accept.SuspectDevices(d.profile, all)
		if len(slow) == 0 {
			break
		}
		again, _, err := s.Devices(ctx, d.request())
		if err != nil {
			return err
		}
		if steady := keepFaster(all, again, slow); steady && tries > 1 {
			break
		}
	}
	d.results, d.untested = len(all), map[string]map[string]string{}
	d.hidden = map[string]launch.HiddenPorts{}
	for i, tests := range none {
		host := map[string]string{}
		for _, t := range tests {
			host[t.Test] = t.Why
			if t.Hidden != "" {
				d.hidden[s.Nodes[i].Host] = t.Hidden
			}
		}
		d.untested[s.Nodes[i].Host] = host
	}
	for _, r := range all {
		if err := keep(r); err != nil {
			return err
		}
	}
	return nil
}

// keepFaster replaces each result in all by the one in again if that is faster, or has failed. It reports whether the slow
// devices, given by ascending indexes, repeated their times.
func keepFaster(all, again []record.Result, slow []int) (steady bool) {
	key := func(r *record.Result) string {
		return fmt.Sprintf("%q", []string{r.Hosts[0], r.Op, r.Memory, r.Config[record.DeviceName]})
	}
	later := map[string]*record.Result{}
	for i := range again {
		later[key(&again[i])] = &again[i]
	}
	steady = true
	for i := range all {
		r := later[key(&all[i])]
		if r == nil || r.WasCPUBusy() {
			continue
		}
		if all[i].WasCPUBusy() || r.HasWrongData() || r.Error != "" && all[i].Error == "" {
			all[i] = *r
		}
		isRepeat := r.Error == "" && r.Bytes == all[i].Bytes
		if !isRepeat || len(r.Seconds) == 0 || len(all[i].Seconds) == 0 {
			continue
		}
		now, before := stats.Median(r.Seconds), stats.Median(all[i].Seconds)
		if _, isSlow := slices.BinarySearch(slow, i); isSlow && max(now, before) > (1+repeatTolerance)*min(now, before) {
			steady = false
		}
		if now < before {
			all[i] = *r
		}
	}
	return steady
}

// untestedReasons lists each reason for which devices were not tested, with the number of nodes that gave it.
func (d *deviceRun) untestedReasons() string {
	count := map[string]int{}
	for _, tests := range d.untested {
		for _, why := range tests {
			count[why]++
		}
	}
	var out []string
	for _, why := range slices.Sorted(maps.Keys(count)) {
		out = append(out, fmt.Sprintf("%s (%s)", why, textfmt.Count(count[why], "node")))
	}
	return strings.Join(out, "; ")
}
