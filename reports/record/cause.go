package record

import (
	"cmp"
	"slices"
)

// A CauseRank says how well a finding explains why a job failed. The values are stored.
type CauseRank int

// The ranks, from the best explanation to the worst.
const (
	KnownCause CauseRank = iota // a fatal message whose cause is known, or a failed check
	ShownCause                  // what else a log shows to be wrong, such as an address that no other node can reach
	OwnError                    // an error of unknown cause that does not follow from another node
	LostPeer                    // it says only where to look
	Clue                        // a timeout, a warning of unknown cause, or a difference that healthy nodes have too
	Guess
	notACause
)

func (f *Finding) causeRank() CauseRank {
	if f.Verdict != Fail && f.Rank == KnownCause { // it did not end a job, and nothing suggests that
		return notACause
	}
	return f.Rank
}

// A Retry is the setting with which a remedy proposes to repeat a job. The values are stored.
type Retry struct {
	Name      string `json:"name"`
	Value     string `json:"value,omitempty"`     // "" to unset the variable
	Otherwise string `json:"otherwise,omitempty"` // the remedy if that has been tried
}

// FirstCause returns the finding that best explains a failure, and of equal ones the first. It returns nil if there are no findings.
// All commands rank causes with it.
func FirstCause(findings []*Finding) *Finding {
	if len(findings) == 0 {
		return nil
	}
	return slices.MinFunc(findings, func(a, b *Finding) int { return int(a.causeRank() - b.causeRank()) })
}

// CompareCauses orders the causes of several logs by rank, and then by their words, so that the order of the logs does not matter.
func CompareCauses(a, b Finding) int {
	return cmp.Or(cmp.Compare(a.causeRank(), b.causeRank()), cmp.Compare(a.Remedy, b.Remedy), cmp.Compare(a.Got, b.Got))
}
