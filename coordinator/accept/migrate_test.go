package accept

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/store"
)

// The stored reports of earlier releases all passed, so these are the only ones with a failure.
func TestScreenOfAnEarlierFailure(t *testing.T) {
	const nodes = `"verdict":"fail","not_examined":["GPUs: no driver"],"nodes":[{"node":"a","verdict":"pass"},{"node":"b","verdict":"fail",
		"findings":[{"id":"pcie-width","node":"b","verdict":"fail","subject":"mlx5_0","got":"x4","want":"x16","remedy":"reseat it"}]}]`
	for release, c := range map[string]struct {
		keys string
		want []string
	}{
		"0.1": {nodes, []string{"1 of 2 nodes failed (b)", "mlx5_0", "x4", "reseat it"}},
		"0.7": {nodes + `,"conclusion":{"verdict":"fail","nodes":"FAIL: b failed","next":"busbw accept --only b"},
			"causes":[{"id":"pcie-width","verdict":"fail","nodes":["b"],"text":"a narrow slot","remedy":"move the card"}]`,
			[]string{"FAIL: b failed", "a narrow slot", "move the card", "busbw accept --only b"}},
	} {
		text := []byte("{" + c.keys + "}")
		read, err := store.ParseAttachments(text, store.AcceptanceReport)
		if err != nil {
			t.Fatal(err)
		}
		r, err := ParseReport(text, &read.Accepted[0], nil)
		if err != nil {
			t.Fatal(err)
		}
		var screen strings.Builder
		if err := r.WriteTable(&screen, ""); err != nil || !r.Conclusion.Failed() {
			t.Fatalf("%s: %+v, %v", release, r.Conclusion, err)
		}
		if !slices.Equal(r.Screen.NotExamined, []string{"GPUs"}) {
			t.Errorf("%s: not examined: %q", release, r.Screen.NotExamined)
		}
		for _, want := range c.want {
			if !strings.Contains(screen.String(), want) {
				t.Errorf("%s: the screen lacks %q:\n%s", release, want, &screen)
			}
		}
	}
}
