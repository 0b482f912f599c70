package accept

import (
	"fmt"
	"slices"
	"testing"

	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

func overLink(link record.ReferenceLink, gbps float64, r record.Result) record.Result {
	r.Reference = &record.Reference{Link: link, GBps: gbps}
	return r
}

func copyOver(op string, link record.ReferenceLink, linkGBps, gbps float64) record.Result {
	r := overLink(link, linkGBps, hostToDeviceResult("a", 0, gbps))
	r.Op = op
	return r
}

// The results are those that the table of margins cites.
func TestPublishedCopiesPass(t *testing.T) {
	for _, r := range []record.Result{
		copyOver(record.HostToDevice, record.OverPCIe, 31.5, 23.9), copyOver(record.HostToDevice, record.OverPCIe, 15.75, 9),
		copyOver(record.DeviceToHost, record.OverC2C, 450, 294), copyOver(record.DeviceToHost, record.OverC2C, 225, 193),
		copyOver(record.GPUMemoryCopy, record.OverMemoryBus, 3352, 2475), copyOver(record.GPUMemoryCopy, record.OverMemoryBus, 4814, 2231),
		copyOver(record.GPUToGPU, record.OverNVLink, 450, 371), copyOver(record.GPUToGPU, record.OverPCIe, 31.5, 21.8),
	} {
		found := Devices(nil, []record.Result{r})
		expectThat(t, fmt.Sprint(r.Op, *r.Reference), "pass true", found[0].Verdict, hasStatedRate(found[0]))
	}
}

func TestCopiesMustReachAShareOfTheirLink(t *testing.T) {
	verdict := func(p *profile.Profile, r record.Result) record.Verdict {
		return Devices(p, []record.Result{r})[0].Verdict
	}
	for _, c := range []struct {
		op    string
		link  record.ReferenceLink
		limit float64 // of 200 GB/s
	}{
		{record.HostToDevice, record.OverPCIe, 100}, {record.DeviceToHost, record.OverC2C, 100},
		{record.GPUMemoryCopy, record.OverMemoryBus, 90}, {record.GPUToGPU, record.OverNVLink, 100}, {record.GPUToGPU, record.OverPCIe, 50},
	} {
		slow := copyOver(c.op, c.link, 200, c.limit-0.1)
		inGuest := variantOf(slow, func(r *record.Result) { r.Reference = &record.Reference{Link: c.link, GBps: 200, InGuest: true} })
		small := variantOf(slow, func(r *record.Result) { r.Bytes = minSteadyBytes - 1 })
		unknown := variantOf(slow, func(r *record.Result) { r.Reference, r.Bytes = &record.Reference{Why: "MIG"}, minSteadyBytes })
		expectThat(t, fmt.Sprint(c), "pass fail warn pass unknown", verdict(nil, copyOver(c.op, c.link, 200, c.limit+0.1)),
			verdict(nil, slow), verdict(nil, inGuest), verdict(nil, small), verdict(nil, unknown))
	}
	lenient := &profile.Profile{Limits: []profile.Limit{{Test: "host to device", AtLeast: 5, Unit: "GB/s", Source: "a test"}}}
	expectThat(t, "a profile wins", "pass", verdict(lenient, copyOver(record.HostToDevice, record.OverPCIe, 63, 10)))
}

// allReduceOn returns an all_reduce of 1 GiB on blocks of so many nodes, with four ranks each.
func allReduceOn(engine string, hosts []string, nodes int, gbps ...float64) record.Result {
	r := record.Result{Op: "all_reduce", Algorithm: "ring", Engine: engine, Scope: record.BlockScope, Memory: "cuda", Link: record.LinkVerbs,
		Ranks: 4 * nodes, Nodes: len(hosts), Groups: len(gbps), Bytes: 1 << 30, Hosts: hosts}
	if engine == record.NCCLEngine {
		r.Link, r.Effective = record.LinkNCCL, map[string]string{record.NCCLTransports: "NET/IB/0/GDRDMA"}
	}
	if nodes == 1 {
		r.Scope = record.IntraScope
	}
	for g, v := range gbps {
		seconds := 2 * float64(r.Ranks-1) / float64(r.Ranks) * float64(r.Bytes) / v / 1e9
		r.RankP50, r.Blocks = append(r.RankP50, slices.Repeat([]float64{seconds}, r.Ranks)...), append(r.Blocks, nil)
		for n := range nodes {
			r.Blocks[g] = append(r.Blocks[g], g*nodes+n)
		}
	}
	return r
}

// missedBy returns who has a finding that misses its limit; "*" is the cluster.
func missedBy(in Input) (who []string) {
	for _, f := range in.peerFindings() {
		if isMiss(&f) {
			who = append(who, fmt.Sprint(max(f.Node, "*"), ":", f.Verdict))
		}
	}
	return who
}

func TestAllReduceInANodeMustReachAShareOfItsLinks(t *testing.T) {
	on := func(engine, link string, gbps float64) record.Result {
		r := allReduceOn(engine, []string{"a"}, 1, gbps)
		r.Limit = &record.Limit{Name: link, GBps: 400}
		return r
	}
	missed := func(results ...record.Result) []string { return missedBy(Input{Results: results}) }
	const nccl, native = record.NCCLEngine, record.NativeEngine
	expectThat(t, "NVLink", "[] [a:warn]", missed(on(nccl, record.NVLinkLimit, 161)), missed(on(nccl, record.NVLinkLimit, 159)))
	expectThat(t, "PCIe", "[] [a:warn]", missed(on(nccl, record.PCIeLimit, 33.1)), missed(on(nccl, record.PCIeLimit, 32.9)))
	slowNative := on(native, record.NVLinkLimit, 100)
	expectThat(t, "the native engine", "[a:warn] []", missed(slowNative), missed(slowNative, on(nccl, record.NVLinkLimit, 300)))
}

func TestNCCLMustReachHalfOfTheNativeEngine(t *testing.T) {
	hosts := []string{"a", "b", "c", "d"}
	input := func(first, second, all float64) Input {
		return Input{Results: []record.Result{
			allReduceOn(record.NativeEngine, hosts, 2, 180, 180), allReduceOn(record.NativeEngine, hosts, 4, 160),
			allReduceOn(record.NCCLEngine, hosts, 2, first, second), allReduceOn(record.NCCLEngine, hosts, 4, all),
		}}
	}
	expectThat(t, "just enough", "[]", missedBy(input(91, 91, 81)))
	expectThat(t, "all are slow", "[a:warn b:warn c:warn d:warn *:warn]", missedBy(input(89, 89, 79)))
	expectThat(t, "one block is slow", "[c:warn d:warn *:warn]", missedBy(input(180, 20, 20)))
	expectThat(t, "other traffic met one block", "[]", missedBy(input(180, 20, 160)))
	overSockets, limited := input(9, 9, 9), input(9, 9, 9)
	for i := range overSockets.Results[2:] {
		overSockets.Results[2+i].Effective[record.NCCLTransports] = "NET/Socket/0"
	}
	limited.Profile = &profile.Profile{Limits: []profile.Limit{{Test: "all_reduce", Scope: record.GlobalScope}}}
	expectThat(t, "other links, or a limit", "[] []", missedBy(overSockets), missedBy(limited))
}

func TestWhichLinksCountAsFast(t *testing.T) {
	hosts := []string{"a", "b"}
	within := func(limit string) *record.Result {
		r := allReduceOn(record.NCCLEngine, hosts, 1, 100, 100)
		r.Limit = &record.Limit{Name: limit, GBps: 450}
		return &r
	}
	between := func(transports string) *record.Result {
		r := allReduceOn(record.NCCLEngine, hosts, 2, 100)
		r.Effective = map[string]string{record.NCCLTransports: transports}
		return &r
	}
	expectThat(t, "NVLink and PCIe", "true false", usesFastLinks(within(record.NVLinkLimit)), usesFastLinks(within(record.PCIeLimit)))
	expectThat(t, "RDMA, sockets, and a path that no log shows", "true false false",
		usesFastLinks(between("NET/IB/0/GDRDMA")), usesFastLinks(between("NET/Socket/0")), usesFastLinks(between("")))
}

func TestAProfileReplacesTheReferenceOfANode(t *testing.T) {
	r := allReduceOn(record.NCCLEngine, []string{"a"}, 1, 100)
	r.Limit = &record.Limit{Name: record.NVLinkLimit, GBps: 450}
	applies := func(scope string) bool {
		in := Input{Profile: &profile.Profile{Limits: []profile.Limit{{Test: "all_reduce", Scope: scope, AtLeast: 5}}}}
		_, exists := in.nodeReference(&r)
		return exists
	}
	expectThat(t, "a limit within a node, and one between nodes", "false true", applies(record.IntraScope), applies(record.GlobalScope))
}

func TestALinkWithoutARateIsNoReference(t *testing.T) {
	_, exists := newReference(hostCopy, record.OverPCIe, 0)
	expectThat(t, "a limit of 0 would pass any copy", "false", exists)
}

// PCIe Gen3 x4 carries 3.94 GB/s.
func TestWhichSlotIsInDoubt(t *testing.T) {
	inDoubt := func(p *profile.Profile, cardShare, gbps float64) bool {
		r := hostToDeviceResult("a", 0, gbps)
		gpu, _ := devicesOf(&r)
		f := record.Finding{ID: findingid.PCIeLink, Node: "a", Device: gpu, Slot: &record.Slot{GTs: 8, Lanes: 4, CardShare: cardShare}}
		return (&Input{Profile: p, Results: []record.Result{r}}).isSlowSlot(f)
	}
	lenient := &profile.Profile{Limits: []profile.Limit{{Test: "host to device", AtLeast: 3, Unit: "GB/s", Source: "a test"}}}
	expectThat(t, "a quarter of the card's rate, and half", "true false", inDoubt(nil, 0.25, 3.3), inDoubt(nil, 0.5, 3.3))
	expectThat(t, "a copy is faster than the slot", "false", inDoubt(nil, 0.25, 4.1))
	expectThat(t, "a profile limits the copies", "false", inDoubt(lenient, 0.25, 3.3))
}
