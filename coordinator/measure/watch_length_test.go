package measure

import (
	"strings"
	"testing"
	"time"
)

func TestWatchTooShort(t *testing.T) {
	const every = 30 * time.Second
	for _, c := range []struct {
		length, interval time.Duration
		nodes, earlier   int
		want             string
	}{
		{time.Minute, every, 4, 0, "it allows 2 rounds, and 15 are needed to detect a slowdown of any of 4 nodes; use --soak 7m30s or more"},
		{450 * time.Second, every, 4, 0, ""},
		{time.Minute, every, 4, 13, ""},
		{0, every, 4, 0, ""},
		{10 * time.Minute, 2 * time.Minute, 4, 0, "use --soak 30m0s or more, or raise --share"},
		{time.Hour, every, 1024, 0, "use --soak 4h0m0s or more, or lower --every"},
	} {
		got := WatchOptions{Length: c.length, Every: every}.tooShort(c.nodes, c.earlier, c.interval)
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%+v: %q", c, got)
		}
	}
}
