package conclusion

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

func TestWrongDataBetweenNodesLeadsToLL128(t *testing.T) {
	wrong := func(engine string, nodes int, setting, protocol string) record.Result {
		return record.Result{Op: "all_reduce", Scope: record.GlobalScope, Engine: engine, Nodes: nodes, Ranks: 8, Wrong: new(int64(1)),
			Config: map[string]string{"NCCL_PROTO": setting}, Effective: map[string]string{record.NCCLProtocol: protocol}}
	}
	const nccl, withoutLL128, rings = record.NCCLEngine, "NCCL_PROTO=^LL128", "NCCL_ALGO=Ring"
	type results = []record.Result
	for name, c := range map[string]struct {
		results results
		want    string
	}{
		"by default":           {results{wrong(nccl, 2, "", "")}, withoutLL128},
		"it is allowed":        {results{wrong(nccl, 2, "^LL", "")}, withoutLL128},
		"it is listed":         {results{wrong(nccl, 2, "Simple,ll128", "")}, withoutLL128},
		"off for another test": {results{wrong(nccl, 2, "allgather:^LL128", "")}, withoutLL128},
		"it ran":               {results{wrong(nccl, 2, "", "LL128/Simple")}, withoutLL128},
		"after that step":      {results{wrong(nccl, 2, "^LL128", "")}, rings},
		"others are listed":    {results{wrong(nccl, 2, "LL,Simple", "")}, rings},
		"off for this test":    {results{wrong(nccl, 2, "LL128;allreduce:Simple", "")}, rings},
		"another one ran":      {results{wrong(nccl, 2, "", "LL128"), wrong(nccl, 2, "", "Simple")}, rings},
		"also without NCCL":    {results{wrong(nccl, 2, "", ""), wrong(record.NativeEngine, 2, "", "")}, "busbw selftest --ssh"},
		"also within a node":   {results{wrong(nccl, 2, "", ""), wrong(nccl, 1, "", "")}, "busbw selftest  # on that node"},
	} {
		kind, text := StepAfterWrongData(c.results)
		if !strings.Contains(text, c.want) || (kind == StepWithoutLL128) != (c.want == withoutLL128) {
			t.Errorf("%s: step %d, %q", name, kind, text)
		}
	}
}

// ncclTest returns a test on two nodes, of which the larger size may be wrong.
func ncclTest(run, op string, config map[string]string, isWrong bool) (rows []record.Result) {
	for _, bytes := range []int64{1 << 20, 1 << 30} {
		rows = append(rows, recordtest.Imported(func(r *record.Result) {
			r.Run, r.Op, r.Bytes, r.Config = run, op, bytes, maps.Clone(config)
			r.Scope, r.Nodes, r.Hosts = record.GlobalScope, 2, []string{"a", "b"}
			if isWrong && bytes == 1<<30 {
				r.Wrong = new(int64(3))
			}
		}))
	}
	return rows
}

// A user takes each step, and gives all tests so far in any order.
func TestStepsAfterWrongDataReachTheCauseOnce(t *testing.T) {
	const otherVersion, selftest = "2.99.1", "busbw selftest"
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		pick := func(values ...string) string { return values[random.IntN(len(values))] }
		op, cure := pick("all_reduce", "all_gather", "alltoall"), pick(WithoutLL128, WithRings, otherVersion, selftest)
		if op == "alltoall" && cure == WithRings {
			continue
		}
		config := map[string]string{record.ImportedNCCLVersion: pick("", "2.21.5")}
		var tests [][]record.Result
		var steps []string
		for isWrong := true; ; {
			tests = append(tests, ncclTest(fmt.Sprint("log", len(tests)), op, config, isWrong))
			random.Shuffle(len(tests), reflect.Swapper(tests))
			step, _, _ := strings.Cut(Summarize(slices.Concat(tests...)).Next, "; if the data is still wrong") // without the later steps
			if slices.Contains(steps, step) {
				t.Fatalf("seed %d: %q comes again after %q", seed, step, steps)
			}
			steps = append(steps, step)
			if !strings.HasPrefix(step, "repeat") {
				break
			}
			switch {
			case strings.Contains(step, WithoutLL128):
				config["NCCL_PROTO"], isWrong = "^LL128", cure != WithoutLL128
			case strings.Contains(step, WithRings):
				config["NCCL_ALGO"], isWrong = "Ring", cure != WithRings
			default:
				config[record.ImportedNCCLVersion], isWrong = otherVersion, cure != otherVersion
			}
		}
		order := []string{WithoutLL128, WithRings, otherVersion, selftest}
		if op == "alltoall" { // NCCL has no other algorithm for it
			order = slices.Delete(order, 1, 2)
		}
		if want := min(slices.Index(order, cure)+2, len(order)); len(steps) != want || !strings.Contains(steps[want-1], cure) {
			t.Errorf("seed %d: %s needs %s, but the steps are %q", seed, op, cure, steps)
		}
	}
}

func TestOnlyTheSameTestShowsACure(t *testing.T) {
	for name, change := range map[string]func(*record.Result){
		"":            func(*record.Result) {},
		"other nodes": func(r *record.Result) { r.Hosts = []string{"a", "c"} },
		"other sizes": func(r *record.Result) { r.Bytes /= 2 },
		"other test":  func(r *record.Result) { r.Op = "all_gather" },
		"not checked": func(r *record.Result) { r.Wrong = nil },
		"in place":    func(r *record.Result) { r.InPlace = true },
		"another -o":  func(r *record.Result) { r.Redop = "max" },
	} {
		again := recordtest.Modify(ncclTest("again", "all_reduce", map[string]string{"NCCL_PROTO": "^LL128"}, false), change)
		kind, text := StepAfterWrongData(append(again, ncclTest("first", "all_reduce", nil, true)...))
		if isCured := kind != StepWithoutLL128; isCured != (name == "") {
			t.Errorf("%s: %s", name, text)
		}
	}
}

func TestASummaryCountsAsWrongData(t *testing.T) {
	again := ncclTest("again", "all_reduce", map[string]string{"NCCL_PROTO": "^LL128"}, false)
	tests := append(ncclTest("first", "all_reduce", nil, false), again...)
	if kind, text := StepAfterWrongData(tests, "first", "again"); kind != StepWithRings {
		t.Errorf("both fail: %s", text)
	}
	if kind, text := StepAfterWrongData(tests, "first"); kind != StepWrongData || !strings.Contains(text, WithoutLL128) {
		t.Errorf("only the first fails: %s", text)
	}
}

// alltoall_perf does not check its rows in place, so a repeat cannot have validated them.
func TestUncheckedRowsOfAWrongRunNeedNoRepeat(t *testing.T) {
	log := func(run string, config map[string]string) []record.Result {
		inPlace := recordtest.Modify(ncclTest(run, "alltoall", config, false), func(r *record.Result) { r.InPlace, r.Wrong = true, nil })
		return append(ncclTest(run, "alltoall", config, false), inPlace...)
	}
	tests := append(log("first", nil), log("again", map[string]string{"NCCL_PROTO": "^LL128"})...)
	if kind, text := StepAfterWrongData(tests, "first"); kind != StepWrongData || !strings.Contains(text, WithoutLL128) {
		t.Error(text)
	}
}

func TestARunRepeatsALogOfSendRecv(t *testing.T) {
	again := ncclTest("again", "sendrecv", map[string]string{"NCCL_PROTO": "^LL128"}, false)
	again = recordtest.Modify(again, func(r *record.Result) { r.Redop = "" })
	if kind, text := StepAfterWrongData(append(ncclTest("first", "sendrecv", nil, true), again...)); kind != StepWrongData {
		t.Error(text)
	}
}

func TestAStepForLogsShowsItsSettingAndWhatFollows(t *testing.T) {
	const version, selftest = "another version", "busbw selftest"
	for _, c := range []struct {
		op     string
		config map[string]string
		want   []string
	}{
		{"all_reduce", nil, []string{WithoutLL128, WithRings, version, selftest}},
		{"alltoall", nil, []string{WithoutLL128, version, selftest}},
		{"all_reduce", map[string]string{"NCCL_PROTO": "^LL128"}, []string{WithRings, version, selftest}},
		{"all_reduce", map[string]string{"NCCL_PROTO": "^LL128", "NCCL_ALGO": "Ring"}, []string{version, selftest}},
	} {
		_, text := StepAfterWrongData(ncclTest("log", c.op, c.config, true))
		all := []string{WithoutLL128, WithRings, version, selftest}
		named := slices.DeleteFunc(all, func(s string) bool { return !strings.Contains(text, s) })
		if !slices.Equal(named, c.want) || !strings.Contains(text, "NCCL_DEBUG=INFO") {
			t.Errorf("%s with %v: %s", c.op, c.config, text)
		}
	}
}

func TestACureHasAllItsSettingsAndNoPassWithoutThem(t *testing.T) {
	test := func(run string, isWrong bool, settings ...string) []record.Result {
		config := map[string]string{}
		for _, setting := range settings {
			name, value, _ := strings.Cut(setting, "=")
			config[name] = value
		}
		return ncclTest(run, "all_reduce", config, isWrong)
	}
	type tests = [][]record.Result
	first, second, both := test("1", true), test("2", true, WithoutLL128), test("3", false, WithoutLL128, WithRings)
	for name, c := range map[string]struct {
		tests tests
		cure  string
	}{
		"one setting":           {tests{first, test("2", false, WithoutLL128)}, WithoutLL128},
		"two settings":          {tests{first, second, both}, WithoutLL128 + " and " + WithRings},
		"without the first log": {tests{second, both}, WithoutLL128 + " and " + WithRings},
		"intermittent":          {tests{first, test("1ok", false), test("2", false, WithoutLL128)}, ""},
		"intermittent later":    {tests{first, second, test("2ok", false, WithoutLL128), both}, ""},
	} {
		for range 2 {
			_, text := StepAfterWrongData(slices.Concat(c.tests...))
			cure, _, isCured := strings.Cut(strings.TrimPrefix(text, "the data was right with "), ": use that")
			if isCured != (c.cure != "") || isCured && cure != c.cure {
				t.Errorf("%s: %s", name, text)
			}
			slices.Reverse(c.tests)
		}
	}
}

// A log shows its variables only with NCCL_DEBUG=INFO.
func TestACureNeedsLogsThatShowTheirSettings(t *testing.T) {
	test := func(run string, isWrong bool, config map[string]string) []record.Result {
		return recordtest.Modify(ncclTest(run, "all_reduce", config, isWrong), func(r *record.Result) {
			if config != nil {
				r.Effective = map[string]string{record.NCCLNetwork: "IB"}
			}
		})
	}
	type config = map[string]string
	hca, secret := config{"NCCL_IB_HCA": "mlx5"}, config{"NCCL_PLUGIN_TOKEN": "hunter2"}
	for _, c := range []struct {
		wrong, right config // nil for a log without NCCL_DEBUG
		cure         string
	}{
		{hca, nil, ""},
		{nil, hca, ""},
		{nil, config{"NCCL_IB_HCA": "mlx5", "NCCL_PROTO": "^LL128"}, WithoutLL128},
		{hca, config{}, "NCCL_IB_HCA unset"},
		{config{}, hca, "NCCL_IB_HCA=mlx5"},
		{config{}, secret, "NCCL_PLUGIN_TOKEN=" + record.Redacted},
		{secret, config{}, "NCCL_PLUGIN_TOKEN unset"},
	} {
		_, text := StepAfterWrongData(append(test("1", true, c.wrong), test("2", false, c.right)...))
		cure, _, isCured := strings.Cut(strings.TrimPrefix(text, "the data was right with "), ": use that")
		if isCured != (c.cure != "") || isCured && cure != c.cure {
			t.Errorf("wrong with %v, right with %v: %s", c.wrong, c.right, text)
		}
	}
}
