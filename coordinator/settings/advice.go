package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/record"
)

// The variables that restrict NCCL's choice for an operation.
const (
	algorithmName = "NCCL_ALGO"
	protocolName  = "NCCL_PROTO"
)

func isChoice(name string) bool { return name == algorithmName || name == protocolName }

// prefixedOps are the operations that have an algorithm and a protocol, as a prefix spells them.
var prefixedOps = []string{"allreduce", "allgather", "reducescatter", "broadcast", "reduce"}

// LimitedTo returns the variant with its algorithm and protocol limited to the operations that ran in its results.
// The others keep what the baseline had, wherever that came from. Since 2.24, NCCL fails an operation that has none of
// the named algorithms. Earlier versions fall back, and take no prefixes.
func (v Variant) LimitedTo(results, baseline []record.Result) Variant {
	ran := map[string]bool{}
	for i := range results {
		if results[i].Error == "" {
			ran[strings.ReplaceAll(results[i].Op, "_", "")] = true
		}
	}
	if len(ran) == 0 || slices.ContainsFunc(results, lacksPrefixes) {
		return v
	}
	before := map[string]string{algorithmName: "", protocolName: ""}
	for name := range before {
		for i := range baseline {
			before[name] = cmp.Or(before[name], baseline[i].SettingOfAll(name))
		}
	}
	list := func(name, op string) string {
		if value, set := v.Settings[name]; set && ran[op] {
			return ncclenv.ListFor(value, op)
		}
		return ncclenv.ListFor(before[name], op)
	}
	limited := v
	limited.Settings = maps.Clone(v.Settings)
	for name := range before {
		names := slices.ContainsFunc(prefixedOps, func(op string) bool { return list(name, op) != "" })
		var entries []string
		changed := false
		for _, op := range prefixedOps {
			own := list(name, op)
			if own == "" && names && name == algorithmName && list(protocolName, op) != "" {
				own = anyAlgorithm(op)
			}
			if own != "" {
				entries = append(entries, op+":"+own)
			}
			changed = changed || own != ncclenv.ListFor(before[name], op)
		}
		if _, set := v.Settings[name]; changed {
			limited.Settings[name] = strings.Join(entries, ";")
		} else if set {
			limited.Settings[name] = before[name]
		}
	}
	return limited
}

// anyAlgorithm returns a list that excludes only an algorithm which the operation does not have. Since 2.31, an
// operation that NCCL_PROTO covers has no algorithm at all if NCCL_ALGO names only others.
func anyAlgorithm(op string) string {
	if op == "allreduce" {
		return "^PAT"
	}
	return "^Tree"
}

// ForcesLL128 reports whether the variant names LL128 as a protocol to use.
func (v Variant) ForcesLL128() bool {
	return slices.ContainsFunc(prefixedOps, func(op string) bool {
		list := strings.ToUpper(ncclenv.ListFor(v.Settings[protocolName], op))
		return !strings.HasPrefix(list, "^") && strings.Contains(list, "LL128")
	})
}

// LacksFallback reports whether the variant leaves an operation of its results no algorithm that runs every group, type
// and reduction. Only Ring does, and Tree for all_reduce. NVLSTree, for example, does not exist within a node.
func (v Variant) LacksFallback(results []record.Result) bool {
	return slices.ContainsFunc(results, func(r record.Result) bool {
		op := strings.ReplaceAll(r.Op, "_", "")
		list, excludes := strings.CutPrefix(strings.ToLower(ncclenv.ListFor(v.Settings[algorithmName], op)), "^")
		allows := func(name string) bool { return slices.Contains(strings.Split(list, ","), name) != excludes }
		hasFallback := list == "" || allows("ring") || op == "allreduce" && allows("tree")
		return slices.Contains(prefixedOps, op) && !hasFallback
	})
}

// lacksPrefixes reports whether a result is known to come from an NCCL before 2.24.
func lacksPrefixes(r record.Result) bool {
	var major, minor int
	_, err := fmt.Sscanf(r.Effective[record.NCCLVersion], "%d.%d", &major, &minor)
	return err == nil && major == 2 && minor < 24
}
