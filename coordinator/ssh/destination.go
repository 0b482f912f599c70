package ssh

import (
	"slices"
	"strings"
)

// keepsDestination reports whether a command is known to lead where the default one does: it is ssh with options that only concern
// keys, messages and timeouts. A bare "ssh" changes nothing else, so it asks for the login.
func keepsDestination(command []string) bool {
	if command == nil {
		return true
	}
	if len(command) < 2 || !slices.Contains([]string{"ssh", "/usr/bin/ssh", "/bin/ssh"}, command[0]) {
		return false
	}
	for rest := command[1:]; len(rest) > 0; rest = rest[1:] {
		word := rest[0]
		if slices.Contains([]string{"-q", "-v", "-x", "-C"}, word) {
			continue
		}
		if (word == "-o" || word == "-i") && len(rest) > 1 {
			word, rest = word+rest[1], rest[1:]
		}
		if !isNeutralOption(word) {
			return false
		}
	}
	return true
}

// isNeutralOption judges an option that is joined with its argument, such as "-oLogLevel=error" (ssh_config(5)).
func isNeutralOption(option string) bool {
	setting, isSetting := strings.CutPrefix(option, "-o")
	if !isSetting {
		return strings.HasPrefix(option, "-i")
	}
	keyword, _, _ := strings.Cut(strings.ReplaceAll(setting, " ", "="), "=")
	return slices.Contains([]string{
		"stricthostkeychecking", "userknownhostsfile", "globalknownhostsfile", "checkhostip", "updatehostkeys", "identityfile",
		"identitiesonly", "passwordauthentication", "batchmode", "loglevel", "connecttimeout", "connectionattempts",
		"serveraliveinterval", "serveralivecountmax",
	}, strings.ToLower(keyword))
}
