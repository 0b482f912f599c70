//go:build !amd64 || race

package collectives

import (
	"sync/atomic"
	"unsafe"
)

// publish is a release and more; the race detector knows it.
func publish(at *uint64, n uint64) { atomic.StoreUint64(at, n) }

// reclaim is a hint that only x86-64 is given.
func reclaim(unsafe.Pointer) {}
