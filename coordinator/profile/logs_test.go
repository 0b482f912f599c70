package profile

import (
	"slices"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/hardware/naming"
	"busbw/reports/record"
)

func TestSizesAndRunsOfALog(t *testing.T) {
	p := &Profile{SourceNodes: 2, Limits: []Limit{{Test: PairTest, AtLeast: 40},
		{Test: "all_reduce", Scope: "global", Bytes: 1 << 30, AtLeast: 300}}}
	row := func(gib int64, gbps float64) record.Result { return logRow("all_reduce", 2, 16, gib<<30, gbps) }
	judged := func(rows ...record.Result) string { return foundAs(findingid.Limit, p.Rates(rows, predict200To300)...) }
	otherRun := row(8, 100)
	otherRun.Run = "other"
	expectThat(t, "the best size counts", ":pass:400/300", judged(row(1, 100), row(2, 400), row(4, 100), row(8, 210.1)))
	expectThat(t, "the largest is below 70 % of the limit", ":warn:400/300", judged(row(8, 209.9), row(2, 400), row(4, 390)))
	expectThat(t, "a failure stays one", ":fail:290/300", judged(row(2, 290), row(8, 100)))
	expectThat(t, "runs are apart", ":pass:400/300 :fail:100/300", judged(row(2, 400), otherRun))
	expectThat(t, "another test meets its prediction", ":pass:400/300 :fail", judged(row(2, 400), logRow("alltoall", 2, 16, 8<<30, 50)))
	expectThat(t, "beyond the scale of the sources", ":warn:290/300", judged(logRow("all_reduce", 4, 32, 8<<30, 290)))
	expectThat(t, "ports", ":pass:48/40", judged(record.Result{Op: naming.WriteBandwidth, Bytes: 48e9, Seconds: []float64{1}}))
}

func TestRatesOfDevices(t *testing.T) {
	p := &Profile{NICs: &NICs{Gbps: 400}, Limits: []Limit{{Test: LoopbackTest, AtLeast: 40}, {Test: LoopbackTest, AtLeast: 10}}}
	results := slices.Concat(loopbacksAt(25, 24), loopbacksAt(50, 47, 0, 0.5, 48), []record.Result{hostToDeviceResult("a", 0, 55)})
	results[1].Hosts = nil
	expectThat(t, "the port is named: mlx5_2:1", "[5 2 1]", numbersOfText(p.Rates(results, nil)[0].Subject))
	expectThat(t, "measured data ports meet the first limit, and the copy none", "a:fail:0.5/40 a:pass:48/40 :unknown",
		foundAs(findingid.Limit, p.Rates(results, nil)...))
}

func TestEachKindOfUnjudgedTestIsNamedOnce(t *testing.T) {
	results := []record.Result{{Op: "judged"}, {Run: "x", Bytes: 2}, {Run: "y", Bytes: 8}, {Run: "y", Bytes: 4},
		{Op: "other", Bytes: 3}, {Scope: "intra", Bytes: 5}, {Engine: "nccl", Bytes: 6}, {Ranks: 1, Bytes: 7}}
	var got []any
	for _, f := range new(Profile).unjudged(results, map[testKey]bool{{op: "judged"}: true}) {
		got = append(got, numbersOfText(f.Subject))
	}
	expectThat(t, "with its ranks and its largest size", "[8] [3] [5] [6] [1 7]", got...)
	p := &Profile{Limits: []Limit{{Test: "gather", Scope: "intra", Ranks: 1}, {Test: "reduce", Ranks: 2}, {Test: "reduce", Ranks: 3},
		{Test: "reduce", Ranks: 4}, {Test: "reduce", Scope: "intra", Ranks: 5}}}
	offered := func(scope string) []float64 {
		return numbersOfText(p.limitsFor(&record.Result{Op: "reduce", Scope: scope}))
	}
	expectThat(t, "the limits of its scope, or else three others", "[5] [2 3 4]", offered("intra"), offered("cross"))
}

func TestRatesOfTrays(t *testing.T) {
	p := &Profile{GPUs: &GPUs{Count: 4, DomainNodes: 18}, NICs: &NICs{Count: 4, Gbps: 400}, Limits: []Limit{
		{Test: "all_reduce", Scope: "global", Domain: InsideDomain, AtLeast: 500}, {Test: "alltoall", Scope: "global", AtLeast: 40}}}
	row := func(op, transports string, gbps float64) record.Result {
		r := logRow(op, 2, 8, 8<<30, gbps)
		r.Effective = map[string]string{record.NCCLTransports: transports}
		return r
	}
	judged := func(rows ...record.Result) string { return foundAs(findingid.Limit, p.Rates(rows, nil)...) }
	expectThat(t, "over NVLink", ":pass:600/500 :pass", judged(row("all_reduce", "P2P/MNNVL", 600)))
	expectThat(t, "perhaps two racks", ":warn:190/500 :warn", judged(row("all_reduce", "NET/IB", 190)))
	expectThat(t, "a limit for any trays shows no rack", ":pass:50/40 :warn", judged(row("alltoall", "NET/IB", 50)))
	expectThat(t, "one rack", ":pass:600/500 :pass:50/40 :fail", judged(row("all_reduce", "", 600), row("alltoall", "NET/IB", 50)))
	expectThat(t, "the transport alone passes nothing", ":unknown", judged(row("reduce", "P2P/MNNVL", 600)))
	expectThat(t, "but it warns", ":warn :unknown", judged(row("reduce", "NET/IB", 50)))
}

func TestEachOtherGPUModelWarnsOnce(t *testing.T) {
	on := func(op, model string) record.Result {
		return record.Result{Op: op, Config: map[string]string{"gpu": model}}
	}
	results := []record.Result{on("reduce", "H100"), on("reduce", ""), on("reduce", "A100"), on("gather", "A100"),
		on("reduce", "NVIDIA Graphics Device"), on(naming.WriteBandwidth, "0"), on("reduce", "H100")}
	results[6].Effective = map[string]string{record.GPUModel: "B200"}
	found := (&Profile{GPUs: &GPUs{Product: "H100"}}).otherModels(results)
	expectThat(t, "two models", ":warn :warn A100 B200", foundAs(findingid.Hardware, found...), found[0].Got, found[1].Got)
}

func TestOnlyAProfileWithGPUsHasPartsOfANode(t *testing.T) {
	limit, row := &Limit{Percent: Share{Network: 80}}, logRow("all_reduce", 2, 4, 1<<30, 50)
	test := &measurement{result: &row, nodes: 2, scope: record.GlobalScope}
	for p, want := range map[*Profile]int{{GPUs: &GPUs{Count: 8}}: 2, {GPUs: &GPUs{Count: 2}}: 0, {}: 0} {
		if got := p.partOfGPUs(limit, test); got != want {
			t.Errorf("of the GPUs %+v, the part is %d, want %d", p.GPUs, got, want)
		}
		if got := p.partOfGPUs(&Limit{AtLeast: 300}, test); got != 0 {
			t.Errorf("a part of %d GPUs lowers a limit in GB/s", got)
		}
	}
}

func TestAGuessThatTheLogContradictsFailsOnlyWhatAnyNodesWould(t *testing.T) {
	p := &Profile{GPUs: &GPUs{Count: 8}, Limits: []Limit{{Test: "all_reduce", Scope: "global", AtLeast: 300}}}
	predict := func(s Shape) (Band, bool) { return Band{Slow: 40 * float64(s.RanksPerNode), Fast: 400}, true }
	judged := func(op string, hosts int, gbps float64) string {
		r := logRow(op, 0, 16, 8<<30, gbps)
		r.Stated = &record.Stated{ListedHosts: hosts}
		f := p.Rates([]record.Result{r}, predict)[0]
		if f.Excuse == unknownNodes {
			return "excused"
		}
		return string(f.Verdict)
	}
	expectThat(t, "against a limit", "pass excused excused fail",
		judged("all_reduce", 3, 350), judged("all_reduce", 3, 299), judged("all_reduce", 3, 41), judged("all_reduce", 3, 39))
	expectThat(t, "against a prediction", "excused fail", judged("alltoall", 3, 21), judged("alltoall", 3, 19))
	expectThat(t, "the list agrees, or there is none", "fail fail", judged("all_reduce", 2, 299), judged("all_reduce", 0, 299))
}
