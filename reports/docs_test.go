package reports

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/collectives"
	"busbw/reports/record"
	"busbw/reports/render"
)

// fields returns the JSON keys of a struct. Keys of nested structs are joined with a dot.
func fields(t reflect.Type, prefix string) (names []string) {
	for i := range t.NumField() {
		f := t.Field(i)
		n, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names = append(names, prefix+n)
		if f.Type.Kind() == reflect.Pointer && f.Type.Elem().Kind() == reflect.Struct {
			names = append(names, fields(f.Type.Elem(), prefix+n+".")...)
		}
	}
	return names
}

// docs/reference/formats.md lists exactly the fields of the record and the formats, in order.
func TestDocs(t *testing.T) {
	text, err := os.ReadFile("../docs/reference/formats.md")
	if err != nil {
		t.Fatal(err)
	}
	section := func(from, to string) (names []string) {
		_, s, ok1 := strings.Cut(string(text), from)
		s, _, ok2 := strings.Cut(s, to)
		if !ok1 || !ok2 && to != "\x00" {
			t.Fatalf("no section from %q to %q", from, to)
		}
		for _, m := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(s, -1) {
			names = append(names, m[1])
		}
		return names
	}
	if got, want := section("## The record", "## What is derived"), fields(reflect.TypeFor[record.Result](), ""); !slices.Equal(got, want) {
		t.Errorf("fields in docs/reference/formats.md: %q\nfields of Result: %q", got, want)
	}
	if got := section("## Formats", "### The format of nccl-tests"); !slices.Equal(got, render.Formats()) {
		t.Errorf("formats in docs/reference/formats.md: %q, in the program: %q", got, render.Formats())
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

// The row of each field in docs/reference/formats.md names all values that results store in it.
func TestDocsNameStoredValues(t *testing.T) {
	text, err := os.ReadFile("../docs/reference/formats.md")
	if err != nil {
		t.Fatal(err)
	}
	ops := append(constantsBeside(t, "NICLoopback"), record.IncidentOp, record.UnknownOp)
	for _, op := range collectives.Ops() {
		ops = append(ops, op.String())
	}
	for field, values := range map[string][]string{
		"verb": constantsBeside(t, "RunVerb"), "scope": constantsBeside(t, "IntraScope"), "op": ops,
		"engine": constantsBeside(t, "NativeEngine"), "link": append(constantsBeside(t, "LinkMemory"), record.LinkTCP, record.LinkVerbs),
	} {
		_, row, _ := strings.Cut(string(text), "\n| `"+field+"` |")
		row, _, _ = strings.Cut(row, "\n")
		for _, v := range values {
			if !strings.Contains(row, "`"+v+"`") {
				t.Errorf("docs/reference/formats.md does not name the %s %q", field, v)
			}
		}
	}
}
