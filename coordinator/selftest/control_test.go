package selftest

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

func TestShownBy(t *testing.T) {
	rdma := []Layer{Kernels, PeerCopies, QueuePairs}
	for transports, want := range map[string][]Layer{
		"":                                     nil,
		"P2P/CUMEM × 8":                        {Kernels, PeerCopies},
		"P2P/CUMEM × 8, SHM/direct/direct × 2": {Kernels},
		"NET/Socket/0 × 2":                     {Kernels},
		"NET/IB/0/GDRDMA × 2/NET/Socket/0 × 2": {Kernels},
		"NET/IB/0 × 2, P2P/CUMEM × 8":          rdma,
		"NET/IB/0 × 2, NET/IB/0/GDRDMA × 2, P2P/CUMEM × 8":        rdma, // only one direction
		"NET/IB/0/GDRDMA × 4, P2P/CUMEM × 8/NET/IB/0 × 4":         rdma, // only one node
		"NET/IB/0/GDRDMA × 4, NET/IB/1/GDRDMA × 4, P2P/CUMEM × 8": append(rdma, GPUDirectWrite, GPUDirectRead),
	} {
		if got := ShownBy(ncclpath.Of(map[string]string{record.NCCLTransports: transports})); !slices.Equal(got, want) {
			t.Errorf("%q shows %q, expected %q", transports, got, want)
		}
	}
}

// outcome has a node for each letter.
func outcome(l Layer, s Status, nodes string, shown ...Layer) Outcome {
	o := Outcome{Layer: l, Status: s, Nodes: strings.Split(nodes, ""), Shown: shown}
	if s == Fail {
		o.Path = l
	}
	return o
}

func TestControl(t *testing.T) {
	kernels, write := outcome(Kernels, Fail, "a"), outcome(GPUDirectWrite, Fail, "a")
	alone, direct := outcome(NCCL, Pass, "a", Kernels), outcome(NCCL, Pass, "ab", Kernels, QueuePairs, GPUDirectWrite)
	oneGPU := kernels
	oneGPU.FewGPUs = true
	for i, c := range []struct {
		want     Control
		outcomes []Outcome
	}{
		{"", []Outcome{alone}},
		{"", []Outcome{outcome(NCCL, Fail, "a")}},
		{"", []Outcome{kernels, outcome(NCCL, NA, "a")}},
		{"", []Outcome{kernels, outcome(NCCL, Pass, "b", Kernels)}},
		{"", []Outcome{outcome(QueuePairs, Fail, "ac"), alone, direct}},
		{SamePath, []Outcome{kernels, alone}},
		{SamePath, []Outcome{kernels, outcome(Kernels, Pass, "b"), alone, outcome(NCCL, Fail, "ab")}},
		{SamePath, []Outcome{write, alone, direct}},
		{SamePath, []Outcome{outcome(QueuePairs, Pass, "a"), outcome(QueuePairs, Pass, "b"), outcome(QueuePairs, Fail, "ba"), direct}},
		{OtherPath, []Outcome{write, alone}},
		{OtherPath, []Outcome{write, alone, outcome(NCCL, Pass, "ab", Kernels, QueuePairs)}},
		{OtherPath, []Outcome{outcome(Graphs, Fail, "a"), alone, direct}},
		{FewFail, []Outcome{kernels, outcome(Kernels, Pass, "b"), outcome(Kernels, Pass, "c"), alone}},
		{FewFail, []Outcome{oneGPU, alone}},
		{NoControl, []Outcome{kernels, outcome(NCCL, Fail, "a")}},
		{BothFail, []Outcome{write, alone, outcome(NCCL, Fail, "ab")}},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			r := &Report{Outcomes: c.outcomes}
			var out bytes.Buffer
			if err := r.WriteConclusion(&out, "archive"); err != nil {
				t.Fatal(err)
			}
			advised := strings.Contains(strings.Join(strings.Fields(out.String()), " "), "--engine nccl")
			if got := r.Control(); got != c.want || advised != slices.Contains([]Control{SamePath, OtherPath, FewFail}, c.want) {
				t.Errorf("%q, expected %q:\n%s", got, c.want, &out)
			}
		})
	}
}
