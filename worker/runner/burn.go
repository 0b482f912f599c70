package runner

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"slices"
	"sync"
	"time"

	"busbw/collectives/host"
	"busbw/coordinator/launch"
	"busbw/worker/gpu"
	"busbw/worker/node"
)

// gpuBurn is the compute load on the GPUs of a node.
type gpuBurn struct {
	burners []*burner
	stop    chan struct{}
	running sync.WaitGroup
}

// burner is the thread that loads one GPU.
type burner struct {
	gpu.Info
	checks  chan struct{}       // requests a check
	results chan gpu.BurnResult // answers it; closed when the thread has ended
	err     error               // why it ended
}

// startGPUBurn starts a compute load on all GPUs of the node, unless it is running, and returns each GPU's rate and
// wrong results. No collective runs during a command, so none lowers the rates. The load lasts until the process
// exits. A GPU whose driver reports an error ends the launch, which is what a soak test looks for.
func (r *runner) startGPUBurn() (launch.GPUBurnReply, error) {
	if r.burn == nil {
		_, list := node.OpenGPUs(r.root)
		if why := cmp.Or(list.Why, node.WhyNoKernels(list.Devices)); why != "" {
			return launch.GPUBurnReply{None: why}, nil
		}
		r.burn = &gpuBurn{stop: make(chan struct{})}
		for _, info := range slices.DeleteFunc(list.Devices, r.othersBurn) {
			b := &burner{Info: info, checks: make(chan struct{}, 1), results: make(chan gpu.BurnResult, 1)}
			r.burn.burners = append(r.burn.burners, b)
			r.burn.running.Go(func() { r.runBurner(b, r.burn.stop) })
		}
	}
	for _, b := range r.burn.burners {
		select {
		case b.checks <- struct{}{}:
		default: // the thread has ended
		}
	}
	var reply launch.GPUBurnReply
	var errs []error
	for _, b := range r.burn.burners {
		result, ok := <-b.results
		if !ok {
			errs = append(errs, b.err)
		}
		reply.Loads = append(reply.Loads, launch.GPULoad{
			Device: b.String(), PCI: deviceOf(b.Info).PCI, Kind: fmt.Sprintf("%s, %d multiprocessors", b.Name, b.SMs),
			GFLOPS: result.GFLOPS, Threads: result.Threads, Wrong: result.Wrong,
		})
	}
	return reply, errors.Join(errs...)
}

func (r *runner) runBurner(b *burner, stop <-chan struct{}) {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	defer close(b.results)
	host.Unpin(r.cpus) // on any CPU
	if err := b.run(stop); err != nil {
		b.err = fmt.Errorf("%s, during the compute load: %w", b.Info, err)
		r.fail(b.err)
	}
}

// run loads the GPU and answers checks until stop is closed.
func (b *burner) run(stop <-chan struct{}) (err error) {
	device, err := gpu.OpenDevice(b.Ordinal)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, device.Close()) }()
	load, err := device.NewBurn()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, load.Close()) }()
	tick := time.NewTicker(gpu.BurnFeedInterval)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return nil
		case <-tick.C:
			if err := load.Feed(); err != nil {
				return err
			}
		case <-b.checks:
			result, err := load.Check()
			if err != nil {
				return err
			}
			b.results <- result
		}
	}
}

// stopGPUBurn stops the compute load.
func (r *runner) stopGPUBurn() {
	if r.burn != nil {
		close(r.burn.stop)
		r.burn.running.Wait()
	}
}
