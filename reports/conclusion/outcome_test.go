package conclusion

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"busbw/reports/record"
)

// The status, the verdict and the first line follow from the set of reasons, in whatever order and on whichever input they were found.
func TestOutcomeFollowsFromItsReasons(t *testing.T) {
	ranked := []struct {
		kind    Kind
		status  ExitStatus
		verdict record.Verdict
		label   string
	}{
		{Failure, 3, record.Fail, "FAIL: "}, {Miss, 3, record.Fail, "FAIL: "}, {Suspicion, 3, record.Warn, "WARN: "},
		{Gap, 1, record.Unknown, "INCOMPLETE: "}, {Unverified, 3, record.Unknown, "UNKNOWN: "}, {Omission, 0, record.Pass, "PASS: "},
	}
	for seed := range uint64(300) {
		random := rand.New(rand.NewPCG(seed, 0))
		parts := []Conclusion{WithVerdict(record.Pass, "healthy"), WithVerdict(record.Pass, "healthy")}
		worst := len(ranked) - 1
		for i := range random.IntN(4) {
			k := random.IntN(len(ranked))
			parts[random.IntN(2)].Add(Reason{Kind: ranked[k].kind, Text: fmt.Sprint("reason ", i)})
			worst = min(worst, k)
		}
		first := parts[0].Nodes
		c, want := Merge(parts[0], parts[1]), ranked[worst]
		if c.ExitStatus() != want.status || c.Verdict != want.verdict || !strings.HasPrefix(c.Nodes, want.label) {
			t.Errorf("seed %d: status %d, %s, %q; want %+v", seed, c.ExitStatus(), c.Verdict, c.Nodes, want)
		}
		if strings.Contains(c.Nodes, "healthy") != c.OK() || parts[0].Nodes != first {
			t.Errorf("seed %d: %q, of %q", seed, c.Nodes, parts[0].Nodes)
		}
		for _, r := range c.Reasons {
			if r.Kind != Summary && !strings.Contains(c.Nodes+c.Unjudged, r.Text) {
				t.Errorf("seed %d: %q and %q lack %q", seed, c.Nodes, c.Unjudged, r.Text)
			}
		}
	}
}

func TestOtherReasonsReplaceTheOutcome(t *testing.T) {
	failed := WithVerdict(record.Fail, "a dead port")
	if other := failed.WithReasons(Reason{Kind: Gap, Text: "a lost log"}); other.ExitStatus() != ExitIncomplete || !failed.Failed() {
		t.Errorf("the copy says %q, and the original %q", other.Nodes, failed.Nodes)
	}
}
