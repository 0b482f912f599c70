// Package cmdline repeats the user's command line without its secrets, for reports, manifests, messages and next steps.
package cmdline

import (
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// The flags whose values can hold a secret.
const (
	SSHCommandFlag = "ssh-command"
	envFlag        = "env"
)

// Value returns the value of a flag as busbw may print or store it.
func Value(flag, value string) string {
	switch {
	case flag == SSHCommandFlag && !isPlainSSH(value):
		return record.Redacted // as a whole, because each wrapper has its own way to take a password
	case flag == envFlag:
		return record.RedactSetting(value)
	}
	return value
}

// Flag returns a flag and its Value, quoted for a shell.
func Flag(flag, value string) string {
	return "--" + flag + " " + textfmt.ShellQuote(Value(flag, value))
}

// Args returns the arguments of a command with Value applied.
func Args(args []string) []string {
	shown := make([]string, len(args))
	for i, arg := range args {
		shown[i] = arg
		if flag, value, ok := strings.Cut(arg, "="); ok && strings.HasPrefix(flag, "--") {
			shown[i] = flag + "=" + Value(flag[2:], value)
		}
		if i > 0 && strings.HasPrefix(args[i-1], "--") {
			shown[i] = Value(args[i-1][2:], shown[i])
		}
	}
	return shown
}

// Line returns Args, quoted for a shell.
func Line(args []string) string {
	return strings.Join(sliceutil.Map(Args(args), textfmt.ShellQuote), " ")
}
