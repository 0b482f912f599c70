package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

const (
	// minBandwidthBytes is the size below which latency keeps a collective far from the bandwidth of its links. It is our choice.
	minBandwidthBytes = 16 << 20
	// minLimitBytes is the size from which the shares of the built-in profiles apply.
	minLimitBytes = 1 << 30
)

const (
	nextLargerSizes = "measure larger sizes (-b 8 -e 8G -f 2), and import that log"
	nextPlainTest   = "run all_reduce_perf -b 8 -e 8G -f 2 on all GPUs (-g, or a rank for each) without a split, and import its whole log"
	nextCheckOfNode = conclusion.NextCheck + "  # on that node: it finds narrow or missing links"
)

// An expectation is what a test should reach, and the step that decides or explains whether it does.
type expectation struct {
	text, next string
	standing   standing
}

// A standing orders expectations by their need for attention.
type standing int

const (
	oneRank standing = iota + 1
	tooSmall
	leftToProfile // it says nothing
	reached
	undecided
)

// addExpectation says what the imported tests should reach, or how to find that out. It leaves the verdict as it is. Of several tests,
// it takes the one that needs attention most. A slow node that addYardsticks has named goes before all.
func addExpectation(c *conclusion.Conclusion, results []record.Result, limits Limits, files []string) {
	if !c.OK() || c.Expected != "" {
		return
	}
	tests := sliceutil.View(results, func(r record.Result) bool {
		isCollective := usesNCCL(&r) && len(r.Seconds) > 0
		hasMovedData := r.Error == "" && r.Bytes > 0
		return r.IsImported() && hasMovedData && (isCollective || isPortTest(&r))
	})
	type setup struct {
		gpu          string
		nodes, ranks int
		isPortTest   bool
	}
	setupOf := func(r *record.Result) setup { return setup{r.GPUModelName(), r.Nodes, r.Ranks, isPortTest(r)} }
	var first expectation
	bySetup := sliceutil.GroupViews(tests, setupOf)
	slices.SortStableFunc(bySetup, func(a, b []record.Result) int { return b[0].Nodes - a[0].Nodes }) // most nodes win a tie
	for _, own := range bySetup {
		e := expectation{standing: leftToProfile}
		if !limits.speakFor(own) {
			e = expect(own, limits.profile, files)
		}
		if e.standing > first.standing {
			first = e
		}
	}
	c.Expected = first.text
	switch {
	case first.standing < undecided:
		c.Propose(conclusion.StepGoOn, first.next)
	case conclusion.IsSeries(results):
		c.Propose(conclusion.StepHardware, first.next)
	default:
		c.Propose(conclusion.StepDecide, first.next)
	}
}

// speakFor reports whether the profile, if there is one, says all about tests on the same GPUs. It does not for one rank, nor within one
// node unless a limit has judged them.
func (l Limits) speakFor(tests []record.Result) bool {
	r := &tests[0]
	switch {
	case l.profile == nil || r.Ranks == 1 && !isPortTest(r):
		return false
	case r.Nodes != 1 || isPortTest(r):
		return true
	case r.GPUModelName() == "" && !l.profile.AsFound: // all that could be said is to name a profile
		return true
	}
	return len(l.profile.For(profile.FoundInResults(tests)).WithoutLimit(tests)) < len(tests)
}

// adviseUnjudged gives a next step to logs of NCCL that neither a limit of the profile nor a share of their ports has judged.
func adviseUnjudged(c *conclusion.Conclusion, results []record.Result, limits Limits, files []string) {
	logged := sliceutil.Filter(sliceutil.Pointers(results), func(r *record.Result) bool {
		return r.IsImported() && usesNCCL(r) && r.Ranks != 1
	})
	isUnjudged := len(logged) > 0 && limits.profile != nil && !limits.JudgedAny()
	if !isUnjudged || !c.OK() {
		return
	}
	large := sliceutil.Filter(logged, isLarge)
	unrated := sliceutil.Filter(large, func(r *record.Result) bool { return r.Nodes != 1 && r.Limit == nil })
	switch withPorts := reportAgain(files, "--network", "PORTSxGBPS"); {
	case len(large) == 0:
		c.Propose(conclusion.StepGoOn, nextLargerSizes)
	case len(unrated) == 0:
	case !slices.ContainsFunc(unrated, canHaveLineRate):
		c.Propose(conclusion.StepGoOn, nextPlainTest)
	case limits.profile.StatedNetwork(1).Ports > 0:
		c.Propose(conclusion.StepGoOn, "the test is faster than --network allows; state all ports of a node: "+withPorts)
	default:
		c.Propose(conclusion.StepGoOn, withPorts+limits.profile.Flags())
	}
}

func isLarge(r *record.Result) bool { return r.NominalBytes() >= minLimitBytes }

func isPortTest(r *record.Result) bool {
	return !usesNCCL(r) && r.IsPortBandwidth()
}

// expect returns the expectation for tests on the same GPUs. p may be nil.
func expect(results []record.Result, p *profile.Profile, files []string) expectation {
	r := slices.MaxFunc(results, func(a, b record.Result) int { return cmp.Compare(a.Bytes, b.Bytes) })
	switch {
	case isPortTest(&r):
		next := reportAgain(files, "--network", "1xGBPS")
		return expectation{"depends on the rate of the port, which the log does not show (50 GB/s is 400 Gb/s)", next, undecided}
	case r.Ranks == 1:
		return expectation{"no bandwidth: one rank moves no data between GPUs",
			"measure two or more GPUs (-g 2, or several ranks of a build with MPI=1), and import that log", oneRank}
	case r.Bytes < minBandwidthBytes:
		return expectation{"unknown: sizes up to " + r.SizeText() + " show latency, not bandwidth", nextLargerSizes, tooSmall}
	case r.Nodes == 1 && r.GPUModelName() != "":
		return expectOfNode(results, &r, p, files)
	case r.Nodes > 1 && hardware.GPUOf(r.GPUModelName()).Form == hardware.Rack:
		return expectation{"depends on whether the nodes share an NVLink domain (--profile auto)",
			reportAgain(files, "--profile", "auto"), undecided}
	case r.Nodes > 1 && !slices.ContainsFunc(sliceutil.Pointers(results), canHaveLineRate):
		return expectation{"unknown: busbw cannot tell what this test sends through a node's ports", nextPlainTest, undecided}
	case r.Nodes > 1:
		return expectation{"depends on a node's ports, which the log does not show (such as --network 8x400)",
			reportAgain(files, "--network", "PORTSxGBPS"), undecided}
	}
	return expectation{"depends on the type of the nodes, which the log does not show (busbw profile list)",
		reportAgain(files, "--profile", "NAME"), undecided}
}

// expectOfNode returns the expectation within one node, where no network matters. largest is one of results.
func expectOfNode(results []record.Result, largest *record.Result, p *profile.Profile, files []string) expectation {
	if ranged := sliceutil.Filter(usualOf(p, results), hasRange); len(ranged) > 0 {
		return expectation{describeUsual(slices.MinFunc(ranged, byNeed), len(ranged) > 1), "", reached}
	}
	e := expectation{"unknown: busbw has no published result for this test on " + gpusOf(largest), nextCheckOfNode, undecided}
	mayHavePeerAccess := largest.OnNCCL() && !hardware.GPUOf(largest.GPUModelName()).Has(hardware.NoGPUDirect)
	if name := profile.WithLimitFor(results); name != "" {
		e.text, e.next = "profile "+name+" has a limit, if the node is of that type", reportAgain(files, "--profile", name)
	} else if ncclpath.Of(largest.Effective).SharedMemory && mayHavePeerAccess && !triedPeerAccess(results, largest) {
		e.next = fmt.Sprintf("try peer access on that node: busbw sweep -g %d%s", largest.TotalRanks(), PeerSweepFlags)
	}
	return e
}

func reportAgain(files []string, flag, value string) string {
	const maxFiles = 3
	if len(files) > maxFiles {
		files = []string{"FILES"}
	}
	quoted := strings.Join(sliceutil.Map(append([]string{flag, value}, files...), textfmt.ShellQuote), " ")
	return "busbw report " + quoted
}
