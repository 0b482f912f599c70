package measure

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/terminal/fmtutil"
)

func splitOptions(t *testing.T, rule string) RunOptions {
	t.Helper()
	o := newRunOptions(t, 1)
	o.Request.Sizes = []int64{1 << 30}
	var err error
	if o.Request.Split, err = record.ParseSplit(rule); err != nil {
		t.Fatal(err)
	}
	return o
}

// On 64 nodes of 8 GPUs, the mask 0x7 forms the groups of scope cross, and DIV 8 those of scope intra.
func TestSplitEqualsTheScopeWithItsGroups(t *testing.T) {
	for _, c := range []struct {
		rule, scope, engine  string
		groups, ranks, nodes int
		last                 string
	}{
		{"AND 0x7", record.CrossScope, record.NativeEngine, 8, 64, 64, "local rank 7 of gpu000 to gpu063"},
		{"AND 0x7", record.CrossScope, record.NCCLEngine, 8, 64, 64, "local rank 7 of gpu000 to gpu063"},
		{"DIV 8", record.IntraScope, record.NativeEngine, 64, 8, 1, "gpu063"},
	} {
		simulate(t, c.rule+" "+c.engine, func(t *testing.T) {
			sim, o := newCluster(t, 64, 8), splitOptions(t, c.rule)
			o.Request.Scopes, o.Request.Engines = []string{c.scope, record.GlobalScope}, []string{c.engine}
			if c.engine == record.NCCLEngine {
				sim.GPUs, o.Request.Memory = &simcluster.GPUs{}, "gpu"
			}
			out, err := Run(t.Context(), setupOn(sim, t.Output()), o)
			if err != nil {
				t.Fatal(err)
			}
			all := record.Measurements(readResults(t, out.Stored.Path))
			want, got := all[0], all[1]
			if got.Groups != c.groups || got.Ranks != c.ranks || got.NodesPerGroup() != c.nodes || got.Split.Names[c.groups-1] != c.last {
				t.Errorf("%d groups of %d ranks: %+v", got.Groups, got.Ranks, got.Split)
			}
			alg, _ := got.Algbw()
			bus, _ := got.Busbw()
			if factor := 2 * float64(c.ranks-1) / float64(c.ranks); math.Abs(bus/alg-factor) > 1e-9 {
				t.Errorf("busbw is %g times algbw, want %g", bus/alg, factor)
			}
			describe := func(m record.Measurement) string {
				predicted := 0.0
				if m.Predicted != nil {
					predicted = *m.Predicted
				}
				return fmt.Sprint(m.Stats.Median, m.Limit, predicted)
			}
			if describe(got) != describe(want) || c.engine == record.NativeEngine && got.Limit == nil {
				t.Errorf("time, limit and prediction: %s; of scope %s: %s", describe(got), c.scope, describe(want))
			}
		})
	}
}

func TestSplitNamesTheSlowestGroup(t *testing.T) {
	simulate(t, "a slow port", func(t *testing.T) {
		sim := newCluster(t, 64, 8)
		sim.SlowPorts = map[simcluster.Port]float64{{Node: 40, Rail: 5}: 0.5}
		out, err := Run(t.Context(), setupOn(sim, t.Output()), splitOptions(t, "AND 0x7"))
		if err != nil {
			t.Fatal(err)
		}
		for _, format := range []string{fmtutil.TableFormat, fmtutil.DetailFormat, fmtutil.NCCLFormat} {
			var b strings.Builder
			err := render.Render(&b, format, out.Results)
			if want := "group 5 (local rank 5 of gpu000 to gpu063)"; err != nil || !strings.Contains(b.String(), want) {
				t.Errorf("format %s lacks %q (%v):\n%s", format, want, err, &b)
			}
		}
	})
}

func TestSplitLayouts(t *testing.T) {
	for _, c := range []struct {
		rule         string
		nodes, ranks int
		name         string // of group 1; "" if there is no split
		limit        bool
	}{
		{"AND 0x0", 4, 8, "", true},
		{"MOD 2", 4, 8, "local ranks 1, 3, 5, 7 of gpu000 to gpu003", true},
		{"DIV 4", 4, 8, "local ranks 4 to 7 of gpu000", true},
		{"DIV 16", 4, 8, "gpu002, gpu003", true},
		{"MOD 2", 12, 1, "gpu001, gpu003, gpu005, ..., gpu011", true},
		{"DIV 12", 3, 8, "ranks 12 to 23 on gpu001, gpu002", false},
	} {
		simulate(t, c.rule, func(t *testing.T) {
			out, err := Run(t.Context(), setupOn(newCluster(t, c.nodes, c.ranks), t.Output()), splitOptions(t, c.rule))
			if err != nil {
				t.Fatal(err)
			}
			r, name := out.Results[0], ""
			if r.Split != nil {
				name = r.Split.Names[1]
			}
			if name != c.name || (r.Limit != nil) != c.limit {
				t.Errorf("group 1 is %q, the limit %v; want %q and a limit: %t", name, r.Limit, c.name, c.limit)
			}
		})
	}
}

// DIV 32 leaves a group of two nodes at the end of ten.
func TestSplitIntoUnequalGroups(t *testing.T) {
	simulate(t, "a slow port in the small group", func(t *testing.T) {
		sim, o := newCluster(t, 10, 8), splitOptions(t, "DIV 32")
		sim.SlowPorts = map[simcluster.Port]float64{{Node: 9, Rail: 5}: 0.5}
		out, err := Run(t.Context(), setupOn(sim, t.Output()), o)
		if err != nil {
			t.Fatal(err)
		}
		stored := readResults(t, out.Stored.Path)
		if r := stored[0]; r.Ranks != 32 || r.TotalRanks() != 80 || r.Limit != nil || r.Predicted != nil {
			t.Errorf("%d of %d ranks, limit %v, prediction %v", r.Ranks, r.TotalRanks(), r.Limit, r.Predicted)
		}
		for _, format := range []string{fmtutil.TableFormat, fmtutil.NCCLFormat} {
			var b strings.Builder
			err := render.Render(&b, format, stored)
			for _, want := range []string{"3 groups of 16 to 32 ranks", "group 2 (gpu008, gpu009)"} {
				if err != nil || !strings.Contains(b.String(), want) {
					t.Errorf("format %s lacks %q (%v):\n%s", format, want, err, &b)
				}
			}
		}
		o.Output, o.Resume = "", out.Stored.Path
		if _, err := Run(t.Context(), setupOn(sim, t.Output()), o); err != nil {
			t.Errorf("resume: %v", err)
		}
	})
	simulate(t, "only group 0 is spread evenly", func(t *testing.T) {
		o := splitOptions(t, "MOD 3")
		o.Request.Ops, o.Request.Sizes = schedule.Ops(), []int64{1 << 10, 1 << 20, 1 << 30}
		o.Request.Algorithms = []string{record.AutoAlgorithm}
		out, err := Run(t.Context(), setupOn(newCluster(t, 2, 8), t.Output()), o)
		if want := 3 * len(o.Request.Ops); err != nil || len(out.Results) != want {
			t.Errorf("%d of %d results: %v", len(out.Results), want, err)
		}
	})
}

// On 8 nodes of 8 GPUs, MOD 8 and DIV 8 both form 8 groups of 8.
func TestSplitResumesOnlyAsTheSameSplit(t *testing.T) {
	simulate(t, "resume", func(t *testing.T) {
		options := func(rule, resume string) RunOptions {
			o := splitOptions(t, rule)
			o.Request.Sizes, o.Request.Ops = []int64{1 << 20}, []schedule.Op{schedule.AllReduce, schedule.Broadcast}
			if resume != "" {
				o.Output, o.Resume = "", resume
			}
			return o
		}
		sim, first := newCluster(t, 8, 8), options("AND 0x7", "")
		sim.Fail = func(c simcluster.Command) error {
			if c.Kind == launch.KindCase && c.Case.Op == schedule.Broadcast.String() && c.Case.Scope == record.GlobalScope {
				return errInjected
			}
			return nil
		}
		if _, err := Run(t.Context(), setupOn(sim, t.Output()), first); !errors.Is(err, errInjected) {
			t.Fatal(err)
		}
		_, err := Run(t.Context(), setupOn(newCluster(t, 8, 8), t.Output()), options("DIV 8", first.Output))
		if !errors.As(err, new(UsageError)) {
			t.Errorf("another split: %v, want a refusal", err)
		}
		out, err := Run(t.Context(), setupOn(newCluster(t, 8, 8), t.Output()), options("MOD 8", first.Output))
		if err != nil || len(out.Results) != 2 {
			t.Errorf("the same groups: %d results, %v; want 2", len(out.Results), err)
		}
	})
}
