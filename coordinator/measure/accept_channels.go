package measure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// NCCL logs "Using network Socket" for every communicator, also for one that needs no network.
const (
	chosenNetworkKey = "nccl network" // of record.Result.Effective
	socketNetwork    = string(ncclpath.Socket)
	networkVariable  = "NCCL_NET" // asks for a network by that name
)

// An ncclNetwork is what the logs of NCCL on a node have shown.
type ncclNetwork struct {
	chosen    string // "IB", socketNetwork, or the name of a plugin
	isUsed    bool   // it has had channels, and not on sockets
	onSockets bool   // a finding says so

	wasStaged, hasGPUDirect bool // in some test, its RDMA channels used host memory, or GPU memory

	hasNVLinkPair, hasSplitPair bool // with some partner, it was in one NVLink domain, or in two
}

// activeRDMAPorts returns those of a node that are for collectives.
func activeRDMAPorts(t record.Topology) []record.NIC {
	return sliceutil.Filter(t.NICs, func(n record.NIC) bool { return n.RDMA && n.CarriesData() && n.Up != nil && *n.Up })
}

func hasOnlyEthernetPorts(t record.Topology) bool {
	return sliceutil.All(activeRDMAPorts(t), func(n record.NIC) bool { return n.Layer == naming.Ethernet })
}

// hostsWithPorts returns the hosts that have such ports, and on which NCCL must use them. A site may ask for sockets instead:
// outside a rack if the pairs have cleared the ports, and otherwise if they are Ethernet NICs, most of which can also do RoCE.
func (a *acceptRun) hostsWithPorts() map[string]bool {
	hosts, domains := map[string]bool{}, profile.Domains(a.input.Topologies)
	for _, t := range a.input.Topologies {
		ports := activeRDMAPorts(t)
		mayUseSockets := hasOnlyEthernetPorts(t)
		if a.pairsUsedRDMA() {
			mayUseSockets = domains[t.Node] == ""
		}
		hosts[t.Node] = len(ports) > 0 && (a.socketsSetting == "" || !mayUseSockets)
	}
	return hosts
}

// noteSocketsSetting records the setting with which all nodes of a result ask for sockets, if there is one.
func (a *acceptRun) noteSocketsSetting(r *record.Result) {
	if disable := r.SettingOfAll(ncclenv.IBDisableName); ncclenv.DisablesRDMA(disable) {
		a.socketsSetting = ncclenv.IBDisableName + "=" + disable
	} else if strings.EqualFold(r.SettingOfAll(networkVariable), socketNetwork) {
		a.socketsSetting = networkVariable + "=" + socketNetwork
	}
}

// rdmaOff describes such a setting, if it has excused a node from using its ports. A network plugin may ignore it.
func (a *acceptRun) rdmaOff() accept.RDMAOff {
	mustUse := a.hostsWithPorts()
	isExcused := func(t record.Topology) bool {
		return len(activeRDMAPorts(t)) > 0 && !mustUse[t.Node] && !a.networks[t.Node].isUsed
	}
	if !slices.ContainsFunc(a.input.Topologies, isExcused) {
		return accept.RDMAOff{}
	}
	return accept.RDMAOff{Setting: a.socketsSetting, PortsCleared: a.pairsUsedRDMA()}
}

// racksWithPorts returns, for each NVLink domain, the hosts of the members that could also reach each other by RDMA ports.
func (a *acceptRun) racksWithPorts(members []cluster.Member) [][]string {
	hasPorts := a.hostsWithPorts()
	hosts := sliceutil.Filter(hostNames(members), func(host string) bool { return hasPorts[host] })
	return profile.Racks(hosts, profile.Domains(a.input.Topologies))
}

// areOneRack reports whether NVLink connects all members, so that NCCL needs no network between them.
func (a *acceptRun) areOneRack(members []cluster.Member) bool {
	racks := profile.Racks(hostNames(members), profile.Domains(a.input.Topologies))
	return len(racks) == 1 && len(racks[0]) == len(members)
}

// noteNetworks records what NCCL has logged on each node in the last case, whose result is r. Once there are channels on
// sockets, it reports all nodes that have chosen them.
func (a *acceptRun) noteNetworks(b *bench.Bench, r *record.Result) {
	a.noteSocketsSetting(r)
	var onSockets []string
	for i, effective := range b.EffectiveByNode() {
		host, channels := b.Nodes[i].Host, ncclpath.Of(effective)
		n := a.networks[host]
		if name := effective[chosenNetworkKey]; name != "" {
			n.chosen = name
		}
		n.isUsed = n.isUsed || channels.RDMA
		n.wasStaged, n.hasGPUDirect = n.wasStaged || ncclpath.HostOf(effective).IsStaged(), n.hasGPUDirect || channels.GPUDirect
		if a.networks[host] = n; channels.Sockets {
			onSockets = append(onSockets, host)
		}
	}
	a.input.StagedOnNCCL = a.stagedHosts()
	if len(onSockets) > 0 { // of an odd number of nodes, one sits out, and may never have a partner again
		a.reportSockets(slices.Concat(onSockets, a.choseSockets(a.members)))
	}
}

// stagedHosts returns the hosts on which NCCL has never used GPUDirect RDMA. That is normal for PCIe cards, if it holds for all.
func (a *acceptRun) stagedHosts() map[string]bool {
	staged, isExpected := map[string]bool{}, false
	for _, t := range a.input.Topologies {
		n := a.networks[t.Node]
		if n.wasStaged && !n.hasGPUDirect {
			staged[t.Node] = true
		}
		isModule := len(t.GPUs) > 0 && hardware.GPUOf(t.GPUs[0].Name).IsModule()
		isExpected = isExpected || n.hasGPUDirect || staged[t.Node] && isModule
	}
	if !isExpected {
		return nil
	}
	return staged
}

// reportSockets fails those of the hosts that have RDMA ports, once each.
func (a *acceptRun) reportSockets(hosts []string) {
	hasPorts := a.hostsWithPorts()
	for _, host := range hosts {
		if n := a.networks[host]; hasPorts[host] && !n.onSockets {
			n.onSockets = true
			a.networks[host] = n
			// The stage keeps these, while a launch that is repeated takes back what it added to a.input.Findings.
			a.lost = append(a.lost, record.Finding{ID: findingid.NCCLNetwork, Verdict: record.Fail, Node: host,
				Subject: "NCCL's network", Got: "sockets", Want: "the node's RDMA ports", Remedy: profile.SocketsRemedy})
		}
	}
}

// choseSockets returns the hosts on which NCCL has chosen sockets as its network, and has shown no channel of another.
func (a *acceptRun) choseSockets(members []cluster.Member) []string {
	return sliceutil.Filter(hostNames(members), func(host string) bool {
		return a.networks[host].chosen == socketNetwork && !a.networks[host].isUsed
	})
}

// withoutSockets returns the members that are not known to use sockets beside their ports. If only some have chosen sockets,
// it reports them at once: NCCL cannot connect two different networks, so a test would only time out.
func (a *acceptRun) withoutSockets(members []cluster.Member) []cluster.Member {
	hasOther := func(m cluster.Member) bool {
		return !slices.Contains([]string{"", socketNetwork}, a.networks[m.Host].chosen)
	}
	if slices.ContainsFunc(members, hasOther) {
		a.reportSockets(a.choseSockets(members))
	}
	return sliceutil.Filter(members, func(m cluster.Member) bool { return !a.networks[m.Host].onSockets })
}

// An offPortsError ends pair tests in which NCCL has not used the RDMA ports of some hosts.
type offPortsError struct{ hosts []string }

func (e *offPortsError) Error() string {
	return "NCCL did not use the RDMA ports of " + textfmt.Some(e.hosts)
}

// measurePairsOnPorts runs pair tests, and returns the members that took part. On NCCL, it starts again without the nodes that
// use sockets beside their ports. If the pairs are to clear the ports, it also does so without those that log no channel of
// the network. Fewer than two may be left, and then nothing was measured.
func (a *acceptRun) measurePairsOnPorts(
	ctx context.Context, p *pairRun, members []cluster.Member, clearsPorts bool,
) (left []cluster.Member, err error) {
	if p.opts.Engine != record.NCCLEngine {
		return p.measure(ctx, members)
	}
	p.inspect = func(b *bench.Bench, r *record.Result) error {
		a.noteNetworks(b, r)
		a.noteDomains(r, b.EffectiveByNode())
		if hosts := hostsOffPorts(r, b.EffectiveByNode(), a.hostsWithPorts(), clearsPorts); len(hosts) > 0 {
			return &offPortsError{hosts}
		}
		return nil
	}
	if p.opts.withoutMNNVL || !a.areOneRack(members) {
		members = a.withoutSockets(members) // the pairs need the network
	}
	for len(members) >= 2 {
		members, err = p.measure(ctx, members)
		off, isOff := errors.AsType[*offPortsError](err)
		if !isOff {
			if isRunnerError(err) && p.opts.withoutMNNVL {
				a.reportSockets(a.choseSockets(members))
			}
			return members, err
		}
		fmt.Fprintf(a.Errs, "pairs: %v; continuing without them\n", off)
		a.reportUnusedPorts(off.hosts)
		members = sliceutil.Filter(members, func(m cluster.Member) bool { return !slices.Contains(off.hosts, m.Host) })
		p.table, p.report, p.pairResults = nil, nil, nil
	}
	return members, nil
}

// hostsOffPorts returns the hosts that keep a pair of a test from counting for its ports. byNode is as from EffectiveByNode.
func hostsOffPorts(r *record.Result, byNode []map[string]string, hasPorts map[string]bool, needsNetwork bool) (hosts []string) {
	if byNode == nil { // the test was refused
		return nil
	}
	isOff := func(node int) bool {
		channels := ncclpath.Of(byNode[node])
		return channels.Sockets || needsNetwork && !channels.RDMA
	}
	withPorts := func(node int) bool { return hasPorts[r.Hosts[node]] }
	for _, pair := range r.Pairs {
		ends := []int{pair.A, pair.B}
		if !slices.ContainsFunc(ends, withPorts) {
			continue
		}
		off := sliceutil.Filter(ends, isOff)
		if own := sliceutil.Filter(off, withPorts); len(own) > 0 { // a partner without ports has no choice
			off = own
		}
		for _, node := range off {
			hosts = append(hosts, r.Hosts[node])
		}
	}
	slices.SortFunc(hosts, textfmt.CompareNatural)
	return slices.Compact(hosts)
}

// reportUnusedPorts leaves hosts unknown whose pairs did not count, unless they have failed for sockets.
func (a *acceptRun) reportUnusedPorts(hosts []string) {
	for _, host := range hosts {
		if !a.networks[host].onSockets {
			a.input.Findings = append(a.input.Findings, record.Finding{ID: findingid.Pairs, Verdict: record.Unknown, Node: host,
				Subject: "its ports", Got: "NCCL's log shows no channel over them", Want: "channels of the RDMA network on both nodes of a pair",
				Remedy: "run busbw run --engine nccl with " + conclusion.MNNVLVariable + "=0, and see which network it names"})
		}
	}
}
