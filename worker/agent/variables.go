package agent

import (
	"maps"
	"os"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/worker/node"
)

// runnerEnvironment returns the environment of a spec's runner. An empty value leaves a variable unset.
func runnerEnvironment(p launch.Spec) []string {
	set := maps.Clone(p.Variables())
	maps.DeleteFunc(set, func(name, value string) bool {
		return !settings.IsPassed(name) || name == settings.LibraryName || value == "" || strings.Contains(value, "\x00")
	})
	if first, own := set[settings.LibraryPathName], os.Getenv(settings.LibraryPathName); first != "" && own != "" {
		set[settings.LibraryPathName] = first + ":" + own
	}
	return node.Environment(set)
}

// applyPreloadedNCCL gives a job that names no library the NCCL in the worker's own LD_PRELOAD.
func applyPreloadedNCCL(p *launch.Spec) {
	if library, _ := settings.PreloadedNCCL(); library != "" && p.NCCL != nil && p.NCCL[settings.LibraryName] == "" {
		p.NCCL[settings.LibraryName] = library
	}
}

// maxLoggedVariables limits the bytes of a job's variables in the log.
const maxLoggedVariables = 64 << 10

// describeVariables returns the variables that a job sets, for the log. The native engine's defaults are left out.
func describeVariables(p launch.Spec) string {
	var all []string
	for name, value := range p.Settings {
		v, _ := ncclenv.Lookup(name)
		if settings.IsPassed(name) && value != v.Default {
			all = append(all, record.RedactSetting(name+"="+textfmt.ShellQuote(value)))
		}
	}
	for name, value := range p.NCCL {
		if settings.IsPassed(name) {
			all = append(all, record.RedactSetting(name+"="+textfmt.ShellQuote(value)))
		}
	}
	slices.Sort(all)
	return textfmt.Sanitize(strings.Join(slices.Compact(all), " "), maxLoggedVariables)
}

// defaults returns the variables that this node sets for a job that sets none.
func defaults() []settings.FileSetting {
	p := launch.Spec{Settings: map[string]string{}, NCCL: map[string]string{}}
	_ = p.ApplyDefaults(settings.NCCLEnviron(), os.Getenv("HOME")) // a job gets the error of an invalid file
	return p.Files
}
