package measure

import (
	"context"
	"errors"
	"slices"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
)

// splitByAnswer pings members, and a second time those that are silent: one answer may be late, or this process
// may have been suspended.
func splitByAnswer(ctx context.Context, c Cluster, members []cluster.Member) (answering, silent []cluster.Member) {
	silent = members
	for try := 0; try < 2 && len(silent) > 0; try++ {
		asked := silent
		silent = nil
		for i, answers := range c.Ping(ctx, asked) {
			if answers {
				answering = append(answering, asked[i])
			} else {
				silent = append(silent, asked[i])
			}
		}
	}
	return answering, silent
}

// lostWorker reports whether a launch on all members failed because a worker was lost or busy. Such an error says
// nothing about the case or the setting that was being measured.
func (l *launcher) lostWorker(ctx context.Context, err error) bool {
	if errors.Is(err, launch.ErrBusy) || launch.LostContact(err) {
		return true
	}
	_, silent := splitByAnswer(ctx, l.Cluster, l.members) // its peers may have reported first
	return len(silent) > 0
}

// withRestarted returns members, with the new worker of a node in place of one that no longer answers.
func withRestarted(ctx context.Context, c Cluster, members []cluster.Member) []cluster.Member {
	newcomers := slices.DeleteFunc(c.Workers(), func(w cluster.Member) bool {
		return slices.ContainsFunc(members, func(m cluster.Member) bool { return m.ID == w.ID })
	})
	members = slices.Clone(members)
	for _, w := range newcomers {
		for i, old := range members {
			if old.Host != w.Host || old.Ranks != w.Ranks {
				continue
			}
			if answers := c.Ping(ctx, []cluster.Member{old, w}); !answers[0] && answers[1] {
				members[i] = w
				break
			}
		}
	}
	return members
}

// wasOrphaned reports whether the workers ended a launch because this process was silent, as after Ctrl-Z.
func wasOrphaned(err error) bool {
	f, ok := errors.AsType[*launch.Failure](err)
	return ok && f.WasOrphaned()
}
