package plan

import (
	"math/rand/v2"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

func expectWithinPorts(t *testing.T, f *ncclFit, op schedule.Op, gbps float64) {
	t.Helper()
	p, err := f.predict(op, 8<<30, 16, f.system.Group)
	if rate := f.explaining[networkLink].High; err != nil || max(rate, p.busbw(p.Seconds)) > gbps*(1+1e-9) {
		t.Errorf("%s with ports of %g GB/s: the network has %g, and %s %g; %v", f.machine.GPU, gbps, rate, op, p.busbw(p.Seconds), err)
	}
}

// The times are those of lambda-b200-ib in ncclmodel/testdata/published.txt.
func TestTwoFastNodesStayWithinTheirPorts(t *testing.T) {
	var logs []record.Result
	for i, us := range []float64{115.58, 118.25, 186.86, 350.41, 934.67, 2972.25} {
		logs = append(logs, ncclResult(schedule.AllReduce, 2, 8, 1<<(20+2*i), us*1e-6))
	}
	const node = "{nodes: 2, gpu: B200, gpus_per_node: 8, nvlink: {gb_per_s: 900}, "
	for _, fabric := range []string{"infiniband", "efa"} {
		c := mustRead(t, node+"nic: {gb_per_s: 50, fabric: "+fabric+"}}")
		f := mustFitNCCL(t, logs, c)
		expectWithinPorts(t, f, schedule.AllReduce, 400)
		expectWithinPorts(t, f.appliedTo(*mustRead(t, node+"nic: {gb_per_s: 25}}"), c), schedule.AllReduce, 200)
		near(t, "the measured case", f.mustPredict(t, schedule.AllReduce, 1<<30, 2).Seconds, 2972.25e-6, 1e-6)
	}
}

// The logs are as fast as the links allow, which is faster than the model.
func TestSeededFitsStayWithinTheirPorts(t *testing.T) {
	for seed := range 4 {
		h := seededCluster(t, rand.New(rand.NewPCG(uint64(seed), 2)))
		logs := h.logs(schedule.AllReduce, 2+seed%3)
		for _, r := range logs {
			r.Seconds[0] = 50e-6 + 1.01*h.system.LeastTime(schedule.AllReduce, r.Bytes, r.Nodes)
		}
		f := mustFitNCCL(t, logs, h.withPorts(t, logs))
		for _, op := range []schedule.Op{schedule.AllReduce, schedule.AllGather} {
			expectWithinPorts(t, f, op, float64(h.ports.Ports)*h.ports.Gbps/8)
		}
	}
}

func TestUnstatedSHARPIsNotAFasterNetwork(t *testing.T) {
	c := mustRead(t, "{nodes: 8, gpus_per_node: 4, nvlink: {gb_per_s: 450}, nic: {gb_per_s: 50}}")
	f := mustFitNCCL(t, eightTrays("H200", 335), c)
	expectWithinPorts(t, f, schedule.AllGather, 200)
	p := f.mustPredict(t, schedule.AllReduce, 8<<30, 16)
	near(t, "busbw of all_reduce", p.busbw(p.Seconds), 335, 0.1)
}
