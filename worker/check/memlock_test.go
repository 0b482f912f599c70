package check

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/rdma"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/node"
)

// The inherited limit is judged, and ulimit is advised only where it would work.
func TestInheritedMemlock(t *testing.T) {
	for _, c := range []struct {
		limits    string // soft and hard
		inherited *uint64
		verdict   record.Verdict
		ulimit    bool
	}{
		{"unlimited unlimited", nil, record.Pass, false},
		{"unlimited unlimited", new(uint64(0)), record.Fail, true},
		{"unlimited unlimited", new(uint64(1 << 30)), record.Warn, true},
		{"65536 unlimited", nil, record.Fail, true},
		{"1073741824 1073741824", new(uint64(65536)), record.Fail, false},
	} {
		root := fstest.MapFS{"proc/self/limits": {Data: []byte("Max locked memory " + c.limits + " bytes\n")}}
		s := &snapshot{Node: &node.Node{Root: root}, hcas: make([]rdma.HCA, 1), opts: Options{InheritedMemlock: c.inherited}}
		if f := checkMemlock(s)[0]; f.Verdict != c.verdict || strings.Contains(f.Remedy, "ulimit -l") != c.ulimit {
			t.Errorf("%s, judged as %s: %s, want %s; remedy %q", c.limits, f.Got, f.Verdict, c.verdict, f.Remedy)
		}
	}
}

func TestAmpleMemlockDoesNotSetANodeApart(t *testing.T) {
	withLimit := func(bytes string) *snapshot {
		root := fstest.MapFS{"proc/self/limits": {Data: []byte("Max locked memory " + bytes + " " + bytes + " bytes\n")}}
		return &snapshot{Node: &node.Node{Root: root}, hcas: make([]rdma.HCA, 1)}
	}
	for _, bytes := range []string{"68719476736", "270516461568", "270516465664"} {
		s := withLimit(bytes)
		if verdict := checkMemlock(s)[0].Verdict; verdict != record.Pass || !maps.Equal(s.facts(), withLimit("unlimited").facts()) {
			t.Errorf("%s bytes: %s, with the facts %v", bytes, verdict, s.facts())
		}
	}
}

func TestOnlyALowLimitExplainsARefusedProbe(t *testing.T) {
	for limit, want := range map[string]string{
		"536870911": findingid.Memlock, "536870912": findingid.MemlockRegister, "unlimited": findingid.MemlockRegister,
	} {
		root := fstest.MapFS{"proc/self/limits": {Data: []byte("Max locked memory " + limit + " " + limit + " bytes\n")}}
		probes := []Probe{{HCA: "mlx5_0", Port: 1, Host: "cannot allocate memory", Refused: true}}
		found := checkMemlock(&snapshot{Node: &node.Node{Root: root}, hcas: make([]rdma.HCA, 1), opts: Options{Probes: probes}})
		found = slices.DeleteFunc(found, func(f record.Finding) bool { return f.Verdict != record.Fail })
		if len(found) != 1 || found[0].ID != want {
			t.Errorf("%s: expected only %s to fail: %+v", limit, want, found)
		}
	}
}
