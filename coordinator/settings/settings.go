package settings

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// Help describes each supported variable in lines of at most width columns.
func Help(width int) string {
	var b strings.Builder
	for _, s := range ncclenv.All() {
		words := strings.Fields(s.Help)
		if s.OldName != "" {
			words = append(words, "(formerly "+s.OldName+")")
		}
		if s.Default != "" {
			words = append(words, "(default "+s.Default+")")
		}
		line := fmt.Sprintf("  %-28s", s.Name)
		indent := strings.Repeat(" ", len(line))
		for _, word := range words {
			if len(line)+1+len(word) > width {
				b.WriteString(line + "\n")
				line = indent
			}
			line += " " + word
		}
		b.WriteString(line + "\n")
	}
	return b.String()
}

// Environ is Parse for this process's environment, extended by this machine's nccl.conf files. It is for commands that do
// not take the run-wide variables from their nodes.
func Environ() (map[string]string, []string, error) {
	env, from := environWithConfFiles()
	values, notes, err := Parse(env)
	return values, append(from, notes...), err
}

func lookup(env []string, name string) (string, bool) {
	for _, kv := range env {
		if k, v, _ := strings.Cut(kv, "="); k == name {
			return v, true
		}
	}
	return "", false
}

// Parse validates the NCCL_* variables in env ("NAME=VALUE" strings). It returns the effective value of every variable
// that the native engine supports, and a note for each one that is set but does not apply.
//
// NCCL_IB_* values are left to rdma.ParseSettings, so that a node's nccl.conf cannot fail a run that needs no RDMA.
func Parse(env []string) (values map[string]string, notes []string, err error) {
	values = map[string]string{}
	for _, v := range ncclenv.All() {
		values[v.Name] = v.Default
	}
	for _, kv := range env {
		name, value, _ := strings.Cut(kv, "=")
		if !isOfNCCL(name) || isSplitVariable(name) {
			continue
		}
		v, ok := ncclenv.Lookup(name)
		if !ok {
			notes = append(notes, fmt.Sprintf("%s is set but not applicable on the native engine", name))
			continue
		}
		if _, both := lookup(env, v.Name); both && name == v.OldName {
			notes = append(notes, fmt.Sprintf("%s is ignored: %s is set too", name, v.Name))
			continue
		}
		value = strings.TrimSpace(value)
		if err := v.Check(value); err != nil && v.Group != ncclenv.GroupRDMA {
			return nil, nil, fmt.Errorf("%s=%q: %w (%s)", v.Name, value, err, v.Help)
		}
		values[v.Name] = value
	}
	c := ncclenv.From(values)
	if c.TopoFile == "" { // so that results equal those of the releases that did not know it
		delete(values, ncclenv.TopoFileName)
	}
	if c.MinCTAs > c.MaxCTAs {
		return nil, nil, fmt.Errorf("NCCL_MIN_CTAS=%d is more than NCCL_MAX_CTAS=%d", c.MinCTAs, c.MaxCTAs)
	}
	if n := c.SocketThreads * c.SocketsPerThread; n > 64 {
		return nil, nil, fmt.Errorf("NCCL_SOCKET_NTHREADS × NCCL_NSOCKS_PERTHREAD is %d; at most 64 sockets per peer are allowed", n)
	}
	return values, notes, nil
}

// IsSupported reports whether the native engine supports a variable.
func IsSupported(name string) bool {
	_, ok := ncclenv.Lookup(name)
	return ok
}

// CurrentName maps the old name of a variable to its current one.
func CurrentName(name string) string {
	if v, ok := ncclenv.Lookup(name); ok {
		return v.Name
	}
	return name
}

// Names returns the names of all supported variables.
func Names() (names []string) {
	for _, s := range ncclenv.All() {
		names = append(names, s.Name)
	}
	return names
}

// nativeExports returns shell lines for the values that differ from their defaults, in the order of the
// documentation.
func nativeExports(effective map[string]string) (lines []string) {
	for _, s := range ncclenv.All() {
		if v, ok := effective[s.Name]; ok && v != s.Default {
			lines = append(lines, "export "+s.Name+"="+textfmt.ShellQuote(v))
		}
	}
	return lines
}

// Engines returns the values of --engine: native runs busbw's own schedules, nccl each node's NCCL library.
func Engines() []string { return []string{record.NativeEngine, record.NCCLEngine} }

// ForNCCL returns the settings of a run that uses only the nccl engine. busbw's barriers need just those that reach
// a peer. All variables go to NCCL unchanged, and it alone judges those of RDMA.
func ForNCCL() (map[string]string, error) {
	var own []string
	for _, name := range []string{ncclenv.SocketIfnameName, ncclenv.SocketFamilyName} {
		if v, ok := os.LookupEnv(name); ok {
			own = append(own, name+"="+v)
		}
	}
	for _, name := range []string{ncclenv.HCAName, "NCCL_IB_GID_INDEX", "NCCL_IB_ROCE_VERSION_NUM", "NCCL_IB_ADDR_FAMILY",
		"NCCL_IB_ADDR_RANGE", "NCCL_IB_PKEY", "NCCL_IB_PKEY_VALUE", "NCCL_IB_SL", "NCCL_IB_TC", "NCCL_IB_TIMEOUT", "NCCL_IB_RETRY_CNT"} {
		if v, _ := ncclenv.Lookup(name); os.Getenv(name) != "" && v.Check(os.Getenv(name)) == nil {
			own = append(own, name+"="+os.Getenv(name))
		}
	}
	values, _, err := Parse(own)
	return values, err
}

// ForBothEngines returns the native engine's settings for a run on both engines. A value that the native engine rejects
// applies only to NCCL: it gets a note, and the native engine uses its default.
func ForBothEngines(env map[string]string, ops []schedule.Op) (values map[string]string, notes []string, err error) {
	var taken []string
	for _, name := range slices.Sorted(maps.Keys(env)) {
		kv := name + "=" + env[name]
		_, _, err := Parse([]string{kv})
		for _, op := range ops {
			if name == ncclenv.AlgoName && err == nil {
				_, err = AllowedAlgorithms(env[name], op)
			}
		}
		if err != nil {
			notes = append(notes, fmt.Sprintf("%s applies only to the nccl engine: %v", name, err))
			continue
		}
		taken = append(taken, kv)
	}
	values, more, err := Parse(taken)
	return values, append(notes, more...), err
}
