package profile

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
)

// The reductions are those of ncclNvlsSupported.
func TestWhatTheSwitchCanReduce(t *testing.T) {
	for dtypes, want := range map[string]string{
		"int32 uint32 int64 uint64 half bfloat16 unstated": "[sum min max unstated]", "float double": "[sum unstated]", "int8 uint8": "[]",
	} {
		for dtype := range strings.FieldsSeq(dtypes) {
			expectThat(t, dtype, want, slices.DeleteFunc(strings.Fields("sum prod min max avg unstated"), func(op string) bool {
				return excludesNVLS(&record.Result{Dtype: dtype, Redop: op})
			}))
		}
	}
}

// The limit is 450 GB/s with NVLS, and 330 without.
func TestRingsExcuseAMissedLimit(t *testing.T) {
	for rule, c := range map[string]struct {
		gbps      float64
		effective map[string]string
		change    func(*Profile)
		want      string
	}{
		"the rate of rings":       {331, map[string]string{record.NCCLAlgorithm: "Ring"}, nil, "warn true"},
		"slower than rings":       {329, nil, nil, "fail false"},
		"the rate of NVLS":        {480, nil, nil, "pass false"},
		"NCCL chose NVLS":         {360, map[string]string{record.NCCLAlgorithm: "NVLSTree"}, nil, "fail false"},
		"its log shows NVLS":      {360, map[string]string{record.NCCLRanNVLS: "yes"}, nil, "fail false"},
		"no limit for rings":      {360, nil, func(p *Profile) { p.Limits[1].Test = "all_gather" }, "fail false"},
		"the limit needs no NVLS": {360, nil, func(p *Profile) { p.Limits[0].NVLS = false }, "fail false"},
	} {
		p, r := variantOf(*nvlsAndRingLimits(record.IntraScope), c.change), logRow("all_reduce", 1, 8, 1<<30, c.gbps)
		r.Effective = c.effective
		all := p.measurements([]record.Result{r, logRow("all_gather", 1, 8, 1<<30, 360)}, nil, false)
		f := p.excuseRings(p.judgeMeasurement(&p.Limits[0], &all[0]), &p.Limits[0], &all[0], all)
		expectThat(t, rule, c.want, f.Verdict, f.Remedy == NVLSRemedy)
	}
}

func TestRingsCountWithTheirBestSize(t *testing.T) {
	p := nvlsAndRingLimits(record.IntraScope)
	all := p.measurements([]record.Result{logRow("all_reduce", 1, 8, 1<<30, 300), logRow("all_reduce", 1, 8, 8<<30, 360)}, nil, false)
	expectValues(t, "true false", p.mayBeRings(&p.Limits[0], &all[1], all), p.mayBeRings(&p.Limits[1], &all[1], all))
}

func TestKnownUseOfNVLS(t *testing.T) {
	for _, c := range []struct {
		algorithms, enable, dtype, op string
		excluded, ran                 bool
	}{
		{"", "", "", "", false, false}, {"", "0", "", "", true, false}, {"Ring", "", "", "", true, false},
		{"^NVLS", "", "", "", true, false}, {"^Tree", "", "", "", false, false}, {"Ring,NVLS", "", "", "", false, false},
		{"NVLS,NVLSTree", "", "float", "sum", false, true}, {"", "", "float", "max", true, false}, {"", "", "int8", "sum", true, false},
		{"", "", "half", "min", false, false}, {"", "", "half", "max", false, false}, {"", "", "half", "prod", true, false},
	} {
		r := &record.Result{Dtype: c.dtype, Redop: c.op, Config: map[string]string{"NCCL_ALGO": c.algorithms, "NCCL_NVLS_ENABLE": c.enable}}
		if excludesNVLS(r) != c.excluded || ranNVLS(r) != c.ran {
			t.Errorf("%+v: excluded %t, ran %t", c, excludesNVLS(r), ranNVLS(r))
		}
	}
}

func TestNVLSIsOffOnlyIfNCCLConfOfAllNodesSaysSo(t *testing.T) {
	off := record.NodeSetting{Name: "NCCL_NVLS_ENABLE", Value: "0", From: "/etc/nccl.conf"}
	onOne := off
	onOne.Nodes = []int{1}
	ringsOnOne := record.NodeSetting{Name: "NCCL_ALGO", Value: "Ring", From: off.From, Nodes: onOne.Nodes}
	excludes := func(s record.NodeSetting) bool {
		r := &record.Result{Engine: record.NCCLEngine, Hosts: []string{"a", "b"}, Defaults: record.NodeSettings{s}}
		r.MergeDefaults()
		return excludesNVLS(r)
	}
	expectThat(t, "all nodes, and one", "true false false", excludes(off), excludes(onOne), excludes(ringsOnOne))
}
