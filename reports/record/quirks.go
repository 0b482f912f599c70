package record

import "strings"

// LogFailureNote begins the note of a record whose imported log failed.
const LogFailureNote = "the imported log FAILED: "

// LogFailure returns why the log failed from which r was imported, or "". Release 133c6168 stored only the note.
func (r *Result) LogFailure() string {
	if r.Stated == nil {
		return ""
	}
	for _, note := range r.Notes {
		if cause, ok := strings.CutPrefix(note, LogFailureNote); ok && r.Stated.Failure == "" {
			return cause
		}
	}
	return r.Stated.Failure
}
