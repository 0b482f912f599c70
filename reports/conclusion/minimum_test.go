package conclusion

import (
	"testing"

	"busbw/reports/record"
)

func TestAMinimumSkipsOnlyTheProbesOfASoak(t *testing.T) {
	for _, c := range []struct {
		verb, scope string
		missed      bool
	}{
		{record.RunVerb, record.PairScope, false}, {record.RunVerb, record.GlobalScope, true}, {record.PairsVerb, record.PairScope, true},
	} {
		slow := gibAt(c.scope, 1)
		slow.Verb = c.verb
		var got Conclusion
		if got.CheckMinimum([]record.Result{gibAt(record.IntraScope, 100), slow}, 50, "--min") != c.missed {
			t.Errorf("%+v: %+v", c, got)
		}
	}
}
