package nodetest

import (
	"context"
	"encoding/json"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/cluster"
	procedure "busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/profile"
	"busbw/reports/hardware"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// topologyOf returns the topology of the machine that is installed in dir.
func topologyOf(t *testing.T, dir string, m *Machine) record.Topology {
	t.Helper()
	_, out, errs := runIn(t, dir, m, "topo", "--format", "json")
	var r struct{ Nodes []record.Topology }
	if err := json.Unmarshal([]byte(out), &r); err != nil || len(r.Nodes) != 1 {
		t.Fatalf("topo: %v\n%s%s", err, out, errs)
	}
	return r.Nodes[0]
}

// healthyTopologies holds the topology of each platform that a test has asked for.
type healthyTopologies struct {
	sync.Mutex
	byPlatform map[string]record.Topology
}

func (h *healthyTopologies) of(t *testing.T, name string) record.Topology {
	h.Lock()
	defer h.Unlock()
	if _, known := h.byPlatform[name]; !known {
		m := New(platform(name), 1)
		h.byPlatform[name] = topologyOf(t, install(t, m), m)
	}
	return h.byPlatform[name]
}

// faultyNode is the last of the three simulated nodes.
const faultyNode = 2

// simulateAcceptance runs an acceptance of three simulated nodes, of which the last has a machine's real findings and
// topology. Its ports are as slow as the findings say. The warnings of the background go to the nodes that it names.
func simulateAcceptance(t *testing.T, p *Platform, found []record.Finding, b background, own, healthy record.Topology) (r *accept.Report) {
	var builtin *profile.Profile
	if p.Profile != "" {
		var err error
		if builtin, err = profile.Builtin(p.Profile); err != nil {
			t.Fatal(err)
		}
		builtin.Limits = nil // the simulated rates are those of one platform
	}
	sim := &simcluster.Cluster{Nodes: 3, Ranks: 2, GPUs: &simcluster.GPUs{}}
	if hardware.GPUOf(p.GPU.Product).Form == hardware.Rack {
		sim.GPUs.Racks = []int{sim.Nodes}
	}
	sim.SlowPorts, sim.SlowParts = map[simcluster.Port]float64{}, map[simcluster.Part]float64{}
	sim.TopologyOf = func(host string) record.Topology {
		topology := healthy
		if host == simcluster.Host(faultyNode) {
			topology = own
		}
		topology.Node = host
		return topology
	}
	for _, f := range found {
		nodes := b.nodesWith(f.ID, f.Verdict)
		if nodes == nil {
			nodes = []int{faultyNode}
		}
		for _, node := range nodes {
			f.Node = simcluster.Host(node)
			sim.Findings = append(sim.Findings, f)
		}
		slowDown(sim, &f, own)
	}
	o := procedure.AcceptOptions{Profile: builtin, Out: t.TempDir(), AdaptCommand: strings.Clone, GPUBytes: procedure.GPUCollectiveBytes}
	o.PairTests = procedure.PairTests{Bytes: 16 << 20, Time: 5 * time.Millisecond, Budget: time.Hour, MinGBps: 40, MinBothGBps: 40}
	gather := func(context.Context) (procedure.Cluster, []cluster.Member, error) { return sim, sim.Workers(), nil }
	synctest.Test(t, func(t *testing.T) {
		got, err := procedure.Accept(t.Context(), procedure.Setup{Errs: io.Discard, Gather: gather}, o)
		if err != nil {
			t.Fatal(err)
		}
		r = got.Report
	})
	return r
}

// slowDown gives a simulated port the effect of a failed check.
func slowDown(sim *simcluster.Cluster, f *record.Finding, t record.Topology) {
	i := slices.IndexFunc(t.NICs, func(n record.NIC) bool { return n.PCI == f.Device.PCI })
	if i < 0 || f.Verdict != record.Fail {
		return
	}
	for rail := range 8 {
		if simcluster.NIC(rail).Name != t.NICs[i].Name {
			continue
		}
		sim.Ranks = 8
		switch port := (simcluster.Port{Node: faultyNode, Rail: rail}); f.ID {
		case findingid.RDMAPortState:
			sim.DownPorts = append(sim.DownPorts, port)
		case findingid.RDMAPortRate:
			sim.SlowPorts[port] = 0.5
		case findingid.PCIeLink:
			sim.SlowParts[simcluster.Part{Kind: simcluster.NICSlot, Node: faultyNode, Index: rail}] = 0.57
		}
	}
}

// isOnlyCause reports whether an acceptance concludes that the fault is the one root cause beside the background.
func (f fault) isOnlyCause(t *testing.T, r *accept.Report, b background) bool {
	var screen strings.Builder
	if err := r.WriteTable(&screen, ""); err != nil {
		t.Fatal(err)
	}
	part := regexp.MustCompile(strings.NewReplacer(f.on+"-03 ", "", `^GPU [0-7]$`, `GPU \[0-7\]`).Replace(f.part))
	id, remedy := f.check, f.remedy
	if f.counted {
		id, remedy = findingid.Hardware, "missing GPU"
	}
	isFault := func(c accept.Cause) bool {
		return c.ID == id && part.MatchString(c.Text) && slices.Equal(c.Nodes, []string{simcluster.Host(faultyNode)})
	}
	causes := slices.DeleteFunc(slices.Clone(r.Causes), b.hasCause)
	isAmongWarnings := r.OK() && len(causes) < len(r.Causes) // the conclusion describes any one of them
	switch end := r.Conclusion; {
	case len(causes) != 1 || !isFault(causes[0]) || !strings.Contains(causes[0].Remedy, remedy):
		t.Errorf("accept: expected %s as the only cause, with %q\n%s", id, remedy, &screen)
	case !isAmongWarnings && (!strings.HasSuffix(end.Behind, causes[0].Text) || !strings.Contains(end.Next, remedy)):
		t.Errorf("accept: the conclusion lacks the cause or %q\n%s", remedy, &screen)
	case r.Nodes[0].Status != accept.Passed || r.Nodes[1].Status != accept.Passed:
		t.Errorf("accept: a healthy node did not pass\n%s", &screen)
	default:
		return true
	}
	return false
}

func takePortDown(m *Machine, device string) {
	m.Put(m.Port(device)+"/state", "1: DOWN")
	m.Put(m.Port(device)+"/phys_state", "2: Polling")
}

// The real program names three faults on two of four machines on one screen, and never the port beside the dead one.
func TestThreeFaults(t *testing.T) {
	if !*allPlatforms {
		t.Skip("takes minutes: make test-platforms runs it")
	}
	var all []*Machine
	for i := range 4 {
		all = append(all, New(platform("hgx-h100"), i+1))
		all[i].WithoutNCCL = true
	}
	all[1].Put(all[1].NICSlot("mlx5_4")+"/current_link_width", "8")
	all[1].scale(partNIC, 4, 0.5)
	all[1].scale(partNVLink, 3, 0.5)
	takePortDown(all[2], "mlx5_2")
	all[3].NVML = append(all[3].NVML, "6.pid=4711")
	a := startModelledMachines(t, all...).accept(t, t.TempDir(), all[0].Profile)
	want := []string{all[1].Host + " mlx5_4", all[1].Host + " GPU 3", all[2].Host + " mlx5_2"}
	if got := a.failedParts(); a.code != 3 || !slices.Equal(got, want) {
		t.Errorf("exit %d; the causes are %q, expected %q", a.code, got, want)
	}
	if lines := strings.Count(a.screen, "\n"); lines > 40 || strings.Contains(a.screen, "mlx5_3") {
		t.Errorf("%d lines; expected at most 40, and no word of mlx5_3", lines)
	}
}

// failedParts returns the node and the part of each cause of a failure.
func (a acceptance) failedParts() (parts []string) {
	for _, c := range a.causes {
		if c.Verdict == record.Fail {
			parts = append(parts, strings.Join(c.Nodes, ",")+" "+c.Part)
		}
	}
	return parts
}
