package nccllog

import (
	"slices"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// SlowCause returns the first warning that can explain why a job that ran was slow, or nil.
func SlowCause(findings []record.Finding) *record.Finding {
	if i := slices.IndexFunc(findings, maySlow); i >= 0 {
		return CauseOf(&findings[i], findings)
	}
	return nil
}

// CauseOf returns the warning that says why NCCL has no RDMA, if f reports only that it used sockets. Otherwise it returns f.
func CauseOf(f *record.Finding, all []record.Finding) *record.Finding {
	if f.ID != findingid.NCCLNetwork || f.Got != socketNetwork {
		return f
	}
	if i := slices.IndexFunc(all, explainsSockets); i >= 0 {
		return &all[i]
	}
	return f
}

func explainsSockets(f record.Finding) bool {
	id := f.ID
	if id == findingid.NCCLWarn && len(f.Evidence) > 0 { // all of NCCL's warnings have that id
		if d, ok := Diagnose(f.Evidence[0].Value); ok {
			id = d.ID
		}
	}
	return f.Verdict == record.Warn && f.Remedy != "" && IsAboutMissingRDMA(id)
}

// IsAboutMissingRDMA reports whether a warning with this id says that a job has no RDMA device, library or plugin.
func IsAboutMissingRDMA(id string) bool {
	return id == findingid.RDMADevice || id == findingid.RDMALibrary || id == findingid.Libfabric
}

func maySlow(f record.Finding) bool {
	switch {
	case f.Verdict != record.Warn || f.Remedy == "":
		return false
	case f.ID == findingid.NCCLEnv || f.ID == findingid.NCCLSetting: // cloud images set these on healthy nodes
		return f.Subject != "NCCL_TOPO_FILE" && f.Subject != "NCCL_CHECKS_DISABLE"
	}
	return f.ID != findingid.SeparateWorlds && !RefutedByResults(f.ID)
}

// ForbidsP2P reports whether a setting turns peer access off. value returns "" for a variable that is not set.
func ForbidsP2P(value func(name string) string) bool {
	return slices.ContainsFunc([]string{record.P2PDisableName, record.P2PLevelName}, func(name string) bool {
		_, harmful := HarmfulSetting(name, value(name))
		return harmful
	})
}
