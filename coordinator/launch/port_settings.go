package launch

import (
	"net/url"
	"os"

	"busbw/collectives/ncclenv"
)

// withPortSettings returns a path with a query, to which it adds the settings that this process gives to its jobs, as far as a
// node's checks and topology depend on them.
func withPortSettings(path string, query url.Values) string {
	for _, name := range ncclenv.CheckedNames() {
		if value := os.Getenv(name); value != "" {
			query.Set(name, value)
		}
	}
	return path + "?" + query.Encode()
}

// ApplyPortSettings overrides a worker's own settings with those of a coordinator's query, and returns them.
func ApplyPortSettings(own map[string]string, query url.Values) map[string]string {
	for _, name := range ncclenv.CheckedNames() {
		if query.Has(name) {
			own[name] = query.Get(name)
		}
	}
	return own
}
