package nccllog

import "busbw/reports/base/lazyregexp"

// This file parses the lines with which nccl-tests and mpirun report a rank that did not start.

var (
	testFailure   = lazyregexp.New(`(?:([\w.-]+): )?Test (?:CUDA|HIP) failure |Invalid number of GPUs`)
	mpirunProcess = lazyregexp.New(`Process name: \[\[\d+,\d+\],(\d+)\]`)
	exitCode      = lazyregexp.New(`Exit code:\s+(\d+)`)
)

// TestHost returns the host of "node-a: Test CUDA failure common.cu:892 'invalid device ordinal'", and "" for other lines.
func TestHost(line string) string {
	if m := testFailure.FindStringSubmatch(line); m != nil {
		return m[1]
	}
	return ""
}

// Exit is the first process that mpirun saw fail. Its fields are empty until they are known.
type Exit struct{ Rank, Code string }

// Parse reports whether a line is part of mpirun's report, and records it.
func (e *Exit) Parse(line []byte) bool {
	if m := mpirunProcess.FindSubmatch(line); m != nil {
		*e = Exit{Rank: string(m[1])}
		return true
	}
	if m := exitCode.FindSubmatch(line); m != nil && e.Rank != "" && e.Code == "" {
		e.Code = string(m[1])
		return true
	}
	return false
}
