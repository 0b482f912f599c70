//go:build linux && cgo

package nccl

// #include <stdlib.h>
// #include "nccl.h"
import "C"

import (
	"context"
	"fmt"
	"unsafe"

	"busbw/reports/stats"
)

// CanAlloc reports whether the library supports Alloc, as it does since 2.19.
func CanAlloc() bool { return C.nccl_can_alloc() != 0 }

// Alloc allocates memory on the thread's current GPU with ncclMemAlloc, as registration requires (NCCL user guide,
// Memory Allocator).
func Alloc(size int64) (p unsafe.Pointer, err error) {
	err = resultError(fmt.Sprintf("allocate %d bytes", size), C.nccl_alloc(&p, C.size_t(size)), nil)
	return p, err
}

// Free frees memory from Alloc.
func Free(p unsafe.Pointer) error { return resultError("free memory", C.nccl_free(p), nil) }

// Register registers memory from Alloc with the communicator until release is called. All ranks must register
// symmetric memory together, with the same size. It returns ErrUnregistered if NCCL silently skips the
// registration.
func (k *Comm) Register(ctx context.Context, p unsafe.Pointer, size int64, symmetric bool) (release func() error, err error) {
	if !k.enter() {
		return nil, ErrGone
	}
	defer k.leave()
	handle := (*unsafe.Pointer)(C.calloc(1, C.size_t(unsafe.Sizeof(p)))) // C memory, because NCCL may write it after the call returns
	defer C.free(unsafe.Pointer(handle))
	way := C.int(stats.Bit(symmetric))
	what := fmt.Sprintf("rank %d of %d: register %d bytes", k.rank, k.n, size)
	r := C.nccl_register(k.c, p, C.size_t(size), handle, way)
	if r == C.NCCL_IN_PROGRESS {
		err = k.awaitReady(ctx, what)
	} else {
		err = k.check(what, r)
	}
	if err != nil {
		return nil, err
	}
	if *handle == nil {
		return nil, ErrUnregistered
	}
	h := *handle
	return func() error {
		if !k.enter() {
			return nil // freed with the communicator
		}
		defer k.leave()
		return k.check("release memory", C.nccl_deregister(k.c, h, way))
	}, nil
}
