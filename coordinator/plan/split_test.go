package plan

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/reports/record"
)

const nvl72 = "nodes: 18\ngpus_per_node: 4\ngpu: GB200\nnvlink: {gb_per_s: 900, domain: 72}\nnic: {gb_per_s: 50, fabric: infiniband}\n"

// large predicts 8 GiB with a split, and checks that the record is valid.
func large(t *testing.T, description, split string, op schedule.Op, nodes int) Prediction {
	t.Helper()
	q := allReduceOn(mustRead(t, description), nodes)
	q.Ops, q.Sizes = []schedule.Op{op}, []int64{8 << 30}
	q.Split, _ = record.ParseSplit(split)
	r, err := q.Run(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if err := r.Records(Origin{Run: "x"})[0].Check(); err != nil {
		t.Error(err)
	}
	return r.Designs[0].Series[0].Predictions[0]
}

func TestGroupsShareTheLinks(t *testing.T) {
	const thin = statedH100 + "leaf: {nodes: 16, oversubscription: 4, placement: %s}\n"
	packed, scattered := fmt.Sprintf(thin, "packed"), fmt.Sprintf(thin, "scattered")
	mesh := strings.Replace(statedH100, "gpu: H100", "gpu: MI300X", 1)
	for _, c := range []struct {
		description, split string
		op                 schedule.Op
		ranks              int
		busbw              float64
	}{
		{scattered, "DIV 8", schedule.AllReduce, 8, 470},
		{packed, "MOD 8", schedule.AllReduce, 64, 49},
		{packed, "AND 0x1", schedule.AllGather, 256, 190},
		{statedH100 + "nics_per_node: 2", "MOD 8", schedule.AllReduce, 64, 12.3},
		{scattered, "MOD 8", schedule.AllReduce, 64, 49.0 / 4 * 63 / 48},
		{packed, "DIV 64", schedule.AllToAll, 64, 45.5 * 63 / 56},
		{scattered, "DIV 64", schedule.AllToAll, 64, 45.5 * 63 / 56 / 4 * 63 / 48},
		{statedH100, "DIV 12", schedule.AllGather, 12, 190}, // four ranks of a group are alone on their node
		{mesh, "DIV 2", schedule.AllReduce, 2, 49},          // one link of seven
		{nvl72, "DIV 64", schedule.AllGather, 64, 580},      // 64 nodes are 4 racks of 16
	} {
		p := large(t, c.description, c.split, c.op, 64)
		near(t, fmt.Sprint(c), p.busbw(p.Seconds), c.busbw, 0.08)
		if p.Ranks != c.ranks || p.Split == nil {
			t.Errorf("%v: %+v", c, p)
		}
	}
	q := allReduceOn(mustRead(t, statedH100), 2)
	q.Engine = record.NativeEngine
	q.Split, _ = record.ParseSplit("DIV 8")
	if _, err := q.Run(t.Context()); !errors.Is(err, ErrRequest) {
		t.Errorf("the native engine with a split: %v", err)
	}
}

func TestPlacementGivesBothEnds(t *testing.T) {
	const leaves = statedH100 + "leaf: {nodes: 32, oversubscription: %d, placement: %q}\n"
	for _, like := range [][]record.Result{nil, {ncclResult(schedule.AllReduce, 4, 8, 4<<30, 0.025)}} {
		for placement, want := range map[string]Range{"": {Low: 1, High: 13}, "packed": {Low: 1, High: 1}, "scattered": {Low: 13, High: 13}} {
			q := allReduceOn(mustRead(t, fmt.Sprintf(leaves, 1, placement)), 512)
			q.WhatIf, q.Sizes, q.Like = mustRead(t, fmt.Sprintf(leaves, 16, placement)), []int64{16 << 30}, like
			r, err := q.Run(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			ratio := r.ratio(r.baseline(0, 0), &r.Designs[1].Series[0].Predictions[0])
			near(t, placement+" likely", ratio.Likely, want.Low, 0.25)
			near(t, placement+" high", ratio.High, want.High, 0.25)
			if facts := fmt.Sprint(r.Designs[1].basis); strings.Contains(facts, "leaf order") != (placement == "") {
				t.Errorf("%q: %s", placement, facts)
			}
		}
	}
}

func TestTraysAreSpreadOverTheFewestRacks(t *testing.T) {
	for _, engine := range []string{record.NCCLEngine, record.NativeEngine} {
		var times []float64
		for _, description := range []string{nvl72, strings.NewReplacer("72", "64", "18", "16").Replace(nvl72)} {
			q := allReduceOn(mustRead(t, description), 32)
			q.Engine, q.Sizes, q.Ops = engine, []int64{1 << 20}, []schedule.Op{schedule.AllGather}
			r, err := q.Run(t.Context())
			if err != nil {
				t.Fatal(engine, err)
			}
			times = append(times, r.Designs[0].Series[0].Predictions[0].Seconds)
		}
		near(t, engine, times[0], times[1], 1e-9)
	}
}

func TestPeerAccess(t *testing.T) {
	const box = "nodes: 1\ngpus_per_node: 8\ngpu: L40S\nnvlink: {gb_per_s: 31.5}\n"
	at := func(more string) Prediction { return large(t, box+more, "", schedule.AllReduce, 1) }
	open, peers, host := at(""), at("peer_access: true"), at("peer_access: false")
	if host.Seconds < 2*peers.Seconds || open.Low > peers.Low || open.High < host.High || peers.High > 3*peers.Low {
		t.Errorf("not stated: %+v\nwith: %+v\nwithout: %+v", open, peers, host)
	}
}
