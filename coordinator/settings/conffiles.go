package settings

import (
	"io"
	"os"
	"path/filepath"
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

func (f FileSetting) String() string { return f.Name + "=" + f.Value + " by " + f.File }

// ConfFilePaths returns the files that NCCL reads: $NCCL_CONF_FILE or else ~/.nccl.conf, then /etc/nccl.conf. The
// first value of a variable wins (NCCL 2.30, src/misc/param.cc).
func ConfFilePaths(named, home string) (files []string) {
	switch {
	case named != "":
		files = append(files, named)
	case home != "":
		files = append(files, filepath.Join(home, ".nccl.conf"))
	}
	return append(files, "/etc/nccl.conf")
}

// Limits on the size of one file, and on the settings taken from all files.
const (
	maxConfBytes    = 1 << 20
	maxFileSettings = 64
)

// MaxNodeSettings limits the FileSettings of one node.
const MaxNodeSettings = maxVariables + maxFileSettings

// ReadConfFiles returns the first value of each supported variable in the files. Everything else is skipped,
// because it may be a secret.
func ReadConfFiles(files []string) (out []FileSetting) {
	for _, s := range confLines(files) {
		isRepeated := slices.ContainsFunc(out, func(first FileSetting) bool { return first.Name == s.Name })
		if s.Name != ncclenv.ConfFileName && IsSupported(s.Name) && !isRepeated && len(out) < maxFileSettings {
			out = append(out, s)
		}
	}
	return out
}

// ConfValue returns the value that the files give to any variable of NCCL, or "".
func ConfValue(files []string, name string) string {
	for _, s := range confLines(files) {
		if s.Name == name {
			return s.Value
		}
	}
	return ""
}

// confLines returns all assignments in the files, in their order.
func confLines(files []string) (all []FileSetting) {
	for _, file := range files {
		f, err := os.Open(file)
		if err != nil {
			continue // as NCCL does
		}
		b, _ := io.ReadAll(io.LimitReader(f, maxConfBytes))
		f.Close()
		for line := range strings.Lines(string(b)) {
			if name, value, ok := strings.Cut(line, "="); ok && !strings.HasPrefix(line, "#") {
				all = append(all, FileSetting{Name: CurrentName(name), Value: strings.TrimSpace(value), File: file})
			}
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
		if name, _, _ := strings.Cut(kv, "="); strings.HasPrefix(name, "NCCL_") {
			names = append(names, CurrentName(name))
		}
	}
	return names
}

// addConfFiles extends an environment with the run-wide variables from this machine's nccl.conf files.
func addConfFiles(env []string) (all, notes []string) {
	named, _ := lookup(env, ncclenv.ConfFileName)
	home, _ := lookup(env, "HOME")
	have := NamesSetIn(env)
	all = slices.Clone(env)
	for _, s := range ReadConfFiles(ConfFilePaths(named, home)) {
		if !IsPerNode(s.Name) && !slices.Contains(have, s.Name) {
			all, notes = append(all, s.Name+"="+s.Value), append(notes, "set "+s.String())
		}
	}
	return all, notes
}

// IsRunWide reports whether the native engine needs one value of a variable for all nodes before it plans a run.
func IsRunWide(name string) bool {
	return IsSupported(name) && !IsPerNode(name) && name != ncclenv.ConfFileName
}
