package settings

import (
	"maps"
	"os"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Assignments returns what a shell command must begin with to get this process's NCCL and its variables. It omits secrets.
func Assignments() (prefix string) {
	set := NCCLEnviron()
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if isShellName(name) && !record.HoldsSecret(name, set[name]) {
			prefix += assignment(name, set[name])
		}
	}
	return prefix + PreloadAssignment()
}

// PreloadAssignment is the part of Assignments that chooses the library.
func PreloadAssignment() string {
	if library, _ := PreloadedNCCL(); library != "" {
		return assignment(PreloadName, library)
	}
	return ""
}

// WithoutAssignment removes one variable of Assignments from a command.
func WithoutAssignment(command, name string) string {
	return strings.Replace(" "+command, " "+assignment(name, os.Getenv(name)), " ", 1)[1:]
}

func assignment(name, value string) string { return name + "=" + textfmt.ShellQuote(value) + " " }

// isShellName reports whether a shell can assign a variable. An environment may hold any name.
func isShellName(name string) bool {
	return !strings.ContainsFunc(name, func(c rune) bool {
		isLetter, isDigit := c >= 'A' && c <= 'Z' || c >= 'a' && c <= 'z', c >= '0' && c <= '9'
		return !isLetter && !isDigit && c != '_'
	})
}
