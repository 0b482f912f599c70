package measure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/settings"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/store"
)

// The budget cuts the A/A launches first, to leave room for a comparison. The baseline alone is not one.
func TestSweepFitsFromTheStart(t *testing.T) {
	var errs strings.Builder
	s := &sweep{launcher: &launcher{Setup: Setup{Errs: &errs}}, opts: SweepOptions{Budget: 100 * time.Second},
		launchTimes: []time.Duration{10 * time.Second}, aaLimit: 6}
	s.Manifest = Manifest{Variants: make([]settings.Variant, 3), AALaunches: 6, Launches: 6}
	if err := s.fitBudget(time.Now().Add(-10*time.Second), sweepLaunch{file: 3, launch: 1}); err != nil ||
		s.aaLimit != 3 || !strings.Contains(errs.String(), "3 A/A launches instead of 6") {
		t.Errorf("%v, %d launches of A/A, %s", err, s.aaLimit, errs.String())
	}
	if err := s.fitBudget(time.Now().Add(-50*time.Second), sweepLaunch{file: 3, launch: 1}); err == nil ||
		!strings.Contains(err.Error(), "is too short") {
		t.Errorf("%v", err)
	}
	if s.launchTimes = []time.Duration{9 * time.Second, time.Second, 2 * time.Second,
		2 * time.Second}; s.typicalLaunchTime() != 2*time.Second {
		t.Errorf("a launch takes %v; want 2 s, without the first", s.typicalLaunchTime())
	}
	s.files = []*variantFile{{results: make([]record.Result, 1)}, {}, {}, {}}
	if s.HasComparison() {
		t.Error("the base alone is not a comparison")
	}
	s.files[2].results = make([]record.Result, 1)
	if !s.HasComparison() {
		t.Error("two settings are a comparison")
	}
}

// newSweepOptions returns a sweep of three variants with 2 A/A launches and 6 launches per variant.
func newSweepOptions(t *testing.T) SweepOptions {
	o := SweepOptions{Dir: filepath.Join(t.TempDir(), "sweep"), Manifest: Manifest{Launches: 6, AALaunches: 2, Seed: 1}}
	for i, name := range []string{settings.BaseName, "sl1", "sl2"} {
		req := newRequest(t, "sweep", fmt.Sprint("NCCL_IB_SL=", i))
		o.Requests = append(o.Requests, req)
		o.Manifest.Variants = append(o.Manifest.Variants, settings.Variant{Name: name, Settings: req.Settings})
	}
	return o
}

// storedSweep is sweeptest.Read, which this package cannot import.
func storedSweep(dir string) (*SweepResult, error) {
	set, err := inputs.Read([]string{dir}, inputs.Options{})
	if len(set.Stored) == 0 || err != nil && !errors.Is(err, inputs.ErrNoResults) {
		return nil, cmp.Or(err, errors.New(dir+" holds no sweep"))
	}
	return SweepOf(&set.Stored[0])
}

// launchCounts returns the number of stored launches of each variant, then of A/A: "6 6 6 2".
func launchCounts(t *testing.T, dir string) string {
	t.Helper()
	s, err := storedSweep(dir)
	if err != nil {
		t.Fatal(err)
	}
	var counts []string
	for _, f := range s.files {
		counts = append(counts, fmt.Sprint(len(f.done)))
		if len(f.results) != 3*len(f.done) {
			t.Errorf("%d results in %d launches, want 3 in each", len(f.results), len(f.done))
		}
	}
	return strings.Join(counts, " ")
}

// failVariant returns a Fail function that fails the second case of every launch of a variant.
func failVariant(variant string) func(simcluster.Command) error {
	return func(c simcluster.Command) error {
		if c.Spec.Settings["NCCL_IB_SL"] == variant && c.Case.Count == 1024 {
			return errInjected
		}
		return nil
	}
}

func TestSweep(t *testing.T) {
	// A simulated launch takes about 6.5 s.
	for _, c := range []struct {
		name   string
		change func(*simcluster.Cluster, *SweepOptions)
		stored string
		ok     bool
	}{
		{"complete", func(*simcluster.Cluster, *SweepOptions) {}, "6 6 6 2", true},
		{"odd count is rounded up", func(_ *simcluster.Cluster, o *SweepOptions) { o.Manifest.Launches = 3 }, "4 4 4 2", true},
		{"failing variant is tried twice", func(c *simcluster.Cluster, _ *SweepOptions) { c.Fail = failVariant("2") }, "6 6 2 2", true},
		{"failing baseline ends the sweep", func(c *simcluster.Cluster, _ *SweepOptions) { c.Fail = failVariant("0") }, "0 0 0 0", false},
		{"budget cuts whole blocks", func(_ *simcluster.Cluster, o *SweepOptions) { o.Budget = 110 * time.Second }, "4 4 4 2", true},
		{"budget too small for a block", func(_ *simcluster.Cluster, o *SweepOptions) { o.Budget = 30 * time.Second }, "0 0 0 2", false},
	} {
		simulate(t, c.name, func(t *testing.T) {
			sim, o := newCluster(t, 2, 1), newSweepOptions(t)
			c.change(sim, &o)
			began := time.Now()
			_, err := Sweep(t.Context(), setupOn(sim, t.Output()), o)
			if got := launchCounts(t, o.Dir); (err == nil) != c.ok || got != c.stored {
				t.Errorf("stored %s, want %s; %v", got, c.stored, err)
			}
			if took := time.Since(began); o.Budget > 0 && took > o.Budget {
				t.Errorf("took %s with a budget of %s", took, o.Budget)
			}
		})
	}
}

func TestSweepResume(t *testing.T) {
	order := func(c *simcluster.Cluster) (launches []string) {
		for _, spec := range c.Launches {
			launches = append(launches, fmt.Sprint(spec.Launch, ":", spec.Settings["NCCL_IB_SL"]))
		}
		return launches
	}
	simulate(t, "interrupted in a launch", func(t *testing.T) {
		whole := newCluster(t, 2, 1)
		if _, err := Sweep(t.Context(), setupOn(whole, t.Output()), newSweepOptions(t)); err != nil {
			t.Fatal(err)
		}

		const stored = 7
		sim, o := newCluster(t, 2, 1), newSweepOptions(t)
		got, err := Sweep(interruptAt(t, sim, launch.KindCase, 3*stored+2), setupOn(sim, t.Output()), o)
		if done, planned := got.Launches(); !errors.Is(err, context.Canceled) || done != stored || planned != 20 {
			t.Fatalf("%d of %d launches, %v", done, planned, err)
		}
		if _, err := Sweep(t.Context(), setupOn(sim, t.Output()), o); !isUsageError(err) {
			t.Errorf("a new sweep in the same directory: %v", err)
		}

		manifest, err := ReadManifest(o.Dir)
		if err != nil {
			t.Fatal(err)
		}
		o.Manifest, o.Resume = *manifest, true
		if _, err := Sweep(t.Context(), setupOn(newCluster(t, 3, 1), t.Output()), o); !isUsageError(err) {
			t.Errorf("resumed on other nodes: %v", err)
		}
		sim = newCluster(t, 2, 1)
		if _, err := Sweep(t.Context(), setupOn(sim, t.Output()), o); err != nil || launchCounts(t, o.Dir) != "6 6 6 2" {
			t.Fatalf("stored %s, %v", launchCounts(t, o.Dir), err)
		}
		if want := order(whole)[stored:]; !slices.Equal(order(sim), want) {
			t.Errorf("resumed with %v, want %v", order(sim), want)
		}

		// A complete sweep needs no cluster: Gather is nil.
		got, err = Sweep(t.Context(), Setup{Errs: t.Output()}, o)
		if err != nil {
			t.Fatal(err)
		}
		if tuning, err := got.Compare(0.02); err != nil || len(tuning.Settings) != 3 {
			t.Errorf("comparison %+v, %v", tuning, err)
		}
	})
}

// Every results file of a sweep can be given to busbw compare, and its tables name the split.
func TestSweepOfSplitWithoutAA(t *testing.T) {
	simulate(t, "--aa 0 --split", func(t *testing.T) {
		o := newSweepOptions(t)
		o.Manifest.AALaunches, o.Manifest.Launches = 0, 2
		rule, err := record.ParseSplit("AND 0x1")
		if err != nil {
			t.Fatal(err)
		}
		for _, req := range o.Requests {
			req.Scopes, req.Split = []string{record.GlobalScope}, rule
		}
		s, err := Sweep(t.Context(), setupOn(newCluster(t, 2, 2), t.Output()), o)
		if err != nil {
			t.Fatal(err)
		}
		if files, _ := filepath.Glob(filepath.Join(o.Dir, "*.zst")); len(files) != len(o.Requests) {
			t.Errorf("%v; expected one file per variant", files)
		}
		tuning, err := s.Compare(0.02)
		if err != nil || !strings.HasSuffix(tuning.Bands[0].Head, "scope global, split AND 0x1") {
			t.Errorf("%+v, %v; expected the split in the heading", tuning, err)
		}
	})
}

// Sweeps of releases that measured differently are shown if they are complete, and otherwise refused. Neither needs a cluster.
func TestSweepOfAnotherMethod(t *testing.T) {
	lostWorker := func(t *testing.T, o SweepOptions) { // 0.3 stored it as the failure of a setting
		w, old, err := store.Continue(variantPaths(o.Dir, o.Manifest.Variants)[1], func([]record.Result) error { return nil })
		if err != nil {
			t.Fatal(err)
		}
		old[2].Seconds, old[2].Error = nil, "node 1 (n2): its worker ended the connection (killed, or its machine is down), while measuring"
		if err := errors.Join(w.Rewrite(old), w.Close()); err != nil {
			t.Fatal(err)
		}
	}
	for name, c := range map[string]struct {
		fail     func(simcluster.Command) error
		budget   time.Duration
		damage   func(*testing.T, SweepOptions)
		launches int
		isShown  bool
	}{
		"complete":               {launches: 20, isShown: true},
		"a variant failed twice": {fail: failVariant("2"), launches: 16, isShown: true},
		"cut by its budget":      {budget: 110 * time.Second, launches: 14},
		"a worker was lost":      {damage: lostWorker, launches: 19},
	} {
		simulate(t, name, func(t *testing.T) {
			sim, o := newCluster(t, 2, 1), newSweepOptions(t)
			sim.Fail, o.Budget, o.Manifest.Version = c.fail, c.budget, "133c6168"
			setup := setupOn(sim, t.Output())
			setup.Source = "busbw " + o.Manifest.Version
			if _, err := Sweep(t.Context(), setup, o); err != nil {
				t.Fatal(err)
			}
			if c.damage != nil {
				c.damage(t, o)
			}
			stored, err := storedSweep(o.Dir)
			if err != nil {
				t.Fatal(err)
			}
			o.Manifest, o.Resume = stored.Manifest, true
			got, err := Sweep(t.Context(), Setup{Errs: t.Output()}, o)
			if done, _ := stored.Launches(); done != c.launches || (got != nil) != c.isShown || isUsageError(err) == c.isShown {
				t.Errorf("%d launches, want %d; shown %t, want %t; %v", done, c.launches, got != nil, c.isShown, err)
			}
		})
	}
}
