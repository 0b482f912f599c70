package main

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"busbw/coordinator/pairs/parse"
	"busbw/rdma/ibdiag"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/textfmt"
	"busbw/worker/capture"
)

// withOtherCommand adds the command that reads an input without pairs to err, if busbw recognizes its format.
func withOtherCommand(err error) error {
	var input *parse.NoPairsError
	if !errors.As(err, &input) {
		return err
	}
	what, command := recognize(input.Start)
	if what == "" {
		return err
	}
	return fmt.Errorf("%w; it looks like %s: use busbw %s %s", err, what, command, textfmt.ShellQuote(input.File))
}

// recognize returns the kind of text that begins with start, and the command for it. Both are "" if it is unknown.
func recognize(start []byte) (what, command string) {
	// An error is expected where start cuts a record; what was read before it is enough.
	text, _ := imports.Read(bytes.NewReader(start), "", func(record.Result) error { return nil })
	switch {
	case text != nil && text.Own:
		return "results of busbw", "report"
	case text != nil && text.Records > 0:
		return "the output of a benchmark", "import"
	case len(ibdiag.Parse(strings.Lines(string(start)))) > 0:
		return "the links of an InfiniBand fabric", "check --from"
	}
	if _, err := capture.Read(bytes.NewReader(start), "", 0); err == nil {
		return "a log or the state of a node", "check --from"
	}
	return "", ""
}
