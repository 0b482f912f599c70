package record

import "busbw/reports/base/textfmt"

// ComparedAlgorithms returns the requested algorithms of an engine in order of appearance, if it ran several at some
// size and scope. Otherwise it returns nil: algorithms that differ only between sizes or scopes are not a comparison.
// The measurements are those of one operation.
func ComparedAlgorithms(measurements []*Measurement, engine string) []string {
	type place struct {
		scope string
		bytes int64
	}
	var algorithms []string
	seen, compared := map[place]string{}, false
	for _, m := range measurements {
		name := m.RequestedAlgorithm()
		if m.Engine != engine {
			continue
		}
		if name == "" { // an import that does not know it
			return nil
		}
		at := place{m.Scope, m.RequestedBytes()}
		compared = compared || seen[at] != "" && seen[at] != name
		seen[at] = name
		algorithms = textfmt.AppendUnique(algorithms, name)
	}
	if !compared {
		return nil
	}
	return algorithms
}
