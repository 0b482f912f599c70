package bench

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
	"busbw/reports/record"
)

// benchOnNICs returns an opened launch whose ranks are on these NICs, by node, and a case over all of them.
func benchOnNICs(t *testing.T, req *Request, nics ...[]int) (*Bench, Case) {
	t.Helper()
	s := &Bench{req: req, verbs: &record.Verbs{}}
	var ranks []int
	for _, node := range nics {
		var opened launch.OpenReply
		for _, nic := range node {
			opened.RDMA.Rails = append(opened.RDMA.Rails, launch.Rail{Name: fmt.Sprint("mlx5_", nic)})
		}
		s.opened, ranks = append(s.opened, opened), append(ranks, len(node))
	}
	s.Nodes = nodes(ranks...)
	cases, _, err := req.Cases(s.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	return s, cases[0]
}

func globalRequest(op schedule.Op, algorithm string, maxCTAs int) *Request {
	return &Request{Ops: []schedule.Op{op}, Algorithms: []string{algorithm}, Scopes: []string{record.GlobalScope},
		Sizes: []int64{64 << 20}, InPlace: []bool{false}, Settings: map[string]string{"NCCL_MAX_CTAS": fmt.Sprint(maxCTAs)}}
}

func analyzed(t *testing.T, s *Bench, c Case) record.Result {
	t.Helper()
	c, err := s.resolveAuto(t.Context(), s.withRails(c))
	res := s.NewResult(c)
	if err == nil {
		err = s.analyze(c, &res)
	}
	if err != nil {
		t.Fatal(err)
	}
	return res
}

// Rings and trees use as many NICs as NCCL_MAX_CTAS allows, whether ranks share them in blocks or in turn. A result
// has a note exactly if NICs are idle.
func TestChannelForEachNIC(t *testing.T) {
	rng := rand.New(rand.NewPCG(7, 8))
	for range 60 {
		count, most, inTurn := 2<<rng.IntN(3), 1+rng.IntN(10), rng.IntN(2) == 0
		node := make([]int, 8)
		for i := range node {
			if node[i] = i * count / 8; inTurn {
				node[i] = i % count
			}
		}
		op := []schedule.Op{schedule.AllReduce, schedule.Broadcast, schedule.Reduce}[rng.IntN(3)]
		algorithm := []string{"ring", "tree"}[rng.IntN(2)]
		s, c := benchOnNICs(t, globalRequest(op, algorithm, most), slices.Repeat([][]int{node}, 2+rng.IntN(3))...)
		r, want := analyzed(t, s, c), min(count, most)
		if r.NICs.Available != count || r.NICs.Used != want {
			t.Errorf("%s on NICs %v with at most %d channels: %+v, want %d used", c, node, most, r.NICs, want)
		}
		if noted := strings.Contains(strings.Join(r.Notes, ""), "because NCCL_MAX_CTAS is"); noted != (r.NICs.Used < count) {
			t.Errorf("%s on NICs %v: %+v, notes %q", c, node, r.NICs, r.Notes)
		}
	}
}

func TestWhenOneRingRemains(t *testing.T) {
	own := []int{0, 1, 2, 3}
	for name, x := range map[string]struct {
		nics  [][]int
		rails int
		note  string
	}{
		"equal nodes":       {[][]int{own, own}, 4, ""},
		"a substitute port": {[][]int{own, {0, 1, 1, 3}}, 3, "uses 3 of a node's 4 NICs"},
		"unequal nodes":     {[][]int{own, own[:3]}, 0, "different numbers of ranks"},
	} {
		req := globalRequest(schedule.AllReduce, "ring", 64)
		s, c := benchOnNICs(t, req, x.nics...)
		r := analyzed(t, s, c)
		notes := strings.Join(r.Notes, "")
		if r.NICs.Rails != x.rails || !strings.Contains(notes, x.note) || x.note == "" && notes != "" {
			t.Errorf("%s: %+v, notes %q", name, r.NICs, r.Notes)
		}
		if r.Schedules != record.ScheduleVersion {
			t.Errorf("%s: schedule version %d", name, r.Schedules)
		}
	}
}
