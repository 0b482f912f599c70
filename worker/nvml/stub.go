//go:build !cgo || !linux

package nvml

import (
	"busbw/reports/record"
)

// Driver is an initialized NVML library. This build cannot create one.
type Driver struct{}

// Open returns ErrNoCgo.
func Open() (*Driver, error) { return nil, ErrNoCgo }

// OpenGPUs returns ErrNoCgo.
func OpenGPUs() error { return ErrNoCgo }

// GPUs is unreachable, because Open always fails.
func (*Driver) GPUs() ([]record.GPU, error) { return nil, ErrNoCgo }

// Counters is unreachable, because Open always fails.
func (*Driver) Counters() (map[string]map[string]uint64, error) { return nil, ErrNoCgo }

// Close does nothing.
func (*Driver) Close() {}
