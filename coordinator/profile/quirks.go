package profile

import (
	"slices"
	"strings"
	"unicode"
)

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
