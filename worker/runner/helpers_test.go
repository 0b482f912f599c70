package runner

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// expectWhole compares two values deeply.
func expectWhole(t *testing.T, rule string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s:\ngot  %+v\nwant %+v", rule, got, want)
	}
}

// expectKnown is expectWhole for two values of one type, so want may be an untyped constant.
func expectKnown[T any](t *testing.T, rule string, got, want T) {
	t.Helper()
	expectWhole(t, rule, got, want)
}

// expectPrinted compares values with want, in which spaces separate them.
func expectPrinted(t *testing.T, rule, want string, values ...any) {
	t.Helper()
	expectWhole(t, rule, strings.TrimSpace(fmt.Sprintln(values...)), want)
}

// expectValues is expectPrinted in a test of one rule.
func expectValues(t *testing.T, want string, values ...any) {
	t.Helper()
	expectPrinted(t, t.Name(), want, values...)
}
