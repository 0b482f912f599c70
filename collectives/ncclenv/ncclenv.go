// Package ncclenv is the table of the NCCL environment variables that the native engine supports, and their parser.
// Meanings and defaults are NCCL's (NCCL 2.30 user guide, env.rst). [Effective] gives a node's settings, from an
// environment and NCCL's files.
//
// Values are stored in results and sent to workers as a map from name to text. Code that acts on a value reads it
// from a Config. To add a variable, add a field to Config and a row to All.
package ncclenv

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
)

// Config holds the parsed value of every variable in All.
type Config struct {
	Algo             string // NCCL_ALGO
	BuffSize         int    // NCCL_BUFFSIZE in bytes; 0 if unset (see BuffSizeFor)
	MinCTAs          int    // NCCL_MIN_CTAS
	MaxCTAs          int    // NCCL_MAX_CTAS
	SocketIfname     string // NCCL_SOCKET_IFNAME
	CrossNIC         string // NCCL_CROSS_NIC: "", "0", "1" or "2"
	SocketFamily     string // NCCL_SOCKET_FAMILY
	SocketThreads    int    // NCCL_SOCKET_NTHREADS
	SocketsPerThread int    // NCCL_NSOCKS_PERTHREAD
	SHMDisable       bool   // NCCL_SHM_DISABLE
	P2PDisable       bool   // NCCL_P2P_DISABLE
	P2PLevel         string // NCCL_P2P_LEVEL
	GDRLevel         string // NCCL_NET_GDR_LEVEL
	NoGDRC2C         bool   // NCCL_NET_GDR_C2C=0
	GDRRead          string // NCCL_NET_GDR_READ: "", "0" or "1"
	ConfFile         string // NCCL_CONF_FILE
	TopoFile         string // NCCL_TOPO_FILE
	IB               IB
}

// IB holds the NCCL_IB_* variables, which configure RC queue pairs.
type IB struct {
	Disable         bool         // NCCL_IB_DISABLE
	HCA             HCAList      // NCCL_IB_HCA
	GIDIndex        int          // NCCL_IB_GID_INDEX; -1 selects one automatically
	RoCEVersion     int          // NCCL_IB_ROCE_VERSION_NUM
	Family          int          // NCCL_IB_ADDR_FAMILY: 4 or 6
	Range           netip.Prefix // NCCL_IB_ADDR_RANGE
	Timeout         int          // NCCL_IB_TIMEOUT: 4.096 µs × 2^Timeout per attempt; 0 is infinite
	Retries         int          // NCCL_IB_RETRY_CNT
	SL              int          // NCCL_IB_SL
	TrafficClass    int          // NCCL_IB_TC
	PKey            int          // NCCL_IB_PKEY: an index into the port's table, not a key
	PKeyValue       int          // NCCL_IB_PKEY_VALUE: a key, which overrides PKey; not above 0 if unset
	QPs             int          // NCCL_IB_QPS_PER_CONNECTION
	Split           bool         // NCCL_IB_SPLIT_DATA_ON_QPS: stripe each message over all QPs
	ARThreshold     int          // NCCL_IB_AR_THRESHOLD in bytes: longer writes carry no immediate data
	AdaptiveRouting int          // NCCL_IB_ADAPTIVE_ROUTING; -1 means on for InfiniBand, off for RoCE
	DataDirect      int          // NCCL_IB_DATA_DIRECT
	NoECE           bool         // NCCL_IB_ECE_ENABLE=0: no enhanced connection establishment
	RelaxedOrdering int          // NCCL_IB_PCI_RELAXED_ORDERING: 0 off, 1 on, 2 if supported
}

// Names of the variables that other packages look up in an environment or in stored results.
const (
	AlgoName         = "NCCL_ALGO"
	BuffSizeName     = "NCCL_BUFFSIZE"
	MinCTAsName      = "NCCL_MIN_CTAS"
	MaxCTAsName      = "NCCL_MAX_CTAS"
	SocketIfnameName = "NCCL_SOCKET_IFNAME"
	SocketFamilyName = "NCCL_SOCKET_FAMILY"
	ConfFileName     = "NCCL_CONF_FILE"
	TopoFileName     = "NCCL_TOPO_FILE"
	IBDisableName    = "NCCL_IB_DISABLE"
	HCAName          = "NCCL_IB_HCA"
)

const (
	// HostBuffSize is NCCL's default buffer size in bytes.
	HostBuffSize = 4 << 20
	// gpuBuffSize gives chunks of 4 MiB. One takes 84 µs at 400 Gb/s, several times as long as its driver calls.
	gpuBuffSize = 32 << 20
	// MaxQPs is NCCL's limit on NCCL_IB_QPS_PER_CONNECTION.
	MaxQPs = 128
)

// A Group is the part of the engine that a variable configures.
type Group int

// The variables of GroupRun must be equal on all nodes. Each node may have its own values of the others.
const (
	GroupRun     Group = iota // the whole run: schedules, buffers and sockets
	GroupAddress              // the choice of a node's network interface
	GroupGPU                  // distances, peer access and GPUDirect RDMA
	GroupRDMA                 // queue pairs: the fields of IB
)

// A Variable is a row of the table.
type Variable struct {
	Name    string
	OldName string // the name in older NCCL versions, if it differs
	Default string
	Group   Group
	Help    string
	parse   parser
	// ignored returns why the variable has no effect on a port, or "". It is nil if the variable always has one.
	ignored func(ib IB, infiniBand bool) string
}

// All returns the table, in the order of the documentation.
func All() []Variable { return new(Config).table() }

// table returns the rows, with parsers that store into c.
func (c *Config) table() []Variable {
	ib := &c.IB
	return []Variable{
		{Name: AlgoName, parse: text(&c.Algo),
			Help: "algorithms that auto may choose from: Ring,Tree, ^Tree, or allreduce:Ring;broadcast:Tree"},
		{Name: BuffSizeName, parse: optional(decimal(&c.BuffSize, 64<<10, 1<<30)),
			Help: "buffer size in bytes; rings and trees send chunks of up to 1/8 of it (default 4 MiB, 32 MiB in GPU memory)"},
		{Name: MinCTAsName, OldName: "NCCL_MIN_NCHANNELS", Default: "1", parse: decimal(&c.MinCTAs, 1, 64),
			Help: "minimum number of channels"},
		{Name: MaxCTAsName, OldName: "NCCL_MAX_NCHANNELS", Default: "64", parse: decimal(&c.MaxCTAs, 1, 64),
			Help: "maximum number of channels; rings and trees have one for each NIC of a node"},
		{Name: SocketIfnameName, Group: GroupAddress, parse: text(&c.SocketIfname),
			Help: "network interfaces: prefixes, =exact, ^exclude; several are assigned to ranks round-robin"},
		{Name: "NCCL_CROSS_NIC", parse: oneOf(&c.CrossNIC, "", "0", "1", "2"),
			Help: "0: traffic stays on its rail; 1: it may cross rails; 2: it stays on its rail if that is faster (default 2)"},
		{Name: SocketFamilyName, Group: GroupAddress, parse: oneOf(&c.SocketFamily, "", "AF_INET", "AF_INET6"),
			Help: "AF_INET or AF_INET6"},
		{Name: "NCCL_SOCKET_NTHREADS", Default: "1", parse: decimal(&c.SocketThreads, 1, 16),
			Help: "socket threads per peer"},
		{Name: "NCCL_NSOCKS_PERTHREAD", Default: "1", parse: decimal(&c.SocketsPerThread, 1, 16),
			Help: "sockets per thread; at most 64 sockets per peer"},
		{Name: "NCCL_SHM_DISABLE", Default: "0", parse: trueIf(&c.SHMDisable, "1"),
			Help: "1: use sockets or queue pairs within a node too"},
		{Name: "NCCL_P2P_DISABLE", Default: "0", Group: GroupGPU, parse: trueIf(&c.P2PDisable, "1"),
			Help: "1: no peer access between GPUs"},
		{Name: "NCCL_P2P_LEVEL", Group: GroupGPU, parse: pathLevel(&c.P2PLevel),
			Help: "maximum distance for peer access: LOC, NVL, NVB, C2C, PIX, PXB, PHB, SYS, or 0 to 5 for " +
				"LOC, PIX, PXB, PHB, SYS, SYS (default PXB; SYS for two GPUs on AMD CPUs)"},
		{Name: "NCCL_NET_GDR_LEVEL", Group: GroupGPU, parse: pathLevel(&c.GDRLevel),
			Help: "maximum GPU-to-NIC distance for GPUDirect RDMA: LOC (never), PIX, PXB, P2C, PHB, SYS, or 0 to 5 (default P2C)"},
		{Name: "NCCL_NET_GDR_C2C", Default: "1", Group: GroupGPU, parse: trueIf(&c.NoGDRC2C, "0"),
			Help: "0: NCCL_NET_GDR_LEVEL defaults to PXB, so no GPUDirect RDMA through a CPU attached by NVLink-C2C"},
		{Name: "NCCL_NET_GDR_READ", Group: GroupGPU, parse: oneOf(&c.GDRRead, "", "0", "1"),
			Help: "0: GPUDirect RDMA for receives only; 1: also for sends (default 1; 0 for GPUs before Ampere without NVLink)"},
		{Name: ConfFileName, parse: text(&c.ConfFile),
			Help: "file of variables on each node, read instead of ~/.nccl.conf and before /etc/nccl.conf"},
		{Name: TopoFileName, Group: GroupGPU, parse: text(&c.TopoFile),
			Help: "XML file on each node that tells which GPUs and NICs share a PCIe switch, where a hypervisor hides that"},

		{Name: IBDisableName, Default: "0", Group: GroupRDMA, parse: trueIfNumber(&ib.Disable, 1),
			Help: "1: do not use RDMA"},
		{Name: HCAName, Group: GroupRDMA, parse: ib.parseHCA,
			Help: "RDMA devices: prefixes with an optional :port, =exact, ^exclude"},
		{Name: "NCCL_IB_GID_INDEX", Default: "-1", Group: GroupRDMA, parse: number(&ib.GIDIndex, -1, 255), ignored: needsRoCE,
			Help: "index into the GID table; -1: automatic"},
		{Name: "NCCL_IB_ROCE_VERSION_NUM", Default: "2", Group: GroupRDMA, parse: number(&ib.RoCEVersion, 1, 2), ignored: needsAutoGID,
			Help: "RoCE version of the automatic GID"},
		{Name: "NCCL_IB_ADDR_FAMILY", Default: "AF_INET", Group: GroupRDMA, parse: ib.parseFamily, ignored: needsAutoGID,
			Help: "address family of the automatic GID: AF_INET or AF_INET6"},
		{Name: "NCCL_IB_ADDR_RANGE", Group: GroupRDMA, parse: optional(ib.parseRange), ignored: needsAutoGID,
			Help: "subnet of the automatic GID, for example 10.0.0.0/8"},
		{Name: "NCCL_IB_TIMEOUT", Default: "20", Group: GroupRDMA, parse: ib.parseTimeout,
			Help: "timeout per attempt, 4.096 us x 2^value; 0, or 32 and above: infinite"},
		{Name: "NCCL_IB_RETRY_CNT", Default: "7", Group: GroupRDMA, parse: number(&ib.Retries, 0, 7),
			Help: "retry count"},
		{Name: "NCCL_IB_SL", Default: "0", Group: GroupRDMA, parse: number(&ib.SL, 0, 15),
			Help: "service level"},
		{Name: "NCCL_IB_TC", Default: "0", Group: GroupRDMA, parse: number(&ib.TrafficClass, 0, 255),
			Help: "traffic class"},
		{Name: "NCCL_IB_PKEY", Default: "0", Group: GroupRDMA, parse: number(&ib.PKey, 0, 65535), ignored: needsNoPKeyValue,
			Help: "index into the P_Key table"},
		{Name: "NCCL_IB_PKEY_VALUE", Group: GroupRDMA, parse: optional(number(&ib.PKeyValue, -1, 65535)),
			Help: "P_Key to look up in each port's table; overrides NCCL_IB_PKEY"},
		{Name: "NCCL_IB_QPS_PER_CONNECTION", Default: "1", Group: GroupRDMA, parse: number(&ib.QPs, 1, MaxQPs),
			Help: "queue pairs per connection"},
		{Name: "NCCL_IB_SPLIT_DATA_ON_QPS", Default: "0", Group: GroupRDMA, parse: trueIfNumber(&ib.Split, 1), ignored: needsSeveralQPs,
			Help: "1: stripe each message over the queue pairs"},
		{Name: "NCCL_IB_AR_THRESHOLD", Default: "8192", Group: GroupRDMA, parse: number(&ib.ARThreshold, 0, 1<<30), ignored: needsAR,
			Help: "with adaptive routing, writes of more bytes than this carry no immediate data"},
		{Name: "NCCL_IB_ADAPTIVE_ROUTING", Default: "-1", Group: GroupRDMA, parse: number(&ib.AdaptiveRouting, -1, 1),
			Help: "1: on; 0: off; -1: on for InfiniBand only"},
		{Name: "NCCL_IB_ECE_ENABLE", Default: "1", Group: GroupRDMA, parse: trueIfNumber(&ib.NoECE, 0),
			Help: "0: no enhanced connection establishment (negotiation of vendor features)"},
		{Name: "NCCL_IB_DATA_DIRECT", Default: "1", Group: GroupRDMA, parse: number(&ib.DataDirect, 0, 2),
			Help: "0: never register GPU memory with an adapter's data-direct interface"},
		{Name: "NCCL_IB_PCI_RELAXED_ORDERING", Default: "2", Group: GroupRDMA, parse: number(&ib.RelaxedOrdering, 0, 2),
			Help: "0: off; 1: on; 2: on if the device supports it"},
	}
}

// Lookup returns the variable that has this name or old name.
func Lookup(name string) (Variable, bool) {
	for _, v := range All() {
		if v.Name == name || v.OldName == name && name != "" {
			return v, true
		}
	}
	return Variable{}, false
}

// Check returns an error if the variable cannot have this value.
func (v Variable) Check(value string) error { return v.parse(value) }

// A ValueError reports an invalid value.
type ValueError struct {
	Name, Value string
	Err         error
}

func (e *ValueError) Error() string { return fmt.Sprintf("%s=%s: %v", e.Name, e.Value, e.Err) }
func (e *ValueError) Unwrap() error { return e.Err }

// Parse parses values, which are keyed by variable name. A variable that is absent, empty or invalid gets its default.
// The error is a *ValueError for the first invalid one.
func Parse(values map[string]string) (Config, error) {
	var c Config
	var first error
	for _, v := range c.table() {
		value := cmp.Or(values[v.Name], v.Default)
		err := v.parse(value)
		if err == nil {
			continue
		}
		if first == nil {
			first = &ValueError{Name: v.Name, Value: value, Err: err}
		}
		_ = v.parse(v.Default) // defaults are valid
	}
	return c, first
}

// From is Parse for values whose errors are reported elsewhere.
func From(values map[string]string) Config {
	c, _ := Parse(values)
	return c
}

// BuffSizeFor returns the effective NCCL_BUFFSIZE in bytes. Its default depends on whether buffers are in GPU memory.
func (c Config) BuffSizeFor(gpu bool) int {
	switch {
	case c.BuffSize > 0:
		return c.BuffSize
	case gpu:
		return gpuBuffSize
	}
	return HostBuffSize
}

// Warnings describes the values whose effect may be unexpected.
func (ib IB) Warnings() []string {
	var out []string
	if ib.Timeout == 0 {
		out = append(out, "NCCL_IB_TIMEOUT of 0, or of 32 and above, is infinite: the network will never report a dead peer")
	}
	if ib.HCA.More > 0 {
		out = append(out, fmt.Sprintf("NCCL_IB_HCA lists %d devices: only the first %d are used, as in NCCL", maxHCAs+ib.HCA.More, maxHCAs))
	}
	if w := ib.HCA.BlanksWarning(); w != "" {
		out = append(out, w)
	}
	if ib.Disable && len(ib.HCA.Entries) > 0 {
		out = append(out, "NCCL_IB_HCA has no effect: NCCL_IB_DISABLE is 1")
	}
	return out
}

// Ignored describes the variables that differ from their defaults but have no effect on an InfiniBand or RoCE port.
func Ignored(values map[string]string, infiniBand bool) []string {
	ib := From(values).IB
	var out []string
	for _, v := range All() {
		value := cmp.Or(values[v.Name], v.Default)
		if v.ignored == nil || value == v.Default {
			continue
		}
		if why := v.ignored(ib, infiniBand); why != "" {
			out = append(out, fmt.Sprintf("%s=%s has no effect: %s", v.Name, value, why))
		}
	}
	return out
}

func needsRoCE(_ IB, infiniBand bool) string {
	if infiniBand {
		return "the ports are InfiniBand"
	}
	return ""
}

func needsAutoGID(ib IB, infiniBand bool) string {
	if !infiniBand && ib.GIDIndex >= 0 {
		return "NCCL_IB_GID_INDEX selects the GID"
	}
	return needsRoCE(ib, infiniBand)
}

func needsNoPKeyValue(ib IB, _ bool) string {
	if ib.PKeyValue > 0 {
		return "NCCL_IB_PKEY_VALUE selects the partition"
	}
	return ""
}

func needsSeveralQPs(ib IB, _ bool) string {
	if ib.QPs == 1 {
		return "a connection has one queue pair (NCCL_IB_QPS_PER_CONNECTION)"
	}
	return ""
}

func needsAR(ib IB, infiniBand bool) string {
	if ib.AdaptiveRouting == 1 || ib.AdaptiveRouting < 0 && infiniBand {
		return ""
	}
	return "adaptive routing is off (NCCL_IB_ADAPTIVE_ROUTING)"
}

// A parser parses a value and stores it in a field of a Config.
type parser func(value string) error

func text(to *string) parser {
	return func(value string) error {
		*to = value
		return nil
	}
}

// optional also accepts the empty value.
func optional(parse parser) parser {
	return func(value string) error {
		if value == "" {
			return nil
		}
		return parse(value)
	}
}

func oneOf(to *string, allowed ...string) parser {
	return func(value string) error {
		if !slices.Contains(allowed, value) {
			return fmt.Errorf("expected one of %q", allowed)
		}
		*to = value
		return nil
	}
}

// pathLevel accepts NCCL's path types, and the numbers of older versions.
func pathLevel(to *string) parser {
	return oneOf(to, "", "LOC", "NVL", "NVB", "C2C", "PIX", "PXB", "P2C", "PXN", "PHB", "SYS", "0", "1", "2", "3", "4", "5")
}

// trueIf accepts "0" and "1", and stores whether the value is match.
func trueIf(to *bool, match string) parser {
	return func(value string) error {
		*to = value == match
		return oneOf(new(string), "0", "1")(value)
	}
}

// trueIfNumber is trueIf for any notation that number accepts.
func trueIfNumber(to *bool, match int) parser {
	return func(value string) error {
		var n int
		err := number(&n, 0, 1)(value)
		*to = n == match
		return err
	}
}

func decimal(to *int, lo, hi int) parser { return integer(to, 10, lo, hi) }

// number also accepts a base prefix, as in 0x6a, like NCCL.
func number(to *int, lo, hi int) parser { return integer(to, 0, lo, hi) }

func integer(to *int, base, lo, hi int) parser {
	return func(value string) error {
		n, err := strconv.ParseInt(value, base, 32)
		if err != nil || int(n) < lo || int(n) > hi {
			return fmt.Errorf("expected an integer from %d to %d", lo, hi)
		}
		*to = int(n)
		return nil
	}
}

func (ib *IB) parseHCA(value string) (err error) {
	ib.HCA, err = ParseHCAList(value)
	return err
}

func (ib *IB) parseFamily(value string) error {
	ib.Family = 4
	if value == "AF_INET6" {
		ib.Family = 6
	}
	return oneOf(new(string), "AF_INET", "AF_INET6")(value)
}

func (ib *IB) parseRange(value string) (err error) {
	ib.Range, err = netip.ParsePrefix(value)
	return err
}

// parseTimeout maps 32 and above to 0. NCCL treats both as infinite, and the queue pair's field has five bits.
func (ib *IB) parseTimeout(value string) error {
	err := number(&ib.Timeout, 0, 255)(value)
	if ib.Timeout > 31 {
		ib.Timeout = 0
	}
	return err
}
