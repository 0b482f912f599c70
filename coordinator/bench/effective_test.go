package bench

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
)

func TestSocketSettings(t *testing.T) {
	two := mergeEffective(socketSettings(launch.OpenReply{Addr: "10.0.0.1:4000", Iface: "eth0"}),
		socketSettings(launch.OpenReply{Addr: "10.0.0.2:4000", Iface: "ib0"}))
	if two["interface"] != "eth0/ib0" || two["address family"] != "IPv4" {
		t.Errorf("%v", two)
	}
	if six := socketSettings(launch.OpenReply{Addr: "[fd00::1]:4000"}); six["address family"] != "IPv6" || len(six) != 1 {
		t.Errorf("%v", six)
	}
}

func TestMergeEffective(t *testing.T) {
	all := mergeEffective(nil, map[string]string{"channels": "2", "sockets": "1"})
	all = mergeEffective(all, map[string]string{"channels": "2", "sockets": "4"})
	all = mergeEffective(all, map[string]string{"channels": "2", "sockets": "1"})
	if all["channels"] != "2" || all["sockets"] != "1/4" {
		t.Errorf("%v; want channels 2 and sockets 1/4", all)
	}
	huge := map[string]string{}
	for i := range 1000 {
		huge[fmt.Sprint(i)] = strings.Repeat("x\n", 1000)
	}
	all = mergeEffective(nil, huge)
	if len(all) > maxEffective {
		t.Errorf("%d names were taken from a node; want at most %d", len(all), maxEffective)
	}
	for _, v := range all {
		if len(v) > maxEffectiveLen+10 || strings.Contains(v, "\n") {
			t.Errorf("value of %d bytes: %q", len(v), v)
		}
	}
	if mergeEffective(nil, nil) != nil {
		t.Error("a node that says nothing makes a map")
	}
}

// With buffers in host memory, GPU settings are marked as not applicable, but only those that are set.
func TestSettingsOnHost(t *testing.T) {
	values, notes, err := settings.Parse([]string{"NCCL_P2P_LEVEL=NVB", "NCCL_NET_GDR_LEVEL=3", "NCCL_NET_GDR_READ=0", "NCCL_SHM_DISABLE=1"})
	if err != nil || notes != nil || values["NCCL_NET_GDR_LEVEL"] != "3" {
		t.Fatal(values, notes, err)
	}
	got := inapplicableInHostMemory(values)
	for _, name := range []string{"NCCL_P2P_LEVEL", "NCCL_NET_GDR_LEVEL", "NCCL_NET_GDR_READ"} {
		if got[name] != "does not apply: buffers are in host memory" {
			t.Errorf("%s: %q", name, got[name])
		}
	}
	if len(got) != 3 {
		t.Errorf("%v", got)
	}
	if _, _, err := settings.Parse([]string{"NCCL_P2P_LEVEL=NV"}); err == nil {
		t.Error("a level that there is not")
	}
}

func TestWarningsOfNodesStayWhole(t *testing.T) {
	long := strings.Repeat("x", 900)
	all := mergeEffective(nil, map[string]string{"nccl warnings": "a | " + long})
	all = mergeEffective(all, map[string]string{"nccl warnings": long + " | b/c"})
	if got := all["nccl warnings"]; got != "a | "+long+" | b/c" {
		t.Errorf("%q", got)
	}
}
