package cluster

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/memberlist"

	"busbw/reports/base/textfmt"
	"busbw/reports/record/nodename"
)

// A roster remembers the latest worker of each host. memberlist does not tell a new member of the dead, so members
// add the hosts without a live worker to each exchange of their lists. The order of these exchanges does not matter.
type roster map[string]rosterEntry

type rosterEntry struct {
	Started int64 `json:"s"` // Unix time in ms, by the host's own clock
	Left    bool  `json:"l,omitempty"`
	Changed int64 `json:"c"` // when a member last saw its state change; Unix time in s
}

const (
	maxRoster      = 1 << 14 // hosts; containers may have a new name at each start
	maxRosterBytes = maxRoster * 2 * MaxHost

	// rosterExpiry is how long a host without a worker is remembered. It is far more than clocks differ.
	rosterExpiry = 7 * 24 * time.Hour
)

// note records a worker, unless its host has had a later one. A departure outweighs a death, since not all hear of it.
func (r roster) note(host string, e rosterEntry) {
	switch old, known := r[host]; {
	case !known || e.Started > old.Started:
		r[host] = e
	case e.Started == old.Started:
		r[host] = rosterEntry{Started: e.Started, Left: e.Left || old.Left, Changed: max(e.Changed, old.Changed)}
	}
	if len(r) > maxRoster {
		oldestFirst := slices.SortedFunc(maps.Keys(r), func(a, b string) int { return cmp.Compare(r[a].Started, r[b].Started) })
		for _, host := range oldestFirst[:maxRoster/4] {
			delete(r, host)
		}
	}
}

// noteMember records m if it is a worker.
func (r roster) noteMember(m Member) {
	if m.Role == RoleWorker {
		r.note(m.Host, rosterEntry{Started: m.started, Left: m.State == StateLeft, Changed: time.Now().Unix()})
	}
}

// dropRenamed removes the hosts that have had a later worker in all under another form of their name, as with a domain.
func (r roster) dropRenamed(all roster) {
	if len(r) == 0 {
		return
	}
	latestFirst := slices.SortedFunc(maps.Keys(all), func(a, b string) int { return cmp.Compare(all[b].Started, all[a].Started) })
	later, added := nodename.NewIndex(nil), 0
	for _, host := range latestFirst {
		for ; all[latestFirst[added]].Started > all[host].Started; added++ {
			later.Add(nodename.Node{Name: latestFirst[added]})
		}
		if later.Has(nodename.Node{Name: host}) {
			delete(r, host)
		}
	}
}

// absentees returns the part of the roster whose hosts have no live worker, but had one recently.
func (g *Gossip) absentees() roster {
	g.mu.Lock()
	defer g.mu.Unlock()
	absent := maps.Clone(g.roster)
	for _, m := range g.members {
		if m.Role == RoleWorker && m.State == StateAlive {
			delete(absent, m.Host)
		}
	}
	maps.DeleteFunc(absent, func(_ string, e rosterEntry) bool { return time.Since(time.Unix(e.Changed, 0)) > rosterExpiry })
	absent.dropRenamed(g.roster)
	return absent
}

// LocalState implements memberlist.Delegate.
func (g *Gossip) LocalState(bool) []byte {
	text, _ := json.Marshal(g.absentees()) // cannot fail for these types
	return text
}

// MergeRemoteState implements memberlist.Delegate.
func (g *Gossip) MergeRemoteState(text []byte, _ bool) {
	var theirs roster
	if len(text) > maxRosterBytes || json.Unmarshal(text, &theirs) != nil {
		return
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	for host, e := range theirs {
		g.roster.note(textfmt.Clean(host, MaxHost), e)
	}
}

// NotifyMerge implements memberlist.MergeDelegate. It records the suspects of a join: the seed still counts them as
// alive, but memberlist does not add them here.
func (g *Gossip) NotifyMerge(nodes []*memberlist.Node) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, n := range nodes {
		if n.State == memberlist.StateSuspect {
			g.roster.noteMember(decodeMember(n.Name, n.Meta))
		}
	}
	return nil
}

// LostHosts returns the selected hosts whose worker has stopped answering and not come back, in node order. Unlike
// Members, it includes those that were lost before this member joined.
func (c *Cluster) LostHosts() (hosts []string) {
	for host, e := range c.gossip.absentees() {
		if !e.Left {
			hosts = append(hosts, host)
		}
	}
	if c.listed != nil {
		return listedNames(hosts, c.listed)
	}
	slices.SortFunc(hosts, textfmt.CompareNatural)
	return c.selection.Filter(hosts)
}
