package lineprefix

import (
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// remoteEnd follows dsh.c and xrcmd.c of pdsh, and Clush.py of ClusterShell, which counts the hosts of a set: "gpu[1-2] (2)".
var remoteEnd = lazyregexp.New(`^(?:pdsh@\S+|clush): ([\w.,\[\]-]+)(?: \(\d+\))?: ` +
	`(?:(?:\S+ )?(?:exited with exit code (\d{1,3})|killed by signal \d)|command timeout|connect: )`)

// Exit statuses of ssh and of the shell.
const (
	notExecutable = 126
	notFound      = 127
	sshFailed     = 255
)

// A RemoteEnd is what pdsh or clush prints about hosts on which its command has failed.
type RemoteEnd struct {
	Hosts  string // a name, or a set such as gpu[01-03]
	Status int    // the exit status; 0 if the command did not exit by itself
}

// ParseRemoteEnd reports whether a line is a RemoteEnd.
func ParseRemoteEnd(line string) (end RemoteEnd, ok bool) {
	if !strings.HasPrefix(line, "pdsh@") && !strings.HasPrefix(line, "clush: ") { // much faster than the pattern
		return end, false
	}
	m := remoteEnd.FindStringSubmatch(line)
	if m == nil {
		return end, false
	}
	status, _ := strconv.Atoi(m[2]) // it is empty after a signal or a timeout
	return RemoteEnd{Hosts: m[1], Status: status}, true
}

// IsLost reports whether the hosts did not answer, or the command was cut off.
func (e RemoteEnd) IsLost() bool { return e.Status == 0 || e.Status == sshFailed }

// DidNotRun reports whether the hosts are lost, or their shell did not start the command.
func (e RemoteEnd) DidNotRun() bool {
	return e.IsLost() || e.Status == notExecutable || e.Status == notFound
}
