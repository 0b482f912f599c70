package main

import (
	"cmp"
	"fmt"
	"io"

	"github.com/spf13/pflag"

	"busbw/coordinator/profile"
	"busbw/reports/base/textfmt"
)

// profileFlags are --profile and --network.
type profileFlags struct{ name, network string }

// What --network means for nodes that busbw can ask, and for results.
const (
	orderedNetwork = "the data ports that each node must have"
	statedNetwork  = "the data ports of a node, if the results lack them"
)

// add adds the flags. Each usage is continued with the values that the flag takes.
func (f *profileFlags) add(fl *pflag.FlagSet, usage, networkUsage string) {
	fl.StringVar(&f.name, "profile", "", usage+": a name (busbw profile list), a file, or auto for the hardware as found")
	fl.StringVar(&f.network, "network", "", networkUsage+", instead of the profile's: `PORTSxGBPS` such as 8x400 or 4x400-roce")
}

func (f *profileFlags) given() bool { return f.name != "" || f.network != "" }

// words returns the flags for a suggested command, each after a space.
func (f *profileFlags) words() (text string) {
	if f.name != "" {
		text += " --profile " + textfmt.ShellQuote(f.name)
	}
	if f.network != "" {
		text += " --network " + textfmt.ShellQuote(f.network)
	}
	return text
}

// named is words with the profile that --network implies, because only a named profile chooses the tests of a run.
func (f *profileFlags) named() string {
	return (&profileFlags{name: cmp.Or(f.name, profile.Auto), network: f.network}).words()
}

// load returns the profile, or nil without the flags. --network alone implies the profile auto.
func (f *profileFlags) load(errs io.Writer) (p *profile.Profile, err error) {
	if !f.given() {
		return nil, nil
	}
	if p, err = optionalProfile(cmp.Or(f.name, profile.Auto)); err != nil {
		return nil, err
	}
	warn(errs, p.Warnings())
	if f.network == "" {
		return p, nil
	}
	n, err := profile.ParseNetwork(f.network)
	if err != nil {
		return nil, usageError{fmt.Errorf("--network %w", err)}
	}
	if p.HasFixedLimits() {
		warn(errs, []string{"the profile's limits do not follow --network, because none has a percent_of the network or of a port"})
	}
	p = p.WithNetwork(n)
	p.Implied = f.name == ""
	return p, nil
}
