package cables

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"time"

	"busbw/rdma/ibdiag"
	"busbw/reports/base/atomicfile"
)

type reading struct {
	*ibdiag.Sweep
	at time.Time
}

// A switchQuery reads one switch, so that one that is silent costs no other its reading.
type switchQuery struct {
	*subnet
	guid string // of the node
}

// readSwitches runs the queries in their order, each once, for as long as phaseLimit allows. It returns the readings by node GUID.
func (e *FarEnds) readSwitches(ctx context.Context, queries []switchQuery) map[string]reading {
	const maxParallel = 4 // each loads the whole cache, and asks the subnet manager for a path
	ctx, cancel := context.WithTimeoutCause(ctx, phaseLimit, errTooSlow)
	defer cancel()
	dirs := map[*subnet]string{}
	for _, s := range e.subnets {
		dir, err := os.MkdirTemp("", tempPrefix)
		if err == nil {
			defer os.RemoveAll(dir)
			err = atomicfile.Create(filepath.Join(dir, cacheName), atomicfile.Text(string(s.cache)))
		}
		if dirs[s] = dir; err != nil {
			e.note(err)
			return nil
		}
	}
	var (
		running sync.WaitGroup
		mu      sync.Mutex
		errs    []error
	)
	out, asked, few := map[string]reading{}, map[string]bool{}, make(chan struct{}, maxParallel)
	for _, q := range queries {
		if asked[q.guid] {
			continue
		}
		asked[q.guid] = true
		few <- struct{}{}
		running.Go(func() {
			defer func() { <-few }()
			sweep, err := q.read(ctx, dirs[q.subnet])
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, err)
			} else {
				out[q.guid] = reading{sweep, time.Now()}
			}
		})
	}
	running.Wait()
	switch {
	case len(errs) == 0:
	case len(errs) < len(asked):
		e.note(fmt.Errorf("%d of %d switches were not read: %w", len(errs), len(asked), errs[0]))
	case errors.Is(errs[0], errTooSlow):
		e.note(fmt.Errorf("no switch answered: %w; the queries need the management partition at P_Key index 0", errs[0]))
	default:
		e.note(errs[0])
	}
	return out
}

// read runs ibqueryerrors without thresholds. It must never pass -k or -K, which clear the counters.
func (q switchQuery) read(ctx context.Context, dir string) (*ibdiag.Sweep, error) {
	out, err := q.run(ctx, dir, switchLimit, "ibqueryerrors",
		"--load-cache", cacheName, "--switch", "--threshold-file", os.DevNull, "-G", "0x"+q.portGUID(q.guid))
	if exit, ok := errors.AsType[*exec.ExitError](err); err != nil && (!ok || exit.ExitCode() != 1) { // 1: it found errors
		return nil, err
	}
	sweep := ibdiag.ParseSweep(out.stdout.String(), out.stderr.String())
	if sweep == nil { // its status may be 0
		return nil, fmt.Errorf("ibqueryerrors read no switch%s", out.lastWarning())
	}
	return sweep, nil
}

// portGUID returns the GUID by which ibqueryerrors knows a switch.
func (s *subnet) portGUID(node string) string { return cmp.Or(s.portGUIDs[node], node) }
