package settings

import (
	"os"
	"slices"
	"strings"

	"busbw/reports/record/ncclpath"
)

// Names of settings of the nccl engine that are not variables of NCCL or its plugins.
const (
	LibraryName     = "library"         // the NCCL library to load: a file, or the directory of libnccl.so.2
	LibraryPathName = "LD_LIBRARY_PATH" // directories to search before those of the worker
)

// connectionsName is CUDA's number of work queues to a GPU. A sweep may vary it, but takes it from no environment.
const connectionsName = "CUDA_DEVICE_MAX_CONNECTIONS"

// pluginPrefixes begin the variables of NCCL's network plugins and their libraries: libfabric, aws-ofi-nccl, UCX and
// SHARP.
var pluginPrefixes = []string{"FI_", "OFI_NCCL_", "UCX_", "SHARP_"}

// IsPluginVariable reports whether name is a variable of a network plugin.
func IsPluginVariable(name string) bool {
	return slices.ContainsFunc(pluginPrefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

// IsVariable reports whether name is a variable of NCCL or of its network plugins.
func IsVariable(name string) bool {
	return (strings.HasPrefix(name, "NCCL_") || IsPluginVariable(name)) && !strings.ContainsAny(name, "=\x00") &&
		!ncclpath.IsOfInstallation(name)
}

// isOfNCCL is IsVariable without the plugins.
func isOfNCCL(name string) bool { return strings.HasPrefix(name, "NCCL_") && IsVariable(name) }

// isSplitVariable reports whether name is one of nccl-tests' variables that form groups. The coordinator applies them.
func isSplitVariable(name string) bool {
	return name == "NCCL_TESTS_SPLIT" || name == "NCCL_TESTS_SPLIT_MASK"
}

// IsPassed reports whether a job's setting reaches its runner. Workers ignore all others.
func IsPassed(name string) bool {
	return IsVariable(name) || name == LibraryName || name == LibraryPathName || name == connectionsName
}

// Limits on the variables that are taken from an environment.
const (
	maxNCCLValue = 4096 // bytes of a value
	maxVariables = 256
)

// NCCLEnviron returns this process's variables of NCCL and its plugins. It adds no defaults.
func NCCLEnviron() map[string]string {
	set := map[string]string{}
	for _, kv := range os.Environ() {
		if name, v, _ := strings.Cut(kv, "="); IsVariable(name) && len(set) < maxVariables && len(v) < maxNCCLValue {
			set[name] = v
		}
	}
	return set
}

// LibraryFile returns the file that a value of LibraryName stands for on this machine.
func LibraryFile(value string) string {
	for _, dir := range []string{value, value + "/lib"} {
		if _, err := os.Stat(dir + "/libnccl.so.2"); err == nil && value != "" {
			return dir + "/libnccl.so.2"
		}
	}
	return value
}
