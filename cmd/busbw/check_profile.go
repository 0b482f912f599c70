package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"busbw/coordinator/profile"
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
	if len(f.from) > 0 {
		fmt.Fprintln(errs, "busbw: note: saved output may show a part of a node, so --profile sets only the rate of the ports")
	}
	return nil
}

// withHardware adds to the findings of a node how its GPUs, NVLinks and ports compare with the profile.
func (f *checkFlags) withHardware(found []record.Finding, n *node.Node, o check.Options) []record.Finding {
	if f.loadedProfile == nil {
		return found
	}
	f.topologies = []record.Topology{n.TopologyWith(o.Settings)}
	f.loadedProfile = f.loadedProfile.For(profile.FoundInTopologies(f.topologies))
	found = f.loadedProfile.Uncabled(f.topologies).Excuse(found)
	return slices.Concat(found, f.loadedProfile.CheckHardware(f.topologies[0]), f.loadedProfile.HardwareWarnings())
}
