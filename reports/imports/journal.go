package imports

import (
	"bytes"
	"slices"

	"busbw/reports/imports/parser"
)

// A Journal tells the messages of jobs from those of other programs in a whole system log. A web server's "Too many open files" or
// sshd's "Connection refused" says nothing about the node. The zero value is ready to use.
type Journal struct {
	hosts map[string]bool // whose kernel has logged; without that, a text is the log of a single program
	jobs  map[string]bool // the programs that have printed NCCL's messages or a test
}

// Learn notes what a line shows about its host and its program.
func (j *Journal) Learn(line []byte) {
	host, program, message := cutSyslogHeader(line)
	if string(program) == "kernel" {
		j.hosts = withName(j.hosts, host)
	} else if program != nil && containsAny(message, "NCCL ", "# nThread") {
		j.jobs = withName(j.jobs, program)
	}
}

// IsForeign reports whether a line is from a program that is no job, and names no GPU, RDMA device or test. The capitals keep the names
// of pods and images from counting.
func (j *Journal) IsForeign(line []byte) bool {
	if j.hosts == nil {
		return false
	}
	host, program, message := cutSyslogHeader(line)
	if !j.hosts[string(host)] || string(program) == "kernel" || j.jobs[string(program)] {
		return false
	}
	return !containsAny(message, "GPU", "CUDA", "Cuda", "HIP", "CCL", "NVML", "NVIDIA", "ibv", "ibpanic", "sminfo", "_perf")
}

// cutSyslogHeader splits "TIME host program[pid]: message". All parts are nil if the line cannot have that form.
func cutSyslogHeader(line []byte) (host, program, message []byte) {
	end := bytes.Index(line[:min(len(line), maxSyslogHeader)], []byte(": "))
	space := bytes.LastIndexByte(line[:max(0, end)], ' ')
	if space < 0 {
		return nil, nil, nil
	}
	program, _, _ = bytes.Cut(line[space+1:end], []byte("["))
	return line[bytes.LastIndexByte(line[:space], ' ')+1 : space], program, line[end+len(": "):]
}

// withName adds a name to a set, unless that is full.
func withName(set map[string]bool, name []byte) map[string]bool {
	if set == nil {
		set = map[string]bool{}
	}
	if !set[string(name)] && len(set) < parser.MaxHosts {
		set[string(name)] = true
	}
	return set
}

func containsAny(text []byte, words ...string) bool {
	return slices.ContainsFunc(words, func(word string) bool { return bytes.Contains(text, []byte(word)) })
}
