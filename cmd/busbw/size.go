package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// size is a byte count on the command line: 8, 64K, 1.5M, 16G, 2T, or with KiB, MiB, GiB, TiB. All units are powers
// of 1024, as in nccl-tests.
type size int64

var sizeUnits = []struct {
	name string
	n    int64
}{{"T", 1 << 40}, {"G", 1 << 30}, {"M", 1 << 20}, {"K", 1 << 10}}

func parseSize(s string) (int64, error) {
	t := strings.ToUpper(strings.TrimSpace(s))
	t = strings.TrimSuffix(strings.TrimSuffix(t, "IB"), "B")
	mult := int64(1)
	for _, u := range sizeUnits {
		if strings.HasSuffix(t, u.name) {
			t, mult = strings.TrimSuffix(t, u.name), u.n
			break
		}
	}
	t = strings.TrimSpace(t)
	if n, err := strconv.ParseInt(t, 10, 64); err == nil && n >= 0 && n <= math.MaxInt64/mult {
		return n * mult, nil
	}
	x, err := strconv.ParseFloat(t, 64) // nccl-tests takes 0.5G and 1e9, and rounds down
	if err != nil || !(x >= 0) {
		return 0, fmt.Errorf("size %q: expected a number of bytes with an optional K, M, G or T, for example 8, 64K, 1MiB", s)
	}
	if x *= float64(mult); x >= math.MaxInt64 {
		return 0, fmt.Errorf("size %q is too large", s)
	}
	return int64(x), nil
}

func (z *size) Set(s string) error {
	n, err := parseSize(s)
	*z = size(n)
	return err
}

func (z *size) Type() string { return "size" }

func (z *size) String() string {
	for _, u := range sizeUnits {
		if n := int64(*z); n >= u.n && n%u.n == 0 {
			return fmt.Sprintf("%d%s", n/u.n, u.name)
		}
	}
	return strconv.FormatInt(int64(*z), 10)
}

// maxSizes bounds the sizes of a series.
const maxSizes = 10000

// sweepSizes returns the sizes from minBytes to maxBytes. As in nccl-tests, it multiplies by factor if that is
// above 1, and otherwise adds step.
func sweepSizes(minBytes, maxBytes, step int64, factor int) ([]int64, error) {
	if minBytes > maxBytes {
		return nil, fmt.Errorf("-b %d is more than -e %d", minBytes, maxBytes)
	}
	if factor < 0 {
		return nil, fmt.Errorf("-f %d: expected a factor above 1, or 1 to add -i", factor)
	}
	var out []int64
	for n := minBytes; ; {
		out = append(out, n)
		if len(out) > maxSizes {
			return nil, fmt.Errorf("the sweep from %d to %d has over %d sizes: use a larger step (-i) or a factor (-f 2)",
				minBytes, maxBytes, maxSizes)
		}
		switch {
		case n == maxBytes:
			return out, nil
		case factor > 1 && n == 0:
			n = 1
		case factor > 1 && n > maxBytes/int64(factor):
			return out, nil
		case factor > 1:
			n *= int64(factor)
		case step < 1:
			return nil, fmt.Errorf("give a factor above 1 (-f 2) or a step of at least one byte (-i 1M)")
		case n > maxBytes-step:
			return out, nil
		default:
			n += step
		}
	}
}

// sizeFlags hold a list of sizes, or a series in the style of nccl-tests.
type sizeFlags struct {
	minBytes, maxBytes, stepBytes size
	factor                        int
	sizes                         []string
}

// sizeList returns the sizes in ascending order.
func (f *sizeFlags) sizeList() (out []int64, err error) {
	if f.sizes == nil {
		return sweepSizes(int64(f.minBytes), int64(f.maxBytes), int64(f.stepBytes), f.factor)
	}
	for _, s := range f.sizes {
		n, err := parseSize(s)
		if err != nil {
			return nil, err
		}
		out = append(out, n)
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}
