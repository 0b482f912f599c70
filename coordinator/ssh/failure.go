package ssh

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record/nodename"
)

// A Cause is a kind of reason for which a host has no worker.
type Cause int

// The causes, in the order in which a start can meet them.
const (
	NoLogin     Cause = iota // for any reason but the next five
	Throttled                // sshd dropped the connection before the login, as it does beyond MaxStartups
	Refused                  // the node said why, and closed the connection, as after a refusal by PAM
	UnknownKey               // the host's key is not known
	ChangedKey               // the host's key is not the known one
	Denied                   // the user's key was refused
	Stalled                  // the host fell silent, or the connection ended after the login
	NoDirectory              // there is no place for the copy
	CannotRun                // the program does not run there
	NoSudo                   // a read through sudo failed
	NoWorker                 // the program ran, and reported an error
	Unreachable              // the worker runs, but this machine cannot connect to it
)

// Remedy says what the user can do.
func (c Cause) Remedy() string {
	const installed = "install busbw there, and name it with --ssh-program PATH"
	return [...]string{
		NoLogin:     "check the name, and that the node is up and ssh can log in",
		Throttled:   "check that ssh can log in, and MaxStartups on the jump host",
		Refused:     "the node refused the login; if Slurm guards it, run the command within an allocation",
		UnknownKey:  "add the host keys to ~/.ssh/known_hosts, or accept new ones with --ssh-command 'ssh -o StrictHostKeyChecking=accept-new'",
		ChangedKey:  "if the node was reinstalled, remove its old key with ssh-keygen -R HOST",
		Denied:      "ssh must log in without a prompt: use ssh-copy-id or ssh-add, or name the user as in USER@HOST",
		Stalled:     "check that ssh can run a command there, and that the home directory and the GPU driver respond",
		NoDirectory: "make room in one of them, or " + installed,
		CannotRun:   "run a busbw that was built for the nodes, or " + installed,
		NoSudo:      "allow the two commands of busbw's SECURITY.md with NOPASSWD, or omit --sudo",
		NoWorker:    "correct that on the node",
		Unreachable: "run the command on one of the nodes; behind a firewall, add --data-ports 7950-7999 and open that range",
	}[c]
}

// A Failure is a host without a worker.
type Failure struct {
	Host   string
	Cause  Cause
	Reason string // one line, in ssh's words where it gave any
}

// Failures is the error for hosts without a worker.
type Failures []Failure

func (all Failures) Error() string { return strings.Join(all.Lines(), "\n") }

// Lines returns a line for the hosts of each reason. The last line of a cause has its remedy.
func (all Failures) Lines() (lines []string) {
	var kinds []Failure // without hosts
	alike := map[Failure]Failures{}
	for _, f := range all {
		kind := Failure{Cause: f.Cause, Reason: f.Reason[strings.LastIndex(f.Reason, ": ")+1:]} // names and addresses come before
		if alike[kind] == nil {
			kinds = append(kinds, kind)
		}
		alike[kind] = append(alike[kind], f)
	}
	slices.SortStableFunc(kinds, func(a, b Failure) int { return cmp.Compare(a.Cause, b.Cause) })
	for i, kind := range kinds {
		line := fmt.Sprintf("%s: %s", textfmt.Hostlist(alike[kind].Hosts()), alike[kind][0].Reason)
		if i == len(kinds)-1 || kinds[i+1].Cause != kind.Cause {
			line += "; " + kind.Cause.Remedy()
		}
		lines = append(lines, line)
	}
	return lines
}

// Hosts returns the names of the hosts.
func (all Failures) Hosts() (names []string) {
	for _, f := range all {
		names = append(names, f.Host)
	}
	return names
}

// Among returns the failures of these nodes.
func (all Failures) Among(nodes []nodename.Node) Failures {
	isAmong := map[string]bool{}
	for _, n := range nodes {
		isAmong[n.Name] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(f Failure) bool { return !isAmong[f.Host] })
}

// explainLogin classifies the output of an ssh that did not log in. Its exit status is 255 for all errors, so the text must
// decide. A banner may precede the reason, and a jump host's reason is followed by a closed connection.
func explainLogin(stderr string) (Cause, string) {
	for _, sign := range []struct {
		text  string
		cause Cause
	}{
		{"REMOTE HOST IDENTIFICATION HAS CHANGED", ChangedKey},
		{"Host key verification failed", UnknownKey},
		{"Permission denied (", Denied},
		{"Too many authentication failures", Denied},
		{"ssh: ", NoLogin},
		{"open failed: ", NoLogin},
		{"_exchange_identification: ", Throttled},
	} {
		for line := range strings.Lines(stderr) {
			if strings.Contains(line, sign.text) {
				return sign.cause, lastLine(line)
			}
		}
	}
	return explainClose(stderr)
}

// explainClose tells a connection that was dropped without a word from one whose node gave a reason first.
func explainClose(stderr string) (Cause, string) {
	said := ""
	for line := range strings.Lines(stderr) {
		isClose := strings.Contains(line, "Connection closed by ") || strings.Contains(line, "Connection reset by ")
		switch {
		case isClose && said == "":
			return Throttled, lastLine(line)
		case isClose:
			return Refused, said
		case !isClientRemark(line):
			said = cmp.Or(lastLine(line), said)
		}
	}
	return NoLogin, lastLine(stderr)
}

// isClientRemark reports whether ssh itself wrote a line that is no error, as about a new host key or with -v.
func isClientRemark(line string) bool {
	return slices.ContainsFunc([]string{"Warning: ", "debug", "OpenSSH_", "** "}, func(s string) bool { return strings.HasPrefix(line, s) })
}

// maxReason limits the bytes that a message quotes from a host.
const maxReason = 300

// lastLine returns the last line that is not blank, as text that is safe to print.
func lastLine(output string) string {
	output = strings.TrimSpace(output)
	line := output[strings.LastIndexByte(output, '\n')+1:]
	return textfmt.Clean(strings.TrimLeft(strings.TrimRight(line, ".@ "), "@ "), maxReason)
}
