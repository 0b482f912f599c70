package main

import (
	"cmp"
	"io"
	"slices"

	"busbw/coordinator/profile"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/worker/check"
	"busbw/worker/node"
)

// loadProfile reads --profile. The rate of its ports is the default of --rate.
func (f *checkFlags) loadProfile(errs io.Writer) (err error) {
	if f.loadedProfile, err = f.profile.load(errs); f.loadedProfile == nil {
		return err
	}
	if nics := f.loadedProfile.NICs; nics != nil {
		f.rate = cmp.Or(f.rate, nics.Gbps)
	}
	return nil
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

// withHardware adds to the findings of a node how its GPUs, NVLinks and ports compare with the profile.
func (f *checkFlags) withHardware(found []record.Finding, n *node.Node, o check.Options) []record.Finding {
	if f.loadedProfile == nil {
		return found
	}
	f.topologies = []record.Topology{n.TopologyWith(o.Settings)}
	f.loadedProfile = f.loadedProfile.For(profile.FoundInTopologies(f.topologies))
	f.loadedProfile.Enforce(found)
	found = f.loadedProfile.Uncabled(f.topologies).Excuse(found)
	return slices.Concat(found, f.loadedProfile.CheckHardware(f.topologies[0]), f.loadedProfile.HardwareWarnings())
}
