package capture

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/reports/findingid"
	"busbw/reports/record"
	"busbw/reports/textfmt"
)

// This file has the findings that keep saved output from passing for what it does not show.

// An outputKind is what several tools may show about a node. Those that only report errors have none, because a
// healthy node lacks them.
type outputKind string

// The values are printed.
const (
	noKind        outputKind = ""
	portOutput    outputKind = "RDMA ports"
	counterOutput outputKind = "port counters"
	moduleOutput  outputKind = "cables and modules"
	gidOutput     outputKind = "GID tables"
	pcieOutput    outputKind = "PCIe links"
	gpuOutput     outputKind = "GPUs"
	nvlinkOutput  outputKind = "NVLinks"
	matrixOutput  outputKind = "the GPU topology"
	dcgmOutput    outputKind = "DCGM's tests"
	kernelOutput  outputKind = "the kernel log"
	memlockOutput outputKind = "locked memory"
	shmOutput     outputKind = "/dev/shm"
	mtuOutput     outputKind = "network interfaces"
	routeOutput   outputKind = "routes"
)

type nodeOutput struct {
	node string
	kind outputKind
}

// outputs holds the kinds of output that each node has. The value is false if that output only has complaints, as a
// filtered log does: a healthy node would then have none.
type outputs map[nodeOutput]bool

func (o outputs) add(node string, kind outputKind, isFull bool) {
	if kind != noKind {
		o[nodeOutput{node, kind}] = o[nodeOutput{node, kind}] || isFull
	}
}

// missing returns a finding for each node that lacks a kind of output that most nodes have.
func (o outputs) missing(found []record.Finding) (out []record.Finding) {
	nodes, count := map[string]bool{}, map[outputKind]int{}
	for _, f := range found {
		if f.Node != "" {
			nodes[f.Node] = true
		}
	}
	hasAny := map[string]bool{}
	for of, isFull := range o {
		hasAny[of.node] = true
		if isFull && nodes[of.node] {
			count[of.kind]++
		}
	}
	for _, f := range found { // a node without any recognized output has a finding already
		hasAny[f.Node] = hasAny[f.Node] || f.ID != findingid.Output
	}
	kinds := slices.Sorted(maps.Keys(count))
	for _, node := range slices.Sorted(maps.Keys(nodes)) {
		for _, kind := range kinds {
			if _, has := o[nodeOutput{node, kind}]; has || !hasAny[node] || 2*count[kind] <= len(nodes) {
				continue
			}
			out = append(out, record.Finding{
				ID: findingid.RequiredTest, Node: node, Subject: string(kind), Verdict: record.Unknown,
				Got: "no output", Want: fmt.Sprintf("output like that of %d of the %d nodes", count[kind], len(nodes)),
				Remedy: "find out why the command failed or printed nothing on this node, and run it again",
			})
		}
	}
	return out
}

// DoubtOthers returns findings that keep nodes from passing while a failure has no node. If that failure is in one of
// several files, it concerns the nodes in that file.
func DoubtOthers(found []record.Finding) (out []record.Finding) {
	failureOf, isSettled := map[string]record.Finding{}, map[string]bool{"": true}
	for _, f := range slices.Backward(found) {
		if f.Verdict == record.Fail {
			failureOf[f.Node] = f
		}
		isSettled[f.Node] = isSettled[f.Node] || f.Verdict == record.Fail || f.Verdict == record.Unknown && f.ID == findingid.Launch
	}
	for _, f := range found {
		file, _, _ := strings.Cut(f.Node, nodeInFile)
		failure, ok := failureOf[file]
		if !ok {
			failure, ok = failureOf[""]
		}
		if ok && !isSettled[f.Node] {
			isSettled[f.Node] = true
			out = append(out, record.Finding{
				ID: findingid.Launch, Node: f.Node, Subject: "a failure", Verdict: record.Unknown,
				Got: "it names no node: " + failure.Subject + ": " + failure.Got, Evidence: failure.Evidence, Remedy: failure.Remedy,
			})
		}
	}
	return out
}

// unjudgedBenchmark returns the finding for a file with a benchmark. Without it, a slow test would look like a pass.
func unjudgedBenchmark(file string) record.Finding {
	subject := file
	if file == "-" {
		subject = "standard input"
	}
	return record.Finding{
		ID: findingid.Benchmark, Subject: subject, Verdict: record.Unknown,
		Got:    "holds a benchmark table or error, which was not judged; busbw import judges it",
		Remedy: "busbw import " + textfmt.ShellQuote(file),
	}
}
