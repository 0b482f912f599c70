package parse

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"busbw/reports/base/textio"
)

// A spelling is how a locale writes numbers.
type spelling struct{ mark, group string }

func (s spelling) format(v float64, decimals int) string {
	whole, rest, _ := strings.Cut(strconv.FormatFloat(v, 'f', decimals, 64), ".")
	if n := len(whole); n > 3 {
		whole = whole[:n-3] + s.group + whole[n-3:]
	}
	return whole + s.mark + rest
}

// A layout is how a table is saved.
type layout struct {
	shape, sep, unit string
	quoted           bool
	spelling
}

// write returns a table of four nodes, and the GB/s of each pair.
func (l layout) write(random *rand.Rand) (text string, want map[string]float64) {
	want = map[string]float64{}
	decimals := 1 + random.IntN(2)
	value := func(a, b string) string {
		v := math.Round(200+300*random.Float64()) / 10
		want[a+b] = v
		if strings.Contains(l.unit, "MB") {
			v = 1000*v + 0.5
			want[a+b] = v / 1000
		}
		if l.quoted {
			return `"` + l.format(v, decimals) + l.unit + `"`
		}
		return l.format(v, decimals) + l.unit
	}
	nodes := []string{"gpu01", "gpu02", "gpu03", "gpu04"}
	rows := map[string][][]string{"header": {{"src", "dst", "bandwidth"}}, "unknown header": {{"von", "nach", "wert"}},
		"status": {{"src", "dst", "busbw", "status"}}, "matrix": {append([]string{"node"}, nodes...)}}[l.shape]
	for i, a := range nodes {
		matrixRow := []string{a}
		for j, b := range nodes {
			switch {
			case i == j:
				matrixRow = append(matrixRow, "-")
			case l.shape == "matrix":
				matrixRow = append(matrixRow, value(a, b))
			case l.shape == "index":
				rows = append(rows, []string{strconv.Itoa(len(rows)), a, b, value(a, b)})
			case l.shape == "status":
				rows = append(rows, []string{a, b, value(a, b), "ok"})
			default:
				rows = append(rows, []string{a, b, value(a, b)})
			}
		}
		if l.shape == "matrix" {
			rows = append(rows, matrixRow)
		}
	}
	for _, row := range rows {
		text += strings.Join(row, l.sep) + "\n"
	}
	return text, want
}

// splitsNumbers reports whether the separator also occurs inside the numbers.
func (l layout) splitsNumbers() bool {
	return !l.quoted && (l.mark == l.sep || l.group == l.sep && strings.Contains(l.unit, "MB"))
}

func TestValuesAreReadWholeOrRefused(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for _, shape := range []string{"lines", "header", "unknown header", "status", "index", "matrix"} {
		for _, sep := range []string{" ", "\t", ";", ",", " | "} {
			for _, unit := range []string{"", " GB/s", "GB/s", " MB/s", "MBps"} {
				for _, s := range []spelling{{".", ""}, {",", ""}, {".", ","}, {",", "."}, {",", " "}, {".", " "}, {".", "'"}, {",", "\u202f"}} {
					checkLayout(t, layout{shape: shape, sep: sep, unit: unit, spelling: s}, random)
					checkLayout(t, layout{shape: shape, sep: sep, unit: unit, spelling: s, quoted: true}, random)
				}
			}
		}
	}
}

func checkLayout(t *testing.T, l layout, random *rand.Rand) {
	t.Helper()
	if testing.Short() && random.IntN(4) > 0 {
		return
	}
	text, want := l.write(random)
	tables, _, err := Read(strings.NewReader(text))
	l.group = strings.ReplaceAll(l.group, "\u202f", " ")
	if err != nil {
		if !l.splitsNumbers() || l.shape != "matrix" && !errors.Is(err, textio.ErrAmbiguous) {
			t.Errorf("%q: %v", text, err)
		}
		return
	}
	table := tables[0]
	if len(tables) != 1 || len(table.Bandwidth) != len(want) {
		t.Errorf("%q: %d tables, %d values, expected %d", text, len(tables), len(table.Bandwidth), len(want))
		return
	}
	for _, s := range table.Bandwidth {
		if pair := table.Nodes[s.A] + table.Nodes[s.B]; math.Abs(s.Value-want[pair]) > 1e-9 {
			t.Errorf("%+v: %s has %g GB/s, expected %g", l, pair, s.Value, want[pair])
			return
		}
	}
}

func TestValuesBesideOtherNumbers(t *testing.T) {
	for text, want := range map[string]string{
		"a1,a2,46 GB/s":                               "46",
		"1,2,46 GB/s":                                 "46",
		"a1,a2,1048576,46 GB/s":                       "46",
		"a1,a2,0,46.5 GB/s":                           "46.5",
		"a1 a2 1 390 Gb/s":                            "48.75",
		"a1 -> a2: 45,6 GB/s":                         "45.6",
		"a1;a2;4,56E+01 GB/s":                         "45.6",
		"10.100.100.101 10.100.100.102 45.6":          "45.6",
		"src;dst;bw\na1;a2;45,6 GB/s # again":         "45.6",
		"src;dst;bw\na1;a2;45,6 GB/s (again)":         "45.6",
		"src dst bw unit\na1 a2 400 Gb/s":             "50",
		"a1,a2,45,0 GB/s":                             "line 1",
		"a1 a2 busbw=45,6 GB/s":                       "line 1",
		"a1 a2 45,600 MB/s":                           "line 1",
		"a1;a2;45,6 GB/s\na1;a3;45.6 GB/s":            "line 2",
		"src,dst,bw\na1,a2,46 GB/s\na1,a3,22,65 GB/s": "line 3",
	} {
		tables, _, err := Read(strings.NewReader(text + "\n"))
		if err != nil && (!errors.Is(err, textio.ErrAmbiguous) || !strings.Contains(err.Error(), want)) {
			t.Errorf("%q: %v, expected %s", text, err, want)
		} else if err == nil && fmt.Sprintf("%.6g", tables[0].Bandwidth[0].Value) != want {
			t.Errorf("%q: %g GB/s, expected %s", text, tables[0].Bandwidth[0].Value, want)
		}
	}
}
