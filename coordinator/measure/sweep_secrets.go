package measure

import (
	"fmt"
	"maps"
	"slices"

	"busbw/coordinator/settings"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// A sweep's directory gets shared, so its manifest lacks the secrets of the baseline. A resumed sweep takes them from its environment.
// Values that a sweep varies are its subject, and stay.

// replaceInherited returns the variants with each of the baseline's values replaced, wherever a variant has it too.
func replaceInherited(variants []settings.Variant, replace func(name, value string) string) []settings.Variant {
	replaced := func(values map[string]string) map[string]string {
		values = maps.Clone(values)
		for name, value := range values {
			if value != "" && value == variants[0].Settings[name] {
				values[name] = replace(name, value)
			}
		}
		return values
	}
	out := slices.Clone(variants)
	for i, v := range variants {
		out[i].Env, out[i].Settings = replaced(v.Env), replaced(v.Settings)
	}
	return out
}

// RestoreSecrets fills in the redacted values that environ has.
func (m *Manifest) RestoreSecrets(environ map[string]string) {
	m.Variants = replaceInherited(m.Variants, func(name, stored string) string {
		value := environ[name]
		// An older release may have redacted less.
		if value != "" && record.IsRedacted(stored) && record.RedactValue(name, value) == record.RedactValue(name, stored) {
			return value
		}
		return stored
	})
}

// checkSecrets returns an error if a value is still redacted.
func (m *Manifest) checkSecrets() error {
	base := m.Variants[0].Settings
	for _, name := range slices.Sorted(maps.Keys(base)) {
		if record.IsRedacted(base[name]) {
			return fmt.Errorf("%s may hold a secret, so it was not stored: set it as before, and resume again", textfmt.Printable(name))
		}
	}
	return nil
}
