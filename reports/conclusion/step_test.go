package conclusion

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
)

func TestTheFirstStepOfTheHighestRankWins(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		var c Conclusion
		kinds := make([]StepKind, 1+random.IntN(12))
		for i := range kinds {
			kinds[i] = StepPlot + StepKind(random.IntN(int(StepMissingGPUs)))
			c.Propose(kinds[i], strconv.Itoa(i))
			c.Propose(StepMissingGPUs, "")
		}
		highest := slices.Max(kinds)
		if want := (Step{Kind: highest, Text: strconv.Itoa(slices.Index(kinds, highest))}); c.Step() != want || c.Next != want.Text {
			t.Fatalf("%v: got %+v, expected %+v", kinds, c.Step(), want)
		}
	}
}

func TestWordingKeepsTheKindOfAStep(t *testing.T) {
	var c Conclusion
	c.Propose(StepStraggler, NextPairs)
	c.FillIn(func(step Step) string { return step.Text + " --ssh a,b" })
	c.Propose(StepMissedLimit, NextAccept)
	if want := (Step{Kind: StepStraggler, Text: "busbw pairs --ssh a,b"}); c.Step() != want {
		t.Errorf("got %+v", c.Step())
	}
}
