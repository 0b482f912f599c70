package findingid

// A Scope is what the findings of one id are about. One finding can explain another if it is less deep, and their areas meet.
type Scope struct {
	Depth Depth
	Class Class // of a finding that names no device
	Area  Area
	// OfPorts means that a failure shows slow or dead ports, so that a slow collective says nothing about NCCL.
	OfPorts bool
}

// A Class is a kind of device.
type Class int

// The classes.
const (
	NoClass Class = iota
	NICs
	GPUs
)

// An Area is a set of the things about a device that can fail independently of each other.
type Area uint8

// The areas.
const (
	SlotArea      Area = 1 << iota // its PCIe link
	LinkArea                       // a port and its cable, or a GPU's NVLinks
	PathArea                       // the way between NICs and GPUs: ACS, the IOMMU, peer memory
	ChipArea                       // the device itself
	InventoryArea                  // how many devices of its class work, and at which rate
	WorkerArea                     // whether the worker can run

	TrafficAreas Area = SlotArea | LinkArea | PathArea | ChipArea
)

// A Depth orders findings from causes to symptoms.
type Depth int

// The depths.
const (
	AtEvent   Depth = iota // the kernel has logged that a device failed
	AtCheck                // a value that a device reports
	AtBridge               // one of a PCIe bridge, which may repeat that of the device below it
	AtCount                // a summary of a node's devices
	AtGPU                  // a test of one GPU's memory, with the host or a port
	AtDevice               // the other tests of single devices
	AtPartner              // a test of a port with other nodes
	AtNode                 // a test of all devices of a node
	AtWorker               // a launch failed, or the worker is missing
)

// IsTest reports whether findings of this depth are measurements.
func (d Depth) IsTest() bool { return d >= AtGPU && d <= AtNode }

// The scopes that the rows of All choose from.
var (
	gpuEvent = Scope{AtEvent, GPUs, ChipArea | LinkArea | InventoryArea | WorkerArea, false}
	nicEvent = Scope{AtEvent, NICs, ChipArea | LinkArea | InventoryArea | WorkerArea, false}

	noPart    = Scope{AtCheck, NoClass, 0, false}        // explains nothing
	chip      = Scope{AtCheck, NoClass, ChipArea, false} // the device that the finding names, as a whole
	slot      = Scope{AtCheck, NoClass, SlotArea, false}
	nicPath   = Scope{AtCheck, NICs, PathArea, false}
	gpuDirect = Scope{AtCheck, NICs, PathArea, true}
	pinning   = Scope{AtCheck, NICs, PathArea | InventoryArea | WorkerArea, false}
	portRate  = Scope{AtCheck, NICs, LinkArea | InventoryArea, true}
	portSetup = Scope{AtCheck, NICs, LinkArea | InventoryArea, false}
	portLink  = Scope{AtCheck, NICs, LinkArea, false}
	carrier   = Scope{AtCheck, NICs, LinkArea | InventoryArea | WorkerArea, false}
	gpuLinks  = Scope{AtCheck, GPUs, LinkArea | InventoryArea, false}
	gpuUse    = Scope{AtCheck, GPUs, SlotArea | LinkArea | ChipArea, false}

	gpuCount = Scope{AtCount, GPUs, InventoryArea, false}
	anyCount = Scope{AtCount, NoClass, InventoryArea, false}

	hostCopy = Scope{AtGPU, GPUs, SlotArea | ChipArea, false}
	peerCopy = Scope{AtDevice, GPUs, LinkArea | ChipArea, false}
	gpuLoad  = Scope{AtDevice, GPUs, ChipArea, false}
	loopback = Scope{AtDevice, NICs, TrafficAreas, true}
	allGPUs  = Scope{AtNode, GPUs, LinkArea | ChipArea, false}
	allPorts = Scope{AtNode, NICs, TrafficAreas, true}
	traffic  = Scope{AtNode, NICs, TrafficAreas, false}

	worker = Scope{AtWorker, NoClass, WorkerArea, false}
)
