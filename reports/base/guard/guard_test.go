package guard

import (
	"errors"
	"strings"
	"testing"
)

// A panic becomes an error that names the stage and the location.
func TestGuard(t *testing.T) {
	var none []int
	err := Run("judging pairs", func() error { none[0]++; return nil })
	var f *Fault
	if !errors.As(err, &f) || f.Stage != "judging pairs" || !strings.Contains(f.At, "TestGuard") {
		t.Errorf("%v (%+v); want the stage and this test as the place", err, f)
	}
	want := errors.New("x")
	if err := Run("writing", func() error { return want }); err != want {
		t.Errorf("%v; want the error as it is", err)
	}
}
