package nccllog

import (
	"slices"
	"strings"
	"testing"
)

// logOf parses lines that are separated by bars. "1W text" and "1I text" are a warning and an INFO line of process 1,
// "row" is a result, and "finished" the end of all tests.
func logOf(lines string) *Log {
	l := New()
	for i, line := range strings.Split(lines, "|") {
		switch level := map[byte]string{'W': "WARN", 'I': "INFO"}[line[1]]; {
		case line == "row":
			l.WentOn(i + 1)
		case line == "finished":
			l.SetFinished()
		case level != "":
			l.Parse([]byte("gpu01:"+line[:1]+":8 [0] NCCL "+level+line[2:]), i+1)
		default:
			l.Observe([]byte(line), i+1)
		}
	}
	l.End()
	return l
}

func TestWhichLinesEndAJob(t *testing.T) {
	const (
		trace, report    = "1I init.cc:1500 -> 2", "ncclSystemError: System call failed"
		start, ready     = "1I Bootstrap: Using eth0:10.0.0.1<0>", "1I comm 0x1 - Init COMPLETE"
		known, unknown   = "W Call to ibv_reg_mr failed with error Cannot allocate memory", "W out of wool"
		launcher         = "srun: error: gpu01: task 0: Exited with exit code 1"
		retries, flushed = "1W Got completion with error 12, opcode 0", "1W Got completion with error 5, opcode 0"
	)
	for _, c := range []struct {
		lines  []string
		fatal  int   // the line of FatalError; 0 if there is none
		errors []int // the lines of Errors
	}{
		{[]string{start, trace}, 2, []int{2}},
		{[]string{"1" + unknown, trace}, 1, []int{1}},
		{[]string{trace, report}, 2, []int{2, 1}},
		{[]string{"1" + unknown, trace, report}, 1, []int{1, 3}},
		{[]string{report, "1" + unknown, trace}, 2, []int{2, 1}},
		{[]string{"1" + unknown}, 0, nil},
		{[]string{trace, ready}, 0, nil},
		{[]string{trace, "row"}, 0, nil},
		{[]string{"row", trace, "finished"}, 0, nil},
		{[]string{report, "finished"}, 1, []int{1}},
		{[]string{start, trace, start, ready}, 2, []int{2}}, // another process with the same id
		{[]string{"1" + known}, 0, []int{1}},
		{[]string{"1" + known, ready}, 0, nil},
		{[]string{ready, "1" + known}, 0, []int{2}},
		{[]string{"2" + known, ready}, 0, []int{1}},
		{[]string{"1" + known, "2" + known, ready}, 0, []int{2}},
		{[]string{start, "1" + known, start, ready}, 0, []int{2}},
		{[]string{"1W Got async event : port error", ready}, 0, []int{1}},
		{[]string{retries, ready}, 0, []int{1}},
		{[]string{retries, "row", "finished"}, 0, []int{1}},
		{[]string{"row", "1" + known, retries, "finished"}, 0, []int{3}},
		{[]string{"1" + known, ready, flushed}, 0, []int{3}},
		{[]string{flushed, ready}, 0, []int{1}},
		{[]string{flushed, "row", "finished"}, 0, nil},
		{[]string{"1" + known, report, "finished"}, 1, []int{1, 2}},
		{[]string{"1" + known, "row", "finished"}, 0, nil},
		{[]string{"row", "1" + known, "finished"}, 0, nil},
		{[]string{known[2:], ready}, 0, []int{1}}, // no process is known to have survived it
		{[]string{"1W Connection closed by remote peer gpu02<4711>"}, 0, []int{1}},
		{[]string{ready, launcher}, 2, []int{2}},
		{[]string{ready, "slurmstepd: error: *** JOB 5 ON gpu01 CANCELLED AT 2025-01-01T10:00:00 ***", launcher}, 0, nil},
		{[]string{ready, "torch.distributed.DistBackendError: the communicator was aborted"}, 2, []int{2}},
		{[]string{ready, "epoch 1 begins"}, 0, nil},
		{[]string{trace, "1I Channel 00/0 : 0[0] -> 1[0] [send] via NET/IB/0"}, 1, []int{1}},
		{[]string{trace, "1I group.cc:64 -> 2"}, 1, []int{1}},
		{[]string{"1I misc/socket.cc:47 -> 3", "1I init.cc:1500 -> 7"}, 0, nil},
	} {
		l := logOf(strings.Join(c.lines, "|"))
		var errors []int
		for _, e := range l.Errors() {
			errors = append(errors, e.Line)
		}
		if fatal, ok := l.FatalError(); fatal.Line != c.fatal || ok != (c.fatal > 0) || !slices.Equal(errors, c.errors) {
			t.Errorf("%q: fatal line %d and errors %v, want %d and %v", c.lines, fatal.Line, errors, c.fatal, c.errors)
		}
	}
}
