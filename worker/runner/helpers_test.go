package runner

import (
	"flag"
	"fmt"
	"os/exec"
	"reflect"
	"strings"
	"testing"

	"busbw/worker/gpu/gputest"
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

// seats limits the tests that run at once. Each pins its ranks to the first CPUs, however many the machine has.
var seats = make(chan struct{}, 4)

// onFakeBy is gputest.OnFakeBy. With -short, which has no tight time limits, the subprocesses of several tests run in parallel.
// It then calls t.Parallel, so its callers must not use t.Setenv or t.Chdir in the parent process.
func onFakeBy(t *testing.T, cmd *exec.Cmd, env ...string) bool {
	t.Helper()
	isShort := flag.Lookup("test.short").Value.String() == "true" // with testing.Short, .ci/longtests would list every caller
	if isShort && !gputest.Child() {
		t.Parallel()
		seats <- struct{}{}
		defer func() { <-seats }()
	}
	return gputest.OnFakeBy(t, cmd, "../gpu", env...)
}
