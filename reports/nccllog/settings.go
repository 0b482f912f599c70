package nccllog

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"busbw/reports/lazyregexp"
)

// parseSetting parses the message "NCCL_ALGO set by environment to Ring.", or "Comm config CTAPolicy reset to
// NCCL_CTA_POLICY=1", which NCCL logs if a variable overrides the communicator's configuration.
func parseSetting(message []byte) (name, value string, ok bool) {
	const maxName, maxValue = 63, 200
	before, after, ok := bytes.Cut(message, []byte(" set by environment to "))
	if !ok && bytes.Contains(message, []byte("Comm config ")) && bytes.Contains(message, []byte(" reset to ")) {
		before, after, ok = bytes.Cut(message, []byte("="))
		ok = ok && bytes.Contains(before, []byte(" NCCL_"))
	}
	if !ok {
		return "", "", false
	}
	words := bytes.Fields(before)
	if len(words) == 0 || len(words[len(words)-1]) > maxName {
		return "", "", false
	}
	value = strings.TrimRight(strings.TrimSpace(string(after[:min(len(after), maxValue)])), ".")
	return string(words[len(words)-1]), value, true
}

// Setting is the value of an NCCL variable.
type Setting struct{ Name, Value string }

var settingPattern = lazyregexp.New(`\b(NCCL_[A-Z0-9_]+)["']?\]?(?:\s*=\s*|:\s*|\s+value:\s*| set (?:by environment )?to )` +
	`["']?([\w^=,:./+-]*)`)

// FindSettings returns the NCCL variables that a line sets or reports, in the syntax of NCCL's log, a shell,
// mpirun -x, Python or YAML. It does not check whether the line is a comment.
func FindSettings(line string) (settings []Setting) {
	for _, m := range settingPattern.FindAllStringSubmatch(line, maxKept) {
		settings = append(settings, Setting{m[1], strings.TrimRight(m[2], ".,")})
	}
	return settings
}

// harmfulSettings lists the variables that disable a fast path or a safeguard.
var harmfulSettings = []struct {
	name    string
	harmful func(value string) bool
	effect  string
}{
	{"NCCL_P2P_LEVEL", oneOf("LOC", "0"), noP2P},
	{"NCCL_P2P_DISABLE", nonzero, noP2P},
	{"NCCL_SHM_DISABLE", nonzero, "shared memory is not used, so ranks of a node without peer access use the network"},
	{"NCCL_IB_DISABLE", nonzero, noRDMA},
	{"NCCL_NET", oneOf("Socket"), noRDMA},
	{"NCCL_NET_GDR_LEVEL", oneOf("LOC", "0"), "GPUDirect RDMA is not used, so data is staged in host memory"},
	{"NCCL_NET_GDR_READ", oneOf("0"), "the NIC does not read GPU memory directly when sending"},
	{"NCCL_NVLS_ENABLE", oneOf("0"), "NVLink SHARP is not used"},
	{"NCCL_TOPO_FILE", func(value string) bool { return value != "" },
		"a file replaces the detected topology, and a file made for another machine can hide NVLinks or NICs"},
	{"NCCL_CHECKS_DISABLE", nonzero, "NCCL does not check its arguments"},
}

const (
	noP2P  = "GPUs of a node do not access each other directly, so NVLink is not used"
	noRDMA = "RDMA is not used, so traffic between nodes goes over sockets"
)

func oneOf(values ...string) func(string) bool {
	return func(value string) bool {
		return slices.ContainsFunc(values, func(v string) bool { return strings.EqualFold(v, value) })
	}
}

func nonzero(value string) bool {
	n, err := strconv.Atoi(value)
	return err == nil && n != 0
}

// HarmfulSetting reports whether a setting disables a fast path or a safeguard, and describes its effect.
func HarmfulSetting(name, value string) (effect string, ok bool) {
	for _, s := range harmfulSettings {
		if s.name == name && s.harmful(value) {
			return s.effect, true
		}
	}
	return "", false
}
