package measure

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/base/atomicfile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// autoProfileName is the file in which an acceptance saves the profile that it has built.
const autoProfileName = "auto-profile.yaml"

const autoProfileHeader = "# Built by busbw accept from the hardware of its nodes\n"

// inspectWithProfile inspects the members. The profile auto needs two inspections, because the first finds the rate of the ports
// for the checks. It is built from the second: just after a boot, links may come up between the two.
func (a *acceptRun) inspectWithProfile(ctx context.Context, members []cluster.Member) (answers inspection, err error) {
	auto := a.opts.Profile
	if answers, err = a.inspectUntilSteady(ctx, members, a.statedGbps()); err != nil {
		return answers, err
	}
	if a.defaultsToAuto(answers) {
		auto = profile.NewAuto()
	}
	if !auto.IsAuto() {
		return answers, nil
	}
	a.buildProfile(auto, answers)
	if answers, err = a.inspectUntilSteady(ctx, members, a.portGbps()); err != nil {
		return answers, err
	}
	a.buildProfile(auto, answers)
	return answers, a.saveAutoProfile()
}

// statedGbps is portGbps before the first inspection.
func (a *acceptRun) statedGbps() float64 {
	if a.opts.Profile.IsAuto() {
		return 0
	}
	return a.portGbps()
}

func (a *acceptRun) buildProfile(auto *profile.Profile, answers inspection) {
	a.opts.Profile = auto.For(profile.FoundInChecks(answered(answers.topologies, answers.errs), answers.checks.Nodes))
	a.input.Profile = a.opts.Profile
}

// defaultsToAuto reports whether the user has stated no reference, and the profile auto has limits for these nodes. The few nodes
// of --only may not be like the cluster, and local workers are no nodes.
func (a *acceptRun) defaultsToAuto(answers inspection) bool {
	if a.opts.Profile != nil || a.input.HasMinimum || len(a.opts.Only) > 0 || a.opts.Invocation.IsLocal {
		return false
	}
	return profile.Fitting(profile.FoundInChecks(answered(answers.topologies, answers.errs), answers.checks.Nodes)) != ""
}

// announceReference says before the tests what keeps healthy nodes from passing, if their pairs will have no limit.
func (a *acceptRun) announceReference() {
	links := []string{record.LinkTCP}
	if slices.ContainsFunc(a.input.Topologies, hasPorts) && !ncclenv.From(a.req.Settings).IB.Disable {
		links = []string{record.LinkVerbs, record.LinkNCCL}
	}
	hasLimit := func(link string) bool {
		inGPU, inHost := a.pairLimits(link, "cuda"), a.pairLimits(link, record.MemoryHost)
		return max(inGPU.GBps, inGPU.BothGBps, inHost.GBps, inHost.BothGBps) > 0
	}
	switch line := a.interfaceGBps(); {
	case len(a.members) < 2, slices.ContainsFunc(links, hasLimit):
	case line > 0:
		fmt.Fprintf(a.Errs, "busbw: note: a node passes only if it reaches %g %% of its interface's %g Gb/s; for another limit, %s\n",
			100*pairs.FullShare, 8*line, accept.MinimumRemedy)
	default:
		fmt.Fprintf(a.Errs, "busbw: note: no limit says how fast the pairs should be, so nodes can fail, but none can pass; %s\n",
			accept.MinimumRemedy)
	}
}

func hasPorts(t record.Topology) bool { return slices.ContainsFunc(t.NICs, record.NIC.Works) }

// saveAutoProfile saves the profile that was built. The re-test uses that file, because a few repaired nodes may not be like most.
func (a *acceptRun) saveAutoProfile() error {
	p := a.opts.Profile
	text, err := p.YAML()
	if err != nil {
		return err
	}
	path := filepath.Join(a.opts.Out, autoProfileName)
	kind := atomicfile.KindByHead("a profile of busbw accept", "^"+autoProfileHeader) // with other partners, it is built again
	if err := atomicfile.Replace(path, kind, atomicfile.Text(autoProfileHeader+string(text))); err != nil {
		return err
	}
	a.input.Invocation = a.input.WithProfileFile(path)
	fmt.Fprintf(a.Errs, "profile %s: %s; saved as %s\n", p.Name, p.Origin(), path)
	return nil
}

// fitProfile sets the limits for the hardware that the checks have found. Without a profile, it names one.
func (a *acceptRun) fitProfile(checked []record.NodeFacts) {
	found := profile.FoundInChecks(a.input.Topologies, checked)
	a.opts.Profile, a.file.hardware = a.opts.Profile.For(found), found
	if a.input.Profile = a.opts.Profile; a.opts.Profile != nil {
		return
	}
	withPorts := sliceutil.Count(a.input.Topologies, hasPorts)
	areMixed := withPorts > 0 && 2*withPorts <= len(a.input.Topologies) // a profile would fail all those without RDMA
	if name := profile.Fitting(found); name != "" && !areMixed {
		fmt.Fprintf(a.Errs, "busbw: note: no profile is given; --profile %s has limits for the hardware of these nodes\n", name)
	}
}
