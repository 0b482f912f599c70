package record

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
)

// Verdict is the outcome of a check, or of all checks of a node or a set of nodes. Unknown and NA do not count as a
// pass.
type Verdict string

// Verdicts of a finding.
const (
	Pass    Verdict = "pass"
	NA      Verdict = "n/a"     // not applicable: the hardware is absent by design
	Unknown Verdict = "unknown" // the check could not be made; the evidence gives the reason
	Warn    Verdict = "warn"
	Fail    Verdict = "fail"
)

// Finding is the result of one check for one subject on one node.
type Finding struct {
	ID       string     `json:"id"` // see package findingid
	Verdict  Verdict    `json:"verdict"`
	Node     string     `json:"node,omitempty"` // display name; "" for the local node or for all nodes
	Subject  string     `json:"subject"`        // "mlx5_0 port 1", "GPU 3", "memlock"
	Got      string     `json:"got,omitempty"`  // the value found, with its unit
	Want     string     `json:"want,omitempty"` // the expected value, with its unit and source
	Evidence []Evidence `json:"evidence,omitempty"`
	Remedy   string     `json:"remedy,omitempty"` // how to fix a warning or failure
	Slot     *Slot      `json:"slot,omitempty"`   // set by the check pcie-link

	Device Device `json:"device,omitzero"` // the part that it is about; zero for the whole node
	State  string `json:"state,omitempty"` // of a port, such as PortDown; Registering; ByDesign; for rdma-pkey, the partition in use
	// Related are the devices behind a bridge that has a problem, or the GPU at the other end of a device test that has one.
	Related []Device `json:"related,omitempty"`
	// Explained means that an acceptance lists it among its failures, as a cause or as a symptom.
	Explained bool `json:"explained,omitempty"`
	// MayBeUncabled means that a port is down like at least half of its node's, and that none of them shows a sign of earlier use.
	MayBeUncabled bool `json:"may_be_uncabled,omitempty"`

	Measured Measured `json:"-"` // for the table of nodes; zero unless a rate or latency was measured

	// These shorten the summaries of the command that made the finding. They are not stored.
	BareWant string   `json:"-"` // Want without its source; "" if it names none
	Basis    string   `json:"-"` // of a limit that is a share, without the arithmetic: "77 % of NVLink, less latency"
	Nodes    []string `json:"-"` // if it is about several nodes together
	// NeedsNCCL means that it is about a limit that was not measured, and that only NCCL can be judged against.
	NeedsNCCL bool `json:"-"`

	// Excuse says why a missed limit proves no fault. Such a finding is a warning, but its results do not pass.
	Excuse    string `json:"-"`
	Predicted bool   `json:"-"` // no limit applies, and the result was compared with a prediction instead

	Rank       CauseRank   `json:"-"` // among the causes of a job's failure
	Retry      Retry       `json:"-"` // zero unless Remedy proposes a setting
	Difference *Difference `json:"-"` // set if it is about a fact in which the nodes differ
}

// Difference is a fact, such as a firmware version, that is not equal on all nodes.
type Difference struct {
	Fact    string
	Nodes   map[string][]string // by value
	MaySlow bool                // it can be the cause of slow parts, and is not their consequence
	Class   DeviceClass         // of these parts; "" for any
}

// States of a port on which decisions depend. The others are ARMED, ACTIVE and ACTIVE_DEFER.
const (
	PortDown = "DOWN"
	PortInit = "INIT" // the link is up, and waits for the subnet manager
)

// Registering is the State of a failure that may end when a GPU has registered with its NVLink fabric.
const Registering = "registering"

// IdleFunction is the State of a failure that ends when a virtual function is brought up. Its uplinks have a link.
const IdleFunction = "idle-function"

// IdleFunctionRemedy is the remedy of such a failure, if it is about a whole node.
const IdleFunctionRemedy = "bring the virtual functions up (ip link set NAME up); their uplinks have a link"

// ByDesign is the State of a warning about a limit with which the machine was built or installed. Nothing is broken.
const ByDesign = "by-design"

// Needed is the State of a finding that NCCL disabled GPUDirect RDMA, although the hardware calls for it.
const Needed = "needed"

// InDoubt is the State of a finding about hardware that is either faulty or built so. An acceptance needs the user to state which.
const InDoubt = "in-doubt"

// FasterModel is the State of a warning that results are of other GPUs than the profile's, for whose NVLinks its limits are too low.
const FasterModel = "faster-model"

// CUDAUnavailable is the State of a finding that CUDA did not start or refused a GPU. The process's environment or another
// job can cause that on a healthy node.
const CUDAUnavailable = "cuda-unavailable"

// AtTemperatureTarget is the State of a warning about a desktop card that lowers its clock to hold its temperature.
const AtTemperatureTarget = "temperature-target"

// ThermalSlowdown is the State of a warning that the driver lowers a GPU's clock for heat. With a low compute rate, it fails.
const ThermalSlowdown = "thermal-slowdown"

// NeedsRoot is the State of a check that a live node could not make, because only root may read its input.
const NeedsRoot = "needs-root"

// InGuest is the State of the check of the IOMMU in a virtual machine, which cannot see the settings of its host.
const InGuest = "in-guest"

// RDMADevicesFact is the fact that counts the RDMA devices of a node by model.
const RDMADevicesFact = "RDMA devices"

// WrongCopy is the State of a failure of a copy by the GPU driver that delivered wrong data.
const WrongCopy = "wrong-copy"

// SlowAtTimes is the State of a warning about a rate that did not last.
const SlowAtTimes = "slow-at-times"

// OnHiddenGPU is the State of a warning about processes on a GPU that no test will use.
const OnHiddenGPU = "hidden-gpu"

// ShortWant returns the expected value, without its source if that is known.
func (f Finding) ShortWant() string { return cmp.Or(f.BareWant, f.Want) }

// Slot is the speed and width of a PCIe link.
type Slot struct {
	GTs   float64 `json:"gt_per_s"` // per lane
	Lanes int     `json:"lanes"`
	PCI   string  `json:"pci,omitempty"` // address of the device: "0000:3b:00.0"
	// CPULimited means that the link has all its lanes, and that no root port of the machine is faster. No slot would help.
	CPULimited bool `json:"cpu_limited,omitempty"`
	// CardShare is the fraction of a GPU's own rate for which its slot is built. It is absent unless the slot is the slower.
	CardShare float64 `json:"card_share,omitempty"`
}

// Evidence is a value and its source.
type Evidence struct {
	From  string `json:"from"` // "/sys/class/infiniband/mlx5_0/ports/1/state", "NVML nvmlDeviceGetNvLinkState"
	Value string `json:"value"`
}

// ConfidenceEvidence is the From of the evidence that holds the confidence of its finding.
const ConfidenceEvidence = "confidence"

// Verdicts lists all verdicts, most severe first. It must not be modified.
var Verdicts = []Verdict{Fail, Warn, Unknown, Pass, NA}

// Worst returns the most severe verdict of the findings, or Unknown if there are none. Unknown is more severe than
// Pass.
func Worst(fs []Finding) Verdict {
	w := len(Verdicts)
	for _, f := range fs {
		if i := slices.Index(Verdicts, f.Verdict); i >= 0 {
			w = min(w, i)
		}
	}
	if w == len(Verdicts) {
		return Unknown
	}
	return Verdicts[w]
}

// Tally counts the findings by verdict: "1 fail, 12 pass".
func Tally(fs []Finding) string {
	var out []string
	for _, v := range Verdicts {
		n := sliceutil.Count(fs, func(f Finding) bool { return f.Verdict == v })
		if n > 0 {
			out = append(out, fmt.Sprintf("%d %s", n, v))
		}
	}
	return strings.Join(out, ", ")
}

// IsProfileLimit reports whether f compares a measurement with a limit of a profile.
func (f Finding) IsProfileLimit() bool { return f.ID == findingid.Limit }

// Diagnosis is the most likely cause of a slow part.
type Diagnosis struct {
	ID      string   `json:"id"` // of the rule that matched
	Node    string   `json:"node,omitempty"`
	Subject string   `json:"subject"`
	Port    string   `json:"port,omitempty"` // the port of the subject's rail: "mlx5_2:1"
	Cause   string   `json:"cause"`
	Sure    string   `json:"sure"` // confidence: "high", "medium" or "low"
	Because []string `json:"because"`
	Not     []string `json:"not,omitempty"` // causes that were ruled out, and why
	Do      string   `json:"do"`
}

// HealthWatch is the State of a finding of dcgmi health, which unlike dcgmi diag runs no test.
const HealthWatch = "health-watch"
