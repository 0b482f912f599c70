package ncclenv

import (
	"io"
	"io/fs"
	"maps"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A Setting is the value of a variable on a node. An empty value stands for an unset variable.
type Setting struct {
	Name, Value string
	File        string // "" for the environment
}

// Settings has at most one entry for each variable.
type Settings []Setting

// Get returns the setting of a variable. It is the zero value if nothing sets the variable.
func (all Settings) Get(name string) Setting {
	if i := slices.IndexFunc(all, func(s Setting) bool { return s.Name == name }); i >= 0 {
		return all[i]
	}
	return Setting{}
}

// Effective returns what NCCL has in a process with the variables env and this home directory, on the machine whose files
// are root: env, and then what its files add. An empty value in env hides that of a file.
func Effective(root fs.FS, env map[string]string, home string) (all Settings) {
	for _, name := range slices.Sorted(maps.Keys(env)) {
		all = append(all, Setting{Name: name, Value: env[name]})
	}
	for _, s := range ReadConfFiles(root, ConfFiles(env[ConfFileName], home)) {
		if _, isSet := env[s.Name]; !isSet && s.Name != ConfFileName { // the files have been chosen by now
			all = append(all, s)
		}
	}
	return all
}

// SystemConfFile is the file that every version of NCCL reads, whatever its environment says.
const SystemConfFile = "/etc/nccl.conf"

// ConfFiles returns a process's files: named, its NCCL_CONF_FILE, or else ~/.nccl.conf, and then SystemConfFile
// (NCCL 2.30, src/misc/param.cc).
func ConfFiles(named, home string) (files []string) {
	switch {
	case named != "":
		files = append(files, named)
	case home != "":
		files = append(files, path.Join(home, ".nccl.conf"))
	}
	return append(files, SystemConfFile)
}

// PathIn returns the name in a machine's root file system of a file that a variable names. As in NCCL, a relative
// path starts at the working directory.
func PathIn(file string) string {
	whole, _ := filepath.Abs(file) // without a working directory, no file has this name
	return strings.TrimPrefix(filepath.ToSlash(whole), "/")
}

// maxConfBytes limits how much of one file is read.
const maxConfBytes = 1 << 20

// ReadConfFiles returns the first assignment to each name in the files. NCCL puts them all into its environment,
// whatever they are for, so a value may be a secret.
func ReadConfFiles(root fs.FS, files []string) (all Settings) {
	seen := map[string]bool{}
	for _, file := range files {
		f, err := root.Open(PathIn(file))
		if err != nil {
			continue // as NCCL does
		}
		text, _ := io.ReadAll(io.LimitReader(f, maxConfBytes))
		f.Close()
		for _, s := range ParseConf(string(text)) {
			if !seen[s.Name] {
				seen[s.Name], s.File = true, file
				all = append(all, s)
			}
		}
	}
	return all
}

// maxConfValue is the number of bytes at which NCCL cuts a value.
const maxConfValue = 1023

// ParseConf returns the assignments in a file, as NCCL 2.30 parses them (setEnvFile in src/misc/param.cc). Blanks, quotes
// and "export" stay part of the name or the value. Nothing reads a variable with such a name, so it is left out, like a
// comment. The CR of a CRLF line is dropped, although older versions of NCCL keep it.
func ParseConf(text string) (all []Setting) {
	for line := range strings.Lines(text) {
		line = strings.TrimSuffix(strings.TrimSuffix(line, "\n"), "\r")
		name, value, ok := strings.Cut(line, "=")
		if ok && name != "" && !strings.ContainsFunc(name, isNoNameCharacter) {
			all = append(all, Setting{Name: name, Value: value[:min(len(value), maxConfValue)]})
		}
	}
	return all
}

func isNoNameCharacter(c rune) bool {
	return c != '_' && (c < '0' || c > '9') && (c < 'A' || c > 'Z') && (c < 'a' || c > 'z')
}
