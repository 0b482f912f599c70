package nccllog

import (
	"errors"
	"fmt"

	"busbw/reports/base/textfmt"
)

// ErrSeveralJobs means that the calls in some logs must not be added up.
var ErrSeveralJobs = errors.New("the logs have the calls of several jobs")

// maxLinks bounds the processes and communicators of [Processes], and so its memory.
const maxLinks = 1 << 19

// Processes tells the processes of one job from those of another. The zero value is ready to use.
//
// Processes that share a communicator's id belong to one job, also through others. Two that are not linked like that belong to different
// jobs if they have the same rank in their largest communicators.
type Processes struct {
	all     []*member
	byName  map[string]*member
	byID    map[string]*member // any member of each communicator
	isShort bool               // links are missing, so nothing follows from their absence
}

// A member is a process.
type member struct {
	name, file string // name is "host:pid"
	place
	linked *member // toward the one that stands for its job; nil in that one
}

// A place is a process's part in a communicator.
type place struct{ rank, ranks int64 }

// replaces reports whether p says more about the place of its process in the job than old. The threads of a process log in any order.
func (p place) replaces(old place) bool {
	return p.ranks > old.ranks || p.ranks == old.ranks && p.rank < old.rank
}

func (m *member) job() *member {
	for m.linked != nil {
		if next := m.linked.linked; next != nil {
			m.linked = next
		}
		m = m.linked
	}
	return m
}

// add notes the place of a process in a communicator.
func (p *Processes) add(name string, at place, id string) {
	if m := p.member(name, "", at); m != nil {
		p.link(m, id)
	}
}

// member returns a process, or nil if there is no more room.
func (p *Processes) member(name, file string, at place) *member {
	if p.isShort = p.isShort || len(p.all)+len(p.byID) >= maxLinks; p.isShort {
		return nil
	}
	if p.byName == nil {
		p.byName, p.byID = map[string]*member{}, map[string]*member{}
	}
	m := p.byName[name]
	if m == nil {
		m = &member{name: name, file: file}
		p.byName[name], p.all = m, append(p.all, m)
	}
	if at.replaces(m.place) {
		m.place = at
	}
	return m
}

func (p *Processes) link(m *member, id string) {
	if other := p.byID[id]; other != nil {
		joinJobs(m, other)
	} else {
		p.byID[id] = m
	}
}

func joinJobs(a, b *member) {
	if a, b := a.job(), b.job(); a != b {
		a.linked = b
	}
}

// Take moves the processes of a file to p.
func (p *Processes) Take(file string, other *Processes) {
	defer func() { *other = Processes{} }()
	p.isShort = p.isShort || other.isShort
	for _, m := range other.all {
		if p.member(m.name, file, m.place) == nil {
			return
		}
	}
	for _, m := range other.all {
		joinJobs(p.byName[m.name], p.byName[m.job().name])
	}
	for id, m := range other.byID {
		p.link(p.byName[m.name], id)
	}
}

// CheckOneJob returns [ErrSeveralJobs], with the files of two of the jobs, if the processes show that.
func (p *Processes) CheckOneJob() error {
	if p.isShort {
		return nil
	}
	taken := map[int64]*member{} // by rank
	for _, m := range p.all {
		first := taken[m.rank]
		if first == nil {
			taken[m.rank] = m
		} else if first.job() != m.job() {
			return fmt.Errorf("%w: the processes %s and %s are both rank %d, and share no communicator; %s",
				ErrSeveralJobs, textfmt.Printable(first.name), textfmt.Printable(m.name), m.rank, p.locateJobs(first, m))
		}
	}
	return nil
}

// locateJobs says which files have the jobs of two processes, and what to do.
func (p *Processes) locateJobs(a, b *member) string {
	one, other := p.filesOfJob(a), p.filesOfJob(b)
	if one == other {
		return "both jobs are in " + one + "; give only the lines of one job"
	}
	return "one job is in " + one + ", and another in " + other + "; give the logs of one job"
}

func (p *Processes) filesOfJob(of *member) string {
	const maxFiles = 3
	files, seen := []string{of.file}, map[string]bool{of.file: true}
	for _, m := range p.all {
		if m.job() == of.job() && !seen[m.file] {
			files, seen[m.file] = append(files, m.file), true
		}
	}
	return textfmt.Printable(textfmt.List(files, maxFiles))
}
