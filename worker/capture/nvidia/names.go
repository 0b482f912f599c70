package nvidia

import (
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

// GPUNames returns the name of each GPU that nvidia-smi lists, and the number that nvidia-smi -q gives as attached, or 0.
func GPUNames(s section.Section) (names []string, attached int) {
	nameOf := func(g record.GPU) string { return g.Name }
	if s.Mentions("Product Name") {
		names = sliceutil.Map(distinctGPUs(ParseQuery(s.Lines)), nameOf)
		if _, m := s.Grep(smiAttached); m != nil {
			attached = section.Int(m[1])
		}
	}
	if s.Mentions("(UUID: ", "|") {
		names = FullerNames(names, sliceutil.Map(ParseTable(s), nameOf))
	}
	return names, attached
}

// distinctGPUs drops the repeats of a query.
func distinctGPUs(gpus []record.GPU) []record.GPU {
	byAddress := sliceutil.GroupBy(gpus, func(g record.GPU) string { return g.PCI })
	return sliceutil.Map(byAddress, func(same []record.GPU) record.GPU { return same[0] })
}

// FullerNames returns the one of two lists of a node's GPUs that shows more.
func FullerNames(a, b []string) []string {
	if len(b) > len(a) || len(b) == len(a) && !AreFullNames(a) {
		return b
	}
	return a
}

// AreFullNames reports whether no name is missing or cut short.
func AreFullNames(names []string) bool { return sliceutil.All(names, isFullName) }

// isFullName is false for a name that the default table has cut short, such as "NVIDIA GeForce ...".
func isFullName(name string) bool { return name != "" && !strings.HasSuffix(name, "...") }
