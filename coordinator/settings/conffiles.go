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

// SystemConfFile is the file that every version of NCCL reads, whatever its environment says.
const SystemConfFile = "/etc/nccl.conf"

// HomeConfName is the name of NCCL's file in the home directory.
const HomeConfName = ".nccl.conf"

// ConfFilePaths returns a job's files: $NCCL_CONF_FILE or else ~/.nccl.conf, then SystemConfFile. The first value of a
// variable wins (NCCL 2.30, src/misc/param.cc).
func ConfFilePaths(named, home string) (files []string) {
	switch {
	case named != "":
		files = append(files, named)
	case home != "":
		files = append(files, filepath.Join(home, HomeConfName))
	}
	return append(files, SystemConfFile)
}

// maxConfBytes limits how much of one file is read.
const maxConfBytes = 1 << 20

// MaxNodeSettings limits the FileSettings of one node: those of its worker, and those of its files.
const MaxNodeSettings = 2 * maxVariables

// ReadConfFiles returns the first value that the files give to each variable of NCCL and its plugins.
func ReadConfFiles(files []string) (out []FileSetting) {
	for _, s := range ConfAssignments(files) {
		if s.Name != ncclenv.ConfFileName && IsVariable(s.Name) && len(out) < maxVariables {
			out = append(out, s)
		}
	}
	return out
}

// ConfAssignments returns the first assignment to each name in the files. NCCL puts them all into its environment,
// whatever they are for, so a value may be a secret.
func ConfAssignments(files []string) (all []FileSetting) {
	seen := map[string]bool{}
	for _, file := range files {
		f, err := os.Open(file)
		if err != nil {
			continue // as NCCL does
		}
		b, _ := io.ReadAll(io.LimitReader(f, maxConfBytes))
		f.Close()
		for line := range strings.Lines(string(b)) {
			if name, value, ok := parseConfLine(line); ok && !seen[name] {
				seen[name] = true
				all = append(all, FileSetting{Name: name, Value: value, File: file})
			}
		}
	}
	return all
}

// maxConfValue is the number of bytes at which NCCL cuts a value.
const maxConfValue = 1023

// parseConfLine splits a line as NCCL 2.30 does (setEnvFile in src/misc/param.cc). Blanks, quotes and "export" stay part
// of the name or the value. Nothing reads a variable with such a name, so ok is false for it, as for a comment.
// It drops the CR of a CRLF line, which older versions of NCCL keep.
func parseConfLine(line string) (name, value string, ok bool) {
	line = strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")
	name, value, ok = strings.Cut(line, "=")
	return name, value[:min(len(value), maxConfValue)], ok && name != "" && isShellName(name)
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
		if name := CurrentName(s.Name); IsRunWide(name) && !slices.Contains(have, name) {
			have = append(have, name)
			all, notes = append(all, s.Name+"="+s.Value), append(notes, "set "+s.String())
		}
	}
	return all, notes
}

// IsRunWide reports whether the native engine needs one value of a variable for all nodes before it plans a run.
func IsRunWide(name string) bool {
	return IsSupported(name) && !IsPerNode(name) && name != ncclenv.ConfFileName
}
