package nccllog

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record/ncclpath"
)

// This file finds the texts that belong to one job. A launcher may write a text for each node or rank.

// A Part is what one or more texts show about one job.
type Part struct {
	Name            string // of the text; of several, the first that failed
	Failed, HasTest bool

	hosts         hostSetups
	version       string   // of NCCL, which old releases print without a host
	communicators []string // the ids of those that it initialized
	initialized   bool
	isWhole       bool // the text has all hosts of the job
}

// noteCommunicatorID reads "comm 0x1 rank 0 nranks 2 … commId 0x47dc - Init COMPLETE". All ranks print the same id, since NCCL 2.18.
func (l *Log) noteCommunicatorID(line []byte) {
	_, rest, ok := bytes.Cut(line, []byte(" commId "))
	id, _, _ := bytes.Cut(rest, []byte(" "))
	if ok && len(l.communicators) < maxKept && len(id) < maxQuote && !slices.Contains(l.communicators, string(id)) {
		l.communicators = append(l.communicators, string(id))
	}
}

// Parts returns one for each job of the log. failed and singleNode apply to all of them.
func (l *Log) Parts(name string, failed, singleNode bool) []Part {
	return sliceutil.Map(append(slices.Clip(l.earlierSetups), l.job.setups), func(hosts hostSetups) Part {
		return Part{
			Name: name, Failed: failed, HasTest: len(l.tests) > 0, hosts: hosts, version: l.Version, communicators: l.communicators,
			initialized: l.initialized, isWhole: len(hosts) > 1 || singleNode || l.nodes == 1,
		}
	})
}

// Hosts returns the hosts that logged their setup, in order.
func (p Part) Hosts() []string { return slices.Sorted(maps.Keys(p.hosts)) }

// HasStarted reports whether NCCL initialized a communicator in all of the job's texts.
func (p Part) HasStarted() bool { return p.initialized }

// Setup returns the settings, versions and plugins that any of the hosts shows.
func (p Part) Setup() ncclpath.Setup {
	all := ncclpath.Setup{}
	for _, setup := range p.hosts {
		merge(all, setup)
	}
	all.Set(ncclpath.Library, cmp.Or(all[ncclpath.Library], p.version))
	return all
}

func merge(into, from ncclpath.Setup) {
	for name, value := range from {
		into[name] = least(into[name], value)
	}
}

// least chooses between two values, whatever their order. "" is no value.
func least(a, b string) string { return min(cmp.Or(a, b), cmp.Or(b, a)) }

// Jobs joins the parts that belong together, in any order. Parts that share a communicator do. So do those that show none,
// and these also belong to the only other job, unless that has one of their hosts.
func Jobs(parts []Part) (jobs []Part) {
	shown := sliceutil.Filter(parts, func(p Part) bool { return len(p.hosts) > 0 })
	tests := sliceutil.Count(shown, func(p Part) bool { return p.HasTest && !p.isWhole })
	var known, unknown []Part
	for _, p := range parts {
		hasID := len(p.communicators) > 0
		switch {
		case p.isWhole && (p.HasTest || !hasID):
			jobs = append(jobs, p)
		case p.HasTest && tests > 1: // only one rank of a job prints the test
		case hasID:
			known = append(known, p)
		case len(p.hosts) > 0 || p.Failed:
			unknown = append(unknown, p)
		}
	}
	known = sliceutil.Map(byCommunicator(known), join)
	if len(unknown) == 0 {
		return append(jobs, known...)
	}
	rest := join(unknown)
	isOnNewHosts := func(p Part) bool {
		return !slices.ContainsFunc(rest.Hosts(), func(host string) bool { return p.hosts[host] != nil })
	}
	if len(known) == 1 && !known[0].isWhole && isOnNewHosts(known[0]) {
		return append(jobs, join([]Part{known[0], rest}))
	}
	return append(append(jobs, known...), rest)
}

// byCommunicator groups the parts that share a communicator, directly or through others.
func byCommunicator(parts []Part) (groups [][]Part) {
	members := map[string][]int{}
	for i, p := range parts {
		for _, id := range p.communicators {
			members[id] = append(members[id], i)
		}
	}
	isGrouped := make([]bool, len(parts))
	for first := range parts {
		var group []Part
		for queue := []int{first}; len(queue) > 0; queue = queue[1:] {
			if i := queue[0]; !isGrouped[i] {
				isGrouped[i], group = true, append(group, parts[i])
				for _, id := range parts[i].communicators {
					queue, members[id] = append(queue, members[id]...), nil
				}
			}
		}
		if group != nil {
			groups = append(groups, group)
		}
	}
	return groups
}

func join(parts []Part) Part {
	job := Part{hosts: hostSetups{}, initialized: true, isWhole: true}
	var firstFailed string
	for _, p := range parts {
		if p.Failed {
			job.Failed, firstFailed = true, least(firstFailed, p.Name)
		}
		job.Name, job.version = least(job.Name, p.Name), least(job.version, p.version)
		job.HasTest, job.initialized, job.isWhole = job.HasTest || p.HasTest, job.initialized && p.initialized, job.isWhole && p.isWhole
		for host, setup := range p.hosts {
			if job.hosts[host] == nil {
				job.hosts[host] = ncclpath.Setup{}
			}
			merge(job.hosts[host], setup)
		}
	}
	job.Name = cmp.Or(firstFailed, job.Name)
	return job
}
