package measure

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/store"
)

// fakeFarEnds has each port of rail r of node n on port n+1 of leaf r.
type fakeFarEnds struct {
	counting bool
	delay    time.Duration // of Begin
	found    []record.Finding
	ports    []record.TestedPort // as End got them
}

func (f *fakeFarEnds) Begin(context.Context, func() []record.Topology) bool {
	time.Sleep(f.delay)
	return f.counting
}

func (f *fakeFarEnds) End(_ context.Context, ports []record.TestedPort) ([]record.Finding, record.SwitchPorts) {
	f.ports = ports
	return f.found, record.SwitchPorts{Examined: len(ports), Total: len(ports)}
}

func (f *fakeFarEnds) Cables(nodes []record.Topology) (out []record.Cable) {
	for node, t := range nodes {
		for rail := range t.NICs {
			out = append(out, fakeCable(node, rail))
		}
	}
	return out
}

func fakeCable(node, rail int) record.Cable {
	return record.Cable{Node: simcluster.Host(node), Device: simcluster.NIC(rail).Name, Port: 1, Switch: fmt.Sprint("leaf", rail),
		SwitchPort: fmt.Sprint(node + 1), Serial: fmt.Sprintf("MT%dX%d<b>\x1b", node, rail), Source: "a test"}
}

func acceptWithFarEnds(t *testing.T, sim *simcluster.Cluster, ends FarEnds) *AcceptResult {
	t.Helper()
	o := newAcceptOptions(t)
	if o.FarEnds = ends; sim.TopologyOf == nil {
		sim.TopologyOf = sim.FullTopology
	}
	r, err := Accept(t.Context(), setupOn(sim, t.Output()), withReference(sim, o))
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// outputsOf returns the screen and the reports that people read.
func outputsOf(t *testing.T, r *AcceptResult) map[string]string {
	t.Helper()
	var screen bytes.Buffer
	if err := r.WriteTable(&screen, ""); err != nil {
		t.Fatal(err)
	}
	return map[string]string{"screen": screen.String(), "md": readReport(t, r, "report.md"), "html": readReport(t, r, "report.html")}
}

func readReport(t *testing.T, r *AcceptResult, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(r.Dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func portFailure(id string, node, rail int) record.Finding {
	d := simcluster.NIC(rail)
	d.Port = 1
	return record.Finding{ID: id, Verdict: record.Fail, Node: simcluster.Host(node), Subject: d.Name, Device: d, Got: "wrong"}
}

func TestFailedPortsNameTheirFarEnd(t *testing.T) {
	simulate(t, "four faults", func(t *testing.T) {
		sim := newCluster(t, 12, 4)
		sim.SlowPorts = map[simcluster.Port]float64{{Node: 1, Rail: 2}: 0.4}
		sim.Findings = []record.Finding{portFailure(findingid.PCIeLink, 7, 0),
			portFailure(findingid.RDMAPortRate, 4, 3), portFailure(findingid.RDMAPortRate, 5, 3)}
		ends := &fakeFarEnds{counting: true,
			found: []record.Finding{portFailure(findingid.RDMACounters, 1, 2), portFailure(findingid.RDMACounters, 9, 1)}}
		r := acceptWithFarEnds(t, sim, ends)
		var stored accept.Report
		if err := json.Unmarshal([]byte(readReport(t, r, store.AcceptanceReport)), &stored); err != nil {
			t.Fatal(err)
		}
		var got []record.Cable
		for _, f := range stored.Failures {
			got = append(got, f.Cables...)
		}
		want := []record.Cable{fakeCable(1, 2), fakeCable(4, 3), fakeCable(5, 3), fakeCable(9, 1)}
		if !slices.Equal(got, want) || len(stored.Failures) != 4 || stored.Nodes[9].Status != accept.Failed {
			t.Errorf("cables %v, want %v, in %+v; gpu009 is %s", got, want, stored.Failures, stored.Nodes[9].Status)
		}
		for name, text := range outputsOf(t, r) {
			text = strings.Join(strings.Fields(text), " ")
			for _, c := range want {
				if !strings.Contains(text, fmt.Sprintf("%s port %s, serial %.5s", c.Switch, c.SwitchPort, c.Serial)) {
					t.Errorf("%s lacks %s", name, c)
				}
			}
			if strings.Contains(text, "\x1b") || name == "html" && strings.Contains(text, "X2<b>") {
				t.Errorf("%s has a serial number unescaped", name)
			}
		}
	})
	simulate(t, "a slow port alone", func(t *testing.T) {
		sim := newCluster(t, 6, 4)
		sim.SlowPorts = map[simcluster.Port]float64{{Node: 3, Rail: 1}: 0.4}
		r := acceptWithFarEnds(t, sim, &fakeFarEnds{})
		if len(r.Failures) != 1 || !slices.Equal(r.Failures[0].Cables, []record.Cable{fakeCable(3, 1)}) {
			t.Errorf("%+v", r.Failures)
		}
	})
}

func TestWhatWasNotExamined(t *testing.T) {
	for _, c := range []struct {
		name     string
		rails    int
		ends     FarEnds
		examined int
		want     string // the first word of each part
	}{
		{"by default", 2, nil, 0, "12 optics: paths"},
		{"one rail", 1, &fakeFarEnds{}, 0, "6 optics:"},
		{"with slow switches", 2, &fakeFarEnds{counting: true, delay: time.Hour}, 12, "optics: paths"},
	} {
		simulate(t, c.name, func(t *testing.T) {
			r := acceptWithFarEnds(t, newCluster(t, 6, c.rails), c.ends)
			var got []string
			for _, part := range r.NotExamined {
				got = append(got, strings.Fields(part)[0])
			}
			if n := r.SwitchPorts; strings.Join(got, " ") != c.want || n.Examined != c.examined || n.Total != 6*c.rails {
				t.Errorf("%q and %+v", r.NotExamined, n)
			}
			for name, text := range outputsOf(t, r) {
				if !strings.Contains(text, "optics") {
					t.Errorf("%s lacks the optics", name)
				}
			}
			if junit := readReport(t, r, "junit.xml"); r.Verdict != record.Pass || strings.Contains(junit, "optics") {
				t.Errorf("the verdict is %s, and JUnit has\n%s", r.Verdict, junit)
			}
		})
	}
	if r := accept.Judge(accept.Input{Nodes: []string{"tcp"}}); r.NotExamined != nil || r.SwitchPorts != nil {
		t.Errorf("without RDMA: %+v", r.Details)
	}
}
