package measure

import (
	"io"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
)

// acceptEdited accepts a delivery whose simulated cluster has been edited.
func acceptEdited(t *testing.T, a *siteAcceptance, edit func(*simcluster.Cluster)) *accept.Report {
	t.Helper()
	sim := a.Start()
	edit(sim)
	got, err := Accept(t.Context(), setupOn(sim, io.Discard), a.opts)
	if got == nil {
		t.Fatal(err)
	}
	return got.Report.WithScreen()
}

// fixesOnScreen counts the entries of the screen that have a fix.
func fixesOnScreen(r *accept.Report, fix string) int {
	return sliceutil.Count(r.Screen.Entries, func(e accept.Entry) bool { return strings.HasSuffix(e.Fix, fix) })
}

func TestScreenHasTheFixOfASuspectedSetting(t *testing.T) {
	const fix = "boot with iommu=pt"
	for name, c := range map[string]struct {
		fault        simcluster.FaultKind
		slow, warned []int
		fixes        int
	}{
		"GPU memory of all nodes":        {simcluster.ACSRedirect, []int{0, 1, 2, 3}, []int{0, 1, 2, 3}, 1},
		"GPU memory of one node":         {simcluster.ACSRedirect, []int{1}, []int{1}, 1},
		"the warning is of another node": {simcluster.ACSRedirect, []int{1}, []int{2}, 0},
		"a cable":                        {simcluster.BadCable, []int{1}, []int{1}, 0},
	} {
		simulate(t, name, func(t *testing.T) {
			a := newSiteAcceptance(t, 1, 4, 2, simcluster.NonBlocking)
			for _, node := range c.slow {
				a.Faults = append(a.Faults, simcluster.Fault{Kind: c.fault, Node: node, Share: 0.26})
			}
			a.opts.MinGBps = 45
			r := acceptEdited(t, a, func(sim *simcluster.Cluster) {
				sim.Findings = nil
				for _, node := range c.warned {
					sim.Findings = append(sim.Findings, record.Finding{ID: findingid.PCIeIOMMU, Verdict: record.Warn,
						Node: simcluster.Host(node), Subject: "IOMMU", Got: "translates addresses", Remedy: fix})
				}
			})
			if got := fixesOnScreen(r, fix); got != c.fixes || r.OK() {
				t.Errorf("%d fixes of the IOMMU, expected %d\n%s", got, c.fixes, screenOf(t, r))
			}
		})
	}
}

func TestScreenSaysThatNCCLLacksGPUDirect(t *testing.T) {
	all := []int{0, 1, 2, 3}
	for name, c := range map[string]struct {
		slow, staged []int
		statuses     string
		first        record.Verdict // of the entry that has the fix; "" for none
	}{
		"one slow node":          {[]int{3}, []int{3}, "pppf", record.Fail},
		"all nodes are slow":     {all, all, "uuuu", record.Fail},
		"it costs nothing":       {nil, []int{1}, "pppp", record.Warn},
		"another node is slow":   {[]int{3}, []int{1}, "pppf", record.Warn},
		"slow despite GPUDirect": {[]int{3}, nil, "pppf", ""},
	} {
		if testing.Short() && name != "one slow node" {
			continue
		}
		simulate(t, name, func(t *testing.T) {
			a := newSiteAcceptance(t, 5, len(all), simcluster.HGXPorts, simcluster.NonBlocking)
			for _, node := range c.slow {
				a.Faults = append(a.Faults, simcluster.Fault{Kind: simcluster.NodeOnNCCL, Node: node, Share: 0.45})
			}
			r := acceptEdited(t, a, func(sim *simcluster.Cluster) {
				sim.EditReply = func(_ simcluster.Command, node int, reply any) any {
					if r, ok := reply.(launch.PortsReply); ok && r.Effective != nil && slices.Contains(c.staged, node) {
						r.Effective[record.NCCLTransports] = strings.ReplaceAll(r.Effective[record.NCCLTransports], "/GDRDMA", "")
					}
					return reply
				}
			})
			var first record.Verdict
			if i := slices.IndexFunc(r.Screen.Entries, func(e accept.Entry) bool { return e.Fix == nccllog.StagedRemedy }); i >= 0 {
				first = r.Screen.Entries[i].Verdict
			}
			if first != c.first || statusLetters(r) != c.statuses || fixesOnScreen(r, nccllog.StagedRemedy) > 1 {
				t.Errorf("statuses %s, and the fix with %q; expected %s and %q\n%s", statusLetters(r), first, c.statuses, c.first, screenOf(t, r))
			}
		})
	}
}

func TestSlowUplinkComesBeforeTheNodesThatItExcuses(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	simulate(t, "accept", func(t *testing.T) {
		a := newSiteAcceptance(t, 1, 16, simcluster.HGXPorts, simcluster.NonBlocking)
		a.LeafNodes, a.Interleaved = 4, false
		a.Faults = []simcluster.Fault{{Kind: simcluster.SlowUplinks, Node: 10, Share: 0.5}}
		r := a.run(t).Report
		isUplinkFirst := len(r.Causes) > 1 && r.Causes[0].ID == findingid.Pairs && len(r.Causes[1].Nodes) == 4
		if !isUplinkFirst || !strings.Contains(r.Conclusion.Nodes, "gpu[000-007,012-015]") || statusLetters(r) != "ppppppppuuuupppp" {
			t.Error(screenOf(t, r))
		}
	})
}
