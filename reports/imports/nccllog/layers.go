package nccllog

import (
	"cmp"
	"slices"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// This file finds the step for an error that no table knows. NCCL's wordings change, but each names its source file.

// A layer is a part of NCCL, or something that NCCL relies on.
type layer struct {
	pattern *lazyregexp.Pattern // its source files, and what names it in PyTorch's "Last error", which has no file
	name    string
	check   string
	off     Setting // runs the job without the layer
	isLocal bool    // its errors do not follow from the end of another node
}

const recentNCCL = "try a recent NCCL that is built for this GPU and its driver"

// layers begins with the most specific. The last two also match NCCL's result codes, which are all that a log without NCCL_DEBUG has.
var layers = []layer{
	{lazyregexp.New(`nvmlwrap\.|\bnvml[A-Z]\w+\(.*\) failed`), "NVML, which NCCL asks about all GPUs of a node",
		"see whether nvidia-smi lists every GPU without an error", Setting{}, true},
	{lazyregexp.New(`\bgraph/(?:xml|topo|paths|search|rings|connect)\.|\bXML `), "NCCL's topology detection",
		"unset NCCL_TOPO_FILE and NCCL_GRAPH_FILE, which nccl.conf or an old network plugin may set; " +
			"check that /sys shows the GPUs' PCI devices; " + recentNCCL, Setting{}, true},
	{lazyregexp.New(`[Mm]essage truncated|\bmismatch (?:error|in)\b`), "a comparison between ranks",
		"give all ranks the same NCCL and NCCL_ variables, and compare their calls (NCCL_DEBUG_SUBSYS=COLL logs them)", Setting{}, false},
	{lazyregexp.New(`\b(?:nvls|multicast)\.cc`), "multicast over the NVSwitches",
		"check the fabric manager", Setting{"NCCL_NVLS_ENABLE", "0"}, true},
	{lazyregexp.New(`\bshm(?:utils)?\.(?:cc|h)|shared memory segment`), "the host memory that ranks share",
		"check that they have one /dev/shm with free space", Setting{"NCCL_CUMEM_HOST_ENABLE", "0"}, true},
	{lazyregexp.New(`transport/p2p\.cc|CUDA IPC`), "peer access between GPUs",
		"let each process see all GPUs of its node; check ACS and the IOMMU", Setting{record.P2PDisableName, "1"}, true},
	{lazyregexp.New(`net_ib|ibvwrap\.|ib_plugin\.|NET/IB\b`), "the RDMA transport",
		"compare the ports and GID tables (show_gids) with NCCL_IB_HCA and NCCL_IB_GID_INDEX", Setting{"NCCL_IB_DISABLE", "1"}, false},
	{lazyregexp.New(`NET/OFI `), "the libfabric plugin",
		"use a plugin and a libfabric that match this NCCL; fi_info lists the providers", Setting{"NCCL_NET_PLUGIN", "none"}, false},
	{lazyregexp.New(`(?:\bsocket|net_socket|bootstrap)\.(?:cc|h)|\b(?:ncclS|s)ocket[A-Z]\w+ ?:`), "the sockets between ranks",
		"if no rank failed earlier, set NCCL_SOCKET_IFNAME to an interface that every node has and can reach", Setting{}, false},
	{lazyregexp.New(`\bCuda failure |unhandled cuda error|ncclUnhandledCudaError`), "a call of CUDA", recentNCCL, Setting{}, true},
	{lazyregexp.New(`unhandled system error|ncclSystemError`), "a system call",
		"check the size of /dev/shm, the locked-memory limit and the network interfaces, above all in a container", Setting{}, false},
}

// kernelsFault matches the errors that any earlier kernel of the program may have caused. Every later call of CUDA returns them.
var kernelsFault = lazyregexp.New(`illegal|assert|misaligned`)

// layerOf returns the layer in which a line reports an error, or zero. A known warning is harmless or has its own remedy.
func layerOf(line string) layer {
	i := slices.IndexFunc(layers, func(l layer) bool { return l.pattern.MatchString(line) })
	if _, isKnown := Diagnose(line); i < 0 || isKnown || kernelsFault.MatchString(line) {
		return layer{}
	}
	return layers[i]
}

// UnknownRemedy returns the step for a failure without a known cause. host is the one that the failure names, or "".
func UnknownRemedy(host string) string {
	return "busbw selftest  # on " + cmp.Or(textfmt.SanitizeNode(host), "the nodes of the job") + ": it tries each layer on its own"
}

// Guess returns the step for an error of NCCL without a known cause, from the layer that reported it. host may be "".
func (l *Log) Guess(host, message string) *Cause {
	c := &Cause{What: EndedTheJob, Remedy: UnknownRemedy(host), rank: record.Guess}
	at, first := layerOf(message), l.ending.first
	if first.warning.Text == message && first.isLocal {
		c.rank = record.OwnError
	}
	isOfFirst := message == first.warning.Text || !IsMessage(message)
	needsTrace := isOfFirst && layerOf(first.warning.Text).name == "" && !kernelsFault.MatchString(message)
	if trace := layerOf(first.trace.Text); needsTrace && trace.name != "" { // many errors have no warning of their own
		at = trace
	}
	if at.name != "" {
		from, rest := "the error comes from "+at.name+": ", at.check+"; then "+c.Remedy
		if c.Remedy = from + rest; at.off.Name != "" && l.settings[at.off.Name].Text != at.off.Value {
			c.Retry = record.Retry{Name: at.off.Name, Value: at.off.Value, Otherwise: c.Remedy}
			c.Remedy = from + "try " + at.off.Name + "=" + at.off.Value + "; " + rest
			return c
		}
	}
	if !l.hasMessages {
		return c.orRetry(DebugName, "INFO", "if it passes, repeat the job with %s")
	}
	return c
}

// WarningRemedy is Guess for a warning that is not known to have ended a job, or "". Healthy jobs warn of networks that they only try.
func (l *Log) WarningRemedy(host, warning string) string {
	if !layerOf(warning).isLocal {
		return ""
	}
	return "if the job failed, " + l.Guess(host, warning).Remedy
}
