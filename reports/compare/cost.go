package compare

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// SettingCost is what a setting takes from a job. Memory and start-up time are medians over the launches, for the
// operation and scope that need the most. What was not measured is absent.
type SettingCost struct {
	MemoryBytes    *float64 `json:"memory_bytes,omitempty"` // that NCCL took of one GPU
	StartupSeconds *float64 `json:"startup_s,omitempty"`
	Channels       int      `json:"channels,omitempty"` // the most at any size

	memory, startup []float64 // one per launch
	tests           []string  // the operations and scopes, sorted
}

// costOf returns the cost of a setting's results, or nil if they have none.
func costOf(results []Sample) *SettingCost {
	c, byTest := &SettingCost{}, map[string]map[launchID]record.Cost{}
	for i := range results {
		r := &results[i]
		if r.Error != "" || !r.InGPU() && !r.OnNCCL() {
			continue
		}
		test, launch := r.Op+" "+r.Scope, launchID{r.Run, r.Launch}
		if byTest[test] == nil {
			byTest[test] = map[launchID]record.Cost{}
		}
		byTest[test][launch] = byTest[test][launch].Max(r.Cost)
		c.Channels = max(c.Channels, channelsOf(r.Result))
	}
	c.tests = slices.Sorted(maps.Keys(byTest))
	for _, test := range c.tests {
		var memory, startup []float64
		for _, launch := range byTest[test] {
			if launch.Memory != nil {
				memory = append(memory, float64(launch.Memory.NCCL))
			}
			if launch.StartupSeconds > 0 {
				startup = append(startup, launch.StartupSeconds)
			}
		}
		if hasHigherMedian(memory, c.MemoryBytes) {
			c.memory, c.MemoryBytes = memory, new(stats.Median(memory))
		}
		if hasHigherMedian(startup, c.StartupSeconds) {
			c.startup, c.StartupSeconds = startup, new(stats.Median(startup))
		}
	}
	if c.memory == nil && c.startup == nil && c.Channels == 0 {
		return nil
	}
	return c
}

func hasHigherMedian(sample []float64, than *float64) bool {
	return len(sample) > 0 && (than == nil || stats.Median(sample) > *than)
}

// channelsOf returns the channels that the ranks report on either engine, or 0.
func channelsOf(r *record.Result) int {
	native, _ := strconv.Atoi(r.Effective["channels"])
	return max(native, loggedChannels(r))
}

// A costThreshold says when two costs clearly differ.
type costThreshold struct {
	amount, share float64 // the difference reaches both; share is of the lower cost
	launches      int     // of each side
}

// The thresholds are judgements of what a job would notice. Allocations repeat exactly, so one launch shows them.
// Start-up time varies with caches and with the last rank to arrive.
var (
	memoryThreshold  = costThreshold{amount: 16 << 20, share: 0.05, launches: 1}
	startupThreshold = costThreshold{amount: 0.1, share: 0.2, launches: stats.MinSamplesForInterval}
)

// excess returns by how much the median of mine exceeds that of other, or 0 unless they clearly differ. The difference
// must be significant; with too few launches for a test, the two must not overlap.
func (t costThreshold) excess(mine, other []float64) float64 {
	launches := min(len(mine), len(other))
	if launches < t.launches {
		return 0
	}
	a, b := stats.Median(mine), stats.Median(other)
	isClear := slices.Min(mine) > slices.Max(other) || slices.Max(mine) < slices.Min(other)
	if launches >= stats.MinSamplesForInterval {
		_, p := stats.MannWhitney(mine, other)
		isClear = p < significanceLevel
	}
	if !isClear || math.Abs(a-b) < max(t.amount, t.share*min(a, b)) {
		return 0
	}
	return a - b
}

// A costChange holds the clear differences of one cost from another. A saving is negative.
type costChange struct {
	mine, other     *SettingCost
	memory, startup float64 // bytes and seconds
	channels        int
	channelsText    string
}

// against compares two costs, either of which may be nil. NCCL keeps the connections of each operation, so sides that
// ran different ones cannot be compared.
func (c *SettingCost) against(other *SettingCost) costChange {
	if c == nil || other == nil || !slices.Equal(c.tests, other.tests) {
		return costChange{}
	}
	change := costChange{mine: c, other: other,
		memory: memoryThreshold.excess(c.memory, other.memory), startup: startupThreshold.excess(c.startup, other.startup)}
	if c.Channels > 0 && other.Channels > 0 {
		change.setChannels(c.Channels, other.Channels)
	}
	return change
}

func (c *costChange) setChannels(mine, other int) {
	c.channels, c.channelsText = mine-other, fmt.Sprintf("%d instead of %s", mine, textfmt.Count(other, "channel"))
}

// isLess reports whether the first difference, in the order of outweighs, is a saving.
func (c costChange) isLess() bool { return cmp.Or(c.memory, float64(c.channels), c.startup) < 0 }

// outweighs orders changes by their size. Memory comes first, because a job that lacks it cannot run.
func (c costChange) outweighs(other costChange) bool {
	bySize := func(a, b float64) int { return cmp.Compare(math.Abs(a), math.Abs(b)) }
	return cmp.Or(bySize(c.memory, other.memory), bySize(float64(c.channels), float64(other.channels)), bySize(c.startup, other.startup)) > 0
}

// text returns a sentence such as "B needs 814 MiB instead of 526 MiB of memory per GPU", or "" if nothing differs.
func (c costChange) text(subject string) string {
	var parts []string
	if c.memory != 0 {
		parts = append(parts, fmt.Sprintf("%s instead of %s of memory per GPU", c.mine.memoryText(), c.other.memoryText()))
	}
	if c.startup != 0 {
		parts = append(parts, fmt.Sprintf("%s instead of %s to start", c.mine.startupText(), c.other.startupText()))
	}
	if c.channels != 0 {
		parts = append(parts, c.channelsText)
	}
	if parts == nil {
		return ""
	}
	return subject + " needs " + textfmt.And(parts)
}

func (c *SettingCost) memoryText() string {
	switch {
	case c.MemoryBytes == nil:
		return textfmt.None
	case *c.MemoryBytes >= 1<<30:
		return fmt.Sprintf("%.2f GiB", *c.MemoryBytes/(1<<30))
	}
	return fmt.Sprintf("%.0f MiB", *c.MemoryBytes/(1<<20))
}

func (c *SettingCost) startupText() string {
	switch {
	case c.StartupSeconds == nil:
		return textfmt.None
	case *c.StartupSeconds < 0.01:
		return textfmt.Time(*c.StartupSeconds)
	}
	return fmt.Sprintf("%.2f s", *c.StartupSeconds)
}

// CostOfRun returns the line "cost" for the results of one setting.
func CostOfRun(results []record.Result) string {
	c := cmp.Or(costOf(samplesOf(results)), &SettingCost{})
	memory, startup := "GPU memory was not measured: that needs --engine nccl, and for each rank a GPU with its own memory", ""
	if c.MemoryBytes != nil {
		memory = "NCCL took " + c.memoryText() + " of memory per GPU"
	}
	if c.StartupSeconds != nil {
		startup = "start-up took " + c.startupText()
	}
	return textfmt.Clauses(memory, startup)
}

// costText describes the variant that adds most to the baseline's cost, and the one that saves most.
func (c *Comparison) costText() string {
	var largest, leanest costChange
	var largestText, leanestText string
	for side := 1; side < len(c.Sides); side++ {
		change := c.Sides[side].Cost.against(c.Sides[0].Cost)
		switch {
		case !change.isLess() && change.outweighs(largest):
			largest, largestText = change, change.text(c.label(side))
		case change.isLess() && change.outweighs(leanest):
			leanest, leanestText = change, change.text(c.label(side))
		}
	}
	return textfmt.Clauses(largestText, leanestText)
}

const costRule = "|---|--:|--:|--:|"

// costTables returns the table of each side's cost, unless none has one.
func costTables(sides []SideInfo) []Section {
	if sliceutil.All(sides, func(s SideInfo) bool { return s.Cost == nil }) {
		return nil
	}
	table := Section{Title: "cost", Heads: []string{"SETTING", "GPU MEMORY", "START-UP", "CHANNELS"},
		Foot: []string{"GPU MEMORY: what NCCL took. START-UP: creating the communicator, and its first collective. " +
			"Both are for the worst rank. CHANNELS: the most at any size."}}
	for _, s := range sides {
		c, channels := cmp.Or(s.Cost, &SettingCost{}), textfmt.None
		if c.Channels > 0 {
			channels = strconv.Itoa(c.Channels)
		}
		table.Rows = append(table.Rows, []string{textfmt.Sanitize(s.Label, 100), c.memoryText(), c.startupText(), channels})
	}
	return []Section{table}
}
