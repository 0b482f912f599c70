package textio

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

// show formats the title, columns and rows of a table on one line.
func show(t Table) string {
	var b strings.Builder
	for _, r := range t.Above {
		fmt.Fprintf(&b, "%s ^ ", r.Cells[0])
	}
	b.WriteString(strings.Join(t.Columns, "|"))
	for _, r := range t.Rows {
		fmt.Fprintf(&b, " / %s", strings.Join(r.Cells, "|"))
	}
	return b.String()
}

func TestTables(t *testing.T) {
	const pairs = "src|dst|GB/s / a1|b1|48.1 / a1|c1|24"
	const square = "|n1|n2|n3 / n1||48|47 / n2|48||46 / n3|47|46|"
	for _, c := range []struct{ name, in, want string }{
		{"commas", "src,dst,GB/s\na1,b1,48.1\na1,c1,24\n", pairs},
		{"blanks", "src dst  GB/s\na1  b1  48.1\na1  c1  24\n", pairs},
		{"tabs", "src\tdst\tGB/s\na1\tb1\t48.1\na1\tc1\t24\n", pairs},
		{"quotes", "\"src\",\"dst\",\"GB/s\"\n\"a1\",\"b1\",48.1\n\"a1\", \"c1\",\"24\"\n", pairs},
		{"numbers kept as text", "src,dst,GB/s\na1,b1,'48.1\na1,c1,\"=\"\"24\"\"\"\n", pairs},
		{"a title", "Rack 3, second try\n\nsrc,dst,GB/s\na1,b1,48.1\na1,c1,24\n", "Rack 3, second try ^ " + pairs},
		{"a title with words", "Rack 3 second try\nsrc dst GB/s\na1 b1 48.1\na1 c1 24\n", "Rack 3 second try ^ " + pairs},
		{"Markdown", "# Rack\n\n| src | dst | GB/s |\n|:---|---|---:|\n| a1 | `b1` | **48.1** |\n| a1 | c1 | 24 |\n", "# Rack ^ " + pairs},
		{"drawn", "┌────┬────┐\n│ src │ dst │ GB/s │\n├────┼────┤\n│ a1 │ b1 │ 48.1 │\n│ a1 │ c1 │ 24 │\n└────┴────┘\n", pairs},
		{"pages", "src,dst,GB/s\na1,b1,48.1\nsrc,dst,GB/s\na1,c1,24\n", pairs},
		{"decimal commas", "src;dst;GB/s\na1;b1;48,1\na1;c1;24\n", "src|dst|GB/s / a1|b1|48,1 / a1|c1|24"},
		{"an index", ",src,dst,GB/s\n0,a1,b1,48.1\n1,a1,c1,24\n", "|src|dst|GB/s / 0|a1|b1|48.1 / 1|a1|c1|24"},
		{"an index of R", "src dst GB/s\n1 a1 b1 48.1\n2 a1 c1 24\n", "|src|dst|GB/s / 1|a1|b1|48.1 / 2|a1|c1|24"},
		{"an index without heading", "1,a1,b1,48.1\n2,a1,c1,24\n", "index||| / 1|a1|b1|48.1 / 2|a1|c1|24"},
		{"dates without heading", "2026-11-30 10:00:01,a1,b1,48.1\n2026-11-30 10:00:02,a1,c1,24\n",
			"time||| / 2026-11-30 10:00:01|a1|b1|48.1 / 2026-11-30 10:00:02|a1|c1|24"},
		{"numbers for names", "1 2 25\n2 3 25\n3 4 25\n", "|| / 1|2|25 / 2|3|25 / 3|4|25"},
		{"no heading", "a1 b1 48.1\na1 c1 24\n", "|| / a1|b1|48.1 / a1|c1|24"},
		{"decimal commas between blanks", "a1 b1 48,1\na1 c1 24\n", "|| / a1|b1|48,1 / a1|c1|24"},
		{"a line end in a cell", "src,dst,\"GB/s\n(mean)\"\na1,b1,48.1\n", "src|dst|GB/s (mean) / a1|b1|48.1"},
		{"a square", ",n1,n2,n3\nn1,,48,47\nn2,48,,46\nn3,47,46,\n", square},
		{"a square of tabs", "\tn1\tn2\tn3\nn1\t\t48\t47\nn2\t48\t\t46\nn3\t47\t46\n", square},
		{"half a square", "\tn1\tn2\tn3\nn1\nn2\t48\nn3\t47\t46\n", "|n1|n2|n3 / n1||| / n2|48|| / n3|47|46|"},
		{"a square without corner", "n1 n2 n3\nn1 - 48 47\nn2 48 - 46\nn3 47 46 -\n", "|n1|n2|n3 / n1|-|48|47 / n2|48|-|46 / n3|47|46|-"},
		{"a square of numbers", "   D\\D     0      1 \n     0 777.1  20.2 \n     1  20.1 778.3\n",
			"D\\D|0|1 / 0|777.1|20.2 / 1|20.1|778.3"},
		{"a remark", "# GB/s\na1 b1 48.1\n# a1 d1 3\na1 c1 24\n", "# GB/s ^ || / a1|b1|48.1 / a1|c1|24"},
		{"names in a remark", "#src dst GB/s\na1 b1 48.1\na1 c1 24\n", pairs},
		{"a nearly empty row", "src,dst,GB/s\n,-,\na1,b1,48.1\na1,c1,24\n", pairs},
		{"no numbers", "a1 leaf1\nb1 leaf2\n", "| / a1|leaf1 / b1|leaf2"},
		{"no table", "nothing\n", "nothing ^ "},
	} {
		got, err := Tables([]byte(c.in))
		if err != nil || len(got) != 1 || show(got[0]) != c.want {
			t.Errorf("%s: %v", c.name, err)
			for _, g := range got {
				t.Errorf("\tgot  %s\n\twant %s", show(g), c.want)
			}
		}
	}
}

func TestSeveralTables(t *testing.T) {
	const square = "   D\\D     0      1 \n     0 777.1  20.2 \n     1  20.1 778.3\n"
	got, err := Tables([]byte("Unidirectional (GB/s)\n" + square + "Latency (us)\n" + square))
	if err != nil || len(got) != 2 || !got[0].IsMatrix || !got[1].IsMatrix || len(got[1].Rows) != 2 ||
		got[1].Above[0].Cells[0] != "Latency (us)" {
		t.Errorf("%v, %v", got, err)
	}
}

func TestNumbers(t *testing.T) {
	for _, c := range []struct {
		in    string
		comma bool
		want  float64 // 0: none
	}{
		{"48.1", false, 48.1}, {"48,1", true, 48.1}, {"1,048,576", false, 1 << 20}, {"1.048.576,5", true, 1<<20 + 0.5},
		{"1 048 576", true, 1 << 20},
		{"1e3", false, 1000}, {"-3", false, -3}, {"48,1", false, 0}, {"-", false, 0}, {"", false, 0},
		{"10.0.0.1", true, 0}, {"0x10", false, 0}, {"NaN", false, 0}, {"gpu01", false, 0}, {".5", false, 0.5},
	} {
		if v, ok := (Form{Comma: c.comma}).Number(c.in); v != c.want || ok != (c.want != 0) {
			t.Errorf("%q: %v %v, want %v", c.in, v, ok, c.want)
		}
	}
}

func TestAmbiguousNumbers(t *testing.T) {
	for in, want := range map[string]string{
		"a b 48,125\na c 24,625\n": "line 1: the comma in 48,125 could be",
		"a;b;48,1\na;c;24.1\n":     "line 1 has 48,1 and line 2 has 24.1",
		"a;b;48,125\na;c;24,625\n": "",
		"a,b,\"1,048\",2.5\n":      "",

		"racks 3,17 were off then\na b 48.1\na c 24.1\n": "",

		"10.0.0.1 10.0.0.2 48,1\n":   "",
		"2026.11.30;a;48,1\n":        "",
		"a\tb\t1.048.576\t48,1\n":    "",
		"a b 1.234\na c 1.234.567\n": "",
	} {
		_, err := Tables([]byte(in))
		if want == "" && err != nil || want != "" && (!errors.Is(err, ErrAmbiguous) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, want %q", in, err, want)
		}
	}
}

// Random tables survive a round trip through every form.
func TestAnyTableInAnyForm(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 4))
	for range 500 {
		wide, long := 2+rnd.IntN(4), 1+rnd.IntN(5)
		f := Form{Sep: "\t;|, "[rnd.IntN(5)]}
		f.Comma = f.Sep != ',' && rnd.IntN(2) == 0
		values := make([][]float64, long)
		var b strings.Builder
		cell := func(c string) {
			if rnd.IntN(4) == 0 && f.Sep != '|' {
				c = `"` + c + `"`
			}
			b.WriteString(c + string(f.Sep))
		}
		for i := range wide {
			cell("column" + strconv.Itoa(i))
		}
		for r := range values {
			b.WriteString("x\n")
			for range wide {
				c := fmt.Sprintf("%d.%d", rnd.IntN(2000), 10+rnd.IntN(90))
				v, _ := strconv.ParseFloat(c, 64)
				values[r] = append(values[r], v)
				if f.Comma {
					c = strings.Replace(c, ".", ",", 1)
				}
				cell(c)
			}
		}
		got, err := Tables([]byte(b.String() + "x"))
		if err != nil || len(got) != 1 || len(got[0].Rows) != long || len(got[0].Columns) != wide+1 {
			t.Fatalf("%q: %+v, %v", b.String(), got, err)
		}
		for r, row := range got[0].Rows {
			for i, want := range values[r] {
				if v, ok := got[0].Number(row.Cells[i]); !ok || v != want {
					t.Fatalf("%q: row %d, column %d is %v, want %v", b.String(), r, i, v, want)
				}
			}
		}
	}
}

// A bare # has no cell.
func TestTablesOfEveryShortText(t *testing.T) {
	lines := []string{"#", "|", "a b", "a 1 2", "b 1 2", "# a b", "| a | b |", "| a | 1 | 2 |", "| b | 1 | 2 |"}
	var extend func(text string, more int)
	extend = func(text string, more int) {
		tables, _ := Tables([]byte(text))
		for _, table := range tables {
			if table.HasHeader && len(table.Rows) == 0 {
				t.Fatalf("%q: the header %q has no row", text, table.Columns)
			}
		}
		if more == 0 {
			return
		}
		for _, line := range lines {
			extend(text+line+"\n", more-1)
		}
	}
	extend("", 4)
}

func FuzzTables(f *testing.F) {
	f.Add("src;dst;x\na;b;3,92\n")
	f.Add("| a | b |\n|--|--|\n| 1 | \"x |\n")
	f.Add(" a b\na - 1\nb 1 -\n")
	f.Fuzz(func(t *testing.T, s string) {
		tables, err := Tables([]byte(s))
		if err != nil {
			return
		}
		last := 0
		for _, table := range tables {
			if table.HasHeader && len(table.Rows) == 0 {
				t.Fatalf("%q: the header %q has no row", s, table.Columns)
			}
			for _, r := range table.Rows {
				if len(r.Cells) != len(table.Columns) || r.Line <= last {
					t.Fatalf("%q: line %d has %d cells of %d", s, r.Line, len(r.Cells), len(table.Columns))
				}
				last = r.Line
			}
		}
	})
}

func BenchmarkTables(b *testing.B) {
	var s strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&s, ",n%d", i)
	}
	for i := range 1000 {
		fmt.Fprintf(&s, "\nn%d%s", i, strings.Repeat(",48.12", 1000))
	}
	b.SetBytes(int64(s.Len()))
	for b.Loop() {
		if t, err := Tables([]byte(s.String())); err != nil || len(t[0].Rows) != 1000 {
			b.Fatal(err)
		}
	}
}

func TestPlainNumberIsExact(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	for range 100_000 {
		text := strconv.FormatFloat(random.Float64()*math.Pow10(random.IntN(7)), 'f', random.IntN(8), 64)
		want, _ := strconv.ParseFloat(text, 64)
		if got, ok := parsePlain(text, '.'); !ok || got != want {
			t.Fatalf("%s is read as %v, %t", text, got, ok)
		}
	}
}
