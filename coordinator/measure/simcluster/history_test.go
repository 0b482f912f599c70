package simcluster

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"busbw/coordinator/launch"
)

func TestDrawReachesEverything(t *testing.T) {
	kinds, sizes := map[EventKind]bool{}, []int{}
	for seed := range uint64(10_000) {
		h := Draw(seed, func(History) time.Duration { return time.Minute })
		sizes = append(sizes, h.Nodes)
		for _, e := range h.Events {
			kinds[e.Kind] = true
		}
		if len(h.Events) > 3 {
			t.Fatal(h)
		}
	}
	if len(kinds) != 11 || slices.Min(sizes) != 2 || slices.Max(sizes) != 64 {
		t.Errorf("%d to %d nodes; events %v", slices.Min(sizes), slices.Max(sizes), kinds)
	}
}

func TestEventsEndALaunch(t *testing.T) {
	const at = 10 * time.Second
	for _, c := range []struct {
		event       Event
		gone        []int // not those whose worker only lost its coordinator
		lostContact bool
		answer      int // workers that answer afterwards
	}{
		{Event{Kind: Death, At: at, For: Forever, Nodes: []int{1, 2}}, []int{1, 2}, true, 2},
		{Event{Kind: Restart, At: at, For: time.Millisecond, Nodes: []int{3}}, []int{3}, true, 3},
		{Event{Kind: Partition, At: at, For: Forever, Nodes: []int{0}}, []int{0}, true, 3},
		{Event{Kind: Partition, At: at, For: 3 * time.Second, Nodes: []int{0}}, nil, false, 4},
		{Event{Kind: Partition, At: at, For: 17 * time.Second, Nodes: []int{0, 1, 2, 3}}, nil, true, 4},
		{Event{Kind: Stall, At: at, For: 20 * time.Second}, nil, true, 4},
		{Event{Kind: Stall, At: at, For: 8 * time.Second}, nil, false, 4},
		{Event{Kind: Crash, At: at, For: Forever, Nodes: []int{2}}, []int{2}, false, 4},
	} {
		synctest.Test(t, func(t *testing.T) {
			sim, ctx, stop := History{Nodes: 4, Ranks: 1, Events: []Event{c.event}}.Start(t.Context(), t.TempDir())
			defer stop()
			members := sim.Workers()
			nodes, _ := launch.Nodes(members, 0)
			s, err := sim.Launch(ctx, members, launch.Spec{Nodes: nodes})
			for began := time.Now(); err == nil && time.Since(began) < time.Minute; {
				_, err = s.Do(ctx, launch.KindBatch, func(int) any { return launch.BatchBody{} }, 0)
			}
			var gone []int
			if f, ok := errors.AsType[*launch.Failure](err); ok {
				gone = f.Gone
			}
			answers := slices.DeleteFunc(sim.Ping(ctx, members), func(ok bool) bool { return !ok })
			if !slices.Equal(gone, c.gone) || launch.LostContact(err) != c.lostContact || len(answers) != c.answer {
				t.Errorf("%s: %v; gone %v, %d answer", c.event, err, gone, len(answers))
			}
		})
	}
}

func TestFullDiskKeepsWhatWasWritten(t *testing.T) {
	dir := t.TempDir()
	f, err := os.Create(filepath.Join(dir, "file"))
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	_, before := f.WriteString("kept")
	failWrites(dir)
	_, after := f.WriteString("lost")
	if text, _ := os.ReadFile(f.Name()); before != nil || !errors.Is(after, syscall.ENOSPC) || string(text) != "kept" {
		t.Errorf("%v, then %v; the file has %q", before, after, text)
	}
}
