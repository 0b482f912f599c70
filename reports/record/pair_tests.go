package record

import (
	"slices"
	"strings"
)

// PairPortNames returns the ports of each node's rails in its last pair test.
func PairPortNames(results []Result) map[string][]string {
	ports := map[string][]string{}
	for _, r := range slices.Backward(results) {
		if r.Scope != PairScope || r.Verbs == nil || len(r.Hosts) == 0 || len(r.Verbs.Rails)%len(r.Hosts) != 0 {
			continue
		}
		per := len(r.Verbs.Rails) / len(r.Hosts)
		for k, node := range r.Hosts {
			if ports[node] != nil {
				continue
			}
			for _, rail := range r.Verbs.Rails[k*per : (k+1)*per] {
				name, _, _ := strings.Cut(rail, " ") // see Verbs
				ports[node] = append(ports[node], name)
			}
		}
	}
	return ports
}

// PairQueuePairs returns the queue pairs per connection of the pair tests, or 0 if the results state none.
func PairQueuePairs(results []Result) (n int) {
	for i := range results {
		if r := &results[i]; r.Scope == PairScope && r.Verbs != nil {
			n = max(n, r.Verbs.QPs)
		}
	}
	return n
}

// PairMessageBytes returns the message size of the pair bandwidth tests.
func PairMessageBytes(results []Result) (n int64) {
	for _, r := range results {
		if r.Scope == PairScope {
			n = max(n, r.Bytes)
		}
	}
	return n
}
