//go:build !linux || !cgo

package gpu

import (
	"fmt"
	"io"
	"time"
	"unsafe"

	"busbw/collectives"
	"busbw/collectives/transport"
	"busbw/collectives/transport/tcp"
	"busbw/collectives/waits"
)

// A build without cgo has no GPUs. Open fails, so the other functions are never reached.

type (
	// Driver is the CUDA driver of this machine.
	Driver struct{ Version int }
	// Device is a GPU with its primary context.
	Device struct{ Info }
	// Memory is a range of device memory.
	Memory struct{}
	// RankContext holds one rank's resources on a device.
	RankContext struct {
		collectives.Recorder
		Device *Device
	}
	// Exchange connects the ranks of one process that have no peer access.
	Exchange struct{}
	// Link carries spans of GPU memory to ranks without peer access.
	Link struct{ transport.Link }
	// Burn is a compute load on a device.
	Burn struct{}
)

var errNone = fmt.Errorf("%w: this busbw was built without cgo", ErrAbsent)

func Open() (*Driver, error) { return nil, errNone }

func (d *Driver) Devices() ([]Info, error)                            { return nil, errNone }
func (d *Driver) Device(int) (*Device, error)                         { return nil, errNone }
func (d *Driver) CanAccess(Info, Info) (bool, error)                  { return false, errNone }
func (g *Device) Current() error                                      { return errNone }
func (g *Device) NewRankContext() (*RankContext, error)               { return nil, errNone }
func (g *Device) NewBurn() (*Burn, error)                             { return nil, errNone }
func (b *Burn) Feed() error                                           { return errNone }
func (b *Burn) Check() (BurnResult, error)                            { return BurnResult{}, errNone }
func (b *Burn) Close() error                                          { return errNone }
func (g *Device) FreeMemory() (int64, error)                          { return 0, errNone }
func (g *Device) Close() error                                        { return errNone }
func (m *Memory) Span(int64, int64) []byte                            { return nil }
func (c *RankContext) EnablePeerAccess(*Device) (bool, string, error) { return false, "", errNone }
func (c *RankContext) Alloc(int64) (*Memory, error)                   { return nil, errNone }
func (c *RankContext) Free(*Memory) error                             { return errNone }
func (c *RankContext) Set([]byte, byte) error                         { return errNone }
func (m *Memory) Address() uint64                                     { return 0 }
func (m *Memory) Size() int64                                         { return 0 }
func (m *Memory) PrepareRDMA() error                                  { return errNone }
func (m *Memory) Own(io.Closer)                                       {}
func (m *Memory) Deregister() error                                   { return errNone }
func (m *Memory) Export(bool) (int, uint64, error)                    { return -1, 0, errNone }
func (c *RankContext) Fill([]byte, []byte) error                      { return errNone }
func (c *RankContext) Close() error                                   { return errNone }
func NewExchange(int, *transport.Abort) *Exchange                     { return nil }
func (l *Link) Over(Transport) error                                  { return errNone }
func (l *Link) OverTCP(*tcp.Link, int) error                          { return errNone }
func (l *Link) TakeTraffic() Traffic                                  { return Traffic{} }
func (g *Device) Alloc(int64) (*Memory, error)                        { return nil, errNone }
func (g *Device) AllocHost(int64) (*Memory, error)                    { return nil, errNone }
func (m *Memory) Free() error                                         { return errNone }
func (l *Link) Here(int) bool                                         { return false }

func (c *RankContext) Check([]byte, []byte, int) (wrong, first int64, err error) {
	return 0, -1, errNone
}

func NewLink(*RankContext, int, *Exchange, []int) (*Link, error) { return nil, errNone }

func (m *Memory) Register(func([]byte) (io.Closer, error)) error { return errNone }

// Adopt is never reached.
func (c *RankContext) Adopt(unsafe.Pointer, int64, func() error) *Memory { return nil }

// CopyWarmup is the number of warm-up copies.
const CopyWarmup = 0

func (g *Device) CopyTimes(int64, time.Duration) (in, out []float64, err error) {
	return nil, nil, errNone
}

func (g *Device) PeerTimes(*Device, int64, time.Duration) ([]float64, error) { return nil, errNone }

func (g *Device) CanAccess(*Device) (bool, int, error) { return false, -1, errNone }
func (g *Device) NVLinkClass(*Device) string           { return "" }

// Done is never reached.
func (*RankContext) Done() (bool, error) { return true, ErrAbsent }

// Stream is never reached.
func (*RankContext) Stream() unsafe.Pointer { return nil }

func (g *Device) OwnTimes(int64, time.Duration) ([]float64, error) { return nil, errNone }

func (*RankContext) Waits() *waits.Meter                 { return nil }
func (*RankContext) UseDefaultStream(bool)               {}
func (*RankContext) ReserveStamps(int) error             { return errNone }
func (*RankContext) Stamp(int) error                     { return errNone }
func (*RankContext) Reached(int) (bool, error)           { return false, errNone }
func (*RankContext) Interval(int) (time.Duration, error) { return 0, errNone }
func (*RankContext) AbandonCapture()                     {}
func (*RankContext) AwaitStamp(int) error                { return errNone }

func (*Driver) TryKernels(int) (string, error)                            { return "", errNone }
func (*Driver) TryCopies(int) error                                       { return errNone }
func (*Driver) MeasureModel([]Info, int64, bool) ([]ModelConstant, error) { return nil, errNone }
