package pairs

import (
	"slices"
	"strings"

	"busbw/reports/record"
)

// substitutesOf returns the rails of a test whose own port was down, without those that the table cannot hold.
func (t *Table) substitutesOf(r *record.Result) []record.Substitute {
	return slices.DeleteFunc(slices.Clone(r.Verbs.Substitutes), func(s record.Substitute) bool {
		return s.Node < 0 || s.Node >= len(t.Nodes) || s.Rail < 0 || s.Rail >= MaxRails
	})
}

// flagSubstitutes flags the ports that are down, whose rails were not measured. A node does not pass either if that
// left one of its rails without a partner.
func (t *Table) flagSubstitutes(r *Report) {
	if len(t.substitutes) == 0 {
		return
	}
	measured, down := map[port]bool{}, map[int]int{} // down counts nodes by rail
	for _, s := range t.Bandwidth {
		measured[port{s.A, s.Rail}], measured[port{s.B, s.Rail}] = true, true
	}
	for _, s := range t.substitutes {
		down[s.Rail]++
	}
	for _, s := range t.substitutes {
		c := Culprit{
			Kind: Port, Nodes: []string{t.Nodes[s.Node]}, Rails: []int{s.Rail}, Down: s.Port, Verdict: record.Fail,
			Confidence: record.ConfidenceHigh, Why: []string{"its rank uses another port, which says nothing about this one"},
		}
		if down[s.Rail] == len(t.Nodes) {
			c.downgrade("that rail is down on all nodes: a switch has failed, or it is not cabled")
		}
		r.Culprits = append(r.Culprits, c)
	}
	var alone []string
	for n, name := range t.Nodes {
		for rail := range down {
			if !measured[port{n, rail}] {
				alone = append(alone, name)
				break
			}
		}
	}
	r.doubtNodes(alone, "a rail of %s was not measured, because the ports of its partners are down")
}

// namePorts gives the culprits that are one port the name of that port.
func (t *Table) namePorts(r *Report) {
	for i := range r.Culprits {
		if c := &r.Culprits[i]; c.Kind == Port && len(c.Nodes) == 1 && len(c.Rails) == 1 {
			c.port = t.railPort(slices.Index(t.Nodes, c.Nodes[0]), c.Rails[0])
		}
	}
}

// railPort returns the port of a node's rail ("mlx5_0:1"), or "" if it is unknown.
func (t *Table) railPort(node, rail int) string {
	perNode := len(t.ports) / len(t.Nodes)
	if node < 0 || rail >= perNode {
		return ""
	}
	name, _, _ := strings.Cut(t.ports[node*perNode+rail], " ") // see record.Verbs
	return name
}
