//go:build !linux || !cgo

package rdma

import (
	"fmt"
	"io"

	"busbw/collectives/ncclenv"
	"busbw/collectives/transport"
)

// A build without cgo has no RDMA. These stubs return the error of Available.

// Available returns ErrAbsent, because this build has no cgo.
func Available() error { return fmt.Errorf("%w: this busbw was built without cgo", ErrAbsent) }

// Device is an open port of an RDMA device.
type Device struct {
	Rail Rail
	GID  GID
	MTU  int
}

// Region is a registered memory region.
type Region struct {
	How string
}

// Link carries spans over RC queue pairs.
type Link struct{ transport.Link }

// Pair is one end of a connection for link tests.
type Pair struct{}

func LocateDataDirect([]HCA, ncclenv.IB)                    {}
func Open(Rail, ncclenv.IB) (*Device, error)                { return nil, Available() }
func OpenForRegistration(Rail, ncclenv.IB) (*Device, error) { return nil, Available() }
func (d *Device) Register([]byte) (*Region, error)          { return nil, Available() }
func (d *Device) FatalEvent() error                         { return nil }
func (d *Device) TakeWarnings() []Event                     { return nil }
func (d *Device) HasDataDirect() bool                       { return false }
func (d *Device) Close() error                              { return nil }
func (d *Device) String() string                            { return d.Rail.String() }
func (r *Region) Close() error                              { return nil }
func NewLink(*Device, LinkConfig) (*Link, error)            { return nil, Available() }
func (l *Link) Hello(int) ([]byte, error)                   { return nil, Available() }
func (l *Link) Connect(int, []byte) error                   { return Available() }
func (l *Link) Register([]byte) (*Region, error)            { return nil, Available() }
func (l *Link) Attributes(int) ([]Attributes, error)        { return nil, Available() }

func (d *Device) RegisterGPU(GPUMemory) (*Region, error) { return nil, Available() }

func NewPair(*Device, PairConfig) (*Pair, error)     { return nil, Available() }
func (p *Pair) Buffers() (source, target []byte)     { return nil, nil }
func (p *Pair) FilledQPs() int                       { return 0 }
func (p *Pair) Offsets(Verb, int) (from, into int64) { return 0, 0 }
func (p *Pair) Hello() []byte                        { return nil }
func (p *Pair) Connect([]byte) error                 { return Available() }
func (p *Pair) Attributes() ([]Attributes, error)    { return nil, Available() }
func (p *Pair) Run(Test) ([]float64, error)          { return nil, Available() }
func (p *Pair) Preemption() Preemption               { return Preemption{} }
func (p *Pair) Serve() error                         { return Available() }
func (p *Pair) End() error                           { return Available() }
func (p *Pair) Close() error                         { return nil }

// Bundle holds a rank's links, one per port.
type Bundle struct{}

func NewBundle([]*Device, LinkConfig) (*Bundle, error)   { return nil, Available() }
func (b *Bundle) Link() transport.Link                   { return nil }
func (b *Bundle) Hello(int) ([]byte, error)              { return nil, Available() }
func (b *Bundle) Connect(int, []byte) error              { return Available() }
func (b *Bundle) Register([]byte) (io.Closer, error)     { return nil, Available() }
func (b *Bundle) Attributes(int) ([][]Attributes, error) { return nil, Available() }
func (b *Bundle) Drain() error                           { return nil }
func (b *Bundle) Close() error                           { return nil }

// SlotLink carries pieces of GPU buffers over a Bundle.
type SlotLink struct{ transport.Link }

func (b *Bundle) Slots([]byte, int, int) (*SlotLink, error) { return nil, Available() }
func (s *SlotLink) Register([]byte) (io.Closer, error)      { return nil, Available() }
func (s *SlotLink) Reads([]byte) bool                       { return false }
func (s *SlotLink) WritesGPU(int) bool                      { return false }
func (s *SlotLink) PieceBytes(int) (int, error)             { return 0, Available() }
func (s *SlotLink) Post(int, []byte) error                  { return Available() }
func (s *SlotLink) Sent(int) (uint64, error)                { return 0, Available() }
func (s *SlotLink) Take(int, int) ([]byte, error)           { return nil, Available() }
func (s *SlotLink) Release(int) error                       { return Available() }
func (s *SlotLink) Pause(int) error                         { return Available() }

func (b *Bundle) RegisterGPU(GPUMemory) (string, error) { return "", Available() }
