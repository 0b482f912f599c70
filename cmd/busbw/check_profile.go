package main

import (
	"cmp"
	"context"
	"io"
	"slices"

	"busbw/coordinator/fleet"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/check"
	"busbw/worker/node"
)

// loadProfile reads --profile.
func (f *checkFlags) loadProfile(errs io.Writer) error {
	p, err := f.profile.load(errs)
	f.setProfile(p)
	return err
}

// setProfile makes the rate of the profile's ports the default of --rate. p may be nil.
func (f *checkFlags) setProfile(p *profile.Profile) {
	f.loadedProfile = p
	if p != nil && p.NICs != nil {
		f.rate = cmp.Or(f.rate, p.NICs.Gbps)
	}
}

// unjudgedInCaptures returns what a profile or --network asks for, and saved output cannot show.
func (f *checkFlags) unjudgedInCaptures(found []record.Finding) string {
	if len(f.from) == 0 || f.loadedProfile == nil {
		return ""
	}
	what := "the number and type of devices that" + f.profile.words() + " asks for, since saved output may show only a part of a node"
	hasRates := slices.ContainsFunc(found, func(x record.Finding) bool { return x.ID == findingid.RDMAPortRate })
	if f.rate > 0 && !hasRates {
		what += "; the rate of the ports, since the output shows none"
	}
	return what
}

// checkNode checks a single node.
func (f *checkFlags) checkNode(ctx context.Context, n *node.Node, o check.Options) []record.Finding {
	found := check.Run(ctx, n, o)
	if f.loadedProfile != nil {
		f.topologies = []record.Topology{n.TopologyWith(o.Settings)}
	}
	return f.judge(record.Checks{Findings: found})
}

// judge fits the profile to the topologies, if there are any, and returns the final findings.
func (f *checkFlags) judge(checks record.Checks) []record.Finding {
	if len(f.topologies) > 0 {
		f.loadedProfile = f.loadedProfile.For(profile.FoundInChecks(f.topologies, checks.Nodes))
	}
	return fleet.Judge(fleet.Input{Checks: checks, Profile: f.loadedProfile, Topologies: f.topologies})
}
