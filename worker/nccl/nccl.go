package nccl

import (
	"errors"
	"fmt"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
)

// ErrAbsent means that no NCCL can be loaded.
var ErrAbsent = errors.New("no NCCL library on this machine")

// ErrTooOld means that the library lacks a function that busbw needs.
var ErrTooOld = errors.New("the NCCL library is too old")

// Library is the NCCL that was loaded.
type Library struct {
	Name    string // "libnccl.so.2"
	Version int    // 22304 for 2.23.4; RCCL reports the NCCL version that it is based on

	// PythonPath is the file, if it was found among the packages of pip or conda. It may differ between the nodes of a job.
	PythonPath string
}

// String returns the version, and the library's name if it is not NVIDIA's.
func (l Library) String() string {
	if l.Name == libraries[0] {
		return VersionText(l.Version)
	}
	return VersionText(l.Version) + " (" + l.Name + ")"
}

// libraries are the sonames of NCCL and of AMD's RCCL, which has the same interface.
var libraries = [...]string{"libnccl.so.2", "librccl.so.1"}

// ErrGone is returned by a communicator that was aborted.
var ErrGone = errors.New("NCCL: the communicator was aborted")

// ErrUnregistered means that NCCL returned success without registering the memory (src/dev_runtime.cc,
// src/register/register.cc).
var ErrUnregistered = errors.New("NCCL does not register buffers here: " +
	"it needs peer access between all GPUs and cuMem (NCCL_CUMEM_ENABLE), and neither NCCL_WIN_ENABLE=0 nor NCCL_LOCAL_REGISTER=0")

// Registers returns an error if an NCCL version cannot register buffers.
func Registers(version int, symmetric bool) error {
	what, since := "registered", 21900
	if symmetric {
		what, since = "symmetric", 22700
	}
	if version < since {
		return fmt.Errorf("NCCL %s has no %s buffers: those came with %s", VersionText(version), what, VersionText(since))
	}
	return nil
}

// Error is a failed NCCL call.
type Error struct {
	What string // the operation
	Code int    // ncclResult_t
	Text string // ncclGetErrorString
	Last string // ncclGetLastError, which is longer
}

func (e *Error) Error() string {
	s := fmt.Sprintf("NCCL: %s: %s (%d)", e.What, e.Text, e.Code)
	if e.Last != "" {
		s += ": " + e.Last
	}
	return s + e.Guess()
}

// Guess returns the end of the error's text, which names the usual cause of its code. It may be empty.
func (e *Error) Guess() string {
	if hint := hints[e.Code]; hint != "" && (e.Code != invalidUsage || e.Last == "") { // NCCL's own reason beats a guess
		return "; " + hint
	}
	return ""
}

// Consequence reports whether the error was caused by another rank's failure (ncclRemoteError).
func (e *Error) Consequence() bool { return e.Code == 6 }

// hints are the usual causes of result codes (NCCL user guide, Troubleshooting).
var hints = map[int]string{
	1:            "a CUDA call failed: see the node's kernel log for an Xid",
	2:            "a system call failed: NCCL's warnings tell which",
	invalidUsage: "often ranks that called different operations, or one GPU in two ranks",
	6:            "another rank ended or its network failed: look there first",
}

// IDBytes is the size of ncclUniqueId.
const IDBytes = 128

// ID lets the ranks of a communicator find each other.
type ID [IDBytes]byte

// VersionText formats a version code. NCCL changed the encoding in 2.9.
func VersionText(v int) string {
	if v < 10000 {
		return fmt.Sprintf("%d.%d.%d", v/1000, v%1000/100, v%100)
	}
	return fmt.Sprintf("%d.%d.%d", v/10000, v%10000/100, v%100)
}

// dtypes maps types to ncclDataType_t and the NCCL version that added them.
var dtypes = map[reduce.Dtype]struct{ id, since int }{
	reduce.Int8: {0, 0}, reduce.Uint8: {1, 0}, reduce.Int32: {2, 0}, reduce.Uint32: {3, 0}, reduce.Int64: {4, 0}, reduce.Uint64: {5, 0},
	reduce.Half: {6, 0}, reduce.Float: {7, 0}, reduce.Double: {8, 0}, reduce.BFloat16: {9, 21000}, reduce.F8E4M3: {10, 22400}, reduce.F8E5M2: {11, 22400},
}

// redops are ncclRedOp_t.
var redops = map[reduce.Op]struct{ id, since int }{
	reduce.Sum: {0, 0}, reduce.Prod: {1, 0}, reduce.Max: {2, 0}, reduce.Min: {3, 0}, reduce.Avg: {4, 21000},
}

// fp8MinCompute is the lowest compute capability on which NCCL reduces 8-bit floats; older GPUs only copy them
// (src/enqueue.cc).
const fp8MinCompute = 90

// fp8MinExponent gives the smallest positive value of each 8-bit float, as a negative power of 2.
var fp8MinExponent = map[reduce.Dtype]int{reduce.F8E4M3: 9, reduce.F8E5M2: 16}

// Offers returns an error if an NCCL version cannot run an operation with this type, reduction, rank count and
// compute capability (90 for 9.0). NCCL averages by multiplying each value by 1/ranks in the element type
// (src/enqueue.cc, hostToDevRedOp); if that rounds to 0, every result is 0.
func Offers(version, compute, ranks int, what schedule.Op, t reduce.Dtype, op reduce.Op) error {
	if !what.Reduces() {
		op = reduce.Sum
	} else if (t == reduce.F8E4M3 || t == reduce.F8E5M2) && compute < fp8MinCompute {
		return fmt.Errorf("NCCL reduces %s on GPUs of compute capability 9.0 and later, not %d.%d", t, compute/10, compute%10)
	}
	if least := fp8MinExponent[t]; what.Reduces() && op == reduce.Avg && least > 0 && ranks >= 2<<least {
		return fmt.Errorf("NCCL makes an average of %s by multiplying by 1/%d, which is 0 in that type", t, ranks)
	}
	if d := dtypes[t]; version < d.since {
		return fmt.Errorf("NCCL %s has no %s: that came with %s", VersionText(version), t, VersionText(d.since))
	}
	if o := redops[op]; version < o.since {
		return fmt.Errorf("NCCL %s has no %s: that came with %s", VersionText(version), op, VersionText(o.since))
	}
	return nil
}

// Use is what a communicator is for. NCCL is configured for it as nccl-tests does.
type Use struct {
	Graphs   bool // its collectives are captured in CUDA graphs
	RingOnly bool // a rank talks only to its two neighbors, so NCCL gives each of them more channels
}

// Call is one rank's part of a collective. The buffers are in GPU memory, laid out as in collectives.Buffers.
type Call struct {
	Op      schedule.Op
	Dtype   reduce.Dtype
	Redop   reduce.Op
	Root    int
	Count   int64 // elements of the whole buffer S
	In, Out []byte
}

// invalidUsage is ncclInvalidUsage.
const invalidUsage = 5
