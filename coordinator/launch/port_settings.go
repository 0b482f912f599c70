package launch

import (
	"net/url"
	"os"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/reports/base/textfmt"
)

// withPortSettings returns a path with a query, to which it adds the settings that this process gives to its jobs, as far as a
// node's checks and topology depend on them.
func withPortSettings(path string, query url.Values) string {
	for _, name := range ncclenv.CheckedNames() {
		if value, isSet := os.LookupEnv(name); isSet { // an empty value unsets it
			query.Set(name, value)
		}
	}
	return path + "?" + query.Encode()
}

// PortSettings returns the settings in a coordinator's query.
func PortSettings(query url.Values) map[string]string {
	values := map[string]string{}
	for _, name := range ncclenv.CheckedNames() {
		if query.Has(name) {
			values[name] = query.Get(name)
		}
	}
	return values
}

// Ignored explains why a worker does without files that the command's variables name. It is a part of its answers.
type Ignored struct {
	Why []string `json:"ignored,omitempty"`
}

// maxIgnored limits the warnings of a command, and maxIgnoredLen the bytes of each.
const (
	maxIgnored    = 8
	maxIgnoredLen = 1000
)

// warnOfIgnored reports each reason once, with the first node that has it.
func (c *Client) warnOfIgnored(host string, ignored Ignored) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, why := range ignored.Why {
		why = textfmt.Clean(why, maxIgnoredLen)
		if c.Note != nil && len(c.ignored) < maxIgnored && !slices.Contains(c.ignored, why) {
			c.ignored = append(c.ignored, why)
			c.Note("node " + textfmt.SanitizeNode(host) + " ignores a variable, and uses its own setting: " + why)
		}
	}
}
