package node

import (
	"os"
	"slices"
	"strings"
)

// inheritedVariables are the variables that a subprocess inherits from the worker, mainly to find libraries and
// devices. All others are dropped, so that no secret reaches it.
var inheritedVariables = []string{
	"PATH", "HOME", "USER", "LANG", "TZ", "TMPDIR", "LD_LIBRARY_PATH", "CUDA_VISIBLE_DEVICES", "CUDA_DEVICE_ORDER", "CUDA_CACHE_PATH",
	"NVIDIA_VISIBLE_DEVICES", "ROCR_VISIBLE_DEVICES", "HIP_VISIBLE_DEVICES", "GODEBUG", "GOTRACEBACK", "GOCOVERDIR",
}

// mpsPrefix begins the variables that select a GPU which processes share. They are inherited too.
const mpsPrefix = "CUDA_MPS_"

// Environment returns the environment of a subprocess of the worker: the inherited variables, and then more, whose
// values take precedence.
func Environment(more map[string]string) []string {
	var env []string
	for _, kv := range os.Environ() {
		name, _, _ := strings.Cut(kv, "=")
		if more[name] == "" && (slices.Contains(inheritedVariables, name) || strings.HasPrefix(name, mpsPrefix)) {
			env = append(env, kv)
		}
	}
	for name, v := range more {
		env = append(env, name+"="+v)
	}
	slices.Sort(env)
	return env
}
