// Package guard keeps a bug in one stage of evaluation from losing the measurements.
package guard

import (
	"fmt"
	"runtime"
	"strings"
)

// Fault is a panic of busbw while it evaluated or wrote its measurements.
type Fault struct {
	Stage string // what was being done
	Cause any    // the value passed to panic
	At    string // function and line
}

func (f *Fault) Error() string {
	return fmt.Sprintf("%s: internal error in busbw (%v, in %s); the measurements are saved", f.Stage, f.Cause, f.At)
}

// Run runs one post-processing stage and converts a panic into a Fault. The measurements and the other stages
// thus survive a bug.
func Run(stage string, do func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = &Fault{stage, p, raised()}
		}
	}()
	return do()
}

// raised returns the function and line of the panic that a deferred function is recovering from.
func raised() string {
	pcs := make([]uintptr, 32)
	frames := runtime.CallersFrames(pcs[:runtime.Callers(3, pcs)]) // skip Callers, this function and the deferred one
	for {
		f, more := frames.Next()
		if !strings.HasPrefix(f.Function, "runtime.") {
			return fmt.Sprintf("%s, line %d", f.Function, f.Line)
		}
		if !more {
			return "an unknown location"
		}
	}
}
