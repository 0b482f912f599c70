package capture

import (
	"bytes"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/logs"
	"busbw/worker/judge"
)

// MaxBenchmarkBytes bounds a BenchmarkLog, because checking a text takes far longer than importing it.
const MaxBenchmarkBytes = 4 << 20

// A BenchmarkLog is a writer that receives the text of an import, to check what else it shows. The zero value is ready to use.
type BenchmarkLog struct {
	text    bytes.Buffer
	tooLong bool
	hasGaps bool // lines were dropped, so the others have new numbers

	lineStart int             // of the last line in text, which is not whole yet
	callers   map[string]bool // the threads that have called NCCL since the last other line
}

func (b *BenchmarkLog) Write(p []byte) (int, error) {
	for piece := range bytes.Lines(p) {
		if b.tooLong = b.tooLong || b.text.Len()+len(piece) > MaxBenchmarkBytes; b.tooLong {
			break
		}
		b.text.Write(piece)
		if piece[len(piece)-1] == '\n' {
			b.endLine()
		}
	}
	return len(p), nil
}

// endLine drops a call of NCCL that only repeats that its thread runs. Such lines are nearly all of a job's log.
func (b *BenchmarkLog) endLine() {
	switch caller := nccllog.Caller(b.text.Bytes()[b.lineStart:]); {
	case caller == nil:
		b.callers = nil
	case b.callers[string(caller)]:
		b.text.Truncate(b.lineStart)
		b.hasGaps = true
	case b.callers == nil:
		b.callers = map[string]bool{string(caller): true}
	default:
		b.callers[string(caller)] = true
	}
	b.lineStart = b.text.Len()
}

// ExceededLimit returns MaxBenchmarkBytes if the text is longer, and otherwise 0.
func (b *BenchmarkLog) ExceededLimit() int64 {
	if b.tooLong {
		return MaxBenchmarkBytes
	}
	return 0
}

// Problems returns the warnings and failures in the text, except those that package nccllog finds by itself. A part of a text
// may lack what refutes a finding, so one that is too long has none.
func (b *BenchmarkLog) Problems(job *imports.Job) []record.Finding {
	if b.tooLong {
		return nil
	}
	if b.hasGaps {
		job = nil
	}
	got, err := readWithJob(&b.text, "", 0, job)
	if err != nil { // it holds nothing but the benchmark
		return nil
	}
	ofJob := []string{findingid.NCCLMessage, findingid.TestFailure, findingid.Output}
	return sliceutil.Filter(logs.FollowLostPeers(got.Findings, got.Writers), func(f record.Finding) bool {
		isKnown := slices.Contains(ofJob, f.ID) || f.ID == findingid.GPUDirect && !judge.ShowsPeerModule(f)
		return !isKnown && (f.Verdict == record.Warn || f.Verdict == record.Fail)
	})
}
