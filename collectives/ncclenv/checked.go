package ncclenv

import "fmt"

// Checked is a variable on which the checks and the topology of a node depend. They can look up no others, and a coordinator
// sends exactly these to its workers, so that the ports are judged alike with and without --join.
type Checked int

// The variables.
const (
	CheckedHCA Checked = iota
	CheckedPKey
	CheckedPKeyValue
	CheckedGIDIndex
	CheckedAddrFamily
	CheckedAddrRange
	CheckedRoCEVersion
	CheckedIBDisable
	CheckedDataDirect
	CheckedConfFile
	CheckedTopoFile
)

// CheckedNames returns the name of each Checked variable.
func CheckedNames() []string {
	return []string{
		CheckedHCA:         HCAName,
		CheckedPKey:        "NCCL_IB_PKEY",
		CheckedPKeyValue:   "NCCL_IB_PKEY_VALUE",
		CheckedGIDIndex:    "NCCL_IB_GID_INDEX",
		CheckedAddrFamily:  "NCCL_IB_ADDR_FAMILY",
		CheckedAddrRange:   "NCCL_IB_ADDR_RANGE",
		CheckedRoCEVersion: "NCCL_IB_ROCE_VERSION_NUM",
		CheckedIBDisable:   IBDisableName,
		CheckedDataDirect:  "NCCL_IB_DATA_DIRECT",
		CheckedConfFile:    ConfFileName,
		CheckedTopoFile:    TopoFileName,
	}
}

// Name returns the name of the variable.
func (c Checked) Name() string { return CheckedNames()[c] }

// DisablesRDMA reports whether this value of NCCL_IB_DISABLE keeps NCCL from its own RDMA transport.
// NCCL parses the number at its beginning.
func DisablesRDMA(value string) bool {
	var n int64
	_, err := fmt.Sscan(value, &n)
	return err == nil && n != 0
}
