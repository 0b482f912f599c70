package measure

import (
	"flag"
	"fmt"
	"io"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// h100s returns healthy nodes that match the profile hgx-h100-ndr, and the default options with that profile.
func h100s(t *testing.T, nodes int) (*simcluster.Cluster, AcceptOptions) {
	sim, o := gpuAcceptance(t, nodes, 8, "")
	var err error
	if o.Profile, err = profile.Builtin("hgx-h100-ndr"); err != nil {
		t.Fatal(err)
	}
	sim.TopologyOf = sim.FullTopology
	sim.GPUs.Busbw = func(nodes []int, _ int) float64 {
		if len(nodes) <= 2 {
			return 480
		}
		return 370
	}
	o.Nodes, o.Invocation.JoinFlags = nodes, "--join 10.0.0.1 --secret-file key"
	return sim, o
}

// checksOfAnH100 is about the number of findings of busbw check on such a node.
const checksOfAnH100 = 330

var costNodes = flag.String("cost-nodes", "", "numbers of nodes for TestCostOfAnAcceptance, separated by spaces")

func cpuTime(t *testing.T) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		t.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// TestCostOfAnAcceptance prints the CPU time of whole acceptances, which includes that of the simulated nodes. It is a
// benchmark (make bench-accept), but only tests can have a simulated clock.
func TestCostOfAnAcceptance(t *testing.T) {
	if *costNodes == "" {
		t.Skip("make bench-accept runs it")
	}
	for word := range strings.FieldsSeq(*costNodes) {
		nodes, err := strconv.Atoi(word)
		if err != nil {
			t.Fatal(err)
		}
		for _, faults := range []int{0, nodes / 50} {
			t.Run(fmt.Sprintf("%d nodes, %d faults", nodes, faults), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { measureCost(t, nodes, faults) })
			})
		}
	}
}

func measureCost(t *testing.T, nodes, faults int) {
	sim, o := h100s(t, nodes)
	sim.SlowParts, sim.SlowPorts = map[simcluster.Part]float64{}, map[simcluster.Port]float64{}
	for i := range faults {
		if node := 50*i + 7; i%2 == 0 {
			sim.SlowPorts[simcluster.Port{Node: node, Rail: i % 8}] = 0.5
		} else {
			sim.SlowParts[simcluster.Part{Kind: simcluster.NICSlot, Node: node, Index: i % 8}] = 0.5
		}
	}
	for i := range nodes * checksOfAnH100 {
		sim.Findings = append(sim.Findings, record.Finding{
			ID: findingid.PCIeLink, Verdict: record.Pass, Node: simcluster.Host(i / checksOfAnH100),
			Subject: fmt.Sprint("PCI bridge ", i%checksOfAnH100), Got: "32 GT/s x16", Want: "32 GT/s x16",
		})
	}
	began, before := time.Now(), cpuTime(t)
	got, err := Accept(t.Context(), setupOn(sim, io.Discard), o)
	if err == nil {
		err = got.WriteTable(io.Discard, "")
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%.1f CPU-seconds; %d results; %s modelled", (cpuTime(t) - before).Seconds(), len(got.results),
		time.Since(began).Round(time.Second))
	if failed := len(got.Quarantined()); failed != faults || len(got.Passing()) != nodes-faults || faults == 0 && got.Verdict != record.Pass {
		t.Errorf("%d nodes failed, %d passed: %+v", failed, len(got.Passing()), got.Conclusion)
	}
}
