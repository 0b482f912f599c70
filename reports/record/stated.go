package record

import "fmt"

// Stated holds the values that another tool printed for a size. The printed time becomes the only sample in
// Result.Seconds, unless the log lists the iterations. Values that were not printed are absent.
type Stated struct {
	Time        string   `json:"time,omitempty"` // which statistic the time is: "mean" or "median"
	Iterations  int64    `json:"iterations,omitempty"`
	Algbw       *float64 `json:"algbw_gb_per_s,omitempty"`
	Busbw       *float64 `json:"busbw_gb_per_s,omitempty"`
	Peak        *float64 `json:"peak_gb_per_s,omitempty"`
	MessageRate *float64 `json:"messages_per_s,omitempty"`
	Min         *float64 `json:"min_s,omitempty"`
	P50         *float64 `json:"p50_s,omitempty"`
	P99         *float64 `json:"p99_s,omitempty"`
	P999        *float64 `json:"p999_s,omitempty"`
	Max         *float64 `json:"max_s,omitempty"`
	Stdev       *float64 `json:"stdev_s,omitempty"`
	// Threads and GPUsPerThread are -t and -g of nccl-tests, for each of its processes.
	Threads       int64 `json:"threads,omitempty"`
	GPUsPerThread int64 `json:"gpus_per_thread,omitempty"`
	// TimedEach is true if nccl-tests had a timed event after each iteration (-I 1).
	TimedEach bool `json:"timed_each,omitempty"`
	// UnequalGroups is true if the groups differ in size. The numbers and Result.Ranks are then those of the first.
	UnequalGroups bool `json:"unequal_groups,omitempty"`
	// ListedHosts is the number of hosts in a list of ranks that is incomplete or damaged, if it has several. Result.Nodes is then 0.
	ListedHosts int `json:"listed_hosts,omitempty"`
	// Failure is why the log failed as a whole, although this size has a result.
	Failure string `json:"failure,omitempty"`
	// Cause is what the log shows about a missing or slow result, unless Failure says it. Remedy is the step for either.
	Cause  string `json:"cause,omitempty"`
	Remedy string `json:"remedy,omitempty"`
	// CauseRank orders the causes of several logs.
	CauseRank CauseRank `json:"cause_rank,omitempty"`
	// Retry is the setting that Remedy proposes, if any.
	Retry Retry `json:"retry,omitzero"`
	// LogLacks is what is missing from any test of the log, which may have no record of its own.
	LogLacks Lack `json:"log_lacks,omitempty"`
	// Cut is true if the test printed no summary: it failed, was stopped, or its log is truncated.
	Cut bool `json:"cut,omitempty"`
	// Crash is the error of the test's launch, also if it came after the table. A scheduler's time limit or cancellation is none.
	Crash string `json:"crash,omitempty"`
	// Silent is true if the launch reported no error, and Crash only says that the test stopped before the next one began.
	Silent bool `json:"silent,omitempty"`
	// WrongSummary is true if the summary reports wrong data that no row shows. Crash then says so.
	WrongSummary bool `json:"wrong_summary,omitempty"`
	// The sizes that the test planned, as -b, -e, -i and -f of nccl-tests. They are present only if it is cut or lacks some.
	MinBytes   int64 `json:"min_bytes,omitempty"`
	MaxBytes   int64 `json:"max_bytes,omitempty"`
	StepBytes  int64 `json:"step_bytes,omitempty"`
	StepFactor int64 `json:"step_factor,omitempty"`
}

// LogFailure returns why the log failed from which r was imported, or "".
func (r *Result) LogFailure() string {
	if r.Stated == nil {
		return ""
	}
	return r.Stated.Failure
}

// A Lack is a part that is missing from a log.
type Lack string

// The values of Stated.LogLacks.
const (
	LacksRows  Lack = "rows"  // a test is truncated, or has skipped sizes
	LacksEnd   Lack = "end"   // busbw wrote the log, and says that its run did not finish
	LacksTable Lack = "table" // a test has no readable row
)

func (s *Stated) check() error {
	for i, v := range [...]*float64{s.Algbw, s.Busbw, s.Peak, s.MessageRate, s.Min, s.P50, s.P99, s.P999, s.Max, s.Stdev} {
		if v != nil && !isValidTime(*v) {
			what := [...]string{"algbw", "busbw", "peak", "message rate", "min", "p50", "p99", "p99.9", "max", "stdev"}[i]
			return fmt.Errorf("stated %s is %g: expected 0, or %g to %g", what, *v, MinNumber, MaxNumber)
		}
	}
	if s.Iterations < 0 {
		return fmt.Errorf("stated iterations are %d: expected at least 0", s.Iterations)
	}
	return nil
}
