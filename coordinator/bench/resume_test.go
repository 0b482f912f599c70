package bench

import (
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
)

func TestResumable(t *testing.T) {
	rec := func(verb, run string) record.Result { return record.Result{Verb: verb, Run: run, Source: "busbw 1"} }
	for want, kept := range map[string][]record.Result{
		"":             {rec("run", "a"), rec("run", "a")},
		"sweep":        {rec("sweep", "a")},
		"accept":       {rec("run", "a"), rec("accept", "a")},
		"several runs": {rec("run", "a"), rec("run", "b")},
		"source":       {rec("", "a")},
	} {
		if err := CheckResumable(kept); (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%v; want %q", err, want)
		}
	}
}

// Each engine is checked against its own settings: NCCL's environment has none of the native engine's defaults.
func TestResumesUnderTheSameSettings(t *testing.T) {
	nodes := []launch.Node{{Host: "a", Ranks: 2}}
	native, _, err := settings.Parse(nil)
	if err != nil {
		t.Fatal(err)
	}
	rec := func(engine string, config map[string]string) record.Result {
		return record.Result{Engine: engine, Config: config, Hosts: []string{"a"}, Ranks: 2, Groups: 1}
	}
	both := []record.Result{rec("native", native), rec("nccl", map[string]string{"NCCL_PROTO": "LL"})}
	for name, c := range map[string]struct {
		kept    []record.Result
		engines []string
		nccl    map[string]string
		want    string
	}{
		"nccl alone":           {both[1:], []string{"nccl"}, map[string]string{"NCCL_PROTO": "LL"}, ""},
		"nccl with its log":    {both[1:], []string{"nccl"}, map[string]string{"NCCL_PROTO": "LL", "NCCL_DEBUG": "INFO"}, ""},
		"older release on EFA": {both[1:], []string{"nccl"}, map[string]string{"NCCL_PROTO": "LL", "FI_PROVIDER": "efa"}, ""},
		"other provider": {[]record.Result{rec("nccl", map[string]string{"FI_PROVIDER": "tcp"})}, []string{"nccl"},
			map[string]string{"FI_PROVIDER": "efa"}, `FI_PROVIDER="tcp"`},
		"nccl, one more": {both[1:], []string{"nccl"}, map[string]string{"NCCL_PROTO": "LL", "NCCL_ALGO": "Ring"},
			`NCCL_ALGO="", and now it is "Ring"`},
		"both, the second other": {both, []string{"native", "nccl"}, nil, `NCCL_PROTO="LL", and now it is ""`},
		"native of both":         {both, nil, nil, ""},
		"native, other": {[]record.Result{rec("native", map[string]string{"NCCL_IB_TC": "106"})},
			nil, nil, `NCCL_IB_TC="106", and now it is "0"`},
		"other ranks": {[]record.Result{{Hosts: []string{"a"}, Ranks: 4, Groups: 1}}, nil, nil, "with 4 ranks"},
	} {
		r := &Request{Engines: c.engines, Settings: native, NCCL: c.nccl}
		if err := r.CheckSameSetup(c.kept, nodes); (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v; want %q", name, err, c.want)
		}
	}
}

func TestResumesTakesTheDefaultForAMissingSetting(t *testing.T) {
	const name = "NCCL_IB_ECE_ENABLE"
	stored, _, err := settings.Parse(nil)
	if err != nil {
		t.Fatal(err)
	}
	delete(stored, name)
	kept := []record.Result{{Engine: "native", Config: stored, Hosts: []string{"a"}, Ranks: 2, Groups: 1}}
	resume := func(env ...string) error {
		values, _, err := settings.Parse(env)
		if err != nil {
			t.Fatal(err)
		}
		return (&Request{Settings: values}).CheckSameSetup(kept, []launch.Node{{Host: "a", Ranks: 2}})
	}
	if err := resume(); err != nil {
		t.Errorf("with the default: %v", err)
	}
	want := name + `="1", and now it is "0"`
	if err := resume(name + "=0"); err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("with another value: %v; want %q", err, want)
	}
}

// What an earlier release stored as pipelined on GPUs goes on as -z 2, whichever of the two the command names.
func TestResumesEarlierTiming(t *testing.T) {
	nodes := []launch.Node{{Host: "a", Ranks: 2}}
	request := func(mode string, aggregate int) *Request {
		return &Request{Ops: []collectives.Op{collectives.AllReduce}, Algorithms: []string{"ring"}, Scopes: []string{"intra"},
			Sizes: []int64{8, 64}, InPlace: []bool{false}, Planned: 2, Mode: mode, Aggregate: aggregate,
			Engines: []string{record.NCCLEngine}}
	}
	for _, c := range []struct {
		earlier, gpu bool
		mode         string
		aggregate    int
		resumes      bool
	}{
		{true, true, record.Pipelined, 1, true},
		{true, true, record.Blocking, 1, true},
		{true, true, record.Barrier, 1, false},
		{true, true, record.Pipelined, 4, true},
		{true, true, record.Blocking, 4, true},
		{true, false, record.Blocking, 4, true},
		{false, true, record.Pipelined, 4, true},
		{false, true, record.Blocking, 1, false},
	} {
		r := request(c.mode, c.aggregate)
		cases, _, err := r.Cases(nodes)
		if err != nil {
			t.Fatal(err)
		}
		kept := []record.Result{(&Bench{Nodes: nodes, req: request(record.Pipelined, c.aggregate), gpu: c.gpu}).NewResult(cases[0])}
		if c.earlier {
			kept[0].GPUWait = ""
		}
		kept[0].UpgradeTiming()
		if err = r.CheckSameSetup(kept, nodes); err == nil {
			err = r.CheckSameCases(kept, nodes, cases)
		}
		if (err == nil) != c.resumes {
			t.Errorf("%+v: %v", c, err)
		}
		next := (&Bench{Nodes: nodes, req: r, gpu: c.gpu}).NewResult(cases[1])
		if c.resumes && (next.Mode != kept[0].Mode || next.GPUWait != kept[0].GPUWait) {
			t.Errorf("%+v: %s with a wait per %q goes on as %s, %q", c, kept[0].Mode, kept[0].GPUWait, next.Mode, next.GPUWait)
		}
	}
}

// A run goes on with the timing and the rows that it began with. Release 0.12 timed each iteration, and had no empty rows.
func TestResumeKeepsTimingAndRows(t *testing.T) {
	nodes := []launch.Node{{Host: "a", Ranks: 2}}
	request := func(timesEach, emptyRows bool) *Request {
		return &Request{Ops: []collectives.Op{collectives.AllGather}, Algorithms: []string{"auto"}, Scopes: []string{"global"},
			Sizes: []int64{4, 16, 64}, InPlace: []bool{false}, Mode: record.Pipelined, Aggregate: 1, Average: record.AverageMean,
			Dtype: reduce.Float, Engines: []string{record.NCCLEngine}, TimesEach: timesEach, EmptyRows: emptyRows}
	}
	for isOld, sizes := range map[bool][]int64{true: {16, 64}, false: {0, 0, 64}} {
		kept := request(isOld, !isOld).Preview(nodes, true)[:1]
		kept = append(kept, record.NewIncident(record.RoundFailed, time.Now(), "a node is gone")) // as a soak may end
		resumed := request(!isOld, isOld)
		if err := resumed.CheckSameSetup(kept, nodes); err != nil {
			t.Fatal(err)
		}
		all := resumed.Preview(nodes, true)
		got := sliceutil.Map(all, func(r record.Result) int64 { return r.Bytes })
		if !slices.Equal(got, sizes) || all[1].EndsOnly == isOld || launch.ResultKey(all[0]) != launch.ResultKey(kept[0]) {
			t.Errorf("of 0.12: %t: sizes %v, want %v; ends only %t", isOld, got, sizes, all[1].EndsOnly)
		}
		if launch.ResultKey(all[0]) == launch.ResultKey(all[1]) {
			t.Errorf("of 0.12: %t: two sizes have one key", isOld)
		}
	}
}
