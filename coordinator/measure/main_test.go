package measure

import (
	"runtime/debug"
	"testing"

	"busbw/reports/testkit/hosttest"
)

func TestMain(m *testing.M) {
	hosttest.Isolate(m, hosttest.Settings)
	if !*large && *costNodes == "" { // those report the cost with the default collector
		debug.SetGCPercent(800) // the heap is small, and collecting it would take a third of the time
		debug.SetMemoryLimit(2 << 30)
	}
	m.Run()
}
