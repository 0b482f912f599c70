package imports

import (
	"bytes"
	"math"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/render"
)

const rows13 = `size count type redop root time algbw busbw #wrong time algbw busbw #wrong
127926280 31981570 float sum -1 2560.7 49.96 95.75 0 2556.2 50.05 95.92 0
128974856 32243714 float sum -1 2583.9 49.92 95.67 0 2562.4 50.33 96.47 0
`

// The table of nccl-tests gives the same records when it is saved as CSV or Markdown.
func TestTableInAnyForm(t *testing.T) {
	_, want := importText(t, rows13)
	if len(want) != 4 || want[0].Op != "all_reduce" || want[0].Engine != "nccl" {
		t.Fatalf("%+v", want)
	}
	markdown := "| " + strings.ReplaceAll(strings.ReplaceAll(strings.TrimSpace(rows13), " ", " | "), "\n", " |\n| ") + " |\n"
	head, body, _ := strings.Cut(markdown, "\n")
	for name, text := range map[string]string{
		"commas":     strings.ReplaceAll(rows13, " ", ","),
		"semicolons": strings.ReplaceAll(strings.ReplaceAll(rows13, " ", ";"), ".", ","),
		"tabs":       strings.ReplaceAll(rows13, " ", "\t"),
		"quotes":     `"` + strings.ReplaceAll(strings.ReplaceAll(strings.TrimSpace(rows13), " ", `","`), "\n", "\"\n\"") + `"`,
		"thousands": strings.NewReplacer("127926280", `"127,926,280"`, "128974856", `"128,974,856"`, "float", "Float",
			"2560.7", `"2,560.7"`, " ", ",").Replace(rows13),
		"capitals": strings.ReplaceAll(strings.NewReplacer("size", "Size", "count", "Count", "time",
			"Time (us)").Replace(strings.ReplaceAll(rows13, " ", ";")), "-1", "−1"),
		"columns": "note,count,size,type,redop,root,time,algbw,busbw,#wrong,time,algbw,busbw,#wrong\n" +
			"x,31981570,127926280,float,sum,-1,2560.7,49.96,95.75,0,2556.2,50.05,95.92,0\n" +
			"x,32243714,128974856,float,sum,-1,2583.9,49.92,95.67,0,2562.4,50.33,96.47,0\n",
		"Markdown": "# Results\n\n" + head + "\n|" + strings.Repeat("---|", 13) + "\n" + body,
	} {
		text, got := importText(t, text)
		if len(got) != len(want) || len(text.Runs) != 1 {
			t.Errorf("%s: %d records, want %d; %+v", name, len(got), len(want), text)
			continue
		}
		for i := range got {
			if g, w := got[i], want[i]; g.Op != w.Op || g.Bytes != w.Bytes || g.Seconds[0] != w.Seconds[0] ||
				*g.Stated.Busbw != *w.Stated.Busbw || g.InPlace != w.InPlace || g.Ranks != w.Ranks || g.Engine != w.Engine {
				t.Errorf("%s: %+v, want %+v", name, g, w)
			}
		}
	}
}

// busbw's own Markdown and CSV can be imported.
func TestOwnTables(t *testing.T) {
	var want []record.Result
	for i, scope := range []string{"intra", "global"} {
		want = append(want, record.Result{Format: 1, Run: "abc", Op: "all_reduce", Dtype: "float",
			Redop: "sum", Engine: "native", Scope: scope, Link: "memory", Memory: "host", Algorithm: "ring",
			Ranks: 2 + 2*i, Nodes: 2, Groups: 2 - i, Bytes: 64 << 10, Count: 16 << 10, Mode: "barrier",
			Aggregate: 1, Seconds: []float64{6.432e-6, 6.432e-6, 6.432e-6}, Wrong: new(int64), Source: "busbw"})
	}
	for _, format := range []string{"md", "csv"} {
		var b bytes.Buffer
		if err := render.Render(&b, format, want); err != nil {
			t.Fatal(err)
		}
		text, got := importText(t, b.String())
		if len(got) != len(want) || len(text.Warnings) > 0 || text.Bad() {
			t.Errorf("%s: %d records, %+v", format, len(got), text)
			continue
		}
		for i := range got {
			g, w := got[i], want[i]
			if g.Run != w.Run || g.Op != w.Op || g.Dtype != w.Dtype || g.Redop != w.Redop || g.Scope != w.Scope ||
				g.Ranks != w.Ranks || g.Groups != w.Groups || g.Nodes != w.Nodes || g.Bytes != w.Bytes ||
				g.Link != w.Link || g.Memory != w.Memory || g.Mode != w.Mode || g.Engine != w.Engine ||
				g.Algorithm != w.Algorithm || math.Abs(g.Seconds[0]/6.432e-6-1) > 1e-9 || *g.Wrong != 0 {
				t.Errorf("%s: %+v, want %+v", format, g, w)
			}
		}
	}
}

// Texts about tests, and other programs' files, are not mistaken for a test that hung.
func TestUnrecognizedInput(t *testing.T) {
	for _, text := range []string{
		`{"name":"app","config":{"a":1}}`,
		`{"config":{"iterations":"many"},"results":[]}`,
		`[{"size":1}]`,
		"# Notes\n\nThe columns are size count type redop root time algbw busbw #wrong time algbw busbw #wrong\n",
		"| size | count | type | redop | root | time | algbw | busbw | #wrong | time | algbw | busbw | #wrong |\n" +
			"|--|--|--|--|--|--|--|--|--|--|--|--|--|\n",
		"| Option | Meaning |\n|---|---|\n| size | busbw, time, algbw |\n",
		"size,time,busbw\n",
		"services:\n  - name: x\n    time: 3\n",
	} {
		got, all := importText(t, text)
		if len(got.Runs) > 0 || len(all) > 0 || got.Bad() ||
			!slices.ContainsFunc(got.Warnings, func(w string) bool { return strings.Contains(w, "expected") }) {
			t.Errorf("%q: %+v", text, got)
		}
	}
}

// The warning about an unrecognized table names its columns.
func TestUnknownColumns(t *testing.T) {
	for text, column := range map[string]string{"Größe;Zeit;Bandbreite\n1048576;120,5;8,7\n2097152;200,1;10,4\n": "Größe",
		"size,bw\n1024,3\n2048,4\n": "size, bw", "| Size | GB/s |\n|---|---|\n| 1024 | 3.5 |\n": "Size, GB/s"} {
		got, _ := importText(t, text)
		if all := strings.Join(got.Warnings, "; "); !strings.Contains(all, "busbw (in GB/s)") || !strings.Contains(all, column) {
			t.Errorf("%q of %q", all, text)
		}
	}
}
