package settings

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/reports/record"
)

func TestOtherVariablesAreTriedAlone(t *testing.T) {
	queuePairs := func(n int) Axis {
		a := Axis{Name: "NCCL_IB_QPS_PER_CONNECTION"}
		for i := range n {
			a.Values = append(a.Values, strconv.Itoa(i+1))
		}
		return a
	}
	algorithms, protocols := Axis{algorithmName, []string{"Ring", "Tree", "NVLS"}}, Axis{protocolName, []string{"LL", "Simple"}}
	for name, c := range map[string]struct {
		axes                      []Axis
		variants, unforced, notes int
	}{
		"an algorithm":     {[]Axis{algorithms, queuePairs(2)}, 8, 2, 1},
		"a protocol":       {[]Axis{queuePairs(2), protocols}, 6, 2, 1},
		"both":             {[]Axis{algorithms, queuePairs(2), protocols}, 14, 2, 1},
		"only those two":   {[]Axis{algorithms, protocols}, 6, 0, 0},
		"neither":          {[]Axis{queuePairs(2)}, 2, 2, 0},
		"already asked":    {[]Axis{{algorithmName, []string{"", "Ring"}}, queuePairs(2)}, 4, 2, 0},
		"at the limit":     {[]Axis{algorithms, queuePairs(16)}, 64, 16, 1},
		"beyond the limit": {[]Axis{algorithms, queuePairs(17)}, 51, 0, 1},
	} {
		all, notes, err := (&Matrix{Engine: record.NCCLEngine, Axes: c.axes, TryAlone: true}).Variants([]string{"NCCL_PROTO=^LL128"})
		unforced := slices.DeleteFunc(slices.Clone(all), func(v Variant) bool {
			return v.Settings[algorithmName] != "" || v.Settings[protocolName] != "^LL128"
		})
		if err != nil || len(all)-1 != c.variants || len(unforced)-1 != c.unforced || len(notes) != c.notes {
			t.Errorf("%s: %d variants, %d unforced, %q, %v", name, len(all)-1, len(unforced)-1, notes, err)
		}
	}
}

func TestSeparateKeepsTheBaselineAndAllValues(t *testing.T) {
	ports := "=" + strings.Repeat("mlx5_0:1,", 9)
	for _, engine := range Engines() {
		m := &Matrix{Engine: engine, Base: map[string]string{"NCCL_MIN_CTAS": "2"},
			Axes: []Axis{{algorithmName, []string{"Tree"}}, {"NCCL_IB_HCA", []string{ports + "a", ports + "b"}}}}
		before, _, err := m.Variants(nil)
		if err != nil || len(before) != 3 {
			t.Fatal(before, err)
		}
		text, split := Separate(engine, before, []int{1, 2, 1})
		if m, err = ReadMatrix(strings.NewReader(text), "", nil, nil); err != nil || !split {
			t.Fatal(text, split, err)
		}
		after, _, err := m.Variants(nil)
		want := []map[string]string{nil, {algorithmName: "Tree"}, {"NCCL_IB_HCA": ports + "a"}, {"NCCL_IB_HCA": ports + "b"}}
		sameEnv := slices.EqualFunc(after, want, func(v Variant, env map[string]string) bool { return maps.Equal(v.Env, env) })
		if err != nil || !sameEnv || !maps.Equal(after[0].Settings, before[0].Settings) {
			t.Fatalf("%v, %v from\n%s", after, err, text)
		}
		if _, split = Separate(engine, after, []int{1, 2}); split {
			t.Errorf("%s: split again", engine)
		}
	}
}

func TestSeparateWritesNoSecretOfTheBaseline(t *testing.T) {
	m := &Matrix{Engine: record.NCCLEngine, Axes: []Axis{{algorithmName, []string{"Tree"}}}}
	all, _, err := m.Variants([]string{"NCCL_TOKEN=hunter", "NCCL_URL=https://u:hunter@host/", "NCCL_IB_TC=106"})
	if err != nil {
		t.Fatal(err)
	}
	if text, _ := Separate(m.Engine, all, []int{1}); strings.Contains(text, "hunter") || !strings.Contains(text, "106") {
		t.Error(text)
	}
}
