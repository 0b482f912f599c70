package rdma

import (
	"cmp"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/naming"
)

// Rail is a port that a rank may use.
type Rail struct {
	HCA  HCA
	Port Port
}

func (r Rail) String() string { return fmt.Sprintf("%s:%d", r.HCA.Name, r.Port.Num) }

// Equal reports whether both are the same port of the same device.
func (r Rail) Equal(other Rail) bool {
	return r.HCA.Name == other.HCA.Name && r.Port.Num == other.Port.Num
}

// Inactive describes the data ports that are not active.
func (n NodePorts) Inactive() (inactive []string) {
	for _, r := range n.Data {
		if r.Port.State != PortActive {
			inactive = append(inactive, r.String()+": "+inactiveReason(r.Port))
		}
	}
	return inactive
}

// Rails returns the active ports that the settings select, in NCCL's order, and the reason for skipping each other
// port. The caller reports the error if an explicit list selects no active port.
func Rails(hcas []HCA, s ncclenv.IB) (rails []Rail, passed []string) {
	for h, p := range AllPorts(hcas) {
		switch r := (Rail{h, p}); {
		case !s.HCA.Match(h.Name, p.Num):
			passed = append(passed, r.String()+": not in NCCL_IB_HCA")
		case p.State != PortActive:
			passed = append(passed, r.String()+": "+inactiveReason(p))
		case h.Switches:
			passed = append(passed, r.String()+": it only manages NVSwitches")
		case h.Hidden != "":
			passed = append(passed, r.String()+": "+h.Hidden)
		default:
			rails = append(rails, r)
		}
	}
	slices.SortStableFunc(rails, func(a, b Rail) int { return comparePCI(a.HCA.PCI, b.HCA.PCI) })
	return rails, passed
}

// comparePCI orders PCI addresses by value, and missing ones last (ncclIbCompareDevs in src/transport/net_ib/init.cc
// of NCCL 2.30). Only the domain varies in length.
func comparePCI(a, b string) int {
	if a == "" || b == "" {
		return len(b) - len(a)
	}
	return cmp.Or(len(a)-len(b), strings.Compare(a, b))
}

// inactiveReason explains why a port is not active.
func inactiveReason(p Port) string {
	ib := p.LinkLayer == naming.InfiniBand
	switch {
	case p.Phys == PhysUp && p.State == portDown && ib && p.SMLID != 0:
		return "down although its link is up and a subnet manager is known: " +
			"the subnet manager has not activated this (virtual) port (virtualization in the SM, GUIDs of the VF)"
	case p.Phys == PhysUp && p.State == portInit && ib:
		return "initializing: no subnet manager has configured it"
	case p.Phys == physPolling:
		return "down, polling: no link partner"
	case p.Phys == physDisabled:
		return "down, disabled: no cable or module, or an administrator disabled it"
	}
	return fmt.Sprintf("not active (state %d, physical state %d)", p.State, p.Phys)
}

// Place is the location of a rank's GPU or, if it has none, of its CPU.
type Place struct {
	Path string // PCI path below /sys/devices, like HCA.Path; "" for a rank without a GPU
	NUMA *int   // nil if unknown
}

// AssignRails assigns a rail to each rank of a node. It prefers the rail that shares the longest PCI path with the rank's
// GPU, then one on the same NUMA node. Among equally near rails it picks the least used.
func AssignRails(rails []Rail, at []Place) []Rail {
	out, taken := make([]Rail, len(at)), make([]int, len(rails))
	for i, p := range at {
		best := 0
		for k := range rails {
			if a, b := Affinity(rails[k], p), Affinity(rails[best], p); a > b || a == b && taken[k] < taken[best] {
				best = k
			}
		}
		taken[best]++
		out[i] = rails[best]
	}
	return out
}

// AssignBundles gives each rank the ports of its GPU, at most maxPorts. A GPU's ports are its equal share of the
// nearest ones, as in NCCL; gpus lists all GPUs of the node, so that a rank does not take the ports of an unused GPU.
// Both ends of a connection need the same number of ports, so all ranks get as many as the rank with the fewest.
// available is the number that each rank could have had.
func AssignBundles(rails []Rail, at, gpus []Place, maxPorts int) (bundles [][]Rail, available []int) {
	gpus = slices.Clone(gpus)
	for _, p := range at {
		if !slices.ContainsFunc(gpus, p.samePath) {
			gpus = append(gpus, p)
		}
	}
	for _, p := range at {
		share := ownPorts(rails, p, gpus)
		bundles = append(bundles, share)
		available = append(available, max(1, min(len(share), maxPorts)))
	}
	width := slices.Min(available)
	if width == 1 && !haveOneOwnPortEach(bundles) {
		return slices.Collect(slices.Chunk(AssignRails(rails, at), 1)), available
	}
	for i := range bundles {
		bundles[i] = bundles[i][:width]
	}
	return bundles, available
}

// haveOneOwnPortEach reports whether each rank's share is one port that no other rank has. Such ranks keep their GPU's
// port even if others are equally near, as in a virtual machine whose PCI tree is flat.
func haveOneOwnPortEach(shares [][]Rail) bool {
	for i, share := range shares {
		if len(share) != 1 || slices.ContainsFunc(shares[:i], func(other []Rail) bool { return other[0].Equal(share[0]) }) {
			return false
		}
	}
	return true
}

func (p Place) samePath(other Place) bool { return p.Path == other.Path }

// ownPorts returns the ports that belong to one GPU alone. GPUs with the same nearest ports take consecutive runs of
// them, which keeps the ports of one adapter together.
func ownPorts(rails []Rail, gpu Place, gpus []Place) []Rail {
	if gpu.Path == "" {
		return nil // a rank without a GPU
	}
	ports := nearestPorts(rails, gpu, gpus)
	if len(ports) == 0 {
		return nil
	}
	sharers := slices.DeleteFunc(slices.Clone(gpus), func(other Place) bool {
		return !slices.ContainsFunc(nearestPorts(rails, other, gpus), ports[0].Equal)
	})
	each := len(ports) / len(sharers)
	first := each * slices.IndexFunc(sharers, gpu.samePath)
	return ports[first : first+each]
}

// nearestPorts returns the ports nearest to a GPU, without those that are nearer to another GPU. Of unequal rates it
// keeps the highest, because the slowest port of a bundle sets its pace.
func nearestPorts(rails []Rail, gpu Place, gpus []Place) []Rail {
	best := 0
	for _, r := range rails {
		best = max(best, Affinity(r, gpu))
	}
	var ports []Rail
	fastest := 0.0
	for _, r := range rails {
		if Affinity(r, gpu) < best || slices.ContainsFunc(gpus, func(other Place) bool { return Affinity(r, other) > best }) {
			continue
		}
		ports = append(ports, r)
		fastest = max(fastest, r.Port.Gbps)
	}
	return slices.DeleteFunc(ports, func(r Rail) bool { return r.Port.Gbps < fastest })
}

// SharesNearPorts reports whether a GPU reaches a further port through its CPU that is as near as its own. NCCL spreads
// the GPU's channels over all of these.
func SharesNearPorts(rails []Rail, gpu Place, own []Rail) bool {
	return gpu.Path != "" && !sharesRootPort(own[0], gpu) && slices.ContainsFunc(rails, func(r Rail) bool {
		return !slices.ContainsFunc(own, r.Equal) && Affinity(r, gpu) == Affinity(own[0], gpu)
	})
}

// Unused returns the names of the rails that are in no bundle.
func Unused(rails []Rail, bundles [][]Rail) []string {
	used := slices.Concat(bundles...)
	unused := keep(rails, func(r Rail) bool { return !slices.ContainsFunc(used, r.Equal) })
	return sliceutil.Map(unused, Rail.String)
}

// Affinity returns how near a port is to a place; more is nearer.
func Affinity(r Rail, at Place) int {
	score := 2 * commonDepth(r.HCA.Path, at.Path)
	if sameNUMA(r.HCA.NUMA, at.NUMA) {
		score++
	}
	return score
}

func sameNUMA(a, b *int) bool { return a != nil && b != nil && *a == *b }

// sharesRootPort reports whether a port and a GPU are below the same root port, so that their traffic does not pass
// through a CPU.
func sharesRootPort(r Rail, at Place) bool { return commonDepth(r.HCA.Path, at.Path) >= 2 }

// For returns the rail as a rank uses it: without the data-direct function if that is on another GPU's switch.
func (r Rail) For(at Place, gpus []Place) Rail {
	if !sharesRootPort(r, at) && slices.ContainsFunc(gpus, func(g Place) bool { return sharesRootPort(r, g) }) {
		r.HCA.DataDirect = ""
	}
	return r
}

// ComputeRails returns the active ports that a job's ranks can use together. Queue pairs only connect ports of one link
// layer, and a slower port would be measured as if it were a fast one.
//
// It takes the data ports among rails, or all rails if none is one. Of these it picks the link layer with the highest total
// rate, and its fastest ports. It also keeps a slower port that is nearer to a rank's GPU than any faster one and shares its
// root port: that is the GPU's own port, and it has a fault. If NCCL_IB_HCA names devices, it keeps all ports of that link
// layer. aside describes the other ports.
func ComputeRails(active []Rail, ports NodePorts, at []Place, s ncclenv.IB) (data []Rail, aside []string) {
	rails := active
	if slices.ContainsFunc(active, ports.Has) {
		rails = keep(active, ports.Has)
	}
	total, fastest := map[string]float64{}, map[string]float64{}
	for _, r := range rails {
		total[r.Port.LinkLayer] += r.Port.Gbps
		fastest[r.Port.LinkLayer] = max(fastest[r.Port.LinkLayer], r.Port.Gbps)
	}
	layer := rails[0].Port.LinkLayer
	for l := range total {
		if total[l] > total[layer] || total[l] == total[layer] && l == naming.InfiniBand {
			layer = l
		}
	}
	named := len(s.HCA.Entries) > 0 && !s.HCA.Exclude
	for _, r := range rails {
		own := func(p Place) bool {
			return sharesRootPort(r, p) && !slices.ContainsFunc(rails, func(o Rail) bool {
				return o.Port.LinkLayer == layer && o.Port.Gbps > r.Port.Gbps && Affinity(o, p) >= Affinity(r, p)
			})
		}
		if r.Port.LinkLayer == layer && (named || r.Port.Gbps == fastest[layer] || slices.ContainsFunc(at, own)) {
			data = append(data, r)
		}
	}
	if others := keep(active, func(r Rail) bool { return !slices.ContainsFunc(data, r.Equal) }); len(others) > 0 {
		gbps := slices.Max(sliceutil.Map(data, func(r Rail) float64 { return r.Port.LineGbps() }))
		aside = []string{fmt.Sprintf("not used: %s, because the data ports are %s; NCCL_IB_HCA selects others",
			DescribePorts(others), formatRate(gbps, layer))}
	}
	return data, aside
}

func formatRate(gbps float64, layer string) string { return fmt.Sprintf("%g Gb/s %s", gbps, layer) }

// commonDepth returns the number of leading elements that two PCI paths share.
func commonDepth(a, b string) int {
	if a == "" || b == "" {
		return 0
	}
	x, y := strings.Split(a, "/"), strings.Split(b, "/")
	n := 0
	for n < len(x) && n < len(y) && x[n] == y[n] {
		n++
	}
	return n
}

// PlaceOf returns the location of a CPU.
func PlaceOf(root fs.FS, cpu int) Place {
	names, _ := listDir(root, "sys/devices/system/cpu/cpu"+strconv.Itoa(cpu)) // without this directory the place is unknown
	for _, n := range names {
		if s, ok := strings.CutPrefix(n, "node"); ok {
			if node, err := strconv.Atoi(s); err == nil {
				return Place{NUMA: &node}
			}
		}
	}
	return Place{}
}

// MaxBundle is the maximum number of ports per rank.
const MaxBundle = 4

// CheckNames validates the syntax of --rails without looking at a machine.
func CheckNames(names []string) error {
	for _, name := range names {
		if n := strings.Count(name, "+"); n >= MaxBundle || n != strings.Count(names[0], "+") {
			return fmt.Errorf("%w: --rails %s: give each rank the same number of ports, %d at most", ErrSetting,
				strings.Join(names, ","), MaxBundle)
		}
	}
	return nil
}

// NamedRails returns the ports of each rank of a node as --rails lists them. An entry is NAME or NAME:PORT, or several
// of these joined by "+". The entries are assigned round-robin.
func NamedRails(rails []Rail, names []string, ranks int) ([][]Rail, error) {
	if err := CheckNames(names); err != nil {
		return nil, err
	}
	out := make([][]Rail, ranks)
	joined := map[int][]int{} // the bundle of each rail
	for local := range out {
		name := names[local%len(names)]
		var own []int
		for want := range strings.SplitSeq(name, "+") {
			i := slices.IndexFunc(rails, func(r Rail) bool { return r.hasName(want) })
			if i < 0 {
				return nil, fmt.Errorf("%w: %q (--rails, or -d of busbw link) is not an active RDMA port here; the active ones are %v",
					ErrSetting, want, rails)
			}
			if slices.Contains(own, i) || len(own) > 0 && rails[i].Port.LinkLayer != rails[own[0]].Port.LinkLayer {
				return nil, fmt.Errorf("%w: --rails %s: ports joined by + must be distinct and have the same link layer", ErrSetting, name)
			}
			own, out[local] = append(own, i), append(out[local], rails[i])
		}
		for _, i := range own { // otherwise its rate would count twice in the node's limit
			if joined[i] != nil && !slices.Equal(joined[i], own) {
				return nil, fmt.Errorf("%w: --rails: %s is joined in two ways; "+
					"two ranks must have either the same ports in the same order, or none in common", ErrSetting, rails[i])
			}
			joined[i] = own
		}
	}
	return out, nil
}

// hasName reports whether a user means this rail by NAME, NAME:PORT or :PORT.
func (r Rail) hasName(name string) bool {
	return name == r.HCA.Name || name == r.String() || name == fmt.Sprint(":", r.Port.Num)
}
