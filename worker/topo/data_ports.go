package topo

import (
	"cmp"
	"io/fs"
	"math"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/reports/hardware"
	"busbw/reports/record"
	"busbw/worker/judge"
)

// DataPorts sorts the ports that this process has. list is the value of NCCL_IB_HCA. An invalid one filters nothing.
func (m Machine) DataPorts(tree Tree, list string) rdma.NodePorts {
	parsed, _ := ncclenv.ParseHCAList(list) // the checks and every job report the error
	return rdma.DataPorts(tree.PlaceHCAs(m.allHCAs), tree.GPUPlaces(), parsed)
}

// SetRoles records what each RDMA device of t is used for, and pairs the GPUs with the data NICs. The rate of a data NIC becomes
// that of its data ports.
func SetRoles(t *record.Topology, tree Tree, list string) {
	root := tree.Root
	m := ReadMachine(root, t.GPUs, rdma.Devices)
	ports, guest := m.DataPorts(tree, list), IsGuest(root)
	for i := range t.NICs {
		n := &t.NICs[i]
		at := slices.IndexFunc(m.HCAs, func(h rdma.HCA) bool { return h.Name == n.Name })
		if at < 0 {
			continue
		}
		h := ports.Restrict(m.HCAs[at])
		n.Role, n.MaxGbps = record.RoleOther, hardware.NICOf(h.Type).MaxGbps
		if len(h.Ports) == 0 {
			continue
		}
		isOwn := func(r rdma.Rail) bool { return r.HCA.Name == h.Name }
		n.Role, n.Named = record.RoleData, slices.ContainsFunc(ports.Named, isOwn)
		if slices.ContainsFunc(ports.StandIns, isOwn) {
			n.Role = record.RoleStandIn
		}
		if !guest { // a hypervisor invents its links
			n.PathGbps, n.TrainedDown = pathGbps(root, PhysicalFunction(root, h.PCI), t.GPUs)
			n.HostGbps = SlotGbps(root, h.PCI, "")
		}
		setPorts(n, h)
		isLost := func(r rdma.Rail) bool { return isOwn(r) && !r.Port.HasLink() && r.WasInUse(root) }
		n.WasInUse = slices.ContainsFunc(ports.Data, isLost)
		n.IdleGbps = rdma.Rail{HCA: h, Port: h.Ports[0]}.IdleGbps(root) // a virtual function has one port
	}
	for i := range t.Shared {
		if !guest {
			t.Shared[i].HostGbps = SlotGbps(root, t.Shared[i].Port, "")
		}
	}
	pairAndJudge(t, root)
}

// pathGbps returns the raw rate of the slowest PCIe link from a NIC to its nearest GPU, or 0 if it is unknown. The
// GPU's link counts with its maximum, because an idle GPU slows it down. trainedDown reports whether the links are built for more.
func pathGbps(root fs.FS, address string, gpus []record.GPU) (gbps float64, trainedDown bool) {
	nic := ReadDevice(root, address)
	bridges, gpuLink := nic.Bridges(), Link{}
	narrowestSlot := math.Inf(1) // GB/s, of the cards on the NIC's switch
	for _, g := range gpus {
		gpu := ReadDevice(root, g.PCI)
		if (judge.PCI{Kind: judge.GPU, Name: g.Name, C2C: g.C2C != nil && *g.C2C}).OnC2C() {
			if hasDataDirect(root) {
				return 0, false
			}
		} else if up, down := judge.BridgesBetween(nic.Bridges(), gpu.Bridges()); len(up) <= len(bridges) {
			bridges, gpuLink = up, gpu.Max
			if sharesSwitch := len(up) < len(nic.Bridges()); sharesSwitch && hardware.GPUOf(g.Name).IsCard() {
				narrowestSlot = min(narrowestSlot, cmp.Or(builtGBps(root, gpu, down), narrowestSlot))
			}
		}
	}
	slowest := min(nic.Now.GBps(), narrowestSlot)
	links := []Link{gpuLink}
	for _, b := range bridges {
		links = append(links, ReadDevice(root, b).Now)
	}
	for _, l := range links {
		if l.GBps() > 0 {
			slowest = min(slowest, l.GBps())
		}
	}
	isLimitedByGPU := slowest == gpuLink.GBps() || slowest == narrowestSlot
	return 8 * slowest, slowest > 0 && !isLimitedByGPU && slowest < builtGBps(root, nic, bridges)
}
