package bench

import (
	"net/netip"
	"path/filepath"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// Bounds on the effective settings that a node may report.
const (
	maxEffective    = 320 // number of names: NCCL reports each variable that it reads
	maxEffectiveLen = 300
	maxChannelsLen  = 4 << 10  // bytes of the channels of one node
	maxWarningsLen  = 16 << 10 // bytes of the warnings of all nodes
)

// inapplicableInHostMemory marks the GPU settings that differ from their default as not applicable.
func inapplicableInHostMemory(values map[string]string) map[string]string {
	out := map[string]string{}
	for _, s := range ncclenv.All() {
		if v := values[s.Name]; v != s.Default && s.Group == ncclenv.GroupGPU {
			out[s.Name] = "does not apply: buffers are in host memory"
		}
	}
	return out
}

// mergeEffective merges one node's effective settings into all. Values that differ between nodes are joined: "1/2".
func mergeEffective(all, more map[string]string) map[string]string {
	for k, whole := range more {
		if all == nil {
			all = map[string]string{}
		}
		k, v := textfmt.Clean(k, maxEffectiveLen), textfmt.Clean(whole, maxEffectiveLen)
		old, ok := all[k]
		switch {
		case !ok && len(all) >= maxEffective:
		case k == record.NCCLWarnings:
			all[k] = mergeWarnings(old, whole)
		case k == record.NCCLLibrary:
			all[k] = mergePaths(old, whole)
		case k == record.NCCLTransports:
			all[k] = mergeChannels(old, textfmt.Clean(whole, maxChannelsLen))
		case !ok:
			all[k] = v
		case !strings.Contains("/"+old+"/", "/"+v+"/") && len(old) < maxEffectiveLen:
			all[k] = old + "/" + v
		}
	}
	return all
}

// mergePaths adds the path that a file has on a node to a list like PATH, unless that is long.
func mergePaths(all, path string) string {
	const maxLen = 512
	if len(all) >= maxLen {
		return all
	}
	return strings.Join(textfmt.AppendUnique(filepath.SplitList(all), textfmt.Clean(path, maxLen)), ":")
}

// mergeChannels adds the channels of a node. Once the list is long, it adds only those that show another path.
func mergeChannels(all, more string) string {
	if all == "" || more == "" {
		return all + more
	}
	if strings.Contains("/"+all+"/", "/"+more+"/") {
		return all
	}
	pathOf := func(list string) ncclpath.Path { return ncclpath.Of(map[string]string{record.NCCLTransports: list}) }
	if joined := all + "/" + more; len(all) < maxEffectiveLen || pathOf(joined) != pathOf(all) {
		return joined
	}
	return all
}

// mergeWarnings adds the warnings of a node that no other node had. Each is kept whole or not at all.
func mergeWarnings(all, more string) string {
	for w := range strings.SplitSeq(textfmt.Clean(more, maxWarningsLen), record.WarningSeparator) {
		switch {
		case all == "":
			all = w
		case len(all)+len(w) < maxWarningsLen && !slices.Contains(strings.Split(all, record.WarningSeparator), w):
			all += record.WarningSeparator + w
		}
	}
	return all
}

// socketSettings returns the effective NCCL_SOCKET_IFNAME and NCCL_SOCKET_FAMILY of a node.
func socketSettings(r launch.OpenReply) map[string]string {
	out := map[string]string{}
	if r.Iface != "" {
		out["interface"] = r.Iface
	}
	if a, err := netip.ParseAddrPort(r.Addr); err == nil {
		out["address family"] = "IPv6"
		if a.Addr().Unmap().Is4() {
			out["address family"] = "IPv4"
		}
	}
	return out
}
