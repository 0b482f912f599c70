package topo

import (
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"busbw/rdma"
	"busbw/reports/base/sliceutil"
)

// Place is where a rank's thread should run: on CPUs[Turn % len(CPUs)], or on any CPU if CPUs is nil.
type Place struct {
	CPUs   []int
	Turn   int
	Device string // the device that it is next to: "GPU3", "mlx5_0", or ""
}

// Places places the n ranks of a node next to their devices. Rank i gets GPU i modulo the number of GPUs, or an
// RDMA device if there is no GPU. Ranks with the same local CPUs get one each while there are enough. first is the
// node's first global rank, which keeps several nodes on one machine off each other's CPUs.
func Places(root fs.FS, first, n int) []Place {
	var at []Place
	if gpus, err := OwnGPUs(root); err == nil {
		for i, g := range gpus {
			at = append(at, placeNear(g.CPUs, fmt.Sprintf("GPU%d", i)))
		}
	}
	if len(at) == 0 {
		adapters, _, _ := readNICs(root, ReadMachine(root, nil, rdma.Devices))
		for _, a := range adapters {
			if a.RDMA && a.Up != nil && *a.Up {
				at = append(at, placeNear(a.CPUs, a.Name))
			}
		}
	}
	out := make([]Place, n)
	for i := range out {
		if len(at) > 0 {
			out[i] = at[i%len(at)]
		}
	}
	return assignTurns(out, first)
}

// PlacesAt is like Places, but takes the PCI address of each rank's GPU. A driver may not number GPUs in PCI order.
func PlacesAt(root fs.FS, first int, gpus []string) (out []Place) {
	out = sliceutil.Map(gpus, func(address string) Place { return placeNear(ReadDevice(root, address).CPUs, address) })
	return assignTurns(out, first)
}

// assignTurns numbers the ranks that have the same local CPUs.
func assignTurns(at []Place, first int) []Place {
	turns := map[string]int{}
	for i := range at {
		key := fmt.Sprint(at[i].CPUs)
		at[i].Turn = first + turns[key]
		turns[key]++
	}
	return at
}

func placeNear(list, device string) Place {
	cpus, err := ParseCPUs(list)
	if err != nil || len(cpus) == 0 {
		return Place{}
	}
	return Place{CPUs: cpus, Device: device}
}

// maxCPUs exceeds the largest number of CPUs that Linux supports.
const maxCPUs = 1 << 14

// ParseCPUs parses a kernel CPU list such as "0-3,8".
func ParseCPUs(list string) (cpus []int, err error) {
	if list = strings.TrimSpace(list); list == "" {
		return nil, nil
	}
	for part := range strings.SplitSeq(list, ",") {
		from, to, isRange := strings.Cut(part, "-")
		a, err1 := strconv.Atoi(from)
		b, err2 := a, error(nil)
		if isRange {
			b, err2 = strconv.Atoi(to)
		}
		if err1 != nil || err2 != nil || a < 0 || b < a || b >= maxCPUs {
			return nil, fmt.Errorf("CPU list %.40q: %q is not a number below %d or a range", list, part, maxCPUs)
		}
		if len(cpus)+b-a >= maxCPUs {
			return nil, fmt.Errorf("CPU list %.40q: more than %d CPUs", list, maxCPUs)
		}
		for c := a; c <= b; c++ {
			cpus = append(cpus, c)
		}
	}
	return cpus, nil
}
