package verdict

import (
	"math"
	"testing"

	"busbw/coordinator/profile"
	"busbw/reports/record"
)

func TestStatedLineRates(t *testing.T) {
	h100, err := profile.Builtin("hgx-h100-ndr")
	if err != nil {
		t.Fatal(err)
	}
	onePort := profile.NewAuto().WithNetwork(record.Network{Ports: 1, Gbps: 100})
	eightPorts := h100.WithNetwork(record.Network{Ports: 8, Gbps: 400})
	type result = record.Result
	for name, c := range map[string]struct {
		profile *profile.Profile
		change  func(*result)
		want    float64 // GB/s of busbw; 0: no limit
	}{
		"one GPU per node":  {onePort, func(*result) {}, 12.5},
		"two GPUs per node": {onePort, func(r *result) { r.Scope, r.Ranks = record.GlobalScope, 4 }, 18.75},
		"a shared port":     {onePort, func(r *result) { r.Groups = 2 }, 6.25},
		"broadcast":         {onePort, func(r *result) { r.Op, r.Ranks, r.Nodes = "broadcast", 4, 4 }, 12.5},
		"one GPU of eight":  {eightPorts, func(*result) {}, 50},
		"a known rate":      {onePort, func(r *result) { r.Limit = &record.Limit{GBps: 3} }, 3},
		"only assumed":      {h100, func(*result) {}, 0},
		"no profile":        {nil, func(*result) {}, 0},
		"unknown nodes":     {onePort, func(r *result) { r.Nodes = 0 }, 0},
		"within nodes":      {onePort, func(r *result) { r.Scope = record.IntraScope }, 0},
		"one machine":       {onePort, func(r *result) { r.OneMachine = true }, 0},
		"NVLink":            {onePort, func(r *result) { r.Effective = map[string]string{record.NCCLTransports: "P2P/MNNVL × 2"} }, 0},
		"disproved":         {onePort, func(r *result) { r.Seconds = []float64{1.0 / 14} }, 0},
	} {
		results := []result{{Op: "all_reduce", Scope: record.CrossScope, Ranks: 2, Nodes: 2, Bytes: 1e9, Seconds: []float64{1}}}
		c.change(&results[0])
		setStatedLineRates(c.profile, results)
		if l := results[0].Limit; (l != nil) != (c.want > 0) || l != nil && math.Abs(l.GBps-c.want) > 1e-9 {
			t.Errorf("%s: limit %v, expected %g GB/s", name, l, c.want)
		}
	}
}
