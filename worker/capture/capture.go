package capture

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports"
	"busbw/reports/record"
	"busbw/worker/capture/ib"
	"busbw/worker/capture/logs"
	"busbw/worker/capture/nvidia"
	"busbw/worker/capture/pci"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

// MaxBytes is the size limit of one capture.
const MaxBytes = section.MaxBytes

// ErrNothing is returned for a capture that contains no recognized output.
var ErrNothing = errors.New("no recognized output (busbw check --help lists the formats; " +
	"busbw report also reads benchmark logs and pair tables)")

// Reading is the result of reading one capture.
type Reading struct {
	Findings []record.Finding
	// Facts are the values that should be equal on all nodes, keyed by node ("" if the text names none) and fact
	// name.
	Facts map[string]map[string]string
	// Modules are the cable modules of the device passed to Read. They are not judged yet: pass them to
	// judge.Modules together with those of other files.
	Modules []judge.Module
	// Counters are not judged yet either, because another file may hold their second reading: pass them to
	// ib.CheckCounters.
	Counters []ib.Counters
	// Writers are for logs.FollowLostPeers, because a lost peer may have a file of its own.
	Writers []logs.Writer
	// Benchmark means that the text also holds the output of a benchmark, which is not judged.
	Benchmark bool
	// IsThinned means that the text was too long to keep whole.
	IsThinned bool
	// Warnings are about the file, not about what it shows.
	Warnings []string

	progress []record.Finding // how far the job got on each node
	failure  *record.Finding  // why the job failed, if it did; also set with ErrNothing
	jobs     imports.Comparison
	outputs  outputs
	parts    partsByNode

	isOfFabric  bool // it shows the switches and links of a whole fabric, and nothing of one node
	isKernelLog bool // and nothing else
}

// Read parses and judges a capture. gbps is the expected rate of RDMA ports, or 0 if it is unknown. device names
// the RDMA device that the output describes, if known; mlxlink does not print it.
func Read(r io.Reader, device string, gbps float64) (Reading, error) {
	in, err := textio.New(r, "the text")
	if err != nil {
		return Reading{}, err
	}
	defer in.Close()
	log := Log{keepsSteps: true}
	if _, err := io.Copy(&log, in); err != nil {
		return Reading{}, err
	}
	if log.tooLong {
		return Reading{}, errTooLong
	}
	got, err := log.judge(device, gbps, nil)
	if got.IsThinned = log.repeats != nil; err == nil && got.IsThinned && !log.isOfJob { // tools repeat their lines for each device
		return Reading{}, errTooLong
	}
	return got, cmp.Or(err, log.checkDropped())
}

// judge takes the job of the whole text, if that has been parsed already.
func (l *Log) judge(device string, gbps float64, known *imports.Job) (got Reading, err error) {
	b := l.text.Bytes()
	l.text = bytes.Buffer{}
	if section.LooksEncoded(b) {
		return got, fmt.Errorf("%w: it looks encoded or compressed", ErrNothing)
	}
	text, hasKernelForm := string(b), imports.IsKernelLog(b) // b is not kept, because a log can be large
	if strings.TrimSpace(text) == "" {
		return got, textio.ErrEmpty
	}
	if got, err = judgeText(text, device, gbps, known); err != nil {
		return got, err
	}
	if len(got.Findings)+len(got.progress)+len(got.Modules)+len(got.Counters) == 0 {
		return got, ErrNothing
	}
	got.isKernelLog = got.outputs.has(kernelOutput) && hasKernelForm
	return got, nil
}

func judgeText(text, device string, gbps float64, known *imports.Job) (Reading, error) {
	if expanded := expandJSON(text); expanded != text { // it may be on a line longer than section.MaxLine
		text, known = expanded, nil
	}
	all := parseSections(text)
	warnings, err := dropDamagedNodes(all, text)
	if err != nil {
		return Reading{}, err
	}
	jobs, err := readJobs(all, text, known)
	if err != nil {
		return Reading{}, err
	}
	got := judgeSections(all, device, gbps)
	got.Facts, got.parts, got.Warnings = collectFacts(all), collectParts(all), warnings
	for _, job := range jobs {
		got.Findings = append(got.Findings, differingHosts(job, got.Findings)...)
		job.RankWarnings(got.Findings)
		got.jobs.Add("", job.Comparison)
		got.Benchmark = got.Benchmark || job.HasTest
		got.failure = cmp.Or(got.failure, job.Failure(len(got.outputs) > 0))
	}
	got.progress = logs.CheckNodes(jobs, got.Findings)
	return got, nil
}

// dropDamagedNodes refuses a node whose name is not UTF-8. The lines of a log only lose that name, because they may show a fault.
func dropDamagedNodes(all []parsedSection, text string) (warnings []string, err error) {
	for i, s := range all {
		if !textio.IsDamaged(s.Node) {
			continue
		}
		isLog := s.Mentions("NCCL INFO ", "NCCL WARN ") || imports.IsKernelLog([]byte(s.Text()))
		if !isLog {
			return nil, textio.CheckNamesIn([]byte(text), s.Node)
		}
		if all[i].Node = ""; warnings == nil {
			warnings = []string{"skipped a host: " + textio.CheckNamesIn([]byte(text), s.Node).Error()}
		}
	}
	return warnings, nil
}

// differingHosts returns the findings about hosts on which NCCL took a slower path, unless found names them already.
func differingHosts(job *logs.Job, found []record.Finding) []record.Finding {
	namesGPUDirect := slices.ContainsFunc(found, func(f record.Finding) bool {
		return f.ID == findingid.GPUDirect && (f.Verdict == record.Warn || f.Verdict == record.Fail)
	})
	return slices.DeleteFunc(job.NCCL.HostFindings(), func(f record.Finding) bool { return f.ID == findingid.NCCLGDR && namesGPUDirect })
}

// readJobs reads the job in each input of a text, and sets it in that input's sections.
func readJobs(all []parsedSection, text string, known *imports.Job) (jobs []*logs.Job, err error) {
	byInput := map[*section.Input]*logs.Job{}
	for i, s := range all {
		job := byInput[s.Input]
		if job == nil {
			switch {
			case s.Input != nil:
				job, err = logs.ReadJob(s.Input.Text())
			case known != nil:
				job = logs.NewJob(*known, text)
			default:
				job, err = logs.ReadJob(text)
			}
			if err != nil {
				return nil, err
			}
			jobs, byInput[s.Input] = append(jobs, job), job
		}
		all[i].job, job.Sections = job, append(job.Sections, s.Section)
	}
	return jobs, nil
}

// devices accumulates what is judged by comparison across all nodes of a text.
type devices struct {
	ports    []judge.Port
	modules  []judge.Module
	netdevs  []judge.Netdev
	gids     []judge.GIDs
	counters []ib.Counters
}

// counts returns the number of devices that each kind of output has given.
func (d *devices) counts() map[outputKind]int {
	return map[outputKind]int{
		portOutput: len(d.ports) + len(d.netdevs), moduleOutput: len(d.modules), gidOutput: len(d.gids), counterOutput: len(d.counters),
	}
}

// add collects the devices of a section and returns the findings that need no other node.
func (d *devices) add(s parsedSection) []record.Finding {
	ports, found := s.ports.Check()
	d.ports = append(d.ports, ports...)
	d.netdevs = append(d.netdevs, ib.ParseNetdevs(s.Section)...)
	if counters, ok := ib.ParseCounters(s.Section); ok {
		d.counters = append(d.counters, counters)
	}
	if s.Mentions("Physical state", "Operational Info", "State  ", "Module Info", "BER Info", "Power Current") {
		d.modules = append(d.modules, ib.ParseMlxlink(s.Section)...)
	}
	if s.Mentions("Settings for ") {
		up, others := ib.ParseEthtool(s.Section)
		d.modules = append(d.modules, up...)
		found = append(found, others...)
	}
	if s.Mentions("GID", "gid", "v1", "v2") {
		for _, table := range ib.ParseGIDs(s.Section) {
			d.gids = append(d.gids, table)
			found = append(found, judge.GIDTable(table)...)
		}
	}
	return found
}

// judgeRates judges the rates of all ports. Output without rates is not a finding.
func (d *devices) judgeRates(gbps float64) []record.Finding {
	rates := judge.PortRates(d.ports, gbps)
	if gbps == 0 {
		judge.HalfWidth(d.ports, rates)
	}
	return section.WithoutUnknown(rates)
}

func judgeSections(all []parsedSection, device string, gbps float64) (got Reading) {
	got.outputs = outputs{}
	var d devices
	var found []record.Finding
	var sections []section.Section
	shared := map[string]string{}   // settings that precede the first node name
	recognized := map[string]bool{} // nodes with recognized output
	for _, s := range all {
		s.Device = device
		sections = append(sections, s.Section)
		settings := logs.ParseSettings(s.Section)
		if s.Node == "" {
			maps.Copy(shared, settings)
		}
		before, foundBefore := d.counts(), len(found)
		found = append(found, d.add(s)...)
		own := logs.SuppressRequested(runCheckers(s, got.outputs), settings)
		own = logs.SuppressRequested(own, shared)
		own = append(own, s.job.UnexplainedError(s.Section, own)...)
		own = append(own, s.job.OtherWarnings(s.Section, own)...)
		found = append(found, addDevice(s.Section, own)...)
		writers := logs.Writers(s.Section)
		got.Writers = append(got.Writers, writers...)
		isRecognized := len(found) > foundBefore || len(writers) > 0
		for kind, n := range d.counts() {
			if n > before[kind] {
				got.outputs.add(s.Node, kind, true)
				isRecognized = true
			}
		}
		if isRecognized && s.Node != "" {
			recognized[s.Node] = true
		}
	}
	if device != "" {
		got.Modules, d.modules = d.modules, nil
	}
	got.Counters = d.counters
	showsFabric := got.outputs.has(fabricOutput) || slices.ContainsFunc(d.counters, ib.Counters.IsOfFabric)
	got.isOfFabric = showsFabric && got.outputs.hasOnly(fabricOutput, counterOutput)
	got.Findings = slices.Concat(
		judge.PortStates(d.ports),
		found,
		judge.Modules(d.modules, gbps),
		judge.Netdevs(d.netdevs, d.ports),
		d.judgeRates(gbps),
		judge.GIDAgreement(d.gids),
		section.UnreadNodes(sections, recognized),
		section.LostNodes(sections, recognized),
	)
	got.Findings = append(got.Findings, section.UnclearNodes(sections, got.Findings)...)
	return got
}

// runCheckers returns the findings of all checkers on one section, and adds the kinds of its output to seen.
func runCheckers(s parsedSection, seen outputs) (found []record.Finding) {
	for _, c := range checkers(s.matrices, s.job) {
		input, ok := c.input(s.Section)
		if !ok {
			continue
		}
		more := c.check(input)
		if slices.ContainsFunc(more, func(f record.Finding) bool { return f.ID != findingid.Output }) {
			isFiltered := c.kind == kernelOutput || c.kind == memlockOutput
			seen.add(s.Node, c.kind, c.kind != fabricOutput && (!isFiltered || section.HasVerdict(more, record.Pass)))
		}
		found = append(found, more...)
	}
	found = logs.SuppressOnOtherNetwork(s.Section, found)
	return logs.SuppressOnSingleNode(s.Section, found)
}

// addDevice prefixes the section's device to each subject that does not name it yet.
func addDevice(s section.Section, found []record.Finding) []record.Finding {
	for i, f := range found {
		if !strings.Contains(f.Subject, s.Device) {
			found[i].Subject = strings.TrimSpace(s.Device + " " + f.Subject)
		}
	}
	return found
}

// inputScope selects the lines that a checker receives.
type inputScope int

const (
	wholeSection  inputScope = iota
	matchingLines            // only the lines that contain a keyword
)

// A checker checks one kind of output. Logs are long and regular expressions are slow, so it only runs on sections that
// contain one of its keywords. Without keywords it runs on every section.
type checker struct {
	scope    inputScope
	keywords []string
	check    func(section.Section) []record.Finding
	kind     outputKind
}

// checkers returns a checker for each kind of output except ports, modules, counters and GIDs, which are compared
// across sections.
func checkers(matrices nvidia.Matrices, job *logs.Job) []checker {
	return []checker{
		{matchingLines, []string{"key", "KEY"}, ib.CheckPKeys, noKind},
		{wholeSection, []string{"==(", " - SW ", " - CA ", `"S-`, `"H-`}, ib.CheckFabric, fabricOutput},
		{wholeSection, []string{"-I- ", "-W- ", "-E- "}, ib.CheckDiagnet, fabricOutput},
		{wholeSection, []string{"Lnk", "ACSCtl", "DevCtl", "access denied", "_link_"}, pci.CheckPCI, pcieOutput},
		{wholeSection, []string{"Link ", "links are"}, nvidia.CheckNVLinks, nvlinkOutput},
		{wholeSection, []string{"gpuId"}, nvidia.CheckDCGMLinks, nvlinkOutput},
		{wholeSection, []string{"NVLINK Error Counts"}, nvidia.CheckDCGMErrors, noKind},
		{wholeSection, []string{"Port info: "}, ib.CheckPortInfo, portOutput},
		{wholeSection, []string{"Overall Health"}, checkDCGMHealth, dcgmOutput},
		{matchingLines, []string{"link ", "Active (Enabled)"}, ib.CheckMlxlinkPCIe, noKind},
		{wholeSection, []string{"Counters and BER Info", "Counters (PCIe)"}, ib.CheckMlxlinkCounters, noKind},
		{wholeSection, []string{" Pass", " Fail", " Skip", "| Error", "| Warning"}, nvidia.CheckDiag, dcgmOutput},
		{wholeSection, []string{"Identifier"}, ib.CheckTransceivers, moduleOutput},
		{matchingLines, []string{"> mtu "}, ib.CheckMTUs, mtuOutput},
		{matchingLines, []string{" dev "}, ib.CheckRoutes, routeOutput},
		{matchingLines, []string{"/dev/shm", "-blocks", "Mounted on"}, logs.CheckShm, shmOutput},
		{matchingLines, []string{"peer", "GPU Direct", "via NET/", "GDRDMA", "DMABUF", "DMA-BUF", "dma-buf", "NCCL version",
			"use_cuda", "Using network", "NET/IB : Using"}, job.CheckGPUDirect, noKind},
		{wholeSection, []string{"llocate MR"}, logs.CheckGPURegistration, noKind},
		{wholeSection, []string{"locked", "ulimit", "emlock", "MEMLOCK", "ibv_", "llocate MR"}, job.CheckMemlock, memlockOutput},
		{matchingLines, []string{"async", "NCCL_", "value:", "Using network"}, job.CheckEvents, noKind},
		{wholeSection, []string{"Connection closed by remote peer", "Got completion"}, job.CheckLostPeers, noKind},
		{wholeSection, []string{"Using", "inet", "remote="}, job.CheckAddresses, noKind},
		{matchingLines, []string{"127.", "::1"}, logs.CheckHostsFile, noKind},
		{wholeSection, []string{"NCCL_", "UCX_", "mtu", "hca=", "GB/s", "Gb/s"}, logs.CheckTrials, noKind},
		{wholeSection, []string{"nhc:", "unable to resolve"}, logs.CheckNHC, noKind},
		{wholeSection, nil, job.CheckMessages, noKind},
		{wholeSection, []string{"Product Name", "pcie.link", "ecc.errors", "remapped_rows", "_reasons", "Attached GPUs",
			"MiB /", "ERR!", "(UUID: ", "GPU 0000"}, nvidia.CheckSMI, gpuOutput},
		{wholeSection, []string{"Remapped Rows", "ECC Errors", "Retired Pages", " Reasons"}, nvidia.CheckExcerpts, noKind},
		{matchingLines, []string{"device handle"}, nvidia.CheckLostGPUs, noKind},
		{wholeSection, []string{"GPU0"}, matrices.Check, matrixOutput},
		{wholeSection, []string{"<system"}, nvidia.CheckDumps, matrixOutput},
		{matchingLines, []string{"GPU", "-p2p"}, nvidia.CheckPeerAccess, noKind},
		{wholeSection, nil, logs.CheckSyslog, kernelOutput},
		{matchingLines, []string{"iommu"}, logs.CheckIOMMU, noKind},
	}
}

func checkDCGMHealth(s section.Section) []record.Finding {
	found := nvidia.CheckDCGMHealth(s)
	for i := range found {
		found[i].State = record.HealthWatch
	}
	return found
}

// input returns the part of s that the checker needs, and false if there is none.
func (c checker) input(s section.Section) (x section.Section, ok bool) {
	if c.keywords != nil && !s.Mentions(c.keywords...) {
		return s, false
	}
	if c.scope == wholeSection {
		return s, true
	}
	x = section.Section{Node: s.Node, Heading: s.Heading, Unlabelled: s.Unlabelled}
	present := sliceutil.Filter(c.keywords, func(word string) bool { return s.Mentions(word) })
	x.Lines = sliceutil.Filter(s.Lines, func(l string) bool { return section.ContainsAny(l, present) })
	return x, true
}

// parsedSection is a section with the output that both findings and facts need, so that it is parsed only once.
type parsedSection struct {
	section.Section
	ports    *ib.Ports
	matrices nvidia.Matrices
	job      *logs.Job
}

func parseSections(text string) []parsedSection {
	var all []parsedSection
	for _, s := range section.SplitExpanded(text, expandJSON) {
		all = append(all, parsedSection{Section: s, ports: ib.ParsePorts(s), matrices: nvidia.ParseMatrices(s)})
	}
	return all
}

// expandJSON replaces the JSON output of rdma link, dcgmi diag and mlxlink with their text output, so that one parser
// handles both forms. All other text is unchanged.
func expandJSON(text string) string {
	return ib.ExpandMlxlinkJSON(nvidia.ExpandDiagJSON(ib.ExpandRDMALinkJSON(text)))
}

// ByNode splits a text for the cable map, and yields each name with its text. The name is "" for text that has none.
// A heading of one word counts as a name here, because that of a switch often has no digit: "=== leaf-east ===".
func ByNode(text string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, s := range section.Split(text) {
			if s.Node == "" && !strings.Contains(s.Title, " ") {
				s.Node = s.Title
			}
			if !s.Unlabelled && !yield(s.Node, s.Text()) {
				return
			}
		}
	}
}

// SplitFileName returns the node and the device in a name such as "gpu1-mlxlink-mlx5_0".
func SplitFileName(name string) (node, device string) { return section.SplitFileName(name) }
