package topo

import (
	"fmt"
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
	for _, c := range []struct{ file, near, far string }{{"", record.PathNODE, record.PathNODE}, {"/opt/topo.xml", record.PathPIX, record.PathPHB}, {"/opt/none.xml", record.PathNODE, record.PathNODE}} {
		top := Read("", ReadTree(m, c.file), gpus, "")
		if top.Paths[0][1] != "NV1" || top.Paths[0][2] != c.near || top.Paths[0][3] != c.far {
			t.Errorf("%s: %v, want NV1 to the other GPU, %s and %s to the adapters", c.file, top.Paths[0], c.near, c.far)
		}
	}
}

func TestPlacesOfAFile(t *testing.T) {
	m := fakeFS{fstest.MapFS{}}
	flat := func(domain string) string { return m.device("pci"+domain+":00/"+domain+":00:00.0", gpuFacts("0")) }
	gpu, nic, deep, far := flat("0001"), flat("0002"), flat("0003"), flat("0004")
	second := m.device("pci0002:00/0002:00:00.1", gpuFacts("0"))
	const upstream = "pci0000:10/0000:10:01.0/0000:11:00.0"
	listed := m.device(upstream+"/0000:12:00.0/0000:13:00.0", gpuFacts("0"))
	unlisted := m.device(upstream+"/0000:12:01.0/0000:14:00.0", gpuFacts("0"))
	m.put("topo.xml", fmt.Sprintf(`<system><cpu numaid="0"><pci busid="ffff:ff:01.0"><pci busid="%s"/><pci busid="%s"/>
		<pci busid="ffff:ff:02.0"><pci busid="%s"/></pci></pci><pci busid="0000:11:00.0"><pci busid="%s"/></pci></cpu>
		<cpu numaid="1"><pci busid="%s"/></cpu></system>`, gpu, nic, deep, listed, far))
	tree := ReadTree(m, "/topo.xml")
	for _, c := range []struct{ a, b, want string }{
		{gpu, nic, record.PathPIX}, {gpu, second, record.PathPIX}, {gpu, deep, record.PathPXB}, {gpu, listed, record.PathPHB}, {gpu, far, record.PathSYS}, {listed, unlisted, record.PathPIX},
	} {
		if got := Distance(tree.Place(c.a), tree.Place(c.b)); got != c.want {
			t.Errorf("%s to %s: %s, expected %s", c.a, c.b, got, c.want)
		}
	}
}

func FuzzDeclared(f *testing.F) {
	f.Add([]byte(`<system><cpu numaid="0"><pci busid="0000:19:00.0"/></cpu></system>`))
	f.Fuzz(func(t *testing.T, text []byte) {
		for a, chain := range ReadTree(fstest.MapFS{DefaultTopologyFile[1:]: {Data: text}}, "").Declared {
			if !addressPattern.MatchString(a) || len(chain) == 0 || chain[len(chain)-1] != a || len(chain) > maxDepth+1 {
				t.Fatalf("%s: %q", a, chain)
			}
		}
	})
}
