package reports

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
	"busbw/reports/render"
)

// fields returns the JSON keys of a struct. Keys of nested structs are joined with a dot.
func fields(t reflect.Type, prefix string) (names []string) {
	for i := range t.NumField() {
		f := t.Field(i)
		if !f.IsExported() {
			continue
		}
		n, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names = append(names, prefix+n)
		if f.Type.Kind() == reflect.Pointer && f.Type.Elem().Kind() == reflect.Struct {
			names = append(names, fields(f.Type.Elem(), prefix+n+".")...)
		}
	}
	return names
}

// The pages of the manual that these tests compare with the code.
const (
	recordPage  = "docs/reference/record.md"
	formatsPage = "docs/reference/formats.md"
)

func readPage(t *testing.T, page string) string {
	t.Helper()
	text, err := os.ReadFile("../" + page)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// rowNames returns the first cell of each table row between two headings of a page.
func rowNames(t *testing.T, page, from, to string) (names []string) {
	t.Helper()
	_, s, ok1 := strings.Cut(readPage(t, page), from)
	s, _, ok2 := strings.Cut(s, to)
	if !ok1 || !ok2 {
		t.Fatalf("%s has no section from %q to %q", page, from, to)
	}
	for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(s, -1) {
		names = append(names, m[1])
	}
	return names
}

// The manual lists exactly the fields of the record and the formats, in order.
func TestDocs(t *testing.T) {
	if got, want := rowNames(t, recordPage, "## Fields", "## Gaps"), fields(reflect.TypeFor[record.Result](), ""); !slices.Equal(got, want) {
		t.Errorf("fields in %s: %q\nfields of Result: %q", recordPage, got, want)
	}
	if got := rowNames(t, formatsPage, "## Formats", "### The calls of a job"); !slices.Equal(got, render.Formats()) {
		t.Errorf("formats in %s: %q, in the program: %q", formatsPage, got, render.Formats())
	}
}

// constantsBeside returns the string literals of the block of record/constants.go that defines a name.
func constantsBeside(t *testing.T, name string) (values []string) {
	t.Helper()
	source, err := os.ReadFile("record/constants.go")
	if err != nil {
		t.Fatal(err)
	}
	for block := range strings.SplitSeq(string(source), "\nconst ") {
		if strings.Contains(block, "\n\t"+name+" ") {
			for _, m := range regexp.MustCompile(`(?m)^\t\w+ += "(.*?)"`).FindAllStringSubmatch(block, -1) {
				values = append(values, m[1])
			}
		}
	}
	if values == nil {
		t.Fatalf("no block of constants has %s", name)
	}
	return values
}

// The row of each field in the manual names all values that results store in it.
func TestDocsNameStoredValues(t *testing.T) {
	text := readPage(t, recordPage)
	ops := append(constantsBeside(t, "NICLoopback"), record.IncidentOp, record.UnknownOp)
	for _, op := range schedule.Ops() {
		ops = append(ops, op.String())
	}
	for field, values := range map[string][]string{
		"verb": constantsBeside(t, "RunVerb"), "scope": constantsBeside(t, "IntraScope"), "op": ops,
		"engine": constantsBeside(t, "NativeEngine"), "link": append(constantsBeside(t, "LinkMemory"), record.LinkTCP, record.LinkVerbs),
	} {
		_, row, _ := strings.Cut(text, "\n| `"+field+"` |")
		row, _, _ = strings.Cut(row, "\n")
		for _, v := range values {
			if !strings.Contains(row, "`"+v+"`") {
				t.Errorf("%s does not name the %s %q", recordPage, field, v)
			}
		}
	}
}
