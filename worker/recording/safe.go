package recording

import (
	"path"
	"slices"
	"strings"
)

// Reading an attribute of sysfs runs a driver's code, so busbw opens only those that the list below names. It was checked against
// Linux 6.12, and for the RDMA core, mlx5 and IPoIB also against NVIDIA's OFED 5.9 and 25.10.
//
// Among those that must stay off it:
//   - a device's own hw_counters, which can crash the kernel (see rdma.ReadCounters);
//   - what OFED adds to an interface: its num_prio_hp follows a pointer that it does not check;
//   - an interface's dev_id, for which IPoIB writes to the kernel log, and ifalias, which is an administrator's free text;
//   - rom and resource* of a PCI function, which access the device's memory.

// An attributeGroup names attributes of one kind of directory, by patterns for path.Match that are separated by spaces.
type attributeGroup struct {
	dirs  string // the last parts of the directory's path, without links
	files string
	when  occasion
}

// An occasion says when a recording opens an attribute.
type occasion int

const (
	always   occasion = iota // if AddAttributes or AddCounters visits its directory
	onDemand                 // only if a reader asks for it
)

const (
	rdmaDevice   = "infiniband/*"
	rdmaPort     = "infiniband/*/ports/*"
	netInterface = "net/*"
	pciFunction  = "*:??:??.? device" // a copy of sysfs may have a directory in place of the link
)

// safeAttributes lists all that busbw may open below /sys on a live machine.
var safeAttributes = []attributeGroup{
	// Fields in the driver's memory. Unlike hw_counters, they find their device also from another network namespace.
	{rdmaDevice, "node_type node_guid sys_image_guid node_desc fw_ver hca_type hw_rev board_id", always},
	{"infiniband_verbs/* uverbs*", "ibdev", onDemand},
	// The query of a port that every verbs program makes, and the tables of the RDMA core. Only OFED has has_smi.
	{rdmaPort, "state phys_state rate link_layer cap_mask lid lid_mask_count sm_lid sm_sl has_smi", always},
	{rdmaPort + "/gids", "*", always},
	{rdmaPort + "/gid_attrs/*", "*", onDemand},
	{rdmaPort + "/pkeys", "*", onDemand},
	// Commands to the firmware, which only rdma.ReadCounters may ask for: it knows the functions that deny them.
	{rdmaPort + "/counters", "*", onDemand},
	{rdmaPort + "/hw_counters", "*", onDemand},

	// Fields of struct net_device. The last two are IPoIB's.
	{netInterface, "type address addr_len addr_assign_type name_assign_type ifindex iflink dev_port mtu flags tx_queue_len", always},
	{netInterface, "operstate carrier carrier_changes carrier_up_count carrier_down_count dormant link_mode proto_down", always},
	{netInterface, "mode pkey", always},
	// The calls that ethtool and ip link make. IPoIB counts its statistics in software, so these ask no NVSwitch's manager.
	{netInterface, "speed duplex phys_port_name phys_switch_id", always},
	{netInterface + "/statistics", "*", always},
	// Fields of the bonding driver.
	{netInterface + "/bonding", "slaves mode active_slave mii_status miimon xmit_hash_policy lacp_rate min_links", always},
	{netInterface + "/bonding", "ad_aggregator ad_num_ports", always},
	{netInterface + "/bonding_slave", "state mii_status link_failure_count perm_hwaddr ad_aggregator_id", always},

	// Of any device, what udev reads. Of a PCI function, what the kernel has stored.
	{"*", "uevent numa_node", always},
	{pciFunction, "vendor device class revision subsystem_vendor subsystem_device local_cpulist sriov_numvfs sriov_totalvfs", always},
	{pciFunction, "aer_dev_correctable aer_dev_nonfatal aer_dev_fatal", onDemand},
	{"iommu_groups/* iommu_group", "type", onDemand},
	// These wake the function and read its registers, as lspci does. vpd is slow; see rdma.HCA.Switches.
	{pciFunction, "current_link_speed current_link_width max_link_speed max_link_width config vpd", onDemand},
	// amdgpu has stored these, but asks its firmware for the load.
	{pciFunction, "product_name unique_id mem_info_vram_total gpu_busy_percent", onDemand},
	{"kfd/topology/nodes/* kfd/topology/nodes/*/io_links/*", "properties", onDemand},
	// What the program sensors reads. mlx5 shows a sensor only if its firmware has answered for it.
	{"hwmon*", "name temp*_input temp*_label temp*_crit", onDemand},

	// No device's driver takes part in these.
	{"module/*", "version", onDemand},
	{"dmi/id", "sys_vendor product_name product_serial chassis_serial", onDemand},
	{"devicetree/base", "compatible", onDemand},
	{"clocksource/*", "current_clocksource", onDemand},
	{"system/cpu", "online", onDemand},
	{"cpu*/topology", "thread_siblings_list", onDemand},
	{"cpu*/cache/index*", "level type size", onDemand},
	{"*", "scaling_governor", onDemand},
	{"*", "cpu.max cpu.cfs_quota_us cpu.cfs_period_us", onDemand}, // of a cgroup at any depth
	{"*", "memory.max memory.current memory.stat memory.limit_in_bytes memory.usage_in_bytes", onDemand},
}

// IsSafe reports whether an attribute may be opened on a live machine. Its path, such as "sys/devices/…/mtu", has no links.
func IsSafe(name string) bool {
	return slices.ContainsFunc(safeAttributes, func(g attributeGroup) bool { return g.has(name) })
}

func isAlwaysRecorded(name string) bool {
	return slices.ContainsFunc(safeAttributes, func(g attributeGroup) bool { return g.when == always && g.has(name) })
}

func (g attributeGroup) has(name string) bool {
	return endsWithAny(name, g.files) && endsWithAny(path.Dir(name), g.dirs)
}

func endsWithAny(name, patterns string) bool {
	for pattern := range strings.FieldsSeq(patterns) {
		if endsWith(name, pattern) {
			return true
		}
	}
	return false
}

// endsWith reports whether the last parts of a path match those of a pattern.
func endsWith(name, pattern string) bool {
	start := len(name)
	for range strings.Count(pattern, "/") + 1 {
		if start < 0 {
			return false
		}
		start = strings.LastIndexByte(name[:start], '/')
	}
	ok, _ := path.Match(pattern, name[start+1:]) // the patterns are valid
	return ok
}
