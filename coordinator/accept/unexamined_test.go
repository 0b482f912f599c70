package accept

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

func TestEachTestedPortIsListedOnce(t *testing.T) {
	port := func(node, name string) record.Result { return loopbackResult(node, name, "host", 392, 400) }
	in := Input{
		Topologies: []record.Topology{{Node: "a", NICs: []record.NIC{{Name: "x", PCI: "1b"}, {Name: "y", PCI: "2b"}}}},
		Results: []record.Result{hostToDeviceResult("a", 0, 50), {Op: record.NICLoopback},
			port("a", "y:1"), port("a", "y:1"), port("a", "y:2"), port("b", "y:1"), port("a", "x:1")},
	}
	var got []string
	for _, p := range in.TestedPorts() {
		got = append(got, fmt.Sprintf("%s/%s/%s/%s", p.Node, p.Device, p.Device.PCI, p.NIC.Name))
	}
	expectValues(t, "[a/y:1/2b/y a/y:2/2b/y b/y:1// a/x:1/1b/x]", got)
}

func TestWhatIsLeftUnexamined(t *testing.T) {
	asked := func(examined int) func(*Input) {
		return func(in *Input) {
			in.SwitchPorts = &record.SwitchPorts{Examined: examined, Total: 8, Why: []string{"error 13"}}
		}
	}
	gpus := func(v record.Vendor) func(*Input) {
		return func(in *Input) { in.Results, in.Topologies[0].GPUs = nil, []record.GPU{{Vendor: v}} }
	}
	for rule, c := range map[string]struct {
		change func(*Input)
		want   string // the numbers of what was covered and of the rest, the tools for the rest, and the count of switch ports
	}{
		"one port":      {nil, "[] [1 1] [--switch-counters mlxlink] 0 1"},
		"on Ethernet":   {func(in *Input) { in.Topologies[0].NICs[0].Layer = naming.Ethernet }, "[] [1 1] [mlxlink] 0 1"},
		"one rail":      {func(in *Input) { in.Table = &pairs.Table{Rails: 1} }, "[] [1 1] [--switch-counters mlxlink] 0 1"},
		"two rails":     {func(in *Input) { in.Table = &pairs.Table{Rails: 2} }, "[] [1 1] [--switch-counters mlxlink alltoall] 0 1"},
		"one was read":  {asked(1), "[1] [7 8 13] [mlxlink] 1 8"},
		"all were read": {asked(8), "[8] [] [mlxlink] 8 8"},
		"NVIDIA's GPUs": {gpus(record.NVIDIA), "[] [] [dcgmi]"},
		"other GPUs":    {gpus(record.AMD), "[] [] []"},
	} {
		in := variantOf(Input{Results: []record.Result{loopbackResult("a", "x:1", "host", 392, 400)},
			Topologies: []record.Topology{{Node: "a", NICs: []record.NIC{{Name: "x"}}}}}, c.change)
		var r Report
		in.addUnexamined(&r)
		tools := slices.DeleteFunc(strings.Fields("--switch-counters mlxlink alltoall dcgmi"), func(tool string) bool {
			return !strings.Contains(fmt.Sprint(r.NotExamined), tool)
		})
		got := []any{statedNumbers(r.Covered...), statedNumbers(r.unexamined...), tools}
		if r.SwitchPorts != nil {
			got = append(got, r.SwitchPorts.Examined, r.SwitchPorts.Total)
		}
		expectThat(t, rule, c.want, got...)
	}
}

// Host memory proves nothing about the GPUs' paths, even if the user asked for it.
func TestHostMemoryLeavesTheGPUsUnexamined(t *testing.T) {
	withGPU := []record.Topology{{Node: "a", GPUs: []record.GPU{{Vendor: record.NVIDIA}}}}
	for rule, c := range map[string]struct {
		in    Input
		named bool
	}{
		"host memory on GPU nodes": {Input{HostMemory: true, Topologies: withGPU}, true},
		"GPU memory":               {Input{Topologies: withGPU}, false},
		"no GPUs":                  {Input{HostMemory: true, Topologies: []record.Topology{{Node: "a"}}}, false},
	} {
		if got := Judge(c.in).NotExamined; strings.Contains(fmt.Sprint(got), "GPUDirect") != c.named {
			t.Errorf("%s: not examined: %q", rule, got)
		}
	}
}
