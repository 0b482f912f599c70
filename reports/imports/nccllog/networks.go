package nccllog

import (
	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// This file finds the hosts of a job that use another network plugin than the others.

const sameNetworkRemedy = "give all hosts the same network plugin (libnccl-net.so on LD_LIBRARY_PATH, NCCL_NET_PLUGIN) " +
	"and RDMA devices; the NET/ lines of that host show what it loaded"

// networkName matches a whole name, such as "NCCL RDMA Plugin v9", unless another line runs into it.
var networkName = lazyregexp.New(`Using network ([\w.+-]{1,40}(?: [A-Za-z][\w.+-]{0,20}){0,3})(?:$|[\s"\\])`)

// noteNetwork records a network of the host that wrote the last line.
func (l *Log) noteNetwork(n ncclpath.Network) {
	if l.job.networks == nil {
		l.job.networks = ncclpath.HostNetworks{}
	}
	if l.LastHost != "" && len(l.job.networks) < maxHosts {
		l.job.networks.Add(l.LastHost, n)
	}
}

// networkDifferences returns those of the current job, or else of an earlier one. Jobs within a node need no network.
func (l *Log) networkDifferences() map[string]string {
	if found := l.job.networks.Differences(); found != nil && l.nodes != 1 {
		return found
	}
	return l.earlierNetworks
}

// otherNetworkFinding returns the finding for the entries of [ncclpath.HostNetworks.Differences].
func otherNetworkFinding(entries map[string]string) (f record.Finding, ok bool) {
	f = record.Finding{
		ID: findingid.NCCLNetwork, Verdict: record.Warn, Subject: entries[record.HostsOnOtherNetwork],
		Got: "NCCL's network plugin is " + entries[record.NetworksOfHosts], Want: "the same on all hosts", Remedy: sameNetworkRemedy,
		Rank: record.ShownCause,
	}
	return f, f.Subject != ""
}
