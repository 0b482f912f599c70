package settings

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/record"
)

// Separate returns a matrix file with the winners among a sweep's variants. One that changes the algorithm or protocol and
// other variables becomes two, because a tuner file can express only the former; split reports whether any did.
func Separate(engine string, all []Variant, winners []int) (matrix string, split bool) {
	base := maps.Clone(all[0].Settings)
	maps.DeleteFunc(base, func(name, value string) bool {
		staysInEnvironment := isSameInAllVariants(name) && engine == record.NCCLEngine || record.HoldsSecret(name, value)
		return staysInEnvironment || engine != record.NCCLEngine && !slices.Contains(all[0].Given, name)
	})
	matrix = fmt.Sprintf("engine: %s\nbase: %s\nvariants:\n", engine, flowMapping(base))
	for _, i := range winners {
		choice, others := all[i].changesTo(all[0])
		split = split || len(choice) > 0 && len(others) > 0
		for part, env := range []map[string]string{choice, others} {
			name := ""
			for _, k := range slices.Sorted(maps.Keys(env)) {
				name = strings.TrimSpace(name + " " + k + "=" + env[k])
			}
			if len(name) > maxName { // it is cut, and must stay unique
				name = fmt.Sprintf("%d.%d %s", i, part+1, name)
			}
			if line := fmt.Sprintf("  - {name: %q, env: %s}\n", name, flowMapping(env)); len(env) > 0 && !strings.Contains(matrix, line) {
				matrix += line
			}
		}
	}
	return matrix, split
}

// changesTo returns the settings in which v differs from base: algorithm and protocol, and the others. One that v unsets is empty.
func (v Variant) changesTo(base Variant) (choice, others map[string]string) {
	choice, others = map[string]string{}, map[string]string{}
	for _, name := range slices.AppendSeq(slices.Collect(maps.Keys(base.Settings)), maps.Keys(v.Settings)) {
		switch old, isSet := base.Settings[name]; {
		case isSet && old == v.Settings[name]:
		case isChoice(name):
			choice[name] = v.Settings[name]
		default:
			others[name] = v.Settings[name]
		}
	}
	return choice, others
}

// flowMapping returns variables as one line of YAML, sorted by name.
func flowMapping(env map[string]string) []byte {
	text, _ := json.Marshal(env) // strings cannot fail
	return text
}
