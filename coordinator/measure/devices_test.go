package measure

import (
	"testing"
	"time"

	"busbw/reports/record"
)

// The defaults measure the sizes of the published limits; quick tests have smaller copies.
func TestDeviceRequest(t *testing.T) {
	for _, c := range []struct {
		run           deviceRun
		write, copies int
	}{
		{deviceRun{bytes: 16 << 20, time: 50 * time.Millisecond}, 8 << 20, 512 << 20},
		{deviceRun{bytes: 8 << 20, time: time.Second}, 8 << 20, 512 << 20},
		{deviceRun{bytes: 1 << 30, time: 5 * time.Millisecond}, 8 << 20, 64 << 20},
		{deviceRun{bytes: 16 << 20, time: time.Microsecond}, 8 << 20, 8 << 20},
		{deviceRun{bytes: 64 << 10, time: time.Second}, 64 << 10, 64 << 10},
	} {
		if b := c.run.request(); b.Bytes != c.write || b.CopyBytes != c.copies {
			t.Errorf("%d bytes for %s: %+v, want %d and %d bytes", c.run.bytes, c.run.time, b, c.write, c.copies)
		}
	}
}

// Each device keeps its fastest measurement, whether that came first or last.
func TestKeepFaster(t *testing.T) {
	of := func(device string, seconds float64) record.Result {
		return record.Result{Hosts: []string{"n0"}, Op: record.HostToDevice, Bytes: 1 << 20,
			Config: map[string]string{"device": device}, Seconds: []float64{seconds}}
	}
	all := []record.Result{of("GPU 0", 5e-3), of("GPU 1", 1e-3), of("GPU 2", 5e-3)}
	if keepFaster(all, []record.Result{of("GPU 1", 4e-3), of("GPU 0", 1e-3)}, []int{0, 2}) {
		t.Error("GPU 0 was five times as fast the second time, and that counts as steady")
	}
	for i, want := range []float64{1e-3, 1e-3, 5e-3} {
		if all[i].Seconds[0] != want {
			t.Errorf("GPU %d: %g s, want %g", i, all[i].Seconds[0], want)
		}
	}
	if !keepFaster(all, []record.Result{of("GPU 2", 5.1e-3), of("GPU 0", 3e-3)}, []int{2}) {
		t.Error("GPU 2 repeated its time, but is not reported as steady")
	}
}

func TestDeviceRetryKeepsWrongData(t *testing.T) {
	good := record.Result{Hosts: []string{"a"}, Seconds: []float64{1}}
	wrong := record.Result{Hosts: []string{"a"}, Wrong: new(int64(1)), Error: "wrong data"}
	for i, tries := range [][]record.Result{{good, wrong}, {wrong, good}} {
		keepFaster(tries[:1], tries[1:], nil)
		if !tries[0].HasWrongData() {
			t.Errorf("case %d: %+v", i, tries[0])
		}
	}
}

func TestDeviceRetryKeepsErrors(t *testing.T) {
	good := record.Result{Hosts: []string{"a"}, Bytes: 8, Seconds: []float64{1}}
	lost := record.Result{Hosts: []string{"a"}, Error: "lost"} // before it had a size
	wrong := record.Result{Hosts: []string{"a"}, Bytes: 8, Wrong: new(int64(1)), Error: "wrong data"}
	for i, c := range []struct{ first, repeat, want record.Result }{
		{good, lost, lost}, {lost, good, lost}, {wrong, lost, wrong}, {lost, wrong, wrong},
	} {
		all := []record.Result{c.first}
		keepFaster(all, []record.Result{c.repeat}, nil)
		if all[0].Error != c.want.Error {
			t.Errorf("case %d: %q, want %q", i, all[0].Error, c.want.Error)
		}
	}
}
