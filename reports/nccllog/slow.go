package nccllog

import (
	"slices"

	"busbw/reports/findingid"
	"busbw/reports/record"
)

// SlowCause returns the first warning that can explain why a job that ran was slow, or nil.
func SlowCause(findings []record.Finding) *record.Finding {
	if i := slices.IndexFunc(findings, maySlow); i >= 0 {
		return &findings[i]
	}
	return nil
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
