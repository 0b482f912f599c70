package profile

import (
	"slices"
	"strings"
	"unicode"
)

// migrate restates a decoded profile of an earlier release in today's terms. Profiles are written by hand, and so have no revision.
func (p *Profile) migrate() {
	p.takeEFAFromName()
	for i := range p.Limits {
		l := &p.Limits[i] // releases before 0.10 learned from medians, and only the source shows that
		l.ofMedians = l.isForPairBandwidth() && strings.HasPrefix(l.Source, learnedFrom) && !strings.Contains(l.Source, byMeans)
	}
}

// takeEFAFromName sets the fabric of a profile for EFA from release 0.3, which had no such key and took it from a word of the name.
func (p *Profile) takeEFAFromName() {
	if p.NICs == nil || p.NICs.Link != "" || p.NICs.Fabric != "" {
		return
	}
	words := strings.FieldsFunc(strings.ToLower(p.Name), func(r rune) bool { return !unicode.IsLetter(r) })
	if slices.Contains(words, efaFabric) {
		p.NICs.Fabric = efaFabric
	}
}

// isBuiltin reports whether a stored profile is the built-in one of its name, perhaps with --network. Results from before 0.14
// do not say how it was selected.
func (p *Profile) isBuiltin() bool {
	builtin, err := Builtin(p.Name)
	if err != nil {
		return false
	}
	if p.isOrdered() {
		builtin = builtin.WithNetwork(p.NICs.network())
	}
	own, ownErr := p.YAML()
	text, err := builtin.YAML()
	return ownErr == nil && err == nil && slices.Equal(own, text)
}
