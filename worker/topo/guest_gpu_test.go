package topo

import (
	"fmt"
	"slices"
	"testing"
	"testing/fstest"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

func TestLoneGuestGPU(t *testing.T) {
	const guest, metal = "flags : fpu hypervisor", "flags : fpu"
	down, up, unread := record.NVLink{Up: new(false)}, record.NVLink{Up: new(true)}, record.NVLink{}
	for name, c := range map[string]struct {
		cpu           string
		onBus, listed int
		links         []record.NVLink
		want          bool
	}{
		"no link is reported": {guest, 1, 1, nil, true},
		"all links are down":  {guest, 1, 1, []record.NVLink{down, down}, true},
		"a link is up":        {guest, 1, 1, []record.NVLink{up, down}, false},
		"unreadable links":    {guest, 1, 1, []record.NVLink{unread}, false},
		"two GPUs":            {guest, 2, 2, nil, false},
		"a GPU is lost":       {guest, 2, 1, nil, false},
		"bare metal":          {metal, 1, 1, nil, false},
	} {
		root := fstest.MapFS{"proc/cpuinfo": {Data: []byte(c.cpu)}}
		for i := range c.onBus {
			for file, value := range map[string]string{"vendor": "0x10de", "device": "0x2335", "class": "0x030200"} {
				root[fmt.Sprintf("sys/bus/pci/devices/0000:00:0%d.0/%s", i, file)] = &fstest.MapFile{Data: []byte(value)}
			}
		}
		if got := IsLoneGuestGPU(root, slices.Repeat([]record.GPU{{NVLinks: c.links}}, c.listed)); got != c.want {
			t.Errorf("%s: %v", name, got)
		}
	}
}

func TestFabricColumn(t *testing.T) {
	for f, want := range map[record.Fabric]string{
		{State: record.FabricNone}:                               textfmt.None,
		{State: record.FabricNotStarted}:                         "not started",
		{State: record.FabricCompleted}:                          "completed",
		{State: record.FabricCompleted, Status: "Unknown Error"}: "failed",
	} {
		rows := gpuRows(record.Topology{GPUs: []record.GPU{{Fabric: &f}}})
		if got := rows[1][slices.Index(rows[0], "fabric")]; got != want {
			t.Errorf("%+v: %q, want %q", f, got, want)
		}
	}
}
