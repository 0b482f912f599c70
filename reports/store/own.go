package store

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"

	"busbw/reports/base/atomicfile"
)

func resultsKind() atomicfile.Kind {
	return atomicfile.Kind{Name: "a results file of busbw", Matches: isResultsFile}
}

var errForeignLine = errors.New("a line of another program")

// isResultsFile reports whether a file has a valid record and no JSON of another program. Damaged lines may be among the
// records. A file that was cut off within its first record counts too, and so does a compressed file without text.
func isResultsFile(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return false
	}
	defer f.Close()
	var hasRecord, hasOther bool
	err = eachLine(f, path, func(_ int, line []byte, complete bool) error {
		switch {
		case IsRecords(line) && hasRecord:
		case IsRecords(line) && isRecord(line):
			hasRecord = true
		case !IsRecords(line) && json.Valid(line):
			return errForeignLine
		case !complete && beginsRecord(line):
		default:
			hasOther = true
		}
		return nil
	})
	_, isCut := errors.AsType[*truncatedError](err)
	return (err == nil || isCut) && (hasRecord || !hasOther)
}

func isRecord(line []byte) bool {
	_, err := decode(line)
	return err == nil
}

// beginsRecord reports whether line may be the first part of what Encode returns.
func beginsRecord(line []byte) bool {
	start := []byte(`{"format":`)
	return !json.Valid(line) && (bytes.HasPrefix(line, start) || bytes.HasPrefix(start, line))
}
