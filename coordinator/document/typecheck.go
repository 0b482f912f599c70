package document

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/ast"

	"busbw/reports/base/textfmt"
)

// A fieldError is about the field at a path such as ports[1].gbps.
type fieldError struct{ path, message string }

func (e *fieldError) Error() string { return e.message }

// withLine adds the line of the field in a document.
func (e *fieldError) withLine(document ast.Node) error {
	finder := &lineFinder{path: "$." + e.path}
	ast.Walk(finder, document)
	if finder.line == 0 {
		return e
	}
	return fmt.Errorf("line %d: %w", finder.line, e)
}

// A lineFinder finds the line of the first node with a path.
type lineFinder struct {
	path string
	line int
}

// Visit implements ast.Visitor.
func (f *lineFinder) Visit(n ast.Node) ast.Visitor {
	if f.line == 0 && n != nil && n.GetPath() == f.path {
		f.line = n.GetToken().Position.Line
	}
	return f
}

// checkType returns an error that names the first field whose value does not fit type t. Types with their own
// unmarshaler are left to the decoder.
func checkType(path string, t reflect.Type, v any) *fieldError {
	for t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	if v == nil || hasUnmarshaler(t) {
		return nil
	}
	wrong := func(want string) *fieldError {
		return &fieldError{path, fmt.Sprintf("%s is %s: expected %s", cmp.Or(path, "the document"), formatValue(v), want)}
	}
	switch t.Kind() {
	case reflect.Struct:
		all, ok := v.(map[string]any)
		if !ok {
			return wrong("fields: " + strings.Join(fieldNames(t), ", "))
		}
		return checkFields(path, t, all)
	case reflect.Slice:
		all, ok := v.([]any)
		if !ok {
			return wrong("a list")
		}
		for i, x := range all {
			if err := checkType(fmt.Sprintf("%s[%d]", path, i), t.Elem(), x); err != nil {
				return err
			}
		}
	case reflect.Int, reflect.Int64:
		if !isInteger(v) {
			return wrong("a whole number")
		}
	case reflect.Float64:
		if _, ok := Number(v); !ok {
			return wrong("a number")
		}
	case reflect.Bool:
		if _, ok := v.(bool); !ok {
			return wrong("true or false")
		}
	case reflect.String:
		switch v.(type) {
		case map[string]any, []any:
			return wrong("text")
		}
	}
	return nil
}

// checkFields checks the fields in sorted order, so that the error is deterministic.
func checkFields(path string, t reflect.Type, all map[string]any) *fieldError {
	names := slices.Sorted(maps.Keys(all))
	known := fieldNames(t)
	for _, name := range names {
		full := name
		if path != "" {
			full = path + "." + name
		}
		i := slices.Index(known, name)
		if i < 0 || name == "" {
			keys := slices.DeleteFunc(known, func(k string) bool { return k == "" })
			near := "expected one of " + strings.Join(keys, ", ")
			if k := Nearest(name, keys); k != "" {
				near = fmt.Sprintf("did you mean %q?", k)
			}
			return &fieldError{full, fmt.Sprintf("unknown field %q: %s", textfmt.Sanitize(full, maxQuote), near)}
		}
		if err := checkType(full, t.Field(i).Type, all[name]); err != nil {
			return err
		}
	}
	return nil
}

// fieldNames returns the YAML key of each field of a struct, or "" for a field without one.
func fieldNames(t reflect.Type) (names []string) {
	for i := range t.NumField() {
		name, _, _ := strings.Cut(t.Field(i).Tag.Get("yaml"), ",")
		names = append(names, name)
	}
	return names
}

func hasUnmarshaler(t reflect.Type) bool {
	p := reflect.PointerTo(t)
	return p.Implements(reflect.TypeFor[yaml.BytesUnmarshaler]()) ||
		p.Implements(reflect.TypeFor[yaml.InterfaceUnmarshaler]()) || t == reflect.TypeFor[yaml.MapSlice]()
}

// Number converts a YAML value to a number. Some numbers, such as 1e3 and 064, are decoded as strings.
func Number(v any) (float64, bool) {
	switch v := v.(type) {
	case int64:
		return float64(v), true
	case uint64:
		return float64(v), true
	case float64:
		return v, true
	case string:
		x, err := strconv.ParseFloat(v, 64)
		return x, err == nil
	}
	return 0, false
}

func isInteger(v any) bool {
	switch v := v.(type) {
	case int64:
		return true
	case uint64:
		return v <= math.MaxInt64
	}
	x, ok := Number(v)
	return ok && x == math.Trunc(x) && math.Abs(x) < 1<<53
}

// formatValue formats a value for an error message.
func formatValue(v any) string {
	switch v := v.(type) {
	case string:
		return strconv.Quote(textfmt.Sanitize(v, maxQuote))
	case map[string]any:
		return "a mapping"
	case []any:
		return "a list"
	}
	return fmt.Sprint(v)
}

// Nearest suggests a known name for a misspelled one: one that it is a prefix of, or one within a small edit
// distance.
func Nearest(name string, known []string) string {
	best, at := "", len(name)/3+1
	for _, k := range known {
		if k == "" {
			continue
		}
		if len(name) > 2 && strings.HasPrefix(k, strings.ToLower(name)) {
			return k
		}
		if d := editDistance(strings.ToLower(name), k); d <= at && d < len(k) {
			best, at = k, d-1
		}
	}
	return best
}

// editDistance returns the Levenshtein distance.
func editDistance(a, b string) int {
	if len(a) > 64 {
		return len(a)
	}
	row := make([]int, len(b)+1)
	for j := range row {
		row[j] = j
	}
	for i := range len(a) {
		left := row[0]
		row[0] = i + 1
		for j := range len(b) {
			cost := left
			if a[i] != b[j] {
				cost++
			}
			left, row[j+1] = row[j+1], min(cost, row[j]+1, row[j+1]+1)
		}
	}
	return row[len(b)]
}
