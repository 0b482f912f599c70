package plan

import (
	"slices"
	"strings"
	"unicode"

	"busbw/coordinator/plan/ncclmodel"
	"busbw/coordinator/profile"
)

// isReleasedEFAProfile reports whether a profile without nics.fabric is for EFA. Release 133c6168 had no such key, and
// took it from a word of the name.
func isReleasedEFAProfile(p *profile.Profile) bool {
	words := strings.FieldsFunc(strings.ToLower(p.Name), func(r rune) bool { return !unicode.IsLetter(r) })
	return slices.Contains(words, string(ncclmodel.EFA))
}
