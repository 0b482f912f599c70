package host

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

func TestBestWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var bytes atomic.Int64
		bytes.Store(9e9) // received before the measurement
		var sender sync.WaitGroup
		sender.Go(func() {
			for _, n := range [RateWindows]int64{1e9, 0, 3e9, 2e9, 1e9} {
				time.Sleep(250 * time.Millisecond)
				bytes.Add(n)
				time.Sleep(250 * time.Millisecond)
			}
		})
		if got := BestWindow(&bytes, RateWindows*500*time.Millisecond); got != 6 {
			t.Errorf("got %g GB/s, want 6: 3 GB in half a second", got)
		}
		sender.Wait()
	})
}

// A node with one rank on each of many cores can measure its memory.
func TestMemoryBandwidthOfManyThreads(t *testing.T) {
	const threads = 40
	if have, err := MemoryAvailable(); err != nil || have < 8*UncachedBytes(threads) {
		t.Skipf("too little memory: %d B, %v", have, err)
	}
	rate, err := CopyBandwidth(threads, UncachedBytes(threads), 5*time.Millisecond)
	if want := "copy by 40 threads, read plus write, 640 MiB"; err != nil || rate.How != want {
		t.Errorf("%q, %v; want %q", rate.How, err, want)
	}
}
