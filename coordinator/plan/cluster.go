package plan

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"busbw/coordinator/document"
	"busbw/coordinator/plan/ncclmodel"
	"busbw/reports/base/textio"
	"busbw/reports/hardware"
)

// Cluster describes a cluster of identical nodes. A Range is written as one number, or as [low, high] if it is
// uncertain. The uncertainty carries over to the predictions.
type Cluster struct {
	Name   string `yaml:"name"`
	Nodes  int    `yaml:"nodes"`
	GPUs   int    `yaml:"gpus_per_node"`
	NICs   int    `yaml:"nics_per_node"` // default: one per GPU
	GPU    string `yaml:"gpu"`           // a product or generation; default: from NVLink.GBps
	NVLink NVLink `yaml:"nvlink"`
	NIC    NIC    `yaml:"nic"`
	Leaf   Leaf   `yaml:"leaf"`
	// CombineGBps is the rate at which a GPU reduces received data. If it is absent, reduction is free.
	CombineGBps Range `yaml:"combine_gb_per_s"`
	Chunk       int64 `yaml:"chunk_bytes"` // largest message; default 512 KiB
	Channels    int   `yaml:"channels"`    // default 1; if absent, Fastest also tries more
	anyChannels bool  // Channels was absent
	SHARP       Bool  `yaml:"sharp"`
	PeerAccess  Bool  `yaml:"peer_access"` // of GPUs without NVLink; default: unknown
	Overhead    Range `yaml:"overhead_us"` // the fixed cost of a collective of NCCL
	fromResults bool  // only the ports are stated; see FromResults
}

// NVLink describes the links between GPUs that need no NIC.
type NVLink struct {
	Domain     int   `yaml:"domain"` // number of GPUs; default: those of a node
	GBps       Range `yaml:"gb_per_s"`
	Efficiency Range `yaml:"efficiency"`
	Latency    Range `yaml:"latency_us"`
}

// NIC describes the network between nodes.
type NIC struct {
	GBps       Range  `yaml:"gb_per_s"` // per NIC and direction
	Efficiency Range  `yaml:"efficiency"`
	Latency    Range  `yaml:"latency_us"`
	Rails      bool   `yaml:"rail_optimized"` // a leaf connects the same NIC of many nodes, not all NICs of a node
	Fabric     string `yaml:"fabric"`         // one of ncclmodel.Fabrics, in any case; default: unknown
}

func (n *NIC) fabric() ncclmodel.Fabric { return ncclmodel.Fabric(strings.ToLower(n.Fabric)) }

// Leaf describes the leaf switches. The zero value is a single non-blocking switch.
type Leaf struct {
	Nodes            int                 `yaml:"nodes"`
	Oversubscription float64             `yaml:"oversubscription"` // NIC bandwidth / uplink bandwidth; default 1
	Latency          Range               `yaml:"latency_us"`       // added to messages between leaves
	Placement        ncclmodel.Placement `yaml:"placement"`        // of a job's ranks; default: unknown
}

// Bool is a YAML boolean that keeps invalid text for an error message.
type Bool struct {
	Yes     bool
	no      bool // stated, not absent
	invalid string
}

// UnmarshalYAML accepts the booleans of YAML 1.1 and 1.2.
func (a *Bool) UnmarshalYAML(text []byte) error {
	switch s := strings.TrimSpace(string(text)); strings.ToLower(s) {
	case "yes", "true", "on":
		a.Yes = true
	case "no", "false", "off":
		a.no = true
	case "null", "~", "":
	default:
		a.invalid = s
	}
	return nil
}

// Range is a value that lies between Low and High.
type Range struct {
	Low, High   float64
	zero        bool   // distinguishes an explicit 0 from an absent value
	invalid     string // the text, if it is not numeric
	hasTimeUnit bool   // the numbers had the unit µs
}

// UnmarshalYAML accepts a number or [low, high]. Anything else is kept, so that a later error can name the field.
func (r *Range) UnmarshalYAML(decode func(any) error) error {
	var x any
	if err := decode(&x); err != nil {
		r.invalid = "too large"
		return nil
	}
	ends, ok := x.([]any)
	if !ok {
		ends = []any{x, x}
	}
	if len(ends) == 2 {
		low, unit1, ok1 := parseMicroseconds(ends[0])
		high, unit2, ok2 := parseMicroseconds(ends[1])
		if ok1 && ok2 {
			*r = Range{Low: low, High: high, zero: high == 0, hasTimeUnit: unit1 || unit2}
			return nil
		}
	}
	r.invalid = fmt.Sprint(x)
	return nil
}

// parseMicroseconds parses a number with an optional unit of µs.
func parseMicroseconds(x any) (v float64, unit, ok bool) {
	if s, text := x.(string); text {
		if number, cut := strings.CutSuffix(document.NormalizeMicro(s), "µs"); cut {
			x, unit = strings.TrimSpace(number), true
		}
	}
	v, ok = document.Number(x)
	return v, unit, ok
}

func (r Range) isSet() bool { return r != Range{} }

// maxYAML bounds the size of a description. It is ample, yet small enough for deeply nested brackets, which the
// YAML library parses in quadratic time.
const maxYAML = 16 << 10

// ErrDescription means that a cluster description is invalid or incomplete.
var ErrDescription = errors.New("cluster description")

// Read parses a description. Errors wrap ErrDescription and name the field.
func Read(r io.Reader) (*Cluster, error) {
	text, err := textio.ReadAll(r, maxYAML)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDescription, err)
	}
	c := &Cluster{}
	if err := document.Decode(text, c); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDescription, err)
	}
	if err := c.applyDefaults(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDescription, err)
	}
	return c, nil
}

// Upper bounds on a description's values. Anything larger is a typo.
const (
	maxNodes    = 1 << 20
	maxPerNode  = 1024
	maxGBps     = 1e6
	maxLatency  = 1e6 // µs
	maxChannels = 64
)

const defaultChunk = 512 << 10

// Default efficiencies and latencies of the native engine.
//   - NVLink: rings measured on A100 to B200 reach 76 to 82 % of the link rate.
//   - NIC: from 73 % (four B200 nodes) to 98 % (ib_write_bw on a 400 Gb/s port).
//   - Latencies: the base and per-hop values of NCCL's tuning table for the Simple protocol.
var (
	nvlinkEfficiency = Range{Low: 0.76, High: 0.82}
	nicEfficiency    = Range{Low: 0.73, High: 0.98}
	nvlinkLatency    = Range{Low: 0.6, High: 4}
	nicLatency       = Range{Low: 2.7, High: 14}
)

// applyDefaults fills in the defaults and validates the description.
func (c *Cluster) applyDefaults() error {
	c.NICs = cmp.Or(c.NICs, c.GPUs)
	c.NVLink.Domain = cmp.Or(c.NVLink.Domain, c.GPUs)
	c.Leaf.Oversubscription = cmp.Or(c.Leaf.Oversubscription, 1)
	c.Chunk = cmp.Or(c.Chunk, defaultChunk)
	if c.Channels == 0 {
		c.Channels, c.anyChannels = 1, true
	}
	c.NVLink.Efficiency = cmp.Or(c.NVLink.Efficiency, nvlinkEfficiency)
	c.NVLink.Latency = cmp.Or(c.NVLink.Latency, nvlinkLatency)
	c.NIC.Efficiency = cmp.Or(c.NIC.Efficiency, nicEfficiency)
	c.NIC.Latency = cmp.Or(c.NIC.Latency, nicLatency)
	for _, n := range []struct {
		field string
		n     int64
		most  int64
	}{
		{"nodes", int64(c.Nodes), maxNodes}, {"gpus_per_node", int64(c.GPUs), maxPerNode}, {"nics_per_node", int64(c.NICs), maxPerNode},
		{"nvlink.domain", int64(c.NVLink.Domain), maxNodes}, {"chunk_bytes", c.Chunk, 1 << 40},
		{"channels", int64(c.Channels), maxChannels},
	} {
		if n.n == 0 {
			return fmt.Errorf("%s is missing, or 0: expected 1 to %d", n.field, n.most)
		}
		if n.n < 1 || n.n > n.most {
			return fmt.Errorf("%s is %d: expected 1 to %d", n.field, n.n, n.most)
		}
	}
	for _, r := range []struct {
		field     string
		r         Range
		low, high float64
	}{
		{"nvlink.gb_per_s", c.NVLink.GBps, 1e-3, maxGBps}, {"nic.gb_per_s", c.NIC.GBps, 1e-3, maxGBps},
		{"nvlink.efficiency", c.NVLink.Efficiency, 0.01, 1}, {"nic.efficiency", c.NIC.Efficiency, 0.01, 1},
		{"nvlink.latency_us", c.NVLink.Latency, 0, maxLatency}, {"nic.latency_us", c.NIC.Latency, 0, maxLatency},
		{"leaf.latency_us", c.Leaf.Latency, 0, maxLatency}, {"combine_gb_per_s", c.CombineGBps, 0, maxGBps},
		{"overhead_us", c.Overhead, 0, maxLatency},
	} {
		if !r.r.isSet() { // reported later if a prediction needs it
			continue
		}
		if r.r.invalid != "" {
			return fmt.Errorf("%s is %.60s: expected a number or [low, high]", r.field, r.r.invalid)
		}
		if r.r.hasTimeUnit && !strings.HasSuffix(r.field, "_us") {
			return fmt.Errorf("%s is a time: expected a number without a unit", r.field)
		}
		if !(r.r.Low >= r.low && r.r.High <= r.high) || r.r.Low > r.r.High {
			return fmt.Errorf("%s is %s: expected %g to %g, with the lower bound first", r.field, r.r, r.low, r.high)
		}
	}
	return c.checkConsistency()
}

// checkConsistency returns an error for fields that contradict each other.
func (c *Cluster) checkConsistency() error {
	switch o := c.Leaf.Oversubscription; {
	case c.GPU != "" && !isKnownGPU(c.GPU):
		return fmt.Errorf("gpu is %.60q: expected a product such as H100 or MI300X, or ampere, hopper, blackwell, amd or pcie; "+
			"for an unlisted GPU, leave the key out", c.GPU)
	case c.NIC.Fabric != "" && !slices.Contains(ncclmodel.Fabrics(), c.NIC.fabric()):
		return fmt.Errorf("nic.fabric is %.60q: expected infiniband, roce, efa, slingshot or tcp", c.NIC.Fabric)
	case !slices.Contains([]ncclmodel.Placement{"", ncclmodel.Packed, ncclmodel.Scattered}, c.Leaf.Placement):
		return fmt.Errorf("leaf.placement is %.60q: expected packed or scattered", c.Leaf.Placement)
	case c.PeerAccess.invalid != "":
		return fmt.Errorf("peer_access is %.60s: expected true or false", c.PeerAccess.invalid)
	case c.SHARP.invalid != "":
		return fmt.Errorf("sharp is %.60s: expected true or false", c.SHARP.invalid)
	case c.SHARP.Yes && c.NIC.Fabric != "" && c.NIC.fabric() != ncclmodel.InfiniBand:
		return fmt.Errorf("sharp needs InfiniBand, but nic.fabric is %s", c.NIC.Fabric)
	case !(o >= 1 && o <= 1000):
		return fmt.Errorf("leaf.oversubscription is %g: expected 1 (none) to 1000", o)
	case c.Leaf.Nodes < 0 || c.Leaf.Nodes > maxNodes:
		return fmt.Errorf("leaf.nodes is %d: expected 1 to %d", c.Leaf.Nodes, maxNodes)
	case o > 1 && c.Leaf.Nodes == 0:
		return errors.New("leaf.nodes is missing: oversubscription needs the number of nodes per leaf")
	case c.NVLink.Domain > 1 && c.NVLink.Domain%c.GPUs != 0 && c.GPUs%c.NVLink.Domain != 0:
		return fmt.Errorf("nvlink.domain is %d GPUs: it must be whole nodes of %d, or divide one", c.NVLink.Domain, c.GPUs)
	case c.NICs > c.GPUs && c.NICs%c.GPUs != 0, c.NICs < c.GPUs && c.GPUs%c.NICs != 0:
		return fmt.Errorf("nics_per_node is %d for %d GPUs: one must divide the other", c.NICs, c.GPUs)
	case c.Leaf.Nodes > 0 && c.NVLink.Domain > c.GPUs && c.Leaf.Nodes*c.GPUs%c.NVLink.Domain != 0:
		return fmt.Errorf("leaf.nodes is %d: a leaf must hold whole NVLink domains of %d nodes", c.Leaf.Nodes, c.NVLink.Domain/c.GPUs)
	}
	return c.CheckNodes(c.Nodes)
}

// doubtfulRates returns a warning for each rate that seems to be copied from a data sheet in another unit.
func (c *Cluster) doubtfulRates() (warnings []string) {
	if rate := c.NIC.GBps.Low; 8*rate >= 2*hardware.FastestPortGbps() {
		warnings = append(warnings, fmt.Sprintf("nic.gb_per_s is %g gigabytes per second, and ports of %g Gb/s are unlisted; "+
			"if the NIC has %g Gb/s, write %g", rate, 8*rate, rate, rate/8))
	}
	generation, _ := ncclmodel.GenerationOf(c.GPU)
	typical, _ := typicalRates(c.GPU)
	if rate := c.NVLink.GBps.Low; isKnownGPU(c.GPU) && generation != ncclmodel.PCIe && rate >= 2*typical {
		warnings = append(warnings, fmt.Sprintf("nvlink.gb_per_s is %g per direction; if the data sheet adds both directions, write %g",
			rate, rate/2))
	}
	return warnings
}

// CheckNodes returns an error if the cluster cannot have this number of nodes.
func (c *Cluster) CheckNodes(nodes int) error {
	if nodes < 1 || nodes > maxNodes/c.GPUs {
		return fmt.Errorf("nodes is %d: expected at least 1, and at most %d GPUs in all", nodes, maxNodes)
	}
	return nil
}

func (r Range) String() string {
	if r.Low == r.High || math.IsNaN(r.Low) {
		return fmt.Sprint(r.Low)
	}
	return fmt.Sprintf("[%g, %g]", r.Low, r.High)
}

// Example is the commented description that busbw plan --example prints.
const Example = `# A cluster for busbw plan. A number that is not known exactly is [low, high],
# which widens the interval. Rates are GB/s (1e9 bytes) per direction, from the data sheet.
name: H100, 8 x NDR
nodes: 64
gpus_per_node: 8
nics_per_node: 8          # default: one per GPU
gpu: H100                 # a product, or ampere, hopper, blackwell, amd, pcie

nvlink:
  domain: 8               # GPUs that reach each other without a NIC; default: those of a node
  gb_per_s: 450           # per GPU

nic:
  gb_per_s: 50            # per NIC
  fabric: infiniband      # or roce, efa, slingshot, tcp
  rail_optimized: true    # a leaf connects the same NIC of many nodes; false: all NICs of a node

leaf:
  nodes: 32               # per leaf (with rails: per group of leaves)
  oversubscription: 2     # NIC bandwidth / uplink bandwidth; default 1
  latency_us: [0.5, 2]    # added to messages between leaves
  # placement: packed     # ranks in leaf order, or scattered; default: the range has both

# sharp: true             # NCCL reduces in the InfiniBand switches
# docs/reference/predictions.md lists the keys for efficiencies, latencies and the native engine.
`
