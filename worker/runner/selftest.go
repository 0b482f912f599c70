package runner

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/base/textfmt"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// distinctRanks returns the number of ranks that choose their own GPU and ports. Their twins follow them.
func (r *runner) distinctRanks() int {
	if r.spec.Twins {
		return max(1, len(r.ranks)/2)
	}
	return len(r.ranks)
}

// tryDriver tries the CUDA driver on every GPU, without a kernel.
func (r *runner) tryDriver() (any, error) {
	driver, list := node.OpenGPUs(r.root)
	infos := list.Devices
	switch onBus := node.CountNVIDIA(r.root); {
	case list.IsOutOfReach() && onBus > 0:
		return nil, fmt.Errorf("%s on the PCI bus, but: %s", textfmt.Count(onBus, "NVIDIA GPU"), list.Why)
	case list.IsOutOfReach():
		return nil, errors.New(list.Why)
	case len(infos) == 0:
		return launch.DriverReply{Inventory: r.inventory(), NoGPUs: "no NVIDIA GPU"}, nil
	}
	r.gpus.driver = driver
	errs := make([]error, len(infos))
	var tried sync.WaitGroup
	for i, info := range infos {
		tried.Go(func() { errs[i] = driver.TryCopies(info.Ordinal) })
	}
	tried.Wait()
	return launch.DriverReply{
		Inventory: r.inventory(), GPUs: len(infos), Missing: list.Count(topo.Unusable), NoKernels: node.WhyNoKernels(infos),
	}, cmp.Or(errs...)
}

// tryKernels launches every kernel on the GPUs of the ranks.
func (r *runner) tryKernels() (any, error) {
	if r.gpus.own == nil {
		return nil, errors.New("no GPUs were found here")
	}
	gpus := r.gpus.own[:r.distinctRanks()]
	wrong, errs := make([]string, len(gpus)), make([]error, len(gpus))
	var tried sync.WaitGroup
	for i, info := range gpus {
		tried.Go(func() { wrong[i], errs[i] = r.gpus.driver.TryKernels(info.Ordinal) })
	}
	tried.Wait()
	reply := launch.KernelsReply{GPUs: len(gpus)}
	for i, kernel := range wrong {
		if kernel != "" {
			reply.Wrong = append(reply.Wrong, fmt.Sprintf("kernel %s on %s", kernel, gpus[i]))
		}
	}
	return reply, cmp.Or(errs...)
}

// lacksRDMA reports whether a node has no device that could carry data, whatever its drivers and cables. Those of a
// container's host do not count.
func (r *runner) lacksRDMA(hcas []rdma.HCA) bool {
	if len(hcas) == 0 {
		return !topo.HasBareNIC(r.root)
	}
	return !slices.ContainsFunc(hcas, func(h rdma.HCA) bool { return !h.Switches && !h.Withheld })
}

// loadedLibraries returns the file names of the drivers' libraries in this process, which end with their versions.
func (r *runner) loadedLibraries() (names []string) {
	maps, _ := fs.ReadFile(r.root, "proc/self/maps") // what cannot be read is absent
	for line := range strings.Lines(string(maps)) {
		name := path.Base(strings.TrimSpace(line))
		for _, prefix := range []string{"libcuda.", "libnvidia-ml.", "libibverbs.", "libmlx5."} {
			if strings.HasPrefix(name, prefix) {
				names = textfmt.AppendUnique(names, name)
			}
		}
	}
	return names
}

// reportPaths describes the paths that the case has taken.
func (r *runner) reportPaths() (any, error) {
	if r.active == nil || r.gpus.islands == nil {
		return nil, errors.New("no case in GPU memory is prepared")
	}
	reply := launch.PathsReply{Fallback: r.refusedNVLink()}
	for _, k := range r.activeRanks() {
		graphs, err := k.exec.Replays()
		reply.Graph = reply.Graph || graphs > 0
		if err != nil {
			reply.Fallback = cmp.Or(reply.Fallback, "kernels were launched one by one, not as a graph: "+err.Error())
		}
		if k.queues.link != nil && r.team(r.active, k).Apart() {
			k.addGPUDirectUse(&reply)
		}
	}
	return reply, nil
}

func (k *rank) addGPUDirectUse(reply *launch.PathsReply) {
	d := k.queues.gdr
	add := func(use *launch.GPUDirectUse, excluded, failure string) {
		switch {
		case excluded != "":
			use.WhyNot = cmp.Or(use.WhyNot, excluded)
		case failure != "":
			reply.Fallback = cmp.Or(reply.Fallback, fmt.Sprintf("data of %s was staged in host memory: %s", k.gpuCtx.Device, failure))
		default:
			use.Ranks, use.Method = use.Ranks+1, d.method
		}
	}
	add(&reply.Writes, d.disabled, d.noSlots)
	add(&reply.Reads, cmp.Or(d.disabled, d.noReads), cmp.Or(d.noSlots, d.readFailure))
}

// refusedNVLink describes the first two GPUs that have NVLink between them and may use it, but have no peer access.
func (r *runner) refusedNVLink() string {
	if r.env.P2PDisable || slices.Max(r.gpus.islands[r.spec.Node]) == 0 {
		return ""
	}
	near := r.readTopology()
	for i, a := range r.gpus.own {
		for j, b := range r.gpus.own[:i] {
			x, y := near.gpuIndex(a), near.gpuIndex(b)
			if x < 0 || y < 0 || pathRank(near.t.Paths[x][y]) != pathRank("NVL") || near.whyNoP2P(a, b) != "" {
				continue
			}
			if why, _ := r.whyNoPeerAccess(i, j, near); why != "" { // findGPUs has reported any error
				return fmt.Sprintf("data between GPUs %d and %d was staged in host memory: they have NVLink, but %s",
					b.Ordinal, a.Ordinal, why)
			}
		}
	}
	return ""
}

// measureModel measures the constants of the timing model.
func (r *runner) measureModel(b launch.ModelBody) (any, error) {
	if r.gpus.own == nil || b.Bytes < minDeviceBytes || b.Bytes > maxDeviceBytes {
		return nil, fmt.Errorf("cannot measure the model with copies of %d bytes on %d GPUs", b.Bytes, len(r.gpus.own))
	}
	constants, err := r.gpus.driver.MeasureModel(r.gpus.own, b.Bytes, !r.env.P2PDisable)
	var reply launch.ModelReply
	for _, c := range constants {
		reply.Constants = append(reply.Constants, launch.ModelConstant(c))
	}
	return reply, err
}
