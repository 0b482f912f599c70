package accept

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Below 8 MiB, the margin is 5 %, or 3.5 × 1.4826 = 5.189 times the median distance from the median.
func TestNodeAgainstItsPeers(t *testing.T) {
	for _, c := range []struct {
		rule, want string // of the first node
		gbps       []float64
	}{
		{"alone", "a:pass:50/0", []float64{50}},
		{"one of four", "a:pass:50/0", []float64{50, 100, 100, 100}},
		{"below 95 %", "a:fail:94.9/95", []float64{94.9, 100, 100, 100, 100}},
		{"above 95 %", "a:pass:95.1/95", []float64{95.1, 100, 100, 100, 100}},
		{"noise widens the margin", "a:pass:90/89.62", []float64{90, 98, 100, 101, 102}},
		{"a margin of 24.9 %", "a:fail:50/75.09", []float64{50, 95.2, 100, 101, 104.8}},
		{"within a margin of 25.4 %", "a:unknown:75/0", []float64{75, 95.1, 100, 101, 104.9}},
		{"beyond it", "a:fail:74/74.57", []float64{74, 95.1, 100, 101, 104.9}},
	} {
		r := blockResult(strings.Split("abcde", "")[:len(c.gbps)], 8, 4<<20, c.gbps...)
		r.Scope = record.IntraScope
		otherOp, broken, untimed, split, rails := r, r, r, r, r
		rails.Scope = record.CrossScope
		otherOp.Op, broken.Error, untimed.RankP50, split.Hosts = "other", "lost", nil, nil
		blocks := blockResult([]string{"a", "b", "c", "d"}, 8, 1<<30, 100, 100)
		found := (&Input{Results: []record.Result{otherOp, broken, untimed, split, rails, blocks, r}}).peerFindings()
		expectThat(t, c.rule, c.want+" 8 false", foundAs(findingid.NodeSpeed, found[0]), found[0].Measured.Ranks, found[0].Measured.Network)
		expectThat(t, "its value is shown", fmt.Sprint(c.gbps[0]), numbersOfText(found[0].Got)[0])
		expectThat(t, "one finding for each node", fmt.Sprint(len(c.gbps)), len(found))
	}
	peers := peerGroup{gbps: make([]float64, 5), median: 100, margin: 25}
	expectThat(t, "exactly at the margin and at the limit", "false false true", peers.isNoisy(), peers.isSlow(75), peers.isSlow(74.9))
	got, want := peers.compare(70, "nodes")
	expectThat(t, "GB/s and Gb/s; limit, peers and median", "[70 560] [75 5 100]", numbersOfText(got), numbersOfText(want))
	peers.margin = 25.1
	expectThat(t, "noisy peers flag only what is beyond their margin", "true false", peers.isSlow(74), peers.isSlow(75))
	expectThat(t, "no peers", "0", newPeerGroup(nil).limit())
}

func TestEachSlowBlockWarnsOnce(t *testing.T) {
	hosts := strings.Split("abcdefghij", "")
	unnamed := blockResult(hosts, 8, 1<<30, 100, 100, 100, 100, 50)
	unnamed.Hosts, unnamed.Blocks = nil, nil
	in := Input{Results: []record.Result{unnamed, blockResult(hosts, 8, 1<<30, 100, 50, 100, 100, 100),
		blockResult(hosts, 8, 1<<30, 100, 50, 100, 60, 100)}}
	found := in.peerFindings()
	expectThat(t, "two blocks", ":warn :warn [c d] [g h]", foundAs(findingid.BlockSpeed, found...), found[0].Nodes, found[1].Nodes)
	expectThat(t, "limit, blocks and median", "[95 5 100]", numbersOfText(found[0].Want))
}

func TestFewNodesAreComparedOnlyInSteadyTests(t *testing.T) {
	for name, change := range map[string]func(*record.Result){
		"host memory": func(r *record.Result) { r.Memory = record.MemoryHost },
		"4 MiB":       func(r *record.Result) { r.Bytes = 4 << 20 },
		"one machine": func(r *record.Result) { r.OneMachine = true },
	} {
		r := blockResult([]string{"a", "b", "c", "d"}, 8, 1<<30, 50, 100, 100, 100)
		r.Scope = record.IntraScope
		change(&r)
		slowest := (&Input{Results: []record.Result{r}}).peerFindings()[0]
		expectThat(t, name, "pass 0", slowest.Verdict, slowest.Measured.Limit)
	}
}

func TestRepeatsWithinNodesCountWithTheirFastestRate(t *testing.T) {
	run := func(memory string, gbps ...float64) record.Result {
		r := blockResult(strings.Split("abcde", ""), 8, 1<<30, gbps...)
		r.Scope, r.Memory = record.IntraScope, memory
		return r
	}
	first, second := run(record.MemoryHost, 50, 60, 100, 100, 100), run(record.MemoryHost, 100, 70, 80, 100, 90)
	found := (&Input{Results: []record.Result{first, second}}).peerFindings()
	expectValues(t, "[a:pass:100/95 b:fail:70/95 c:pass:100/95 d:pass:100/95 e:pass:100/95]", valuesOf(found))
	expectThat(t, "GB/s, Gb/s and runs", "[70 560 2]", numbersOfText(found[1].Got))

	for name, change := range map[string]func(*record.Result){
		"operation": func(r *record.Result) { r.Op = "all_gather" },
		"size":      func(r *record.Result) { r.Bytes /= 2 },
		"engine":    func(r *record.Result) { r.Engine = record.NativeEngine },
		"nodes":     func(r *record.Result) { r.Hosts = strings.Split("bacde", "") },
	} {
		other := second
		change(&other)
		found := (&Input{Results: []record.Result{first, other}}).peerFindings()
		expectThat(t, "another "+name+" is no repeat", "10 a:fail:50/95", len(found), foundAs(findingid.NodeSpeed, found[0]))
	}
	found = (&Input{Results: []record.Result{run("cuda", 50, 100, 100, 100, 100), run("cuda", 100, 100, 100, 100, 100)}}).peerFindings()
	expectThat(t, "a fast result in GPU memory excuses nothing", "a:fail:50/90", foundAs(findingid.NodeSpeed, found[0]))
}
