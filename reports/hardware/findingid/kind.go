package findingid

import "sync"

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

// Role says which part of an acceptance reports an id.
type Role string

// The roles.
const (
	Check      Role = "check"       // a health check, or another finding that needs no launch
	DeviceTest Role = "device test" // a test of the ports and GPUs within a node
	SoakTest   Role = "soak"
	OtherTest  Role = "other test" // also whether a node took part in the tests
)

// Nature describes a finding about something that somebody has configured.
type Nature struct {
	// Setting means that an image, a BIOS or a site configures it. If most nodes fail it alike, none of them is blamed.
	Setting bool
	// Tuning is set for what may or may not cost bandwidth. It is the likely cause of a slow part that has the finding.
	Tuning string
}

// The natures that the rows of All choose from, besides tuning and placement.
var (
	state   = Nature{}
	setting = Nature{Setting: true}
)

func tuning(cause string) Nature { return Nature{Setting: true, Tuning: cause} }

func placement(cause string) Nature { return Nature{Tuning: cause} }

var byID = sync.OnceValue(func() map[string]Entry {
	index := map[string]Entry{}
	for _, e := range All() {
		index[e.ID] = e
	}
	return index
})

// Of returns the entry of an id. An id of a later release is a check without a Kind, which explains nothing.
func Of(id string) Entry {
	if e, ok := byID()[id]; ok {
		return e
	}
	return Entry{ID: id, Role: Check, Scope: noPart}
}
