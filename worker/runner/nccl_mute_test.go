package runner

import (
	"errors"
	"io"
	"os"
	"testing"

	"busbw/coordinator/launch"
)

func TestOnlyTheFirstBatchOfACaseIsLogged(t *testing.T) {
	r := &runner{active: &activeCase{}}
	l := &r.nccl.log
	write := memoryNCCLLog(t, l)
	batch := func(text string, err error) string {
		expectWhole(t, "the batch's error", r.runMuting(func() error { write(text); return err }), err)
		log, _ := os.ReadFile(l.path)
		return string(log[:l.began]) + "|" + string(log[l.began:]) // before the case, and in it
	}
	expectPrinted(t, "the native engine", "|a |ab", batch("a", nil), batch("b", nil))
	r.active.nccl = true
	expectPrinted(t, "a failure, the first batch, and the next", "ab|c abc|d abc|d", batch("c", io.EOF), batch("d", nil), batch("e", nil))
	must(t, l.markJoin())
	expectPrinted(t, "the next communicator", "abcd|f abcd|f", batch("f", nil), batch("g", nil))
}

func TestLogThatNCCLHasNotOpenedIsNotMuted(t *testing.T) {
	setNCCLLogEnv(t, "", "", "")
	var l ncclLog
	must(t, errors.Join(l.mute(), l.open(&launch.Spec{}, nil), l.mute()))
	defer l.close()
	expectPrinted(t, "muted, redirected", "false false", l.muted, l.redirected)
}
