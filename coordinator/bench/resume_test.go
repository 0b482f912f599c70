package bench

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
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

// A run goes on only with the same settings, wherever they come from.
func TestResumesUnderTheSameSettings(t *testing.T) {
	const file, old = "/etc/nccl.conf", "busbw 0.13"
	type env = map[string]string
	on := func(engine string, job env, defaults ...record.NodeSetting) record.Result {
		r := record.Result{Engine: engine, Source: "busbw 0.14", Config: job, Hosts: []string{"a", "b"}, Defaults: defaults}
		r.MergeDefaults()
		return r
	}
	nccl := func(job env, defaults ...record.NodeSetting) record.Result {
		return on(record.NCCLEngine, job, defaults...)
	}
	native := func(job env, defaults ...record.NodeSetting) record.Result {
		return on(record.NativeEngine, job, defaults...)
	}
	set := func(name, value string, nodes ...int) record.NodeSetting {
		return record.NodeSetting{Name: name, Value: value, From: file, Nodes: nodes}
	}
	earlier := func(r record.Result, logged env) record.Result {
		r.Source, r.Effective = old, logged
		return r
	}
	tree, topology := set("NCCL_ALGO", "Tree"), set("NCCL_TOPO_FILE", "/opt/topo.xml")
	for name, c := range map[string]struct {
		stored, now record.Result
		want        string
	}{
		"the same file":      {nccl(nil, tree), nccl(nil, tree), ""},
		"from shell to file": {nccl(env{"NCCL_ALGO": "Tree"}), nccl(nil, tree), ""},
		"another value":      {nccl(nil, tree), nccl(nil, set("NCCL_ALGO", "Ring")), `NCCL_ALGO="Tree", and now it is "Ring" (see ` + file},
		"a new line":         {nccl(nil), nccl(nil, tree), `NCCL_ALGO="", and now it is "Tree"`},
		"a line less":        {nccl(nil, tree), nccl(nil), `NCCL_ALGO="Tree", and now it is ""`},
		"unset by the job":   {nccl(nil), nccl(env{"NCCL_ALGO": ""}), ""},
		"on another node":    {nccl(nil, set("NCCL_IB_TC", "3", 0)), nccl(nil, set("NCCL_IB_TC", "3", 1)), `NCCL_IB_TC="3" on a`},
		"on the same node":   {nccl(nil, set("NCCL_IB_TC", "3", 1)), nccl(nil, set("NCCL_IB_TC", "3", 1)), ""},
		"with its log":       {nccl(nil), nccl(env{"NCCL_DEBUG": "INFO"}), ""},
		"a new provider":     {nccl(nil), nccl(env{"FI_PROVIDER": "efa"}), `FI_PROVIDER=""`},
		"only logged":        {earlier(nccl(nil), env{"NCCL_ALGO": "Tree"}), nccl(nil, tree), ""},
		"native, other":      {native(env{"NCCL_IB_TC": "106"}), native(env{"NCCL_IB_TC": "0"}), `NCCL_IB_TC="106", and now it is "0"`},
		"native, a topology": {native(nil), native(nil, topology), `NCCL_TOPO_FILE=""`},
	} {
		err := checkSameSettings(c.stored, c.now, nil)
		if (err == nil) != (c.want == "") || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: %v; want %q", name, err, c.want)
		}
	}
	if err := checkSameSettings(nccl(nil), nccl(nil, tree), []string{tree.Name}); err != nil {
		t.Errorf("a variable that a sweep varies: %v", err)
	}
}

// The results of a launch that failed as a whole lack what the nodes set.
func TestResumeIgnoresTheSettingsOfAFailedLaunch(t *testing.T) {
	nodes := []launch.Node{{Host: "a", Ranks: 2}}
	req := &Request{Ops: []schedule.Op{schedule.AllReduce}, Algorithms: []string{"auto"}, Scopes: []string{"global"},
		Sizes: []int64{64}, InPlace: []bool{false}, Dtype: reduce.Float, Engines: []string{record.NCCLEngine}}
	cases, _, err := req.Cases(nodes)
	if err != nil {
		t.Fatal(err)
	}
	withTC := func(value string) *Bench {
		set := record.NodeSettings{{Name: "NCCL_IB_TC", Value: value, From: "/etc/nccl.conf"}}
		return &Bench{Nodes: nodes, req: req, defaults: nodeDefaults{nccl: set}}
	}
	kept := req.FailedResults("run", 0, nodes, "", cases, true, errors.New("it hangs"))
	if err := withTC("106").CheckSameSettings(kept, cases, nil); err != nil {
		t.Error(err)
	}
	kept = append(kept, withTC("106").NewResult(cases[0]))
	for value, isSame := range map[string]bool{"106": true, "41": false} {
		if err := withTC(value).CheckSameSettings(kept, cases, nil); (err == nil) != isSame {
			t.Errorf("NCCL_IB_TC=%s: %v", value, err)
		}
	}
}

func TestResumesOnlyWithTheSameRanks(t *testing.T) {
	kept := []record.Result{{Hosts: []string{"a"}, Ranks: 4, Groups: 1}}
	if err := new(Request).CheckSameSetup(kept, []launch.Node{{Host: "a", Ranks: 2}}); err == nil {
		t.Error("two ranks continue four")
	}
}

// A run goes on with the timing and the rows that it began with.
func TestResumeKeepsTimingAndRows(t *testing.T) {
	nodes := []launch.Node{{Host: "a", Ranks: 2}}
	request := func(timesEach, emptyRows bool) *Request {
		return &Request{Ops: []schedule.Op{schedule.AllGather}, Algorithms: []string{"auto"}, Scopes: []string{"global"},
			Sizes: []int64{4, 16, 64}, InPlace: []bool{false}, Mode: record.Pipelined, Aggregate: 1, Average: record.AverageMean,
			Dtype: reduce.Float, Engines: []string{record.NCCLEngine}, TimesEach: timesEach, EmptyRows: emptyRows}
	}
	for timesEach, sizes := range map[bool][]int64{true: {16, 64}, false: {0, 0, 64}} {
		kept := request(timesEach, !timesEach).Preview(nodes, true)[:1]
		kept = append(kept, record.NewIncident(record.RoundFailed, time.Now(), "a node is gone")) // as a soak may end
		resumed := request(!timesEach, timesEach)
		if err := resumed.CheckSameSetup(kept, nodes); err != nil {
			t.Fatal(err)
		}
		all := resumed.Preview(nodes, true)
		got := sliceutil.Map(all, func(r record.Result) int64 { return r.Bytes })
		if !slices.Equal(got, sizes) || all[1].EndsOnly == timesEach || launch.ResultKey(all[0]) != launch.ResultKey(kept[0]) {
			t.Errorf("times each: %t: sizes %v, want %v; ends only %t", timesEach, got, sizes, all[1].EndsOnly)
		}
		if launch.ResultKey(all[0]) == launch.ResultKey(all[1]) {
			t.Errorf("times each: %t: two sizes have one key", timesEach)
		}
	}
}
