package check

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives/ncclenv"
	"busbw/rdma"
	"busbw/worker/gpu"
	"busbw/worker/judge"
	"busbw/worker/node"
)

// ProbeVerb is the argument that makes a runner call PrintProbes with the remaining arguments.
const ProbeVerb = "probe"

// Probe is the result of registering memory with one port.
type Probe struct {
	HCA  string `json:"hca"`
	Port int    `json:"port"`
	MTU  int    `json:"mtu,omitempty"` // active MTU, bytes
	Host string `json:"host"`          // the error for host memory; "" on success
	GPU  string `json:"gpu,omitempty"` // how GPU memory was registered: "dma-buf", "peer memory", or "" if it was not
	Why  string `json:"why,omitempty"` // why GPU memory was not registered

	// Refused reports that the port opened, but did not register host memory.
	Refused bool `json:"refused,omitempty"`
	// Unsupported reports that CUDA denies the GPU both GPUDirect RDMA and dma-buf.
	Unsupported bool `json:"unsupported,omitempty"`
	// Unavailable reports that CUDA did not start, or that the GPU was taken.
	Unavailable bool `json:"unavailable,omitempty"`
	// Obstacle is what prevented the attempt to register GPU memory, if anything.
	Obstacle judge.Obstacle `json:"obstacle,omitempty"`
}

// probeBytes is the amount registered with each port. Like a rank's buffers, it exceeds the common locked-memory
// limit of 8 MiB.
const probeBytes = 16 << 20

// PrintProbes registers memory with every active port and prints the results as one line of JSON. It runs in a
// process of its own, so that a crash in a driver does not affect the worker. The optional argument is the limit of
// locked memory to apply, in bytes.
func PrintProbes(out io.Writer, args ...string) error {
	if len(args) > 0 {
		limit, err := strconv.ParseUint(args[0], 10, 64)
		if err == nil {
			err = node.SetMemlock(limit)
		}
		if err != nil {
			return fmt.Errorf("set the limit of locked memory: %w", err)
		}
	}
	hcas, err := rdma.HCAs(os.DirFS("/"))
	if err == nil {
		err = rdma.MarkHidden(os.DirFS("/"), hcas) // skip ports that were not passed to this container
	}
	if err != nil {
		return err
	}
	set, _, err := rdma.ParseSettings(nil)
	if err != nil {
		return err
	}
	rails, _ := rdma.Rails(hcas, set)
	mem := allocateGPUMemory()
	if mem.free != nil {
		defer mem.free() // the process is about to exit
	}
	host, err := unix.Mmap(-1, 0, probeBytes, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_ANON|unix.MAP_PRIVATE)
	if err != nil {
		return fmt.Errorf("cannot map %d bytes: %w", probeBytes, err)
	}
	defer unix.Munmap(host)
	probes := []Probe{}
	for _, r := range rails {
		probes = append(probes, probePort(r, set, host, mem))
	}
	return json.NewEncoder(out).Encode(probes)
}

// gpuMemory is the GPU memory that is registered with each port, or the reason why there is none.
type gpuMemory struct {
	rdma.GPUMemory
	free        func() error
	obstacle    judge.Obstacle
	why         string
	unsupported bool
	unavailable bool
}

func allocateGPUMemory() gpuMemory {
	_, infos, err := gpu.OpenAndList()
	switch {
	case errors.Is(err, gpu.ErrAbsent), errors.Is(err, gpu.ErrTooOld), errors.Is(err, gpu.ErrNoDevice):
		return gpuMemory{obstacle: judge.NoCUDA, why: err.Error()}
	case err != nil:
		return gpuMemory{obstacle: judge.CUDAFailed, why: err.Error(), unavailable: true}
	}
	mem, free, err := node.GPUMemory(infos[0].Ordinal, 2<<20)
	if err != nil {
		isTaken := errors.Is(err, gpu.Unavailable) || errors.Is(err, gpu.OutOfMemory)
		return gpuMemory{obstacle: judge.CUDAFailed, why: err.Error(), unavailable: isTaken}
	}
	return gpuMemory{GPUMemory: mem, free: free, unsupported: !infos[0].GPUDirect && !infos[0].DMABuf}
}

func probePort(r rdma.Rail, set ncclenv.IB, host []byte, mem gpuMemory) Probe {
	p := Probe{HCA: r.HCA.Name, Port: r.Port.Num, Why: mem.why, Obstacle: mem.obstacle,
		Unsupported: mem.unsupported, Unavailable: mem.unavailable}
	d, err := rdma.OpenForRegistration(r, set)
	if err != nil {
		p.Host = err.Error()
		if p.Obstacle == "" {
			p.Obstacle, p.Why = judge.PortNotOpened, p.Host
		}
		return p
	}
	defer d.Close()
	p.MTU = d.MTU
	region, err := d.Register(host)
	if err != nil {
		p.Host = err.Error()
		p.Refused = true
	} else {
		region.Close()
	}
	if p.Obstacle != "" {
		return p
	}
	if region, err = d.RegisterGPU(mem.GPUMemory); err != nil {
		p.Why = err.Error()
		return p
	}
	p.GPU = region.How
	region.Close()
	return p
}

// Probe registers memory with the node's RDMA ports, if it has any, lists its GPUs, and stores the outcome in o.
// It gives up after timeout.
func (o *Options) Probe(ctx context.Context, runner []string, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var listed sync.WaitGroup // at the same time, so that one driver that hangs does not make the other time out
	if root := os.DirFS("/"); node.MayHaveNVIDIA(root) {
		listed.Go(func() { o.GPUList = node.QueryGPUs(ctx, root, runner) })
	}
	o.probePorts(ctx, runner, timeout)
	listed.Wait()
}

func (o *Options) probePorts(ctx context.Context, runner []string, timeout time.Duration) {
	if err := rdma.Available(); err != nil {
		o.NoProbes = err.Error()
		return
	}
	if hcas, err := rdma.Devices(os.DirFS("/")); err != nil || len(hcas) == 0 {
		return
	}
	var err error
	if o.Probes, err = o.readProbes(ctx, runner, timeout); err != nil {
		o.NoProbes = err.Error()
	}
}

// readProbes runs PrintProbes in a child process, with the limits that this one inherited. runner is the command line
// of a runner, and timeout is that of ctx.
func (o *Options) readProbes(ctx context.Context, runner []string, timeout time.Duration) ([]Probe, error) {
	args := []string{ProbeVerb}
	if o.InheritedMemlock != nil {
		args = append(args, strconv.FormatUint(*o.InheritedMemlock, 10))
	}
	out, err := node.Query(ctx, runner, args...)
	if err != nil {
		if ctx.Err() != nil {
			return nil, fmt.Errorf("memory registration timed out after %s", timeout)
		}
		return nil, fmt.Errorf("the memory registration probe failed: %w", err)
	}
	var probes []Probe
	if err := json.Unmarshal(out, &probes); err != nil {
		return nil, errors.New("the memory registration probe printed invalid output")
	}
	return probes, nil
}
