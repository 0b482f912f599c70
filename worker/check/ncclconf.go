package check

import (
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// ncclSetting returns the integer value of a variable for NCCL on this node, or −1 if it is not set.
func (s *snapshot) ncclSetting(variable ncclenv.Checked) int {
	if n, err := strconv.Atoi(s.ncclValue(variable)); err == nil {
		return n
	}
	return -1
}

// ncclValue returns the value of a variable for NCCL on this node, or "".
func (s *snapshot) ncclValue(variable ncclenv.Checked) string {
	return s.NCCLValue(s.opts.Settings, variable)
}

const topoFileName = "NCCL_TOPO_FILE"

func checkNCCLConf(s *snapshot) []record.Finding {
	var out []record.Finding
	known := topo.ReadTopologyFile(s.Root)
	for _, file := range node.NCCLFiles() {
		c := judge.NCCLFile{Origin: judge.Origin("/" + file), Name: "/" + file, Set: s.parseNCCLFile(file)}
		if slices.ContainsFunc(c.Set, func(x judge.Setting) bool { return x.Name == topoFileName }) {
			for _, d := range s.devicesOfKind(judge.GPU) {
				if known[d.Addr] == nil {
					c.Unlisted = append(c.Unlisted, d.Addr)
				}
			}
		}
		if len(c.Set) > 0 {
			out = append(out, judge.NCCLSettings(c))
		}
	}
	if out == nil {
		out = []record.Finding{newFinding(findingid.NCCLConf, "NCCL's files", record.Pass, "no settings")}
	}
	return out
}

// parseNCCLFile returns the settings in one of NCCL's configuration files.
func (s *snapshot) parseNCCLFile(file string) (set []judge.Setting) {
	for l := range strings.Lines(s.readFile(file)) {
		if k, v, _ := strings.Cut(record.RedactText(l, nil), "="); isNCCLSetting(l) && len(set) < 32 {
			set = append(set, judge.Setting{Name: k, Value: strings.TrimSpace(v)})
		}
	}
	return set
}

// isNCCLSetting reports whether a line of a configuration file sets a variable, and is short enough to be shown.
// NCCL takes blanks for part of a name.
func isNCCLSetting(line string) bool {
	name, _, ok := strings.Cut(line, "=")
	return ok && strings.HasPrefix(name, "NCCL_") && !strings.ContainsAny(name, " \t") && len(line) < 200
}
