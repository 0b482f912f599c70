package rdma

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/collectives/ncclenv"
)

func TestDeal(t *testing.T) {
	zero, one := 0, 1
	port := Port{Num: 1}
	rails := []Rail{
		{HCA{Name: "mlx5_0", Path: "pci0000:00/0000:00:01.0/0000:01:00.0/0000:02:00.0", NUMA: &zero}, port},
		{HCA{Name: "mlx5_1", Path: "pci0000:00/0000:00:02.0/0000:05:00.0", NUMA: &zero}, port},
		{HCA{Name: "mlx5_2", Path: "pci0000:80/0000:80:01.0/0000:81:00.0", NUMA: &one}, port},
		{HCA{Name: "rxe0"}, port},
	}
	for _, tc := range []struct {
		at     Place
		before int // ranks with the same place
		want   string
	}{
		{Place{"pci0000:00/0000:00:01.0/0000:01:00.0/0000:02:01.0/0000:03:00.0", &zero}, 5, "mlx5_0"}, // the same switch
		{Place{"pci0000:80/0000:80:09.0/0000:90:00.0", &one}, 0, "mlx5_2"},
		{Place{NUMA: &zero}, 0, "mlx5_0"},
		{Place{NUMA: &zero}, 1, "mlx5_1"}, // two are equally near: round-robin
		{Place{NUMA: &one}, 3, "mlx5_2"},
		{Place{}, 3, "rxe0"}, // nothing is known: round-robin over all
	} {
		if got := AssignRails(rails, slices.Repeat([]Place{tc.at}, tc.before+1))[tc.before]; got.HCA.Name != tc.want {
			t.Errorf("rank %d at %+v takes %s, want %s", tc.before, tc.at, got, tc.want)
		}
	}
	if r, err := NamedRails(rails, []string{"mlx5_2:1", "mlx5_0"}, 4); err != nil || r[3][0].HCA.Name != "mlx5_0" {
		t.Errorf("the second of two names for local rank 3: %v, %v", r, err)
	}
	if r, err := NamedRails(rails, []string{"mlx5_2:1+mlx5_0"}, 2); err != nil || len(r[1]) != 2 || r[1][1].HCA.Name != "mlx5_0" {
		t.Errorf("two ports for each rank: %v, %v", r, err)
	}
	for _, wrong := range [][]string{{"mlx5_2:2"}, {"mlx5_0+"}, {"mlx5_0+mlx5_0:1"}, {"mlx5_0+mlx5_1", "mlx5_2"},
		{"mlx5_0+mlx5_1", "mlx5_1+mlx5_2"}, {"a+b+c+d+e"}} {
		if _, err := NamedRails(rails, wrong, 2); !errors.Is(err, ErrSetting) {
			t.Errorf("%v: %v", wrong, err)
		}
	}
}

func TestPlaceOf(t *testing.T) {
	root := fstest.MapFS{"sys/devices/system/cpu/cpu3/node1/cpulist": {}, "sys/devices/system/cpu/cpu3/topology/core_id": {}}
	if p := PlaceOf(root, 3); p.NUMA == nil || *p.NUMA != 1 {
		t.Errorf("cpu 3 lies at %+v, want node 1", p)
	}
	if p := PlaceOf(root, 4); p.NUMA != nil {
		t.Errorf("a CPU that does not exist is at %+v", p)
	}
}

// The ranks of a node get the compute ports, and the other ports are reported.
func TestCompute(t *testing.T) {
	// Each rail is NAME RATE LAYER PATH. Each place is the path of a rank's GPU.
	below := func(n int) string { return fmt.Sprintf("pci0000:%d0/0000:%d0:01.0/0000:%d1:00.0", n, n, n) }
	read := func(list string) (rails []Rail) {
		for item := range strings.SplitSeq(list, ", ") {
			var r Rail
			var at int
			if _, err := fmt.Sscanf(item, "%s %g %s %d", &r.HCA.Name, &r.Port.Gbps, &r.Port.LinkLayer, &at); err != nil {
				t.Fatal(item, err)
			}
			r.HCA.Path, r.Port.Num, r.Port.State = below(at)+"/0000:ff:00.0", 1, PortActive
			rails = append(rails, r)
		}
		return rails
	}
	gpus := []Place{{Path: below(1) + "/0000:fe:00.0"}, {Path: below(2) + "/0000:fe:00.0"}}
	for _, tc := range []struct {
		name, rails string
		at          []Place
		hca         string
		want, aside string // names
	}{
		{"Ethernet for storage", "a 400 InfiniBand 1, s 100 Ethernet 3, b 400 InfiniBand 2", gpus, "", "a b", "s:1 (100 Gb/s Ethernet)"},
		{"slower InfiniBand for storage", "a 400 InfiniBand 1, s 200 InfiniBand 3, b 400 InfiniBand 2", gpus, "", "a b",
			"s:1 (200 Gb/s InfiniBand)"},
		{"a GPU's port at half rate", "a 400 InfiniBand 1, s 100 InfiniBand 3, b 200 InfiniBand 2", gpus, "", "a b", "s:1"},
		{"storage behind a GPU's switch", "a 400 Ethernet 1, s 100 Ethernet 1, b 400 Ethernet 2", gpus, "", "a b", "s:1"},
		{"no GPU", "a 200 Ethernet 1, s 25 Ethernet 2", []Place{{}, {}}, "", "a a", "s:1 (25 Gb/s Ethernet)"},
		{"as much Ethernet", "e 200 Ethernet 2, i 200 InfiniBand 1", []Place{{}}, "", "i", "e:1"},
		{"unknown rates", "a 0 Ethernet 1, b 0 Ethernet 2", gpus, "", "a b", ""},
		{"named by the user", "a 400 InfiniBand 1, s 200 InfiniBand 2", gpus, "a,s", "a s", ""},
	} {
		hca, err := ncclenv.ParseHCAList(tc.hca)
		if err != nil {
			t.Fatal(err)
		}
		data, aside := ComputeRails(read(tc.rails), NodePorts{}, tc.at, ncclenv.IB{HCA: hca})
		var got []string
		for _, r := range AssignRails(data, tc.at) {
			got = append(got, r.HCA.Name)
		}
		said := strings.Join(aside, "; ")
		if strings.Join(got, " ") != tc.want || (said == "") != (tc.aside == "") || !strings.Contains(said, tc.aside) {
			t.Errorf("%s: ranks take %v, want %s; aside: %q, want %q", tc.name, got, tc.want, said, tc.aside)
		}
	}
}

// A device whose node is missing in a container is skipped and reported.
func TestHide(t *testing.T) {
	root := machine("a/ports/1/state: 4: ACTIVE\nb/ports/1/state: 4: ACTIVE\nc/ports/1/state: 4: ACTIVE\n")
	for name, text := range map[string]string{"sys/class/infiniband_verbs/uverbs0/ibdev": "a\n",
		"sys/class/infiniband_verbs/uverbs1/ibdev": "b\n", "dev/infiniband/uverbs0": ""} {
		root[name] = &fstest.MapFile{Data: []byte(text)}
	}
	hcas, err := HCAs(root)
	if err == nil {
		err = MarkHidden(root, hcas)
	}
	rails, passed := Rails(hcas, ncclenv.IB{})
	if err != nil || len(rails) != 1 || rails[0].HCA.Name != "a" || len(passed) != 2 ||
		!strings.Contains(passed[0], "b:1: hidden from this container: /dev/infiniband/uverbs1") ||
		!strings.Contains(passed[1], "ib_uverbs") {
		t.Errorf("%v, passed over %q, %v", rails, passed, err)
	}
}

// A GPU takes its equal share of the nearest ports, and all ranks get the same number.
func TestDealBundles(t *testing.T) {
	// A letter is a PCIe switch. Port "a0" is behind switch a; the switches from s on have no GPU.
	below := func(device string) string { return fmt.Sprintf("pci0000:%c/root/switch/%s", device[0], device) }
	places := func(list string) (out []Place) {
		for gpu := range strings.FieldsSeq(list) {
			out = append(out, Place{Path: below(gpu + "-gpu")})
		}
		return out
	}
	for _, tc := range []struct {
		name, ports, gpus, ranks string
		maxPorts                 int
		want, available, idle    string
	}{
		{"one port per GPU", "a0 b0", "a b", "a b", 4, "a0 b0", "[1 1]", ""},
		{"two ports per GPU", "a0 a1 b0 b1", "a b", "a b", 4, "a0+a1 b0+b1", "[2 2]", ""},
		{"two GPUs share four", "a0 a1 a2 a3", "a ax", "a ax", 4, "a0+a1 a2+a3", "[2 2]", ""},
		{"two GPUs share three", "a0 a1 a2", "a ax", "a ax", 4, "a0 a1", "[1 1]", "a2:1"},
		{"an unused GPU keeps its port", "a0 a1", "a ax", "a", 4, "a0", "[1]", "a1:1"},
		{"GPUs are not listed", "a0 a1", "", "a", 4, "a0+a1", "[2]", ""},
		{"two ranks on a GPU", "a0 a1", "a", "a a", 4, "a0+a1 a0+a1", "[2 2]", ""},
		{"one port is down", "a0 a1 b1", "a b", "a b", 4, "a0 b1", "[2 1]", "a1:1"},
		{"a GPU has lost its port", "a0 b0", "a b c", "c", 4, "a0", "[1]", "b0:1"},
		{"a slower port", "a0 aslow", "a", "a", 4, "a0", "[1]", "aslow:1"},
		{"a farther port", "a0 a1 s0", "a", "a", 4, "a0+a1", "[2]", "s0:1"},
		{"limited", "a0 a1 a2 a3", "a", "a", 2, "a0+a1", "[2]", "a2:1 a3:1"},
		{"no GPU", "s0 s1", "", "", 4, "s0", "[1]", "s1:1"},
	} {
		var rails []Rail
		for name := range strings.FieldsSeq(tc.ports) {
			rail := Rail{HCA{Name: name, Path: below(name)}, Port{Num: 1, Gbps: 200}}
			if strings.HasSuffix(name, "slow") {
				rail.Port.Gbps = 100
			}
			rails = append(rails, rail)
		}
		at := places(tc.ranks)
		if at == nil {
			at = []Place{{}}
		}
		bundles, available := AssignBundles(rails, at, places(tc.gpus), tc.maxPorts)
		var got []string
		for _, bundle := range bundles {
			var names []string
			for _, r := range bundle {
				names = append(names, r.HCA.Name)
			}
			got = append(got, strings.Join(names, "+"))
		}
		idle := strings.Join(Unused(rails, bundles), " ")
		if strings.Join(got, " ") != tc.want || fmt.Sprint(available) != tc.available || idle != tc.idle {
			t.Errorf("%s: ranks have %v of %v, idle %q; expected %s of %s, idle %q",
				tc.name, got, available, idle, tc.want, tc.available, tc.idle)
		}
	}
}

// An HGX B200 has ports that manage its NVSwitches. No rank may get one.
func TestSwitches(t *testing.T) {
	root := fstest.MapFS{}
	for name, vpd := range map[string]string{"mlx5_0": "ConnectX-7 VPI", "mlx5_1": "ConnectX-7\x00V1:SW_MNG\x00"} {
		for file, text := range map[string]string{"hca_type": "MT4129", "device/vpd": vpd, "ports/1/state": "4: ACTIVE",
			"ports/1/phys_state": "5: LinkUp", "ports/1/rate": "400 Gb/sec (4X NDR)", "ports/1/link_layer": "InfiniBand"} {
			root[sysfsDevices+"/"+name+"/"+file] = &fstest.MapFile{Data: []byte(text + "\n")}
		}
	}
	hcas, err := HCAs(root)
	if err != nil {
		t.Fatal(err)
	}
	rails, passed := Rails(hcas, ncclenv.IB{})
	if len(rails) != 1 || rails[0].HCA.Name != "mlx5_0" || len(passed) != 1 ||
		!strings.Contains(passed[0], "mlx5_1:1: it only manages NVSwitches") {
		t.Errorf("ports for ranks: %v; passed over: %v", rails, passed)
	}
}

// In a flat PCI tree all ports are equally near. Ranks on some of the GPUs still get those GPUs' ports.
func TestSomeGPUsOfAFlatTree(t *testing.T) {
	var rails []Rail
	var gpus []Place
	for i := range 4 {
		rails = append(rails, Rail{HCA: HCA{Name: fmt.Sprint("mlx5_ib", i), Path: fmt.Sprint("nic", i)}})
		gpus = append(gpus, Place{Path: fmt.Sprint("gpu", i)})
	}
	bundles, _ := AssignBundles(rails, gpus[2:], gpus, 4)
	if len(bundles) != 2 || bundles[0][0].HCA.Name != "mlx5_ib2" || bundles[1][0].HCA.Name != "mlx5_ib3" {
		t.Errorf("GPUs 2 and 3 have the ports %v", bundles)
	}
}

func TestRailsAreInPCIOrder(t *testing.T) {
	ports := []Port{{Num: 1, State: PortActive}}
	rails, _ := Rails([]HCA{{Name: "a", Ports: ports}, {Name: "mlx5_1", PCI: "10000:01:00.0", Ports: ports},
		{Name: "mlx5_11", PCI: "0000:9d:00.0", Ports: ports}, {Name: "mlx5_4", PCI: "0000:9c:00.0", Ports: ports}}, ncclenv.IB{})
	if got, want := fmt.Sprint(rails), "[mlx5_4:1 mlx5_11:1 mlx5_1:1 a:1]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
