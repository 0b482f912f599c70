//go:build !linux || !cgo

package nccl

import (
	"context"
	"fmt"
	"unsafe"
)

// Open fails, because this build has no cgo.
func Open(string) (Library, error) {
	return Library{}, fmt.Errorf("%w: this busbw was built without cgo", ErrAbsent)
}

// NewID is never reached.
func NewID() (ID, error) { return ID{}, ErrAbsent }

// Comm is never made.
type Comm struct{}

// Join is never reached.
func Join(context.Context, int, ID, int, Use, func() error) (*Comm, error) { return nil, ErrAbsent }

// Fault is never reached.
func (*Comm) Fault() error { return ErrAbsent }

// Close is never reached.
func (*Comm) Close() error { return ErrAbsent }

// Abort is never reached.
func (*Comm) Abort() error { return ErrAbsent }

// Queue is never reached.
func (*Comm) Queue(context.Context, Call, unsafe.Pointer) error { return ErrAbsent }

// Register is never reached.
func (*Comm) Register(context.Context, unsafe.Pointer, int64, bool) (func() error, error) {
	return nil, ErrAbsent
}

// CanAlloc reports false, because there is no library.
func CanAlloc() bool { return false }

// Alloc is never reached.
func Alloc(int64) (unsafe.Pointer, error) { return nil, ErrAbsent }

// Free is never reached.
func Free(unsafe.Pointer) error { return ErrAbsent }

// StartGroup is never reached.
func (*Comm) StartGroup(context.Context, Call) error { return ErrAbsent }

// EndGroup is never reached.
func (*Comm) EndGroup(context.Context, Call) error { return ErrAbsent }

// CanReopenLog reports false, because there is no library.
func CanReopenLog() bool { return false }

// ReopenLog is never reached.
func ReopenLog() {}
