//go:build linux && cgo

package gpu

// #include "cuda.h"
import "C"

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"busbw/collectives"
)

// capture is a CUDA graph that several ranks are recording. The driver does not document concurrent capture into
// one graph as safe, so mu serializes them.
type capture struct {
	mu   sync.Mutex
	lead *RankContext
	err  error // the first failed call; later calls are skipped
}

// Graph is recorded work of one or more ranks that a single call replays.
type Graph struct {
	s *Stream
	x C.CUgraphExec
}

// Record starts to capture queued work instead of running it. The lead rank calls it first, with itself as lead. It
// returns ErrUnsupported if the driver has no graphs. Later driver errors are deferred to Recording, so that ranks
// that wait for each other still complete all their steps.
func (c *RankContext) Record(lead collectives.Recorder) (err error) {
	l, ok := lead.(*RankContext)
	if !ok {
		return fmt.Errorf("%s: recorded with a rank on no GPU: %w", c.Device.Info, errors.ErrUnsupported)
	}
	if c.fork == nil {
		c.fork, err = c.Device.Event(false)
	}
	if l != c {
		c.capture, c.joined = l.capture, false
		if c.beginCall() {
			if err == nil {
				err = c.s.Wait(l.fork) // waiting on a captured event joins the stream to the capture
				c.joined = err == nil
			}
			return c.endCall(err)
		}
		return nil
	}
	if err != nil {
		return err
	}
	r := C.gpu_capture_begin(c.Device.ctx, c.s.s)
	if err := c.Device.check("begin a graph capture", r); err != nil {
		if Code(r) == notSupported {
			err = fmt.Errorf("%w: %w (graphs came with CUDA 11.4)", errors.ErrUnsupported, err)
		}
		return err
	}
	c.capture = &capture{lead: c}
	c.beginCall()
	return c.endCall(c.s.Record(c.fork))
}

// Kept ends this rank's part of the lead's capture.
func (c *RankContext) Kept() error {
	k := c.capture
	c.capture = nil
	c.timeline.reset() // events of a graph must not be used outside it
	k.mu.Lock()
	defer k.mu.Unlock()
	if c.joined { // even a failed capture ends only after its streams have rejoined, and it may wait for no other
		k.err = cmp.Or(k.err, errors.Join(c.s.Record(c.fork), k.lead.s.Wait(c.fork)))
	}
	return nil
}

// Recording ends the lead's capture, after all other ranks have called Kept. After an error, the streams run work
// normally again.
func (c *RankContext) Recording() (collectives.Recording, error) {
	captureErr := c.capture.err
	c.capture = nil
	c.timeline.reset()
	g := &Graph{s: c.s}
	err := c.Device.check("instantiate a graph", C.gpu_capture_end(c.Device.ctx, c.s.s, &g.x))
	if captureErr != nil && err == nil {
		err = g.Close()
	}
	if err = cmp.Or(captureErr, err); err != nil {
		return nil, err
	}
	return g, nil
}

// AbandonCapture ends a capture that the rank leads and that a failed run has left open. Until then, none of its
// streams may be synchronized or destroyed.
func (c *RankContext) AbandonCapture() {
	if c.capture == nil || c.capture.lead != c {
		return
	}
	if graph, err := c.Recording(); err == nil { // usually the streams have not joined
		_ = graph.Close()
	}
}

// Replay queues the graph on the lead's stream.
func (g *Graph) Replay() error {
	g.s.queued++
	return g.s.g.check("launch a graph", C.gpu_graph_launch(g.s.g.ctx, g.x, g.s.s))
}

// Close frees the graph, which must not be running.
func (g *Graph) Close() error {
	return g.s.g.check("free a graph", C.gpu_graph_destroy(g.s.g.ctx, g.x))
}

// beginCall locks the capture, if there is one, until endCall. It returns false, without the lock, if the capture
// has failed and the call must be skipped.
func (c *RankContext) beginCall() bool {
	if c.capture == nil {
		return true
	}
	c.capture.mu.Lock()
	if c.capture.err == nil {
		return true
	}
	c.capture.mu.Unlock()
	return false
}

func (c *RankContext) endCall(err error) error {
	if c.capture == nil {
		return err
	}
	c.capture.err = err
	c.capture.mu.Unlock()
	return nil
}
