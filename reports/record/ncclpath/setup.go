package ncclpath

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"busbw/collectives/schedule"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware"
	"busbw/reports/record"
)

// Setup holds the settings, versions and plugins that a job or one of its hosts shows, by their printed names.
type Setup map[string]string

// The names that are not those of variables.
const (
	Library       = "NCCL"
	Driver        = "CUDA driver"
	OFIPlugin     = "aws-ofi-nccl"
	NetworkPlugin = "network plugin"
	Provider      = "libfabric provider"
	Tuner         = "tuner plugin"
)

// IsVariable reports whether a variable belongs to NCCL, RCCL or libfabric.
func IsVariable(name string) bool {
	family, _, ok := strings.Cut(strings.TrimPrefix(name, "OFI_"), "_")
	return len(name) <= 64 && ok && (family == "NCCL" || family == "RCCL" || family == "FI")
}

func hasPrefix(name string, prefixes ...string) bool {
	return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
}

var installationName = lazyregexp.New(
	`^(?:[NR]CCL|OFI_NCCL|FI|UCX|SHARP)_(?:TESTS_)?(?:VERSION|HOME|ROOT|PATH|(?:LIB_|INCLUDE_|ROOT_|INSTALL_)?DIR)$`)

// IsOfInstallation reports whether a variable only says what is installed, or where, as NCCL_VERSION in NVIDIA's container images
// and NCCL_HOME of environment modules do. They are for builds and scripts, and no library reads them.
func IsOfInstallation(name string) bool { return installationName.MatchString(name) }

// IsNoSetting reports whether equal tests may differ in a variable: it describes the installation, or tells the processes of a launch
// where to meet or to write.
func IsNoSetting(name, value string) bool {
	isForRendezvous := hasPrefix(name, "NCCL_COMM_ID", "NCCL_HOSTID", "NCCL_RAS_ADDR", "NCCL_TESTS_COMM_")
	namesOutput := name == "NCCL_DEBUG_FILE" || strings.HasSuffix(name, "_DUMP_FILE")
	return isForRendezvous || namesOutput || strings.HasPrefix(value, "/proc/self/fd/") || IsOfInstallation(name)
}

// AffectsSpeed reports whether a value is that of a setting which changes more than the output.
func AffectsSpeed(name, value string) bool {
	return value != "" && !IsNoSetting(name, value) && !hasPrefix(name, "NCCL_DEBUG", "FI_LOG", "NCCL_TESTS_MIN_BW")
}

// Set records a value if it can affect the speed.
func (s Setup) Set(name, value string) {
	if AffectsSpeed(name, value) {
		s[name] = value
	}
}

// SetupOf returns what a result shows.
func SetupOf(r *record.Result) Setup {
	s := Setup{}
	for _, entries := range []map[string]string{r.Config, r.Effective} {
		for name, value := range entries {
			if IsVariable(name) {
				s.Set(name, value)
			}
		}
	}
	s.Set(Library, cmp.Or(r.Effective[record.NCCLVersion], r.Config[record.ImportedNCCLVersion], r.Config["rccl_version"]))
	s.Set("nccl-tests", r.Config["nccl_tests"])
	s.Set(OFIPlugin, r.Config["aws_ofi_nccl_version"])
	s.Set(Driver, r.Effective[record.CUDADriver])
	s.Set(NetworkPlugin, r.Effective[record.NCCLNetwork])
	s.Set(Provider, r.Effective[record.LibfabricProvider])
	s.Set(Tuner, r.Effective[record.NCCLTuner])
	return s
}

// Differences returns the names whose values differ, in order. A version or plugin counts only if both show it.
func (s Setup) Differences(other Setup) (names []string) {
	all := maps.Clone(s)
	maps.Copy(all, other)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		a, b := s[name], other[name]
		isEqual := strings.HasPrefix(a+"+", b+"+") || strings.HasPrefix(b+"+", a+"+") // 2.21.5 is 2.21.5+cuda12.4
		if !isEqual && (IsVariable(name) || a != "" && b != "") {
			names = append(names, name)
		}
	}
	return names
}

// Describe returns "NCCL_ALGO=Ring", "NCCL_ALGO unset" or "NCCL 2.21.5".
func (s Setup) Describe(name string) string {
	const maxValue = 100
	switch value := textfmt.Sanitize(record.RedactValue(name, s[name]), maxValue); {
	case s[name] == "":
		return name + " unset"
	case IsVariable(name):
		return name + "=" + value
	default:
		return name + " " + value
	}
}

// Test is what decides which settings matter to a test. Zero values are unknown.
type Test struct {
	Op, GPU      string
	Nodes, Ranks int
}

// TestOf returns the test of a result.
func TestOf(r *record.Result) Test {
	t := Test{Op: r.Op, GPU: r.GPUModelName(), Nodes: r.Nodes, Ranks: r.TotalRanks()}
	if r.Nodes == 1 && strings.Contains(r.Link, "net/") { // containers on several nodes may have one name
		t.Nodes = 0
	}
	return t
}

// DependsOn reports whether an entry of a Setup can change the speed of the test.
func (t Test) DependsOn(name string) bool {
	gpu := hardware.GPUOf(t.GPU)
	hasLocalPeers := t.Ranks == 0 || t.Ranks != t.Nodes || gpu.Form == hardware.Rack
	switch {
	case t.Ranks == 1:
		return false
	case hasPrefix(name, "NCCL_NET_GDR") && gpu.Has(hardware.NoGPUDirect):
		return false
	case hasPrefix(name, "NCCL_IB_", "NCCL_NET", "NCCL_SOCKET_", "NCCL_NSOCKS", "NCCL_CROSS_NIC", "FI_", "OFI_", NetworkPlugin, OFIPlugin,
		Provider):
		return t.Nodes != 1
	case hasPrefix(name, "NCCL_NVLS"):
		op, err := schedule.ParseOp(t.Op)
		hasNVLSAlgorithm := err != nil || op == schedule.AllReduce || op == schedule.AllGather || op == schedule.ReduceScatter
		mayHaveNVLS := !gpu.IsListed() || (gpu.Family == hardware.Hopper || gpu.Family == hardware.Blackwell) &&
			gpu.Form != hardware.BridgedCard
		return hasLocalPeers && hasNVLSAlgorithm && mayHaveNVLS
	case name == "NCCL_SHM_DISABLE":
		return hasLocalPeers && !gpu.IsModule()
	case name == record.P2PDisableName, name == record.P2PLevelName:
		return hasLocalPeers
	}
	return true
}
