package measure

import (
	"errors"
	"fmt"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// ErrHungInP2P marks a hang between the GPUs of one node. Its text is the hint.
var ErrHungInP2P = errors.New(record.SuspectP2P)

// isHang reports whether a launch timed out without an error of any node.
func isHang(err error) bool {
	f, ok := errors.AsType[*launch.Failure](err)
	return ok && f.TimedOut
}

// markHang marks the result of a case that err has ended, if that is a hang. It returns err with the hint for a hang within a node.
func markHang(res *record.Result, err error) error {
	if !isHang(err) {
		return err
	}
	res.ErrorKind = record.ErrorHang
	if res.MayHaveHungInP2P() {
		return fmt.Errorf("%w; %w", err, ErrHungInP2P)
	}
	return err
}
