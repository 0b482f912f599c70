package textio

import (
	"testing"
	"time"
)

func TestParseDay(t *testing.T) {
	want := Day(time.Date(2026, 11, 22, 0, 0, 0, 0, time.UTC).Unix() / secondsPerDay)
	for cell, order := range map[string]DateOrder{
		"2026-11-22 23:59:59,123+01:00": DayFirst, "22/11/26": DayFirst, "11/22/26 1:00 pm": MonthFirst, "26-11-22": YearFirst,
		"46348": DayFirst, "46348,99": DayFirst, "1795305600": DayFirst, "1795391999000": DayFirst, "'22-NOV-26": MonthFirst,
	} {
		if got, ok := ParseDay(cell, order); !ok || got != want {
			t.Errorf("%s: day %d, %v; expected %d", cell, got, ok, want)
		}
	}
	for _, line := range []string{"10.1.1.26 10.11.12.26 48.1", "Eth1/1/26 28.39.1002 535.104.05", "r1-01-2026 node-10-11-2026", "a b 12.11.2"} {
		if date, _ := CutDate(line); date != "" {
			t.Errorf("%s has no date, but %s was found", line, date)
		}
	}
}

func FuzzDates(f *testing.F) {
	for _, s := range []string{"2026-11-22T10:00Z", "22. Okt. 26", "1e9", "2026年1月2日"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, cell string) {
		date, _ := CutDate(cell)
		for _, order := range DateOrders([]string{cell, date}) {
			day, ok := ParseDay(cell, order)
			if year := time.Unix(int64(day)*secondsPerDay, 0).UTC().Year(); ok && (year < firstYear || year > lastYear) {
				t.Errorf("%q is in %d", cell, year)
			}
		}
	})
}
