package measure

import (
	"fmt"
	"io"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/drift"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// A suspension is not load, whether the launch survives it or not.
func TestSoakCountsOnlyLoad(t *testing.T) {
	const soak = 2 * time.Minute
	for _, stall := range []time.Duration{0, 12 * time.Second, 3 * time.Minute} {
		simulate(t, stall.String(), func(t *testing.T) {
			h := simcluster.History{Nodes: 3, Ranks: 1}
			for _, at := range []time.Duration{70 * time.Second, 90*time.Second + stall} {
				h.Events = append(h.Events, simcluster.Event{Kind: simcluster.Stall, At: at, For: stall})
			}
			sim, ctx, stop := h.Start(t.Context(), "")
			defer stop()
			o := newAcceptOptions(t)
			o.Soak, o.MinGBps, o.MinBothGBps = soak, 40, 40
			got, err := Accept(ctx, setupOn(sim, io.Discard), withReference(sim, o))
			if err != nil {
				t.Fatal(err)
			}
			stated := time.Duration(got.SoakSeconds * float64(time.Second))
			if !got.OK() || stated < soak || stated > sim.Load[0]+time.Second || sim.Load[0] > soak+30*time.Second {
				t.Errorf("%s after %s under load; the report says %s", got.Verdict, sim.Load[0], stated)
			}
		})
	}
}

func TestRefusalInTheSoakNeitherBlamesNorExcusesHardware(t *testing.T) {
	log := drift.NewLog()
	for _, c := range []struct{ text, kind, remedy string }{
		{"too little memory", record.ErrorRefused, "--bytes"},
		{"a transfer failed", "", "Xid"},
	} {
		log.Begin(time.Now())
		log.Add("case", record.Result{Error: c.text, ErrorKind: c.kind})
		f := soakFindings(log.Judge(), time.Minute)[0]
		if f.Verdict != record.Fail || f.Got != c.text || !strings.Contains(f.Remedy, c.remedy) {
			t.Errorf("after %q: %s, %q, %q", c.text, f.Verdict, f.Got, f.Remedy)
		}
	}
}

func TestOccupiedMemoryInTheSoak(t *testing.T) {
	for _, c := range []struct {
		name     string
		maxCount int64 // elements that still fit
		verdict  record.Verdict
		remedy   string
	}{
		{"the message does not fit", 1 << 27, record.Fail, "test again when no other process uses the GPUs"},
		{"no round ends", 0, record.Unknown, ""},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 2, 2, "")
			o.Soak = time.Minute
			isOccupied := c.maxCount == 0 // from the start, so that the soak cannot even measure its paths
			sim.EditReply = func(command simcluster.Command, _ int, reply any) any {
				switch reply.(type) {
				case launch.GPUBurnReply:
					isOccupied = true
				case launch.CaseReply:
					if isOccupied && command.Case.Count > c.maxCount {
						return launch.CaseReply{Refused: "too little free memory", Occupied: true}
					}
				}
				return reply
			}
			got := mustAccept(t, sim, o)
			found := sliceutil.Filter(got.Findings(), func(f record.Finding) bool { return f.ID == findingid.Soak && f.Node == "" })
			if statusLetters(got.Report) != "uu" || len(found) != 1 || found[0].Verdict != c.verdict || found[0].Remedy != c.remedy {
				t.Errorf("statuses %s, with %+v", statusLetters(got.Report), found)
			}
		})
	}
}

func TestSoakSize(t *testing.T) {
	for _, c := range []struct {
		name           string
		memory         string
		gpuBytes, want int64
	}{
		{"default", "", GPUCollectiveBytes, 1 << 30},
		{"--bytes", "", 0, 16 << 20},
		{"host memory", record.MemoryHost, GPUCollectiveBytes, 16 << 20},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := gpuAcceptance(t, 2, 2, "")
			o.Soak, o.Memory, o.GPUBytes = time.Second, c.memory, c.gpuBytes
			mustAccept(t, sim, o)
			for _, r := range readResults(t, filepath.Join(o.Out, "soak.jsonl.zst"))[:2] { // within the nodes, and over all
				if r.Bytes != c.want {
					t.Errorf("%s %s of %d bytes, expected %d", r.Scope, r.Op, r.Bytes, c.want)
				}
			}
		})
	}
}

// Node 1 has a bad cable from the start, and node 2 gets a fault in the soak. Only the latter needs the soak again.
func TestRetestSoaksOnlyAfterALateFailure(t *testing.T) {
	const soak = 3 * time.Minute
	for _, kind := range []simcluster.EventKind{simcluster.Death, simcluster.Crash} {
		simulate(t, fmt.Sprint(kind), func(t *testing.T) {
			late := simcluster.Event{Kind: kind, Nodes: []int{2}, At: soak, For: simcluster.Forever}
			sim, ctx, stop := simcluster.History{Nodes: 8, Ranks: 1, Events: []simcluster.Event{late}}.Start(t.Context(), "")
			defer stop()
			sim.SlowPorts = map[simcluster.Port]float64{{Node: 1}: 0.4}
			o := newAcceptOptions(t)
			o.Soak, o.Invocation = soak, simulatedInvocation()
			var progress strings.Builder
			got, err := Accept(ctx, setupOn(sim, &progress), withReference(sim, o))
			if err != nil {
				t.Fatal(err)
			}
			soaks := map[string]time.Duration{}
			for _, command := range suggestions(got) {
				only, _ := parseRetest(t, "accept", command)
				_, soaks[strings.Join(only, ",")] = cutSoak(command)
			}
			if want := map[string]time.Duration{"gpu001": 0, "gpu002": soak, "gpu001,gpu002": soak}; !maps.Equal(soaks, want) {
				t.Errorf("the re-tests soak for %v, expected %v", soaks, want)
			}
			want := record.SoakResult{Outcome: record.Outcome{Verdict: record.Fail, Nodes: []string{"gpu002"}}, Tested: 7, RequestedSeconds: 180}
			if !reflect.DeepEqual(*got.Soak, want) {
				t.Errorf("%+v, expected %+v", got.Soak, want)
			}
			if lines := strings.Count(progress.String(), " of 3m0s"); lines < 5 || lines > 9 {
				t.Errorf("%d lines of progress, expected one for about 20 s:\n%s", lines, &progress)
			}
		})
	}
}

// The launch that replaces a broken one may not show the wrong data again.
func TestSoakKeepsTheWrongDataOfABrokenRound(t *testing.T) {
	simulate(t, "a node crashes in the next test", func(t *testing.T) {
		sim, o := newCluster(t, 6, 2), newAcceptOptions(t)
		o.Soak = time.Minute
		spoiled, broken := false, false
		sim.EditReply = func(c simcluster.Command, node int, reply any) any {
			if check, ok := reply.(launch.CheckReply); ok && sim.Commands[launch.KindGPUBurn] > 0 && node == 1 && !spoiled {
				check.Wrong, spoiled = 7, true
				return check
			}
			return reply
		}
		sim.Fail = func(c simcluster.Command) error {
			if broken = broken || spoiled && c.Kind == launch.KindCase; broken {
				return simcluster.NodeFailure(c.Spec, 4)
			}
			return nil
		}
		if got := mustAccept(t, sim, o); !broken || slices.Contains(got.Passing(), "gpu001") {
			t.Errorf("%q pass after wrong data on gpu001; the round broke: %t", got.Passing(), broken)
		}
	})
}

// The soak's partners are on the same leaf for some rounds, and then behind shared uplinks.
func TestSoakOnSharedUplinks(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	cable := simcluster.Fault{Kind: simcluster.BadCable, Node: 9, Share: 0.3, From: 5 * time.Minute, InSoak: true}
	for name, c := range map[string]struct {
		nodes, leaf int
		fabric      simcluster.Fabric
		faults      []simcluster.Fault
	}{
		"48 healthy nodes":         {48, 24, simcluster.Oversubscribed, nil},
		"48 healthy nodes on ECMP": {48, 16, simcluster.ECMP, nil},
		"24 healthy nodes":         {24, 8, simcluster.Oversubscribed, nil},
		"a cable goes bad":         {48, 24, simcluster.Oversubscribed, []simcluster.Fault{cable}},
	} {
		simulate(t, name, func(t *testing.T) {
			a := newSiteAcceptance(t, 1, c.nodes, 1, c.fabric)
			a.Network = simcluster.Network{Fabric: c.fabric, LeafNodes: c.leaf, Ratio: 2, QueuePairs: 1}
			a.Faults, a.opts.Soak = c.faults, 10*time.Minute
			if c.fabric == simcluster.Oversubscribed {
				a.opts.MaxOversubscription = a.Ratio
			}
			want := []byte(strings.Repeat("p", c.nodes))
			for _, f := range c.faults {
				want[f.Node] = 'f'
			}
			if got := a.run(t); statusLetters(got.Report) != string(want) || got.OK() != (c.faults == nil) {
				t.Errorf("statuses %s, expected %s\n%s", statusLetters(got.Report), want, screenOf(t, got.Report))
			}
		})
	}
}

func TestWhichSlowdownsTheLinksCanExplain(t *testing.T) {
	failsA := pairs.Culprit{Kind: pairs.Node, Nodes: []string{"a"}, Verdict: record.Fail}
	slowUplink := pairs.Culprit{Kind: pairs.Uplink, GBps: 20, Want: 45}
	shared := &pairs.Sharing{Ratio: 2}
	for name, c := range map[string]struct {
		slowed    string // the node of each slowdown
		last      pairs.Report
		explained string
	}{
		"own links":                   {"a b", pairs.Report{}, ""},
		"a slow uplink":               {"a b", pairs.Report{Culprits: []pairs.Culprit{slowUplink, failsA}}, "b"},
		"one node on shared links":    {"a a", pairs.Report{Sharing: shared}, ""},
		"two nodes on shared links":   {"a b", pairs.Report{Sharing: shared}, "a b"},
		"one of the two is confirmed": {"a b", pairs.Report{Sharing: shared, Culprits: []pairs.Culprit{failsA}}, ""},
		"one of three is confirmed":   {"a b c", pairs.Report{Sharing: shared, Culprits: []pairs.Culprit{failsA}}, "b c"},
	} {
		r := &drift.Report{}
		for node := range strings.FieldsSeq(c.slowed) {
			r.Findings = append(r.Findings, drift.Finding{Node: node, Ports: []string{"mlx5_0:1"}})
		}
		blameSlowLinks(r, &c.last)
		ofPaths := sliceutil.Filter(r.Findings, func(f drift.Finding) bool { return f.OfPaths })
		if got := sliceutil.Map(ofPaths, func(f drift.Finding) string { return f.Node }); strings.Join(got, " ") != c.explained {
			t.Errorf("%s: the links explain %q, expected %q", name, got, c.explained)
		}
	}
}

// The uplink of seed 11 slows healthy ports in the soak. That of seed 44 becomes slow only in its last seconds.
func TestLateUplinkAmongCollisionsFailsTheClusterButNoNode(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	for seed, ports := range map[uint64]int{11: 2, 44: 1} {
		simulate(t, fmt.Sprint(seed), func(t *testing.T) {
			a := newSiteAcceptance(t, seed, 48, ports, simcluster.ECMP)
			uplinkInSoak(a)
			if got := a.run(t); got.OK() || strings.Contains(statusLetters(got.Report), "f") {
				t.Error(screenOf(t, got.Report))
			}
		})
	}
}
