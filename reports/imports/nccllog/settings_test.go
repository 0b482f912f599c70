package nccllog

import (
	"fmt"
	"testing"

	"busbw/reports/record"
)

func TestValuesEndBeforeTheWrapperOfALine(t *testing.T) {
	for _, wrapper := range []string{
		`%s`, `{"log":"%s\n","stream":"stdout","time":"2026-01-01T10:00:00Z"}`, `    "%s",`, `b'%s\n'`,
		`(Worker pid=7) %s [repeated 7x across cluster]`,
	} {
		l := New()
		for i, message := range []string{"NCCL_P2P_DISABLE set by environment to 1.", "TUNER/Plugin: Using tuner plugin my tuner"} {
			l.Parse(fmt.Appendf(nil, wrapper, "a:7:7 [0] NCCL INFO "+message), i+1)
		}
		if value, tuner := l.Env["NCCL_P2P_DISABLE"], l.Surroundings()[record.NCCLTuner]; value != "1" || tuner != "my tuner" {
			t.Errorf("%s: value %q, tuner %q", wrapper, value, tuner)
		}
	}
}
