package compare

import (
	"testing"

	"busbw/reports/record"
)

func TestALoggedDifferenceFollowsFromItsVariable(t *testing.T) {
	tuners := func(names ...string) (s Side) {
		for _, name := range names {
			s.Results = append(s.Results, taking(1, logging(stringMap{record.NCCLTuner: name})))
		}
		return s
	}
	provider := func(name string) Side {
		return Side{Results: records{taking(1, logging(stringMap{record.LibfabricProvider: name}))}}
	}
	for name, c := range map[string]struct {
		a, b           Side
		variable, want string
	}{
		"its variable":        {tuners("x"), tuners("y"), "NCCL_TUNER_PLUGIN", "[{tuner plugin [x y] true}]"},
		"another variable":    {tuners("x"), tuners("y"), "FI_PROVIDER", "[{tuner plugin [x y] false}]"},
		"in another order":    {tuners("x", "y"), tuners("y", "x"), "", "[]"},
		"unusual only once":   {tuners("x", record.NoTuner), tuners(), "", "[{tuner plugin [none, x (not logged)] false}]"},
		"two providers":       {provider("efa"), provider("tcp"), "FI_PROVIDER", "[{libfabric provider [efa tcp] true}]"},
		"a provider is usual": {provider("efa"), provider(""), "", "[]"},
	} {
		got := Comparison{Differ: []Differ{{What: c.variable}}}
		got.findLoggedDifferences(inputsOf([]Side{c.a, c.b}))
		expectListed(t, name, c.want, got.Differ[1:])
	}
}
