//go:build cgo && linux

package nvml

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/NVIDIA/go-nvml/pkg/nvml"
	"github.com/NVIDIA/go-nvml/pkg/nvml/mock/dgxa100"
	"github.com/NVIDIA/go-nvml/pkg/nvml/mock/dgxb200"
	"github.com/NVIDIA/go-nvml/pkg/nvml/mock/dgxh100"
	"github.com/NVIDIA/go-nvml/pkg/nvml/mock/dgxh200"
	"github.com/NVIDIA/go-nvml/pkg/nvml/mock/server"

	"busbw/worker/topo"
)

func busID(s string) (p nvml.PciInfo) {
	for i, c := range s {
		p.BusId[i] = int8(c)
	}
	return p
}

// completeMock adds the NVLink functions to a mock, with the machine's published values, and hides the functions
// that it still lacks.
func completeMock(s *server.Server, links, generation int, mbps uint32) {
	have := map[string]bool{
		"nvmlDeviceGetCount_v2": true, "nvmlDeviceGetHandleByIndex_v2": true, "nvmlDeviceGetPciInfo_v3": true, "nvmlDeviceGetName": true, "nvmlDeviceGetUUID": true,
		"nvmlDeviceGetMemoryInfo": true, "nvmlDeviceGetCudaComputeCapability": true, "nvmlDeviceGetMigMode": true, "nvmlDeviceGetNvLinkState": true,
		"nvmlDeviceGetNvLinkRemoteDeviceType": true, "nvmlDeviceGetNvLinkRemotePciInfo_v2": true,
		"nvmlDeviceGetFieldValues": true, "nvmlDeviceGetGpuFabricInfo": true,
	}
	s.LookupSymbolFunc = func(name string) error {
		if have[name] {
			return nil
		}
		return errors.New("no such symbol")
	}
	for i, dev := range s.Devices {
		d := dev.(*server.Device)
		d.GetPciInfoFunc = func() (nvml.PciInfo, nvml.Return) {
			return busID(fmt.Sprintf("00000000:%02X:00.0", 0x1b+0x10*i)), nvml.SUCCESS
		}
		d.GetNvLinkStateFunc = func(l int) (nvml.EnableState, nvml.Return) {
			if l >= links {
				return 0, nvml.ERROR_INVALID_ARGUMENT
			}
			return nvml.FEATURE_ENABLED, nvml.SUCCESS
		}
		d.GetNvLinkRemotePciInfoFunc = func(l int) (nvml.PciInfo, nvml.Return) {
			return busID(fmt.Sprintf("00000000:%02X:00.0", 7+l%4)), nvml.SUCCESS
		}
		d.GetNvLinkRemoteDeviceTypeFunc = func(int) (nvml.IntNvLinkDeviceType, nvml.Return) {
			return nvml.NVLINK_DEVICE_TYPE_SWITCH, nvml.SUCCESS
		}
		d.GetGpuFabricInfoFunc = func() (nvml.GpuFabricInfo, nvml.Return) {
			return nvml.GpuFabricInfo{State: nvml.GPU_FABRIC_STATE_IN_PROGRESS}, nvml.SUCCESS
		}
		d.GetFieldValuesFunc = func(vs []nvml.FieldValue) nvml.Return {
			for i := range vs {
				v := &vs[i]
				v.NvmlReturn = uint32(nvml.ERROR_NOT_SUPPORTED)
				set := func(kind nvml.ValueType, n uint64) {
					v.NvmlReturn, v.ValueType = uint32(nvml.SUCCESS), uint32(kind)
					binary.LittleEndian.PutUint64(v.Value[:], n)
				}
				switch {
				case generation < 4 && int(v.FieldId) == nvml.FI_DEV_NVLINK_SPEED_MBPS_L6, generation >= 4 && v.FieldId == nvml.FI_DEV_NVLINK_GET_SPEED:
					set(nvml.VALUE_TYPE_UNSIGNED_INT, uint64(mbps))
				case generation >= 5 && v.FieldId == nvml.FI_DEV_NVLINK_COUNT_XMIT_BYTES:
					set(nvml.VALUE_TYPE_UNSIGNED_LONG_LONG, 1<<40)
				case generation < 5 && v.FieldId == nvml.FI_DEV_NVLINK_THROUGHPUT_DATA_TX:
					set(nvml.VALUE_TYPE_UNSIGNED_LONG_LONG, 1<<30) // KiB
				}
			}
			return nvml.SUCCESS
		}
	}
}

// TestPlatforms checks the number of links and their payload rate on each platform.
func TestPlatforms(t *testing.T) {
	for _, p := range []struct {
		name       string
		s          *server.Server
		links      int
		generation int
		mbps       uint32
		gbps       float64
		capability string
	}{
		{"NVIDIA A100-SXM4-40GB", dgxa100.New(), 12, 3, 25000, 25, "8.0"},
		{"NVIDIA H100 80GB HBM3", dgxh100.New(), 18, 4, 26562, 25, "9.0"},
		{"NVIDIA H200", dgxh200.New(), 18, 4, 26562, 25, "9.0"},
		{"NVIDIA B200", dgxb200.New(), 18, 5, 53125, 50, "10.0"},
	} {
		completeMock(p.s, p.links, p.generation, p.mbps)
		d, err := open(p.s)
		if err != nil {
			t.Fatal(err)
		}
		gpus, err := d.GPUs()
		if err != nil || len(gpus) != 8 {
			t.Fatalf("%s: %d GPUs, %v", p.name, len(gpus), err)
		}
		g := gpus[3]
		if g.Index != 3 || g.Vendor != "nvidia" || g.PCI != "0000:4b:00.0" || g.UUID == "" ||
			g.Capability != p.capability || g.MemoryBytes == nil || !eq(g.MIG, false) || !strings.Contains(g.Name, p.name) {
			t.Errorf("%s: %+v", p.name, g)
		}
		if g.Fabric == nil || g.Fabric.State != "in_progress" || g.Fabric.CliqueID != nil {
			t.Errorf("%s: fabric %+v", p.name, g.Fabric)
		}
		if len(g.NVLinks) != p.links {
			t.Fatalf("%s: %d links", p.name, len(g.NVLinks))
		}
		// For the older generations, the mock has a speed only for link 6.
		if l := g.NVLinks[6]; l.Version != p.generation || !eq(l.GBps, p.gbps) || !eq(l.TxBytes, 1<<40) || l.RxBytes != nil {
			t.Errorf("%s: link 6 %+v", p.name, l)
		}
	}
}

// After the first reading, Counters makes at most two calls per GPU. The mock panics if a function that was set to nil is
// called.
func TestCountersAreTwoCalls(t *testing.T) {
	for _, p := range []struct {
		s                 *server.Server
		links, generation int
	}{{dgxa100.New(), 12, 3}, {dgxh100.New(), 18, 4}, {dgxb200.New(), 18, 5}} {
		completeMock(p.s, p.links, p.generation, 0)
		d, err := open(p.s)
		if err != nil {
			t.Fatal(err)
		}
		calls := 0
		for _, dev := range p.s.Devices {
			dev := dev.(*server.Device)
			values := dev.GetFieldValuesFunc
			dev.GetFieldValuesFunc = func(vs []nvml.FieldValue) nvml.Return { calls++; return values(vs) }
			dev.GetNvLinkStateFunc, dev.GetPciInfoFunc = nil, nil
		}
		for turn := range 3 {
			calls = 0
			c, err := d.Counters()
			if err != nil || len(c) != 8 || c["GPU7"]["nvlink_tx_bytes"] != uint64(nvml.NVLINK_MAX_LINKS)<<40 {
				t.Fatalf("NVLink %d: %v, %v", p.generation, c["GPU7"], err)
			}
			if turn > 0 && calls > 16 {
				t.Errorf("NVLink %d, reading %d: %d calls", p.generation, turn, calls)
			}
		}
	}
}

func TestFailedCallsForCounters(t *testing.T) {
	s := dgxb200.New()
	completeMock(s, 18, 5, 0)
	var failure nvml.Return
	s.Devices[3].(*server.Device).GetFieldValuesFunc = func(values []nvml.FieldValue) nvml.Return {
		asked := map[uint32]bool{}
		for i := range values {
			asked[values[i].FieldId] = true
			values[i].ValueType, values[i].Value[0] = uint32(nvml.VALUE_TYPE_UNSIGNED_LONG_LONG), 1
		}
		if asked[nvml.FI_DEV_ECC_SBE_VOL_TOTAL] && asked[nvml.FI_DEV_NVLINK_COUNT_RCV_ERRORS] { // NVIDIA/DCGM issue 265
			return nvml.ERROR_UNKNOWN
		}
		return failure
	}
	d, err := open(s)
	if err != nil {
		t.Fatal(err)
	}
	for _, failure = range []nvml.Return{nvml.ERROR_TIMEOUT, nvml.SUCCESS, nvml.ERROR_TIMEOUT} { // during discovery, and after it
		all, err := d.Counters()
		hasBoth := all["GPU3"]["ecc_corrected"] == 1 && all["GPU3"]["nvlink_errors/rcv_errors"] == nvml.NVLINK_MAX_LINKS
		if failure == nvml.SUCCESS && !hasBoth || failure != nvml.SUCCESS && !errors.Is(err, failure) {
			t.Errorf("NVML returns %d: error %v, counters %v", failure, err, all["GPU3"])
		}
	}
}

func TestAddress(t *testing.T) {
	for in, want := range map[string]string{
		"00000000:1B:00.0": "0000:1b:00.0", "0000:3B:00.0": "0000:3b:00.0", "00010000:01:00.0": "10000:01:00.0", "00000009:01:00.0": "0009:01:00.0", "": "", "junk": "", "x:y": "",
	} {
		if got := formatAddress(busID(in)); got != want {
			t.Errorf("%q: %q, want %q", in, got, want)
		}
	}
}

// On every platform, each pair of GPUs is connected by all links, through switches.
func TestPlatformMatrix(t *testing.T) {
	for _, p := range []struct {
		s                 *server.Server
		links, generation int
		mbps              uint32
	}{
		{dgxa100.New(), 12, 3, 25000},
		{dgxh100.New(), 18, 4, 26562},
		{dgxh200.New(), 18, 4, 26562},
		{dgxb200.New(), 18, 5, 53125},
	} {
		completeMock(p.s, p.links, p.generation, p.mbps)
		d, err := open(p.s)
		if err != nil {
			t.Fatal(err)
		}
		gpus, err := d.GPUs()
		if err != nil {
			t.Fatal(err)
		}
		m := topo.Read("n", topo.Tree{Root: fstest.MapFS{}}, gpus, "")
		if err := m.Check(); err != nil || len(m.GPUs) != 8 || len(m.Bonds) != 28 {
			t.Fatalf("%s: %d GPUs, %d bonds, %v", gpus[0].Name, len(m.GPUs), len(m.Bonds), err)
		}
		for i := range m.GPUs {
			for j := range m.GPUs {
				want := fmt.Sprintf("NV%d", p.links)
				if i == j {
					want = "X"
				}
				if m.Paths[i][j] != want {
					t.Errorf("%s: GPU %d to %d: %s, want %s", gpus[0].Name, i, j, m.Paths[i][j], want)
				}
			}
		}
		if b := m.Bonds[0]; b.Links != p.links || !b.Switch {
			t.Errorf("%s: %+v", gpus[0].Name, b)
		}
	}
}
