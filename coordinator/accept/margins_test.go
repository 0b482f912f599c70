package accept

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/coordinator/profile"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A marginTest is a test with a margin of its own.
type marginTest struct {
	name   string
	margin float64
	limit  profile.Limit // without its value
	// judge gives each rate to a part on a node of its own, and returns the finding of each.
	judge func(p *profile.Profile, gbps []float64) []record.Finding
}

func deviceResultAt(node, op, memory string, gbps float64) record.Result {
	r := loopbackResult(node, "device", memory, 8*gbps, 0)
	r.Op, r.Limit = op, nil
	return r
}

func intraResult(op string, gbps ...float64) record.Result {
	r := logRow(op, len(gbps), 8, 1<<30, slices.Min(gbps))
	r.Scope, r.Groups, r.Source = record.IntraScope, len(gbps), ""
	for node, v := range gbps {
		r.Hosts = append(r.Hosts, fmt.Sprint("n", node))
		r.RankP50 = append(r.RankP50, slices.Repeat(logRow(op, 1, 8, 1<<30, v).Seconds, 8)...)
	}
	return r
}

func marginTests() []marginTest {
	ofDevices := func(op, memory string, margin float64) marginTest {
		limit := profile.Limit{Test: strings.ReplaceAll(op, "_", " ")}
		return marginTest{op + " " + memory, margin, limit, func(p *profile.Profile, gbps []float64) []record.Finding {
			var results, inGPU []record.Result
			for node, v := range gbps {
				results = append(results, deviceResultAt(fmt.Sprint("n", node), op, memory, v))
				if memory == record.MemoryHost {
					inGPU = append(inGPU, deviceResultAt(fmt.Sprint("n", node), op, "cuda", 100))
				}
			}
			return Devices(p, append(results, inGPU...))[:len(gbps)]
		}}
	}
	ofNodes := func(p *profile.Profile, gbps []float64) []record.Finding {
		return (&Input{Profile: p, Results: []record.Result{intraResult("all_reduce", gbps...)}}).peerFindings()
	}
	return []marginTest{
		ofDevices(record.NICLoopback, "cuda", 0.1), ofDevices(record.NICLoopback, record.MemoryHost, 0.4),
		ofDevices(record.HostToDevice, "cuda", 0.1), ofDevices(record.DeviceToHost, "cuda", 0.1), ofDevices(record.GPUToGPU, "cuda", 0.1),
		{"all_reduce", 0.1, profile.Limit{Test: "all_reduce", Scope: record.IntraScope}, ofNodes},
	}
}

// drawRates returns the rates of n parts, of which the first few are slow. The upper median is 100 by construction, and the
// healthy parts lie on both sides of it.
func drawRates(r *rand.Rand, n, slow int, slowRate, spread float64) []float64 {
	gbps := make([]float64, n)
	for i := range gbps {
		switch {
		case i < slow:
			gbps[i] = slowRate
		case i < n/2:
			gbps[i] = 100 * (1 - spread*r.Float64())
		case i == n/2:
			gbps[i] = 100
		default:
			gbps[i] = 100 * (1 + spread*r.Float64())
		}
	}
	return gbps
}

// The margin depends on the test, and not on the number of parts, their spread, or a limit that all reach.
func TestMarginDependsOnlyOnTheTest(t *testing.T) {
	seeds := uint64(100)
	if testing.Short() {
		seeds = 20
	}
	for seed := range seeds {
		r := rand.New(rand.NewPCG(seed, 1))
		n := 2 + int(seed)
		if seed > 8 {
			n = 2 + r.IntN(63)
		}
		for _, test := range marginTests() {
			lowest := 100 * (1 - test.margin)
			slow := []int{1, 1 + r.IntN(n/2), n / 2}[r.IntN(3)]
			spread := test.margin * []float64{0, r.Float64(), 0.999}[r.IntN(3)]
			test.limit.AtLeast, test.limit.Unit = 1, "GB/s"
			for _, slowRate := range []float64{lowest + 0.01, lowest - 0.01, 2 + (lowest-3)*r.Float64()} {
				gbps := drawRates(r, n, slow, slowRate, spread)
				for _, p := range []*profile.Profile{nil, {WarnPercent: new(0.0), Limits: []profile.Limit{test.limit}}} {
					want := slices.Repeat([]record.Verdict{record.Pass}, n)
					if slowRate < lowest {
						copy(want, slices.Repeat([]record.Verdict{record.Fail}, slow))
					}
					found := test.judge(p, gbps)
					if !slices.EqualFunc(found, want, func(f record.Finding, v record.Verdict) bool { return f.Verdict == v }) {
						t.Fatalf("seed %d, %s, profile %t: got %v, expected %v", seed, test.name, p != nil, valuesOf(found), want)
					}
				}
			}
		}
	}
}

func TestWhichLoopbackHasTheWideMargin(t *testing.T) {
	const wide, narrow = "n0:pass:94/60", "n0:fail:94/95"
	for _, c := range []struct {
		rule, want string
		change     func(inHost, inGPU *record.Result) // of the first port
	}{
		{"it ran in both memories", wide, func(_, _ *record.Result) {}},
		{"another port ran in GPU memory", narrow, func(_, r *record.Result) { r.Config[record.DeviceName] = "other" }},
		{"that port of another node did", narrow, func(_, r *record.Result) { r.Hosts = []string{"other"} }},
		{"another test did", narrow, func(_, r *record.Result) { r.Op = record.HostToDevice }},
		{"it gave no rate there", narrow, func(_, r *record.Result) { r.Error = "no peer memory" }},
		{"the nodes share a machine", narrow, func(r, _ *record.Result) { r.OneMachine = true }},
	} {
		var results []record.Result
		for node, gbps := range []float64{94, 100, 100, 100, 100} {
			name := fmt.Sprint("n", node)
			results = append(results, deviceResultAt(name, record.NICLoopback, record.MemoryHost, gbps),
				deviceResultAt(name, record.NICLoopback, "cuda", 100))
		}
		c.change(&results[0], &results[1])
		expectThat(t, c.rule, c.want, valuesOf(Devices(nil, results))[0])
	}
}

// The limit is 99, and the other nodes reach 100.
func TestPartsThatMissALimitKeepTheNarrowMargin(t *testing.T) {
	for n := 2; n <= 9; n++ {
		for gbps, want := range map[float64]string{95.1: "unverified true", 94.9: "failed false"} {
			in := Input{Profile: &profile.Profile{Limits: []profile.Limit{{Test: "host to device", AtLeast: 99}}}}
			for node := range n {
				in.Nodes = append(in.Nodes, fmt.Sprint("n", node))
				in.Results = append(in.Results, hostToDeviceResult(in.Nodes[node], 0, 100))
			}
			in.Results[0] = hostToDeviceResult("n0", 0, gbps)
			r := Judge(in)
			expectThat(t, fmt.Sprint(gbps, " among ", n), want, r.Nodes[0].Status, r.Causes[0].LikePeers)
		}
	}
}

// Node n0 is compared with one that reaches 480 GB/s in all_reduce, and 365 in all_gather.
func TestSlowNodeMayLackNVLS(t *testing.T) {
	native := func(r *record.Result) { r.Engine = record.NativeEngine }
	reduce := func(gbps float64) record.Result { return intraResult("all_reduce", gbps, 480) }
	gather := func(gbps float64) record.Result { return intraResult("all_gather", gbps, 365) }
	const onlyNVLS, both, onlyHardware = "true false true", "true true false", "false true false"
	for _, c := range []struct {
		rule, want string // whether the fix names NVLS and the NVLinks, and whether NVLS is the likely cause
		results    []record.Result
	}{
		{"just under 10 % above its rings", onlyNVLS, []record.Result{reduce(395.9), gather(360)}},
		{"just over", onlyHardware, []record.Result{reduce(396.1), gather(360)}},
		{"its rings are slow too", both, []record.Result{reduce(320), gather(320)}},
		{"the best all_gather counts", onlyNVLS, []record.Result{reduce(360), gather(360), gather(320)}},
		{"the best all_reduce counts", onlyHardware, []record.Result{reduce(470), reduce(360), gather(360)}},
		{"no all_gather", onlyHardware, []record.Result{reduce(360)}},
		{"another collective", onlyHardware, []record.Result{reduce(360), intraResult("alltoall", 360, 365)}},
		{"no all_gather on NCCL", onlyHardware, []record.Result{reduce(360), variantOf(gather(360), native)}},
		{"no all_reduce on NCCL", onlyHardware, []record.Result{variantOf(reduce(360), native), gather(360)}},
		{"only all_gather is slow", onlyHardware, []record.Result{intraResult("all_reduce", 300, 300), gather(300)}},
	} {
		r := Judge(Input{Nodes: []string{"n0", "n1"}, Results: c.results})
		cause, _, _ := r.Causes[0].likelyCause()
		fix := r.Causes[0].Remedy
		expectThat(t, c.rule, "1 failed "+findingid.NodeSpeed+" "+c.want, len(r.Causes), r.Nodes[0].Status, r.Causes[0].ID,
			strings.Contains(fix, profile.NVLSRemedy), strings.Contains(fix, slowNodeRemedy), strings.Contains(cause, "NVLS"))
	}
	rates := ncclRatesByNode([]record.Result{reduce(370), gather(360)})["n0"]
	d := diagnosis{rule: slowOnNCCL, cause: ringsAmongNVLS, onNCCL: rates}
	expectThat(t, "the evidence", "[370 360]", statedNumbers(d.measured()...))
}
