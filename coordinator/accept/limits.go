package accept

import (
	"cmp"
	"fmt"

	"busbw/collectives/schedule"
	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// forProfile returns the part of the input that the profile judges.
func (in *Input) forProfile() *profile.Acceptance {
	if in.Profile == nil {
		return &profile.Acceptance{}
	}
	kind := pairs.KindOf(in.Results) // without the index, which a caller that only judges blocks does not need
	return &profile.Acceptance{Profile: in.Profile, Nodes: in.Nodes, Results: in.Results, Topologies: in.Topologies,
		HasPairs: in.Table != nil, PairLink: linkOf(kind), PairMemory: memoryOf(kind), Slowdown: in.fabric().slowdown}
}

// Block is a set of nodes that an acceptance judged against a limit on an operation.
type Block struct {
	Hosts    []string
	Op       schedule.Op
	Limit    *profile.Limit
	GBps     float64 // busbw; the best of repeated measurements
	Want     string  // the limit for this block, with its source
	BareWant string  // without its source
	Failed   bool
	Alike    bool            // all blocks of its size miss the limit, and it is not slower than the others
	Measured record.Measured // without a Test
	onNCCL   bool
	channels ncclpath.Path
}

// JudgeBlocks judges each set of several nodes that was measured against each limit that applies to it.
func JudgeBlocks(in Input) (out []Block) {
	for _, outcomes := range in.forProfile().Outcomes(func(l *profile.Limit) bool { return l.Scope == record.GlobalScope }) {
		var blocks []Block
		for _, o := range outcomes {
			f := o.Finding
			f.Measured.Test, f.Measured.Op = "", ""
			blocks = append(blocks, Block{Hosts: o.Hosts, Op: o.Op, Limit: o.Limit, GBps: o.GBps, Want: f.Want, BareWant: f.BareWant,
				Failed: f.Verdict == record.Fail, Measured: f.Measured, onNCCL: o.OnNCCL, channels: o.Channels})
		}
		markAlike(blocks)
		out = append(out, blocks...)
	}
	return out
}

// UnusedProfileNotes returns a note if the profile has no limit for the pair tests as they ran.
func (in *Input) UnusedProfileNotes() []string {
	bytes := record.PairMessageBytes(in.Results)
	if l := in.Profile.PairLimits(in.link(), in.memory(), bytes); in.Profile == nil || l.GBps > 0 || l.BothGBps > 0 {
		return nil
	}
	return []string{fmt.Sprintf("profile %s has no limit for pairs over %s in %s memory, with %s",
		in.Profile.Name, in.link(), in.memory(), profile.Size(bytes))}
}

// link returns the link that the pair tests used.
func (in *Input) link() string { return linkOf(in.index().pairKind) }

func linkOf(k pairs.TestKind) string { return cmp.Or(k.Link, "an unknown link") }

func (in *Input) memory() string { return memoryOf(in.index().pairKind) }

func memoryOf(k pairs.TestKind) string { return cmp.Or(k.Memory, record.MemoryHost) }
