package cluster

import "fmt"

// Protocol is the version of everything that the nodes of a launch must agree on: the schedules and the runner's
// commands. Releases with the same Protocol are compatible. TestProtocol fails when a change of schedules requires
// a new number.
const Protocol = 15

// A Release is the busbw version of a member.
type Release struct {
	Version  string
	Protocol int // 0 for releases that do not report it
}

// CompatibleWith reports whether two releases are compatible. One without a protocol number is compatible only with itself.
func (r Release) CompatibleWith(o Release) bool {
	return r.Protocol == o.Protocol && (r.Protocol > 0 || r.Version == o.Version)
}

// versus returns the version, and the protocol too if o has the same version, as development builds do.
func (r Release) versus(o Release) string {
	if r.Version == o.Version {
		return fmt.Sprintf("%s (protocol %d)", r.Version, r.Protocol)
	}
	return r.Version
}

// CheckReleases returns an error if a node's release is incompatible with the other nodes or with the coordinator, self.
func CheckReleases(self Member, nodes []Member) error {
	for _, m := range nodes {
		r, first := Release{m.Version, m.Protocol}, Release{nodes[0].Version, nodes[0].Protocol}
		if !r.CompatibleWith(first) {
			return ReleaseMismatch(m.Host, r, nodes[0].Host, first)
		}
		if own := (Release{self.Version, self.Protocol}); !r.CompatibleWith(own) {
			return fmt.Errorf("this is busbw %s and node %s runs %s, which does not work with it: install one version everywhere",
				own.versus(r), m.Host, r.versus(own))
		}
	}
	return nil
}

// ReleaseMismatch returns the error for two nodes with incompatible releases.
func ReleaseMismatch(a string, ra Release, b string, rb Release) error {
	return fmt.Errorf("node %s runs busbw %s and node %s runs %s, which do not work together: install one version everywhere",
		a, ra.versus(rb), b, rb.versus(ra))
}
