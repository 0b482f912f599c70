package findingid

// Kind says whose fault a failure is. Every id declares one; the zero value is that of an id of a later release.
type Kind string

// The kinds of fault.
const (
	Node   Kind = "node"   // the node's own hardware or firmware settings
	Setup  Kind = "set-up" // libraries, limits and settings of the worker or the job, or the worker is missing
	Fabric Kind = "fabric" // a cable, a switch or the subnet manager; a node's own only if the other nodes do not have it
	Busbw  Kind = "busbw"  // busbw could not measure
)

// Basis is the evidence behind a failure. It decides what else must hold before a node is blamed, and whether a finding
// is a cause or a symptom.
type Basis string

// The kinds of evidence.
const (
	Reported       Basis = "reported"       // by a device, its driver or the kernel
	Counted        Basis = "counted"        // fewer or slower devices than expected, perhaps by a wrong profile
	Measured       Basis = "measured"       // a test, which also depends on its limit, the fabric and the set-up
	Circumstantial Basis = "circumstantial" // healthy nodes have it too: an extra NIC, a replaced cable, a killed process
)

// Index holds the entries of All by id.
type Index map[string]Entry

// NewIndex returns the index of all ids.
func NewIndex() Index {
	index := Index{}
	for _, e := range All() {
		index[e.ID] = e
	}
	return index
}
