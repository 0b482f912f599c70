package rdma

import (
	"errors"
	"fmt"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/completion"
)

// ErrAbsent indicates that libibverbs.so.1 is missing or that the program was built without cgo.
var ErrAbsent = errors.New("RDMA is not available here")

// ErrSetting indicates that a setting requests something that this machine does not have.
var ErrSetting = errors.New("a setting does not match this machine")

// ErrNoRC indicates a type of device that busbw cannot use, however healthy it is.
var ErrNoRC = errors.New("the device has no RC queue pairs")

// ErrDead indicates that a peer's device no longer responds.
var ErrDead = errors.New("no sign of life")

// Completion is the error of a failed work request.
type Completion struct {
	Status         int // enum ibv_wc_status
	Vendor         uint32
	Op             string // "an RDMA request" or "a receive"
	Device         string
	Local, Remote  uint32 // queue pair numbers
	LocalGID, Peer string // addresses
	GPU            bool   // the queue pair carries GPU memory
}

const (
	statusFlushed       = 5
	statusRetryExceeded = 12
)

// IsUnanswered reports whether an error says that the peer did not answer, which either end or the fabric can cause.
func IsUnanswered(err error) bool {
	c, ok := errors.AsType[*Completion](err)
	return ok && c.Status == statusRetryExceeded || errors.Is(err, ErrDead)
}

func (c *Completion) Error() string {
	name, means := completion.Describe(c.Status)
	s := fmt.Sprintf("%s failed with status %d (%s), vendor code %#x, on %s %s queue pair %d to %s queue pair %d",
		c.Op, c.Status, name, c.Vendor, c.Device, c.LocalGID, c.Local, c.Peer, c.Remote)
	if means != "" {
		s += ": " + means
	}
	if c.GPU {
		s += "; " + completion.Advise(c.Status, completion.GPU)
	}
	return s
}

// Flushed reports whether the completion is only a consequence of an earlier error.
func (c *Completion) Flushed() bool { return c.Status == statusFlushed }

const (
	pkeyChange = 12 // IBV_EVENT_PKEY_CHANGE
	gidChange  = 18 // IBV_EVENT_GID_CHANGE
)

// Event is an asynchronous event of a device (enum ibv_event_type).
type Event struct {
	Type   int
	Device string
	Port   int    // of a port event
	QP     uint32 // of a queue pair event
}

// events lists the asynchronous events by type. A fatal one ends a run, unless it concerns another port.
var events = [...]struct {
	name  string
	fatal bool
}{
	{"CQ_ERR: a completion queue overflowed", true},
	{"QP_FATAL", true},
	{"QP_REQ_ERR: a transport error on the responder's side", true},
	{"QP_ACCESS_ERR: the peer accessed memory without permission", true},
	{"COMM_EST", false},
	{"SQ_DRAINED", false},
	{"PATH_MIG", false},
	{"PATH_MIG_ERR", true},
	{"DEVICE_FATAL", true},
	{"PORT_ACTIVE", false},
	{"PORT_ERR: the link went down", true},
	{"LID_CHANGE", true},
	{"PKEY_CHANGE: the partition table changed", false},
	{"SM_CHANGE", false},
	{"SRQ_ERR", true},
	{"SRQ_LIMIT_REACHED", false},
	{"QP_LAST_WQE_REACHED", false},
	{"CLIENT_REREGISTER", false},
	{"GID_CHANGE: an address was added to or removed from the port", false},
	{"WQ_FATAL", true},
}

// severity is the effect of an event on a run.
type severity int

const (
	ignored severity = iota
	warning
	fatal
)

// severityFor classifies the event for the user of one port of the device. A GID change is fatal only if it
// replaced the GID in use, which Device.FatalEvent checks.
func (e *Event) severityFor(port int) severity {
	switch {
	case e.Type == pkeyChange, e.Port != 0 && e.Port != port:
		return warning
	case e.Type >= 0 && e.Type < len(events) && events[e.Type].fatal:
		return fatal
	}
	return ignored
}

func (e *Event) Error() string {
	name := fmt.Sprintf("unknown event %d", e.Type)
	if e.Type >= 0 && e.Type < len(events) {
		name = events[e.Type].name
	}
	switch {
	case e.QP != 0:
		return fmt.Sprintf("%s queue pair %d reported %s", e.Device, e.QP, name)
	case e.Port != 0:
		return fmt.Sprintf("%s port %d reported %s", e.Device, e.Port, name)
	}
	return fmt.Sprintf("%s reported %s", e.Device, name)
}

// Attributes are the attributes of a connected queue pair, as the device reports them.
type Attributes struct {
	State, MTU, GIDIndex, SL, TrafficClass, PKey, Timeout, Retries, RNRRetries, RNRTimer int
	Remote                                                                               uint32
	ECE                                                                                  uint32 // options in use
}

func (a Attributes) String() string {
	s := fmt.Sprintf("MTU %d, GID row %d, SL %d, traffic class %d, P_Key row %d, timeout %d, retries %d, RNR retries %d, RNR timer %d",
		a.MTU, a.GIDIndex, a.SL, a.TrafficClass, a.PKey, a.Timeout, a.Retries, a.RNRRetries, a.RNRTimer)
	if a.ECE != 0 {
		s += fmt.Sprintf(", ECE options %#x", a.ECE)
	}
	return s
}

// Attempt is a method of registering GPU memory, and why it failed.
type Attempt struct {
	How string
	Err error
}

// Refusal is the error if no method registers some GPU memory. Its data must then be staged in host memory.
type Refusal []Attempt

func (r Refusal) Error() string {
	all := sliceutil.Map(r, func(a Attempt) string { return fmt.Sprintf("%s: %v", a.How, a.Err) })
	return strings.Join(all, "; ")
}

// ErrOverlap means that memory is registered with a link twice. Usually it was freed while it was registered, and its
// address is in use again.
var ErrOverlap = errors.New("it overlaps memory that is still registered")
