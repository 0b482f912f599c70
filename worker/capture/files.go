package capture

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/reports/record/nodename"
	"busbw/reports/stats"
	"busbw/worker/capture/ib"
	"busbw/worker/capture/logs"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
	"busbw/worker/topo"
)

// A File is a capture that has been read.
type File struct {
	textio.Source
	Reading
	Err error
}

// ReadFile parses and judges one file. gbps is the expected rate of RDMA ports, or 0 if it is unknown.
func ReadFile(source textio.Source, gbps float64) File {
	text, err := source.Open()
	if err != nil {
		return File{Source: source, Err: err}
	}
	got, err := Read(text, section.DeviceOfFile(source.Path), gbps)
	if err != nil {
		err = fmt.Errorf("%s: %w", text.Name, err)
	}
	for i, w := range got.Warnings {
		got.Warnings[i] = text.Name + ": " + w
	}
	return File{Source: source, Reading: got, Err: err}
}

// HasToolOutput reports whether a file has recognized output, and is not merely a log of NCCL.
func (f *File) HasToolOutput() bool {
	return f.Err == nil && (len(f.Writers) == 0 || len(f.outputs) > 0)
}

// ShowsDevices reports whether a file has the output of a tool or a failure, and does not merely mention a setting.
func (f *File) ShowsDevices() bool {
	return len(f.outputs) > 0 || record.Worst(f.Findings) == record.Fail
}

// IsKernelLog reports whether a file has the kernel's messages and nothing else.
func (f *File) IsKernelLog() bool { return f.isKernelLog }

// IsOfFabric reports whether a file shows a whole fabric, as ibdiagnet does, and nothing of one node.
func (f *File) IsOfFabric() bool { return f.isOfFabric }

// CheckOptions configure CheckFiles.
type CheckOptions struct {
	Name string  // stands for all files in errors
	Gbps float64 // as for ReadFile

	// Known has the nodes of other inputs, if any. A file is of the one that its path names.
	Known nodename.Index
	// Judge compares the nodes, and returns the final findings. If it is nil, they are not compared.
	Judge func(record.Checks) []record.Finding
}

// CheckFiles judges captures, and compares the nodes with each other.
// A file without recognized output is a finding, because silence would look like a pass. If it was named and is no benchmark's log,
// it is an error.
func CheckFiles(files []File, o CheckOptions) ([]record.Finding, error) {
	all := collection{facts: map[string]map[string]string{}, outputs: outputs{}, parts: partsByNode{}, known: o.Known}
	jobs := newJobFiles()
	recognized := false
	var benchmarks []record.Finding
	for i, node := range section.NodesOfFiles(sliceutil.Map(files, func(f File) string { return f.Path })) {
		file := &files[i]
		node = cmp.Or(o.Known.InPath(file.Path), node)
		if err := textio.CheckNameInPath(file.Path, node); err != nil {
			return nil, err
		}
		jobs.add(node, file.Reading, o.Known)
		all.jobs.Add(file.Path, file.jobs)
		if file.Benchmark {
			benchmarks = append(benchmarks, unjudgedBenchmark(file.Path))
		}
		switch {
		case file.Benchmark && errors.Is(file.Err, ErrNothing):
			all.addUnread(node, file, "without NCCL_DEBUG=INFO, a benchmark's log shows nothing about its nodes")
			if file.failure != nil { // other output of its node may be healthy
				all.findings = append(all.findings, logs.BrokenOff(node, *file.failure))
			}
		case !file.Named && (errors.Is(file.Err, ErrNothing) || errors.Is(file.Err, textio.ErrEmpty)):
			all.addUnread(node, file, "no recognized output")
		case file.Err != nil:
			return nil, file.Err
		default:
			recognized = true
			for k := range file.Counters { // in a directory, names do not show the order of readings
				file.Counters[k].Time = cmp.Or(file.Changed, file.Counters[k].Time)
			}
			all.add(node, file.Reading)
		}
	}
	if !recognized && benchmarks == nil {
		return nil, fmt.Errorf("%s: %w", o.Name, ErrNothing)
	}
	all.findings = append(all.causesFirst(), all.jobs.Findings()...)
	all.findings = append(all.findings, jobs.brokenOff()...)
	found := slices.Concat(logs.FollowLostPeers(all.findings, all.writers), judge.Modules(all.modules, o.Gbps), ib.CheckCounters(all.counters))
	found = append(found, all.parts.judgeMatrices()...)
	all.parts.judgeNICSlots(found)
	judge.AwaitRegistration(found)
	if o.Judge != nil {
		all.addFactsOfParts()
		found = o.Judge(record.Checks{Findings: found, Nodes: all.nodes(found)})
	}
	if !markUnjudged(found) && benchmarks == nil {
		return nil, fmt.Errorf("%s: nothing could be checked: %s", o.Name, firstReason(found))
	}
	found = slices.Concat(found, all.outputs.missing(found), benchmarks)
	found = append(found, doubtOthers(found)...)
	all.jobs.ReplaceTriedSteps(found)
	return found, nil
}

// collection accumulates the readings of several files.
type collection struct {
	findings []record.Finding
	causes   []record.Finding // of each file whose job failed
	jobs     imports.Comparison
	writers  []logs.Writer
	modules  []judge.Module
	counters []ib.Counters
	facts    map[string]map[string]string // by node, then by fact
	outputs  outputs
	parts    partsByNode
	known    nodename.Index
}

// nodeInFile separates the name of a file from that of a node in it.
const nodeInFile = ": "

// qualifiedName returns the name of a node in a file whose name stands for fileNode.
func qualifiedName(fileNode, node string, known nodename.Index) string {
	if name, ok := known.Find(nodename.Node{Name: node}); ok {
		return name
	}
	if node == fileNode {
		return node
	}
	return strings.Trim(fileNode+nodeInFile+node, nodeInFile)
}

// add merges the reading of a file whose name stands for fileNode.
func (c *collection) add(fileNode string, got Reading) {
	qualify := func(node string) string { return qualifiedName(fileNode, node, c.known) }
	found := slices.Concat(got.Findings, got.progress)
	for i := range found {
		found[i].Node = qualify(found[i].Node)
	}
	c.findings = append(c.findings, found...)
	if first := record.FirstCause(sliceutil.Pointers(found)); got.failure != nil && first != nil && first.Verdict == record.Fail {
		c.causes = append(c.causes, *first)
	}
	for of, isFull := range got.outputs {
		c.outputs.add(qualify(of.node), of.kind, isFull)
	}
	for _, w := range got.Writers {
		c.writers = append(c.writers, logs.Writer{Node: qualify(w.Node), Host: w.Host})
	}
	for _, m := range got.Modules {
		m.Node = qualify(m.Node)
		c.modules = append(c.modules, m)
	}
	for _, counters := range got.Counters {
		counters.Node = qualify(counters.Node)
		c.counters = append(c.counters, counters)
	}
	for node, parts := range got.parts {
		c.parts.add(qualify(node), parts)
	}
	for node, facts := range got.Facts {
		for fact, value := range facts {
			c.addFact(fact, qualify(node), value)
		}
	}
}

// addUnread adds the finding that a file shows nothing about its node.
func (c *collection) addUnread(node string, file *File, why string) {
	c.findings = append(c.findings, record.Finding{
		ID: findingid.Output, Node: node, Subject: filepath.Base(file.Path), Verdict: record.Unknown, Got: why,
	})
}

// causesFirst returns the findings in the order of their rank. Of equal causes of jobs, the order of the files does not decide the first.
func (c *collection) causesFirst() []record.Finding {
	remedy := ""
	if len(c.causes) > 1 {
		remedy = slices.MinFunc(c.causes, record.CompareCauses).Remedy
	}
	isFirst := func(f record.Finding) int {
		return stats.Bit(f.Verdict == record.Fail && f.Remedy == remedy && remedy != "")
	}
	return slices.SortedStableFunc(slices.Values(c.findings), func(a, b record.Finding) int {
		return cmp.Or(cmp.Compare(a.Rank, b.Rank), isFirst(b)-isFirst(a))
	})
}

// addFact records a node's value of a fact. If several files report it, their lists of values are merged.
func (c *collection) addFact(fact, node, value string) {
	if c.facts[node] == nil {
		c.facts[node] = map[string]string{}
	}
	if earlier := c.facts[node][fact]; earlier != "" {
		values := strings.Split(earlier+", "+value, ", ")
		slices.Sort(values)
		value = strings.Join(slices.Compact(values), ", ")
	}
	c.facts[node][fact] = value
}

// addFactsOfParts completes the facts about devices, once all files of each node are read.
func (c *collection) addFactsOfParts() {
	c.parts.addModels(c.facts, listedGPUsFact, shownParts.fullGPUNames)
	c.parts.addModels(c.facts, queriedGPUsFact, shownParts.fullGPUNames)
	nicFacts, isWholeBus := map[string]bool{}, c.parts.showWholeBus()
	for node, p := range c.parts {
		for _, port := range p.ports {
			nicFacts[nicsFactOf(port)] = true
		}
		if n := len(p.gpusOnlyOnBus()); n > 0 && isWholeBus {
			c.addFact(busGPUsFact, node, fmt.Sprint(n))
		}
	}
	for fact := range nicFacts {
		c.parts.addModels(c.facts, fact, shownParts.nicModels)
	}
}

// nodes describes each node that has a fact or a finding.
func (c *collection) nodes(found []record.Finding) []record.NodeFacts {
	names := slices.Collect(maps.Keys(c.facts))
	for _, f := range found {
		if f.Node != "" {
			names = append(names, f.Node)
		}
	}
	slices.Sort(names)
	isWholeBus := c.parts.showWholeBus()
	return sliceutil.Map(slices.Compact(names), func(node string) record.NodeFacts {
		n := record.NodeFacts{Node: node, Build: c.parts[node].build(isWholeBus), Facts: c.facts[node], Saved: true}
		n.ListedNICs = c.parts[node].listedNICs()
		if gpus := c.parts[node].fullGPUNames(); !n.Build.Partial && len(gpus) == n.Build.GPUs.Total() {
			n.ListedGPUs = gpus
		}
		return n
	})
}

// markUnjudged sets the verdict to unknown for nodes whose only findings are about their output. With a mere warning
// they would count as healthy. It reports whether any node was judged.
func markUnjudged(found []record.Finding) bool {
	judged := map[string]bool{}
	for _, f := range found {
		if f.ID != findingid.Output {
			judged[f.Node] = true
		}
	}
	for i, f := range found {
		if !judged[f.Node] {
			found[i].Verdict = record.Unknown
		}
	}
	return len(judged) > 0
}

// firstReason formats the first finding that has a remedy, or else the very first, as one line.
func firstReason(found []record.Finding) string {
	f := found[max(0, slices.IndexFunc(found, func(f record.Finding) bool { return f.Remedy != "" }))]
	return textfmt.Printable(strings.Trim(f.Node+": "+f.Subject+": "+f.Got+"; "+f.Remedy, ":; "))
}

// ReadTopologies parses every output of nvidia-smi topo -m and every topology XML of NCCL. A file without a matrix is an error if it
// was named. skipped names the others, and the nodes of a text that have no matrix. name stands for all files in errors.
func ReadTopologies(name string, files []textio.Source) (all []record.Topology, skipped []string, err error) {
	nodes := section.NodesOfFiles(sliceutil.Map(files, func(f textio.Source) string { return f.Path }))
	for i, file := range files {
		node := filepath.Base(file.Path)
		if !file.Named {
			node = cmp.Or(nodes[i], strings.TrimSuffix(node, filepath.Ext(node)))
		}
		topologies, without, err := readTopologyFile(file, node)
		if !file.Named && (errors.Is(err, topo.ErrNoMatrix) || errors.Is(err, textio.ErrEmpty)) {
			skipped = append(skipped, file.Path)
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		if slices.ContainsFunc(topologies, func(t record.Topology) bool { return textio.IsDamaged(t.Node) }) {
			return nil, nil, textio.CheckNameInPath(file.Path, node) // the names in its text have been checked
		}
		all, skipped = append(all, topologies...), append(skipped, without...)
	}
	if all == nil {
		return nil, nil, fmt.Errorf("%s: %w", name, topo.ErrNoMatrix)
	}
	return all, skipped, nil
}

// readTopologyFile parses every topology in one file. Those that the text assigns to no node belong to fileNode.
// without lists the nodes that the text names, and that have none.
func readTopologyFile(file textio.Source, fileNode string) (all []record.Topology, without []string, err error) {
	in, err := file.Open()
	if err != nil {
		return nil, nil, err
	}
	defer in.Close()
	name := in.Name
	if file.Path == "-" {
		fileNode = name
	}
	text, err := in.All(MaxBytes)
	if err != nil {
		return nil, nil, err
	}
	if strings.TrimSpace(string(text)) == "" {
		return nil, nil, fmt.Errorf("%s: %w", name, textio.ErrEmpty)
	}
	hasTopology := map[string]bool{}
	for _, s := range section.Split(string(text)) {
		if s.Unlabelled {
			continue
		}
		node, part, before := s.Node, s.Text(), len(all)
		if err := textio.CheckNamesIn(text, node); err != nil {
			return nil, nil, fmt.Errorf("%s: %w", name, err)
		}
		dumps := topo.ParseDumps(cmp.Or(node, fileNode), part)
		for i, d := range dumps {
			if len(dumps) > 1 {
				d.Node = fmt.Sprintf("%s, host %d", d.Node, i+1)
			}
			all = append(all, d.WithAllAnomalies())
		}
		for i, matrix := range topo.Matrices(part) {
			label := cmp.Or(node, fileNode)
			if i > 0 {
				label = fmt.Sprintf("%s, matrix %d", label, i+1)
			}
			t, err := topo.ParseSMI(label, strings.NewReader(matrix))
			switch {
			case errors.Is(err, topo.ErrNoMatrix):
			case err != nil:
				return nil, nil, fmt.Errorf("%s: %w", label, err)
			default:
				all = append(all, t)
			}
		}
		if node != "" {
			hasTopology[node] = hasTopology[node] || len(all) > before
		}
	}
	if all == nil {
		return nil, nil, fmt.Errorf("%s: %w", name, topo.ErrNoMatrix)
	}
	maps.DeleteFunc(hasTopology, func(_ string, has bool) bool { return has })
	return all, slices.Sorted(maps.Keys(hasTopology)), nil
}
