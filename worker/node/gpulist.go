package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/worker/gpu"
	"busbw/worker/topo"
)

// GPUList says what a job can do with each GPU of its machine. The commands all take that from here.
// It leaves out AMD's GPUs for computing, which busbw checks but does not run on.
type GPUList struct {
	GPUs    []topo.ListedGPU `json:"gpus,omitempty"`
	Devices []gpu.Info       `json:"devices,omitempty"` // the usable ones, in CUDA's order

	// If none is usable:
	Why     string `json:"why,omitempty"` // CUDA's error
	Remedy  string `json:"remedy,omitempty"`
	NoStart bool   `json:"no_start,omitempty"` // CUDA did not start; otherwise it finds no GPU
}

// Count returns the number of GPUs in a state.
func (l GPUList) Count(state topo.GPUState) int {
	return sliceutil.Count(l.GPUs, func(g topo.ListedGPU) bool { return g.State == state })
}

// IsOutOfReach reports whether the machine has GPUs, and the job can use none.
func (l GPUList) IsOutOfReach() bool { return len(l.GPUs) > 0 && len(l.Devices) == 0 }

// CanUse reports whether the GPU at a PCI address is usable.
func (l GPUList) CanUse(address string) bool {
	return slices.ContainsFunc(l.Devices, func(d gpu.Info) bool { return gpu.SamePCI(d.PCI, address) })
}

// WhyNoKernels returns why one of some GPUs cannot run busbw's kernels, or "". That is no fault.
func WhyNoKernels(gpus []gpu.Info) string {
	for _, g := range gpus {
		if why := g.WhyNoKernels(); why != "" {
			return why
		}
	}
	return ""
}

// cudaAnswer is what CUDA says to a process.
type cudaAnswer struct {
	devices  []gpu.Info
	err      error
	isMasked bool // CUDA_VISIBLE_DEVICES is set
}

// OpenGPUs starts CUDA in this process, and lists the GPUs. The driver is valid if one is usable.
func OpenGPUs(root fs.FS) (*gpu.Driver, GPUList) {
	driver, devices, err := gpu.OpenAndList()
	_, isMasked := gpu.VisibleDevices()
	return driver, listGPUs(root, cudaAnswer{devices, err, isMasked})
}

// listGPUs combines a machine's files with the answer of CUDA.
func listGPUs(root fs.FS, cuda cudaAnswer) GPUList {
	l := GPUList{Devices: cuda.devices}
	if cuda.err != nil {
		l.Why, l.Remedy, l.NoStart = cuda.err.Error(), gpu.Remedy(cuda.err), !errors.Is(cuda.err, gpu.ErrNoDevice)
	}
	for _, d := range l.Devices {
		l.GPUs = append(l.GPUs, topo.ListedGPU{GPU: record.GPU{Vendor: record.NVIDIA, Name: d.Name, PCI: d.PCI}, State: topo.Usable})
	}
	onBus, _ := topo.ListGPUs(root) // WSL and sandboxes show none
	for _, g := range onBus {
		switch {
		case l.CanUse(g.PCI), g.Vendor != record.NVIDIA && g.State != topo.NotForComputing:
			continue
		case g.State != topo.Usable: // the files have decided
		case l.NoStart:
			g.State, g.Why = topo.Unusable, l.Why
		case cuda.isMasked:
			g.State, g.Why = topo.Hidden, "not in CUDA_VISIBLE_DEVICES"
		default:
			g.State, g.Why = topo.Unusable, "CUDA does not list it"
		}
		l.GPUs = append(l.GPUs, g)
	}
	// An image may have the library, or its stub, without any GPU. Beside a kernel driver, its failure stands for one.
	libraryFailed := l.NoStart && !errors.Is(cuda.err, gpu.ErrAbsent)
	if len(l.GPUs) == 0 && libraryFailed && MayHaveNVIDIA(root) {
		l.GPUs = []topo.ListedGPU{{GPU: record.GPU{Vendor: record.NVIDIA}, State: topo.Unusable, Why: l.Why}}
	}
	return l
}

// CUDAVerb is the argument that makes a runner call PrintCUDA.
const CUDAVerb = "cuda"

// PrintCUDA prints this machine's GPUList as one line of JSON.
func PrintCUDA(out io.Writer) error {
	_, list := OpenGPUs(os.DirFS("/"))
	return json.NewEncoder(out).Encode(list)
}

// QueryGPUs is OpenGPUs in a child process, because the driver may crash or hang. runner is the command line of a runner.
func QueryGPUs(ctx context.Context, root fs.FS, runner []string) (list GPUList) {
	ctx, cancel := context.WithTimeout(ctx, DriverTimeout)
	defer cancel()
	out, err := Query(ctx, runner, CUDAVerb)
	if err == nil {
		err = json.Unmarshal(out, &list)
	}
	switch {
	case err == nil:
		return list
	case ctx.Err() != nil:
		return listGPUs(root, cudaAnswer{err: errors.New("the CUDA driver did not answer in time")})
	}
	return listGPUs(root, cudaAnswer{err: fmt.Errorf("query the CUDA driver: %w", err)})
}
