package nccllog

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware"
	"busbw/reports/hardware/completion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// Evidence returns q as the evidence of a finding about a file. A quote without a line comes from the environment.
func (q Quote) Evidence(file string) record.Evidence {
	if q.Line == 0 {
		return record.Evidence{From: file + ":env", Value: q.Text}
	}
	return record.Evidence{From: fmt.Sprintf("%s:%d", file, q.Line), Value: q.Text}
}

// socketNetwork is NCCL's name for its network over TCP.
const socketNetwork = "Socket"

// Findings returns what the log shows to be slow or wrong: harmful settings, slow transports and NCCL's warnings.
// file names the log in the evidence. singleNode means that every job in the log is known to have run on one node.
// reported are the caller's own findings, whose causes are not repeated.
func (l *Log) Findings(file string, singleNode bool, reported ...record.Finding) (findings []record.Finding) {
	singleNode = singleNode && l.nodes <= 1 || l.nodes == 1 && l.channelsVia(ncclpath.Net) == 0
	add := func(f record.Finding, what string, line int) {
		f.Evidence = []record.Evidence{Quote{what, line}.Evidence(file)}
		findings = append(findings, f)
	}
	findings = l.HostFindings()
	differing := l.Paths()
	for _, s := range harmfulSettings {
		value, ok := l.settings[s.name]
		if ok && s.harmful(value.Text) && l.MayDependOn(s.name) && !SettingRefuted(Setting{s.name, value.Text}, l.setByPlugin, l.network.Text) {
			add(record.Finding{
				ID: findingid.NCCLEnv, Verdict: record.Warn, Subject: s.name, Got: value.Text, Want: "not set",
				Remedy: s.effect + "; unset it and measure again (NCCL also reads /etc/nccl.conf and ~/.nccl.conf)",
				Retry:  record.Retry{Name: s.name},
			}, s.name, value.Line)
		}
	}
	if l.network.Text == socketNetwork && (l.channelsVia(ncclpath.Net) > 0 || !singleNode) {
		add(record.Finding{
			ID: findingid.NCCLNetwork, Verdict: record.Warn, Subject: "network", Got: socketNetwork, Want: "IB, if the nodes have RDMA NICs",
			Remedy: "traffic between nodes goes over TCP; " + l.socketsRemedy(),
		}, "network", l.network.Line)
	}
	if f, ok := l.gpuDirectFinding(file, singleNode); ok && differing[record.HostsWithoutGPUDirect] == "" {
		findings = append(findings, f)
	}
	if i := slices.IndexFunc(findings, IsGPUDirectWarning); i >= 0 {
		findings[i].State = l.stateWithoutGPUDirect()
	}
	if shm, remedy := l.channelsVia(ncclpath.SHM), l.sharedMemoryRemedy(); shm > 0 && remedy != "" {
		add(record.Finding{
			ID: findingid.NCCLPath, Verdict: record.Warn, Subject: "path between GPUs of a node",
			Got: "shared host memory (SHM)", Want: "P2P", Remedy: remedy,
		}, "via", l.channelsLine)
	}
	if l.noNVLS {
		add(record.Finding{
			ID: findingid.NCCLNVLS, Verdict: record.NA, Subject: "NVLink SHARP", Got: "0 nvls channels",
			Remedy: "normal before Hopper (H100), and on nodes without NVSwitch",
		}, "nvls", l.nvlsLine)
	}
	if l.crowded.gpus > 0 {
		findings = append(findings, l.crowded.finding(file))
	}
	if f, ok := l.tunerFinding(file); ok {
		findings = append(findings, f)
	}
	return slices.Concat(findings, l.warningFindings(file, singleNode, reported), l.hintFindings(file, singleNode))
}

func (l *Log) socketsRemedy() string {
	switch {
	case l.AsksForSockets():
		return "that is a consequence of the setting that disables RDMA"
	case l.settings["NCCL_IB_HCA"].Text != "":
		return "compare NCCL_IB_HCA with the active ports, which busbw check lists"
	}
	return "if the nodes have RDMA NICs, run busbw check there: it tests libibverbs and the ports"
}

// sharedMemoryRemedy returns what to do about channels through host memory, or "" if they may be normal, as between PCIe cards.
func (l *Log) sharedMemoryRemedy() string {
	switch {
	case ForbidsP2P(func(name string) string { return l.settings[name].Text }):
		return "a consequence of the setting that disables P2P"
	case hardware.GPUOf(l.GPU).IsModule():
		return "these GPUs should use NVLink: run busbw check on the node, and let each process see all of its GPUs"
	}
	return ""
}

// gpuDirectFinding returns a warning if NCCL disabled GPUDirect RDMA or did not use it, unless a setting asked for that.
func (l *Log) gpuDirectFinding(file string, singleNode bool) (f record.Finding, ok bool) {
	f = record.Finding{ID: findingid.NCCLGDR, Verdict: record.Warn, Subject: "GPUDirect RDMA", Want: "enabled"}
	nics := l.gdr.Disabled()
	tooFar := OnlyTooFar(nics)
	_, requested := l.requested(findingid.GPUDirect)
	switch {
	case requested, tooFar && singleNode:
		return f, false
	case len(nics) > 0:
		names := sliceutil.Map(nics, DisabledNIC.String)
		why, remedy := ExplainDisabled(tooFar, l.Version)
		f.Got, f.Remedy = "disabled for "+strings.Join(names, ", ")+"; "+why, remedy
		f.Evidence = []record.Evidence{Quote{"gdr", l.noGDRLine}.Evidence(file)}
	case l.gdr.anyStaged && !l.gdr.Used:
		f.Got, f.Remedy = StagedChannels, StagedRemedy
		f.Evidence = []record.Evidence{Quote{"via", l.gdr.stagedLine}.Evidence(file)}
	default:
		return f, false
	}
	switch {
	case hardware.GPUOf(l.GPU).Has(hardware.NoGPUDirect):
		f.Verdict, f.Got, f.Want, f.Remedy = record.NA, "these GPUs do not support it", "", ""
	case singleNode && !l.hasVerbsChannels():
		f.Verdict, f.Got, f.Want, f.Remedy = record.NA, f.Got+"; but the job did not need it", "", ""
	case l.gdr.HasOnlySoftware():
		f.Got, f.Remedy = SoftwareDevice, SoftwareRemedy
	case l.settings["NCCL_DMABUF_ENABLE"].Text == "0" && !tooFar:
		f.Remedy = "NCCL_DMABUF_ENABLE=0 rules out dma-buf, so unset it first; " + f.Remedy
	}
	return f, true
}

// IsGPUDirectWarning reports whether f says that a job lacked GPUDirect RDMA.
func IsGPUDirectWarning(f record.Finding) bool {
	return f.ID == findingid.NCCLGDR && f.Verdict == record.Warn
}

// stateWithoutGPUDirect decides for all commands how much it matters that NCCL disabled GPUDirect RDMA. It is record.Needed if the
// hardware calls for it, record.ByDesign if only a profile can, and "" if nothing shows that the job has lost it against its will.
func (l *Log) stateWithoutGPUDirect() string {
	nics := l.gdr.Disabled()
	_, requested := l.requested(findingid.GPUDirect)
	mayBeUnused := OnlyTooFar(nics) && !l.gdr.anyStaged // each GPU of a healthy node is far from most NICs
	othersHaveIt := l.Paths()[record.HostsWithoutGPUDirect] != "" || l.gdr.hasDirectHost()
	switch {
	case len(nics) == 0, requested, mayBeUnused, l.gdr.HasOnlySoftware():
		return ""
	case hardware.GPUOf(l.GPU).IsModule(), othersHaveIt:
		return record.Needed
	}
	return record.ByDesign
}

// SetGPUDirectVerdict gives a finding that NCCL disabled GPUDirect RDMA the State of the log's warning, and the verdict for that.
func SetGPUDirectVerdict(f *record.Finding, state string) {
	if f.Verdict, f.State = record.Warn, state; state == record.Needed {
		f.Verdict = record.Fail
	}
}

// shownWarnings returns the distinct warnings that skip does not exclude, and the number that it leaves out.
// Of many, it returns the first and the last ones, because harmless warnings often precede the fatal one.
func (l *Log) shownWarnings(skip func(Quote) bool) (shown []warning, more int) {
	shown = slices.DeleteFunc(slices.Clone(l.warnings), func(w warning) bool { return skip(w.Quote) })
	if more = len(shown) - maxShown; more > 0 {
		return slices.Delete(shown, maxShown/2, maxShown/2+more), more + l.droppedWarnings
	}
	return shown, 0
}

// Warnings returns a few distinct warnings that skip does not exclude.
func (l *Log) Warnings(skip func(Quote) bool) (lines []Quote) {
	shown, _ := l.shownWarnings(skip)
	return sliceutil.Map(shown, func(w warning) Quote { return w.Quote })
}

// warningFindings returns the warnings that reported does not quote, each with its cause if that is known.
func (l *Log) warningFindings(file string, singleNode bool, reported []record.Finding) (findings []record.Finding) {
	warnings, more := l.shownWarnings(func(q Quote) bool {
		return slices.ContainsFunc(reported, func(f record.Finding) bool { return slices.Contains(f.Evidence, q.Evidence(file)) })
	})
	for _, w := range warnings {
		f := record.Finding{ID: findingid.NCCLWarn, Verdict: record.Warn, Subject: "NCCL", Got: w.Text}
		if w.cause != nil {
			f.Got, f.Remedy, f.Retry = w.cause.What+": "+w.Text, w.cause.Remedy, w.cause.Retry
			f.Evidence = []record.Evidence{w.Evidence(file)}
			if w.libfabric && !w.cause.Fatal() {
				f.ID = findingid.Libfabric
			}
			if excuse := l.excuse(w.cause, singleNode); excuse != "" {
				f.Verdict, f.Got, f.Remedy = record.NA, f.Got+excuse, ""
			}
		} else if !l.hasRows && !l.initialized {
			f.Remedy = l.WarningRemedy(Host(w.Text), w.Text)
		}
		findings = append(findings, f)
	}
	if more > 0 {
		findings = append(findings, record.Finding{
			ID: findingid.NCCLWarn, Verdict: record.Warn, Subject: "NCCL",
			Got: fmt.Sprintf("%d more warnings", more),
		})
	}
	return findings
}

// Explain returns the cause of a failed work request. It has no id, so that nothing else in a log excuses it.
func (l *Log) Explain(c Completion) *Cause {
	memory := completion.MaybeGPU
	if l.gdr.Used {
		memory = completion.GPU
	} else if l.gdr.anyStaged {
		memory = completion.Host
	}
	name, means := completion.Describe(c.Status)
	why := cause("", record.Fail, nil, fmt.Sprintf("a work request failed with status %d, %s", c.Status, name),
		completion.Explain(c.Status, memory))
	if memory != completion.Host && completion.IsOfMemory(c.Status) && means != "" { // NCCL's keys are the less likely cause
		why.What, why.Remedy = why.What+" ("+means+")", completion.Advise(c.Status, memory)
	}
	return why
}

var (
	diagPattern     = lazyregexp.New(`NCCL DIAG \[(OK|INFO)\]\s*(?:([\w /-]{1,40}): )?(.{1,400})`)
	diagCommPattern = lazyregexp.New(` in comm 0x[0-9a-f]+`)
	diagRankPattern = lazyregexp.New(`rank (\d{1,7}) \(([^)\s]{1,255})\): ([\d.]+) Gbit/s`)
)

// ParseDiagnostic parses a result of NCCL's own diagnostics (NCCL_RUN_DIAGNOSTICS=1, since NCCL 2.31).
// file and number locate the line in the evidence.
func ParseDiagnostic(line []byte, file string, number int) (f record.Finding, ok bool) {
	start := bytes.Index(line, []byte("NCCL DIAG"))
	if start < 0 {
		return f, false
	}
	line = line[start:]
	m := diagPattern.FindSubmatch(line)
	if m == nil {
		return f, false
	}
	passed, test := string(m[1]) == "OK", string(m[2])
	result, remedy, _ := strings.Cut(diagCommPattern.ReplaceAllString(string(m[3]), ""), "; ")
	f = record.Finding{
		ID: findingid.NCCLDiag, Verdict: record.Pass, Subject: strings.TrimSuffix("NCCL's diagnostics, "+test, ", "), Got: result,
		Evidence: []record.Evidence{Quote{strings.ToValidUTF8(string(line[:min(len(line), maxQuote)]), "?"), number}.Evidence(file)},
		Remedy:   remedy,
	}
	mentions := func(words ...string) bool {
		return slices.ContainsFunc(words, func(w string) bool { return strings.Contains(result, w) })
	}
	switch {
	case passed && mentions("skipped"), strings.HasPrefix(result, "unavailable via"):
		f.Verdict = record.NA
	case passed:
	case test == "p2p" && mentions("mismatch"): // a peer access returned wrong data
		f.Verdict, f.Want = record.Fail, "the data that was written"
	case test == "p2p" && strings.HasPrefix(result, "only "):
		f.Verdict, f.Want, f.Remedy = record.Fail, "all", "check ACS, the IOMMU and the NVLinks with busbw check"
	case mentions("multiple net devices", "shared across ranks"):
		f.Verdict = record.NA
	default:
		f.Verdict = record.Warn
	}
	if r := diagRankPattern.FindStringSubmatch(result); r != nil {
		f.Subject, f.Want = fmt.Sprintf("network of rank %s on %s", r[1], r[2]), "within 30 % of the median"
		f.Remedy = "busbw pairs shows whether the node, the NIC or the path is slow"
	}
	return f, true
}
