package runner

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/host"
	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/worker/gpu"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// readPorts returns the active ports that the settings select, the reason for skipping each other port, and all
// devices.
func (r *runner) readPorts(s ncclenv.IB) (rails []rdma.Rail, passed []string, hcas []rdma.HCA, err error) {
	if hcas, err = rdma.HCAs(r.root); err == nil {
		err = rdma.MarkHidden(r.root, hcas)
	}
	if err != nil {
		return nil, nil, nil, fmt.Errorf("RDMA devices: %w", err)
	}
	if selected, _ := rdma.Rails(hcas, s); len(selected) > 0 && !s.Disable {
		rdma.LocateDataDirect(hcas, s) // it opens the devices
	}
	hcas = r.tree().PlaceHCAs(hcas)
	rails, passed = rdma.Rails(hcas, s)
	return rails, passed, hcas, nil
}

// tree returns the PCI tree that NCCL sees in this job. The spec has the node's settings too.
func (r *runner) tree() topo.Tree {
	return topo.ReadTree(r.root, r.spec.Variables()[ncclenv.TopoFileName])
}

func (r *runner) dataPorts(hcas []rdma.HCA, s ncclenv.IB) rdma.NodePorts {
	return rdma.DataPorts(hcas, r.tree().GPUPlaces(), s.HCA)
}

// openRails opens the RDMA ports of every rank: those that the user names, or else the nearest, at most maxPorts (0
// for no limit). A node without ports reports why. A setting that the node cannot satisfy is an error.
func (r *runner) openRails(names []string, maxPorts int) (launch.RDMA, error) {
	var reply launch.RDMA
	if len(r.spec.Nodes) < 2 && !r.env.SHMDisable {
		reply.None = "there is one node"
		return reply, nil
	}
	if r.envErr != nil {
		return reply, withConfFile(r.envErr, r.spec.Files)
	}
	s := r.env.IB
	rails, passed, hcas, err := r.readPorts(s)
	if err != nil {
		return reply, err
	}
	reply.Here = len(hcas) > 0
	reply.Absent = s.Disable || r.lacksRDMA(hcas)
	reply.Ports, reply.Rivals = r.portsOfNCCL(hcas)
	switch {
	case s.Disable:
		reply.None = "NCCL_IB_DISABLE is 1"
	case len(hcas) == 0:
		reply.None = "it has no RDMA device"
	case len(rails) == 0:
		reply.None = "no port can be used: " + strings.Join(passed, "; ")
	default:
		if err := rdma.Available(); err != nil {
			reply.None = err.Error()
		}
	}
	if reply.None != "" {
		if len(names) > 0 {
			return reply, fmt.Errorf("--rails %s: %s", strings.Join(names, ","), reply.None)
		}
		return reply, nil
	}
	sorted := r.dataPorts(hcas, s)
	assigned, err := r.assignPorts(rails, sorted, names, s, min(cmp.Or(maxPorts, rdma.MaxBundle), rdma.MaxBundle))
	if err != nil {
		return reply, err
	}
	err = r.openBundles(assigned.bundles, s)
	if err != nil && len(names) == 0 && len(assigned.bundles[0]) > 1 { // one port per rank is better than TCP
		cause := err
		reply, err = r.openRails(nil, 1)
		if err == nil && reply.None == "" {
			reply.OnePort = "each rank uses only one RDMA port: " + cause.Error()
			reply.Notes = append(reply.Notes, reply.OnePort)
		}
		return reply, err
	}
	if err != nil {
		if errors.Is(err, rdma.ErrSetting) || len(names) > 0 {
			return reply, err
		}
		reply.None, reply.Absent = err.Error(), errors.Is(err, rdma.ErrNoRC)
		return reply, nil
	}
	r.mesh = &mesh{}
	for _, k := range r.ranks {
		reply.Rails = append(reply.Rails, r.describeBundle(k.queues.devices))
		reply.DataDirect = reply.DataDirect || slices.ContainsFunc(k.queues.devices, (*rdma.Device).HasDataDirect)
	}
	if len(names) == 0 && len(assigned.bundles[0]) == 1 {
		for i, port := range rdma.Substitutes(sorted, slices.Concat(assigned.bundles...), assigned.places) {
			reply.Rails[i].Replaces = port
		}
	}
	for place := range r.ranks[0].queues.devices { // a port connects to the ports with the same index on other ranks
		devices := sliceutil.Map(r.ranks, func(k *rank) *rdma.Device { return k.queues.devices[place] })
		for i, name := range isolatedNetworks(devices) {
			reply.Rails[i].Network = strings.TrimPrefix(reply.Rails[i].Network+" + "+name, " + ")
		}
	}
	reply.Data, reply.QPs = assigned.data, s.QPs
	reply.DefaultQPs = s.QPs == 1 && !slices.Contains(r.spec.Given, "NCCL_IB_QPS_PER_CONNECTION")
	reply.Aside = assigned.aside
	reply.Idle = assigned.idle
	reply.HasNearest = reply.Ports != nil && len(names) == 0 && assigned.hasNearest()
	reply.Available = assigned.available
	reply.Inactive = sorted.Inactive()
	reply.Notes = append(s.Warnings(), ncclenv.Ignored(r.spec.Settings, reply.Rails[0].Layer == naming.InfiniBand)...)
	for _, h := range hcas {
		if h.Hidden != "" {
			reply.Notes = append(reply.Notes, h.Name+" is not used: "+h.Hidden)
		}
	}
	r.watchPorts()
	return reply, nil
}

// openBundles opens the ports of all ranks, or none.
func (r *runner) openBundles(bundles [][]rdma.Rail, s ncclenv.IB) error {
	err := r.onRanks(r.ranks, func(k *rank) error {
		for _, rail := range bundles[k.global-r.first] {
			d, err := rdma.Open(rail, s)
			if err != nil {
				return err
			}
			k.queues.devices = append(k.queues.devices, d)
		}
		return nil
	})
	if err != nil {
		r.closeRails()
	}
	return err
}

// closeRails closes the ports of all ranks.
func (r *runner) closeRails() {
	r.opened.set(nil)
	for _, k := range r.ranks {
		k.queues.close()
	}
	r.mesh, r.ports = nil, nil
}

// limitPorts reopens the ports, so that they fit those of the other nodes.
func (r *runner) limitPorts(b launch.RailsBody) (any, error) {
	if r.mesh == nil || r.mesh.wanted != nil || b.MaxPorts < 1 {
		return nil, fmt.Errorf("cannot limit ranks to %d RDMA ports: expected 1 or more, after open and before a case", b.MaxPorts)
	}
	if b.QPs < 0 || b.QPs > ncclenv.MaxQPs {
		return nil, fmt.Errorf("%d queue pairs per connection: expected at most %d", b.QPs, ncclenv.MaxQPs)
	}
	r.closeRails()
	r.env.IB.QPs = cmp.Or(b.QPs, r.env.IB.QPs)
	return r.openRails(b.Rails, b.MaxPorts)
}

// selectPort makes the ranks open their next links on only one of their ports, or on all again.
func (r *runner) selectPort(b launch.SelectPortBody) (any, error) {
	byRank := r.opened.get()
	if len(byRank) == 0 || b.Port < 0 || b.Port > len(byRank[0]) {
		return nil, fmt.Errorf("the ranks of this node have no RDMA port number %d", b.Port)
	}
	for _, k := range r.ranks {
		k.queues.gdr = gdrState{} // it depends on the ports
	}
	if b.Port == 0 {
		r.useAllPorts()
		return struct{}{}, nil
	}
	for i, devices := range byRank {
		r.ranks[i].queues.devices = devices[b.Port-1 : b.Port]
	}
	return struct{}{}, nil
}

func (r *runner) useAllPorts() {
	for i, devices := range r.opened.get() {
		r.ranks[i].queues.devices = devices
	}
}

// A portAssignment assigns a node's ports to its ranks.
type portAssignment struct {
	bundles   [][]rdma.Rail     // by local rank
	places    []rdma.Place      // by local rank
	available []int             // ports that each rank could use; nil if the user names them
	idle      []string          // data ports that no rank uses
	aside     []string          // describes the ports that are not for data
	data      []launch.DataPort // nil if the user names the ports

	sharesNear bool // a rank has only some of the ports that are nearest to its GPU
}

// hasNearest reports whether the ranks have every data port that is nearest to one of their GPUs.
func (a portAssignment) hasNearest() bool { return len(a.idle) == 0 || !a.sharesNear }

// assignPorts assigns ports to the ranks.
func (r *runner) assignPorts(rails []rdma.Rail, sorted rdma.NodePorts, names []string, s ncclenv.IB, maxPorts int,
) (portAssignment, error) {
	at := make([]rdma.Place, len(r.ranks))
	gpus := r.gpuPlaces()
	err := r.onRanks(r.ranks, func(k *rank) error {
		if i := k.global - r.first; len(gpus) > 0 {
			at[i] = gpus[i%len(gpus)]
		} else {
			at[i] = rdma.PlaceOf(r.root, host.PinnedCPU()) // the CPU that the rank's thread is pinned to
		}
		return nil
	})
	if err != nil {
		return portAssignment{}, err
	}
	assigned := portAssignment{places: at}
	data, aside := rdma.ComputeRails(rails, sorted, at, s)
	if len(names) > 0 {
		assigned.bundles, err = rdma.NamedRails(rails, names, len(r.ranks))
	} else {
		assigned.bundles, assigned.available = rdma.AssignBundles(data, at[:r.distinctRanks()], r.tree().GPUPlaces(), maxPorts)
		for i := range len(at) - r.distinctRanks() { // twins
			assigned.bundles = append(assigned.bundles, assigned.bundles[i])
			assigned.available = append(assigned.available, assigned.available[i])
		}
		assigned.aside, assigned.data = aside, describeDataPorts(data, at, s)
		for i := range at {
			if len(r.gpus.own) > 0 && rdma.SharesNearPorts(data, at[i], assigned.bundles[i]) {
				assigned.aside = append(aside, "where ports are equally near to a GPU, its rank uses a share; NCCL may use the others")
				assigned.sharesNear = true
				break
			}
		}
	}
	all := r.tree().GPUPlaces()
	for i, bundle := range assigned.bundles {
		assigned.bundles[i] = nil // ranks may share the slice
		for _, rail := range bundle {
			assigned.bundles[i] = append(assigned.bundles[i], rail.For(at[i], all))
		}
	}
	assigned.idle = rdma.Unused(data, assigned.bundles)
	return assigned, err
}

// portsOfNCCL returns the active ports that NCCL's environment lets it use, and a warning if it may prefer others to the data ports.
func (r *runner) portsOfNCCL(hcas []rdma.HCA) (ports []launch.Rail, warning string) {
	s, _, err := rdma.ParseSettings(map[string]string{ncclenv.HCAName: r.spec.NCCL[ncclenv.HCAName]})
	if r.spec.NCCL == nil || err != nil {
		return nil, "" // NCCL is not used, or will report the invalid value itself
	}
	rails, _ := rdma.Rails(hcas, s)
	ports = sliceutil.Map(rails, r.describeRail)
	if sorted := r.dataPorts(hcas, s); sorted.HasRivals() {
		text, remedy := sorted.RivalWarning(s.HCA)
		warning = text + "; " + remedy
	}
	return ports, warning
}

// gpuPlaces returns the PCI locations of the ranks' GPUs. With buffers in host memory, a rank uses the ports of the
// GPU with its index.
func (r *runner) gpuPlaces() []rdma.Place {
	addresses := sliceutil.Map(r.gpus.own, func(g gpu.Info) string { return g.PCI })
	if len(addresses) == 0 {
		gpus, _ := topo.OwnGPUs(r.root) // an unreadable bus has none
		addresses = sliceutil.Map(gpus, func(g record.GPU) string { return g.PCI })
	}
	return r.tree().PlacesOf(addresses)
}

// describeBundle describes a rank's open ports.
func (r *runner) describeBundle(devices []*rdma.Device) launch.Rail {
	return asOneRail(sliceutil.Map(devices, r.describePort))
}

// asOneRail joins a rank's ports. They carry equal shares, so the slowest sets the rate.
func asOneRail(ports []launch.Rail) launch.Rail {
	all := ports[0]
	if len(ports) > 1 {
		all.Members = []launch.Rail{all}
	}
	for _, one := range ports[1:] {
		all.Members, all.BondMembers = append(all.Members, one), max(all.BondMembers, one.BondMembers)
		all.Name, all.Address, all.MTU = all.Name+"+"+one.Name, all.Address+" + "+one.Address, min(all.MTU, one.MTU)
		if all.LineGBps != nil && (one.LineGBps == nil || *one.LineGBps < *all.LineGBps) {
			all.LineGBps = one.LineGBps
		}
	}
	if all.LineGBps != nil {
		all.LineGBps = new(*all.LineGBps * float64(len(ports)))
	}
	return all
}

// describeRail describes what sysfs shows of a port.
func (r *runner) describeRail(rail rdma.Rail) launch.Rail {
	out := launch.Rail{Name: rail.String(), Layer: rail.Port.LinkLayer, Wiring: r.wiring().OfPort(rail.String())}
	if gb := rail.Port.LineGbps() / 8; gb > 0 {
		out.LineGBps = &gb
	}
	return out
}

// describePort describes an open port for the coordinator.
func (r *runner) describePort(d *rdma.Device) launch.Rail {
	out := r.describeRail(d.Rail)
	out.Address, out.MTU = "GID "+d.GID.String(), d.MTU
	if out.Layer == naming.InfiniBand {
		out.Address = fmt.Sprintf("LID %d", d.Rail.Port.LID)
	} else {
		out.GID = strings.TrimSuffix(fmt.Sprintf("%d v%d", d.GID.Index, d.GID.Version()), " v0") // 0: the version is unreadable
	}
	if bond := d.Rail.Port.Bond; !bond.Failover && !bond.Uplinks {
		out.BondMembers = len(bond.Members)
	}
	if d.Rail.HCA.PCI == "" && d.GID.Netdev != "" { // Soft-RoCE invents a rate if the interface has none
		out.LineGBps = node.LineRate(r.root, d.GID.Netdev)
	}
	return out
}

// withConfFile adds to the error of an invalid setting the file that it came from, if any.
func withConfFile(err error, files []settings.FileSetting) error {
	invalid, ok := errors.AsType[*ncclenv.ValueError](err)
	for _, f := range files {
		if ok && settings.CurrentName(f.Name) == invalid.Name {
			return fmt.Errorf("%s: %w", f.File, err)
		}
	}
	return err
}
