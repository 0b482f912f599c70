package measure

import (
	"context"
	"fmt"
	"path/filepath"

	"busbw/coordinator/cluster"
	"busbw/coordinator/profile"
	"busbw/reports/atomicfile"
)

// autoProfileName is the file in which an acceptance saves the profile that it has built.
const autoProfileName = "auto-profile.yaml"

// inspectWithProfile inspects the members. The profile auto needs two inspections, because the first finds the rate of the ports
// for the checks. It is built from the second: just after a boot, links may come up between the two.
func (a *acceptRun) inspectWithProfile(ctx context.Context, members []cluster.Member) (answers inspection, err error) {
	auto := a.opts.Profile
	if !auto.IsAuto() {
		return a.inspectUntilSteady(ctx, members, a.portGbps())
	}
	gbps := 0.0
	for range 2 {
		if answers, err = a.inspectUntilSteady(ctx, members, gbps); err != nil {
			return answers, err
		}
		a.opts.Profile = auto.For(profile.FoundInTopologies(answered(answers.topologies, answers.errs)))
		a.input.Profile, gbps = a.opts.Profile, a.portGbps()
	}
	return answers, a.saveAutoProfile()
}

// saveAutoProfile saves the profile that was built. The re-test uses that file, because a few repaired nodes may not be like most.
func (a *acceptRun) saveAutoProfile() error {
	p := a.opts.Profile
	text, err := p.YAML()
	if err != nil {
		return err
	}
	path := filepath.Join(a.opts.Out, autoProfileName)
	if err := atomicfile.Replace(path, atomicfile.Text(string(text))); err != nil {
		return err
	}
	a.input.Invocation = a.input.WithProfileFile(path)
	fmt.Fprintf(a.Errs, "profile %s: %s; saved as %s\n", p.Name, p.Origin(), path)
	return nil
}

// fitProfile sets the limits for the hardware that the checks have found. Without a profile, it names one.
func (a *acceptRun) fitProfile() {
	found := profile.FoundInTopologies(a.input.Topologies)
	a.opts.Profile, a.file.hardware = a.opts.Profile.For(found), found
	if a.input.Profile = a.opts.Profile; a.opts.Profile != nil {
		return
	}
	if name := profile.Fitting(found); name != "" {
		fmt.Fprintf(a.Errs, "busbw: note: no profile is given; --profile %s has limits for the hardware of these nodes\n", name)
	}
}
