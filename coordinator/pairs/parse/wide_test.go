package parse

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestEveryBandwidthColumnCounts(t *testing.T) {
	const healthy = "pass 5 48 [] []"
	for _, c := range []struct {
		head, row string
		want      []string
	}{
		{"a,b,2026-11-22,2026-12-01", "$a,$b,48,$v", []string{slowNode}},
		{"a,b,12/21/26,11/22/26", "$a,$b,$v,48", []string{slowNode}},
		{"a,b,busbw 2026-12-01,busbw 2026-11-22", "$a,$b,48,$v", []string{healthy}},
		{"a,b,rail0,rail1", "$a,$b,48,$v", []string{"fail 5 48 [NIC or cable gpu-04 rail 1] []"}},
		{"a,b,mlx5_0 Gb/s,mlx5_1 GB/s", "$a,$b,384,$v", []string{"fail 5 48 [NIC or cable gpu-04 rail 1] []"}},
		{"a,b,Nov GB/s,Dec GB/s", "$a,$b,48,$v", []string{healthy, slowNode}},
		{"a,b,busbw,,a,b,busbw", "n1$a,n1$b,48,,$a,$b,$v", []string{healthy, slowNode}},
		{"a,b,old busbw,new busbw", "$a,$b,48,$v", []string{slowNode}},
		{"a,b,busbw,busbw_copy,busbw_goal,busbw_pct", "$a,$b,$v,$v,45,1$v", []string{slowNode}},
	} {
		tables, _, err := Read(strings.NewReader(c.head + "\n" + day(c.row, "", 24)))
		var got []string
		for _, table := range tables {
			got = append(got, outcome(t, table))
		}
		if err != nil || !slices.Equal(got, c.want) {
			t.Errorf("%s: %q, %v; expected %q", c.head, got, err, c.want)
		}
	}
}

func TestDatesOutsideOfAColumn(t *testing.T) {
	const head, row = "a,b,busbw\n", "$a,$b,$v"
	matrix := func(gbps int) string {
		return strings.ReplaceAll(",gpu-01,gpu-02,gpu-03,gpu-04,gpu-05\ngpu-01,,48,48,V,48\ngpu-02,48,,48,V,48\ngpu-03,48,48,,V,48\n"+
			"gpu-04,V,V,V,,V\ngpu-05,48,48,48,V,\n,,,,,\n", "V", fmt.Sprint(gbps))
	}
	for name, text := range map[string]string{
		"headings":   head + "11/22/26,,\n" + day(row, "", 48) + "12/21/26,,\n" + day(row, "", 24),
		"titles":     "11/22/26,,\n" + head + day(row, "", 48) + ",,\n12/21/26,,\n" + head + day(row, "", 24),
		"corners":    "2026-11-22" + matrix(48) + "2026-12-01" + matrix(24),
		"other size": "date,a,b,size,busbw\n" + day("$d,$a,$b,8G,$v", "2026-11-22", 48) + day("$d,$a,$b,4G,$v", "2026-12-01", 24),
	} {
		if got := outcome(t, read(t, text)); got != slowNode {
			t.Errorf("%s: %s; expected %s", name, got, slowNode)
		}
	}
}

func TestLostCellsAreRefused(t *testing.T) {
	merged := func(date string, gbps int) string { return date + day(",$a,$b,$v", "", gbps) }
	for want, text := range map[string]string{
		"the column date, line 3: no date": "date,a,b,busbw\n" + merged("2026-11-22", 48) + merged("2026-12-01", 24),
		`the column date, line 2: "###"`:   "date,a,b,busbw\n" + day("###,$a,$b,$v", "", 48) + day("###,$a,$b,$v", "", 24),
		"the column a, line 3: no node":    "a,b,busbw\nn1,n2,48\n,n3,48\n,n4,24\nn2,n3,48\n,n4,24\nn3,n4,24\n",
		"the columns install date and date differ": "install date,date,a,b,busbw\n" + day("$d,$a,$b,$v", "2026-10-01,2026-11-22", 48) +
			day("$d,$a,$b,$v", "2026-09-01,2026-12-01", 24),
	} {
		if _, _, err := Read(strings.NewReader(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v; expected %s", err, want)
		}
	}
}

// Without dates, a node that is both fast and slow does not pass. One slow repetition of one pair is interference.
func TestConflictingRepetitions(t *testing.T) {
	const row = "$d,$a,$b,$v"
	first := "week,a,b,busbw\n" + day(row, "W45", 48)
	for text, want := range map[string]string{
		first + day(row, "W49", 24):                            "unknown 5 48 [] []",
		first + day(row, "W49", 48) + "W50,gpu-01,gpu-04,24\n": "pass 5 48 [] []",
	} {
		if got := outcome(t, read(t, text)); got != want {
			t.Errorf("%s; expected %s of\n%s", got, want, text)
		}
	}
}
