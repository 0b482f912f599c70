package cluster

import (
	"cmp"
	"slices"

	"busbw/reports/base/textfmt"
	"busbw/reports/record/nodename"
)

// A Listed is a worker that the command has started from a host list.
type Listed struct {
	Fingerprint   Fingerprint
	nodename.Node // gossip carries only MaxHost bytes of its name
}

// asListed returns the listed workers in the order of the list and under its names, and then the coordinators.
func asListed(members []Member, list []Listed) []Member {
	places := map[Fingerprint]int{}
	for i, l := range list {
		places[l.Fingerprint] = i
	}
	var workers, coordinators []Member
	for _, m := range members {
		if i, isListed := places[m.Fingerprint]; isListed {
			m.Host, m.HostName = list[i].Name, list[i].HostName
			workers = append(workers, m)
		} else if m.Role == RoleRun {
			coordinators = append(coordinators, m)
		}
	}
	slices.SortFunc(workers, func(a, b Member) int { return cmp.Compare(places[a.Fingerprint], places[b.Fingerprint]) })
	return append(workers, coordinators...)
}

// listedNames returns the whole names of the listed workers that gossip knows by these hosts.
func listedNames(hosts []string, list []Listed) (names []string) {
	for _, l := range list {
		if slices.Contains(hosts, textfmt.Clean(l.Name, MaxHost)) {
			names = append(names, l.Name)
		}
	}
	return names
}
