package measure

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

// advice returns what an operator acts on, without the warnings of a background: statuses, causes, fixes and confidences.
func advice(r *accept.Report, b simcluster.Background) (lines []string) {
	ofOnePlay := regexp.MustCompile(`\d\d:\d\d:\d\d|\S*/auto-profile\.yaml`) // the time of a slowdown, and the output directory
	add := func(values ...any) { lines = append(lines, ofOnePlay.ReplaceAllString(fmt.Sprintln(values...), "")) }
	isOther := func(symptom string) bool {
		return !slices.ContainsFunc(b, func(f record.Finding) bool {
			return strings.Contains(symptom, f.Got) || strings.Contains(symptom, f.ID)
		})
	}
	add("success:", r.OK())
	if r.Verdict == record.Fail {
		add("next:", r.Conclusion.Next)
	}
	for _, s := range r.Statuses() {
		add("status:", s.Node, s.Status)
	}
	for _, c := range r.Causes {
		isOwnWarning := c.Verdict == record.Warn && b.Has(c.Remedy) && !slices.ContainsFunc(c.Symptoms, isOther)
		if !isOwnWarning {
			add("cause:", c.ID, c.Verdict, c.Nodes, c.Part, c.Text, c.Remedy)
		}
	}
	for _, f := range r.Failures {
		add("failure:", f.ID, f.Nodes, f.Part, f.Cause, f.Confidence, f.Remedy, f.Command)
	}
	for _, d := range r.Diagnoses {
		add("diagnosis:", d.ID, d.Node, d.Subject, d.Cause, d.Sure, d.Do)
	}
	return lines
}

// Rule 8: a background that slows nothing changes no status, root cause, fix or confidence. It only adds its own warnings.
func expectOnlyOwnWarnings(t *testing.T, b simcluster.Background, with, without *accept.Report) {
	t.Helper()
	if got, want := advice(with, b), advice(without, nil); !slices.Equal(got, want) {
		only := func(a, b []string) string {
			return strings.Join(slices.DeleteFunc(slices.Clone(a), func(line string) bool { return slices.Contains(b, line) }), "")
		}
		t.Errorf("rule 8: only with the background:\n%sonly without it:\n%s", only(got, want), only(want, got))
	}
	for _, f := range with.Findings() {
		isShown := func(c accept.Cause) bool {
			return c.ID == f.ID && c.Verdict == record.Warn && slices.Contains(c.Nodes, f.Node)
		}
		isOfWholeNode := f.Node != "" && f.Device == record.Device{}
		if b.Has(f.Remedy) && isOfWholeNode && !slices.ContainsFunc(with.Causes, isShown) {
			t.Errorf("rule 8: the warning %s of %s is not shown", f.ID, f.Node)
		}
	}
}

// addBackground gives the nodes of three in four histories a background, apart from the parts that will be faulty.
func (s *story) addBackground(sim *simcluster.Cluster) simcluster.Background {
	if s.Seed%4 == 0 {
		return nil
	}
	return sim.AddBackground(s.Seed, func(p simcluster.Port) bool {
		onRail := func(e simcluster.Event) bool { return e.Rail == p.Rail }
		onFirst := len(s.On(p.Node, simcluster.FailedCheck, simcluster.LateJob)) > 0
		return slices.ContainsFunc(s.On(p.Node, simcluster.SlowPort), onRail) || (onFirst && p.Rail == 0)
	})
}

// ignoresTheBackground is rule 8 for a history, which it plays again without its background.
func ignoresTheBackground(t *testing.T, s *acceptStory) {
	if s.background != nil {
		expectOnlyOwnWarnings(t, s.background, s.got.Report, playAccept(t, s.History, false).got.Report)
	}
}
