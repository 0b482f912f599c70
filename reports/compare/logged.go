package compare

import (
	"cmp"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// notLogged is the value of a side whose log does not show a fact.
const notLogged = "(not logged)"

// loggedFacts are the entries of Result.Effective, from NCCL's log, that can explain a difference of speed.
var loggedFacts = []struct {
	what, key string
	unusual   func(effective map[string]string) bool // of a result that has the key
	setBy     []string                               // variables that it may follow from
}{
	{"tuner plugin", record.NCCLTuner, func(e map[string]string) bool { return e[record.NCCLTuner] != record.NoTuner },
		[]string{"NCCL_TUNER_PLUGIN", "NCCL_NET_PLUGIN"}},
	{"CPU affinity", record.NCCLAffinity, func(e map[string]string) bool { return e[record.NCCLSharedCPUs] != "" },
		[]string{"NCCL_IGNORE_CPU_AFFINITY"}},
	{"libfabric provider", record.LibfabricProvider, func(map[string]string) bool { return false },
		[]string{"FI_PROVIDER", "NCCL_NET_PLUGIN", "NCCL_NET"}},
	{"libfabric errors", record.LibfabricErrors, func(map[string]string) bool { return true }, nil},
}

// findLoggedDifferences adds the differences that only NCCL's log shows. A side that does not show a fact differs
// only from one where the fact is unusual.
func (c *Comparison) findLoggedDifferences(sides []Input) {
	for _, fact := range loggedFacts {
		d := Differ{What: fact.what}
		var known []string
		unusual := false
		for _, s := range sides {
			var values []string
			for i := range s.Samples {
				effective := s.Samples[i].Effective
				if v := effective[fact.key]; v != "" {
					values = textfmt.AppendUnique(values, v)
					unusual = unusual || fact.unusual(effective)
				}
			}
			slices.Sort(values)
			value := strings.Join(values, ", ")
			if value != "" {
				known = textfmt.AppendUnique(known, value)
			}
			d.Values = append(d.Values, cmp.Or(value, notLogged))
		}
		if len(known) > 1 || unusual && slices.Contains(d.Values, notLogged) {
			d.Follows = slices.ContainsFunc(c.Differ, func(o Differ) bool { return slices.Contains(fact.setBy, o.What) })
			c.Differ = append(c.Differ, d)
		}
	}
}
