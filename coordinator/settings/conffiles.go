package settings

import (
	"os"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
)

// A FileSetting is a variable that a node sets for a job: in an nccl.conf file, or in its worker's environment.
type FileSetting struct {
	Name   string `json:"name"`
	Value  string `json:"value"`
	File   string `json:"file"`             // a path, or record.WorkerEnvironment
	Unused bool   `json:"unused,omitempty"` // the native engine does not apply it
}

// MaxNodeSettings limits the FileSettings of one node: those of its worker, and those of its files.
const MaxNodeSettings = 2 * maxVariables

// OnThisNode returns the variables of NCCL and its plugins that a job with the variables env gets on this machine.
func OnThisNode(env map[string]string, home string) (all ncclenv.Settings) {
	for _, s := range ncclenv.Effective(os.DirFS("/"), env, home) {
		if IsVariable(s.Name) && len(all) < MaxNodeSettings {
			all = append(all, s)
		}
	}
	return all
}

// IsPerNode reports whether each node may have its own value of a variable. The others apply to the whole run and
// come from the coordinator.
func IsPerNode(name string) bool {
	v, ok := ncclenv.Lookup(name)
	return ok && v.Group != ncclenv.GroupRun
}

// NamesSetIn returns the current names of the NCCL variables that an environment sets.
func NamesSetIn(env []string) (names []string) {
	for _, kv := range env {
		if name, _, _ := strings.Cut(kv, "="); isOfNCCL(name) {
			names = append(names, CurrentName(name))
		}
	}
	return names
}

// environWithConfFiles returns this process's environment, with the run-wide variables from this machine's nccl.conf files.
func environWithConfFiles() (env, notes []string) {
	env = os.Environ()
	have := NamesSetIn(env)
	for _, s := range OnThisNode(NCCLEnviron(), os.Getenv("HOME")) {
		if name := CurrentName(s.Name); IsRunWide(name) && !slices.Contains(have, name) {
			have = append(have, name)
			env = append(env, s.Name+"="+s.Value)
			notes = append(notes, "set "+s.Name+"="+s.Value+" by "+s.File)
		}
	}
	return env, notes
}

// IsRunWide reports whether the native engine needs one value of a variable for all nodes before it plans a run.
func IsRunWide(name string) bool {
	return IsSupported(name) && !IsPerNode(name) && name != ncclenv.ConfFileName
}
