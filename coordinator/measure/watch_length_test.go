package measure

import (
	"io"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestWatchTooShort(t *testing.T) {
	const every = 30 * time.Second
	quick, slow := pace{traffic: 50 * time.Millisecond, test: time.Second}, pace{traffic: 40 * time.Second, test: time.Minute}
	late := quick
	late.start = time.Minute
	for _, c := range []struct {
		length         time.Duration
		share          float64
		first          pace
		nodes, earlier int
		want           string
	}{
		{time.Minute, 1, quick, 4, 0, "2 rounds, and 15 are needed to detect a slowdown of any of 4 nodes; use --soak 7m30s, or lower --every"},
		{450 * time.Second, 1, quick, 4, 0, ""},
		{450 * time.Second, 1, late, 4, 0, "use --soak 8m30s, or lower --every"},
		{time.Minute, 1, quick, 4, 13, ""},
		{0, 1, quick, 4, 0, ""},
		{10 * time.Minute, 50, slow, 4, 0, "use --soak 1h0m0s, or raise --share"},
		{10 * time.Minute, 100, slow, 4, 0, "use --soak 45m0s"},
		{time.Hour, 1, quick, 1024, 0, "use --soak 4h0m0s, or lower --every"},
	} {
		got := WatchOptions{Length: c.length, Every: every, Share: c.share}.tooShort(c.nodes, c.earlier, c.first)
		if !strings.HasSuffix(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

func TestAdvisedWatchJudgesEveryNode(t *testing.T) {
	for _, share := range []float64{1, 100} {
		simulate(t, "watch", func(t *testing.T) {
			watch := func(length time.Duration, errs io.Writer) []string {
				sim, o := newIdleCluster(t), newWatchOptions(t)
				sim.Nodes, o.Every, o.Share, o.Length = 3, time.Millisecond, share, length
				log, err := Watch(t.Context(), setupOn(sim, errs), o)
				if err != nil || log.Judge().HasEnoughRounds() != (errs == io.Discard) {
					t.Fatalf("--share %g --soak %s: %d rounds; %v", share, length, log.Rounds(), err)
				}
				return log.Judge().Unjudged
			}
			var errs strings.Builder
			watch(1500*time.Millisecond, &errs)
			advice := regexp.MustCompile(`use\s+--soak\s+(\w+)`).FindStringSubmatch(errs.String())
			if advice == nil {
				t.Fatal(&errs)
			}
			length, _ := time.ParseDuration(advice[1])
			if unjudged := watch(length, io.Discard); len(unjudged) > 0 {
				t.Error(unjudged)
			}
		})
	}
}
