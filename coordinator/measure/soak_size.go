package measure

import (
	"fmt"
	"time"

	"busbw/reports/store"
	"busbw/reports/terminal"
)

// Memory that the records of a soak take when they are read, in bytes. A test compares the estimate with a file.
const (
	soakRecordBytes = 1556
	pairPortBytes   = 28 // per port and round: half a pair, and a time for each direction
	rankTimeBytes   = 8

	// soakCaseCost is the time of a case besides --time. It is assumed, and low, so that the warning comes early.
	soakCaseCost = 400 * time.Millisecond
)

// soakSize describes one round of a soak.
type soakSize struct {
	records   int
	rankBytes int           // besides soakRecordBytes
	each      time.Duration // --time
}

// maxRounds returns about how many rounds a reader can hold.
func (s soakSize) maxRounds() int {
	return int(1 / store.BudgetShare(s.records, s.records*soakRecordBytes+s.rankBytes))
}

// warnIfTooLarge warns if a soak, after the earlier rounds of its file, may store more than a reader can hold.
func (l *launcher) warnIfTooLarge(s soakSize, earlier int, length time.Duration) {
	fits := time.Duration(max(0, s.maxRounds()-earlier)*s.records) * (s.each + soakCaseCost)
	if length > fits && length != Forever {
		terminal.Notice(l.Errs, fmt.Sprintf("busbw: warning: after about %s, the soak may be too large to read back whole. "+
			"This command stores and judges every round, but later ones would read only the first and the newest. "+
			"To avoid that, shorten --soak", formatMinutes(fits)))
	}
}
