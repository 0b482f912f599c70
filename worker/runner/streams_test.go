package runner

import (
	"testing"
	"time"

	"busbw/rdma"
	"busbw/reports/stats"
)

// A clockedPair carries messages at a fixed rate on a fake clock, and plays the coordinator's part in a stream.
type clockedPair struct {
	run       *streamRun
	gbps      float64
	roundTrip time.Duration
	now       time.Duration
	extra     int // rounds after the timed ones
}

func isClosed(c chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

func (p *clockedPair) Run(t rdma.Test) ([]float64, error) {
	p.run.timing.Store(isClosed(p.run.warm))
	if isClosed(p.run.timed) {
		p.extra++
		p.run.stopping.Store(p.extra == 2)
	}
	took := p.roundTrip + toDuration(float64(t.Size*t.Count)/p.gbps/1e9)
	p.now += took
	return []float64{took.Seconds() / float64(t.Count)}, nil
}

// A stream finds the rate of its link within 0.3 %, stays short on slow links, and sends until it is stopped.
func TestStreamRateAndDuration(t *testing.T) {
	for _, c := range []struct {
		name      string
		gbps      float64
		bytes     int
		roundTrip time.Duration
		length    time.Duration
		longest   time.Duration
	}{
		{"400 Gb/s", 49.4, 16 << 20, 4 * time.Microsecond, 50 * time.Millisecond, 100 * time.Millisecond},
		{"800 Gb/s in a watch", 98.8, 4 << 20, 4 * time.Microsecond, 20 * time.Millisecond, 40 * time.Millisecond},
		{"small messages", 49.4, 8 << 10, 4 * time.Microsecond, time.Millisecond, 20 * time.Millisecond},
		{"Soft-RoCE", 0.02, 256 << 10, 100 * time.Microsecond, 50 * time.Millisecond, 400 * time.Millisecond},
		{"one message takes longer than the test", 0.02, 16 << 20, time.Millisecond, 50 * time.Millisecond, 6 * time.Second},
	} {
		run := &streamRun{test: rdma.Test{Verb: rdma.Write, Size: c.bytes}, length: c.length,
			warm: make(chan struct{}), timed: make(chan struct{})}
		p := &clockedPair{run: run, gbps: c.gbps, roundTrip: c.roundTrip}
		if err := run.send(p, func() time.Duration { return p.now }); err != nil {
			t.Fatal(err)
		}
		share := float64(c.bytes) / stats.Median(run.seconds) / 1e9 / c.gbps
		if share < 0.997 || share > 1 || p.now > c.longest || len(run.seconds) < minStreamRounds || p.extra != 2 {
			t.Errorf("%s: %.4f of the rate in %d rounds and %s, and %d rounds more", c.name, share, len(run.seconds), p.now, p.extra)
		}
	}
}

// rampPair answers the i-th ping-pong of a round in i+1 ns.
type rampPair struct{}

func (rampPair) Run(t rdma.Test) (times []float64, err error) {
	for i := range t.Count {
		times = append(times, float64(i+1)*1e-9)
	}
	return times, nil
}

func TestLatencyPercentiles(t *testing.T) {
	out, err := timeLatency(rampPair{}, 0.05)
	if err != nil || int(out.Median*1e9) != 500 || int(out.P99*1e9+0.5) != 990 || len(out.Seconds) != latencySamples {
		t.Errorf("%+v, %v; want the median and 99th percentile of 1 to 1000 ns", out, err)
	}
}
