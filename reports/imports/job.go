package imports

import (
	"io"
	"slices"

	"busbw/reports/base/textio"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/imports/nccltests"
	"busbw/reports/imports/parser"
	"busbw/reports/record"
)

// Job is what busbw import concludes about the job in a log. busbw check takes it from here, so that both agree.
type Job struct {
	NCCL    *nccllog.Log // it knows which lines the job survived
	HasTest bool         // the log has the output of a benchmark
	Ran     []string     // the hosts of the tests that have results; "" stands for a test that lists none

	Comparison Comparison

	GPUDirectState string // of its warning about GPUDirect RDMA, if it has one

	// Failed means that busbw import exits with 3. Otherwise the following lists are empty.
	Failed     bool
	HasEnded   bool            // the log does not merely stop: it has an error, or a test follows one that hung
	Errors     []nccllog.Error // the messages that ended the job, the cause first
	BadResults []Problem       // what is wrong with the results that there are
	Unfinished []Problem       // why results are missing, also if no message reports an error

	Warnings map[string]record.CauseRank // by id, those that may explain the failure
}

// Problem is a reason for which a log fails.
type Problem struct {
	record.Finding
	Line int // of a test that ran on one host; 0 if the problem concerns all hosts
}

// ReadJob reads a log as [Read] does, but returns no records.
func ReadJob(r io.Reader) (Job, error) {
	const name = "the log"
	reader := nccltests.NewJob()
	in, err := textio.New(r, name)
	if err != nil {
		return Job{NCCL: reader.NCCL}, err
	}
	defer in.Close()
	wrong := wrongRuns{}
	var results []*record.Result
	sink := parser.NewSink(name, func(r record.Result) error {
		results = append(results, &r)
		wrong.add(&r)
		return nil
	})
	if err := readLines(sink, reader, new(nccllog.Calls), in); err != nil {
		return Job{NCCL: reader.NCCL}, err
	}
	job := concludeJob(reader, sink, wrong)
	job.Comparison = Comparison{reader.Parts, trialsOf(results)}
	return job, nil
}

// wrongRuns holds the runs that have a row with wrong data.
type wrongRuns map[string]bool

func (w wrongRuns) add(r *record.Result) {
	if r.HasWrongData() {
		w[r.Run] = true
	}
}

// concludeJob returns the job of a log that has been parsed, without its Comparison.
func concludeJob(reader *nccltests.Job, sink *parser.Sink, hasWrongRows wrongRuns) Job {
	job := Job{NCCL: reader.NCCL}
	text := &Text{Runs: sink.Runs, Findings: sink.Findings, Records: sink.Records}
	job.HasTest, job.Failed = len(text.Runs) > 0, text.Bad() || len(hasWrongRows) > 0
	for i := range text.Runs {
		job.addRun(&text.Runs[i], hasWrongRows[text.Runs[i].Run])
	}
	if i := slices.IndexFunc(text.Findings, nccllog.IsGPUDirectWarning); i >= 0 {
		job.GPUDirectState = text.Findings[i].State
	}
	if !job.Failed {
		return job
	}
	job.Errors, job.Warnings = reader.Errors(), map[string]record.CauseRank{}
	job.HasEnded = len(job.Errors) > 0 || hasInterruptedTest(text.Runs)
	for _, f := range text.Findings {
		if f.Verdict == record.Fail && f.ID != findingid.TestFailure {
			job.BadResults = append(job.BadResults, Problem{Finding: f})
		}
		if f.Verdict == record.Warn && f.Rank != record.KnownCause {
			job.Warnings[f.ID] = f.Rank
		}
	}
	isExplained := len(job.Errors)+len(job.BadResults)+len(job.Unfinished) > 0
	if !isExplained || job.NCCL.Cancelled() {
		cause := text.cause()
		problem := Problem{Finding: record.Finding{Got: cause.Got, Remedy: cause.Remedy, Retry: cause.Retry}}
		job.Unfinished = slices.Insert(job.Unfinished, 0, problem)
	}
	return job
}

func hasInterruptedTest(runs []parser.TestRun) bool {
	return len(runs) > 1 && slices.ContainsFunc(runs[:len(runs)-1], func(run parser.TestRun) bool { return run.State == parser.Hang })
}

func (j *Job) addRun(run *parser.TestRun, hasWrongRows bool) {
	if run.Rows > 0 {
		j.Ran = append(j.Ran, run.Hosts...)
		if len(run.Hosts) == 0 {
			j.Ran = append(j.Ran, "")
		}
	}
	p := Problem{Finding: record.Finding{
		ID: findingid.TestFailure, Subject: "the test", Verdict: record.Fail, Remedy: "busbw report shows the test's results",
		Evidence: []record.Evidence{nccllog.Quote{Text: run.Tool, Line: run.Line}.Evidence("the log")},
	}}
	if len(run.Hosts) == 1 && run.RanksFrom == parser.Listed {
		p.Line = run.Line
	}
	switch {
	case run.Failed || hasWrongRows:
		p.Got = "it found wrong data"
		j.BadResults = append(j.BadResults, p)
	case run.Low:
		p.Got = nccltests.TooLow
		j.BadResults = append(j.BadResults, p)
	case run.Bad():
		p.Got = "a test has no result"
		if run.Cause != "" {
			p.Got, p.Remedy, p.Retry = run.Cause, run.Remedy, run.Retry
		}
		j.Unfinished = append(j.Unfinished, p)
	}
}
