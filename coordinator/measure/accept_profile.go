package measure

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	"busbw/coordinator/profile"
	"busbw/reports/atomicfile"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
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
	if a.needsAuto(answered(answers.topologies, answers.errs)) {
		fmt.Fprintf(a.Errs, "busbw: note: fewer than %d nodes cannot be compared with each other, so the profile is %s\n",
			accept.ComparedNodes, profile.Auto)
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

// needsAuto reports whether no node could pass without a profile, and the profile auto has a limit for their ports.
func (a *acceptRun) needsAuto(nodes []record.Topology) bool {
	areTooFew := len(a.members) > 1 && len(a.members) < accept.ComparedNodes
	allHavePorts := len(nodes) > 0 && sliceutil.All(nodes, hasPorts)
	return a.opts.AutoIfFew && a.opts.Profile == nil && areTooFew && allHavePorts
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
