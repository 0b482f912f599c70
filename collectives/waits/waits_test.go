package waits

import (
	"testing"
	"time"
)

func TestMeter(t *testing.T) {
	var clock time.Duration
	reads := 0
	var m Meter
	m.Reset(func() time.Duration { reads++; return clock })
	barrier := func() {
		m.Wait(Peer)
		clock += 1000
		m.End()
	}
	for range 2 {
		barrier()
		m.Start()
		clock += 1
		m.End() // the data was there already
		for _, k := range []Kind{NIC, NIC, NIC, Stream} {
			m.Wait(k)
			clock += 10
		}
		m.End()
		m.Wait(Peer)
		clock += 5
		m.End()
		clock += 2
		m.Stop(clock)
	}
	if got, want := m.Times(), (Times{NIC: 60, Stream: 20, Peer: 10, Driver: 6}); got != want {
		t.Errorf("%+v, expected %+v", got, want)
	}
	if reads != 2*6 {
		t.Errorf("%d reads of the clock, expected 12: at each start and each change of kind", reads)
	}
}
