package check

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"time"

	"busbw/rdma"
	"busbw/reports/store/filetree"
	"busbw/worker/node"
	"busbw/worker/recording"
)

// A Recording collects what the checks of a live node read, so that ReadRoot can repeat them anywhere.
type Recording struct {
	files    *recording.Recorder
	node     *node.Node
	opts     Options
	counters map[string]rdma.Counters // from ethtool, by interface
}

// Record returns the node and the options with which Inspect fills a recording. The checks then see only what may be published,
// so their findings hold no more than the recording. Each file is read once, so o must have neither Watch nor Since.
func Record(n *node.Node, o Options) (*node.Node, Options, *Recording) {
	live, recorded := &snapshot{Node: n}, *n
	r := &Recording{files: recording.New(n.Root, live.newFilter()), node: &recorded, counters: map[string]rdma.Counters{}}
	live.putSubstitutes(r.files)
	recorded.Root, recorded.Home, recorded.GPUs = r.files, node.CopyHome, slices.Clone(n.GPUs)
	for i := range recorded.GPUs {
		recorded.GPUs[i].Serial = ""
	}
	o.now, o.KernelLog, o.Settings = time.Now(), keepKernelLog(o.KernelLog), live.putNCCLFiles(r.files, o.Settings)
	if o.Ethtool != nil {
		o.Ethtool = r.recordEthtool(o.Ethtool)
	}
	r.opts = o
	return r.node, o, r
}

func (r *Recording) recordEthtool(read func(string) (rdma.Counters, error)) func(string) (rdma.Counters, error) {
	return func(name string) (rdma.Counters, error) {
		if r.counters[name] == nil {
			counters, err := read(name)
			if err != nil {
				return nil, err
			}
			r.counters[name] = counters
		}
		return maps.Clone(r.counters[name]), nil
	}
}

// Finish adds what no check has needed on this node, until ctx ends, and returns the recording. gap describes the first thing
// that it lacks. Without room for all that the checks have read, there is no tree.
func (r *Recording) Finish(ctx context.Context) (tree *filetree.Tree, gap error) {
	inputs := r.inputs()
	if err := r.putInputs(inputs); err != nil {
		return nil, err
	}
	if r.files.IsFull() {
		return nil, filetree.ErrTooLarge
	}
	done := make(chan error, 1)
	go func() { done <- r.addUnread(ctx, inputs) }() // a driver may block a read
	var err error
	select {
	case err = <-done:
	case <-ctx.Done():
	}
	if ctx.Err() != nil {
		err = errors.New("there was no time for all attributes of the other ports and interfaces")
	}
	tree, gap = r.files.Close()
	return tree, errors.Join(gap, err)
}

// addUnread records the rest, the most useful first.
func (r *Recording) addUnread(ctx context.Context, inputs recordedInputs) (err error) {
	defer func() {
		if p := recover(); p != nil { // the machine may be one that busbw gets wrong, and its worker must survive that
			err = fmt.Errorf("reading the other ports failed: %v", p)
		}
	}()
	r.files.AddAttributes(ctx)
	r.checkEveryPort(ctx)
	err = r.putInputs(inputs)
	r.files.AddCounters(ctx)
	return err
}

// checkEveryPort runs the checks as if all ports were data ports. A replay may choose others than the node did.
func (r *Recording) checkEveryPort(ctx context.Context) {
	if p := r.opts.privileged; p != nil {
		p.useSudo(ctx) // the context of the checks has ended
	}
	s := takeSnapshot(r.node, r.opts)
	s.hcas = s.machine.HCAs
	s.pci = s.readPCI()
	s.first = s.readCounters()
	s.run(ctx)
}

// putInputs records the inputs that are not files, with the counters, refusals and configuration spaces so far.
func (r *Recording) putInputs(inputs recordedInputs) error {
	if p := r.opts.privileged; p != nil {
		for address, config := range p.configs {
			r.files.Put(path.Join(pciDir, address, "config"), keepConfigSpace(config))
		}
	}
	inputs.Ethtool, inputs.Refusals = r.counters, r.files.Refusals
	data, err := json.MarshalIndent(inputs, "", " ")
	if err != nil {
		return err
	}
	r.files.Put(inputsFile, append(data, '\n'))
	return nil
}
