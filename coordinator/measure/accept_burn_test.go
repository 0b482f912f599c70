package measure

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A GPU that miscalculates at the end of the soak, and one that becomes slow, fail their nodes and no others.
func TestSoakJudgesGPUs(t *testing.T) {
	simulate(t, "two faults", func(t *testing.T) {
		sim, o := newCluster(t, 6, 2), newAcceptOptions(t)
		o.Soak = 5 * time.Minute
		var began time.Time
		sim.EditReply = func(c simcluster.Command, node int, reply any) any {
			if c.Kind != launch.KindGPUBurn {
				return reply
			}
			if began.IsZero() {
				began = time.Now()
			}
			var loads []launch.GPULoad
			for gpu := range 2 {
				loads = append(loads, launch.GPULoad{Device: fmt.Sprint("GPU ", gpu), Kind: "H100", GFLOPS: 44000, Threads: 270336})
			}
			if node == 1 && time.Since(began) > o.Soak-30*time.Second {
				loads[1].Wrong = 1
			}
			if node == 2 && time.Since(began) > o.Soak/2 {
				loads[0].GFLOPS = 35000
			}
			return launch.GPUBurnReply{Loads: loads}
		}
		report, err := Accept(t.Context(), setupOn(sim, t.Output()), withReference(sim, o))
		if err != nil {
			t.Fatal(err)
		}
		var failed []string
		for _, f := range report.Findings() {
			if f.Verdict == record.Fail && f.Node != "" {
				failed = append(failed, f.Node+" "+f.Subject)
			}
		}
		want := []string{"gpu001 results under load, GPU 1", "gpu002 compute rate, GPU 0"}
		if !slices.Equal(failed, want) || !slices.Equal(report.Failing(), []string{"gpu001", "gpu002"}) {
			t.Errorf("failed %q on %q, want %q; gaps %q", failed, report.Failing(), want, report.Gaps)
		}
	})
}

// GPUs that could not be loaded are unknown. A node without GPUs has no finding.
func TestSoakWithoutLoad(t *testing.T) {
	b := newSoakBurn()
	b.idle["a"], b.idle["b"] = "no CUDA driver", "no CUDA driver"
	got := b.findings([]record.Topology{{Node: "a"}, {Node: "b", GPUs: make([]record.GPU, 8)}})
	if len(got) != 1 || got[0].Node != "b" || got[0].Verdict != record.Unknown {
		t.Errorf("%+v", got)
	}
}

// GPUs that throttle only under load fail, also if all do. The certificate has their extremes.
func TestSoakJudgesThrottling(t *testing.T) {
	const pci = "0000:1a:00.0"
	for hotNodes, drained := range map[int][]string{1: {"gpu000"}, 4: nil} {
		simulate(t, fmt.Sprint(hotNodes, " of 4"), func(t *testing.T) {
			sim, o := newCluster(t, 4, 2), newAcceptOptions(t)
			o.Soak = time.Minute
			sim.EditReply = func(c simcluster.Command, _ int, reply any) any {
				if c.Kind != launch.KindGPUBurn {
					return reply
				}
				return launch.GPUBurnReply{Loads: []launch.GPULoad{{Device: "GPU 0", PCI: pci, GFLOPS: 44000}}}
			}
			readings := 0
			sim.State = func(node int) *launch.NodeState {
				check := func(id string, value int) launch.SensorCheck {
					f := record.Finding{ID: id, Subject: "GPU 0", Device: record.GPUDevice(0, pci), Verdict: record.Pass}
					return launch.SensorCheck{Finding: f, Value: float64(value)}
				}
				readings++
				heat := 10*node + readings%3
				all := []launch.SensorCheck{
					check(findingid.GPUThrottle, 0), check(findingid.GPUTemperature, 50+heat), check(findingid.GPUClocks, 1900-heat),
				}
				if node < hotNodes {
					all[0].Finding.Verdict = record.Fail
				}
				return &launch.NodeState{SensorChecks: all}
			}
			r, err := Accept(t.Context(), setupOn(sim, t.Output()), withReference(sim, o))
			if err != nil {
				t.Fatal(err)
			}
			if r.Soak.Verdict != record.Fail || len(r.Soak.Nodes) != hotNodes || !slices.Equal(withStatusFailed(r), drained) {
				t.Errorf("soak %+v, failed %q", r.Soak, withStatusFailed(r))
			}
			if r.SoakTemperatureC.Value != 82 || r.SoakClockMHz.Value != 1868 || r.SoakClockMHz.Part != "gpu003 GPU 0" {
				t.Errorf("%+v, %+v", r.SoakTemperatureC, r.SoakClockMHz)
			}
		})
	}
}

func withStatusFailed(r *AcceptResult) (nodes []string) {
	for _, n := range r.Nodes {
		if n.Status == accept.Failed {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

// A copy with wrong data fails its node and no other, even if no such copy works anywhere.
func TestWrongCopyFailsItsNode(t *testing.T) {
	simulate(t, "one of six", func(t *testing.T) {
		sim := newCluster(t, 6, 2)
		sim.EditReply = func(_ simcluster.Command, node int, reply any) any {
			devices, ok := reply.(launch.DevicesReply)
			if !ok || node != 2 {
				return reply
			}
			devices.Tests = append(devices.Tests, launch.DeviceTest{Test: record.GPUToGPU, Device: "GPU 0 to GPU 1", Memory: "cuda",
				Wrong: new(int64(1)), Error: "wrong data"})
			return devices
		}
		r, err := Accept(t.Context(), setupOn(sim, t.Output()), withReference(sim, newAcceptOptions(t)))
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(withStatusFailed(r), []string{"gpu002"}) || r.Nodes[0].Status != accept.Passed {
			t.Errorf("failed %q; gpu000 is %s; gaps %q", withStatusFailed(r), r.Nodes[0].Status, r.Gaps)
		}
	})
}

func TestSoakJudgesThePeakOfANIC(t *testing.T) {
	simulate(t, "cool at the end", func(t *testing.T) {
		sim, o := newCluster(t, 4, 2), newAcceptOptions(t)
		o.Soak = time.Minute
		reading := func(v record.Verdict, celsius float64) launch.SensorCheck {
			f := record.Finding{ID: findingid.NICTemperature, Subject: "NIC 0", Verdict: v, Got: fmt.Sprint(celsius)}
			return launch.SensorCheck{Finding: f, Value: celsius}
		}
		left := [4][]launch.SensorCheck{
			1: {reading(record.Warn, 101), reading(record.Fail, 107), reading(record.Fail, 105)},
			2: {reading(record.Warn, 102)},
		}
		sim.State = func(node int) *launch.NodeState {
			now := left[node][:min(1, len(left[node]))]
			left[node] = left[node][len(now):]
			return &launch.NodeState{SensorChecks: now}
		}
		r, err := Accept(t.Context(), setupOn(sim, t.Output()), withReference(sim, o))
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, f := range r.Findings() {
			if f.ID == findingid.NICTemperature {
				got = append(got, fmt.Sprintf("%s %s %s", f.Node, f.Verdict, f.Got))
			}
		}
		want := []string{"gpu001 fail under load: 107", "gpu002 warn under load: 102"}
		if !slices.Equal(got, want) || !slices.Equal(withStatusFailed(r), []string{"gpu001"}) || r.Soak.Verdict != record.Fail {
			t.Errorf("%q; failed %q; soak %s", got, withStatusFailed(r), r.Soak.Verdict)
		}
	})
}
