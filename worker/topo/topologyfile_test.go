package topo

import (
	"fmt"
	"io/fs"
	"testing"
	"testing/fstest"

	"busbw/reports/record"
)

// In a virtual machine, each device may have its own host bridge, and the remote ends of NVLinks may be hidden. The
// PCIe switches then come from the topology file, and an active NVLink is assumed to lead to an NVSwitch.
func TestVirtualMachine(t *testing.T) {
	m := fakeFS{fstest.MapFS{}}
	var gpus []record.GPU
	text := `<system version="1"><cpu numaid="0">`
	for i := range 2 {
		a := m.device(fmt.Sprintf("pci000%d:00/000%d:00:00.0", i+1, i+1), gpuFacts("0"))
		m.hca(fmt.Sprintf("mlx5_%d", i), fmt.Sprintf("pci010%d:00/010%d:00:00.0", i+1, i+1), "0")
		text += fmt.Sprintf(`<pci busid="FFFF:FF:0%d.0"><pci busid="%s"/><pci busid="010%d:00:00.0"/></pci>`, i+1, a, i+1)
		up := true
		gpus = append(gpus, record.GPU{Index: i, Vendor: "nvidia", Name: "NVIDIA H100 80GB HBM3",
			PCI: a, NVLinks: []record.NVLink{{Up: &up, Version: 4, RemotePCI: "ffffffff:ff:1f.7"}}})
	}
	m.MapFS["opt/topo.xml"] = &fstest.MapFile{Data: []byte(text + "</cpu></system>")}
	for _, c := range []struct{ conf, near, far string }{{"", NODE, NODE}, {"NCCL_TOPO_FILE=/opt/topo.xml", PIX, PHB}, {"NCCL_TOPO_FILE=/opt/none.xml", NODE, NODE}} {
		m.put("etc/nccl.conf", c.conf)
		top := Read("", fs.FS(m), gpus, "")
		if top.Paths[0][1] != "NV1" || top.Paths[0][2] != c.near || top.Paths[0][3] != c.far {
			t.Errorf("%s: %v, want NV1 to the other GPU, %s and %s to the adapters", c.conf, top.Paths[0], c.near, c.far)
		}
	}
}

func FuzzDeclared(f *testing.F) {
	f.Add([]byte(`<system><cpu numaid="0"><pci busid="0000:19:00.0"/></cpu></system>`))
	f.Fuzz(func(t *testing.T, text []byte) {
		for a, chain := range ReadTopologyFile(fstest.MapFS{virtualTopology: {Data: text}}) {
			if !addressPattern.MatchString(a) || len(chain) == 0 || chain[len(chain)-1] != a || len(chain) > maxDepth+1 {
				t.Fatalf("%s: %q", a, chain)
			}
		}
	})
}
