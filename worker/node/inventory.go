package node

import (
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"

	"busbw/rdma"
	"busbw/reports/record"
	"busbw/reports/textfmt"
	"busbw/worker/topo"
)

// Inventory returns the inventory items that a machine's files and the names of its GPUs show.
func Inventory(root fs.FS, gpus []string) map[string]string {
	read := func(name string) string {
		b, _ := fs.ReadFile(root, name) // what cannot be read is absent
		return textfmt.Clean(strings.TrimSpace(string(b)), 200)
	}
	var models, firmware []string
	m := topo.ReadMachine(root, nil, rdma.Devices)
	for _, h := range m.HCAs {
		if !h.Switches && !m.IsSpare(root, h) {
			model := h.Type
			if board := read("sys/class/infiniband/" + h.Name + "/board_id"); board != "" {
				model = strings.TrimSpace(model + " board " + board)
			}
			models, firmware = append(models, model), append(firmware, h.Firmware)
		}
	}
	items := map[string]string{
		record.ItemGPU:      countEach(gpus),
		record.ItemDriver:   read("sys/module/nvidia/version"),
		record.ItemNIC:      countEach(models),
		record.ItemFirmware: countEach(firmware),
		record.ItemKernel:   read("proc/sys/kernel/osrelease"),
	}
	if items[record.ItemDriver] == "" {
		items[record.ItemDriver] = read("sys/module/amdgpu/version")
	}
	maps.DeleteFunc(items, func(_, value string) bool { return value == "" })
	return items
}

// countEach returns a text such as "7 × 28.39.1002, 1 × 28.36.1010". It ignores empty values.
func countEach(values []string) string {
	count := map[string]int{}
	for _, v := range values {
		count[v]++
	}
	delete(count, "")
	var out []string
	for _, v := range slices.Sorted(maps.Keys(count)) {
		out = append(out, fmt.Sprintf("%d × %s", count[v], v))
	}
	return strings.Join(out, ", ")
}
