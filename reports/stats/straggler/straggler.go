// Package straggler decides whether a node, port, GPU or rank is slower than its peers.
//
// Different kinds of evidence need different thresholds: a full round of pair tests resolves 5 %, a single perftest
// run does not. Those that several commands share are in one table. Callers collect the measurements and
// name the kind of evidence; parsers and renderers have no thresholds of their own.
//
// The package holds the thresholds and the comparison. Package coordinator/pairs uses them to find which part of a
// fabric explains the slow pairs, and coordinator/drift to find when a part became slow.
package straggler

import (
	"math"
	"slices"
)

const (
	// MinPeers is the number of measurements from which their noise is estimated.
	MinPeers = 5
	// MaxNoiseShare is the margin, as a share of the median, above which measurements are too noisy to compare.
	MaxNoiseShare = 0.25
)

// Evidence is a kind of measurement that can be compared among peers.
type Evidence int

// The kinds of evidence. The table thresholds describes each.
const (
	PairBandwidth Evidence = iota
	SinglePair
	IsolatedPair
	PairLatency
	HostCopy
	HostCopyFault
	NVLinkBridge
	PortProbe
	PerftestRun
	GroupTime
	LinkTime
	RankTime
	CollectiveWait
	Drift
	DriftSpike
	PeerBandwidth
	GPUTransfer
	HostLoopback
	GPUCompute
	SharedLink
	LineRate
	SmallSet
	StagedCopy
	GPUMemoryTime
	DeviceDiagnosis
	LoopbackRate
	LargestSize

	numEvidence
)

// Metric is what a measurement counts, and thus on which side of its peers a straggler lies.
type Metric int

const (
	Bandwidth Metric = iota // a straggler has less
	Duration                // a straggler takes longer
	WaitTime                // a straggler waits less, because its peers have already arrived
)

// MedianRule selects the median of an even number of values.
type MedianRule int

const (
	// Interpolated is the mean of the two middle values. It is the default.
	Interpolated MedianRule = iota
	// Upper is the larger middle value. If half of the pairs of a fabric are slow, it is still the bandwidth of the
	// healthy ones, whereas the mean is a bandwidth that no pair has.
	Upper
	// Lower is the smaller middle value. It is for peers that may be faster by design, such as the NICs of one node:
	// a device is flagged only if most of its peers are faster.
	Lower
)

// threshold defines a straggler for one kind of evidence.
type threshold struct {
	What   string // the measurement and its peers
	Metric Metric
	// Margin is the fraction of the typical value by which a straggler must differ from it.
	Margin float64
	// Deviations, if not 0, widens the margin to this many standard deviations of the noise.
	Deviations float64
	Median     MedianRule
	Reason     string // why the margin has this value, or its source
}

// driftDeviations is the Deviations of Drift. It has a name because the manual's table of findings states it.
const driftDeviations = 3

// thresholds is never modified.
var thresholds = [numEvidence]threshold{
	PairBandwidth: {
		What:   "bandwidth of a port with several partners, against all pairs",
		Metric: Bandwidth, Margin: 0.05, Deviations: 3.5, Median: Upper,
		Reason: "healthy fabrics have very little noise; SuperBench uses 5 %, ClusterKit 7 %",
	},
	SinglePair: {
		What:   "one measurement of one pair, against all pairs",
		Metric: Bandwidth, Margin: 0.15, Median: Upper,
		Reason: "among many pairs, some are a few percent low by chance; those are measured again",
	},
	IsolatedPair: {
		What:   "one saved measurement of one pair, with a clear gap to all faster pairs",
		Metric: Bandwidth, Margin: 0.10, Median: Upper,
		Reason: "it cannot be repeated, and the gap shows that it is not the tail of the noise",
	},
	PairLatency: {
		What:   "small-message latency of a port, against all pairs",
		Metric: Duration, Margin: 1.1, Median: Upper,
		Reason: "ClusterKit flags 2.1 times the typical latency",
	},
	HostCopy: {
		What:   "copy bandwidth between a GPU and its host, against the other GPUs (a warning)",
		Metric: Bandwidth, Margin: 0.15, Median: Upper,
		Reason: "a healthy GPU on the far CPU socket loses some bandwidth",
	},
	HostCopyFault: {
		What:   "copy bandwidth between a GPU and its host, against the other GPUs (a failure)",
		Metric: Bandwidth, Margin: 0.30, Median: Upper,
		Reason: "half of the PCIe lanes, or the previous PCIe generation, costs half of the bandwidth",
	},
	NVLinkBridge: {
		What:   "bandwidth of two bridged GPUs, against the best bridge",
		Metric: Bandwidth, Margin: 0.20,
		Reason: "a bridge that has lost a quarter of its links must be flagged",
	},
	PortProbe: {
		What:   "best bandwidth of a port in the short pair test before a run, against the upper quartile",
		Metric: Bandwidth, Margin: 0.25,
		Reason: "each test lasts only some milliseconds, and the nodes may be busy",
	},
	PerftestRun: {
		What:   "one perftest run of a NIC, against the same test on other NICs",
		Metric: Bandwidth, Margin: 0.20, Median: Lower,
		Reason: "single runs are noisy, and perftest does not print the nominal rate of a NIC",
	},
	GroupTime: {
		What:   "time of a collective on one node or rail, against the other nodes or rails",
		Metric: Duration, Margin: 0.10,
		Reason: "the groups run at the same time and do not wait for each other, but are not measured again",
	},
	LinkTime: {
		What:   "time of one pair in a link test, against all pairs",
		Metric: Duration, Margin: 0.10,
		Reason: "as for groups: a median of many iterations that is not measured again",
	},
	RankTime: {
		What:   "time of one rank in a collective within a node, against the ranks of that node",
		Metric: Duration, Margin: 0.30,
		Reason: "ranks that start together finish at slightly different times, depending on their place in the schedule",
	},
	CollectiveWait: {
		What:   "time that a rank of a real job spends in a collective, against the other ranks",
		Metric: WaitTime, Margin: 0.30,
		Reason: "the ranks of a job have no common start, so their times always differ somewhat",
	},
	Drift: {
		What:   "median time over many rounds, against the fastest period of the same test",
		Metric: Duration, Margin: 0.05, Deviations: driftDeviations,
		Reason: "a smaller slowdown has no practical effect",
	},
	DriftSpike: {
		What:   "time of one round or a few rounds, against the rounds around them",
		Metric: Duration, Margin: 0.30, Deviations: 10,
		Reason: "single rounds have heavy-tailed noise, and a long watch has thousands of them",
	},
	PeerBandwidth: {
		What:   "bandwidth of a part that misses a limit, or whose test has no margin of its own, against five or more of its type",
		Metric: Bandwidth, Margin: 0.05, Deviations: 3.5,
		Reason: "on 53 A100 nodes in microsoft/superbenchmark, NVLinks and NICs agree within 0.1 %, and host copies within 3 %",
	},
	GPUTransfer: {
		What:   "bandwidth of a device or node at 8 MiB or more in GPU memory, host copies included, among two or more of its type",
		Metric: Bandwidth, Margin: 0.10, Median: Upper,
		Reason: "healthy host copies lose up to 9 % (NVIDIA/nvbandwidth#15), and the all_reduce of a B200 node 5 % " +
			"(mit-orcd/orcd-benchmarks); the rules for 1939 nodes in microsoft/superbench-results also allow 10 %",
	},
	HostLoopback: {
		What:   "loopback bandwidth at 8 MiB or more in host memory, of a port that was also measured in GPU memory, among two or more",
		Metric: Bandwidth, Margin: 0.40, Median: Upper,
		Reason: "of 424 NICs in microsoft/superbenchmark that agree in GPU memory, a fifth lose over 5 % here, and the worst 33 %; " +
			"half of the PCIe lanes cost more",
	},
	GPUCompute: {
		What:   "compute rate of a GPU in the soak, against the GPUs of its model",
		Metric: Bandwidth, Margin: 0.10, Median: Upper,
		Reason: "clocks differ at the power limit: 99 % of 392 V100s in hal-uw/blox-pal are within 5.1 %; gpu-fryer also allows 10 %",
	},
	SharedLink: {
		What:   "bandwidth of a pair while others run, against the same pair alone; an uplink against its expected capacity",
		Metric: Bandwidth, Margin: 0.10, Median: Upper,
		Reason: "an oversubscription of 1.25:1 costs 20 %; the load is repeated, so noise does not count",
	},
	LineRate: {
		What:   "bandwidth of the typical pair without a limit, against the line rate of its ports (a warning)",
		Metric: Bandwidth, Margin: 0.40,
		Reason: "headers cost some percent; half of the PCIe lanes leave a 400 Gb/s port 56 %",
	},
	SmallSet: {
		What:   "best pair of one of three or four nodes, against the slowest pair of the others",
		Metric: Bandwidth, Margin: 0.30, Median: Upper,
		Reason: "so few values hardly show their noise, and smaller gaps occur by chance; half of the lanes cost more",
	},
	StagedCopy: {
		What:   "copy bandwidth between two GPUs with P2P disabled, against all pairs",
		Metric: Bandwidth, Margin: 0.60, Median: Upper,
		Reason: "two healthy GPUs behind one PCIe switch share its uplink and get about half",
	},
	GPUMemoryTime: {
		What:   "time of a collective between nodes in GPU memory, against the same in host memory",
		Metric: Duration, Margin: 0.30,
		Reason: "with GPUDirect both use the same NICs at the same rate; the margin allows for kernel launches and noise",
	},
	DeviceDiagnosis: {
		What:   "bandwidth of a flagged device without a line rate, against its peers or its limit (for a diagnosis)",
		Metric: Bandwidth, Margin: 0.07,
		Reason: "slots are matched to rates within 7 %, so a smaller loss points to no cause",
	},
	LoopbackRate: {
		What:   "loopback bandwidth of a port without a limit, against its line rate or the node's faster ports (a warning)",
		Metric: Bandwidth, Margin: 0.40,
		Reason: "a slot with half of the lanes, or of the previous generation, costs more",
	},
	LargestSize: {
		What:   "bandwidth at the largest size of a test whose best size passes, against its limit",
		Metric: Bandwidth, Margin: 0.30,
		Reason: "healthy clusters dip at single sizes, but in no published table that far",
	},
}

// Slow reports whether value marks a straggler among peers whose typical value is typical.
func (e Evidence) Slow(value, typical float64) bool {
	if thresholds[e].Metric == Duration {
		return value > e.Limit(typical)
	}
	return value < e.Limit(typical)
}

// Limit returns the worst value that is not slow.
func (e Evidence) Limit(typical float64) float64 {
	if thresholds[e].Metric == Duration {
		return typical * (1 + e.Margin())
	}
	return typical * (1 - e.Margin())
}

// Margin returns the fraction of the typical value by which a straggler differs from it.
func (e Evidence) Margin() float64 { return thresholds[e].Margin }

// Deviations returns by how many standard deviations a straggler differs from the typical value, or 0 if noise is
// not taken into account.
func (e Evidence) Deviations() float64 { return thresholds[e].Deviations }

// NoisyMargin returns the margin for measurements whose standard deviation is the fraction noise of the typical value.
func (e Evidence) NoisyMargin(noise float64) float64 { return max(e.Margin(), e.Deviations()*noise) }

// Typical returns the median of values, or NaN if there are none. It does not modify values.
func (e Evidence) Typical(values []float64) float64 {
	switch len(values) {
	case 0:
		return math.NaN()
	case 1:
		return values[0]
	}
	sorted := slices.Clone(values)
	slices.Sort(sorted)
	return e.median(sorted)
}

func (e Evidence) median(sorted []float64) float64 {
	lower, upper := sorted[(len(sorted)-1)/2], sorted[len(sorted)/2]
	switch rule := thresholds[e].Median; {
	case rule == Upper || lower == upper:
		return upper
	case rule == Lower:
		return lower
	}
	return lower + (upper-lower)/2
}

// madToSigma converts the median absolute deviation of a normal distribution to its standard deviation.
const madToSigma = 1.4826

// Noise returns a robust standard deviation of values around typical, or NaN if there are none. It is the scaled median
// absolute deviation, which a minority of stragglers does not inflate.
func (e Evidence) Noise(values []float64, typical float64) float64 {
	if len(values) == 0 {
		return math.NaN()
	}
	distances := make([]float64, len(values))
	for i, v := range values {
		distances[i] = math.Abs(v - typical)
	}
	slices.Sort(distances)
	return madToSigma * e.median(distances)
}
