package imports

import (
	"bytes"

	"busbw/reports/base/textio"
	"busbw/reports/imports/perftest"
	"busbw/reports/imports/token"
)

// This file undoes what people and their scripts do to a log before they pass it on. Each function serves one odd kind
// of input. Do not add more: refuse such input clearly instead.

// parseEscaped parses a line, which may be a whole log in one JSON string, as Ansible prints a command's stdout.
func (l *logReader) parseEscaped(line []byte) {
	const minEscaped = 300 // bytes; less than any table
	if len(line) <= minEscaped || bytes.Count(line, []byte(`\n`)) <= 5 || !bytes.Contains(line, []byte("busbw")) {
		l.parseLine(line)
		return
	}
	l.job.LineTruncated = false
	for piece := range bytes.SplitSeq(line, []byte(`\n`)) {
		if i := bytes.LastIndex(piece, []byte(`": "`)); i >= 0 {
			piece = piece[i+4:]
		}
		l.parseLine(bytes.ReplaceAll(piece, []byte(`\t`), []byte("\t")))
	}
}

// parseEdited undoes manual edits of a line and dispatches it.
func (l *logReader) parseEdited(p *process, t []byte) {
	t = trimComment(p, trimBold(t))
	if token.IsElision(t) {
		p.nccl.MarkElided()
	}
	if isFailedRow(t) {
		p.nccl.FailRow(t)
		return
	}
	left, right, ok := cutSideBySide(t)
	if !ok {
		l.dispatch(p, trimRemark(t))
		return
	}
	l.dispatch(p, left)
	other := l.process(p.Label + "|")
	other.Label = "" // another run, not another rank
	l.dispatch(other, right)
}

// trimBold removes Markdown's emphasis from the numbers of a row: **80.00**.
func trimBold(t []byte) []byte {
	if bytes.IndexByte(t, '*') < 0 {
		return t
	}
	if plain := bytes.TrimSpace(bytes.ReplaceAll(t, []byte("**"), nil)); token.LooksLikeOutput(plain) || t[0] >= '0' && t[0] <= '9' {
		return plain
	}
	return t
}

// trimComment removes the number sign from a table of perftest that is quoted in a script's comment.
func trimComment(p *process, t []byte) []byte {
	if t[0] != '#' {
		return t
	}
	rest := bytes.TrimSpace(t[1:])
	if bytes.HasPrefix(rest, []byte("#bytes")) || perftest.IsOpen(p.Stream) && token.LooksLikeOutput(rest) && rest[0] != '#' {
		return rest
	}
	return t
}

// trimRemark removes a remark after a row: "<- slow".
func trimRemark(t []byte) []byte {
	for _, mark := range [...]string{"<-", "<=", "←"} {
		if i := bytes.Index(t, []byte(mark)); i > 0 && token.LooksLikeOutput(t[:i]) {
			return bytes.TrimRight(t[:i], " \t<")
		}
	}
	return t
}

// isFailedRow reports whether a script wrote FAILED after the numbers of a row.
func isFailedRow(t []byte) bool {
	if c := t[len(t)-1]; c >= '0' && c <= '9' || len(t) > 400 || !bytes.Contains(t, []byte("FAIL")) {
		return false
	}
	f := bytes.FieldsFunc(t, func(c rune) bool { return c == ' ' || c == '\t' || c == ',' || c == ';' || c == '|' })
	n := len(f)
	return n > 3 && textio.IsFailure(string(f[n-1])) && token.AllNumbers(f[n-4:n-1])
}

// cutSideBySide splits a line of two tables with a vertical bar between them.
func cutSideBySide(t []byte) (left, right []byte, ok bool) {
	left, right, ok = bytes.Cut(t, []byte("|"))
	if !ok || bytes.IndexByte(right, '|') >= 0 || !token.LooksLikeOutput(left) || !token.LooksLikeOutput(right) {
		return nil, nil, false
	}
	return bytes.TrimSpace(left), bytes.TrimSpace(right), true
}
