package bench

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/collectives/ncclenv"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/record"
	"busbw/reports/record/workload"
)

// Request describes what to measure.
type Request struct {
	Verb               string // the busbw command
	Planned            int    // total number of results of the run; 0: unknown
	Ops                []schedule.Op
	Algorithms         []string // names, or "auto"
	Scopes             []string
	Only               []Test  // if set, the other combinations of Ops and Scopes are left out
	SkipLimits         bool    // skip measuring the hardware limits, which saturates memory for a moment
	SkipDuplicateScope bool    // skip scope global if it has the same ranks as cross
	Sizes              []int64 // bytes, ascending
	MayLowerSizes      bool    // Sizes are a range, which ends earlier on GPUs with too little memory
	LoweredFrom        int64   // the largest size of that range, if it does
	Dtype              reduce.Dtype
	Redop              reduce.Op
	Root               int
	AllDtypes          bool             // measure every type instead of Dtype
	NoFP8              string           // with MayOmitFP8: why the 8-bit floats are left out on NCCL; "": they are measured
	AllRedops          bool             // measure every reduction instead of Redop
	AllRoots           bool             // measure every root instead of Root
	Split              record.SplitRule // cuts scope global into groups
	Workload           []workload.Test  // if set, these are measured instead of Ops, Scopes, Sizes and Dtype; see SetWorkload
	Room               int64            // with Workload: the bytes that a rank's buffers may take; 0: unknown
	InPlace            []bool           // false: out of place
	Iterations         int              // timed iterations per size; 0: as many as fit Time
	Time               time.Duration
	Warmup             int // iterations; −1: until two windows agree
	Aggregate          int // collectives per timed iteration
	Checks             int // validation rounds per size; 0: none
	Mode               string
	GraphLaunches      int               // -G: replays of a CUDA graph of the iterations; 0: no graph
	Unalign            int               // -u: offset of the buffers, in elements
	NullStream         bool              // -y: use CUDA's default stream
	Average            string            // -a: a value of Result.Average
	TimesEach          bool              // -I, -J: time each iteration, even if only their mean is shown
	EmptyRows          bool              // measure the sizes that nccl-tests rounds down to 0 as it does, and skip none
	AsProgram          bool              // --as: it runs wherever nccl-tests runs, so the barriers need no RDMA
	CPUTime            bool              // -C: also measure the time to queue a collective
	Rotate             bool              // rotate through a larger region, so that buffers do not stay in the caches
	Huge               bool              // request transparent huge pages
	NoGraph            bool              // do not replay small sizes as CUDA graphs
	Memory             string            // one of Memories; "": host
	NamesGPUs          bool              // -g: with MemoryAuto, GPUs that cannot be used are an error
	Engines            []string          // from settings.Engines; empty: native
	Register           []string          // NCCL buffer registration modes, from launch.RegisterModes; empty: none
	NCCL               map[string]string // environment for the NCCL engine
	Tuner              string            // rules for busbw's tuner plugin
	Layout             string            // of the NCCL engine: one of record.Layouts; "": processes
	Timeout            time.Duration
	Rails              []string                       // RDMA ports assigned to a node's ranks round-robin; empty: the nearest to each GPU
	Uncabled           func(host, device string) bool // reports the NICs that are down on purpose; may be nil
	MaxPorts           int                            // RDMA ports per rank if Rails is empty; 0: all ports of its GPU
	Given              []string                       // names of settings that a sweep sets; they override the nodes' files
	Settings           map[string]string
	Notes              []string // environment settings that do not apply
	// Trace, if not nil, receives the timeline of one extra run of each case.
	Trace func(record.Timeline) error
}

// A Test is an operation in a scope.
type Test struct {
	Op    schedule.Op
	Scope string
}

// opsOf returns the operations to measure in a scope.
func (r *Request) opsOf(scope string) []schedule.Op {
	isLeftOut := func(op schedule.Op) bool { return r.Only != nil && !slices.Contains(r.Only, Test{op, scope}) }
	return slices.DeleteFunc(slices.Clone(r.Ops), isLeftOut)
}

// env returns the parsed Settings.
func (r *Request) env() ncclenv.Config { return ncclenv.From(r.Settings) }

// Valid returns an error if the request is invalid on any cluster.
func (r *Request) Valid() error {
	for _, a := range r.Algorithms {
		if a != record.AutoAlgorithm && !isAlgorithm(a) {
			return fmt.Errorf("unknown algorithm %q; the algorithms are auto, %s", a, strings.Join(Algorithms(), ", "))
		}
	}
	for _, s := range r.Scopes {
		if !slices.Contains(launch.Scopes(), s) {
			return fmt.Errorf("unknown scope %q; the scopes are %s", s, strings.Join(launch.Scopes(), ", "))
		}
	}
	for _, e := range r.Engines {
		if !slices.Contains(settings.Engines(), e) {
			return fmt.Errorf("unknown engine %q; the engines are %s", e, strings.Join(settings.Engines(), ", "))
		}
	}
	for _, how := range r.Register {
		if !slices.Contains(launch.RegisterModes(), how) {
			return fmt.Errorf("unknown --register %q; expected %s", how, strings.Join(launch.RegisterModes(), ", "))
		}
		if how != launch.RegisterNone && !r.OnNCCL() {
			return fmt.Errorf("--register %s requires --engine nccl", how)
		}
	}
	if r.OnNCCL() && r.Memory == record.MemoryHost {
		return fmt.Errorf("--engine nccl needs GPU memory: omit --memory host")
	}
	if r.Memory != "" && !slices.Contains(Memories(), r.Memory) {
		return fmt.Errorf("unknown memory %q; expected %s", r.Memory, strings.Join(Memories(), ", "))
	}
	for _, op := range r.Ops {
		if _, err := settings.AllowedAlgorithms(r.env().Algo, op); err != nil {
			return err
		}
	}
	switch {
	case len(r.Ops) == 0 || len(r.Algorithms) == 0 || len(r.Scopes) == 0:
		return fmt.Errorf("give at least one operation, one algorithm and one scope")
	case r.Iterations < 0 || r.Iterations > 1_000_000:
		return fmt.Errorf("-n %d: expected 0 to 1000000 iterations", r.Iterations)
	case r.Warmup < -1 || r.Warmup > 1_000_000:
		return fmt.Errorf("-w %d: expected -1 to 1000000 iterations", r.Warmup)
	case r.Aggregate < 1 || r.Aggregate > 100_000:
		return fmt.Errorf("-m %d: expected 1 to 100000 collectives", r.Aggregate)
	case r.Checks < 0 || r.Checks > 1000:
		return fmt.Errorf("-c %d: expected 0 to 1000 rounds", r.Checks)
	case r.Root < 0:
		return fmt.Errorf("-r %d: expected a rank, or all", r.Root)
	case r.Time <= 0 || r.Timeout < 0:
		return fmt.Errorf("--time must be above 0 and --timeout not negative")
	}
	return nil
}

// RailsKey is the key in Settings under which --rails is recorded.
const RailsKey = "rails"
