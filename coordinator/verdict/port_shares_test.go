package verdict

import (
	"math"
	"testing"

	"busbw/coordinator/profile"
	"busbw/reports/record"
)

func TestEveryBandwidthTestHasItsShareOfThePort(t *testing.T) {
	p := profile.NewAuto()
	p.NICs = &profile.NICs{Count: 8, Gbps: 100, Ordered: true}
	for _, c := range []struct {
		op, scope   string
		gbps, share float64 // Gb/s; 0 for no share
		verdict     record.Verdict
	}{
		{"write_bw", record.CrossScope, 97, 0.97, record.Pass},
		{"write_bw", record.CrossScope, 48, 0.48, record.Fail},
		{"read_bw", record.CrossScope, 48, 0.48, record.Unknown},
		{"send_bw", record.CrossScope, 97, 0.97, record.Unknown},
		{"read_bw", record.CrossScope, 190, 0, record.Unknown}, // the stated rate is wrong
		{"read_bw", record.IntraScope, 48, 0, record.Unknown},
	} {
		results := []record.Result{{Run: "a#1", Op: c.op, Scope: c.scope, Engine: "perftest", Source: record.ImportedSource + "perftest",
			Link: record.LinkVerbs, Memory: record.MemoryHost, Ranks: 2, Bytes: 1e9, Seconds: []float64{8 / c.gbps}}}
		setStatedLineRates(p, results)
		share, _ := results[0].PortShare()
		found := p.For(profile.FoundInResults(results)).Rates(results, nil)
		if math.Abs(share-c.share) > 1e-9 || record.Worst(found) != c.verdict {
			t.Errorf("%+v: share %g, %+v", c, share, found)
		}
	}
}
