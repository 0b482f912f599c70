package cluster

import (
	"cmp"
	"slices"
)

// A Listed is a worker that the command has started from a host list.
type Listed struct {
	Fingerprint Fingerprint
	Name        string // as typed; gossip carries only MaxHost bytes of it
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
			m.Host = list[i].Name
			workers = append(workers, m)
		} else if m.Role == RoleRun {
			coordinators = append(coordinators, m)
		}
	}
	slices.SortFunc(workers, func(a, b Member) int { return cmp.Compare(places[a.Fingerprint], places[b.Fingerprint]) })
	return append(workers, coordinators...)
}
