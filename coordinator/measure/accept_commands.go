package measure

import (
	"busbw/coordinator/settings"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// withoutFailedVariables makes adapt omit the variables that have failed their check. In a re-test, the old value would override
// the corrected one.
func withoutFailedVariables(adapt func(command string) string, found []record.Finding) func(command string) string {
	failed := map[string]bool{}
	for i := range found {
		if f := &found[i]; f.ID == findingid.NCCLConf && f.Verdict == record.Fail {
			failed[f.Subject] = true
		}
	}
	return func(command string) string {
		command = adapt(command)
		for name := range failed {
			command = settings.WithoutAssignment(command, name)
		}
		return command
	}
}
