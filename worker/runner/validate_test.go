//go:build linux && cgo

package runner

import (
	"errors"
	"fmt"
	"testing"

	"busbw/collectives"
	"busbw/collectives/reduce"
	"busbw/collectives/schedule"
	"busbw/coordinator/launch"
)

// expectSpoiledElementsFound runs each operation on three ranks with root 1 and blocks of 20 floats. It then spoils
// elements 3 and 4, and the last, of each rank's output from the second block on, or of its only block.
func expectSpoiledElementsFound(t *testing.T, r *runner) {
	for op, firsts := range map[string][]int64{ // by rank, counted in the whole buffer; 0: the rank has no output
		"all_reduce": {23, 23, 23}, "all_gather": {23, 23, 23}, "alltoall": {23, 23, 23},
		"sendrecv": {23, 23, 23}, "broadcast": {23, 23, 23},
		"reduce": {0, 23, 0}, "gather": {0, 23, 0}, "reduce_scatter": {3, 23, 43}, "scatter": {3, 23, 43},
	} {
		b := groupsBody(r, []int{4, 2, 3})
		b.Op, b.Algorithm, b.Root = op, "direct", 1
		replyTo[launch.CaseReply](t, r, launch.KindCase, b)
		expectKnown(t, op, replyTo[launch.CheckReply](t, r, launch.KindCheck, launch.CheckBody{Rounds: 1}), launch.CheckReply{})
		must(t, r.onActiveRanks(func(k *rank) (err error) {
			c, out, want := r.active.inGroup(0), k.slots.at(0).Out, []int64{3, firsts[k.me]}
			if len(out) == 0 {
				out, want[0] = k.slots.at(0).In, 0 // as on NCCL, where it has a buffer all the same
			}
			from := 4 * 20 % len(out)
			for _, span := range [][]byte{out[from+12 : from+20], out[len(out)-4:]} {
				if k.gpuCtx != nil {
					err = errors.Join(err, k.gpuCtx.Set(span, 0x7b))
				} else {
					copy(span, "spoiled!")
				}
			}
			wrong, first, compareErr := k.compare(c, out)
			expectKnown(t, fmt.Sprint(op, " on rank ", k.me), []int64{wrong, first}, want)
			return errors.Join(err, compareErr)
		}))
	}
}

func TestSpoiledElementsInHostMemory(t *testing.T) {
	expectSpoiledElementsFound(t, secondNode(t, 3, false))
}

func TestSpoiledElementsInGPUMemory(t *testing.T) {
	if onFakeGPUs(t) {
		expectSpoiledElementsFound(t, secondNode(t, 3, true))
	}
}

func TestOutputInPlaceStaysPoisoned(t *testing.T) {
	buffer := make([]byte, 4)
	c := groupCase{collectives.Case{Op: schedule.Broadcast, Dtype: reduce.Float, Count: 1, Root: 1}, 2}
	must(t, new(rank).fill(c, collectives.Buffers{In: buffer, Out: buffer}))
	expectKnown(t, "output", buffer, []byte{0xa5, 0xa5, 0xa5, 0xa5})
}

// Of their 60 elements, rank 3 writes only 59, and rank 4 only 55.
func TestWrongElementsAddUpOverRanksAndRounds(t *testing.T) {
	r := secondNode(t, 4, false)
	replyTo[launch.CaseReply](t, r, launch.KindCase, groupsBody(r, []int{2}, []int{3}, []int{4}, []int{5}))
	for local, count := range map[int]int64{1: 59, 2: 55} {
		k, short := r.ranks[local], r.active.Case
		short.Count, k.slots.count = count, 2
		var err error
		k.program, err = k.exec.Compile(short)
		must(t, errors.Join(err, k.slots.allocate(false, nil)))
	}
	for _, rounds := range []int{1, 2, 5} {
		wrong, first := (&openLaunch{runners: []*runner{r}}).validate(t, rounds)
		expectKnown(t, "wrong elements", wrong, int64(6*rounds))
		expectKnown(t, "first rank and element", first, []string{"3", "59"})
		expectKnown(t, "the second slot was used", r.ranks[1].slots.at(1).Out[239] == 0xa5, rounds > 1)
	}
	idle := &runner{active: r.active, abort: r.abort}
	for rounds, valid := range map[int]bool{0: false, 1000: true, 1001: false} {
		_, err := idle.validate(launch.CheckBody{Rounds: rounds})
		expectKnown(t, fmt.Sprint(rounds, " rounds"), err == nil, valid)
	}
}

func TestNCCLIsValidatedAsItIsTimed(t *testing.T) {
	if !onFakeNCCL(t) {
		return
	}
	others := &pastBarriers{}
	r, k := loneRank(t, others, true)
	for captured, want := range map[int][]int{0: {0, 1}, 1: {1, 2}} {
		b := loneNCCLBody(t, r)
		b.Captured, others.calls = captured, nil
		replyTo[launch.CaseReply](t, r, launch.KindCase, b)
		before := launchedGraphs()
		expectKnown(t, "reply", replyTo[launch.CheckReply](t, r, launch.KindCheck, launch.CheckBody{Rounds: 1}), launch.CheckReply{})
		expectKnown(t, "graphs and barriers", []int{launchedGraphs() - before, len(others.calls)}, want)
		expectKnown(t, "finished calls", k.finished.Load(), k.arrived.Load())
	}
}

func TestSingleWrongElementOfALaterBlock(t *testing.T) {
	r := secondNode(t, 2, false)
	b := groupsBody(r, []int{2, 3})
	b.Op, b.Captured = "all_gather", 3 // the native engine validates one collective, also with -G
	replyTo[launch.CaseReply](t, r, launch.KindCase, b)
	replyTo[launch.CheckReply](t, r, launch.KindCheck, launch.CheckBody{Rounds: 1})
	k := r.ranks[0]
	k.slots.at(0).Out[4*41]++
	wrong, first, err := k.compare(r.active.inGroup(0), k.slots.at(0).Out)
	expectValues(t, "1 41 <nil> 1", wrong, first, err, k.exec.Progress().Runs)
}
