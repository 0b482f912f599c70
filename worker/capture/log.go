package capture

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/logs"
	"busbw/worker/judge"
)

// Checking a text takes far longer than importing it, so a long one is thinned. The numbers are our choice.
const (
	// MaxWholeLogBytes is the size up to which the log of a job is checked whole. For other text, that is MaxBytes.
	MaxWholeLogBytes = 4 << 20
	// maxRepeats is how many lines of a thinned text may differ only in their numbers.
	maxRepeats = 1024
	// maxSamples is how many more of them are kept apart, to tell whether a tool has printed them.
	maxSamples = 16
	// maxOrdinaryBytes is the size of a thinned text beyond which it keeps only the lines of the kernel and of NCCL.
	maxOrdinaryBytes = MaxBytes / 2
)

// isOfKernel finds the messages of the kernel and its drivers, with any prefix.
var isOfKernel = lazyregexp.AnyWord("kernel: ", "nvrm", "xid", "nvidia-nvswitch", "amdgpu", "mlx5_core", "pcieport", "aer:")

// A Log is a writer that keeps of a text of any length what the checks need. The zero value is ready to use.
type Log struct {
	text      bytes.Buffer
	lineStart int // of the last line in text, which is not whole yet

	keepsSteps bool // of NCCL's initialization, by which each node is judged
	isOfJob    bool
	hasGaps    bool // lines were dropped, so the others have new numbers
	tooLong    bool

	callers map[string]bool // the threads that have called NCCL since the last other line
	repeats map[string]int  // by the shape of a line; nil until the text is thinned
	shape   []byte          // of the last line
	samples bytes.Buffer    // of the lines that were too frequent
}

func (l *Log) Write(p []byte) (int, error) {
	for piece := range bytes.Lines(p) {
		if l.text.Len()+len(piece) > MaxBytes {
			l.thin()
		}
		if l.tooLong = l.tooLong || l.text.Len()+len(piece) > MaxBytes; l.tooLong {
			break
		}
		l.text.Write(piece)
		if piece[len(piece)-1] == '\n' {
			l.endLine()
		}
	}
	return len(p), nil
}

func (l *Log) endLine() {
	line := l.text.Bytes()[l.lineStart:]
	l.isOfJob = l.isOfJob || bytes.Contains(line, []byte("NCCL INFO ")) || bytes.Contains(line, []byte("# nThread"))
	if !l.keeps(line) {
		l.text.Truncate(l.lineStart)
		l.hasGaps = true
	}
	if l.lineStart = l.text.Len(); l.isOfJob && l.text.Len() > MaxWholeLogBytes {
		l.thin()
	}
}

// thin passes the text so far through the rules for a long one, which apply from then on.
func (l *Log) thin() {
	if l.repeats != nil {
		return
	}
	whole := l.text.Bytes()
	l.text, l.lineStart, l.callers, l.repeats = bytes.Buffer{}, 0, nil, map[string]int{}
	_, _ = l.Write(whole) // it cannot fail
}

// keeps reports whether the checks need a line. They do not need a call of NCCL that only repeats that its thread runs, and such
// lines are nearly all of a job's log.
func (l *Log) keeps(line []byte) bool {
	if caller := nccllog.Caller(line); caller != nil {
		if l.callers[string(caller)] {
			return false
		}
		if l.callers == nil {
			l.callers = map[string]bool{}
		}
		l.callers[string(caller)] = true
		return true
	}
	isKept := l.repeats == nil || l.isRare(line) || l.mayShowFault(string(line))
	if isKept {
		clear(l.callers)
	}
	return isKept
}

// isRare counts a line among those that differ only in their numbers and spaces.
func (l *Log) isRare(line []byte) bool {
	if l.text.Len() > maxOrdinaryBytes {
		return false
	}
	l.shape = l.shape[:0]
	for word := range bytes.FieldsSeq(line) {
		if digit := bytes.IndexAny(word, "0123456789"); digit >= 0 {
			word = word[:digit]
		}
		l.shape = append(append(l.shape, word...), ' ')
	}
	earlier := l.repeats[string(l.shape)]
	if earlier == maxRepeats+maxSamples {
		return false
	}
	l.repeats[string(l.shape)]++
	if earlier >= maxRepeats && !l.mayShowFault(string(line)) {
		l.samples.Write(line)
	}
	return earlier < maxRepeats
}

// checkDropped returns an error if thinning has dropped the output of a tool, which repeats its lines for each device.
func (l *Log) checkDropped() error {
	if got, _ := (&Log{text: l.samples}).judge("", 0, nil); len(got.outputs) > 0 {
		return fmt.Errorf("%w: a long log has the output of a tool too often; save that in a file of its own", textio.ErrTooLong)
	}
	return nil
}

func (l *Log) mayShowFault(line string) bool {
	if l.keepsSteps {
		if step, _ := nccllog.ParseStep(line); step != nccllog.NoStep {
			return true
		}
	}
	return strings.Contains(line, "NCCL WARN") || isOfKernel(line)
}

// errTooLong is the error for a text of which too much is needed.
var errTooLong = fmt.Errorf("%w: more than %d MiB of text", textio.ErrTooLong, MaxBytes>>20)

// Problems returns the warnings and failures in the text of a log, except those that package nccllog finds by itself.
func (l *Log) Problems(job *imports.Job) ([]record.Finding, error) {
	if l.text.Len() > MaxWholeLogBytes {
		l.thin()
	}
	if l.tooLong {
		return nil, errTooLong
	}
	if l.hasGaps {
		job = nil
	}
	got, _ := l.judge("", 0, job) // it fails if the text holds nothing but the benchmark
	ofJob := []string{findingid.NCCLMessage, findingid.TestFailure, findingid.Output}
	return sliceutil.Filter(logs.FollowLostPeers(got.Findings, got.Writers), func(f record.Finding) bool {
		isKnown := slices.Contains(ofJob, f.ID) || f.ID == findingid.GPUDirect && !judge.ShowsPeerModule(f)
		return !isKnown && (f.Verdict == record.Warn || f.Verdict == record.Fail)
	}), l.checkDropped()
}
