package nccllog

import (
	"bytes"
	"sort"

	"busbw/reports/base/lazyregexp"
)

// This file records how far a job got, and so which of its lines it survived.

// maxProcesses limits the processes, and the ranges of lines, that a Log follows.
const maxProcesses = 1 << 16

// A span is a range of line numbers, including both ends.
type span struct{ from, to int }

// covers reports whether one of the spans, which are in order, contains a line.
func covers(spans []span, number int) bool {
	i := sort.Search(len(spans), func(i int) bool { return spans[i].to >= number })
	return number > 0 && i < len(spans) && spans[i].from <= number
}

// progress holds the lines after which a job went on.
type progress struct {
	beforeResults []span
	attemptStart  int // the line after the last attempt that failed or was interrupted

	processes map[string]*lifetime
	initSpans int // of all processes
}

// lifetime is the progress of the processes with one host and id. Containers give each job's processes the same ids.
type lifetime struct {
	started    int // the line of the latest start; 0 if there was none
	from       int // the first line of the current process; 0 for the first one
	beforeInit []span
}

// extend adds s to spans, or replaces the last one if that begins at the same line.
func extend(spans []span, s span) []span {
	if n := len(spans); n > 0 && spans[n-1].from == s.from {
		spans = spans[:n-1]
	}
	return append(spans, s)
}

// of returns the lifetime of a process. Beyond the limits, it returns one that is not kept.
func (p *progress) of(process []byte) *lifetime {
	life := p.processes[string(process)]
	if life == nil {
		life = &lifetime{}
		if len(p.processes) < maxProcesses && len(process) < maxQuote {
			p.processes[string(process)] = life
		}
	}
	return life
}

// isFirstMessage reports whether a message is the one that each process logs once, when it starts.
func isFirstMessage(message []byte) bool {
	return bytes.HasPrefix(message, []byte("Bootstrap")) && bytes.Contains(message, []byte("Using "))
}

// start records the start of a process, and reports whether an earlier one had its id.
func (p *progress) start(process []byte, number int) (isReused bool) {
	life := p.of(process)
	if isReused = life.started > 0; isReused {
		life.from = number
	}
	life.started = number
	return isReused
}

func (p *progress) initialize(process []byte, number int) {
	if life := p.of(process); p.initSpans < 4*maxProcesses {
		p.initSpans -= len(life.beforeInit)
		life.beforeInit = extend(life.beforeInit, span{life.from, number})
		p.initSpans += len(life.beforeInit)
	}
}

// WentOn records that the job printed a result on a line, and so survived the messages before it.
func (l *Log) WentOn(number int) {
	if p := &l.progress; len(p.beforeResults) < maxProcesses {
		p.beforeResults = extend(p.beforeResults, span{p.attemptStart, number})
	}
	if l.ending.reported.Text == "" {
		clear(l.ending.open)
		clear(l.ending.causes)
		l.ending.lastWarning, l.causeSurvived = Quote{}, true
	}
}

// Interrupted records that a test did not finish, and that another begins on a line. Its results do not clear the first.
func (l *Log) Interrupted(number int) { l.progress.attemptStart = number }

// RanAfter reports whether a job printed results after a line, without failing in between.
func (l *Log) RanAfter(number int) bool { return covers(l.progress.beforeResults, number) }

// InitializedAfter reports whether a process initialized a communicator after it wrote a line.
func (l *Log) InitializedAfter(process string, number int) bool {
	life := l.progress.processes[process]
	return life != nil && covers(life.beforeInit, number)
}

// Initialized reports whether any process initialized a communicator.
func (l *Log) Initialized() bool { return l.progress.initSpans > 0 }

// HasLaterJob reports whether a process started after the last result. isRank excepts the ranks of that test, whose output
// a launcher may deliver late.
func (l *Log) HasLaterJob(isRank func(process string) bool) bool {
	results := l.progress.beforeResults
	for process, life := range l.progress.processes {
		if len(results) > 0 && life.started > results[len(results)-1].to && (life.from > 0 || !isRank(process)) {
			return true
		}
	}
	return false
}

// Finished reports whether every test in the log ran to its end.
func (l *Log) Finished() bool { return l.finished }

// Cancelled reports whether Slurm stopped the job.
func (l *Log) Cancelled() bool { return l.ending.cancelled }

// A Step is what a line shows about how far a rank got.
type Step int

// Since 2.22, NCCL connects the channels of an algorithm when that is first used, after "Init COMPLETE".
const (
	NoStep          Step = iota
	Connecting           // it announced a channel of a collective; "Connected …" follows unless it hangs
	MaybeConnecting      // the channel may be one of send and receive, after which NCCL logs nothing
	Initializing         // it began to initialize a communicator; "Init COMPLETE" follows unless it hangs or fails
	Initialized          // it initialized a communicator
	Running              // it connected its channels or began a collective
	ShutDown             // it destroyed a communicator; an abort does not count, because that also ends a job that hangs
)

// connected matches the messages that follow the channels of each algorithm.
const connected = `Connected all |Connected NVLS|Connected binomial|Connected Coll|Connected coll`

// runningPattern includes " - COMPLETE", with which NCCL 2.3 ends its initialization.
var runningPattern = lazyregexp.New(` - COMPLETE|: opCount | Bytes -> Algo |` + connected)

// ParseStep returns the step on a line, and the GPU in its prefix, which tells the ranks of one process apart.
func ParseStep(line string) (step Step, gpu string) {
	head, level, message := split([]byte(line))
	if level != levelInfo {
		return NoStep, ""
	}
	gpu = string(bytes.TrimSuffix(head[bytes.LastIndexByte(head, '[')+1:], []byte("]")))
	switch channel, isChannel := bytes.CutPrefix(message, []byte("Channel ")); {
	case bytes.Contains(message, []byte("Destroy COMPLETE")):
		return ShutDown, gpu
	case bytes.Contains(message, []byte(initComplete)):
		return Initialized, gpu
	case bytes.Contains(message, []byte("Init START")):
		return Initializing, gpu
	case runningPattern.MatchString(string(message)):
		return Running, gpu
	case bytes.HasPrefix(message, []byte("CollNet ")) && bytes.Contains(message, []byte(" via COLLNET/")):
		return Connecting, gpu
	case isChannel && bytes.Contains(channel, []byte(" via ")):
		// Collectives use connection 0 of a channel, as in "00/0". SHM and older releases do not log that index.
		switch index := bytes.TrimLeft(channel, "0123456789"); {
		case bytes.HasPrefix(index, []byte("/0 ")):
			return Connecting, gpu
		case bytes.HasPrefix(index, []byte(" ")):
			return MaybeConnecting, gpu
		}
	}
	return NoStep, ""
}
