package node

import (
	"os"
	"slices"
	"strings"
)

// inheritedVariables are the variables that a subprocess inherits from the worker, mainly to find libraries and
// devices. All others are dropped, so that no secret reaches it.
var inheritedVariables = []string{
	"PATH", "HOME", "USER", "LANG", "TZ", "TMPDIR", "LD_LIBRARY_PATH", "VIRTUAL_ENV", "CONDA_PREFIX", "PYTHONUSERBASE",
	"NVIDIA_VISIBLE_DEVICES", "GODEBUG", "GOTRACEBACK", "GOCOVERDIR",
}

// driverPrefixes begin the variables of the drivers' libraries. Some load code, so a job must not set them (settings.IsPassed).
var driverPrefixes = []string{"CUDA_", "IBV_", "MLX5_", "RDMAV_", "ROCR_VISIBLE_DEVICES", "HIP_VISIBLE_DEVICES"}

// slingshotPrefix begins the variables that hold one node's credentials for that fabric.
const slingshotPrefix = "SLINGSHOT_"

func isDriverVariable(name string) bool {
	return slices.ContainsFunc(driverPrefixes, func(p string) bool { return strings.HasPrefix(name, p) })
}

func isInherited(name string) bool {
	return slices.Contains(inheritedVariables, name) || isDriverVariable(name) || strings.HasPrefix(name, slingshotPrefix)
}

// DriverVariables returns this process's variables of the drivers, without Slingshot's. An empty value has a meaning too.
func DriverVariables() map[string]string {
	set := map[string]string{}
	for _, entry := range Environment(nil) {
		if name, value, _ := strings.Cut(entry, "="); isDriverVariable(name) {
			set[name] = value
		}
	}
	return set
}

// Environment returns the environment of a subprocess of the worker: the inherited variables, and then more, whose
// values take precedence.
func Environment(more map[string]string) []string {
	var env []string
	for _, kv := range os.Environ() {
		name, _, _ := strings.Cut(kv, "=")
		if more[name] == "" && isInherited(name) {
			env = append(env, kv)
		}
	}
	for name, v := range more {
		env = append(env, name+"="+v)
	}
	slices.Sort(env)
	return env
}
