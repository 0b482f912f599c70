package record

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/reports/base/textfmt"
)

// Format is the version of the record format that this release writes. Readers accept every version up to their
// own.
const Format = 1

// Result is one size of one operation in one launch. It is stored as one line of JSON. Times are stored and
// bandwidths are derived. A value that does not apply or was not measured is absent, never zero.
type Result struct {
	Format    int       `json:"format"`             // version of the record format
	Revision  int       `json:"revision,omitempty"` // see Revision; package store sets it
	Time      time.Time `json:"time,omitzero"`
	Ended     time.Time `json:"ended,omitzero"`    // absent in files of older releases
	Run       string    `json:"run"`               // id of the busbw run
	Launch    int       `json:"launch"`            // 0, 1, …; each launch restarts all ranks
	Verb      string    `json:"verb,omitempty"`    // busbw command that measured it: "run", "sweep", …
	Planned   int       `json:"planned,omitempty"` // number of records planned for the run
	Op        string    `json:"op"`                // "all_reduce", …
	Algorithm string    `json:"algorithm"`
	Auto      bool      `json:"auto,omitempty"` // the algorithm was chosen by "auto"
	Engine    string    `json:"engine"`         // NativeEngine, or another of that list
	Scope     string    `json:"scope"`          // "intra", "cross", "global"
	Link      string    `json:"link"`           // "memory", "tcp", "memory+verbs", …
	Memory    string    `json:"memory"`         // MemoryHost, or a GPU's: "cuda", "hip"
	Dtype     string    `json:"dtype"`
	Redop     string    `json:"redop,omitempty"`
	Root      *int      `json:"root,omitempty"`
	Ranks     int       `json:"ranks"`            // per group; 0 if an import does not know
	Nodes     int       `json:"nodes"`            // in the run
	Groups    int       `json:"groups"`           // that ran concurrently
	Pairs     []Pair    `json:"pairs,omitempty"`  // PairScope: the nodes of each group
	Blocks    [][]int   `json:"blocks,omitempty"` // groups of whole nodes: the nodes of each, as indices in Hosts
	Bytes     int64     `json:"bytes"`            // size of the whole buffer
	Asked     int64     `json:"asked,omitempty"`  // requested size, if rounding to whole blocks changed it
	Count     int64     `json:"count"`            // elements, as nccl-tests counts them
	InPlace   bool      `json:"in_place"`

	Split *Split `json:"split,omitempty"` // GlobalScope: how the ranks were cut into groups; absent: one group

	// CopyOf is the scope of the result that this one repeats. On one node, intra and global are one group, which is measured once.
	CopyOf string `json:"copy_of,omitempty"`

	Logged *Logged `json:"logged,omitempty"` // with --workload: the calls of the job that the case stands for

	LongRound bool       `json:"long_round,omitempty"` // PairScope: part of the search for unsteady ports
	Series    int        `json:"series,omitempty"`     // long rounds with the same number kept their connections
	Suspect   *Pair      `json:"suspect,omitempty"`    // a long round of a trial: the port of its A is the suspect
	Alone     bool       `json:"alone,omitempty"`      // a watch or soak has repeated this pair, which was slow in the same round
	PairPorts *PairPorts `json:"pair_ports,omitempty"` // PairScope; absent in old results, and if only NCCL knows the ports

	Layout string `json:"layout,omitempty"` // NCCL engine: Processes or Threads; in an import, absent unless the log shows it

	Schedules int     `json:"schedule_version,omitempty"` // native engine: ScheduleVersion; absent in earlier releases
	NICs      *NICUse `json:"nics,omitempty"`             // absent unless a group spans nodes and has several NICs on one
	// TreeOfNodes is set if a single double tree connected nodes with several ranks; see schedule.Shape.
	TreeOfNodes bool `json:"tree_of_nodes,omitempty"`

	// Options of nccl-tests that change what is measured. Variant describes them.
	GraphLaunches int    `json:"graph_launches,omitempty"` // -G: replays of a CUDA graph of the iterations
	Unalign       int    `json:"unalign,omitempty"`        // -u: offset of the buffers, in elements
	NullStream    bool   `json:"null_stream,omitempty"`    // -y: on CUDA's default stream
	Average       string `json:"average,omitempty"`        // -a: how Seconds combine the ranks; absent: the slowest
	// CPUSeconds is the time that the host takes to queue one collective (-C).
	CPUSeconds *float64 `json:"cpu_seconds,omitempty"`
	// EndsOnly is set if only the ends of the queued iterations were timed, as nccl-tests does. Seconds then has one
	// sample, which is the mean of Batch iterations. Other results of busbw that are Pipelined on GPUs have a timed event
	// after each sample. With GraphLaunches, each sample is the mean of Batch iterations; old results lack that.
	EndsOnly bool `json:"ends_only,omitempty"`
	Batch    int  `json:"batch,omitempty"`
	// EmptyRows is set if the run measured the sizes that nccl-tests rounds down to 0 as it does, with Bytes 0.
	EmptyRows bool `json:"empty_rows,omitempty"`

	Mode       string      `json:"mode"`                     // how iterations are separated: Pipelined, or another of that list
	Start      string      `json:"start,omitempty"`          // "agreed" if times count from a common start; absent if from each rank's own
	GPUWait    string      `json:"gpu_wait,omitempty"`       // after what a rank waited for its GPU; absent in host memory and in imports
	Aggregate  int         `json:"aggregate"`                // collectives per timed iteration; Seconds are per collective
	Seconds    []float64   `json:"seconds,omitempty"`        // time of each iteration, until the slowest rank is done
	Warmup     int         `json:"warmup"`                   // discarded iterations
	Settled    bool        `json:"settled"`                  // two windows of the warm-up agreed
	RankP50    []float64   `json:"rank_p50,omitempty"`       // median of each rank in seconds, group-major
	RankP99    []float64   `json:"rank_p99,omitempty"`       // latency tests of pairs: the 99th percentile, ordered like RankP50
	RankMean   []float64   `json:"rank_mean,omitempty"`      // bandwidth tests of pairs: total time over messages, ordered like RankP50
	PortFaults []PortFault `json:"port_faults,omitempty"`    // PairScope, with Error: the ports that could not use GPU memory
	Devices    []Device    `json:"devices,omitempty"`        // DeviceScope: the tested device, then the GPU at the other end, if any
	Skew       *float64    `json:"skew,omitempty"`           // median of (last start − first start), in seconds
	Wrong      *int64      `json:"wrong,omitempty"`          // wrong elements; absent if not checked
	AtLeast    bool        `json:"wrong_at_least,omitempty"` // Wrong is a lower bound: the log gives no count
	WrongNodes []int       `json:"wrong_nodes,omitempty"`    // the nodes of the groups with wrong data, as indices in Hosts
	BusyNodes  []int       `json:"busy_nodes,omitempty"`     // the nodes whose CPUs were too busy for this test, as indices in Hosts
	Predicted  *float64    `json:"predicted,omitempty"`      // by the model, in seconds
	RunnerUp   *RunnerUp   `json:"runner_up,omitempty"`      // the second choice of auto
	// Expected is the interval of a prediction without a measurement: low and high, in seconds.
	Expected  *[2]float64 `json:"expected,omitempty"`
	Model     *Model      `json:"model,omitempty"` // absent unless busbw plan wrote the record
	Limit     *Limit      `json:"limit,omitempty"`
	Reference *Reference  `json:"reference,omitempty"` // only of a copy in DeviceScope
	Verbs     *Verbs      `json:"verbs,omitempty"`     // absent if no data went over RC queue pairs
	// Staged is the share, 0 to 1, of the bytes that GPU ranks sent without peer access that passed through
	// host memory at either end. 0 over queue pairs is GPUDirect RDMA. Absent: no such bytes, or not counted.
	Staged   *float64     `json:"staged,omitempty"`
	Waits    *Waits       `json:"waits,omitempty"`    // absent in host memory and on NCCL
	Cost     Cost         `json:"cost,omitzero"`      // only on NCCL
	NVLink   *NVLinkUsage `json:"nvlink,omitempty"`   // absent if no GPU has counters
	Counters []Counter    `json:"counters,omitempty"` // hardware counters that changed during the measurement
	Readings []Reading    `json:"readings,omitempty"` // sensors and counters of the nodes, in a repeated measurement
	Thinned  int          `json:"thinned,omitempty"`  // number of iterations, if Seconds has only evenly spaced quantiles

	Stated       *Stated           `json:"stated,omitempty"`    // the values printed in an imported log
	Config       map[string]string `json:"config,omitempty"`    // settings in effect, by NCCL's or busbw's name
	Effective    map[string]string `json:"effective,omitempty"` // their effects, as the ranks report them; see docs/reference/record.md
	Defaults     NodeSettings      `json:"defaults,omitempty"`  // the variables that nodes set, not the job
	Gaps         Gaps              `json:"gaps,omitempty"`      // what the result does not cover
	Notes        []string          `json:"notes,omitempty"`
	Hosts        []string          `json:"hosts,omitempty"`         // by node
	RankNodes    []int             `json:"rank_nodes,omitempty"`    // training job: the index in Hosts of each rank's node
	OneMachine   bool              `json:"one_machine,omitempty"`   // all nodes share a network namespace, so no NIC or cable is involved
	Behind       *Straggler        `json:"behind,omitempty"`        // absent if the run did not probe pairs
	GPUProcesses []Finding         `json:"gpu_processes,omitempty"` // on the ranks' GPUs; only in the first record of a launch
	Inventory    Inventory         `json:"inventory,omitempty"`     // only in the first record of a launch
	Network      Network           `json:"network,omitzero"`        // of most nodes; only in an acceptance, or with a profile
	NICSlots     []NICSlot         `json:"nic_slots,omitempty"`     // beside Network, if the NICs of a node are in unequal slots
	Minimum      float64           `json:"min_gb_per_s,omitempty"`  // --min of the run
	Profile      *RunProfile       `json:"profile,omitempty"`       // only in the first record that a run has stored
	PairLimits   *PairLimits       `json:"pair_limits,omitempty"`   // only in the first record of a pair test
	Incident     *Incident         `json:"incident,omitempty"`      // present if the record is not a measurement
	Source       string            `json:"source"`                  // "busbw VERSION"
	Error        string            `json:"error,omitempty"`         // why this size has no result

	// HostNames holds the nodes' own host names, by their names in Hosts, where those differ. A launch stores them once.
	HostNames map[string]string `json:"host_names,omitempty"`
	// ResumedOn is the host that has resumed the run under the name in Hosts. A launch stores it once.
	ResumedOn string `json:"resumed_on,omitempty"`

	ErrorKind   string `json:"error_kind,omitempty"`   // ErrorHang, ErrorRefused, ErrorOccupied or ErrorBusyCPU; absent for other errors
	LoweredFrom int64  `json:"lowered_from,omitempty"` // the largest size asked for, in bytes, if the GPUs have too little memory for it

	ErrorCause ErrorCause `json:"error_cause,omitzero"` // absent unless NCCL's warnings explain Error
}

// PairPorts describes the ports or interfaces of the nodes in a pair test.
type PairPorts struct {
	Count  int      `json:"count"`            // on the median node
	Shared bool     `json:"shared,omitempty"` // some ranks have the same port, and only one of them used it at a time
	Fewer  []string `json:"fewer,omitempty"`  // the hosts whose ranks share fewer ports than Count

	// Lacking are those of Fewer that have the ranks and the GPU model of most nodes, and so should have their ports too.
	Lacking []string `json:"lacking,omitempty"`
}

// RunProfile is the profile that busbw run was given.
type RunProfile struct {
	Flag    string `json:"flag,omitempty"`    // --profile; absent if --network has implied auto
	YAML    string `json:"yaml,omitempty"`    // of a profile other than auto, whose file may change
	Network string `json:"network,omitempty"` // --network
}

// PairLimits are the limits that busbw pairs or busbw accept was given.
type PairLimits struct {
	GBps             float64 `json:"min_gb_per_s,omitempty"`         // --min
	BothGBps         float64 `json:"min_both_gb_per_s,omitempty"`    // --min-both
	Oversubscription float64 `json:"max_oversubscription,omitempty"` // --max-oversubscription
	Profile          string  `json:"profile,omitempty"`              // the YAML of --profile, whose file may change
	ProfileFlag      string  `json:"profile_flag,omitempty"`         // --profile itself; absent in old results
	Rounds           int     `json:"rounds,omitempty"`               // --rounds
	LineGBps         float64 `json:"line_gb_per_s,omitempty"`        // of the data interfaces in an acceptance

	Leaves map[string]string `json:"leaves,omitempty"` // by node: its leaf switch, from --leaves or the cable map
}

// Straggler is the outcome of the short pair test before a run.
type Straggler struct {
	Slow bool   `json:"slow"` // a node or NIC is slow
	Text string `json:"text"` // which, and by how much
}

// ScheduleVersion is the version of the native engine's schedules. Since 1, rings and trees have a channel for each NIC,
// and GPUs have their own piece sizes. Since 2, a tree also connects nodes, not ranks, if they use one NIC.
const ScheduleVersion = 2

// NICUse is how many of a node's NICs a schedule uses. A rank's bundle of ports counts as one.
type NICUse struct {
	Used      int `json:"used"` // in the direction that has the fewest
	Available int `json:"available"`
	Rails     int `json:"rails,omitempty"` // separate rings or trees; absent if one goes through all ranks
}

// RunnerUp is the algorithm that the model predicted to be second fastest.
type RunnerUp struct {
	Algorithm string  `json:"algorithm"`
	Slower    float64 `json:"slower"` // its predicted time divided by that of the chosen algorithm
}

// GPUModel is the key in Result.Effective for the model of the GPUs that held the buffers.
const GPUModel = "gpu model"

// NCCLWarnings is the key in Result.Effective for NCCL's distinct warnings, which WarningSeparator joins.
const (
	NCCLWarnings     = "nccl warnings"
	WarningSeparator = " | "
)

// Pair is two nodes that were measured together, by their indices in Result.Hosts. Rank 0 of the group is on A and
// rank 1 on B. Rail is the local index of both ranks.
type Pair struct {
	A    int `json:"a"`
	B    int `json:"b"`
	Rail int `json:"rail"`
}

// Limit is the highest busbw per rank that the hardware allows.
type Limit struct {
	Name string  `json:"name"` // "memory bandwidth", "loopback stream"
	GBps float64 `json:"gb_per_s"`
	How  string  `json:"how"` // how it was determined
	// Rate is the raw rate of the hardware in GB/s, from which GBps follows for this operation and these ranks. It
	// is 0 in files of older releases.
	Rate float64 `json:"rate_gb_per_s,omitempty"`
	Each string  `json:"each,omitempty"` // Rate is per "node" or "rank"; absent: per machine
	// Line is the part of a node's line rate that one group has, unless the other fields show it; see Result.LineRate.
	Line LineRate `json:"line_rate,omitzero"`
}

// Verbs describes the queue pairs that carried the data between nodes.
type Verbs struct {
	Rails      []string `json:"rails"`      // by global rank, in pair tests by node and rail: "mlx5_0:1 GID 3: 10.0.0.1 v2"
	QPs        int      `json:"qps"`        // per connection
	MTU        int      `json:"mtu"`        // the smallest that any two peers agreed on, in bytes
	Attributes []string `json:"attributes"` // distinct queue pair attributes, as the devices report them

	Substitutes []Substitute `json:"substitutes,omitempty"`
}

// Substitute is a rail whose own port is down, so that its rank uses another. Pair tests do not measure it.
type Substitute struct {
	Node int    `json:"node"` // index in Result.Hosts
	Rail int    `json:"rail"`
	Port string `json:"port"` // the one that is down: "mlx5_2:1"
}

// NVLinkUsage is the NVLink traffic of the GPU that sent most. It covers the timed iterations and the barriers
// between them.
type NVLinkUsage struct {
	Where string   `json:"where"` // "node1 GPU3"
	GBps  float64  `json:"gb_per_s"`
	Share *float64 `json:"share,omitempty"` // of its link rate per direction; absent if unknown
}

// Counter is the increase of a hardware counter during a measurement, over all devices of all nodes.
type Counter struct {
	Name      string `json:"name"`                // as the device names it: "port_xmit_discards", "hw_counters/out_of_sequence"
	Add       uint64 `json:"add"`                 // sum over all devices
	Devices   int    `json:"devices"`             // devices on which it increased
	Most      string `json:"most"`                // device with the largest increase: "node 3 (gpu4) mlx5_0:1"
	MostAdd   uint64 `json:"most_add"`            // the increase on that device
	Saturated bool   `json:"saturated,omitempty"` // it is stuck at its maximum on some device
}

// Reading is a sensor value of a node, such as a temperature or clock, or the increase of a counter since the
// previous round.
type Reading struct {
	Node   string  `json:"node,omitempty"`
	Name   string  `json:"name"` // "GPU 3 temperature", "mlx5_0:1 symbol_error"
	Unit   string  `json:"unit,omitempty"`
	Value  float64 `json:"value"`
	Counts bool    `json:"counts,omitempty"` // a counter; absent from rounds in which it did not change
}

// Check validates a record from an untrusted source.
func (r *Result) Check() error {
	switch {
	case r.Format > Format:
		return fmt.Errorf("%w: %d, and this busbw reads formats up to %d; use a newer busbw", ErrNewer, r.Format, Format)
	case r.Format < 1:
		return errors.New("not a busbw result: it has no format number")
	case r.Op == "":
		return errors.New("it has no op")
	case r.Ranks < 1 && (r.Stated == nil || r.Ranks < 0) || r.Nodes < 0 || r.Groups < 0 || max(r.Ranks, r.Nodes, r.Groups) > MaxRanks:
		return fmt.Errorf("%d ranks, %d nodes, %d groups: expected at least 1 rank and at most %d of each", r.Ranks,
			r.Nodes, r.Groups, MaxRanks)
	case r.Planned < 0 || r.Batch < 0:
		return fmt.Errorf("%d records planned, a batch of %d iterations: expected no negative number", r.Planned, r.Batch)
	case r.Minimum < 0 || r.Minimum > MaxNumber:
		return fmt.Errorf("minimum of %g GB/s: expected 0 to %g", r.Minimum, MaxNumber)
	case r.Bytes < 0 || r.Asked < 0 || r.Count < 0:
		return fmt.Errorf("%d bytes, %d asked for, count %d: expected no negative number", r.Bytes, r.Asked, r.Count)
	case r.Wrong != nil && *r.Wrong < 0:
		return fmt.Errorf("wrong is %d: expected at least 0", *r.Wrong)
	case r.Limit.validate() != nil:
		return r.Limit.validate()
	case r.Reference != nil && !(r.Reference.GBps >= 0 && r.Reference.GBps <= MaxNumber):
		return fmt.Errorf("reference of %g GB/s: expected 0 to %g", r.Reference.GBps, MaxNumber)
	case r.Staged != nil && !(*r.Staged >= 0 && *r.Staged <= 1):
		return fmt.Errorf("staged share is %g: expected 0 to 1", *r.Staged)
	case r.Skew != nil && !isValidTime(*r.Skew):
		return fmt.Errorf("skew of %g s: expected a time", *r.Skew)
	case r.CPUSeconds != nil && !isValidTime(*r.CPUSeconds):
		return fmt.Errorf("CPU time of %g s: expected a time", *r.CPUSeconds)
	case r.Predicted != nil && !isValidTime(*r.Predicted):
		return fmt.Errorf("prediction of %g s: expected a time", *r.Predicted)
	case r.RunnerUp != nil && !(r.RunnerUp.Slower >= MinNumber && r.RunnerUp.Slower <= MaxNumber):
		return fmt.Errorf("the runner-up is %g times slower: expected %g to %g", r.RunnerUp.Slower, MinNumber, MaxNumber)
	case r.Expected != nil && !(isValidTime(r.Expected[0]) && isValidTime(r.Expected[1]) && r.Expected[0] <= r.Expected[1]):
		return fmt.Errorf("prediction interval %g to %g s: expected two times, the lower first", r.Expected[0], r.Expected[1])
	}
	for i, p := range r.Pairs {
		if n := len(r.Hosts); len(r.Pairs) != r.Groups || p.A < 0 || p.A >= n || p.B < 0 || p.B >= n || p.A == p.B ||
			p.Rail < 0 || p.Rail > MaxRanks {
			return fmt.Errorf("pair %d of %d is %+v, with %d hosts and %d groups: expected two of the hosts for each group",
				i, len(r.Pairs), p, n, r.Groups)
		}
	}
	if err := r.Model.check(); err != nil {
		return err
	}
	if r.Stated != nil {
		if err := r.Stated.check(); err != nil {
			return err
		}
	}
	for i, s := range r.Seconds {
		if !isValidTime(s) {
			return fmt.Errorf("seconds[%d] is %g: expected a time", i, s)
		}
	}
	for i, s := range r.RankP50 {
		if !isValidTime(s) {
			return fmt.Errorf("rank_p50[%d] is %g: expected a time", i, s)
		}
	}
	for i, s := range r.RankP99 {
		if !isValidTime(s) {
			return fmt.Errorf("rank_p99[%d] is %g: expected a time", i, s)
		}
	}
	for i, s := range r.RankMean {
		if !isValidTime(s) {
			return fmt.Errorf("rank_mean[%d] is %g: expected a time", i, s)
		}
	}
	return cmp.Or(r.checkSplit(), r.Logged.Check(), r.checkNodeIndices(), r.Waits.check(), r.Cost.Check())
}

// checkNodeIndices checks that blocks and port faults refer to hosts of the result.
func (r *Result) checkNodeIndices() error {
	if len(r.Blocks) > 0 && len(r.Blocks) != r.Groups {
		return fmt.Errorf("%d blocks: expected one for each of the %d groups", len(r.Blocks), r.Groups)
	}
	for i, block := range r.Blocks {
		for _, node := range block {
			if node < 0 || node >= len(r.Hosts) {
				return fmt.Errorf("block %d has node %d: expected an index of the %d hosts", i, node, len(r.Hosts))
			}
		}
	}
	for _, node := range r.WrongNodes {
		if node < 0 || node >= len(r.Hosts) {
			return fmt.Errorf("wrong data on node %d: expected an index of the %d hosts", node, len(r.Hosts))
		}
	}
	for i, f := range r.PortFaults {
		if f.Node < 0 || f.Node >= len(r.Hosts) || f.Rail < 0 || f.Rail > MaxRanks {
			return fmt.Errorf("port fault %d has node %d and rail %d: expected a port of one of the %d hosts",
				i, f.Node, f.Rail, len(r.Hosts))
		}
	}
	return nil
}

// PortFault is a port that could not use its GPU's memory in a pair test.
type PortFault struct {
	Node  int    `json:"node"` // index in Result.Hosts
	Rail  int    `json:"rail"`
	Error string `json:"error"`
}

// IsPrediction reports whether r is a prediction without a measurement.
func (r *Result) IsPrediction() bool {
	return r.Error == "" && len(r.Seconds) == 0 && r.Predicted != nil
}

// Bounds of valid numbers. They keep all derived values finite.
const (
	MinNumber = 1e-15
	MaxNumber = 1e15
)

// isValidTime reports whether s is a plausible number of seconds. A coarse clock can give 0.
func isValidTime(s float64) bool { return s == 0 || s >= MinNumber && s <= MaxNumber }

// MaxRanks bounds ranks, nodes and groups. It is far above any cluster, and the product of two such numbers fits an
// int64.
const MaxRanks = 1 << 24

// ErrNewer is the error for a record that a later release wrote in a newer format.
var ErrNewer = errors.New("newer record format")

// HasWrongData reports whether validation failed in any of the results. A run then exits with status 3.
func HasWrongData(results []Result) bool {
	return hasAny(results, (*Result).HasWrongData)
}

// Key identifies the case of r. It is equal for results that differ only in launch and samples.
func (r *Result) Key() string {
	key := make([]byte, 0, 256)
	for _, text := range [...]string{r.Run, r.Op, r.Algorithm, r.Engine, r.Scope, r.Memory, r.Dtype, r.Redop, r.Mode + r.Variant()} {
		key = appendKeyText(key, text)
	}
	key = appendKeyNumbers(key, int64(r.Ranks), int64(r.Nodes), int64(r.Groups), r.RowBytes(), int64(r.Aggregate))
	key = strconv.AppendBool(strconv.AppendBool(key, r.Auto), r.InPlace)
	if r.Root != nil {
		key = appendKeyNumbers(key, int64(*r.Root))
	}
	for _, p := range r.Pairs {
		key = appendKeyNumbers(append(key, 'p'), int64(p.A), int64(p.B), int64(p.Rail))
	}
	names := slices.AppendSeq(make([]string, 0, 16), maps.Keys(r.Config))
	slices.Sort(names)
	for _, name := range names {
		key = appendKeyText(appendKeyText(append(key, 'c'), name), r.Config[name])
	}
	return string(key)
}

// appendKeyText ends a text with its length, so that no two lists of texts give the same key.
func appendKeyText(key []byte, text string) []byte {
	return appendKeyNumbers(append(append(key, text...), 0), int64(len(text)))
}

func appendKeyNumbers(key []byte, numbers ...int64) []byte {
	for _, n := range numbers {
		key = append(strconv.AppendInt(key, n, 10), ' ')
	}
	return key
}

// RequestedAlgorithm returns "auto" or the algorithm that the user named.
func (r *Result) RequestedAlgorithm() string {
	if r.Auto {
		return "auto"
	}
	return r.Algorithm
}

// RequestedBytes returns the size before rounding. Tables match the rows of different scopes by it.
func (r *Result) RequestedBytes() int64 {
	if r.Asked > 0 {
		return r.Asked
	}
	return r.Bytes
}

// RowBytes tells the sizes of a run apart. With EmptyRows, sizes that round to the same Bytes each have a row, as in nccl-tests.
func (r *Result) RowBytes() int64 {
	if r.EmptyRows {
		return r.RequestedBytes()
	}
	return r.Bytes
}

// SizeText returns the formatted size, or textfmt.None if it is unknown.
func (r *Result) SizeText() string {
	if !r.HasSize() {
		return textfmt.None
	}
	return textfmt.Size(r.NominalBytes())
}

// LinkTest reports whether r measures queue pairs (busbw link) and not a collective.
func (r *Result) LinkTest() bool { return r.Verb == LinkVerb }

// IsPairOrDeviceTest reports whether r tests single ports or devices, and so is no collective of a job.
func (r *Result) IsPairOrDeviceTest() bool { return r.Scope == PairScope || r.Scope == DeviceScope }

// OnNCCL reports whether NCCL ran the collective, with or without registered buffers.
func (r *Result) OnNCCL() bool {
	return r.Engine == NCCLEngine || r.Engine == NCCLLocal || r.Engine == NCCLSymmetry
}

// UsesLink reports whether link is one of the parts of r.Link.
func (r *Result) UsesLink(link string) bool {
	return slices.Contains(strings.Split(r.Link, "+"), link)
}

// InGPU reports whether the buffers were in GPU memory.
func (r *Result) InGPU() bool { return r.Memory != "" && r.Memory != MemoryHost }

// HasStandardScope reports whether r is a collective of scope intra, cross or global.
func (r *Result) HasStandardScope() bool {
	return !r.LinkTest() && (r.Scope == IntraScope || r.Scope == CrossScope || r.Scope == GlobalScope)
}

// NodesPerGroup returns the number of nodes that one group spans.
func (r *Result) NodesPerGroup() int {
	switch {
	case r.Scope == IntraScope:
		return 1
	case r.Split != nil:
		return r.Split.Nodes
	}
	return max(1, r.Nodes)
}

// Thin replaces the times by n evenly spaced quantiles, including the minimum and maximum, so that a run of several
// days does not fill the disk. An odd n keeps the median.
func (r *Result) Thin(n int) {
	if len(r.Seconds) <= n {
		return
	}
	sorted := slices.Sorted(slices.Values(r.Seconds))
	r.Thinned, r.Seconds = len(sorted), make([]float64, n)
	for i := range n {
		at := float64(i) * float64(len(sorted)-1) / float64(n-1)
		low := int(at)
		r.Seconds[i] = sorted[low] + (at-float64(low))*(sorted[min(low+1, len(sorted)-1)]-sorted[low])
	}
}

// Period returns when the first of the results began and the last one ended. Both are zero if no result has a time.
func Period(results []Result) (first, last time.Time) {
	for i := range results {
		r := &results[i]
		if r.Time.IsZero() || r.Time.Unix() == 0 {
			continue
		}
		if first.IsZero() || r.Time.Before(first) {
			first = r.Time
		}
		last = slices.MaxFunc([]time.Time{last, r.Time, r.Ended}, time.Time.Compare)
	}
	return first, last
}

// HasWrongData reports whether validation failed. The times are then meaningless.
func (r *Result) HasWrongData() bool { return r.Wrong != nil && *r.Wrong > 0 }

// Placement returns "in place" or "out of place".
func (r *Result) Placement() string {
	if r.InPlace {
		return "in place"
	}
	return "out of place"
}

// ScopeOrder returns the position of a scope in tables: intra, cross, global, then all others.
func ScopeOrder(scope string) int {
	known := []string{IntraScope, CrossScope, GlobalScope}
	if i := slices.Index(known, scope); i >= 0 {
		return i
	}
	return len(known)
}

// ScopeMeaning explains intra, cross and global in a few words. It returns "" for other scopes.
func ScopeMeaning(scope string) string {
	switch scope {
	case IntraScope:
		return "within a node"
	case CrossScope:
		return "between nodes"
	case GlobalScope:
		return "all ranks"
	}
	return ""
}
