package accept

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// A NetworkTest is the all_gather with which NCCL crosses the network between the trays of a rack, instead of NVLink.
// It has never run on a real rack, so only a tray that stands out from its peers fails by its speed.
type NetworkTest struct {
	Results []record.Result // of one size, on blocks of two trays and on racks; only those that used the network
	Wrong   []record.Result // with wrong data
	Trays   []string        // that took part
	Error   string          // why it did not finish
	Remedy  string          // for Error, if its cause is known
	Skipped string          // why it had too few trays, which other findings explain
}

// remedy returns what to do about the Error.
func (t *NetworkTest) remedy() string {
	return cmp.Or(t.Remedy,
		"no tray is blamed; to reproduce it, use busbw run --engine nccl --op all_gather with "+conclusion.MNNVLVariable+"=0")
}

const networkSubject = "NCCL over the network"

// slowTrayMargin is the share by which a tray must be slower than its peers to fail. It is our choice: a tray that has lost
// one of its four ports loses 25 %.
const slowTrayMargin = 0.20

// networkBlocks returns the best measurement of each block.
func (in *Input) networkBlocks() (best []profile.Outcome) {
	if len(in.Network.Results) == 0 {
		return nil
	}
	key := func(o profile.Outcome) collectiveKey { return newCollectiveKey("", o.Hosts) }
	for _, repeats := range sliceutil.GroupBy(in.forProfile().NetworkOutcomes(in.Network.Results), key) {
		fastest := repeats[0]
		for _, o := range repeats {
			if o.GBps > fastest.GBps {
				fastest = o
			}
		}
		fastest.Finding.Measured.AddCondition("network")
		fastest.Finding.Measured.Test += ", without NVLink between nodes"
		best = append(best, fastest)
	}
	return best
}

// bestOfTrays returns the GB/s of each tray in its best block.
func bestOfTrays(blocks []profile.Outcome) map[string]float64 {
	best := map[string]float64{}
	for _, b := range blocks {
		for _, tray := range b.Hosts {
			best[tray] = max(best[tray], b.GBps)
		}
	}
	return best
}

// NetworkPeers are the blocks of one size in a NetworkTest.
type NetworkPeers struct {
	blocks  []profile.Outcome
	best    map[string]float64 // see bestOfTrays
	typical float64            // GB/s of a healthy block
}

func newNetworkPeers(blocks []profile.Outcome) NetworkPeers {
	p := NetworkPeers{blocks: blocks, best: bestOfTrays(blocks)}
	if rates := slices.Sorted(maps.Values(p.best)); len(rates) > 0 {
		p.typical = rates[len(rates)*3/4] // not the median: one slow tray of five slows two partners
	}
	return p
}

// TwoTrayBlocks compares the blocks of two trays that the test of the network has measured so far.
func TwoTrayBlocks(in Input) NetworkPeers {
	return newNetworkPeers(sliceutil.Filter(in.networkBlocks(), func(b profile.Outcome) bool { return len(b.Hosts) == 2 }))
}

func (p NetworkPeers) limit() float64 { return (1 - slowTrayMargin) * p.typical }

// IsFast reports whether a tray has kept up with its peers in any block.
func (p NetworkPeers) IsFast(tray string) bool { return p.best[tray] > 0 && p.best[tray] >= p.limit() }

// Fails reports whether a tray was slow with several partners, of which one was fast without it.
func (p NetworkPeers) Fails(tray string) bool {
	if p.IsFast(tray) {
		return false
	}
	partners := p.partnersOf(tray)
	return len(partners) > 1 && slices.ContainsFunc(partners, p.IsFast)
}

// partnersOf returns the trays with which a tray has formed a block of two.
func (p NetworkPeers) partnersOf(tray string) (partners []string) {
	for _, b := range p.blocks {
		if i := slices.Index(b.Hosts, tray); i >= 0 && len(b.Hosts) == 2 {
			partners = append(partners, b.Hosts[1-i])
		}
	}
	return partners
}

// judge returns the finding of a block: against its peers if it is slower than they are, and otherwise against its limit.
func (p NetworkPeers) judge(b *profile.Outcome) record.Finding {
	f := b.Finding
	subject := fmt.Sprintf("%s, %s", networkSubject, b.Op)
	f.Subject = subject + " on " + textfmt.Hostlist(b.Hosts)
	if b.GBps >= p.limit() {
		if f.Verdict == record.Fail {
			f.Verdict, f.Remedy = record.Warn, belowShareRemedy
		}
		return f
	}
	f.ID, f.Verdict, f.Got = findingid.BlockSpeed, record.Warn, textfmt.SpeedAgainst(b.GBps, p.limit())
	f.BareWant = "at least " + textfmt.Speed(p.limit())
	f.Want = fmt.Sprintf("%s (%g %% below the %s of other blocks)", f.BareWant, 100*slowTrayMargin, textfmt.Speed(p.typical))
	f.Measured.Limit, f.Measured.Relative = p.limit(), true
	f.Remedy = "check what these trays share, such as a leaf switch, and compare their NCCL settings with those of the others"
	if i := slices.IndexFunc(b.Hosts, p.Fails); i >= 0 {
		f.Verdict, f.Nodes = record.Fail, b.Hosts[i:i+1]
	}
	return f
}

const belowShareRemedy = "compare NCCL's variables for the network with the vendor's; to repeat the test, use busbw run --engine nccl " +
	"--op all_gather with " + conclusion.MNNVLVariable + "=0"

// networkSizes returns the blocks of each size, the largest first.
func (in *Input) networkSizes() []NetworkPeers {
	blocks := in.networkBlocks()
	slices.SortStableFunc(blocks, func(a, b profile.Outcome) int { return len(b.Hosts) - len(a.Hosts) })
	return sliceutil.Map(sliceutil.GroupBy(blocks, func(b profile.Outcome) int { return len(b.Hosts) }), newNetworkPeers)
}

// withNetworkResults adds a finding for each block to those of the table of results. They follow the same test over NVLink,
// which is added too if it was measured without a limit.
func (in *Input) withNetworkResults(rows []record.Finding) []record.Finding {
	for _, peers := range in.networkSizes() {
		var own []record.Finding
		for i := range peers.blocks {
			own = append(own, peers.judge(&peers.blocks[i]))
		}
		isLike := func(f record.Finding) bool {
			return f.Measured.Op == own[0].Measured.Op && f.Measured.Ranks == own[0].Measured.Ranks
		}
		if i := slices.IndexFunc(rows, isLike); i >= 0 {
			rows = slices.Insert(rows, i+1, own...)
		} else {
			rows = slices.Concat(rows, sliceutil.Filter(in.unjudgedOverNVLink(), isLike), own)
		}
	}
	return rows
}

// unjudgedOverNVLink returns the collectives of all nodes that ran only on NVLink, as findings without a limit.
func (in *Input) unjudgedOverNVLink() (out []record.Finding) {
	results := sliceutil.Filter(in.Results, func(r record.Result) bool {
		return r.Scope == record.GlobalScope && ncclpath.Of(r.Effective).OnlyNVLink()
	})
	for _, o := range new(profile.Acceptance).NetworkOutcomes(results) {
		o.Finding.Measured.AddCondition("NVLink")
		out = append(out, o.Finding)
	}
	return out
}

// networkFindings returns the findings of the test of the network.
func (in *Input) networkFindings() (out []record.Finding) {
	for i := range in.Network.Wrong {
		out = append(out, wrongDataFindings(&in.Network.Wrong[i], networkSubject)...)
	}
	for _, peers := range in.networkSizes() {
		out = slices.Concat(out, peers.trayFindings(), peers.blockFindings())
	}
	return out
}

// trayFindings returns a failure for each tray that fails, with the rate of its best block.
func (p NetworkPeers) trayFindings() (out []record.Finding) {
	for _, tray := range slices.Sorted(maps.Keys(p.best)) {
		if !p.Fails(tray) {
			continue
		}
		isBest := func(b profile.Outcome) bool { return b.GBps == p.best[tray] && slices.Contains(b.Hosts, tray) }
		b := &p.blocks[slices.IndexFunc(p.blocks, isBest)]
		f := p.judge(b)
		f.Node, f.Nodes, f.Subject = tray, nil, fmt.Sprintf("%s, %s on two trays", networkSubject, b.Op)
		f.Got += " at best, with " + textfmt.Some(p.partnersOf(tray))
		f.Remedy = "compare its NCCL settings and its use of GPUDirect RDMA with those of a healthy tray"
		f.Measured.Test, f.Measured.Op = "", "" // other trays have no such column, and nccl-tests would use NVLink
		out = append(out, f)
	}
	return out
}

// blockFindings returns the findings of the blocks without a tray that fails: one for each that is slower than its peers,
// and one for the worst of the others.
func (p NetworkPeers) blockFindings() (out []record.Finding) {
	var alike []record.Finding
	for i := range p.blocks {
		switch f := p.judge(&p.blocks[i]); {
		case f.Verdict == record.Fail:
		case f.ID == findingid.BlockSpeed:
			out = append(out, f)
		default:
			alike = append(alike, f)
		}
	}
	if len(alike) == 0 {
		return out
	}
	worst := slices.MinFunc(alike, func(a, b record.Finding) int {
		return cmp.Or(compareVerdicts(a.Verdict, b.Verdict), cmp.Compare(a.Measured.Value, b.Measured.Value))
	})
	if same := sliceutil.Count(alike, func(f record.Finding) bool { return f.Verdict == worst.Verdict }); same > 1 {
		worst.Got += fmt.Sprintf(", the slowest of %d such blocks", same)
	}
	worst.Nodes = nil // it stands for all, and casts doubt on none
	return append(out, worst)
}

// whyNetworkIsUnexamined returns why NCCL was not measured over the network of nodes that share an NVLink domain, or "".
func (in *Input) whyNetworkIsUnexamined() string {
	switch t := &in.Network; {
	case len(profile.Racks(in.Nodes, profile.Domains(in.Topologies))) == 0:
		return ""
	case t.Error != "" || len(t.Results) > 0:
		return t.Error
	}
	return cmp.Or(in.Network.Skipped, "its test did not run") + "; inside a rack, the other tests on NCCL use NVLink"
}
