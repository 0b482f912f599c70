package measure

import (
	"cmp"
	"context"
	"io"
	"strings"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
	"busbw/reports/store"
	"busbw/reports/terminal"
)

// driftMonitor analyzes a measurement that is repeated for hours and prints changes as they appear.
type driftMonitor struct {
	log          *roundLog
	out          io.Writer
	nextAnalysis int                      // round count at which the log is analyzed next
	nextWhole    int                      // round count from which all of it is analyzed, even if nothing seems slow
	reported     map[string]drift.Finding // ongoing slowdowns that were printed
	fallback     string                   // to a slower path, if that was printed and has not ended

	states      map[string]*launch.NodeState // previous state, by host
	nextReading time.Time                    // earliest time to query the nodes again

	onState func(host string, s *launch.NodeState) // if set, it sees every state that is collected
}

func newDriftMonitor(errs io.Writer) *driftMonitor {
	return &driftMonitor{log: newRoundLog(nil), out: errs, reported: map[string]drift.Finding{},
		states: map[string]*launch.NodeState{}}
}

// logf prints a line with the time of day.
func (w *driftMonitor) logf(text string) {
	terminal.Notice(w.out, time.Now().Format(time.TimeOnly)+" "+text)
}

// reportChanges prints the slowdowns that began or ended since the last analysis. As the log grows, it skips up to
// 20 rounds between analyses to keep their cost low. Analyzing all rounds takes seconds in which nothing is measured, so
// while the newest show no slowdown, that waits until the log has grown by an eighth.
func (w *driftMonitor) reportChanges() {
	if fallback := w.log.Fallback(); fallback != w.fallback {
		if w.fallback = fallback; fallback != "" {
			w.logf("FAILED: " + fallback)
		}
	}
	n := w.log.Rounds()
	if n < w.nextAnalysis {
		return
	}
	w.nextAnalysis = n + 1 + min(n/100, 20)
	if n < w.nextWhole && len(w.reported) == 0 && !w.log.MayBeSlow() {
		return
	}
	w.nextWhole = n + n/8
	now := map[string]drift.Finding{}
	same := func(f drift.Finding) bool { // a slowdown gets a new key once its cause is located
		for _, x := range now {
			if x.Since.Sub(f.Since).Abs() < time.Second {
				return true
			}
		}
		return false
	}
	for _, f := range w.log.Judge().Findings {
		if f.Until == nil {
			now[cmp.Or(f.Part, f.What)] = f
		}
	}
	for key, f := range now {
		if _, known := w.reported[key]; !known {
			w.logf(f.String())
			w.reported[key] = f
		}
	}
	for key, f := range w.reported {
		if _, still := now[key]; still {
			continue
		}
		delete(w.reported, key)
		if !same(f) {
			w.logf("recovered: " + f.String())
		}
	}
}

// collectReadings queries the nodes' sensors and counters after a round. It skips rounds so that the queries take
// at most a tenth of the time.
func (w *driftMonitor) collectReadings(
	ctx context.Context, c Cluster, members []cluster.Member, nodes []launch.Node,
) (all []record.Reading) {
	began := time.Now()
	if began.Before(w.nextReading) {
		return nil
	}
	for i, s := range c.States(ctx, members) {
		if s != nil {
			all = append(all, w.log.Changed(s.Readings(nodes[i].Host, w.states[nodes[i].Host]))...)
			w.states[nodes[i].Host] = s
			if w.onState != nil {
				w.onState(nodes[i].Host, s)
			}
		}
	}
	w.nextReading = time.Now().Add(10 * time.Since(began))
	return all
}

// A recorder stores the records of a repeated measurement, and adds those that were stored to the monitor's log.
type recorder struct {
	*launcher
	*driftMonitor
	verb string
	file *resultFile
	size store.MemoryBudget // of the file, in a watch
}

// warnIfUnread says so if the file that is continued was too long to read whole.
func (w *recorder) warnIfUnread() {
	if n := w.file.w.Unread; n > 0 {
		w.logf("warning: " + store.UnreadText(w.file.Path, n))
	}
}

func (w *recorder) record(results ...record.Result) error {
	if err := w.file.write(results...); err != nil {
		return err
	}
	for _, r := range results {
		w.log.add(r)
		_ = w.size.Add(&r) // see limitHistory
	}
	return nil
}

// recordIncident stores an incident of the latest launch.
func (w *recorder) recordIncident(r record.Result) error {
	r.HostNames = nodename.HostNames(w.named(r.Incident.Nodes)) // these nodes may be in no test
	return w.record(w.stamp(r, w.verb))
}

// checkPresence pings members, and stores and prints which nodes have gone or returned. A node is present if any of its
// workers answers, because gossip may list a restarted worker beside its predecessor.
func (w *recorder) checkPresence(ctx context.Context, members []cluster.Member) error {
	answering, silent := splitByAnswer(ctx, w.Cluster, members)
	if ctx.Err() != nil {
		return nil
	}
	present := map[string]bool{}
	var back, gone []string
	for _, m := range answering {
		if w.log.Gone(m.Host) && !present[m.Host] {
			back = append(back, m.Host)
		}
		present[m.Host] = true
	}
	for _, m := range silent {
		if !present[m.Host] && !w.log.Gone(m.Host) {
			gone = textfmt.AppendUnique(gone, m.Host)
		}
	}
	var err error
	for _, host := range back {
		w.logf(host + " is back")
	}
	if len(back) > 0 {
		err = w.recordIncident(record.NewIncident(record.NodesBack, time.Now(), "", back...))
	}
	if len(gone) > 0 {
		text := strings.Join(gone, ", ") + ": " + silentWorker
		w.logf("GONE: " + text)
		err = cmp.Or(err, w.recordIncident(record.NewIncident(record.NodesGone, time.Now(), text, gone...)))
	}
	return err
}

// stalledNote is printed for a test that ended because this process did not run.
const stalledNote = "the workers did not hear from this command, as when it is suspended; the test is repeated"
