package settings

import (
	"fmt"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
)

// nativeAlgos maps NCCL's algorithm names to the native engine's. Those in ncclOnlyAlgos need hardware or protocols
// that the native engine lacks.
var nativeAlgos = map[string]string{"ring": "ring", "tree": "tree"}
var ncclOnlyAlgos = []string{"collnetchain", "collnetdirect", "nvls", "nvlstree", "pat"}

// AllowedAlgorithms parses NCCL_ALGO and returns the algorithms that auto may choose for op, or nil for all. Examples are
// "Ring,Tree", "^Tree" and "allreduce:Ring;broadcast:Tree"; an operation without an entry is unrestricted. As in
// NCCL since 2.24, a value that leaves no algorithm is an error.
func AllowedAlgorithms(value string, op schedule.Op) ([]string, error) {
	list := value
	if strings.ContainsAny(value, ":;") {
		list = ""
		for _, part := range strings.Split(value, ";") {
			if strings.TrimSpace(part) == "" {
				continue
			}
			name, l, ok := strings.Cut(part, ":")
			if !ok {
				return nil, fmt.Errorf("NCCL_ALGO=%q: %q has no operation before it (expected allreduce:Ring;broadcast:Tree)", value, part)
			}
			o, err := schedule.ParseOp(strings.TrimSpace(name))
			if err != nil {
				return nil, fmt.Errorf("NCCL_ALGO=%q: %w", value, err)
			}
			if o == op {
				list = l
			}
		}
	}
	list = strings.ToLower(strings.TrimSpace(list))
	if list == "" {
		return nil, nil
	}
	exclude := strings.HasPrefix(list, "^")
	var named []string
	for _, n := range strings.Split(strings.TrimPrefix(list, "^"), ",") {
		n = strings.TrimSpace(n)
		switch {
		case nativeAlgos[n] != "":
			named = append(named, nativeAlgos[n])
		case slices.Contains(schedule.Algorithms(op), n):
			named = append(named, n) // native names are accepted too
		case !slices.Contains(ncclOnlyAlgos, n):
			return nil, fmt.Errorf("NCCL_ALGO=%q: unknown algorithm %q; the native engine has %s",
				value, n, strings.Join(schedule.Algorithms(op), ", "))
		}
	}
	if !exclude {
		if len(named) == 0 {
			return nil, fmt.Errorf("NCCL_ALGO=%q: none of these runs on the native engine, which has %s",
				value, strings.Join(schedule.Algorithms(op), ", "))
		}
		return named, nil
	}
	left := sliceutil.Filter(schedule.Algorithms(op), func(a string) bool { return !slices.Contains(named, a) })
	if len(left) == 0 {
		return nil, fmt.Errorf("NCCL_ALGO=%q leaves no algorithm for %s", value, op)
	}
	return left, nil
}
