package cluster

import (
	"bufio"
	"cmp"
	"fmt"
	"hash/fnv"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/sliceutil"
)

// Interfaces returns this machine's network interfaces in the kernel's order.
func Interfaces() ([]Interface, error) {
	ifs, err := net.Interfaces()
	if err != nil {
		return nil, fmt.Errorf("network interfaces: %w", err)
	}
	slices.SortFunc(ifs, func(a, b net.Interface) int { return cmp.Compare(a.Index, b.Index) })
	root := os.DirFS("/")
	routes := defaultRoutes(root)
	var out []Interface
	for _, i := range ifs {
		x := Interface{Name: i.Name, Up: i.Flags&net.FlagUp != 0, Running: i.Flags&net.FlagRunning != 0, Default: routes[i.Name]}
		x.Kind, x.Ports = ifaceKind(root, i.Name)
		if i.Flags&net.FlagLoopback != 0 {
			x.Kind = "loopback"
		}
		addrs, err := i.Addrs()
		if err != nil {
			continue // it has disappeared since it was listed
		}
		for _, a := range addrs {
			if n, ok := a.(*net.IPNet); ok {
				if ip, ok := netip.AddrFromSlice(n.IP); ok {
					ones, _ := n.Mask.Size()
					x.Addrs = append(x.Addrs, netip.PrefixFrom(ip.Unmap(), ones))
				}
			}
		}
		out = append(out, x)
	}
	return out, nil
}

// HasInterface reports whether this machine has an interface, up or down, that matches a value of NCCL_SOCKET_IFNAME.
func HasInterface(names string) bool {
	match, _ := parseIfname(names)
	ifs, _ := net.Interfaces() // the choice of an address reports the error
	return slices.ContainsFunc(ifs, func(i net.Interface) bool { return match(i.Name) })
}

// ifaceKind classifies an interface from /sys/class/net (kernel Documentation/ABI/testing/sysfs-class-net): by
// DEVTYPE in uevent, the hardware type of if_arp.h, and whether it has a device.
func ifaceKind(root fs.FS, name string) (kind string, ports []string) {
	dir := path.Join("sys/class/net", name)
	uevent, _ := fs.ReadFile(root, dir+"/uevent")
	devtype := ""
	for line := range strings.Lines(string(uevent)) {
		if v, ok := strings.CutPrefix(strings.TrimSpace(line), "DEVTYPE="); ok {
			devtype = v
		}
	}
	arp, _ := fs.ReadFile(root, dir+"/type")
	hw, _ := strconv.Atoi(strings.TrimSpace(string(arp)))
	switch {
	case hw == 772: // ARPHRD_LOOPBACK
		return "loopback", nil
	case devtype == "bridge":
		entries, _ := fs.ReadDir(root, dir+"/brif")
		return "bridge", sliceutil.Map(entries, fs.DirEntry.Name)
	case devtype == "bond" || devtype == "vlan":
		return devtype, nil
	case slices.Contains([]string{"vxlan", "geneve", "gretap", "ip6gretap", "erspan", "wireguard"}, devtype),
		isTunnelType(hw), exists(root, dir+"/tun_flags"):
		return "tunnel", nil
	case exists(root, dir+"/device"):
		return "physical", nil
	}
	return "virtual", nil
}

// isTunnelType reports whether hw is ARPHRD_TUNNEL, TUNNEL6, SIT, IPGRE, IP6GRE, PPP or NONE (tun, WireGuard).
func isTunnelType(hw int) bool {
	return slices.Contains([]int{768, 769, 776, 778, 823, 512, 0xfffe}, hw)
}

func exists(root fs.FS, name string) bool {
	_, err := fs.Stat(root, name)
	return err == nil
}

// defaultRoutes returns the interfaces that have a default route in /proc/net/route or /proc/net/ipv6_route. It
// ignores the kernel's IPv6 reject route on lo.
func defaultRoutes(root fs.FS) map[string]bool {
	out := map[string]bool{}
	forEachLine(root, "proc/net/route", func(f []string) {
		if len(f) > 7 && f[1] == "00000000" && f[7] == "00000000" {
			out[f[0]] = true
		}
	})
	forEachLine(root, "proc/net/ipv6_route", func(f []string) {
		if len(f) == 10 && strings.Trim(f[0], "0") == "" && f[1] == "00" && f[9] != "lo" {
			out[f[9]] = true
		}
	})
	return out
}

func forEachLine(root fs.FS, name string, line func([]string)) {
	f, err := root.Open(name)
	if err != nil {
		return
	}
	defer f.Close()
	for s := bufio.NewScanner(f); s.Scan(); {
		line(strings.Fields(s.Text()))
	}
}

// sourceAddrFor returns the source address of the route to the first routable seed, and whether that is this machine.
// It sends nothing. family is the value of NCCL_SOCKET_FAMILY, which selects among the addresses of a name.
func sourceAddrFor(seeds []string, family string) (from netip.Addr, isLocal bool) {
	network := "udp"
	switch family {
	case "AF_INET":
		network = "udp4"
	case "AF_INET6":
		network = "udp6"
	}
	for _, s := range seeds {
		c, err := net.Dial(network, s)
		if err != nil {
			continue
		}
		a := c.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
		to := c.RemoteAddr().(*net.UDPAddr).AddrPort().Addr().Unmap()
		c.Close()
		return a.WithZone(""), a == to || a.IsLoopback()
	}
	return netip.Addr{}, false
}

// MachineID returns an ID that is equal exactly for processes that share a kernel and a network namespace, and thus
// loopback.
func MachineID() string {
	ns, _ := os.Readlink("/proc/self/ns/net")
	return KernelID(ns)
}

// KernelID returns an ID that is equal for processes that share a kernel and pass the same part.
func KernelID(part string) string {
	boot, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	h := fnv.New64a()
	h.Write(boot)
	h.Write([]byte(part))
	return strconv.FormatUint(h.Sum64(), 16)
}
