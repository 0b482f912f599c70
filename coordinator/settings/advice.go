package settings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/record"
)

// The variables that restrict NCCL's choice for an operation.
const (
	algorithmName = "NCCL_ALGO"
	protocolName  = "NCCL_PROTO"
)

// prefixedOps are the operations that have an algorithm and a protocol. A prefix spells them without the underscore.
var prefixedOps = []string{"all_reduce", "all_gather", "reduce_scatter", "broadcast", "reduce"}

// LimitedTo returns the variant with its algorithm and protocol limited to the operations of its results. Since 2.24,
// NCCL fails an operation that has none of the named algorithms. Earlier versions fall back, and take no prefixes.
func (v Variant) LimitedTo(results []record.Result) Variant {
	if len(results) == 0 || slices.ContainsFunc(results, lacksPrefixes) {
		return v
	}
	v.Settings = maps.Clone(v.Settings)
	for _, name := range []string{algorithmName, protocolName} {
		if v.Settings[name] == "" {
			continue
		}
		var entries []string
		for _, op := range prefixedOps {
			prefix := strings.ReplaceAll(op, "_", "")
			measured := slices.ContainsFunc(results, func(r record.Result) bool { return r.Op == op })
			if list := listFor(v.Settings[name], prefix); measured && list != "" {
				entries = append(entries, prefix+":"+list)
			}
		}
		v.Settings[name] = strings.Join(entries, ";")
	}
	return v
}

// ForcesLL128 reports whether the variant names LL128 as a protocol to use.
func (v Variant) ForcesLL128() bool {
	return slices.ContainsFunc(prefixedOps, func(op string) bool {
		list := strings.ToUpper(listFor(v.Settings[protocolName], strings.ReplaceAll(op, "_", "")))
		return !strings.HasPrefix(list, "^") && strings.Contains(list, "LL128")
	})
}

// lacksPrefixes reports whether a result is known to come from an NCCL before 2.24.
func lacksPrefixes(r record.Result) bool {
	var major, minor int
	_, err := fmt.Sscanf(r.Effective[record.NCCLVersion], "%d.%d", &major, &minor)
	return err == nil && major == 2 && minor < 24
}

// listFor returns the list that a value such as "Ring;allreduce:Tree" gives an operation, or "". As in NCCL's
// parseList, the last entry that applies wins.
func listFor(value, prefix string) (list string) {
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
