package render

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/reports/compare"
	"busbw/reports/testkit/recordtest"
)

// sixTrials returns settings at 20 sizes. With a gain, the first variant is faster at all of them.
func sixTrials(gain float64, names ...string) (trials []compare.Trial) {
	random := rand.New(rand.NewPCG(1, 2))
	for i, name := range names {
		t := compare.Trial{Name: name, Lines: []string{"export " + name}}
		for launch := range 12 {
			for size := range 20 {
				speed := 1 + gain*math.Sin(float64(i*size)/20)/2
				if i == 1 {
					speed = 1 + gain
				}
				bytes := int64(2048) << size
				s := recordtest.Sample("global", "ring", 4, bytes, (1e-5+float64(bytes)/1e11)/speed*(1+0.02*random.NormFloat64()))
				s.Launch, s.Effective = launch, map[string]string{"pieces": fmt.Sprint(i)}
				t.Results = append(t.Results, s)
			}
		}
		trials = append(trials, t)
	}
	return trials
}

func TestComparisonPages(t *testing.T) {
	const markup = "NCCL_X=</script><img src=x>"
	names := []string{"baseline", "NCCL_ALGO=Tree NCCL_PROTO=Simple", "NCCL_ALGO=Ring NCCL_PROTO=LL128", "NCCL_ALGO=NVLSTree", "NCCL_PROTO=LL", markup}
	sweep := func(gain float64, incomplete string) *compare.Overview {
		tuning, err := compare.Tune(sixTrials(gain, names...), nil, 0.02)
		if err != nil {
			t.Fatal(err)
		}
		tuning.Incomplete = incomplete
		return tuning.Overview()
	}
	var sides []compare.Input
	for _, trial := range sixTrials(0.4, names...) {
		sides = append(sides, compare.NewInput(trial.Name, trial.Results))
	}
	comparison, err := compare.Compare(sides, compare.CompareOptions{Margin: 0.02})
	if err != nil {
		t.Fatal(err)
	}
	for name, o := range map[string]*compare.Overview{
		"winner": sweep(0.4, ""), "equal": sweep(0, ""), "incomplete": sweep(0.4, "interrupted"), "compare": comparison.Overview(),
	} {
		var b bytes.Buffer
		if err := WriteComparison(&b, o); err != nil {
			t.Fatal(err)
		}
		text := b.String()
		if pasted := strings.Contains(text, "\nexport "+names[1]); pasted != (name == "winner" || name == "incomplete") {
			t.Errorf("%s: lines to paste: %q", name, o.Lines)
		}
		if n := strings.Count(text, `"bytes":`); n != 6*20 || !strings.Contains(text, `"change":`) || strings.Contains(text, "<img src=x") {
			t.Errorf("%s: %d points of 120, or no changes, or a name became markup", name, n)
		}
		if err := os.WriteFile(filepath.Join(t.ArtifactDir(), name+".html"), b.Bytes(), 0o600); err != nil { // kept with -artifacts
			t.Fatal(err)
		}
	}
}

func TestUntestedChangesAreNotCalledInsignificant(t *testing.T) {
	for launches, untested := range map[int]bool{1: true, 5: true, 6: false} {
		var sides []compare.Input
		for _, trial := range sixTrials(0, "a", "b") {
			sides = append(sides, compare.NewInput(trial.Name, trial.Results[:20*launches]))
		}
		c, err := compare.Compare(sides, compare.CompareOptions{Margin: 0.02})
		if err != nil {
			t.Fatal(err)
		}
		var b strings.Builder
		if err := WriteComparison(&b, c.Overview()); err != nil {
			t.Fatal(err)
		}
		for text, want := range map[string]bool{`"untested":true`: untested, ": not tested": untested, ": not significant": !untested} {
			if strings.Contains(b.String(), text) != want {
				t.Errorf("%d launches: expected %q on the page: %t", launches, text, want)
			}
		}
	}
}
