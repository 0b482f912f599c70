package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/pflag"

	"busbw/reports/base/textfmt"
)

// size is a byte count on the command line, as textfmt.ParseSize reads it.
type size int64

var sizeUnits = []struct {
	name string
	n    int64
}{{"T", 1 << 40}, {"G", 1 << 30}, {"M", 1 << 20}, {"K", 1 << 10}}

func (z *size) Set(s string) error {
	n, err := textfmt.ParseSize(s)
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
		n, err := textfmt.ParseSize(s)
		if err != nil {
			return nil, err
		}
		out = append(out, n)
	}
	slices.Sort(out)
	return slices.Compact(out), nil
}

func (f *sizeFlags) noteEarlyEnd(errs io.Writer, fl *pflag.FlagSet) {
	if note := f.earlyEndNote(fl); note != "" {
		fmt.Fprintln(errs, "busbw: note:", note)
	}
}

// earlyEndNote says where the sizes end, if that is below the -e that the user gave. Otherwise it returns "".
func (f *sizeFlags) earlyEndNote(fl *pflag.FlagSet) string {
	sizes, err := f.sizeList()
	if err != nil || f.sizes != nil || !fl.Changed("maxbytes") {
		return ""
	}
	if last := size(slices.Max(sizes)); last < f.maxBytes {
		return fmt.Sprintf("the sizes end at %s, because the next would exceed -e %s; "+
			"to include that size, change -b or -f, or use --sizes", &last, &f.maxBytes)
	}
	return ""
}
