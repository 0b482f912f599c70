package cables

import (
	"cmp"
	"fmt"

	"busbw/rdma/ibdiag"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const reseatRemedy = "reseat or replace the cable or module; compare the speeds enabled at both ends"

// parseRate converts "4xNDR" or "4X 106.25 Gbps" to the data rate in Gb/s, or returns 0.
func parseRate(rate string) float64 { return ibdiag.ParseRate(rate).Gbps() }

// sameRate reports whether two rates have the same width and speed. Each tool has its own notation.
func sameRate(a, b string) bool {
	return a == b || parseRate(a) > 0 && ibdiag.ParseRate(a) == ibdiag.ParseRate(b)
}

// Slow finds cables that run slower than most of their rail, or slower than both ends allow.
func Slow(cables []Cable) (out []record.Finding) {
	all := map[int]int{}
	count := map[int]map[string]int{}    // by rail and rate
	notation := map[ibdiag.Rate]string{} // the first one seen
	for _, c := range cables {
		if c.Rail >= 0 && parseRate(c.Rate) > 0 {
			if count[c.Rail] == nil {
				count[c.Rail] = map[string]int{}
			}
			rate := ibdiag.ParseRate(c.Rate)
			notation[rate] = cmp.Or(notation[rate], c.Rate)
			count[c.Rail][notation[rate]]++
			all[c.Rail]++
		}
	}
	for _, c := range cables {
		named := len(out)
		for rate, n := range count[c.Rail] {
			if v := parseRate(c.Rate); c.Rail >= 0 && v > 0 && v < parseRate(rate) && 2*n > all[c.Rail] {
				out = append(out, record.Finding{ID: findingid.FabricLink, Verdict: record.Fail, Node: c.Node,
					Subject: c.Device, Got: "runs at " + c.Rate, Want: fmt.Sprintf("%s, like most of rail %d", rate, c.Rail),
					Evidence: []record.Evidence{{From: "fabric",
						Value: fmt.Sprintf("%s %s is connected to %s port %s at %s", c.Node, c.Device, c.Leaf, c.LeafPort, c.Rate)}},
					Remedy: reseatRemedy})
			}
		}
		if len(out) == named && c.could != "" {
			out = append(out, record.Finding{ID: findingid.FabricLink, Verdict: record.Warn, Node: c.Node,
				Subject: c.Device, Got: "runs at " + c.Rate, Want: c.could + ", which both ends allow",
				Evidence: []record.Evidence{{From: "fabric", Value: fmt.Sprintf("%s port %s: Could be %s", c.Leaf, c.LeafPort, c.could)}},
				Remedy:   "unless the cable is made for the lower rate, " + reseatRemedy})
		}
	}
	return out
}
