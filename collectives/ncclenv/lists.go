package ncclenv

import (
	"slices"
	"strings"
)

// ListFor returns the list that a value such as "Ring;allreduce:Tree" gives an operation, or "". As in NCCL's
// parseList, the last entry that applies wins.
func ListFor(value, prefix string) (list string) {
	for entry := range strings.SplitSeq(value, ";") {
		switch name, rest, prefixed := strings.Cut(entry, ":"); {
		case !prefixed && entry != "":
			list = entry
		case strings.EqualFold(name, prefix):
			list = rest
		}
	}
	return list
}

// Excludes reports whether a list of NCCL_ALGO or NCCL_PROTO rules out a name, as "^LL128" and "Simple" do LL128.
func Excludes(list, name string) bool {
	names, isNegated := strings.CutPrefix(list, "^")
	isListed := slices.ContainsFunc(strings.Split(names, ","), func(s string) bool { return strings.EqualFold(s, name) })
	return list != "" && isListed == isNegated
}
