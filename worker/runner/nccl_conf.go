package runner

import (
	"os"
	"os/user"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/settings"
	"busbw/reports/record"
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
			return settings.ConfFilePaths("", u.HomeDir)
		}
	}
	return []string{settings.SystemConfFile}
}

// takeOverConfFiles keeps NCCL from reading back what the job has unset. variables are those of the spec, which already
// hold the NCCL variables of jobFiles. The notes name what NCCL gets beyond them.
func takeOverConfFiles(variables map[string]string, jobFiles, unavoidable []string) (notes []string) {
	os.Setenv(ncclenv.ConfFileName, os.DevNull)
	for _, s := range settings.ConfAssignments(unavoidable) {
		if value, isInSpec := variables[s.Name]; isInSpec && value == "" && !isSet(s.Name) {
			os.Setenv(s.Name, "") // only a variable that exists keeps the file's value out
			notes = append(notes, s.Name+" is empty instead of unset, because NCCL would take it from "+s.File)
		}
	}
	for _, s := range settings.ConfAssignments(slices.Concat(jobFiles, unavoidable)) {
		if _, isInSpec := variables[s.Name]; isInSpec || isSet(s.Name) || os.Setenv(s.Name, s.Value) != nil {
			continue
		}
		shown := s.Name // the value of another program's variable may be a secret
		if settings.IsVariable(s.Name) {
			shown = record.RedactSetting(s.Name + "=" + s.Value)
		}
		notes = append(notes, s.File+" also sets "+shown)
	}
	return notes[:min(len(notes), maxConfNotes)]
}

func isSet(variable string) bool {
	_, ok := os.LookupEnv(variable)
	return ok
}
