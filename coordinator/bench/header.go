package bench

import (
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
)

// maxNodeGroups bounds the header lines about one kind of device.
const maxNodeGroups = 8

// deviceLines returns a header line for each distinct description of the nodes' devices: "TOPIC NODES: DESCRIPTION".
// Nodes whose description is empty have none.
func (b *Bench) deviceLines(topic string, nodes []launch.OpenReply, describe func(*launch.OpenReply) string) (lines []string) {
	hosts := map[string][]string{}
	var texts []string
	for i := range nodes {
		text := textfmt.Clean(describe(&nodes[i]), 600)
		if text == "" {
			continue
		}
		if hosts[text] == nil {
			texts = append(texts, text)
		}
		hosts[text] = append(hosts[text], b.Nodes[i].Host)
	}
	for _, text := range texts[:min(len(texts), maxNodeGroups)] {
		where := "all nodes"
		if len(hosts[text]) < len(nodes) {
			where = textfmt.Clean(textfmt.Hostlist(hosts[text]), 300)
		}
		lines = append(lines, fmt.Sprintf("%s %s: %s", topic, where, text))
	}
	if more := len(texts) - maxNodeGroups; more > 0 {
		lines = append(lines, fmt.Sprintf("%s other nodes: %s not shown", topic, textfmt.Count(more, "variant")))
	}
	return lines
}

// slowestOn returns ", slowest on HOST", or "" if the rates of the nodes are about equal: a name would read as a finding.
func slowestOn[Reply any](nodes []launch.Node, replies []Reply, rate func(Reply) float64) string {
	const equalRates = 0.95 // one NVLink of 18 that is down is below this
	rates := sliceutil.Map(replies, rate)
	least := slices.Min(rates)
	if least > equalRates*slices.Max(rates) {
		return ""
	}
	return ", slowest on " + nodes[slices.Index(rates, least)].Host
}

// slowestPortsOn is slowestOn for the line rates of RDMA ports.
func (b *Bench) slowestPortsOn(nodes []launch.OpenReply, ports func(launch.RDMA) []launch.Rail, mtu int) string {
	return slowestOn(b.Nodes, nodes, func(n launch.OpenReply) float64 {
		gbps, _ := railRate(ports(n.RDMA), mtu)
		return gbps
	})
}

// describeGPUs counts the GPUs of a node by model: "8 × NVIDIA H100 80GB HBM3".
func describeGPUs(n *launch.OpenReply) string {
	var models []string
	for rank, gpu := range n.GPUs.Own {
		switch {
		case slices.Contains(n.GPUs.Own[:rank], gpu): // ranks may share a GPU
		case rank < len(n.GPUs.Models):
			models = append(models, n.GPUs.Models[rank])
		default:
			models = append(models, "GPU")
		}
	}
	return textfmt.CountEach(models)
}

// describePorts lists the ports of a node by their GID. It leaves out the addresses, which the results have.
func describePorts(n *launch.OpenReply) string {
	var gids, parts []string
	ports := map[string][]string{} // by GID
	for _, r := range n.RDMA.Rails {
		gids, ports[r.GID] = textfmt.AppendUnique(gids, r.GID), textfmt.AppendUnique(ports[r.GID], r.Name)
	}
	for _, gid := range gids {
		text := strings.Join(ports[gid], ", ")
		if gid != "" {
			text += " (GID " + gid + ")"
		}
		parts = append(parts, text)
	}
	return strings.Join(parts, "; ")
}

func describeIdlePorts(n *launch.OpenReply) string { return strings.Join(n.RDMA.Idle, ", ") }
