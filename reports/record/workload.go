package record

import "fmt"

// Logged describes the calls in a job's log for which a result of --workload stands.
type Logged struct {
	Calls    int64   `json:"calls"`     // of all sizes from MinBytes to MaxBytes
	MinBytes int64   `json:"min_bytes"` // the smallest of these sizes
	MaxBytes int64   `json:"max_bytes"`
	Share    float64 `json:"share"` // of calls × bytes of the whole log, 0 to 1

	// The shares of the log that are never measured. They are the same in all results of a run.
	OnceShare float64 `json:"once_share,omitempty"` // cases with a single call, which belong to the start of the job
	SendShare float64 `json:"send_share,omitempty"`
}

// Check returns an error unless l can weigh a result. l may be nil.
func (l *Logged) Check() error {
	isShare := func(x float64) bool { return x >= 0 && x <= 1 }
	switch {
	case l == nil:
	case l.Calls < 1 || l.MinBytes < 1 || l.MaxBytes < l.MinBytes:
		return fmt.Errorf("%d logged calls of %d to %d B: expected at least one call, and ascending sizes", l.Calls, l.MinBytes, l.MaxBytes)
	case !isShare(l.Share) || !isShare(l.OnceShare) || !isShare(l.SendShare):
		return fmt.Errorf("shares of a log of %g, %g and %g: expected 0 to 1", l.Share, l.OnceShare, l.SendShare)
	}
	return nil
}
