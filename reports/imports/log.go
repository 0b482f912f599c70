package imports

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textio"
	"busbw/reports/imports/lineprefix"
	"busbw/reports/imports/nccllog"
	"busbw/reports/imports/nccltests"
	"busbw/reports/imports/parser"
	"busbw/reports/imports/perftest"
	"busbw/reports/imports/tables"
	"busbw/reports/imports/token"
)

const (
	maxLine      = 64 << 10 // longer lines are truncated
	maxProcesses = 4096     // further labels are ignored
)

// logReader passes each line of a text to the parsers of the process that printed it.
type logReader struct {
	*parser.Sink
	readers      []toolReader
	job          *nccltests.Job
	calls        *nccllog.Calls
	byLabel      map[string]*process
	processes    []*process // in order of appearance
	unknownTable tables.Unknown
	remoteExits  []remoteExit
	journal      *Journal // nil unless the text begins like one
}

// process holds the parsers for the lines with one launcher's label.
type process struct {
	*parser.Stream
	readers             []parser.Reader
	nccl                *nccltests.Reader
	firstLine, lastLine int
}

// hasOtherTest reports whether the test of another tool than nccl-tests is open.
func (p *process) hasOtherTest() bool { return p.Test() != nil && p.Test() != parser.Test(p.nccl) }

// readLines parses a text line by line.
func readLines(sink *parser.Sink, job *nccltests.Job, calls *nccllog.Calls, in *textio.Text) error {
	l := &logReader{Sink: sink, readers: readers(), job: job, calls: calls, byLabel: map[string]*process{}}
	if head := in.Peek(headBytes); bytes.Contains(head, []byte(kernelTag)) {
		l.journal = new(Journal)
		for line := range bytes.Lines(head) { // other programs may log before the kernel does
			l.journal.Learn(line)
		}
	}
	for sink.Err() == nil {
		line, err := in.Next(maxLine)
		sink.LineNo = in.Line
		if err == nil {
			l.job.LineTruncated = in.Unterminated
			l.calls.Parse(line)
			l.parseEscaped(line)
			continue
		}
		switch {
		case errors.Is(err, io.ErrUnexpectedEOF):
			l.Warn(l.LineNo, "the compressed file is truncated here")
			l.Damage = fmt.Errorf("%s:%d: the compressed file is truncated here", l.Name, l.LineNo)
			err = nil
		case errors.Is(err, io.EOF):
			err = nil
		default:
			err = fmt.Errorf("%s:%d: %w", l.Name, l.LineNo, err)
		}
		l.finish()
		return err
	}
	return sink.Err()
}

// process returns the process with a label, which it creates on first use.
func (l *logReader) process(label string) *process {
	if p := l.byLabel[label]; p != nil {
		return p
	}
	if len(l.byLabel) >= maxProcesses && label != "" {
		return l.process("")
	}
	p := &process{Stream: &parser.Stream{Sink: l.Sink, Label: label}, firstLine: l.LineNo}
	p.nccl = l.job.NewReader(p.Stream)
	for _, r := range l.readers {
		p.readers = append(p.readers, r.new(p.Stream))
	}
	l.byLabel[label] = p
	l.processes = append(l.processes, p)
	return p
}

// parseLine removes NCCL's messages and all prefixes from a line, and passes the rest to its process.
func (l *logReader) parseLine(line []byte) {
	if l.journal != nil {
		l.journal.Learn(line)
		l.job.LineIsForeign = l.journal.IsForeign(line)
	}
	if isKernelMessage(line) {
		return
	}
	line = l.job.NCCL.Parse(line, l.LineNo) // most of a large log is NCCL's
	if len(line) == 0 {
		return
	}
	l.parseRemoteExit(line)
	l.HasGPUMatrix = l.HasGPUMatrix || containsAny(line, "GPU(column)", "P2P=")
	stripped := lineprefix.Strip(line, token.LooksLikeOutput)
	label, text := stripped.Label, nccltests.TrimUnknownPrefix(stripped.Text)
	if label == "" {
		label, text = l.cutHost(text)
	}
	if len(text) == 0 {
		return
	}
	l.job.LabelInLine = stripped.Inline
	l.job.Labelled = l.job.Labelled || label != ""
	p := l.process(label)
	p.lastLine = l.LineNo
	l.parseEdited(p, text)
}

// cutHost removes the host label of pdsh or clush from a line of perftest, or from the rest of an interrupted row.
// Many lines of perftest look like "key: value", so a label counts only from the host's first line of perftest on.
func (l *logReader) cutHost(t []byte) (host string, rest []byte) {
	host, indented, ok := lineprefix.CutHost(t)
	if !ok {
		return "", t
	}
	if p := l.byLabel[host]; p != nil && (perftest.IsOpen(p.Stream) || p.nccl.InRow()) || perftest.Begins(indented) {
		return host, bytes.TrimSpace(indented)
	}
	return "", t
}

var rowStart = lazyregexp.New(`^\d\w*\s+\d`)

// dispatch offers a line without prefixes to the parsers of a process.
func (l *logReader) dispatch(p *process, t []byte) {
	t = p.nccl.Rejoin(t)
	if len(t) == 0 || t[0] == '|' && len(bytes.Trim(t, "|-: ")) == 0 { // a Markdown rule
		return
	}
	if !tables.IsOpen(p.Stream) {
		l.unknownTable.Observe(t, l.LineNo)
		t = p.nccl.FromCells(t)
		if len(t) == 0 {
			return
		}
	}
	// Only nccl-tests has rows that can be read without a header.
	otherOpen := p.hasOtherTest()
	if otherOpen || t[0] < '0' || t[0] > '9' {
		for _, r := range p.readers {
			if !r.Line(t) {
				continue
			}
			if p.hasOtherTest() {
				l.job.EmitFinished()
			}
			return
		}
	}
	if otherOpen && !l.job.LineTruncated && rowStart.Match(t) {
		p.Skipped++
	}
	p.nccl.Line(t)
}

// finish ends all open tests and adds the findings about the text as a whole.
func (l *logReader) finish() {
	for _, p := range l.processes {
		p.nccl.Flush()
		p.End()
	}
	l.job.End(l.Sink)
	l.SkipsHost(l.job.NCCL.DamagedHost.Line, l.job.NCCL.DamagedHost.Text)
	l.job.Report(l.Sink)
	l.reportSeparateRuns()
	l.reportHostsWithoutTest()
	l.Findings = append(l.Findings, slowNICs(l.NICRates, l.Runs)...)
	switch {
	case l.LineNo == 0:
		l.Warn(0, "it is empty")
	case len(l.Runs) > 0 || len(l.Findings) > 0 || !l.calls.IsEmpty() || l.calls.HasMessages:
	case l.unknownTable.HasRows:
		l.Warn(l.unknownTable.Line,
			"a table with the columns %.200s is not recognized: expected columns named size (in bytes), time (in µs) and busbw (in GB/s)",
			strings.Join(l.unknownTable.Columns, ", "))
	default:
		l.Warn(l.LineNo, "unrecognized input: expected the output of nccl-tests, rccl-tests, %s, or a results file; "+
			"busbw report also reads pair tables, and the output of ibstat, lspci and similar tools", toolNames())
	}
}
