package runner

import (
	"fmt"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/settings"
	"busbw/rdma"
	"busbw/worker/gpu"
)

// A rank uses the NIC behind its GPU's PCIe switch, even if storage NICs on the same socket sort in between.
func TestRailOfGPU(t *testing.T) {
	root := fstest.MapFS{}
	device := func(path, address string) string {
		dir := "sys/devices/" + path + "/" + address
		root["sys/bus/pci/devices/"+address] = &fstest.MapFile{Data: []byte("../../../devices/" + path + "/" + address),
			Mode: fs.ModeSymlink}
		root[dir+"/numa_node"] = &fstest.MapFile{Data: []byte("0\n")}
		return dir
	}
	hca := func(name, path, address string) {
		dir := device(path, address) + "/infiniband/" + name
		root["sys/class/infiniband/"+name] = &fstest.MapFile{Data: []byte("../../" + dir[len("sys/"):]), Mode: fs.ModeSymlink}
		root[dir+"/device"] = &fstest.MapFile{Data: []byte("../.."), Mode: fs.ModeSymlink}
		root[dir+"/ports/1/state"] = &fstest.MapFile{Data: []byte("4: ACTIVE\n")}
	}
	r := &runner{root: root}
	want := []string{"mlx5_0", "mlx5_3", "mlx5_4", "mlx5_5"} // as in a DGX H100, whose mlx5_1 and mlx5_2 are for storage
	for i, name := range want {
		bus := 0x10 + 0x10*i
		above := fmt.Sprintf("pci0000:%02x/0000:%02x:01.0/0000:%02x:00.0/0000:%02x:0", bus, bus, bus+1, bus+2)
		pci := fmt.Sprintf("0000:%02x:00.0", bus+3)
		g := device(above+"0.0", pci)
		root[g+"/vendor"], root[g+"/class"] = &fstest.MapFile{Data: []byte("0x10de\n")}, &fstest.MapFile{Data: []byte("0x030200\n")}
		hca(name, above+"1.0", fmt.Sprintf("0000:%02x:00.0", bus+4))
		r.gpus.own = append(r.gpus.own, gpu.Info{Ordinal: i, PCI: pci})
	}
	hca("mlx5_1", "pci0000:60/0000:60:01.0", "0000:61:00.0")
	hca("mlx5_2", "pci0000:60/0000:60:01.0", "0000:61:00.1")
	hcas, err := rdma.HCAs(root)
	if err != nil {
		t.Fatal(err)
	}
	rails, passed := rdma.Rails(hcas, rdma.Settings{})
	if len(rails) != 6 {
		t.Fatalf("rails %v, passed over %v", rails, passed)
	}
	// With buffers in host memory, a rank uses the same ports as the GPU with its index.
	for _, gpus := range [][]gpu.Info{r.gpus.own, nil} {
		r.gpus.own = gpus
		at := r.gpuPlaces()
		data, _ := rdma.ComputeRails(rails, rdma.NodePorts{}, at, rdma.Settings{})
		for i, got := range rdma.AssignRails(data, at) {
			if i >= len(want) || got.HCA.Name != want[i] {
				t.Errorf("GPU %d takes %s, want %v", i, got, want)
			}
		}
		if len(at) != len(want) {
			t.Errorf("%d GPUs, want %d", len(at), len(want))
		}
	}
}

func TestInvalidSettingNamesItsFile(t *testing.T) {
	r := &runner{spec: testSpec(map[string]string{"NCCL_IB_SL": "1", "NCCL_IB_TC": "256"}, 1, 1)}
	r.spec.Files = []settings.FileSetting{{Name: "NCCL_IB_SL", File: "/a.conf"}, {Name: "NCCL_IB_TC", File: "/b.conf"}}
	r.env, r.envErr = ncclenv.Parse(r.spec.Settings)
	if _, err := r.openRails(nil, 0); err == nil || !strings.HasPrefix(err.Error(), "/b.conf: NCCL_IB_TC=256") {
		t.Errorf("error %v, want one that names /b.conf", err)
	}
}

// A node without usable devices reports why, and --rails is then an error.
func TestNoRails(t *testing.T) {
	spec := testSpec(map[string]string{}, 1, 1)
	r := &runner{spec: spec, root: fstest.MapFS{}}
	got, err := r.openRails(nil, 0)
	if err != nil || got.Here || got.None != "it has no RDMA device" {
		t.Errorf("%+v, %v", got, err)
	}
	if _, err := r.openRails([]string{"mlx5_0"}, 0); err == nil {
		t.Error("--rails on a node without devices was taken")
	}
	r.root = fstest.MapFS{"sys/class/infiniband/mlx5_0/ports/1/state": {Data: []byte("1: DOWN\n")},
		"sys/class/infiniband/mlx5_0/ports/1/phys_state": {Data: []byte("3: Disabled\n")}}
	if got, err := r.openRails(nil, 0); err != nil || !got.Here ||
		got.None != "no port can be used: mlx5_0:1: disabled by an administrator" {
		t.Errorf("a port that is down: %+v, %v", got, err)
	}
	r.env.IB.Disable = true
	if got, err := r.openRails(nil, 0); err != nil || got.None != "NCCL_IB_DISABLE is 1" {
		t.Errorf("RDMA disabled: %+v, %v", got, err)
	}
}

// NCCL uses every active port that its environment allows.
func TestPortsOfNCCL(t *testing.T) {
	root := fstest.MapFS{}
	for name, state := range map[string]string{"mlx5_0": "4: ACTIVE", "mlx5_1": "4: ACTIVE", "mlx5_2": "1: DOWN"} {
		dir := "sys/class/infiniband/" + name + "/ports/1/"
		node := "uverbs" + name[len(name)-1:]
		root["sys/class/infiniband_verbs/"+node+"/ibdev"], root["dev/infiniband/"+node] = &fstest.MapFile{Data: []byte(name)}, &fstest.MapFile{}
		root[dir+"state"], root[dir+"rate"] = &fstest.MapFile{Data: []byte(state)}, &fstest.MapFile{Data: []byte("400 Gb/sec (4X NDR)")}
	}
	noRDMA := ncclenv.Config{IB: ncclenv.IB{Disable: true}}
	for hca, want := range map[string]int{"": 2, "^mlx5_1": 1, "=mlx5_0:1": 1, "none": 0} {
		r := &runner{spec: testSpec(nil, 1, 1), env: noRDMA, root: root}
		if r.spec.NCCL = map[string]string{}; hca != "" {
			r.spec.NCCL["NCCL_IB_HCA"] = hca
		}
		got, err := r.openRails(nil, 0)
		if err != nil || len(got.Ports) != want || want > 0 && (got.Ports[0].Name != "mlx5_0:1" || *got.Ports[0].LineGBps != 50) {
			t.Errorf("NCCL_IB_HCA=%s: %+v, %v; want %d", hca, got.Ports, err, want)
		}
	}
	if got, _ := (&runner{spec: testSpec(nil, 1, 1), env: noRDMA, root: root}).openRails(nil, 0); got.Ports != nil {
		t.Errorf("without NCCL: %+v", got.Ports)
	}
}
