package check

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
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

// tree returns the PCI tree that NCCL sees on this node.
func (s *snapshot) tree() topo.Tree { return s.Tree(s.opts.Settings) }

// maxShownSettings limits the settings of one finding.
const maxShownSettings = 32

// checkNCCLConf judges what each of NCCL's files gives to a job, and the topology file, wherever that is named.
func checkNCCLConf(s *snapshot) []record.Finding {
	var out []record.Finding
	bySource, declared := map[string][]judge.Setting{}, s.tree().Declared
	for _, x := range s.appliedSettings() {
		if source := cmp.Or(x.File, environmentSource); len(bySource[source]) < maxShownSettings {
			bySource[source] = append(bySource[source], judge.Setting{Name: x.Name, Value: x.Value})
		}
	}
	for _, source := range slices.Sorted(maps.Keys(bySource)) {
		c := judge.NCCLFile{Origin: judge.Origin(source), Name: source, Set: bySource[source]}
		if slices.ContainsFunc(c.Set, func(x judge.Setting) bool { return x.Name == ncclenv.TopoFileName && x.Value != "" }) {
			for _, d := range s.devicesOfKind(judge.GPU) {
				if declared[d.Addr] == nil {
					c.Unlisted = append(c.Unlisted, d.Addr)
				}
			}
		}
		out = append(out, judge.NCCLSettings(c))
	}
	if out == nil {
		out = []record.Finding{newFinding(findingid.NCCLConf, "NCCL's files", record.Pass, "no settings")}
	}
	return out
}

// environmentSource is the subject of the finding about a topology file that no configuration file names.
const environmentSource = "the environment"

// appliedSettings returns the settings of the files, without those to which the job gives another value.
func (s *snapshot) appliedSettings() ncclenv.Settings {
	applied := slices.DeleteFunc(s.fileSettings(), func(x ncclenv.Setting) bool {
		value, isSet := s.opts.Settings[x.Name]
		return isSet && shownValue(x.Name, value) != x.Value
	})
	const name = ncclenv.TopoFileName
	if file := s.ncclValue(ncclenv.CheckedTopoFile); file != "" && applied.Get(name).Name == "" {
		applied = append(applied, ncclenv.Setting{Name: name, Value: shownValue(name, file)})
	}
	return applied
}

// fileSettings returns what NCCL's files give to a job that sets nothing else, as it may be shown.
func (s *snapshot) fileSettings() (shown ncclenv.Settings) {
	for _, x := range s.NCCLSettings(map[string]string{ncclenv.ConfFileName: s.ncclValue(ncclenv.CheckedConfFile)}) {
		if x.File != "" && isShown(x) {
			x.Value = shownValue(x.Name, x.Value)
			shown = append(shown, x)
		}
	}
	return shown
}

func shownValue(name, value string) string {
	return strings.TrimSpace(strings.TrimPrefix(record.RedactText(name+"="+value, nil), name+"="))
}

// isShown reports whether a setting is one of NCCL's, and is short enough to be shown.
func isShown(x ncclenv.Setting) bool {
	return strings.HasPrefix(x.Name, "NCCL_") && (len(x.Name)+len(x.Value) < 200 || x.Name == ncclenv.TopoFileName)
}
