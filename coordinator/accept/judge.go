package accept

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"busbw/coordinator/pairs"
	"busbw/coordinator/profile"
	"busbw/reports/base/guard"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Input is the evidence about a set of nodes.
type Input struct {
	Nodes    []string         // names, in the order of the results' hosts
	Profile  *profile.Profile // nil if there are no limits
	Findings []record.Finding // from the checks, and about failed measurements
	Results  []record.Result
	// OtherWrong counts the results with wrong data that are not among Results. Findings report them.
	OtherWrong int

	Topologies []record.Topology            // of the nodes that responded
	NoDevices  map[string]map[string]string // why a device test was skipped, by node and test

	Table  *pairs.Table // nil if no pair was measured
	Pairs  *pairs.Report
	Stages []Stage

	Network NetworkTest // of the nodes that share an NVLink domain
	RDMAOff RDMAOff
	// StagedOnNCCL holds the nodes on which NCCL should use GPUDirect RDMA, and has logged that it does not.
	StagedOnNCCL map[string]bool

	Cables      []record.Cable      // the far ends of the nodes' ports, as far as they are known
	Leaves      map[string]string   // by node, as far as they are known
	SwitchPorts *record.SwitchPorts // nil if the switches were not asked

	indexed   *index  // see Input.index
	onlyPairs bool    // the command is busbw pairs; Explain and ConcludePairs set it
	blocks    []Block // set with the index, where a panic is caught

	Invocation

	Partners            []string // with --only: those of Nodes that are not being accepted
	ReplacedPartners    []ReplacedPartner
	Count               int      // --nodes; 0 if it was not given
	OtherWorkers        []string // those that were present, and are not among Nodes
	Ended               string   // why the command ended early; "" if it did not
	HasMinimum          bool     // --min or --min-both was given
	MaxOversubscription float64  // stated ratio of a leaf's ports to its uplinks; 0: the profile's

	Interfaces  []string // phrases that name those of the pair tests, if they used TCP
	PairCaveats []string // what the pair tests left out: GPU memory, ports or leaves

	SetupFault  string // why the nodes could not be tested through no fault of theirs, such as a wrong profile
	HungInNode  bool   // a stage ended with a hang between the GPUs of a node
	SetupRemedy string // "" if SetupFault includes it
	OwnError    string // an error of busbw's own tests that did not depend on the nodes

	NCCLError record.ErrorCause // the known cause of the first error of NCCL that ended a stage
	LacksNCCL bool              // no node can run the tests on NCCL, and a finding says why

	Untested   map[string]Untested // by node, if a stage was completed without it; see evidence.missing
	HostMemory bool                // tests in GPU memory were waived
	SoakLoad   time.Duration       // the time under load that each node of the soak has had; 0: none
	beforeSoak map[string]int      // see BeginSoak
}

// Stage is a part of the acceptance and its outcome.
type Stage struct {
	Name    string  `json:"name"`
	Ran     bool    `json:"ran"`
	Why     string  `json:"why,omitempty"`            // why it did not run or finish
	NA      bool    `json:"not_applicable,omitempty"` // the nodes have nothing for it to measure
	Seconds float64 `json:"seconds,omitempty"`
}

// Report is the verdict on a set of nodes.
type Report struct {
	Verdict    record.Verdict        `json:"verdict"`
	Conclusion conclusion.Conclusion `json:"conclusion"`
	Revision   int                   `json:"revision,omitempty"` // see record.Revision
	Profile    string                `json:"profile,omitempty"`
	Run        string                `json:"run,omitempty"` // id of the results
	Time       time.Time             `json:"time,omitzero"` // of the first result
	Nodes      []NodeReport          `json:"nodes"`
	Partners   []NodeReport          `json:"partners,omitempty"` // with --only: the other nodes that took part
	LeftOut    []string              `json:"left_out,omitempty"` // without --only: workers that were present, and not tested
	Set        []record.Finding      `json:"set,omitempty"`      // findings that concern no single node
	Causes     []Cause               `json:"causes,omitempty"`
	Diagnoses  []record.Diagnosis    `json:"diagnoses,omitempty"`
	Stages     []Stage               `json:"stages"`
	Gaps       []string              `json:"not_established,omitempty"` // what was not verified
	SetupFault string                `json:"setup_fault,omitempty"`     // see Input
	Retest     string                `json:"retest,omitempty"`          // the re-test without --only
	Coverage   *Coverage             `json:"coverage,omitempty"`
	record.Details
	Screen *Screen `json:"screen,omitempty"` // only in a file

	otherDiagnoses []record.Diagnosis // diagnoses that belong to no culprit of the pair tests
	fit            map[string]fit     // by node
	shared         sharing
	advice         advice
	showsLineRate  bool     // the screen has the share of the line rate
	lacksNCCL      bool     // see Input
	unexamined     []string // the short form of NotExamined
}

// NodeReport is the verdict on one node.
type NodeReport struct {
	Node     string           `json:"node"`
	Verdict  record.Verdict   `json:"verdict"`
	Status   Status           `json:"status,omitempty"` // empty in files of earlier releases
	Findings []record.Finding `json:"findings"`
}

// Judge combines all evidence into a verdict for each node and for the set. If it panics, no node passes, and the
// findings of the checks are kept.
func Judge(in Input) (r *Report) {
	in.OwnError = cmp.Or(in.OwnError, in.ownWrongData(), in.doubtOwnLoad())
	err := guard.Run("judging the nodes", func() error {
		in.Findings = in.withNarrowLinksJudged()
		r = in.judge()
		return nil
	})
	if err != nil {
		r = in.fallbackReport(err)
	}
	r.Revision, r.SoakSeconds = record.Revision, in.SoakLoad.Seconds()
	if len(in.Results) > 0 {
		r.Run, r.Time = in.Results[0].Run, in.Results[0].Time
	}
	return r
}

// fallbackReport returns the report after a panic. Nodes with a failed finding fail, and all others are unknown.
func (in *Input) fallbackReport(err error) *Report {
	r := &Report{Stages: append(slices.Clone(in.Stages), Stage{Name: "judging", Why: err.Error()})}
	r.SetupFault = in.SetupFault
	if in.Profile != nil {
		r.Profile = in.Profile.Name
	}
	for _, n := range in.Nodes {
		nr := NodeReport{Node: n, Findings: []record.Finding{}}
		for _, f := range in.Findings {
			if f.Node == n {
				nr.Findings = append(nr.Findings, f)
			}
		}
		r.Nodes = append(r.Nodes, nr)
	}
	r.setPartnersAside(in.Partners)
	checked := &Input{Nodes: in.Nodes} // without the measurements, which may panic again
	faults := checked.findFaults(in.Nodes, r.Findings())
	in.decide(r, faults)
	r.Causes = checked.causes(faults)
	in.conclude(r)
	return r
}

func (in *Input) judge() *Report {
	r := &Report{Stages: in.Stages, SetupFault: in.SetupFault, fit: in.fits()}
	devices := in.index().devices
	in.blocks = JudgeBlocks(*in)
	limits, tests := in.forProfile().Findings(), in.testFindings()
	faults := in.explain(in.Nodes, in.Findings, limits, tests, in.fabricFindings())
	r.Diagnoses, r.otherDiagnoses = in.diagnoses(faults)
	if in.Profile != nil {
		r.Profile = in.Profile.Name
	}
	byNode := map[string][]record.Finding{}
	for _, n := range in.Nodes {
		byNode[n] = make([]record.Finding, 0, (len(in.Findings)+len(devices))/len(in.Nodes)*9/8) // nodes have about equally many
	}
	for _, fs := range [][]record.Finding{in.Findings, limits, shownFindings(devices), in.pairFindings(), tests} {
		for i := range fs {
			if own, isNode := byNode[fs[i].Node]; isNode {
				byNode[fs[i].Node] = append(own, fs[i])
			} else {
				r.Set = append(r.Set, fs[i])
			}
		}
	}
	for _, n := range in.Nodes {
		r.Nodes = append(r.Nodes, NodeReport{Node: n, Findings: slices.Clip(byNode[n])}) // workers may share a name
	}
	r.setPartnersAside(in.Partners)
	in.decide(r, faults)
	r.Causes = in.causes(faults)
	in.stateRatioInRetests(r)
	r.markExplained(faults)
	r.Details = in.details(r)
	in.addUnexamined(r)
	in.conclude(r)
	return r
}

// testFindings returns the findings of the measurements, except those of limits, of measured devices and of pairFindings.
func (in *Input) testFindings() []record.Finding {
	return slices.Concat(in.untestedDevices(), in.peerFindings(), in.gpuMemoryFindings(), in.stagedFindings(), in.validationFindings(),
		in.networkFindings())
}

// pairFindings returns the findings of the pair tests, if they ran.
func (in *Input) pairFindings() []record.Finding {
	switch {
	case in.Pairs == nil:
		return nil
	case in.Table == nil:
		return PairFindings(in.Nodes, in.pairsWithoutGPUFaults())
	}
	return PairFindings(in.Table.Nodes, in.pairsWithoutGPUFaults())
}

// fabricFindings returns those of pairFindings that have no culprit.
func (in *Input) fabricFindings() []record.Finding {
	if in.Pairs == nil {
		return nil
	}
	return in.Pairs.Fabric
}

// BrokeOff reports whether a finding is about a test that broke off, through the fault of no known node.
func BrokeOff(f record.Finding) bool { return f.ID == findingid.Launch && f.Verdict == record.Unknown }

// Findings returns the findings of all nodes and of the set.
func (r *Report) Findings() []record.Finding {
	var all [][]record.Finding
	for _, n := range r.Nodes {
		all = append(all, n.Findings)
	}
	return slices.Concat(append(all, r.Set)...)
}

// findingsWith is Findings for some verdicts. Nearly all findings of a large cluster are passes.
func (r *Report) findingsWith(verdicts ...record.Verdict) (out []record.Finding) {
	add := func(fs []record.Finding) {
		for i := range fs {
			if slices.Contains(verdicts, fs[i].Verdict) {
				out = append(out, fs[i])
			}
		}
	}
	for _, n := range r.Nodes {
		add(n.Findings)
	}
	add(r.Set)
	return out
}

// Verdicts returns the verdicts of the set and of each node as findings.
func (r *Report) Verdicts() []record.Finding {
	a := conclusion.Acceptance{Verdict: r.Verdict, Conclusion: r.Conclusion}
	for _, n := range r.Nodes {
		a.Nodes = append(a.Nodes, conclusion.NodeVerdict{Node: n.Node, Verdict: n.Verdict})
	}
	return a.Verdicts()
}

// PairFindings returns the findings of the pair tests: one for each culprit on each node that it affects, and a pass for
// each healthy node.
func PairFindings(nodes []string, r *pairs.Report) (out []record.Finding) {
	fs := r.Findings()
	for i, c := range r.Culprits {
		f := fs[i]
		f.Measured = measuredOf(&c)
		switch c.Kind {
		case pairs.Leaf, pairs.Undecided, pairs.Path:
			f.Nodes = c.Nodes
			for _, n := range c.Nodes {
				g := f
				g.Node = n
				switch {
				case c.Kind == pairs.Undecided:
					g.Verdict = record.Unknown // one of several candidates
				case c.Kind == pairs.Path:
					g.Verdict, g.Measured.OfPaths = record.Warn, true // both ends are fast with other partners
				}
				out = append(out, g)
			}
			if c.Kind != pairs.Undecided || len(c.Nodes) == 0 {
				out = append(out, f)
			}
		case pairs.All:
			f.Nodes = nodes
			for _, n := range nodes {
				g := f
				g.Node = n
				out = append(out, g)
			}
		default:
			out = append(out, f)
		}
	}
	out = append(out, r.Fabric...)
	for _, n := range r.Unmeasured {
		out = append(out, record.Finding{ID: findingid.Pairs, Verdict: record.Unknown, Node: n,
			Subject: "all its pairs", Got: "no measurement", Remedy: "measure it again"})
	}
	for _, n := range r.Busy.Unverified {
		out = append(out, record.Finding{ID: findingid.Pairs, Verdict: record.Unknown, Node: n,
			Subject: "bandwidth to other nodes", Got: r.Busy.String(), Remedy: conclusion.BusyCPURemedy})
	}
	for _, n := range r.Good() {
		f := record.Finding{ID: findingid.Pairs, Verdict: record.Pass, Node: n, Subject: "all rails, with every partner"}
		if len(r.Levels) > 0 {
			lv := r.Levels[0]
			f.Got = fmt.Sprintf("typical for the cluster: %s %s", textfmt.Speed(lv.Typical), lv.Label())
			f.Want = fmt.Sprintf("at least %s: slow is %s", textfmt.Speed(lv.Slow), lv.Reasoning)
		}
		out = append(out, f)
	}
	return out
}

// validationFindings returns a failure for each result with wrong data, and an unknown finding for each that has an
// error.
func (in *Input) validationFindings() (out []record.Finding) {
	for i := range in.Results {
		r := &in.Results[i]
		if r.Error == "" && !r.HasWrongData() {
			continue
		}
		what := fmt.Sprintf("%s %s %s of %s", r.Scope, r.Op, r.Algorithm, profile.Size(r.Bytes))
		switch {
		case isWrongCopy(r): // see deviceFinding
		case r.HasWrongData():
			out = append(out, wrongDataFindings(r, what)...)
		case r.Error != "" && len(r.PortFaults) == 0 && !r.WasCPUBusy(): // see gpuMemoryFindings and PairFindings
			out = append(out, record.Finding{ID: findingid.Collective, Verdict: record.Unknown, Subject: what,
				Got: r.Error, Want: "a measurement"})
		}
	}
	return out
}

// DeviceStage is the name of the stage that tests the ports and GPUs within each node.
const DeviceStage = "devices of each node"

// pairsStage is the name of the stage that tests each node's network.
const pairsStage = "pairs"

// hasSkippedStage reports whether an applicable stage did not run.
func (r *Report) hasSkippedStage() bool {
	return slices.ContainsFunc(r.Stages, Stage.isIncomplete)
}

func (s Stage) isIncomplete() bool { return !s.Ran && !s.NA }

// mergeStages merges consecutive stages that were skipped for the same reason.
func mergeStages(stages []Stage) (out []Stage) {
	for _, s := range stages {
		if n := len(out); n > 0 && !s.Ran && s.Why != "" && s.NA == out[n-1].NA && s.Why == out[n-1].Why {
			out[n-1].Name += ", " + s.Name
			continue
		}
		out = append(out, s)
	}
	return out
}

// gaps lists what the acceptance did not verify: skipped stages that were applicable, and unknown findings with
// their number of nodes.
func (r *Report) gaps() []string { return r.gapsOf(r.findingsWith(record.Unknown)) }

func (r *Report) gapsOf(unknown []record.Finding) (out []string) {
	for _, s := range mergeStages(r.Stages) {
		if s.isIncomplete() {
			out = append(out, fmt.Sprintf("%s: %s", s.Name, cmp.Or(s.Why, "not completed")))
		}
	}
	type key struct{ id, subject, got string }
	of := map[key]int{}
	var order []key
	for _, f := range unknown {
		if r.repeatsStage(f) {
			continue
		}
		k := key{f.ID, f.Subject, f.Got}
		if hasColumn(f.Measured) && f.Want != "" { // the value does not show why it has no verdict
			k.got = "expected " + f.Want
		}
		of[k]++
		if of[k] == 1 {
			order = append(order, k)
		}
	}
	for _, k := range order {
		s := k.subject + ": " + k.got
		if of[k] > 1 {
			s += fmt.Sprintf(" (%d nodes)", of[k])
		}
		out = append(out, s)
	}
	return out
}

// repeatsStage reports whether a finding only states that a stage was not completed, which the line of that stage
// reports once for all nodes.
func (r *Report) repeatsStage(f record.Finding) bool {
	return f.ID == findingid.RequiredTest && r.hasSkippedStage()
}

// Quarantined returns the nodes that failed. Unlike Failing, it excludes those whose verdict is unknown.
func (r *Report) Quarantined() (out []string) {
	for _, n := range slices.Concat(r.Nodes, r.Partners) {
		if n.Verdict == record.Fail {
			out = append(out, n.Node)
		}
	}
	return out
}
