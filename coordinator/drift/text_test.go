package drift

import (
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/reports/record"
)

// Missing nodes come first, those that disappeared together on one line. A node that came back is named last.
func TestGone(t *testing.T) {
	l, at := NewLog(), time.Date(2026, 12, 21, 8, 0, 0, 0, time.Local)
	l.Begin(at)
	add := func(kind record.IncidentKind, after time.Duration, nodes ...string) {
		l.Add("", record.NewIncident(kind, at.Add(after), "", nodes...))
	}
	add(record.NodesGone, 0, "n0")
	add(record.NodesGone, time.Minute, "n1", "n2")
	add(record.NodesGone, time.Hour, "n1", "n3") // n1 keeps its time
	add(record.NodesBack, 2*time.Hour, "n3")
	r := l.Judge()
	want := []string{"node n0 is gone since 21 Dec 08:00:00: no worker responds",
		"2 nodes (n1, n2) are gone since 21 Dec 08:01:00: no worker responds",
		"n3 stopped responding and returned: 1 absence, last at 21 Dec 09:00:00"}
	if !r.Found() || !slices.Equal(r.Lines(), want) {
		t.Errorf("%q", r.Lines())
	}
}

// Only rounds that began count as failed, each once.
func TestFailedRounds(t *testing.T) {
	l, at := NewLog(), time.Now()
	l.Refuse(at, "refused")
	for range 3 {
		l.Begin(at)
	}
	if s := l.Judge().Lines(); !strings.HasPrefix(s[0], "could not continue, last at ") {
		t.Errorf("%q", s)
	}
	l.Fail(at, "ended")
	l.Fail(at, "ended")
	l.Refuse(at, "refused")
	if s := l.Judge().Lines(); len(s) != 1 || !strings.HasPrefix(s[0], "failed in 1 of 3 rounds, last at ") {
		t.Errorf("%q", s)
	}
}

// The text says if there were too few rounds, and how many came from a history. Nothing is ever found in fewer
// rounds.
func TestNoChangeText(t *testing.T) {
	for _, c := range []struct {
		earlier, now int
		want         string
	}{
		{0, 1, "1 round: too few to detect a slowdown (15 are needed)"},
		{0, 20, "no slowdown in 20 rounds over 19m0s"},
		{5, 1, "1 round: too few to detect a slowdown (15 are needed), even with 5 earlier rounds since 21 Dec 08:00:00"},
		{30, 1, "1 round: too few to detect a slowdown (15 are needed); no slowdown when including 30 earlier rounds since 21 Dec 08:00:00"},
		{30, 20, "no slowdown in 20 rounds over 19m0s; no slowdown when including 30 earlier rounds since 21 Dec 08:00:00"},
	} {
		l := NewLog()
		for i := range c.earlier + c.now {
			l.Begin(time.Date(2026, 12, 21, 8, i, 0, 0, time.Local))
		}
		l.Earlier = c.earlier
		if got := l.Judge().NoChangeText(); got != c.want {
			t.Errorf("%d and %d rounds: %s", c.earlier, c.now, got)
		}
	}
	for n := range minRounds {
		for from := range n {
			v := make([]float64, n)
			for i := range v {
				v[i] = 1 + float64(i%2)/1000
				if i >= from {
					v[i] += 2
				}
			}
			if s := slowOrAbruptIntervals(v); len(s) > 0 {
				t.Errorf("%d rounds, slow from %d on: %v", n, from, s)
			}
		}
	}
}
