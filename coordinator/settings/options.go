package settings

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Names of the settings of a sweep that are options of a run, not variables.
const (
	RegisterName = "register" // as --register
	GraphsName   = "graphs"   // "off", "on", or the launches of a CUDA graph as in nccl-tests' -G
)

// Values of GraphsName besides numbers.
const (
	GraphsOff = "off"
	GraphsOn  = "on"
)

// registerModes are the values of RegisterName, in the order of nccl-tests' -R.
var registerModes = []string{"none", "local", "symmetric"}

// maxGraphLaunches limits a value of GraphsName.
const maxGraphLaunches = 100_000

// IsOption reports whether a setting of a sweep is an option of the run.
func IsOption(name string) bool { return name == RegisterName || name == GraphsName }

// normalize checks the value of a setting that is not a variable of a library, and returns its one spelling.
func (m *Matrix) normalize(name, value string) (string, error) {
	n, notNumber := strconv.Atoi(value)
	switch name {
	case RegisterName:
		if notNumber == nil && n >= 0 && n < len(registerModes) {
			return registerModes[n], nil
		}
		if !slices.Contains(registerModes, value) {
			return "", fmt.Errorf("%s=%.40q: expected %s", name, value, strings.Join(registerModes, ", "))
		}
	case GraphsName:
		switch {
		case value == GraphsOff, value == "false", notNumber == nil && n == 0:
			return GraphsOff, nil
		case value == GraphsOn, value == "true", notNumber == nil && n == 1:
			return GraphsOn, nil
		case m.Engine != record.NCCLEngine:
			return "", fmt.Errorf("%s=%.40q: expected on or off on the native engine", name, value)
		case notNumber != nil || n < 0 || n > maxGraphLaunches:
			return "", fmt.Errorf("%s=%.40q: expected on, off, or up to %d launches of a graph", name, value, maxGraphLaunches)
		}
		return strconv.Itoa(n), nil
	case LibraryName:
		if !path.IsAbs(value) {
			return "", fmt.Errorf("%s=%.200q: expected the absolute path that libnccl.so.2, or its directory, has on the nodes", name, value)
		}
		return path.Clean(value), nil
	}
	return value, nil
}

// exportLine returns the shell line that applies a setting to a program that uses NCCL. For an option it is a comment.
func exportLine(name, value string) string {
	quoted := textfmt.ShellQuote(value)
	switch {
	case name == RegisterName && value == registerModes[0]:
		return "# do not register the buffers (nccl-tests -R 0)"
	case name == RegisterName:
		return fmt.Sprintf("# register the buffers: %s (nccl-tests -R %d)", value, slices.Index(registerModes, value))
	case name == GraphsName && value == GraphsOff:
		return "# do not use CUDA graphs"
	case name == GraphsName && value == GraphsOn:
		return "# replay the collectives from a CUDA graph (nccl-tests -G 1)"
	case name == GraphsName:
		return "# replay the collectives from a CUDA graph (nccl-tests -G " + quoted + ")"
	case value == "":
		return "unset " + name
	case name == LibraryName && strings.Contains(path.Base(value), ".so"):
		return "export LD_PRELOAD=" + quoted
	case name == LibraryName, name == LibraryPathName:
		return "export LD_LIBRARY_PATH=" + quoted + "${LD_LIBRARY_PATH:+:$LD_LIBRARY_PATH}"
	}
	return "export " + name + "=" + quoted
}
