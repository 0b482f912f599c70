package measure

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/record"
)

// These tests follow the options of a command to the workers, and into the files that report, compare, plan and --resume
// read. The values differ from each other and from their defaults, so that a lost or swapped one shows.

func expectValue[T any](t *testing.T, name string, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: %+v, want %+v", name, got, want)
	}
}

// expectFields compares the fields that are set in want.
func expectFields[T any](t *testing.T, name string, got, want T) {
	t.Helper()
	for field, value := range reflect.ValueOf(want).Fields() {
		if !value.IsZero() {
			expectValue(t, name+": "+field.Name, reflect.ValueOf(got).FieldByIndex(field.Index).Interface(), value.Interface())
		}
	}
}

// A tappedCluster keeps the latest command of each kind for the first node of a launch. It also answers link tests.
type tappedCluster struct {
	*simcluster.Cluster
	bodies map[string]any
}

type tappedLaunch struct {
	launch.Running
	bodies map[string]any
	nodes  int
}

func tapCluster(sim *simcluster.Cluster) (s Setup, bodies map[string]any) {
	c := tappedCluster{sim, map[string]any{}}
	gather := func(context.Context) (Cluster, []cluster.Member, error) { return c, c.Workers(), nil }
	return Setup{Errs: io.Discard, Source: "busbw 1.2", Gather: gather}, c.bodies
}

func (c tappedCluster) Launch(ctx context.Context, members []cluster.Member, spec launch.Spec) (launch.Running, error) {
	running, err := c.Cluster.Launch(ctx, members, spec)
	return tappedLaunch{running, c.bodies, len(members)}, err
}

func (l tappedLaunch) Do(ctx context.Context, kind string, body func(int) any, timeout time.Duration) ([]json.RawMessage, error) {
	l.bodies[kind] = body(0)
	if !slices.Contains([]string{launch.KindPair, launch.KindPairJoin, launch.KindPairTest}, kind) {
		return l.Running.Do(ctx, kind, body, timeout)
	}
	var replies []json.RawMessage
	for node := range l.nodes {
		replies = append(replies, fmt.Appendf(nil, `{"seconds": [%de-6], "messages": 66, "warmup": 22}`, 1+node))
	}
	return replies, nil
}

func TestValuesOfARun(t *testing.T) {
	simulate(t, "run", func(t *testing.T) {
		sim, o := newCluster(t, 3, 4), newRunOptions(t, 2)
		sim.TopologyOf, o.MinGBps, o.ForProfile = sim.FullTopology, 17.5, true
		q := newRequest(t, record.RunVerb, "NCCL_IB_TC=106")
		q.Ops, q.Dtype, q.Redop, q.Root, q.InPlace = []schedule.Op{schedule.Reduce}, reduce.Double, reduce.Max, 5, []bool{true}
		q.Sizes, q.Iterations, q.Warmup, q.Aggregate, q.Checks, q.Unalign = []int64{960, 9600}, 11, 13, 7, 9, 8
		q.Mode, q.Rotate, q.Given = record.BarrierTimed, true, []string{"NCCL_IB_TC"}
		o.Request = q
		setup, sent := tapCluster(sim)
		out, err := Run(t.Context(), setup, o)
		if err != nil || len(out.Results) != 4 {
			t.Fatalf("%d results: %v", len(out.Results), err)
		}
		spec := sim.Launches[1]
		expectFields(t, "launch", spec, launch.Spec{Launch: 1, Settings: q.Settings, Given: q.Given})
		expectFields(t, "case", *sent[launch.KindCase].(*launch.CaseBody), launch.CaseBody{Op: "reduce", Dtype: "double", Redop: "max",
			Root: 5, Count: 1200, InPlace: true, Rotate: true, Unalign: 8})
		expectFields(t, "check", sent[launch.KindCheck].(launch.CheckBody), launch.CheckBody{Rounds: 9})
		expectFields(t, "batch", sent[launch.KindBatch].(launch.BatchBody), launch.BatchBody{Mode: record.BarrierTimed, Aggregate: 7})
		for name, r := range map[string]record.Result{"stored": readResults(t, o.Output)[3], "returned": out.Results[3]} {
			expectFields(t, name, r, record.Result{Launch: 1, Verb: record.RunVerb, Planned: 4, Op: "reduce",
				Dtype: "double", Redop: "max", Root: new(5), Ranks: 12, Nodes: 3, Groups: 1, Bytes: 9600, Count: 1200, InPlace: true,
				Unalign: 8, Mode: record.BarrierTimed, Aggregate: 7, Warmup: 13, Minimum: 17.5, Source: "busbw 1.2",
				Hosts: []string{"gpu000", "gpu001", "gpu002"}})
			expectValue(t, name+": run", r.Run, spec.Run)
			expectValue(t, name+": iterations", len(r.Seconds), 11)
			expectValue(t, name+": NCCL_IB_TC", r.Config["NCCL_IB_TC"], "106")
			expectFields(t, name, r.Network, record.Network{Ports: 4, Gbps: 400, Link: "InfiniBand"})
		}
	})
}

func TestALinkTestOfAllNodesStoresADeadWorker(t *testing.T) {
	for members, want := range map[string]string{"": "gone7", "gpu000 gpu001": ""} {
		simulate(t, members, func(t *testing.T) {
			sim := newCluster(t, 3, 1)
			sim.Dead = []string{"gone7"}
			o := LinkOptions{Members: strings.Fields(members), QPs: 1, Depth: 5, Tests: []launch.PairTest{{Kind: "write_bw", Size: 9000}},
				Output: filepath.Join(t.TempDir(), "r.jsonl"), Row: func(record.Result) {}}
			setup, _ := tapCluster(sim)
			got, err := Link(t.Context(), setup, o)
			if err != nil {
				t.Fatal(err)
			}
			expectValue(t, "live", strings.Join(DeadHostsIn(got.Incidents), " "), want)
			expectValue(t, "stored", strings.Join(DeadHostsIn(readResults(t, o.Output)), " "), want)
		})
	}
}

func TestValuesOfALinkTest(t *testing.T) {
	simulate(t, "link", func(t *testing.T) {
		sim := newCluster(t, 3, 1)
		o := LinkOptions{Members: []string{"gpu002", "gpu000"}, QPs: 3, Depth: 5, Rails: []string{"mlx5_0"}, MinGBps: 17.5,
			Tests:    []launch.PairTest{{Kind: "write_bw", Size: 9000}, {Kind: "read_bw", Both: true, Size: 700, Count: 11, Seconds: 0.25}},
			Settings: newRequest(t, "", "NCCL_IB_TC=106").Settings, Output: filepath.Join(t.TempDir(), "r.jsonl"), Row: func(record.Result) {}}
		setup, sent := tapCluster(sim)
		got, err := Link(t.Context(), setup, o)
		if err != nil {
			t.Fatal(err)
		}
		expectValue(t, "planned, which shows a killed test", got.Results[0].Planned, len(got.Results))
		expectValue(t, "settings", sim.Launches[0].Settings, o.Settings)
		expectValue(t, "rails", sent[launch.KindOpen].(launch.OpenBody).Rails, o.Rails)
		expectValue[any](t, "pair", sent[launch.KindPair], launch.PairBody{Peer: 1, QPs: 3, Depth: 5, MaxSize: 9000})
		o.Tests[1].First = true
		expectValue[any](t, "test", sent[launch.KindPairTest], o.Tests[1])
		r := readResults(t, o.Output)[1]
		expectFields(t, "stored", r, record.Result{Verb: record.LinkVerb, Op: "read_bw", Bytes: 700, Seconds: []float64{1e-6}, Warmup: 22,
			Hosts: o.Members, Minimum: 17.5, Source: "busbw 1.2"})
		for name, want := range map[string]string{"queue_pairs": "3", "depth": "5", "messages": "66", "NCCL_IB_TC": "106"} {
			expectValue(t, name, r.Config[name], want)
		}
	})
}

func TestValuesOfPairs(t *testing.T) {
	simulate(t, "pairs", func(t *testing.T) {
		sim, accepting := gpuAcceptance(t, 3, 2, "limits:\n  - {test: nic loopback, bytes: 1MiB, at_least: 11, unit: GB/s, source: a test}\n")
		o := newPairOptions(t)
		o.Bytes, o.MinGBps, o.MinBothGBps, o.MaxOversubscription, o.Profile = 6<<20, 23, 19, 2.5, accepting.Profile
		gbps := func(from, to, rail int) float64 { return float64(30 + 4*from + 2*to + rail) }
		sim.TopologyOf, sim.Bandwidth = sim.FullTopology, gbps
		out, err := Pairs(t.Context(), setupOn(sim, io.Discard), o)
		if err != nil {
			t.Fatal(err)
		}
		profile, err := out.Profile.YAML()
		expectValue(t, "error", err, nil)
		var limits []record.PairLimits
		directions := map[[3]int]bool{}
		for _, r := range readResults(t, o.Output) {
			if r.PairLimits != nil {
				limits = append(limits, *r.PairLimits)
			}
			expectFields(t, r.Op, r.Network, record.Network{Ports: 2, Gbps: 400})
			if r.Op != "write_bw" {
				continue
			}
			for _, p := range (&record.Measurement{Result: r}).PairTimes() {
				directions[[3]int{p.From, p.To, p.Rail}] = true
				if got, want := float64(r.Bytes)/p.Seconds/1e9, gbps(p.From, p.To, p.Rail); !(got > 0.99*want && got < 1.01*want) { // noise
					t.Errorf("%+v: %g GB/s, want %g", p, got, want)
				}
			}
		}
		expectValue(t, "directions", len(directions), 3*2*2)
		expectValue(t, "stored limits", limits, []record.PairLimits{{GBps: 23, BothGBps: 19, Oversubscription: 2.5, Profile: string(profile)}})
		applied := o.Limits(o.Profile, record.LinkVerbs, record.MemoryHost)
		expectValue(t, "applied limits", []float64{applied.GBps, applied.BothGBps, applied.Oversubscription}, []float64{23, 19, 2.5})
	})
}

func TestValuesOfASweep(t *testing.T) {
	simulate(t, "sweep", func(t *testing.T) {
		sim, o := newCluster(t, 2, 1), newSweepOptions(t)
		m := &o.Manifest
		o.Budget, m.Launches, m.Seed, m.Flags = 90*time.Minute, 4, 77, map[string][]string{"sizes": {"1K", "4K"}}
		began := time.Now().UTC()
		_, err := Sweep(t.Context(), setupOn(sim, io.Discard), o)
		stored, readErr := storedSweep(o.Dir)
		if err := errors.Join(err, readErr); err != nil {
			t.Fatal(err)
		}
		expectFields(t, "manifest", stored.Manifest, Manifest{Format: 1, Run: sim.Launches[0].Run, Seed: 77, Variants: m.Variants, Launches: 4,
			AALaunches: 2, Budget: "1h30m0s", Confirms: true, Flags: m.Flags, Hosts: []string{"gpu000", "gpu001"}, Began: began})
		done, planned := stored.Launches()
		expectValue(t, "launches done and planned", []int{done, planned}, []int{14, 14})
		for i, trial := range stored.Trials() {
			expectValue(t, "variant", trial.Name, m.Variants[i].Name)
			expectValue(t, trial.Name+": results", len(trial.Results), 4*3)
			for _, r := range trial.Results {
				expectValue(t, trial.Name+": stored NCCL_IB_SL", r.Config["NCCL_IB_SL"], fmt.Sprint(i))
				expectValue(t, trial.Name+": launched NCCL_IB_SL", sim.Launches[r.Launch].Settings["NCCL_IB_SL"], fmt.Sprint(i))
			}
		}
	})
}

func TestValuesOfALaunch(t *testing.T) {
	simulate(t, "launch", func(t *testing.T) {
		sim := newCluster(t, 2, 3)
		defer sim.Close()
		l := &launcher{Cluster: sim, runID: "id", nextLaunch: 7, yields: true}
		nodes, err := launch.Nodes(sim.Workers(), 0)
		want := launch.Spec{Run: "id", Launch: 7, Nodes: nodes, Preemptible: true, Tuner: "rules", Given: []string{"NCCL_IB_SL"},
			Settings: map[string]string{"NCCL_IB_SL": "3"}, NCCL: map[string]string{"NCCL_ALGO": "Tree"}}
		req := &bench.Request{Settings: want.Settings, Given: want.Given, NCCL: want.NCCL, Tuner: want.Tuner}
		running, b, startErr := l.start(t.Context(), sim.Workers(), nodes, req)
		if err := errors.Join(err, startErr); err != nil {
			t.Fatal(err)
		}
		defer running.Close()
		expectFields(t, "launch", sim.Launches[0], want)
		expectValue(t, "the token of its data connections is random", slices.Max(b.Token) > 0, true)
	})
}

func TestValuesOfAnEarlyEnd(t *testing.T) {
	file, err := openResults("", filepath.Join(t.TempDir(), "r.jsonl"), "")
	if err != nil {
		t.Fatal(err)
	}
	file.Records = 1
	l := &launcher{Setup: Setup{Source: "busbw 1.2"}, runID: "id", nextLaunch: 7}
	end := l.recordEnd(file, record.PairsVerb, errInjected, record.Finding{Node: "gpu003", Verdict: record.Fail, Got: "why", Remedy: "fix"})
	if err := file.Close(); err != nil || !errors.Is(end, errInjected) {
		t.Fatal(end, err)
	}
	stored := readResults(t, file.Path)
	want := record.Result{Run: "id", Launch: 6, Verb: record.PairsVerb, Source: "busbw 1.2", Error: "why",
		Incident: &record.Incident{Kind: record.NodesDropped, Nodes: []string{"gpu003"}, Verdict: record.Fail, Remedy: "fix"}}
	expectFields(t, "dropped node", stored[0], want)
	want.Error, want.Incident = errInjected.Error(), &record.Incident{Kind: record.EndedEarly}
	expectFields(t, "end", stored[1], want)
}
