package measure

import (
	"testing"

	"busbw/reports/record"
)

func TestTimedLoopbackReplacesABusyOne(t *testing.T) {
	timed := record.Result{Hosts: []string{"a"}, Seconds: []float64{2}}
	busy := record.Result{Hosts: []string{"a"}, Error: "busy", ErrorKind: record.ErrorBusyCPU}
	for name, tries := range map[string][]record.Result{"first": {busy, timed}, "second": {timed, busy}} {
		keepFaster(tries[:1], tries[1:], nil)
		if tries[0].WasCPUBusy() {
			t.Errorf("the %s try was busy, and is kept", name)
		}
	}
}
