package imports

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/conclusion"
	"busbw/reports/findingid"
	"busbw/reports/imports/nccltests"
	"busbw/reports/nccllog"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// Ends summarizes how the runs of one or more texts ended, which their records alone do not show.
type Ends struct {
	wrong, hung, failed, truncated, partial int // numbers of runs
	unread                                  int // runs of which no row could be read, or that have only a summary
	bad                                     bool
	texts                                   int
	broken                                  []string        // the text of each run that failed or hung
	empty                                   []string        // the texts without a test
	paths                                   []ncclpath.Path // of each log
	irregular                               string          // of the first run that has one
	unchecked                               string          // likewise
	// The cause and the remedy come from the first bad text that has one.
	cause, next string
}

// Add adds the runs of a text.
func (e *Ends) Add(t *Text) {
	e.Join(t.stored)
	e.texts++
	if !t.Own {
		e.paths = append(e.paths, t.path)
	}
	for i := range t.Runs {
		w := &t.Runs[i]
		if e.irregular == "" && w.Irregular != "" {
			e.irregular = fmt.Sprintf("%s (%s)", w.Irregular, textfmt.SanitizeCell(filepath.Base(w.Run)))
		}
		e.unchecked = cmp.Or(e.unchecked, w.Unchecked)
		if w.Failed {
			e.wrong++
		}
		if w.State == Hang || w.State == Failed {
			e.broken = append(e.broken, textfmt.Sanitize(t.Name, 200))
		}
		switch w.State {
		case Hang:
			e.hung++
		case Failed:
			e.failed++
		case NoSummary:
			e.truncated++
		case Partial:
			e.partial++
		case Unreadable, Summary:
			e.unread++
		}
	}
	if t.Records == 0 && len(t.Runs) == 0 && t.Attachments.Empty() && !t.Bad() {
		e.empty = append(e.empty, textfmt.Sanitize(t.Name, 200))
	}
	if bad := t.Bad(); e.cause == "" || bad && !e.bad {
		if cause, next := t.cause(); cause != "" {
			e.cause, e.next = cause, next
		}
		e.bad = e.bad || bad
	}
}

// Join adds the runs of another file.
func (e *Ends) Join(o Ends) {
	e.wrong += o.wrong
	e.hung += o.hung
	e.failed += o.failed
	e.truncated += o.truncated
	e.partial += o.partial
	e.unread += o.unread
	e.texts += o.texts
	e.broken = append(e.broken, o.broken...)
	e.irregular = cmp.Or(e.irregular, o.irregular)
	e.unchecked = cmp.Or(e.unchecked, o.unchecked)
	e.paths = append(e.paths, o.paths...)
	e.empty = append(e.empty, o.empty...)
	if e.cause == "" || o.bad && !e.bad && o.cause != "" {
		e.cause, e.next = o.cause, o.next
	}
	e.bad = e.bad || o.bad
}

// Paths returns the path that NCCL took in each log. It is nil if all texts are results files.
func (e *Ends) Paths() []ncclpath.Path { return e.paths }

const nextCheck = conclusion.NextCheck + "  # on the nodes of the test"

// cause returns why a text has no good result, and what to do about it. In order of precedence: the ranks formed no
// communicator, a run's own error, a failure or warning among the findings, a straggler.
func (t *Text) cause() (cause, next string) {
	of := func(f *record.Finding) (string, string) { return summarize(f), f.Remedy }
	if len(t.Findings) > 0 && t.Findings[0].ID == findingid.SeparateWorlds && t.Findings[0].Verdict == record.Fail {
		return of(&t.Findings[0])
	}
	for i := range t.Runs {
		w := &t.Runs[i]
		switch {
		case w.Cause != "":
			return w.Cause, cmp.Or(w.Remedy, nextCheck)
		case w.Low:
			return nccltests.TooLow, nextCheck
		}
	}
	for _, v := range []record.Verdict{record.Fail, record.Warn} {
		for i := range t.Findings {
			if f := &t.Findings[i]; f.Verdict == v && (v == record.Fail || t.Records == 0) {
				return of(f)
			}
		}
	}
	if f := nccllog.SlowCause(t.Findings); f != nil && !t.Bad() { // it does not explain a failure
		return of(f)
	}
	if t.straggler != "" {
		return t.straggler, stragglerRemedy
	}
	return "", ""
}

// summarize returns "subject: value".
func summarize(f *record.Finding) string {
	return f.Subject + ": " + strings.TrimPrefix(f.Got, f.Subject+": ")
}

// MarkFailed adds to the records of a text why it is bad, since a results file has no findings. It does nothing
// if the text is not bad, or has no other fault than wrong data.
func (t *Text) MarkFailed(results []record.Result) {
	var ends Ends
	ends.Add(t)
	ends.MarkFailed(results)
}

// Failure returns why the texts of e are bad, or "" if they have no other fault than wrong data. results are theirs.
func (e *Ends) Failure(results []record.Result) string {
	if !e.bad || e.cause == "" && e.failed+e.hung == 0 && record.HasWrongData(results) {
		return ""
	}
	return cmp.Or(e.cause, e.Reason(nil))
}

// MarkFailed is like [Text.MarkFailed], for the texts of e.
func (e *Ends) MarkFailed(results []record.Result) {
	cause := e.Failure(results)
	if cause == "" {
		return
	}
	for i := range results {
		if r := &results[i]; r.Error == "" && r.Stated != nil {
			stated := *r.Stated // records may share it
			stated.Failure, r.Stated = cause, &stated
			r.Notes = append(slices.Clip(r.Notes), record.LogFailureNote+cause)
		}
	}
}

// addStored adds what a stored record says about the log from which it was imported.
func (e *Ends) addStored(r *record.Result) {
	if cause := r.LogFailure(); cause != "" {
		e.Join(Ends{bad: true, cause: cause})
	} else if r.IsImported() && r.Error != "" {
		e.Join(Ends{bad: true, failed: 1})
	}
}

// Reason says why a conclusion of e and results fails.
func (e *Ends) Reason(results []record.Result) string {
	switch {
	case e.wrong > 0:
		return "wrong data in " + tests(e.wrong)
	case record.HasWrongData(results):
		return "wrong data"
	case e.failed+e.hung > 0:
		return tests(e.failed+e.hung) + " failed or hung"
	case e.bad && e.cause != "":
		return e.cause
	}
	return "a test has no result"
}

// Conclude extends [conclusion.Summarize] with the runs that have no result.
func (e *Ends) Conclude(results []record.Result) conclusion.Conclusion {
	var measured []record.Result
	for _, r := range results {
		if r.Error == "" || !r.IsImported() { // otherwise it stands for a run without a result
			measured = append(measured, r)
		}
	}
	c := conclusion.Summarize(measured)
	wrongRows := record.HasWrongData(measured)
	if e.wrong > 0 && !wrongRows { // only a summary reports it
		c.Data = "FAILED: wrong data in " + tests(e.wrong)
	}
	if (len(measured) == 0 || measured[0].IsImported()) && (wrongRows || e.wrong > 0) {
		c.Next = conclusion.NextAfterWrongLog(measured)
	}
	if e.unchecked != "" {
		c.Data += " (" + e.unchecked + ")"
	}
	for _, x := range []struct {
		n    int
		what string
	}{
		{e.failed, "FAILED"},
		{e.hung, "hung or killed before the first row"},
	} {
		if x.n > 0 {
			c.Data += fmt.Sprintf("; %s %s", tests(x.n), x.what)
		}
	}
	if e.texts > 1 && len(e.broken) > 0 {
		c.Data += " (" + textfmt.List(sliceutil.Distinct(e.broken), 2) + ")"
	}
	for _, gap := range e.Gaps(measured) {
		c.AddUnjudged(gap)
	}
	if e.bad {
		c.Verdict = record.Fail
	} else {
		c.Note = cmp.Or(c.Note, e.irregular)
	}
	switch {
	case e.cause != "":
		c.Behind = e.cause
		// After wrong data, the launcher reports the test's exit status, which has no remedy.
		if isWrong := wrongRows || e.wrong > 0; !isWrong || e.bad && e.next != "" {
			c.Next = e.next
		}
	case e.truncated+e.partial > 0 && c.Next == "":
		c.Next = conclusion.NextWholeLog
	case e.unread > 0 && c.Next == "":
		c.Next = "import the whole output of the test, as it was printed"
	}
	return c
}

// Gaps names what the texts lack. results are theirs; those that were stored show which of their tests fell short.
func (e *Ends) Gaps(results []record.Result) (gaps []string) {
	cut, sparse := map[string]bool{}, map[string]bool{} // by run
	for i := range results {
		switch r := &results[i]; {
		case r.Stated == nil || r.Error != "":
		case r.Stated.Cut:
			cut[r.Run] = true
		case r.Stated.MaxBytes > 0:
			sparse[r.Run] = true
		}
	}
	if n := max(e.truncated, len(cut)); n > 0 {
		gaps = append(gaps, "the rest of "+tests(n)+" without a summary (truncated or still running)")
	}
	if n := max(e.partial, len(sparse)); n > 0 {
		gaps = append(gaps, "some of the sizes that "+tests(n)+" planned (rows missing)")
	}
	if e.unread > 0 {
		gaps = append(gaps, "the sizes of "+tests(e.unread)+" without a readable row")
	}
	if len(e.empty) > 0 {
		gaps = append(gaps, textfmt.Some(e.empty)+" (no results)")
	}
	return gaps
}

// Attach returns the findings of an import and its conclusion c, for a page or a JUnit report. These are read without the
// exit status and the summary, so a warning too becomes the first line of the conclusion.
func (e *Ends) Attach(c conclusion.Conclusion, findings []record.Finding) conclusion.Attachments {
	i := slices.IndexFunc(findings, func(f record.Finding) bool { return f.Verdict == record.Warn })
	if c.OK() && i >= 0 {
		c.Verdict, c.Nodes = record.Warn, "WARN: "+summarize(&findings[i])
	}
	if _, reason, _ := strings.Cut(c.Nodes, ": "); c.Behind == reason {
		c.Behind = ""
	}
	return conclusion.Attachments{Said: &c, Findings: findings}
}

func tests(n int) string { return textfmt.Count(n, "test") }
