package measure

import (
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// DeadHosts returns the hosts that a command lacks because their worker is dead. Each is a gap in its conclusion. There are none if
// the user has asked for a count of nodes that the workers meet, or for named nodes, whose absence is an error or a finding of its own.
func DeadHosts(c Cluster, workers []cluster.Member, count int, named []string) []string {
	if isCountMet := count > 0 && len(workers) >= count; isCountMet || len(named) > 0 {
		return nil
	}
	return c.LostHosts()
}

// DeadText is the gap that such hosts leave.
func DeadText(hosts []string) string { return "no result of " + accept.DescribeLost(hosts) }

// deadHosts is DeadHosts for the workers that a command has gathered. named are the nodes that it is limited to, if any.
func (l *launcher) deadHosts(named []string) []string {
	return DeadHosts(l.Cluster, l.gathered, l.Setup.Nodes, named)
}

// storeDead has file store the hosts with its first result, so that even a command that is killed leaves them there.
func (l *launcher) storeDead(file *resultFile, verb string, hosts []string) {
	if len(hosts) > 0 {
		file.unstoredDead = new(l.stamp(record.NewIncident(record.NodesDead, time.Now(), accept.DescribeLost(hosts), hosts...), verb))
	}
}

func isOfDeadWorkers(r *record.Result) bool {
	return r.IsIncident() && r.Incident.Kind == record.NodesDead
}

// DeadHostsIn returns the hosts that the commands which wrote records have lacked.
func DeadHostsIn(records []record.Result) (hosts []string) {
	for i := range records {
		if r := &records[i]; isOfDeadWorkers(r) {
			hosts = textfmt.AppendUnique(hosts, r.Incident.Nodes...)
		}
	}
	return hosts
}
