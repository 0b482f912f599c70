package cables

import (
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
)

// History holds the rows that have left a map, the latest last. Nothing shows which of their values a user has typed, so all stay.
type History []Cable

// Superseded returns the rows of before that have a value which now lacks.
func Superseded(before, now []Cable) []Cable {
	is := byNodeEnd(now)
	return sliceutil.Filter(before, func(old Cable) bool {
		c, added := is[old.nodeEnd()], addedColumns(old)
		old.Port = c.Port // an edited map may omit it
		return !slices.EqualFunc(old.rowWith(added), c.rowWith(added), func(was, is string) bool { return was == "" || was == is })
	})
}

// With returns the history with rows at its end. A cable that comes and goes is in it once.
func (h History) With(rows []Cable) History {
	all := slices.Concat(h, rows)
	added, last := addedColumns(all...), map[string]int{}
	keys := sliceutil.Map(all, func(c Cable) string { return strings.Join(c.rowWith(added), "\n") })
	for i, key := range keys {
		last[key] = i
	}
	var out History
	for i, key := range keys {
		if last[key] == i {
			out = append(out, all[i])
		}
	}
	return out
}

// Restore returns now, with the values of the NICs and the cables that before lacked and that have come back.
func (h History) Restore(before, now []Cable) []Cable {
	was, is := byNodeEnd(before), byNodeEnd(now)
	var ofNICs, ofCables []Cable
	for _, old := range h {
		previous, hadLink := was[old.nodeEnd()]
		switch {
		case is[old.nodeEnd()].hasSwitchEndOf(old) && !previous.hasSwitchEndOf(old):
			ofCables = append(ofCables, old)
		case !hadLink:
			ofNICs = append(ofNICs, old)
		}
	}
	now, _ = Keep(ofCables, now)
	now, _ = Keep(ofNICs, now)
	return now
}
