package pairs

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Kind is the type of part that a Culprit names.
type Kind string

// The kinds, in the order in which they are reported.
const (
	All       Kind = "every pair"
	Leaf      Kind = "leaf"
	Uplink    Kind = "uplink"
	Node      Kind = "node"
	Port      Kind = "NIC or cable"
	Path      Kind = "path"
	Undecided Kind = "undecided"
)

func kinds() []Kind { return []Kind{All, Leaf, Uplink, Node, Port, Path, Undecided} }

// Culprit is a slow part, with the evidence against it.
type Culprit struct {
	Kind            Kind           `json:"kind"`
	Nodes           []string       `json:"nodes,omitempty"` // the node, a path's ends, the candidates if undecided, or a leaf's nodes
	Leaf            string         `json:"leaf,omitempty"`
	Rails           []int          `json:"rails,omitempty"` // nil for all rails, or the only one
	Side            string         `json:"side,omitempty"`  // Sending, Receiving or BothSides; "" for every direction
	Verdict         record.Verdict `json:"verdict"`
	Confidence      string         `json:"sure"`              // confidence: "high", "medium" or "low"
	Direction       Direction      `json:"way"`               // of the tests in which it is slow
	GBps            float64        `json:"gb_per_s,omitzero"` // absent if it is Down
	Want            float64        `json:"want_gb_per_s"`
	Why             []string       `json:"why"`
	Cause           string         `json:"cause,omitempty"` // likely cause, from evidence other than pairs (see accept.Explain)
	CauseConfidence string         `json:"cause_sure,omitempty"`
	Fix             string         `json:"do,omitempty"`          // remedy for that cause
	Try             []Probe        `json:"try,omitempty"`         // measurements that would decide
	Decide          string         `json:"decide,omitempty"`      // what would decide, if single measurements cannot
	OneMachine      bool           `json:"one_machine,omitempty"` // the nodes are workers on one machine, without a NIC or cable between them
	GPUs            bool           `json:"gpus,omitempty"`        // the nodes are GPUs of one machine
	Members         string         `json:"members,omitempty"`     // for an uplink, the nodes on its leaves
	Wrong           bool           `json:"wrong_data,omitempty"`  // validation failed, so its bandwidth counts as 0
	Down            string         `json:"down,omitempty"`        // the rail's port, if it is not active; the rail was not measured
	Steady          bool           `json:"steady,omitempty"`      // it has the same bandwidth with every partner
	Latency         Latency        `json:"latency,omitempty"`     // of small messages
	Unsteady        *Dips          `json:"unsteady,omitempty"`    // nil unless it is slow only at times, at GBps
	SharedLoss      bool           `json:"-"`                     // some pairs became slower, and no one node explains that

	port       string   // of the one rail of a NIC or cable: "mlx5_2:1"; "" if unknown
	undirected bool     // see Table.Undirected
	leaves     []string // of an uplink: those that Leaf names
	likeOthers bool     // it misses the limit without standing out
	wasFaster  bool     // see WasFaster
	hasMate    bool     // see HasLeafMate

	isUnconfirmed bool // see Report.RequireConfirmations
}

// Label returns the direction in which the culprit is slow in words, or "per pair" if the values have no direction.
func (c *Culprit) Label() string { return c.Direction.label(c.undirected) }

// Latency describes the small-message latency of a slow port. It is "" if unknown.
type Latency string

// A bad cable raises the latency too; a narrow PCIe slot does not.
const (
	Late   Latency = "late"
	Normal Latency = "normal"
)

// The sides of a port that a Culprit names.
const (
	Sending   = "sending"
	Receiving = "receiving"
	BothSides = "sending and receiving at once"
)

// Report is the result of judging a Table.
type Report struct {
	Levels     []Level   `json:"levels"`
	Culprits   []Culprit `json:"culprits"`
	Cleared    []string  `json:"-"`                    // nodes whose measured ports all reached the level; see Good
	Unmeasured []string  `json:"unmeasured,omitempty"` // nodes that the input names without a measurement
	Doubt      string    `json:"doubt,omitempty"`      // why nodes that are not flagged do not pass either
	Next       []Probe   `json:"next,omitempty"`       // measurements, each to run alone, that would raise the confidence
	Together   []Probe   `json:"together,omitempty"`   // to run before Next: disjoint pairs that show which nodes form a group
	Notes      []string  `json:"notes,omitempty"`
	SlowTests  []string  `json:"-"` // the notes that count slow tests for which no part is blamed

	Sharing *Sharing            `json:"oversubscription,omitempty"` // nil unless pairs are faster alone than together
	Fabric  []record.Finding    `json:"fabric,omitempty"`           // findings without a slow part: about the whole set, or a port count
	Open    *OpenPairs          `json:"-"`                          // nil if there are none
	Busy    conclusion.BusyCPUs `json:"-"`

	LineGBps        float64 `json:"-"` // the line rate, if it is the only reference and some pairs miss it
	HasOtherTraffic bool    `json:"-"` // it keeps all nodes from passing; Fabric has its finding

	HasOpenLoss bool  `json:"-"` // something is slower than at first, but not yet for long enough
	needs       needs // see Search
	slowLater   bool  // a part was slow only in a later test
	withheld    []withholding
	atLineRate  []string // nodes whose interface is full, in a test without a limit
	judged      *Table   // the samples by which the nodes were judged; nil: all
}

// Verdict returns the verdict on the whole table.
func (r *Report) Verdict() record.Verdict {
	v := record.Pass
	if len(r.Good()) == 0 || len(r.Unmeasured) > 0 || len(r.withheld) > 0 {
		v = record.Unknown
	}
	for _, c := range r.Culprits {
		switch {
		case c.Verdict == record.Fail:
			return record.Fail
		case c.Verdict == record.Warn || v != record.Warn:
			v = c.Verdict // an inconclusive culprit prevents a pass
		}
	}
	if worst := record.Worst(r.Fabric); worst == record.Fail || worst == record.Warn && v == record.Pass {
		return worst
	}
	return v
}

// Found reports whether any part is established to be slow, or the fabric misses an expectation. Inconclusive
// culprits do not count.
func (r *Report) Found() bool {
	return record.Worst(r.Fabric) == record.Fail || slices.ContainsFunc(r.Culprits, func(c Culprit) bool { return c.established() })
}

// Subject returns the name of the culprit, such as "gn644", "n3 rail 2, sending", "leaf A" or "n1 – n2".
func (c *Culprit) Subject() string {
	s := strings.Join(c.Nodes, ", ")
	switch c.Kind {
	case All:
		s = "every pair"
	case Leaf:
		s = "the leaf of rail " + formatInts(c.Rails)
		if c.Leaf != "" {
			s = "leaf " + c.Leaf
		}
	case Uplink:
		s = "uplink between " + c.Leaf
	case Path:
		s = strings.Join(c.Nodes, " – ")
		if c.Side == sends.String() {
			s = strings.Join(c.Nodes, " → ")
		}
	case Undecided:
		s = strings.Join(c.Nodes, " or ")
		if c.SharedLoss {
			s = "pairs of " + textfmt.Hostlist(c.Nodes)
		} else if c.Decide != "" {
			s = "groups of nodes, or slow nodes"
		}
	}
	if len(c.Rails) > 0 && (c.Kind != Leaf || c.Leaf != "") {
		s += " rail " + formatInts(c.Rails)
	}
	if c.Side != "" && c.Kind != Path {
		s += ", " + c.Side
	}
	return s
}

// What returns the kind of part for display. In a matrix of GPUs, a node is a GPU.
func (c *Culprit) What() string {
	switch {
	case c.GPUs && c.Kind == Node:
		return "GPU"
	case c.GPUs && c.Kind == Uplink:
		return "link between GPUs"
	}
	return string(c.Kind)
}

// fullSubject returns the kind and the name of the culprit.
func (c *Culprit) fullSubject() string {
	if c.Kind == All || c.Kind == Leaf || c.Kind == Uplink && !c.GPUs { // the name already begins with the kind
		return c.Subject()
	}
	return c.What() + " " + c.Subject()
}

// implicates reports whether c keeps the node from passing.
func (c *Culprit) implicates(node string) bool {
	return c.Kind == All || slices.Contains([]Kind{Node, Port, Undecided}, c.Kind) && slices.Contains(c.Nodes, node)
}

// Findings returns the culprits as findings, then those about the fabric. A finding has a Node only if it concerns exactly one.
func (r *Report) Findings() (out []record.Finding) {
	for i := range r.Culprits {
		c := &r.Culprits[i]
		f := record.Finding{ID: findingid.Pairs, Verdict: c.Verdict, Subject: c.fullSubject(), Got: c.got(),
			Want: c.want(), Remedy: c.Remedy()}
		if len(c.Nodes) == 1 {
			f.Node, f.Device = c.Nodes[0], record.PortDevice(cmp.Or(c.Down, c.port))
		}
		if c.Members != "" {
			f.Got += " (" + c.Members + ")"
		}
		for _, w := range c.Why {
			f.Evidence = append(f.Evidence, record.Evidence{From: "pair tests", Value: w})
		}
		f.Evidence = append(f.Evidence, record.Evidence{From: record.ConfidenceEvidence, Value: c.Confidence})
		if c.Cause != "" {
			f.Evidence = append(f.Evidence, record.Evidence{From: "cause, confidence " + c.CauseConfidence, Value: c.Cause})
		}
		out = append(out, f)
	}
	return append(out, r.Fabric...)
}

// got returns what the culprit reached.
func (c *Culprit) got() string {
	if c.Wrong {
		return "wrong data"
	}
	if c.Down != "" {
		return "not measured, because " + c.Down + " is not active"
	}
	got, _ := formatDistinct(c.GBps, c.Want)
	if c.Unsteady != nil {
		return got + " " + c.Label() + " " + c.Unsteady.String()
	}
	return got + " " + c.Label()
}

// want returns what the culprit should reach.
func (c *Culprit) want() string {
	if c.Wrong {
		return CorrectData
	}
	if c.Down != "" {
		return "an active port"
	}
	if c.Want <= 0 {
		return "a successful transfer"
	}
	_, want := formatDistinct(c.GBps, c.Want)
	return "at least " + want
}

// Remedy returns what to do about the culprit.
func (c *Culprit) Remedy() string {
	if c.Fix != "" {
		return c.Fix
	}
	if c.Down != "" {
		return "check its cable and the switch port; busbw check shows its state"
	}
	if c.Unsteady != nil && c.Kind != Path {
		return UnsteadyRemedy
	}
	if c.OneMachine && c.Kind != Undecided {
		return "the nodes are workers on one machine: check for other load on its CPUs and memory, and for rate limits; " +
			"give each rank its own core and measure for longer"
	}
	if c.GPUs && c.Kind != Undecided {
		return c.gpuRemedy()
	}
	switch c.Kind {
	case All:
		return "no single part is the cause: check the settings, the interface in use, the PCIe slots and the limit itself"
	case Leaf:
		return "check that switch: its firmware, its port speeds and errors, and its uplinks"
	case Uplink:
		return "check the links and routes between those switches"
	case Node:
		return "drain the node and run busbw check on it; then check its PCIe slots, power settings and NUMA placement"
	case Port:
		return "compare this NIC's PCIe speed and width with the other NICs; check its port rate and error counters; " +
			"then swap the cable, then the switch port"
	case Path:
		return "both ends are fast with other nodes: check the route between them (static routing, one link of a bundle)"
	}
	if c.Decide != "" {
		return c.Decide
	}
	var s []string
	for _, p := range c.Try {
		s = append(s, p.Name)
	}
	if len(s) == 0 {
		return "measure them with other partners"
	}
	return "measure next: " + strings.Join(sliceutil.Distinct(s), "; ")
}

// gpuRemedy is Remedy for the GPUs of one machine.
func (c *Culprit) gpuRemedy() string {
	switch c.Kind {
	case All:
		return "check that nvidia-smi topo -m shows NV# between all GPUs; then check the fabric manager, NCCL_P2P_DISABLE and ACS"
	case Node:
		return "check that GPU's NVLinks (nvidia-smi nvlink -s and -e), clocks and PCIe link (nvidia-smi -q); " +
			"then reset the GPU, or have the board serviced"
	}
	return "check their connection with nvidia-smi topo -m: fewer NVLinks, a PCIe switch, or two sockets"
}

// formatGBps formats a bandwidth with its unit.
func formatGBps(v float64) string {
	if v <= FailedGBps {
		return "0 GB/s"
	}
	return textfmt.PreciseRate(v) + " GB/s"
}

func formatInts(v []int) string {
	return strings.Join(sliceutil.Map(slices.Sorted(slices.Values(v)), func(n int) string { return fmt.Sprint(n) }), ", ")
}

// CorrectData is the Want of a finding about a run that failed validation.
const CorrectData = "correct data"

// railsOf returns Culprit.Rails for a part on the given rails, which may repeat.
func (t *Table) railsOf(rails ...int) []int {
	if t.Rails == 1 {
		return nil
	}
	return sliceutil.Distinct(rails)
}

// namesOf returns the names of the nodes with the given indexes.
func namesOf(names []string, nodes []int) []string {
	return sliceutil.Map(nodes, func(n int) string { return names[n] })
}

// maxHostlistLength bounds a list of nodes within a sentence, in bytes.
const maxHostlistLength = 60

// listNodes returns a host list, or the first few names if that is too long.
func listNodes(names []string, of []int) string {
	if list := textfmt.Hostlist(namesOf(names, of)); len(list) <= maxHostlistLength {
		return list
	}
	return textfmt.List(namesOf(names, of), 4)
}

// downgrade makes c inconclusive, for the given reason.
func (c *Culprit) downgrade(why string) {
	c.Verdict, c.Confidence = record.Unknown, record.ConfidenceLow
	c.Why = append(c.Why, why)
}

// formatDistinct formats two bandwidths with enough digits to show that they differ.
func formatDistinct(a, b float64) (string, string) {
	x, y := formatGBps(a), formatGBps(b)
	if x != y || a == b || max(a, b) <= FailedGBps {
		return x, y
	}
	x, y = textfmt.Distinct(a, b)
	return x + " GB/s", y + " GB/s"
}
