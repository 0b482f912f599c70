package node

import (
	"encoding/binary"
	"fmt"
	"io/fs"
	"maps"
	"net/netip"
	"path"
	"slices"
	"strconv"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/topo"
)

// Inventory returns the inventory items that a machine's files and the names of its GPUs show.
func Inventory(root fs.FS, gpus []string) map[string]string {
	read := func(name string) string { return readItem(root, name) }
	var models, firmware []string
	m := topo.ReadMachine(root, nil, rdma.Devices)
	for _, h := range m.HCAs {
		if !h.Switches && !m.IsSpare(h) && h.EmbeddedSwitch == "" { // the representors' device has the NIC's model
			model := strings.TrimSpace(hardware.NICOf(h.Type).Product + " " + h.Type)
			if board := textfmt.Clean(h.Board, 200); board != "" {
				model = strings.TrimSpace(model + " board " + board)
			}
			models, firmware = append(models, model), append(firmware, h.Firmware)
		}
	}
	items := map[string]string{
		record.ItemSystem:   strings.TrimSpace(readDMI(root, "sys_vendor") + " " + readDMI(root, "product_name")),
		record.ItemGPU:      countKnown(gpus),
		record.ItemDriver:   read("sys/module/nvidia/version"),
		record.ItemNIC:      countKnown(models),
		record.ItemFirmware: countKnown(firmware),
		record.ItemKernel:   read("proc/sys/kernel/osrelease"),
	}
	if items[record.ItemDriver] == "" {
		items[record.ItemDriver] = read("sys/module/amdgpu/version")
	}
	maps.DeleteFunc(items, func(_, value string) bool { return value == "" })
	return items
}

// readItem returns the text of a file, or "" if it cannot be read.
func readItem(root fs.FS, name string) string {
	b, _ := fs.ReadFile(root, name)
	return textfmt.Clean(strings.TrimSpace(string(b)), 200)
}

// readDMI returns a string of the firmware, or "" if the vendor left a placeholder.
func readDMI(root fs.FS, name string) string {
	text := readItem(root, "sys/class/dmi/id/"+name)
	placeholders := []string{"to be filled by o.e.m.", "default string", "not specified", "not applicable", "none", "n/a", "unknown",
		"0123456789", "123456789", "1234567890", "system serial number", "chassis serial number", "system manufacturer", "system product name"}
	if slices.Contains(placeholders, strings.ToLower(text)) {
		return ""
	}
	return text
}

// identify adds the machine's serial numbers and the GUIDs of its InfiniBand ports to t.
func identify(root fs.FS, t *record.Topology) {
	t.SystemSerial, t.ChassisSerial = readDMI(root, "product_serial"), readDMI(root, "chassis_serial")
	for i := range t.NICs {
		n := &t.NICs[i]
		dir := "sys/class/infiniband/" + n.Name + "/ports/"
		ports, _ := fs.ReadDir(root, path.Clean(dir))
		for _, p := range ports {
			number, _ := strconv.Atoi(p.Name())
			gid, err := netip.ParseAddr(readItem(root, dir+p.Name()+"/gids/0"))
			guid := binary.BigEndian.Uint64(new(gid.As16())[8:]) // the first GID is the subnet prefix and the port's GUID
			if err != nil || guid == 0 || readItem(root, dir+p.Name()+"/link_layer") != naming.InfiniBand {
				continue
			}
			if n.PortGUIDs == nil {
				n.PortGUIDs = map[int]string{}
			}
			n.PortGUIDs[number] = fmt.Sprintf("0x%016x", guid)
		}
	}
}

// countKnown is textfmt.CountEach without the values that could not be read.
func countKnown(values []string) string {
	return textfmt.CountEach(slices.DeleteFunc(slices.Clone(values), func(v string) bool { return v == "" }))
}
