package settings

import (
	"fmt"
	"maps"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// maxSwitchBytes is the length of "false". So short a value is a switch or a number, as in OFI_NCCL_MR_KEY_SIZE=4.
const maxSwitchBytes = 5

// checkNoSecretVaries refuses a secret that is not the baseline's. What a sweep varies is in the names of its variants and files,
// and in its advice, so it cannot be redacted.
func (m *Matrix) checkNoSecretVaries(base map[string]string) error {
	varied := slices.Clone(m.Axes)
	for _, v := range m.Named {
		for _, name := range slices.Sorted(maps.Keys(v.Env)) {
			if v.Env[name] != base[m.variableName(name)] {
				varied = append(varied, Axis{Name: name, Values: []string{v.Env[name]}})
			}
		}
	}
	for _, a := range varied {
		if slices.ContainsFunc(a.Values, func(v string) bool { return len(v) > maxSwitchBytes && record.HoldsSecret(a.Name, v) }) {
			return fmt.Errorf("%s may hold a secret, and a sweep's reports show what it varies: export it instead, for all variants",
				textfmt.Printable(a.Name))
		}
	}
	return nil
}
