package pairs

import (
	"fmt"
	"time"

	"busbw/reports/conclusion"
	"busbw/reports/record"
)

// Direction is how the data of a test flows: unidirectional or bidirectional.
type Direction uint8

const (
	OneWay Direction = iota // from A to B
	Both                    // both directions at once; A and B are interchangeable
)

// directions returns both modes, in the order in which they are judged.
func directions() []Direction { return []Direction{OneWay, Both} }

func (w Direction) String() string { return [...]string{"one way", "both ways"}[w] }

// label returns the words that follow a bandwidth of this direction in a report.
func (w Direction) label(undirected bool) string {
	if undirected && w == Both {
		return "per pair"
	}
	return w.String()
}

// MarshalText implements encoding.TextMarshaler.
func (w Direction) MarshalText() ([]byte, error) { return []byte(w.String()), nil }

// Sample is one measured transfer between two nodes.
type Sample struct {
	A, B       int // indexes into Table.Nodes
	Rail       int // index of the NIC on both nodes
	Direction  Direction
	Alone      bool    // nothing else ran at the same time
	Test       int     // samples with the same number ran at the same time; 0 if unknown
	Value      float64 // GB/s per direction, or seconds in Table.Latency
	Annotation string  // an operator's comment on the value, such as "crossing TOR"

	series     int     // see record.Result.Series
	medianGBps float64 // of its median message; 0 if unknown
}

// Table holds the pair measurements of a set of nodes.
type Table struct {
	Nodes []string
	Rails int      // NICs per node that were measured separately; at least 1
	Leaf  []string // switch or rack of each node, "" if unknown; nil if all are unknown
	// OneMachine means that the nodes are workers on one machine, connected by memory and loopback.
	OneMachine bool
	GPUs       bool      // the nodes are GPUs of one machine
	Host       bool      // node 0 is host memory, and each GPU was measured only with it
	Unitless   bool      // the input states no unit, so the values show only how nodes compare
	Undirected bool      // each pair has one value without a direction, to which either limit applies
	Title      string    // set if an input has several tables
	Limit      Limits    // default limits for a matrix of GPUs; see GPULimit
	Platform   *Platform // of the GPUs, if the text names a known model
	Test       GPUTest   // what a matrix of GPUs measures
	Unmeasured []string  // nodes that the input names without a measurement
	Unsteady   []string  // nodes that are both fast and slow in repeated tests, of which the latest is not known
	Incomplete []string  // nodes with values that are unreadable, or slow but not used
	LineGBps   float64   // speed of a port; 0 if unknown
	fullGBps   float64   // its line rate, which is less in a narrow slot
	Bandwidth  []Sample
	Long       []Sample // bandwidths of the long rounds, which only withUnsteady judges
	Latency    []Sample // of small messages; supporting evidence that never flags a part by itself

	WrongData   [][2]string // pairs that count as failed because validation failed
	Saved       bool        // read from a file, so nothing can be measured again
	CorruptLine int         // line at which a GPU test reported wrong data or an error; 0 if none did
	StoppedBy   string      // that error; "" for wrong data
	OtherTests  []string    // in the same output of nvbandwidth, whose results are in no table

	began       map[int]time.Time   // by Sample.Test
	trials      []trial             // in the order of time
	ports       []string            // descriptions of the RDMA ports, by node and then rail; nil if unknown
	portCounts  record.PairPorts    // zero if unknown
	substitutes []record.Substitute // rails that were not measured
	streamed    bool                // see TestKind.Streamed
	overTCP     bool                // also on NCCL's sockets
	history     bool                // the samples are the newest of a watch, whose course package drift judges
	uncontended bool                // the samples that a shared link may have slowed are left out, so they show no groups
	keepsGap    bool                // except for those between nodes that are also slow with each other without contention
	onlyRails   []int               // the samples of other rails are left out; nil: none are
	meanShares  meanShares          // for Limits.OfMedians

	FailedRuns []record.Finding
	busy       conclusion.BusyCPUs
}

// Size limits of a table.
const (
	MaxNodes   = 4096
	MaxRails   = 64
	MaxSamples = 8 << 20
)

// Check returns an error if the table is malformed or too large.
func (t *Table) Check() error {
	switch {
	case len(t.Nodes) < 2 || len(t.Nodes) > MaxNodes:
		return fmt.Errorf("a pair table of %d nodes: expected 2 to %d", len(t.Nodes), MaxNodes)
	case t.Rails < 1 || t.Rails > MaxRails:
		return fmt.Errorf("a pair table of %d rails: expected 1 to %d", t.Rails, MaxRails)
	case t.Leaf != nil && len(t.Leaf) != len(t.Nodes):
		return fmt.Errorf("a pair table has leaves for %d nodes, expected %d", len(t.Leaf), len(t.Nodes))
	case len(t.Bandwidth) > MaxSamples:
		return fmt.Errorf("a pair table of %d samples: the limit is %d", len(t.Bandwidth), MaxSamples)
	}
	for _, list := range append(t.bandwidths(), t.Latency) {
		for _, s := range list {
			n := len(t.Nodes)
			if s.A < 0 || s.A >= n || s.B < 0 || s.B >= n || s.A == s.B || s.Rail < 0 || s.Rail >= t.Rails ||
				!(s.Value > 0 && s.Value < 1e12) {
				return fmt.Errorf("a pair sample %+v: expected two of %d nodes, one of %d rails and a positive value", s, n, t.Rails)
			}
		}
	}
	return nil
}

// leaf returns the leaf switch of node n, or "" if it is unknown.
func (t *Table) leaf(n int) string {
	if t.Leaf == nil {
		return ""
	}
	return t.Leaf[n]
}

// FailedGBps is the bandwidth of a pair whose test failed or moved no data. It is positive, and below any
// threshold.
const FailedGBps = 1e-6

// Corrupt reports whether a GPU test found wrong data without naming a GPU.
func (t *Table) Corrupt() bool { return t.CorruptLine > 0 }

// MedianGBps returns the median of all bandwidth samples.
func (t *Table) MedianGBps() float64 { return median(valuesOf(t.Bandwidth)) }

// GPUTest is the kind of copy that a matrix of GPUs measures, where that affects the verdict.
type GPUTest uint8

const (
	OtherTest          GPUTest = iota
	UnidirectionalCopy         // between two GPUs, by the copy engines, with P2P enabled
	BidirectionalCopy          // of p2pBandwidthLatencyTest, with P2P enabled
	StagedCopy                 // between two GPUs through host memory, with P2P disabled
	ConcurrentHostCopy         // between the host and all GPUs at once
)
