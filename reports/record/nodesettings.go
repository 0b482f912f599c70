package record

import (
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
)

// WorkerEnvironment is the NodeSetting.From of a variable in the environment of a node's worker.
const WorkerEnvironment = "the worker's environment"

// IfaceFlag is the NodeSetting.From of an NCCL_SOCKET_IFNAME that the command's flag has set.
const IfaceFlag = "--iface"

// TrustedDirsFlag is the NodeSetting.From of a variable that a worker has unset, because it does not trust the job's file.
const TrustedDirsFlag = "--trusted-dirs"

// DiffersByNode is the value in Result.Config of a variable that is not the same on all nodes.
const DiffersByNode = "(differs between nodes)"

// A NodeSetting is a value that nodes gave to a variable which the job did not set.
type NodeSetting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	From   string `json:"from"`             // WorkerEnvironment, IfaceFlag, or the path of a file
	Nodes  []int  `json:"nodes,omitempty"`  // indices in Result.Hosts; absent: all nodes
	Unused bool   `json:"unused,omitempty"` // the result's engine did not apply it
}

// NodeSettings has one entry for each value of each variable, sorted by name and then by falling number of nodes.
type NodeSettings []NodeSetting

// MaxNodeValues is the number of values that are kept of one variable. One more entry, whose Value is DiffersByNode,
// stands for the others.
const MaxNodeValues = 4

// maxShownValueLen limits the characters of a value in a header.
const maxShownValueLen = 200

// Lines describes the settings for a header. Those of all nodes share a line for each source. Each variable that
// differs between nodes has its own line, which names them.
func (all NodeSettings) Lines(hosts []string) []string {
	var origins, differing []string
	common := map[string][]string{} // by origin
	for len(all) > 0 {
		s := all[0]
		end := slices.IndexFunc(all, func(o NodeSetting) bool { return o.Name != s.Name })
		if end < 0 {
			end = len(all)
		}
		if s.Nodes == nil {
			origins = textfmt.AppendUnique(origins, s.origin())
			common[s.origin()] = append(common[s.origin()], s.text())
		} else {
			differing = append(differing, "nodes differ: "+all[:end].describeValues(hosts))
		}
		all = all[end:]
	}
	var lines []string
	for _, origin := range origins {
		lines = append(lines, "set on all nodes: "+strings.Join(common[origin], " ")+origin)
	}
	return append(lines, differing...)
}

// describeValues names the nodes that have each value of one variable, and those that have none.
func (all NodeSettings) describeValues(hosts []string) string {
	var parts, others, unset []string
	set := map[int]bool{}
	for i, s := range all {
		var names []string
		for _, n := range s.Nodes {
			if n >= 0 && n < len(hosts) {
				set[n] = true
				names = append(names, hosts[n])
			}
		}
		if i < MaxNodeValues {
			parts = append(parts, s.text()+" on "+hostsText(names)+s.origin())
		} else {
			others = append(others, names...)
		}
	}
	for n, host := range hosts {
		if !set[n] {
			unset = append(unset, host)
		}
	}
	if others != nil {
		parts = append(parts, "other values on "+hostsText(others))
	}
	if unset != nil {
		parts = append(parts, "not set on "+hostsText(unset))
	}
	return strings.Join(parts, "; ")
}

func hostsText(names []string) string {
	return textfmt.Sanitize(textfmt.Hostlist(names), maxShownValueLen)
}

func (s NodeSetting) text() string {
	return textfmt.Sanitize(RedactSetting(s.Name+"="+s.Value), maxShownValueLen)
}

func (s NodeSetting) origin() string {
	text := " by " + textfmt.Sanitize(s.From, maxShownValueLen)
	if s.Unused {
		text += ", not applied by the native engine"
	}
	return text
}
