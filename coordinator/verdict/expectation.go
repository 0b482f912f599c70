package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"busbw/coordinator/plan"
	"busbw/coordinator/profile"
	"busbw/rdma/naming"
	"busbw/reports/conclusion"
	"busbw/reports/hardware"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
	"busbw/reports/sliceutil"
	"busbw/reports/textfmt"
)

// minBandwidthBytes is the size below which latency keeps a collective far from the bandwidth of its links. It is our choice.
const minBandwidthBytes = 16 << 20

const nextLargerSizes = "measure larger sizes (-b 8 -e 8G -f 2), and import that log"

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
	reached
	undecided
	missed
)

// AddExpectation says what the imported tests should reach, or how to find that out. It is for files that no profile judges, and
// leaves the verdict as it is. Of several tests, it takes the one that needs attention most.
func AddExpectation(c *conclusion.Conclusion, results []record.Result, files []string) {
	if !c.OK() {
		return
	}
	tests := sliceutil.Filter(results, func(r record.Result) bool {
		isCollective := usesNCCL(&r) && len(r.Seconds) > 0
		hasMovedData := r.Error == "" && r.Bytes > 0
		return r.IsImported() && hasMovedData && (isCollective || isPortTest(&r))
	})
	type setup struct {
		gpu          string
		nodes, ranks int
		isPortTest   bool
	}
	setupOf := func(r record.Result) setup { return setup{r.GPUModelName(), r.Nodes, r.Ranks, isPortTest(&r)} }
	var first expectation
	bySetup := sliceutil.GroupBy(tests, setupOf)
	slices.SortStableFunc(bySetup, func(a, b []record.Result) int { return b[0].Nodes - a[0].Nodes }) // most nodes win a tie
	for _, own := range bySetup {
		if e := expect(own, files); e.standing > first.standing {
			first = e
		}
	}
	if c.Next == conclusion.NextWholeLog && first.standing >= undecided { // an excerpt with large sizes is enough to go on
		c.Next = ""
	}
	c.Expected, c.Next = first.text, cmp.Or(c.Next, first.next)
}

// AdviseLargerSizes gives a next step to logs of NCCL that no limit has judged, if they end below the sizes that have limits.
func AdviseLargerSizes(c *conclusion.Conclusion, results []record.Result) {
	const minLimitBytes = 1 << 30 // of the shares in built-in profiles
	isSmall := func(r record.Result) bool {
		return r.IsImported() && usesNCCL(&r) && r.Ranks != 1 && r.Bytes < minLimitBytes
	}
	hasStep := c.Next != "" && c.Next != conclusion.NextWholeLog
	if c.OK() && !hasStep && len(results) > 0 && sliceutil.All(results, isSmall) {
		c.Next = nextLargerSizes
	}
}

func isPortTest(r *record.Result) bool {
	return !usesNCCL(r) && strings.HasSuffix(r.Op, naming.Bandwidth)
}

// expect returns the expectation for tests on the same GPUs.
func expect(results []record.Result, files []string) expectation {
	r := slices.MaxFunc(results, func(a, b record.Result) int { return cmp.Compare(a.Bytes, b.Bytes) })
	switch {
	case isPortTest(&r):
		next := conclusion.NextCheck + "  # on both nodes: it shows the rates of the ports and their slots"
		if slices.ContainsFunc(results, func(r record.Result) bool { return r.Op == naming.WriteBandwidth }) {
			next = importAgain(files, "--network", "1xGBPS") // only that test has a limit
		}
		return expectation{"depends on the rate of the port, which the log does not show (50 GB/s is 400 Gb/s)", next, undecided}
	case r.Ranks == 1:
		return expectation{"no bandwidth: one rank moves no data between GPUs",
			"measure two or more GPUs (-g 2, or several ranks of a build with MPI=1), and import that log", oneRank}
	case r.Bytes < minBandwidthBytes:
		return expectation{"unknown: sizes up to " + r.SizeText() + " show latency, not bandwidth", nextLargerSizes, tooSmall}
	case r.Nodes == 1 && r.GPUModelName() != "":
		return expectOfNode(results, &r, files)
	case r.Nodes > 1 && hardware.GPUOf(r.GPUModelName()).Form == hardware.Rack:
		return expectation{"depends on whether the nodes share an NVLink domain", importAgain(files, "--profile", "auto"), undecided}
	case r.Nodes > 1:
		return expectation{"depends on a node's ports, which the log does not show (such as --network 8x400)",
			importAgain(files, "--network", "PORTSxGBPS"), undecided}
	}
	return expectation{"depends on the type of the nodes, which the log does not show (busbw profile list)",
		importAgain(files, "--profile", "NAME"), undecided}
}

// expectOfNode returns the expectation within one node, where no network matters. largest is one of results.
func expectOfNode(results []record.Result, largest *record.Result, files []string) expectation {
	const nextCheck = conclusion.NextCheck + "  # on that node: it finds narrow or missing links"
	gpus := fmt.Sprintf("%d × %s", largest.Ranks, textfmt.SanitizeCell(largest.GPUModelName()))
	auto := profile.NewAuto().For(profile.FoundInResults(results))
	if usual, ok := auto.Usual(results, plan.PredictorOf(auto)); ok {
		text := fmt.Sprintf("%s on %s: %s; ", textfmt.SanitizeCell(usual.Test), gpus, usual.Text)
		got := textfmt.PreciseRate(usual.GBps) + " GB/s"
		if usual.GBps >= usual.MinGBps {
			return expectation{text + got + " is normal", "", reached}
		}
		if usual.Node != "" {
			got += " on " + textfmt.SanitizeNode(usual.Node)
		}
		return expectation{text + got + " is " + textfmt.Percent(1-usual.GBps/usual.MinGBps) + " below that", nextCheck, missed}
	}
	e := expectation{"unknown: busbw has no published result for this test on " + gpus, nextCheck, undecided}
	mayHavePeerAccess := largest.OnNCCL() && !hardware.GPUOf(largest.GPUModelName()).Has(hardware.NoGPUDirect)
	if name := profile.WithLimitFor(results); name != "" {
		e.text, e.next = "profile "+name+" has a limit, if the node is of that type", importAgain(files, "--profile", name)
	} else if ncclpath.Of(largest.Effective).SharedMemory && mayHavePeerAccess && !choosesPeerAccess(largest) {
		e.next = fmt.Sprintf("try peer access on that node: busbw sweep -g %d%s", largest.TotalRanks(), PeerSweepFlags)
	}
	return e
}

func importAgain(files []string, flag, value string) string {
	const maxFiles = 3
	if len(files) > maxFiles {
		files = []string{"FILES"}
	}
	quoted := strings.Join(sliceutil.Map(append([]string{flag, value}, files...), textfmt.ShellQuote), " ")
	return "busbw import " + quoted
}
