package launch

import (
	"net/url"
	"os"

	"busbw/collectives/ncclenv"
)

// portSettings are the variables of a job that decide which ports and partitions a node's checks and topology are about.
var portSettings = []string{ncclenv.HCAName, "NCCL_IB_PKEY", "NCCL_IB_PKEY_VALUE"}

// withPortSettings returns a path with a query, to which it adds the settings that this process gives to its jobs.
func withPortSettings(path string, query url.Values) string {
	for _, name := range portSettings {
		if value := os.Getenv(name); value != "" {
			query.Set(name, value)
		}
	}
	return path + "?" + query.Encode()
}

// ApplyPortSettings overrides a worker's own settings with those of a coordinator's query, and returns them.
func ApplyPortSettings(own map[string]string, query url.Values) map[string]string {
	for _, name := range portSettings {
		if query.Has(name) {
			own[name] = query.Get(name)
		}
	}
	return own
}
