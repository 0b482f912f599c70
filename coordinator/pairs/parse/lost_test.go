package parse

import (
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
)

func TestNodesWithLostValuesDoNotPass(t *testing.T) {
	const row = "$a,$b,$v"
	healthy := day(row, "", 48)
	lose := func(row, cell string) string { return strings.ReplaceAll(day(row, "", 77), ",77", ","+cell) }
	matrix := ",gpu-01,gpu-02,gpu-03,gpu-04,gpu-05\ngpu-01,,48,48,48,48\ngpu-02,48,,48,48,48\ngpu-03,48,48,,48,48\n" +
		"gpu-04,V,V,V,V,48\ngpu-05,48,48,48,48,\n"
	one := []string{"gpu-04"}
	for text, want := range map[string][]string{
		"a,b,busbw\n" + healthy + lose(row, "#DIV/0!"):     one,
		"a,b,busbw\n" + healthy + "gpu-01,gpu-04,#WERT!\n": {"gpu-01", "gpu-04"},
		"a,b,rail0,rail1\n" + lose("$a,$b,48,$v", "#N/A"):  one,
		healthy + lose(row, "#REF!"):                       one,
		lose("$a,$b,48.0,$v", "#VALUE!"):                   one,
		strings.ReplaceAll(matrix, "V", "#DIV/0!"):         one,
		strings.ReplaceAll(matrix, "V", "#N/A"):            nil,
		day("$a $b 48.0 $v.0", "", 24):                     one,
		day("$a $b 48 $v", "", 24):                         one,
		day("$a $b 48.0 $v.0", "", 47):                     nil,
		day("$a $b $v.0 2.1", "", 48):                      nil,
		day("$a $b $v ### retest", "", 48):                 nil,
	} {
		table := read(t, text)
		r, err := pairs.Judge(table, pairs.Limits{})
		if err != nil {
			t.Fatal(err)
		}
		unknown := slices.DeleteFunc(slices.Clone(table.Nodes), func(n string) bool { return slices.Contains(r.Good(), n) })
		if got := outcome(t, table); !slices.Equal(unknown, want) || strings.HasPrefix(got, "pass") != (want == nil) {
			t.Errorf("%s, and %v did not pass; expected %v of\n%s", got, unknown, want, text)
		}
	}
}
