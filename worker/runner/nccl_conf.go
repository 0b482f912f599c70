package runner

import (
	"os"
	"os/user"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/settings"
	"busbw/reports/record"
	"busbw/worker/nccl"
)

// NCCL reads its files at its first call that needs a variable, and never replaces a variable of its environment
// (src/misc/param.cc). Which files it reads depends on its version:
//
//   - before 2.23, ~/.nccl.conf in the home directory of the user database;
//   - up to 2.29, NCCL_CONF_FILE, or else that file;
//   - since 2.30, NCCL_CONF_FILE, or else ~/.nccl.conf in $HOME.
//
// All then read /etc/nccl.conf.

// confFileVersion is the first NCCL version that knows NCCL_CONF_FILE.
const confFileVersion = 22300

// maxConfNotes limits the notes of takeOverConfFiles.
const maxConfNotes = 16

// unavoidableConfFiles returns the files that a version of NCCL reads although NCCL_CONF_FILE is /dev/null.
func unavoidableConfFiles(version int) []string {
	if version < confFileVersion {
		if u, err := user.Current(); err == nil {
			return ncclenv.ConfFiles("", u.HomeDir)
		}
	}
	return []string{ncclenv.SystemConfFile}
}

// takeOverConfFiles keeps NCCL from reading back what the job has unset. variables are those of the spec, which already
// hold the NCCL variables of jobFiles. The notes name what NCCL gets beyond them. Only a variable that exists keeps a file's
// value out, so those in masked are empty until unsetMasked.
func takeOverConfFiles(variables map[string]string, jobFiles, unavoidable []string) (notes, masked []string) {
	root := os.DirFS("/")
	os.Setenv(ncclenv.ConfFileName, os.DevNull)
	for _, s := range ncclenv.ReadConfFiles(root, unavoidable) {
		if value, isInSpec := variables[s.Name]; isInSpec && value == "" && !isSet(s.Name) {
			os.Setenv(s.Name, "")
			masked = append(masked, s.Name)
		}
	}
	for _, s := range ncclenv.ReadConfFiles(root, slices.Concat(jobFiles, unavoidable)) {
		if _, isInSpec := variables[s.Name]; isInSpec || isSet(s.Name) || os.Setenv(s.Name, s.Value) != nil {
			continue
		}
		shown := s.Name // the value of another program's variable may be a secret
		if settings.IsVariable(s.Name) {
			shown = record.RedactSetting(s.Name + "=" + s.Value)
		}
		notes = append(notes, s.File+" also sets "+shown)
	}
	return notes[:min(len(notes), maxConfNotes)], masked
}

// unsetMasked makes NCCL read its files, which it does once, and then unsets the masked variables. NCCL and its plugins
// take an empty value for a name, as of a network. It must precede the first ID or communicator.
//
// Making an ID reads the files in every version, and logs no warning. The ID is never used.
func (e *ncclEngine) unsetMasked() error {
	if len(e.masked) == 0 {
		return nil
	}
	if _, err := nccl.NewID(); err != nil {
		return err
	}
	for _, name := range e.masked {
		if os.Getenv(name) == "" { // giveInterface may have set one since
			os.Unsetenv(name)
		}
	}
	e.masked = nil
	return nil
}

func isSet(variable string) bool {
	_, ok := os.LookupEnv(variable)
	return ok
}
