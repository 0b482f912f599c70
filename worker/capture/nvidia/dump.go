package nvidia

import (
	"fmt"

	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
	"busbw/worker/topo"
)

// CheckDumps checks each host in NCCL's topology XML.
func CheckDumps(s section.Section) (out []record.Finding) {
	const from = "NCCL's topology XML"
	dumps := topo.ParseDumps(s.Node, s.Text())
	for i, d := range dumps {
		found := judge.DeclaredLinks(d.Links, from, s.Node)
		if d.Damage == "" {
			found = append(found, judgeTopology(s, d.Topology, from)...)
		} else {
			found = append(found, s.Truncated(from, "it is incomplete: "+d.Damage))
		}
		for _, f := range found {
			if len(dumps) > 1 {
				f.Subject += fmt.Sprint(" of host ", i+1)
			}
			out = append(out, f)
		}
	}
	return out
}
