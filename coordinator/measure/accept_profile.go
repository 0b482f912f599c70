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

// buildAutoProfile replaces the profile auto by that of the members' hardware, and saves it. The re-test uses that file,
// because a few repaired nodes may not be like most. It precedes the checks, which need the rate of the ports.
func (a *acceptRun) buildAutoProfile(ctx context.Context, members []cluster.Member) error {
	if !a.opts.Profile.IsAuto() {
		return nil
	}
	answers, err := a.inspectUntilSteady(ctx, members, 0)
	if err != nil {
		return err
	}
	p := a.opts.Profile.For(profile.FoundInTopologies(answered(answers.topologies, answers.errs)))
	a.opts.Profile, a.input.Profile = p, p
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
	a.opts.Profile, a.file.network = a.opts.Profile.For(found), found.Network
	if a.input.Profile = a.opts.Profile; a.opts.Profile != nil {
		return
	}
	if name := profile.Fitting(found); name != "" {
		fmt.Fprintf(a.Errs, "busbw: note: no profile is given; --profile %s has limits for the hardware of these nodes\n", name)
	}
}
