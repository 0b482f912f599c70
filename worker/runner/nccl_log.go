package runner

import (
	"bytes"
	"cmp"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"

	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/node"
)

// ncclLog is NCCL's debug log (NCCL_DEBUG_FILE). It is a memfd, so nothing is left behind if the process is killed.
// NCCL writes one line per collective, which costs a microsecond or more, so the log is muted during timing.
type ncclLog struct {
	file    *os.File  // nil until it is opened
	toNode  *logCopy  // in a child: to the log of its node
	users   *usersLog // nil unless the user has asked for the log; always nil in a child
	fileErr error     // why NCCL_DEBUG_FILE was not created; as in NCCL, the run continues
	joins   int       // calls of markJoin
	path    string
	joined  int64 // offset at which the ranks joined their communicators
	began   int64 // offset at which the case began
	passed  int64 // offset at which the last command that succeeded ended
	env     map[string]string
	sockets nccllog.SocketDevices // nil until it is read
	muting

	stopCopies []func() // see logCopy.follow
}

// maxLogBytes limits how much of the log is read for one case.
const maxLogBytes = 4 << 20

const partlyRead = "only 4 MiB were read, so transports, variables and choices may be missing; name fewer subsystems in NCCL_DEBUG_SUBSYS"

// open sets the variables that NCCL must see at startup. No nccl.conf file can replace them. print gets the lines that the
// coordinator has asked for.
func (l *ncclLog) open(spec *launch.Spec, print func(lines string)) (err error) {
	if l.file != nil {
		return nil
	}
	l.users, l.fileErr = openUsersLog(spec, print)
	level, subsystems := "INFO", neededSubsystems
	if l.users.wants(levelInfo | levelTrace) { // only then does anybody read more
		subsystems = withNeededSubsystems(cmp.Or(os.Getenv(debugSubsysName), defaultSubsystems))
	}
	if l.users.wants(levelTrace) {
		level = "TRACE"
	}
	os.Setenv(debugLevelName, level)
	os.Setenv(debugLevelsName, mutedLevel) // it adds to NCCL_DEBUG, also in the timed iterations
	os.Setenv(debugSubsysName, subsystems)
	if l.file, l.path, err = newLogFile(); err != nil {
		return err
	}
	os.Setenv(debugFileName, l.path)
	return nil
}

// showUser copies the log of a process with ranks to the user, if the user has asked for it.
func (l *ncclLog) showUser(log *os.File) {
	if l.users != nil {
		l.stopCopies = append(l.stopCopies, l.users.copyOf(log).follow())
	}
}

func (l *ncclLog) close() {
	for _, stop := range l.stopCopies {
		stop()
	}
	l.stopCopies = nil
	l.toNode.update()
	if l.users != nil && l.users.file != nil {
		l.users.file.file.Close()
	}
	if l.file != nil {
		l.file.Close()
		os.Unsetenv(debugFileName)
	}
}

func (l *ncclLog) size() int64 {
	if l.file == nil {
		return 0
	}
	info, err := l.file.Stat()
	if err != nil {
		return 0
	}
	return info.Size()
}

// markJoin records that the ranks are about to join communicators, and markCase that they are about to run a size.
func (l *ncclLog) markJoin() error {
	if l.joins > 0 { // the lines of NCCL's own start count for the first communicators
		l.joined = l.size()
	}
	l.joins++
	return l.unmute()
}

func (l *ncclLog) markCase() error {
	l.toNode.update()
	l.began = l.size()
	return l.unmute()
}

// effectiveSettings returns what NCCL logged about its network, its transports, the variables that it read, and its
// choices for this size.
func (l *ncclLog) effectiveSettings() map[string]string {
	size := l.size()
	if size == 0 {
		return map[string]string{"nccl log": "not written"}
	}
	l.toNode.update()
	part := func(from int64) io.Reader {
		return io.NewSectionReader(l.file, from, max(0, min(size-from, maxLogBytes)))
	}
	effective := nccllog.Effective(part(l.joined))
	for k, v := range effective { // NCCL logs a variable only when it first reads it
		if strings.HasPrefix(k, "NCCL_") {
			if l.env == nil {
				l.env = map[string]string{}
			}
			l.env[k] = v
		}
	}
	maps.Copy(effective, l.env)
	if size-l.joined > maxLogBytes {
		effective["nccl log"] = partlyRead
	}
	if l.fileErr != nil {
		effective["nccl log"] = "not saved: " + l.fileErr.Error()
	}
	for _, own := range settings.Reserved {
		delete(effective, own) // set by busbw
	}
	maps.Copy(effective, nccllog.Tuning(part(l.began)))
	return effective
}

// socketInterfaces returns the interfaces that carry the channels in a result of effectiveSettings. NCCL chooses them
// itself, so they need not be those of busbw's own sockets.
func (l *ncclLog) socketInterfaces(root fs.FS, effective map[string]string) launch.Interfaces {
	transports := effective[record.NCCLTransports]
	if l.sockets == nil && transports != "" {
		l.sockets = nccllog.ReadSocketDevices(io.NewSectionReader(l.file, 0, maxLogBytes))
	}
	names := l.sockets.UsedBy(transports)
	used := launch.Interfaces{Names: strings.Join(names, ",")}
	for _, name := range names {
		rate := node.LineRate(root, name)
		if rate == nil {
			return launch.Interfaces{}
		}
		used.LineGBps += *rate
	}
	return used
}

// recentWarnings returns NCCL's latest warnings that are not already in text, or "". NCCL's own error string holds
// only the last warning.
func (l *ncclLog) recentWarnings(text string) string {
	const tail = 64 << 10 // bytes; the warnings of a failure are at the end
	size := l.size()
	l.toNode.update()
	from := max(size-tail, l.joined, l.began) // NCCL warns of harmless things at every start
	warnings := slices.DeleteFunc(nccllog.LastWarnings(io.NewSectionReader(l.file, from, size-from)),
		func(w string) bool { return strings.Contains(text, w) })
	if len(warnings) == 0 {
		return ""
	}
	return "; NCCL warned: " + strings.Join(warnings, record.WarningSeparator)
}

// markPassed records that NCCL has survived the warnings so far.
func (l *ncclLog) markPassed() { l.passed = l.size() }

// causeOfFailure looks up the warnings of the failed command in the table of causes. It returns nil if none is fatal.
// last is NCCL's last error, which is all there is of a log that goes to /dev/null.
func (l *ncclLog) causeOfFailure(last string) (_ *nccllog.Cause, line string) {
	if l.file == nil {
		return nil, ""
	}
	if !l.muted || !l.redirected {
		return nccllog.CauseOfFailure(io.NewSectionReader(l.file, max(l.passed, l.joined, l.began), maxLogBytes))
	}
	earlier, _ := io.ReadAll(io.NewSectionReader(l.file, 0, maxLogBytes))
	if d, ok := nccllog.Diagnose(last); ok && d.Fatal() && !bytes.Contains(earlier, []byte(last)) {
		return d.Cause, last
	}
	return nil, ""
}

// ncclEffective returns the effective settings from the log, and NCCL's version.
func (r *runner) ncclEffective() map[string]string {
	effective := r.nccl.log.effectiveSettings()
	effective[record.NCCLVersion] = r.nccl.library.String()
	if r.spec.NCCL[settings.LibraryName] != "" {
		effective[record.NCCLLibrary] = r.nccl.library.Name
	} else if path := r.nccl.library.PythonPath; path != "" {
		effective[record.NCCLLibrary] = path
	}
	return effective
}
