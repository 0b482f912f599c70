package nccllog

import "busbw/reports/lazyregexp"

// This file parses the lines with which nccl-tests and mpirun report a rank that did not start.

var (
	cudaFailure   = lazyregexp.New(`^\s*(?:\[\d+,(\d+)\]<std(?:out|err)>:)?\s*(\S*?):? ?Test CUDA failure \S+ '([^']*)'`)
	tooFewGPUs    = lazyregexp.New(`Invalid number of GPUs: (\d+) requested but only (\d+) were found`)
	mpirunProcess = lazyregexp.New(`Process name: \[\[\d+,\d+\],(\d+)\]`)
	exitCode      = lazyregexp.New(`Exit code:\s+(\d+)`)
)

// CUDAFailure is a failed call of CUDA in nccl-tests.
type CUDAFailure struct {
	Rank, Host string // empty if the line does not name them
	Error      string
}

// ParseCUDAFailure parses "node-a: Test CUDA failure common.cu:892 'invalid device ordinal'".
func ParseCUDAFailure(line string) (f CUDAFailure, ok bool) {
	if m := cudaFailure.FindStringSubmatch(line); m != nil {
		return CUDAFailure{Rank: m[1], Host: m[2], Error: m[3]}, true
	}
	return f, false
}

// ParseGPUShortage parses the line with which nccl-tests refuses a node that has too few GPUs.
func ParseGPUShortage(line string) (requested, found string, ok bool) {
	if m := tooFewGPUs.FindStringSubmatch(line); m != nil {
		return m[1], m[2], true
	}
	return "", "", false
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

var eccPattern = lazyregexp.New(eccError)

// IsOfMemory reports whether the error is one of the GPU's memory, and so says nothing about how the test was launched.
func (f CUDAFailure) IsOfMemory() bool { return eccPattern.MatchString(f.Error) }
