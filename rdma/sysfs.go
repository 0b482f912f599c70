package rdma

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"net/netip"
	"os"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
)

// HCA is an RDMA device as shown by /sys/class/infiniband/NAME. Attributes that are missing there are nil or "".
type HCA struct {
	Name     string
	Type     string // hca_type, "MT4129"
	Board    string // board_id, "MT_0000000838"
	Firmware string // fw_ver
	NodeGUID string // node_guid
	PCI      string // device/uevent PCI_SLOT_NAME, "0000:3b:00.0"
	Physical string // of a virtual function, the address of its physical function, if that is in this machine
	Path     string // PCI path below /sys/devices, "pci0000:3a/0000:3a:00.0/0000:3b:00.0"
	NUMA     *int   // device/numa_node; nil if it is -1
	Ports    []Port
	Hidden   string // why libibverbs does not list the device; set by MarkHidden
	Withheld bool   // it is hidden because this process was not given its device file
	Switches bool   // the device only manages its board's NVSwitches
	IWARP    bool   // node_type is RNIC

	Representors   bool   // its ports belong to the NIC's embedded switch, and Ports leaves them out
	EmbeddedSwitch string // of a virtual function, the device with the representors of its NIC, if there is one

	Planes     []float64 // Gb/s of each active plane of its adapter, if each plane has its own device
	DataDirect string    // PCI address of the data-direct function to use; set by LocateDataDirect
}

// Port is /sys/class/infiniband/NAME/ports/NUM.
type Port struct {
	Num        int
	State      int    // state: 1 down, 2 init, 3 armed, 4 active
	Phys       int    // phys_state: 2 polling, 3 disabled, 5 link up, 6 recovery
	LinkLayer  string // link_layer: "InfiniBand" or "Ethernet"
	LID, SMLID uint16
	Rate       string  // rate, verbatim
	Gbps       float64 // the number in Rate; its label is wrong on some kernels. LineGbps counts a bond's members
	Width      int     // lanes
	GIDs       []GID   // without empty entries
	PKeys      []uint16
	Bond       Bond // without members if the port is one link
}

// Port states and physical states (Documentation/ABI/stable/sysfs-class-infiniband).
const (
	portDown   = 1
	portInit   = 2
	PortActive = 4

	physPolling  = 2
	physDisabled = 3
	PhysUp       = 5
)

// GID is an entry of a port's GID table.
type GID struct {
	Index  int
	Addr   netip.Addr // IPv4 for an IPv4-mapped GID
	Raw    [16]byte
	Type   string // "IB/RoCE v1", "RoCE v2", or "" if unreadable
	Netdev string
}

const sysfsDevices = "sys/class/infiniband"

// HCAs reads all RDMA devices below a machine's root directory, except those that only manage the planes of an
// adapter. It is not an error if there are none.
func HCAs(root fs.FS) ([]HCA, error) { return readHCAs(root, true) }

// Devices is like HCAs, but skips the GID and P_Key tables, which have hundreds of files per port.
func Devices(root fs.FS) ([]HCA, error) { return readHCAs(root, false) }

// AllPorts yields each port of the devices, together with its device.
func AllPorts(hcas []HCA) iter.Seq2[HCA, Port] {
	return func(yield func(HCA, Port) bool) {
		for _, h := range hcas {
			for _, p := range h.Ports {
				if !yield(h, p) {
					return
				}
			}
		}
	}
}

func readHCAs(root fs.FS, tables bool) ([]HCA, error) {
	names, err := listSubdirs(root, sysfsDevices)
	if err != nil {
		return nil, err
	}
	var out []HCA
	for _, name := range names {
		if naming.IsPlaneDevice(name) {
			continue
		}
		h := HCA{Name: name}
		dir := path.Join(sysfsDevices, name)
		h.IWARP = strings.HasSuffix(ReadAttr(root, dir, "node_type"), "RNIC")
		h.Type, h.Firmware, h.NodeGUID = ReadAttr(root, dir, "hca_type"), ReadAttr(root, dir, "fw_ver"), ReadAttr(root, dir, "node_guid")
		for line := range strings.Lines(ReadAttr(root, dir, "device/uevent")) {
			if v, ok := strings.CutPrefix(strings.TrimSpace(line), "PCI_SLOT_NAME="); ok {
				h.PCI = v
			}
		}
		if to, err := fs.ReadLink(root, dir); err == nil { // ../../devices/PATH/infiniband/NAME
			if _, p, ok := strings.Cut(to, "devices/"); ok {
				h.Path = strings.TrimSuffix(p, "/infiniband/"+name)
			}
		}
		if h.PCI == "" { // a partial copy of sysfs
			h.PCI = pciOf(root, dir, h.Path)
		}
		h.Board = ReadAttr(root, dir, "board_id")
		if to, err := fs.ReadLink(root, path.Join("sys/bus/pci/devices", h.PCI, "physfn")); err == nil {
			h.Physical = path.Base(to)
		}
		if n, err := strconv.Atoi(ReadAttr(root, dir, "device/numa_node")); err == nil && n >= 0 {
			h.NUMA = &n
		}
		nums, err := listSubdirs(root, path.Join(dir, "ports"))
		if err != nil {
			return nil, err
		}
		if h.Representors = hasRepresentors(root, dir, len(nums)); h.Representors {
			nums = nil
		}
		for _, s := range nums {
			n, err := strconv.Atoi(s)
			if err != nil || n < 1 || n > 255 {
				return nil, fmt.Errorf("RDMA device %s: port %q is not a number from 1 to 255", name, s)
			}
			p, err := readPort(root, path.Join(dir, "ports", s), n, tables)
			if err != nil {
				return nil, fmt.Errorf("RDMA device %s port %d: %w", name, n, err)
			}
			h.Ports = append(h.Ports, p)
		}
		slices.SortFunc(h.Ports, func(a, b Port) int { return a.Num - b.Num })
		if len(h.Ports) == 1 && h.Ports[0].LinkLayer == naming.Ethernet && h.PCI != "" {
			h.Ports[0].Bond = readBond(root, dir)
		}
		out = append(out, h)
	}
	findUplinks(root, out)
	findPlanes(root, out)
	findSwitchManagers(root, out)
	return out, nil
}

// findSwitchManagers sets HCA.Switches. HGX boards from B200 on manage their NVSwitches through four InfiniBand functions
// of a ConnectX-7 on a narrow link. A NIC has neither so many functions nor so few lanes.
//
// A container or a hypervisor may hide functions or the link. The vital product data then decides, as it does for NVIDIA's
// Fabric Manager. It comes last, because only root may read it, and the kernel polls the firmware for every four bytes.
func findSwitchManagers(root fs.FS, hcas []HCA) {
	const chip, functions, maxLanes, maxPCIeLanes = "MT4129", 4, 4, 32
	isCandidate := func(h HCA) bool {
		return h.Type == chip && h.Physical == "" && len(h.Ports) == 1 && h.Ports[0].LinkLayer == naming.InfiniBand
	}
	for i, h := range hcas {
		if !isCandidate(h) {
			continue
		}
		siblings := keep(hcas, func(o HCA) bool { return isCandidate(o) && adapterOf(o.PCI) == adapterOf(h.PCI) })
		dir := path.Join(sysfsDevices, h.Name, "device")
		lanes := readCount(root, dir, "max_link_width") // 0 or 255 if unknown
		isNarrow, isWide := lanes > 0 && lanes <= maxLanes, lanes > maxLanes && lanes <= maxPCIeLanes
		switch hasAllFunctions := len(siblings) == functions; {
		case hasAllFunctions && isNarrow:
			hcas[i].Switches = true
		case hasAllFunctions || !isWide:
			hcas[i].Switches = strings.Contains(ReadAttr(root, dir, "vpd"), "SW_MNG")
		}
	}
}

var pciAddress = regexp.MustCompile(`^[0-9a-f]{4,8}:[0-9a-f]{2}:[0-9a-f]{2}\.[0-7]$`)

// pciOf returns the PCI address at the end of a device's path or of its device link, or "".
func pciOf(root fs.FS, dir, devicePath string) string {
	to, _ := fs.ReadLink(root, path.Join(dir, "device"))
	for _, p := range []string{path.Base(devicePath), path.Base(to)} {
		if pciAddress.MatchString(p) {
			return p
		}
	}
	return ""
}

// listDir returns the sorted names in a directory, or nil if it does not exist.
func listDir(root fs.FS, dir string) ([]string, error) {
	es, err := fs.ReadDir(root, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	return sliceutil.Map(es, fs.DirEntry.Name), nil
}

// listSubdirs is like listDir, without plain files. In a copy of sysfs, another program may have added some.
func listSubdirs(root fs.FS, dir string) ([]string, error) {
	es, err := fs.ReadDir(root, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	es = slices.DeleteFunc(es, func(e fs.DirEntry) bool { return e.Type().IsRegular() })
	return sliceutil.Map(es, fs.DirEntry.Name), err
}

// ReadAttr returns the trimmed content of a file of sysfs or procfs, or "" if it cannot be read.
func ReadAttr(root fs.FS, dir, file string) string {
	f, err := root.Open(path.Join(dir, file))
	if err != nil {
		return ""
	}
	defer f.Close()
	b, err := io.ReadAll(io.LimitReader(f, maxAttrBytes))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(b))
}

// maxAttrBytes is far above the size of any sysfs attribute.
const maxAttrBytes = 64 << 10

var rateLine = regexp.MustCompile(`^([0-9]+(?:\.[0-9]+)?) Gb/sec \(([0-9]+)X`)

func readPort(root fs.FS, dir string, num int, tables bool) (Port, error) {
	p := Port{Num: num, LinkLayer: ReadAttr(root, dir, "link_layer"), Rate: ReadAttr(root, dir, "rate")}
	p.State, p.Phys = parseStateCode(ReadAttr(root, dir, "state")), parseStateCode(ReadAttr(root, dir, "phys_state"))
	p.LID, p.SMLID = hex16(ReadAttr(root, dir, "lid")), hex16(ReadAttr(root, dir, "sm_lid"))
	if m := rateLine.FindStringSubmatch(p.Rate); m != nil {
		gbps, err1 := strconv.ParseFloat(m[1], 64)
		width, err2 := strconv.Atoi(m[2])
		if err1 == nil && err2 == nil && gbps < 1e6 && width <= 32 {
			p.Gbps, p.Width = gbps, width
		}
	}
	if !tables {
		return p, nil
	}
	keys, err := listIndexes(root, path.Join(dir, "pkeys"))
	if err != nil {
		return p, err
	}
	for _, i := range keys {
		p.PKeys = append(p.PKeys, hex16(ReadAttr(root, dir, "pkeys/"+strconv.Itoa(i))))
	}
	p.GIDs, err = readGIDs(root, dir)
	return p, err
}

// readGIDs returns the entries of a port's GID table that are in use.
func readGIDs(root fs.FS, dir string) (gids []GID, err error) {
	rows, err := listIndexes(root, path.Join(dir, "gids"))
	if err != nil {
		return nil, err
	}
	for _, i := range rows {
		s := strconv.Itoa(i)
		a, err := netip.ParseAddr(ReadAttr(root, dir, "gids/"+s))
		if err != nil || !a.Is6() || a.IsUnspecified() {
			continue // an empty entry reads as zeros, or fails on some kernels
		}
		// Reading gid_attrs/types of an unused entry fails with EINVAL, which is not a fault.
		gids = append(gids, GID{Index: i, Raw: a.As16(), Addr: a.Unmap(), Type: ReadAttr(root, dir, "gid_attrs/types/"+s),
			Netdev: ReadAttr(root, dir, "gid_attrs/ndevs/"+s)})
	}
	return gids, nil
}

// listIndexes returns the sorted numbers that name the files of a table.
func listIndexes(root fs.FS, dir string) ([]int, error) {
	names, err := listDir(root, dir)
	var out []int
	for _, s := range names {
		if i, err := strconv.Atoi(s); err == nil && i >= 0 {
			out = append(out, i)
		}
	}
	slices.Sort(out)
	return out, err
}

// parseStateCode parses "4: ACTIVE". It returns 0, which is not a state, on failure.
func parseStateCode(s string) int {
	s, _, _ = strings.Cut(s, ":")
	n, _ := strconv.Atoi(s)
	return n
}

func hex16(s string) uint16 {
	n, _ := strconv.ParseUint(strings.TrimPrefix(s, "0x"), 16, 16)
	return uint16(n)
}

// MarkHidden marks the devices that sysfs lists but libibverbs does not. The library lists only devices with a node in
// /dev/infiniband, and a container often has only some of them. Use it only on a live machine, because a copy of
// its files may lack /dev.
func MarkHidden(root fs.FS, hcas []HCA) error {
	const verbs = "sys/class/infiniband_verbs"
	names, err := listDir(root, verbs)
	if err != nil {
		return err
	}
	node := map[string]string{}
	for _, n := range names {
		if device := ReadAttr(root, path.Join(verbs, n), "ibdev"); device != "" {
			node[device] = n
		}
	}
	for i := range hcas {
		h := &hcas[i]
		n := node[h.Name]
		if n == "" {
			h.Hidden = "it has no node in /dev/infiniband: the module ib_uverbs is not loaded"
		} else if !CanUse(root, path.Join("dev/infiniband", n)) {
			h.Withheld = true
			h.Hidden = "hidden from this container: /dev/infiniband/" + n + " is missing or denied (docker: --device=/dev/infiniband/" +
				textfmt.ShellQuote(n) + ")"
		}
	}
	return nil
}

// DeviceFS is a root file system that answers CanUse itself, as a recording does.
type DeviceFS interface{ CanUse(name string) bool }

// CanUse reports whether a device file exists and, on this machine, whether its mode and the device cgroup allow its
// use. It does not open the file, which would start a GPU.
func CanUse(root fs.FS, name string) bool {
	if devices, ok := root.(DeviceFS); ok {
		return devices.CanUse(name)
	}
	if root == os.DirFS("/") {
		return unix.Access("/"+name, unix.R_OK|unix.W_OK) == nil
	}
	_, err := fs.Lstat(root, name)
	return err == nil
}
