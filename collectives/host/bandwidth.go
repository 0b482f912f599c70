package host

import (
	"cmp"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"busbw/collectives/reduce"
)

// Rate is a measured bandwidth limit of this machine. How describes the measurement to users.
type Rate struct {
	GBps float64
	How  string
}

// minCopyBytes is the smallest buffer that a thread copies.
const minCopyBytes = 8 << 20

// UncachedBytes returns a total working set for CopyBandwidth. It exceeds the caches of one socket, and those of
// each thread.
func UncachedBytes(threads int) int64 { return max(512<<20, int64(threads)*2*minCopyBytes) }

// CopyBandwidth measures the total traffic, read plus written, of threads that copy memory with non-temporal
// stores for the duration d. Their total working set has at most the given bytes. It returns the best of several
// windows, because other load can only lower the rate.
func CopyBandwidth(threads int, bytes int64, d time.Duration) (Rate, error) {
	have, err := MemoryAvailable()
	if err != nil {
		return Rate{}, err
	}
	each := min(bytes, have/4) / int64(2*threads) &^ (2<<20 - 1)
	if each < minCopyBytes {
		return Rate{}, fmt.Errorf("too little free memory: %d threads would get %d bytes each, and need 8 MiB to exceed the caches",
			threads, each)
	}
	var moved atomic.Int64
	errs := make([]error, threads)
	var mapped, all sync.WaitGroup
	var stop atomic.Bool
	mapped.Add(threads)
	for i := range threads {
		all.Go(func() {
			runtime.LockOSThread()
			Pin(AllowedCPUs(), i) // never unlocked, so the thread exits with the goroutine
			b, err := AllocData(2*each, true)
			errs[i] = err
			mapped.Done()
			if err != nil {
				return
			}
			defer b.Free()
			const piece = 2 << 20 // divides each
			for at := int64(0); !stop.Load(); at = (at + piece) % each {
				reduce.Copy(unsafe.Pointer(&b.mem[each+at]), unsafe.Pointer(&b.mem[at]), piece, true)
				moved.Add(2 * piece)
			}
		})
	}
	mapped.Wait()
	best := BestWindow(&moved, d)
	stop.Store(true)
	all.Wait()
	if err := cmp.Or(errs...); err != nil {
		return Rate{}, err
	}
	who := "one thread"
	if threads != 1 {
		who = fmt.Sprintf("%d threads", threads)
	}
	return Rate{best, fmt.Sprintf("copy by %s, read plus write, %d MiB", who, int64(2*threads)*each>>20)}, nil
}

// RateWindows is the number of windows into which BestWindow divides its time.
const RateWindows = 5

// BestWindow samples a byte counter for the duration d, and returns the rate of the fastest window in GB/s.
func BestWindow(bytes *atomic.Int64, d time.Duration) (best float64) {
	at, had := time.Now(), bytes.Load()
	for range RateWindows {
		time.Sleep(d / RateWindows)
		now, have := time.Now(), bytes.Load()
		best = max(best, float64(have-had)/now.Sub(at).Seconds()/1e9)
		at, had = now, have
	}
	return best
}
