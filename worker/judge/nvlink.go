package judge

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// UnlessTraining ends the first step of a remedy for inactive NVLinks, which train for a while after a boot.
const UnlessTraining = " (just after a boot, first repeat the check)"

// NVLinks judges the NVLinks of the GPUs of one node. truncated marks the GPUs whose list of links is truncated; their
// verdict is unknown.
func NVLinks(gpus []record.GPU, from Origin, node string, truncated map[int]bool) []record.Finding {
	maxUp, total, numAllDown := 0, 0, 0
	for _, g := range gpus {
		n, down := linkStates(g)
		if !truncated[g.Index] {
			maxUp = max(maxUp, n)
		}
		if len(g.NVLinks) > 0 && !inMIGMode(g) {
			total++
			if n == 0 && len(down) > 0 {
				numAllDown++
			}
		}
	}
	if total > 1 && numAllDown == total && !hardware.GPUOf(gpus[0].Name).IsCard() {
		return []record.Finding{{ID: findingid.GPUNVLink, Node: node, Subject: "all GPUs", Verdict: record.Fail,
			Got: fmt.Sprintf("every NVLink of %d GPUs is inactive", total), Want: "links up" + hardware.IfUnlisted(gpus[0].Name),
			Evidence: []record.Evidence{from.evidence("link state", "inactive on all")},
			Remedy:   hardware.GPUOf(gpus[0].Name).FabricRemedy() + UnlessTraining + "; faulty GPUs would not lose all links at once"}}
	}
	var out []record.Finding
	for _, g := range gpus {
		out = append(out, nvlinkFinding(g, from, node, truncated[g.Index], maxUp))
	}
	return out
}

// linkStates returns the number of a GPU's links that are up, and the names of those that are down.
func linkStates(g record.GPU) (n int, down []string) {
	for _, l := range g.NVLinks {
		if l.Up != nil && *l.Up {
			n++
		} else if l.Up != nil {
			down = append(down, fmt.Sprint(l.Link))
		}
	}
	return n, down
}

func formatLinkStates(up int, down []string) string {
	text := fmt.Sprintf("%d links up", up)
	if up == 0 && len(down) > 0 {
		text += ", all are inactive"
	} else if len(down) > 0 {
		text += ", inactive: " + joinNames(down)
	}
	return text
}

// nvlinkFinding judges the links of one GPU. maxUp is the most links that a GPU of its node has up.
func nvlinkFinding(g record.GPU, from Origin, node string, truncated bool, maxUp int) record.Finding {
	f := gpuFinding(findingid.GPUNVLink, node, g)
	n, down := linkStates(g)
	model := hardware.GPUOf(g.Name)
	wired, of, known := model.Links, model.ChipLinks, model.Links > 0
	f.Got = formatLinkStates(n, down)
	f.Evidence = []record.Evidence{{From: "product", Value: cmp.Or(g.Name, "not reported")}, from.evidence("link state", f.Got)}
	slow, gbps := slowLinks(g, model)
	unread := len(g.NVLinks) - n - len(down)
	switch {
	case inMIGMode(g) && n == 0:
		f.Verdict, f.Got = record.NA, "MIG is on, which disables NVLink"
	case len(g.NVLinks) == 0:
		f.Verdict, f.Got = record.NA, "no NVLink is reported"
		if known {
			f.Verdict, f.Want = record.Unknown, fmt.Sprintf("%d links (%s)", wired, g.Name)
		}
	case truncated || known && len(g.NVLinks) < wired && len(down) == 0:
		f.Verdict, f.Got = record.Unknown, fmt.Sprintf("the list is truncated after %d links", len(g.NVLinks))
		f.Remedy = "provide the complete output (nvidia-smi nvlink -s)"
	case n < wired && n+unread >= wired && slow == "":
		f.Verdict, f.Want = record.Unknown, fmt.Sprintf("%d links (%s)", wired, g.Name)
		f.Got += fmt.Sprintf("; the state of %d could not be read", unread)
	case unread == len(g.NVLinks):
		f.Verdict, f.Got = record.Unknown, fmt.Sprintf("the state of its %d links could not be read", unread)
	case n == 0 && model.IsCard():
		f.Verdict, f.Want = record.Warn, fmt.Sprintf("links (%s), if bridges are installed", g.Name)
		if wired > 0 {
			f.Want = fmt.Sprint(wired, " ", f.Want)
		}
		f.Remedy = "check that an NVLink bridge is installed and fully seated"
	case known && n < wired:
		f.Verdict, f.Want = record.Fail, fmt.Sprintf("%d links (%s)", wired, g.Name)
		f.Got += fmt.Sprintf(": %.0f %% of its NVLink capacity is lost", 100*float64(wired-n)/float64(wired))
		if slow != "" {
			f.Got += "; slow: " + slow
		}
		f.Remedy = "reset the GPU, then reboot the node" + UnlessTraining + "; if the links stay down, the GPU, " +
			"its baseboard or the remote switch (nvidia-smi nvlink -R) is faulty"
	case slow != "":
		f.Verdict, f.Want = record.Fail, formatNumber(gbps)+" GB/s each ("+g.Name+")"
		f.Remedy = "reset the GPU, then reboot the node; then check the baseboard"
		f.Got += "; slow: " + slow
	case known && of > wired && len(down) > 0:
		f.Want = fmt.Sprintf("%d links (%s); the other %d are inactive by design", wired, g.Name, of-wired)
	case known:
		f.Want = fmt.Sprintf("%d links (%s)", wired, g.Name)
	case len(down) > 0 && n < maxUp:
		f.Verdict, f.Want = record.Fail, fmt.Sprintf("%d links, like other GPUs of this node%s", maxUp, hardware.IfUnlisted(g.Name))
		f.Remedy = "reset the GPU, then reboot the node; then check the baseboard"
	case len(down) > 0 && model.IsCard(): // both ends of a bridge lose the same links
		f.Verdict, f.Want, f.Remedy = record.Warn, "none inactive", "check that all NVLink bridges are installed and fully seated"
	case len(down) > 0:
		f.Verdict = record.Unknown
		f.Got += "; the expected number for this model is unknown, and no other GPU has more" + hardware.IfUnlisted(g.Name)
	default:
		f.Want = "none inactive" + hardware.IfUnlisted(g.Name)
	}
	return f
}

// minNVLinkShare accepts both the signaling rate of a link and its effective rate, which is 0.9412 of that. It is busbw's own.
const minNVLinkShare = 0.93

// slowLinks lists the active links that run below the expected rate: the model's, or else that of the GPU's fastest link.
func slowLinks(g record.GPU, model hardware.GPU) (list string, want float64) {
	var best float64
	for _, l := range g.NVLinks {
		if l.GBps != nil {
			best = max(best, *l.GBps)
		}
	}
	want = best
	if model.Links > 0 {
		want = model.Family.NVLink().SignalingGBps
	}
	var slow []string
	for _, l := range g.NVLinks {
		if l.Up != nil && *l.Up && l.GBps != nil && *l.GBps < want*minNVLinkShare {
			slow = append(slow, fmt.Sprintf("link %d at %s GB/s", l.Link, formatNumber(*l.GBps)))
		}
	}
	return joinNames(slow), want
}

// IMEX judges whether processes have the channel that NVLink to other nodes needs (NCCL's src/mnnvl.cc). It applies to GPUs that are
// attached by NVLink-C2C and registered with a fabric, because those belong to a rack's NVLink domain. An idle Kubernetes node
// rightly has no channel, so that only warns.
func IMEX(gpus []record.GPU, channel bool, from Origin) []record.Finding {
	for _, g := range gpus {
		if g.C2C == nil || !*g.C2C || g.Fabric == nil || !g.Fabric.Ready() {
			continue
		}
		f := record.Finding{ID: findingid.GPUFabric, Subject: "IMEX channel", Verdict: record.Pass,
			Got:      "present; the IMEX domain was not tested",
			Evidence: []record.Evidence{from.evidence("", channel)}}
		if !channel {
			f.Verdict, f.Want = record.Warn, "channel0"
			f.Got = "missing: NCCL 2.25 or later aborts between trays, unless NCCL_MNNVL_ENABLE=0"
			f.Remedy = "start nvidia-imex and have the driver create the channel (NVreg_CreateImexChannel0=1, or nvidia-modprobe); " +
				"in containers use --device=/dev/nvidia-caps-imex-channels/channel0, or in Kubernetes the claim of a ComputeDomain"
		}
		return []record.Finding{f}
	}
	return nil
}

// XGMI judges the Infinity Fabric links between the AMD GPUs of a node. Each GPU should have as many as the best
// one.
func XGMI(gpus []record.GPU, from Origin) (out []record.Finding) {
	maxLinks := 0
	for _, g := range gpus {
		maxLinks = max(maxLinks, len(g.XGMI))
	}
	// If one GPU has lost several links, each of its healthy peers lacks one.
	oneLostSeveral := slices.ContainsFunc(gpus, func(g record.GPU) bool { return g.Vendor == record.AMD && len(g.XGMI) < maxLinks-1 })
	for _, g := range gpus {
		if g.Vendor != record.AMD || maxLinks == 0 {
			continue
		}
		f := gpuFinding(findingid.GPUXGMI, "", g)
		f.Got = fmt.Sprintf("reaches %d GPUs over Infinity Fabric", len(g.XGMI))
		f.Evidence = []record.Evidence{from.evidence("io_links", f.Got)}
		if lost := maxLinks - len(g.XGMI); lost > 1 || lost == 1 && !oneLostSeveral {
			f.Verdict, f.Want = record.Fail, fmt.Sprintf("%d, like another GPU of this node", maxLinks)
			f.Remedy = "reset the GPU, then power-cycle the node; if the links stay down, the GPU or its baseboard is faulty"
		}
		out = append(out, f)
	}
	return out
}

// Fabric judges the GPUs' registration with the NVSwitch fabric.
func Fabric(gpus []record.GPU, from Origin, node string) []record.Finding {
	var out []record.Finding
	for _, g := range gpus {
		if g.Fabric == nil {
			continue
		}
		f := gpuFinding(findingid.GPUFabric, node, g)
		f.Got = string(g.Fabric.State)
		f.Evidence = []record.Evidence{from.evidence("fabric state", strings.TrimSpace(fmt.Sprint(g.Fabric.State, " ", g.Fabric.Status)))}
		switch {
		case g.Fabric.State == record.FabricNone:
			f.Verdict, f.Got = record.NA, "no NVSwitch fabric"
		case g.Fabric.Ready():
			judgeFabricHealth(&f, g.Fabric.HealthMask, from)
		case record.IsRegistering(g):
			f.Verdict, f.Want, f.State, f.Remedy = record.Fail, "completed", record.Registering, record.RegisteringRemedy(g)
		case g.Fabric.State == record.FabricCompleted:
			f.Verdict, f.Want = record.Fail, "completed without an error"
			f.Got = "completed with an error: " + string(g.Fabric.Status)
			f.Remedy = "read the fabric manager's log and the kernel log (Xid, SXid), then reset the GPUs and NVSwitches"
		case g.Fabric.State == record.FabricNotStarted:
			f.Verdict, f.Want = record.Fail, "completed"
			f.Remedy = hardware.GPUOf(g.Name).FabricRemedy() + ", then reset the GPUs"
		default: // an error in place of the state, or a state of a later driver
			f.Verdict, f.Want = record.Unknown, "completed"
		}
		out = append(out, f)
	}
	return out
}

// MatrixNVLinks warns of GPUs that have fewer NVLinks in a saved matrix than their model. names has the product of each GPU.
//
// A matrix may show only some GPUs of a board, and so only some of their direct links. So it judges only the bridges of cards,
// and the links to NVSwitches, which appear in full for each peer.
func MatrixNVLinks(t record.Topology, names []string, from Origin, node string) (out []record.Finding) {
	if len(names) != len(t.GPUs) {
		return nil
	}
	for g, name := range names {
		total, widest := 0, 0
		for _, bond := range t.Bonds {
			if bond.A == g || bond.B == g {
				total, widest = total+bond.Links, max(widest, bond.Links)
			}
		}
		model := hardware.GPUOf(name)
		want := cmp.Or(model.Links, model.BridgeLinks)
		f := gpuFinding(findingid.GPUNVLink, node, t.GPUs[g])
		switch isSwitched := total > want; {
		case model.IsCard() && total > 0 && total < want:
			f.Got, f.Remedy = formatLinkStates(total, nil), "check that all NVLink bridges are installed and fully seated"
		case model.IsModule() && isSwitched && widest < want:
			f.Got = formatLinkStates(widest, nil)
			f.Remedy = "find the inactive links (nvidia-smi nvlink -s), and reset the GPU" + UnlessTraining
		default:
			continue
		}
		f.Verdict, f.Want = record.Warn, fmt.Sprintf("%d links (%s)", want, name)
		f.Evidence = []record.Evidence{from.evidence("", fmt.Sprintf("GPU%d: %s", g, strings.Join(t.Paths[g][:len(t.GPUs)], " ")))}
		out = append(out, f)
	}
	return out
}

// NVLinkPeers judges whether each GPU reaches other GPUs over NVLink. isolated lists those that should but do not. Other
// GPUs without NVLink get no finding.
func NVLinkPeers(t record.Topology, isolated []int, from Origin, node string) (out []record.Finding) {
	for g, gpu := range t.GPUs {
		f := gpuFinding(findingid.GPUNVLink, node, gpu)
		n := sliceutil.Count(t.Paths[g][:len(t.GPUs)], func(w string) bool { return strings.HasPrefix(w, "NV") })
		f.Got = fmt.Sprintf("reaches %d other GPUs over NVLink", n)
		f.Evidence = []record.Evidence{from.evidence("", fmt.Sprintf("GPU%d: %s", g, strings.Join(t.Paths[g][:len(t.GPUs)], " ")))}
		switch {
		case slices.Contains(isolated, g):
			f.Verdict, f.Got, f.Want = record.Fail, "reaches no other GPU over NVLink", "NVLink, like the other GPUs of this node"
			f.Remedy = "check its links and its fabric registration (nvidia-smi nvlink -s; " +
				"nvidia-smi -q, Fabric); reset the GPU, then reboot the node; if the links stay down, the GPU or its baseboard is faulty"
		case n == 0:
			continue
		}
		out = append(out, f)
	}
	return out
}
