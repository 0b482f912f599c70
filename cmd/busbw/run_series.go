package main

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"busbw/reports/base/sliceutil"
)

// nodeCounts is --nodes of busbw run, which also takes a list.
type nodeCounts struct {
	all     *[]int // ascending
	largest *int   // selects the nodes
}

// allowNodeList lets --nodes take a list.
func (f *runFlags) allowNodeList(fl *pflag.FlagSet) {
	flag := fl.Lookup("nodes")
	flag.Value = nodeCounts{all: &f.Counts, largest: &f.nodes}
	flag.Usage += "; a list such as 1,2,4,8 measures each count"
}

func (nodeCounts) Type() string { return "counts" }

func (n nodeCounts) String() string { return strings.Join(sliceutil.Map(*n.all, strconv.Itoa), ",") }

func (n nodeCounts) Set(value string) error {
	var counts []int
	words := strings.Split(value, ",")
	for _, word := range words {
		count, err := strconv.ParseInt(strings.TrimSpace(word), 0, 0)
		if err != nil || count < 1 && len(words) > 1 {
			return errors.New("expected a whole number, or a list of positive ones such as 1,2,4,8")
		}
		counts = append(counts, int(count))
	}
	slices.Sort(counts)
	*n.all, *n.largest = slices.Compact(counts), slices.Max(counts)
	return nil
}

// neededNodes returns the largest count of --nodes, or 0 if the command lacks the flag.
func neededNodes(fl *pflag.FlagSet) int {
	if flag := fl.Lookup("nodes"); flag != nil {
		if counts, ok := flag.Value.(nodeCounts); ok {
			return *counts.largest
		}
	}
	nodes, _ := fl.GetInt("nodes")
	return nodes
}
