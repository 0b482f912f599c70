package capture

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"busbw/reports/findingid"
	"busbw/reports/nccllog"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
	"busbw/reports/stats"
	"busbw/reports/textfmt"
	"busbw/reports/textio"
	"busbw/worker/capture/ib"
	"busbw/worker/capture/logs"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
	"busbw/worker/topo"
)

// CheckOptions configure CheckFiles.
type CheckOptions struct {
	Stdin io.Reader               // read for the name "-"
	Gbps  float64                 // expected rate of RDMA ports; 0 if unknown
	Warn  func(warnings []string) // receives the warnings about each file; may be nil

	// Judge compares the nodes, and returns the final findings. If it is nil, they are not compared.
	Judge func(record.Checks) []record.Finding
}

// CheckFiles judges the captures in files and directories, and compares the nodes with each other.
// A file without recognized output is an error or, within a directory, a finding: silence would look like a pass.
func CheckFiles(names []string, o CheckOptions) ([]record.Finding, error) {
	files, err := textio.ListFiles(names)
	if err != nil {
		return nil, fmt.Errorf("--from %w", err)
	}
	all := collection{facts: map[string]map[string]string{}, outputs: outputs{}, parts: partsByNode{}}
	jobs := newJobFiles()
	recognized := false
	var benchmarks []record.Finding
	for i, node := range section.NodesOfFiles(files) {
		got, err := readFile(files[i], o)
		jobs.add(node, got)
		switch {
		case errors.Is(err, ErrNothing) && len(files) > len(names):
			all.findings = append(all.findings, record.Finding{
				ID: findingid.Output, Node: node, Subject: filepath.Base(files[i]), Verdict: record.Unknown, Got: "no recognized output",
			})
		case err != nil:
			return nil, err
		default:
			recognized = true
			if !slices.Contains(names, files[i]) {
				dateCounters(got.Counters, files[i])
			}
			all.add(node, got)
			if got.Benchmark {
				benchmarks = append(benchmarks, unjudgedBenchmark(files[i]))
			}
		}
	}
	if !recognized {
		return nil, fmt.Errorf("%s: %w", strings.Join(names, ", "), ErrNothing)
	}
	all.findings = append(all.causesFirst(), nccllog.CompareHosts(all.jobs)...)
	all.findings = append(all.findings, jobs.brokenOff()...)
	found := slices.Concat(logs.FollowLostPeers(all.findings, all.writers), judge.Modules(all.modules, o.Gbps), ib.CheckCounters(all.counters))
	found = append(found, all.parts.judgeMatrices()...)
	all.parts.judgeNICSlots(found)
	judge.AwaitRegistration(found)
	if o.Judge != nil {
		all.addFactsOfParts()
		found = o.Judge(record.Checks{Findings: found, Nodes: all.nodes(found)})
	}
	if !markUnjudged(found) {
		return nil, fmt.Errorf("%s: nothing could be checked: %s", strings.Join(names, ", "), firstReason(found))
	}
	found = slices.Concat(found, all.outputs.missing(found), benchmarks)
	return append(found, doubtOthers(found)...), nil
}

func readFile(name string, o CheckOptions) (Reading, error) {
	in, label := o.Stdin, "standard input"
	if name != "-" {
		file, err := os.Open(name)
		if err != nil {
			return Reading{}, fmt.Errorf("capture: %w", err)
		}
		defer file.Close()
		in, label = file, name
	}
	text, err := textio.New(in, label)
	if err != nil {
		return Reading{}, err
	}
	got, err := Read(text, section.DeviceOfFile(name), o.Gbps)
	if err != nil && !errors.Is(err, textio.ErrTooLong) { // that one names the file
		err = fmt.Errorf("%s: %w", label, err)
	}
	if o.Warn != nil {
		o.Warn(got.Warnings)
	}
	return got, err
}

// dateCounters sets the time of the counters in a file. In a directory, names do not show the order of readings.
func dateCounters(counters []ib.Counters, file string) {
	info, err := os.Stat(file)
	if err != nil {
		return
	}
	for i := range counters {
		counters[i].Time = info.ModTime()
	}
}

// collection accumulates the readings of several files.
type collection struct {
	findings []record.Finding
	causes   []record.Finding // of each file whose job failed
	jobs     []nccllog.Part
	writers  []logs.Writer
	modules  []judge.Module
	counters []ib.Counters
	facts    map[string]map[string]string // by node, then by fact
	outputs  outputs
	parts    partsByNode
}

// nodeInFile separates the name of a file from that of a node in it.
const nodeInFile = ": "

// qualifiedName returns the name of a node in a file whose name stands for fileNode.
func qualifiedName(fileNode, node string) string {
	if node == fileNode {
		return node
	}
	return strings.Trim(fileNode+nodeInFile+node, nodeInFile)
}

// add merges the reading of a file whose name stands for fileNode.
func (c *collection) add(fileNode string, got Reading) {
	qualify := func(node string) string { return qualifiedName(fileNode, node) }
	found := slices.Concat(got.Findings, got.progress)
	for i := range found {
		found[i].Node = qualify(found[i].Node)
	}
	c.findings, c.jobs = append(c.findings, found...), append(c.jobs, got.jobs...)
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

// ReadTopologies parses every output of nvidia-smi topo -m and every topology XML of NCCL in files and directories.
// The name "-" reads stdin. A file without a matrix is an error, unless it is in a directory. skipped names those files, and
// the nodes of a text that have no matrix.
func ReadTopologies(names []string, stdin io.Reader) (all []record.Topology, skipped []string, err error) {
	files, err := textio.ListFiles(names)
	if err != nil {
		return nil, nil, fmt.Errorf("--from %w", err)
	}
	nodes := section.NodesOfFiles(files)
	fromDirectory := len(files) > len(names)
	for i, name := range files {
		node := filepath.Base(name)
		if fromDirectory {
			node = cmp.Or(nodes[i], strings.TrimSuffix(node, filepath.Ext(node)))
		}
		topologies, without, err := readTopologyFile(name, node, stdin)
		if fromDirectory && (errors.Is(err, topo.ErrNoMatrix) || errors.Is(err, textio.ErrEmpty)) {
			skipped = append(skipped, name)
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		all, skipped = append(all, topologies...), append(skipped, without...)
	}
	if all == nil {
		return nil, nil, fmt.Errorf("%s: %w", strings.Join(names, ", "), topo.ErrNoMatrix)
	}
	return all, skipped, nil
}

// readTopologyFile parses every topology in one file. Those that the text assigns to no node belong to fileNode.
// without lists the nodes that the text names, and that have none.
func readTopologyFile(name, fileNode string, in io.Reader) (all []record.Topology, without []string, err error) {
	var text []byte
	if name == "-" {
		name, fileNode = "standard input", "standard input"
		text, err = textio.ReadAll(in, MaxBytes)
	} else {
		text, err = textio.ReadFile(name, MaxBytes)
	}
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
