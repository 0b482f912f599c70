package agent

import (
	"testing"
	"testing/fstest"

	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
)

// A node reports the counters of its interfaces, sensors and GPUs, and nothing for devices that it lacks.
func TestReadState(t *testing.T) {
	file := func(s string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(s)} }
	n := &node.Node{Root: fstest.MapFS{
		"proc/net/dev":                       file("Inter-| Receive\n face |bytes\n    lo: 9 9 0 0 0 0 0 0 9 9 0 0 0 0 0 0\n  eth0: 1000 5 2 3 0 0 0 0 500 5 1 4 0 0 0 0\n"),
		"proc/net/snmp":                      file("Ip: A B\nIp: 1 2\nTcp: RtoMin RetransSegs InErrs\nTcp: 200 42 0\n"),
		"sys/class/net/eth0/speed":           file("100000\n"),
		"sys/class/net/eth0/carrier_changes": file("3\n"),
		"sys/class/hwmon/hwmon0/name":        file("coretemp\n"),
		"sys/class/hwmon/hwmon0/temp1_input": file("51000\n"),
		"sys/class/hwmon/hwmon0/temp2_input": file("63000\n"),
		"sys/class/hwmon/hwmon0/temp2_crit":  file("99000\n"),
	}, GPUs: []record.GPU{{Index: 2, TemperatureC: new(80), ProcessIDs: []int{7},
		NVLinks: []record.NVLink{{Errors: map[string]uint64{"replay": 2}}, {Errors: map[string]uint64{"replay": 3}}}}}}
	s := readState(n)
	for name, want := range map[string]uint64{"eth0 errors": 3, "eth0 dropped packets": 7, "eth0 link changes": 3,
		"TCP segments sent again": 42, "GPU 2 NVLink replay errors": 5} {
		if got, ok := s.Counters[name]; !ok || got != want {
			t.Errorf("%s: %d, want %d", name, got, want)
		}
	}
	if c := s.Traffic["eth0"]; c.Bytes != 1500 || c.GBps != 12.5 || len(s.Traffic) != 1 {
		t.Errorf("carried %v", s.Traffic)
	}
	if f := s.SensorFindings("a"); len(f) != 1 || f[0].Node != "a" || f[0].Measured.Value != 80 || f[0].Measured.Limit != 84 {
		t.Errorf("checks of the GPU: %+v", f)
	}
	if len(s.Gauges) != 2 || s.Gauges[0].Value != 80 || s.Gauges[1].Value != 63 || s.Processes != 1 {
		t.Errorf("%d processes, %v", s.Processes, s.Gauges)
	}
}

func TestStateHasHotNICs(t *testing.T) {
	var s launch.NodeState
	addNICChecks([]judge.Sensor{{C: 99, CriticalC: 105}, {C: 100, CriticalC: 105}, {C: 120}, {C: 105, CriticalC: 105}}, &s)
	f := s.SensorFindings("a")
	if len(f) != 2 || f[0].Verdict != record.Warn || f[1].Verdict != record.Fail || f[1].Measured.Value != 105 {
		t.Errorf("%+v", f)
	}
}
