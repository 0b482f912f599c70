package measure

import (
	"errors"
	"fmt"

	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// ErrHungInP2P marks a hang between the GPUs of one node. Its text is the hint.
var ErrHungInP2P = errors.New(record.SuspectP2P)

type p2pHangError struct{ error }

func (e p2pHangError) Unwrap() []error { return []error{e.error, ErrHungInP2P} }

// withHangHint adds the hint to an error of markHang. An acceptance repeats its errors, so it has the hint in its conclusion instead.
func withHangHint(err error) error {
	if errors.Is(err, ErrHungInP2P) {
		return fmt.Errorf("%w; %w", err, ErrHungInP2P)
	}
	return err
}

// isHang reports whether a launch timed out without an error of any node.
func isHang(err error) bool {
	f, ok := errors.AsType[*launch.Failure](err)
	return ok && f.TimedOut
}

// markHang marks the result of a case that err has ended, if that is a hang. After a hang within a node, the error that it
// returns has the text of err, and matches ErrHungInP2P.
func markHang(res *record.Result, err error) error {
	if !isHang(err) {
		return err
	}
	res.ErrorKind = record.ErrorHang
	if res.MayHaveHungInP2P() {
		return p2pHangError{err}
	}
	return err
}
