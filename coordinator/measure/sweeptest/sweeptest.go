// Package sweeptest gives tests the sweeps that busbw has stored.
package sweeptest

import (
	"cmp"
	"errors"

	"busbw/coordinator/measure"
	"busbw/reports/inputs"
)

// Read reads the directory of a sweep as busbw report does. It need not have a launch yet.
func Read(dir string) (*measure.SweepResult, error) {
	set, err := inputs.Read([]string{dir}, inputs.Options{})
	if len(set.Stored) == 0 || err != nil && !errors.Is(err, inputs.ErrNoResults) {
		return nil, cmp.Or(err, errors.New(dir+" holds no sweep"))
	}
	return measure.SweepOf(&set.Stored[0])
}
