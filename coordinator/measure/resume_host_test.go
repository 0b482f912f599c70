package measure

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/compare"
	"busbw/reports/record"
)

// A oneNode describes the only node of a cluster.
type oneNode struct {
	ranks    int
	gpu, nic string
}

func (n oneNode) cluster(t *testing.T) *simcluster.Cluster {
	c := newCluster(t, 1, n.ranks)
	c.EditReply = func(_ simcluster.Command, _ int, reply any) any {
		if opened, ok := reply.(launch.OpenReply); ok {
			opened.Inventory = map[string]string{record.ItemGPU: n.gpu, record.ItemNIC: n.nic}
			return opened
		}
		return reply
	}
	return c
}

func TestResumeOnAnotherHost(t *testing.T) {
	const newName = "container-2"
	usual := oneNode{2, "2 × H100", "4 × ConnectX-7"}
	// Each interrupts its command on the first node, resumes it on the second, and returns what is stored.
	commands := map[string]func(t *testing.T, first *simcluster.Cluster, second Setup) ([]record.Result, error){
		"run": func(t *testing.T, first *simcluster.Cluster, second Setup) ([]record.Result, error) {
			o := newRunOptions(t, 2)
			_, _ = Run(interruptAt(t, first, launch.KindCase, 2), setupOn(first, t.Output()), o)
			o.Resume = o.Output
			_, err := Run(t.Context(), second, o)
			return readResults(t, o.Output), err
		},
		"sweep": func(t *testing.T, first *simcluster.Cluster, second Setup) (all []record.Result, err error) {
			o := newSweepOptions(t)
			begun, _ := Sweep(interruptAt(t, first, launch.KindCase, 5), setupOn(first, t.Output()), o)
			o.Manifest, o.Resume = begun.Manifest, true
			got, err := Sweep(t.Context(), second, o)
			if got == nil { // it could not start
				return nil, err
			}
			for _, f := range got.files {
				all = append(all, f.results...)
			}
			if err == nil {
				tuning, err := compare.Tune(got.Trials(), nil, 0.02)
				if err != nil || !strings.Contains(tuning.Conclude().Note, newName) {
					t.Errorf("the conclusion does not name %s: %v", newName, err)
				}
			}
			return all, err
		},
	}
	for name, c := range map[string]struct {
		first, second oneNode
		resumes       bool
	}{
		"equal":                {usual, usual, true},
		"fewer NICs":           {usual, oneNode{2, usual.gpu, "1 × ConnectX-7"}, true},
		"nothing was recorded": {oneNode{ranks: 2}, usual, true},
		"other GPUs":           {usual, oneNode{2, "2 × A100", usual.nic}, false},
		"other NICs":           {usual, oneNode{2, usual.gpu, "4 × ConnectX-6"}, false},
		"no GPUs":              {usual, oneNode{2, "", usual.nic}, false},
		"more ranks":           {usual, oneNode{4, usual.gpu, usual.nic}, false},
	} {
		for verb, resume := range commands {
			simulate(t, verb+", "+name, func(t *testing.T) {
				second := setupOn(c.second.cluster(t), t.Output())
				second.NewHostName = newName
				stored, err := resume(t, c.first.cluster(t), second)
				isNoted := slices.ContainsFunc(stored, func(r record.Result) bool {
					notes := strings.Join(r.Notes, " ")
					return strings.Contains(notes, newName) && strings.Contains(notes, simcluster.Host(0))
				})
				if c.resumes && (err != nil || !isNoted) {
					t.Errorf("%v; a note names both hosts: %t", err, isNoted)
				}
				if !c.resumes && (!errors.As(err, new(UsageError)) || len(stored) > 3) {
					t.Errorf("%v, and %d results; want a refusal before any new result", err, len(stored))
				}
			})
		}
	}
}
