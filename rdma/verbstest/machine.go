package verbstest

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"testing"

	"busbw/reports/hardware/naming"
	"busbw/reports/testkit/skiptest"
)

// Port is an RDMA device with one port.
type Port struct {
	Device string // "mlx5_0"
	PCI    string // its path below /sys/devices, "pci0000:15/0000:15:01.0/0000:18:00.0"
	NUMA   int
	Rate   string // "400 Gb/sec (4X NDR)"
	LID    int    // 0 for RoCE
	GIDs   []string
	Type   string            // hca_type; default MT4129
	Node   string            // node_type; default "1: CA"
	Hidden bool              // the device node is missing in /dev/infiniband
	More   map[string]string // additional or overriding files of the port
}

// Write creates the files of a machine with these ports in the directory root.
func Write(t testing.TB, root string, ports []Port) {
	t.Helper()
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	put := func(text string, path ...string) {
		to := filepath.Join(append([]string{root}, path...)...)
		must(os.MkdirAll(filepath.Dir(to), 0o755))
		must(os.WriteFile(to, []byte(text), 0o666))
	}
	link := func(to string, path ...string) {
		at := filepath.Join(append([]string{root}, path...)...)
		must(os.MkdirAll(filepath.Dir(at), 0o755))
		must(os.Symlink(to, at))
	}
	put("0-1\n", "sys/devices/system/cpu/online")
	put("6\n", "sys/class/infiniband_verbs/abi_version")
	must(os.MkdirAll(filepath.Join(root, "dev/infiniband"), 0o755))
	for i, p := range ports {
		uverbs, slot := fmt.Sprintf("uverbs%d", i), filepath.Base(p.PCI)
		pci := filepath.Join("sys/devices", p.PCI)
		dev := filepath.Join(pci, "infiniband", p.Device)
		files := map[string]string{
			"state": "4: ACTIVE", "phys_state": "5: LinkUp", "rate": p.Rate, "link_layer": naming.InfiniBand,
			"lid": fmt.Sprintf("%#x", p.LID), "sm_lid": "0x1", "pkeys/0": "0xffff",
			"counters/port_xmit_data": "0", "counters/port_rcv_data": "0", "counters/symbol_error": "0", "counters/link_downed": "0",
		}
		if p.LID == 0 {
			files["link_layer"], files["sm_lid"] = naming.Ethernet, "0x0"
		}
		for row, g := range p.GIDs {
			n := strconv.Itoa(row)
			files["gids/"+n] = g
			files["gid_attrs/types/"+n] = "IB/RoCE v1"
			if p.LID == 0 && row%2 == 1 {
				files["gid_attrs/types/"+n] = "RoCE v2"
			}
		}
		maps.Copy(files, p.More)
		for name, text := range files {
			put(text+"\n", dev, "ports/1", name)
		}
		kind, node := cmp.Or(p.Type, "MT4129"), cmp.Or(p.Node, "1: CA")
		for name, text := range map[string]string{"hca_type": kind, "node_type": node, "fw_ver": "28.39.1002",
			"node_guid": fmt.Sprintf("a088:c203:00%02x:0000", i)} {
			put(text+"\n", dev, name)
		}
		for name, text := range map[string]string{
			"uevent": "DRIVER=mlx5_core\nPCI_SLOT_NAME=" + slot, "numa_node": strconv.Itoa(p.NUMA), "vendor": "0x15b3",
			"device": "0x1021", "class": "0x020700",
			"current_link_speed": "32.0 GT/s PCIe", "max_link_speed": "32.0 GT/s PCIe", "current_link_width": "16", "max_link_width": "16",
		} {
			put(text+"\n", pci, name)
		}
		put(p.Device+"\n", pci, "infiniband_verbs", uverbs, "ibdev")
		put(fmt.Sprintf("231:%d\n", 192+i), pci, "infiniband_verbs", uverbs, "dev")
		link("../../../"+slot, dev, "device")
		link("../../devices/"+p.PCI+"/infiniband/"+p.Device, "sys/class/infiniband", p.Device)
		link("../../devices/"+p.PCI+"/infiniband_verbs/"+uverbs, "sys/class/infiniband_verbs", uverbs)
		link("../../../devices/"+p.PCI, "sys/bus/pci/devices", slot)
		if !p.Hidden {
			put("", "dev/infiniband", uverbs)
		}
	}
}

// enter is a script that mounts a directory's files as /sys and /dev, and then executes a command.
const enter = `set -e
root=$1; shift
mount --make-rprivate /
mkdir -p $root/host
mount --rbind /dev $root/host
mount -t tmpfs machine /dev
for x in null zero full random urandom tty; do : >/dev/$x; mount --bind $root/host/$x /dev/$x; done
mkdir /dev/infiniband /dev/shm
mount --bind $root/dev/infiniband /dev/infiniband
mount --rbind $root/sys /sys
exec "$@"`

// Command returns a command that runs a program on the machine whose files are in root.
func Command(root string, program string, args ...string) *exec.Cmd {
	return unshare(append([]string{"sh", "-c", enter, "sh", root, program}, args...)...)
}

// unshare returns a command that runs in a mount namespace. Without root, that needs a user namespace too.
func unshare(command ...string) *exec.Cmd {
	flags := "-m"
	if os.Geteuid() != 0 {
		flags = "-rm"
	}
	return exec.Command("unshare", append([]string{flags}, command...)...)
}

// NeedNamespace skips the test unless it can create mount namespaces.
func NeedNamespace(t testing.TB) {
	t.Helper()
	if out, err := unshare("mount", "--make-rprivate", "/").CombinedOutput(); err != nil {
		skiptest.Missing(t, "namespaces are denied: %v: %s", err, out)
	}
}

// Need is like NeedNamespace, for tests that also need root.
func Need(t testing.TB) {
	t.Helper()
	skiptest.NeedRoot(t)
	NeedNamespace(t)
}
