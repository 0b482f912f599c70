package measure

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"busbw/coordinator/accept"
	"busbw/coordinator/bench"
	"busbw/coordinator/cluster"
	"busbw/reports"
	"busbw/reports/atomicfile"
	"busbw/reports/findingid"
	"busbw/reports/textfmt"
)

// AcceptOptions configure an acceptance test.
type AcceptOptions struct {
	PairTests
	GPUBytes     int64                       // size of the collectives in GPU memory; 0: Bytes
	Invocation   accept.Invocation           // for the commands that the report suggests
	Profile      *accept.Profile             // nil: nodes are compared with each other
	Nodes        int                         // expected number of nodes; 0: unknown
	Expect       []string                    // expected host names
	Only         []string                    // nodes to accept, for which partners are chosen; nil: all
	DeadHosts    func() []string             // returns the hosts whose worker Gather found dead; may be nil
	Watch        time.Duration               // interval between two readings of the port counters
	Soak         time.Duration               // 0: no soak test
	Out          string                      // report directory; "": a new one in ./acceptance
	AdaptCommand func(command string) string // adapts a suggested command, for example by prefixing srun
}

// Accept runs the stages of an acceptance test and writes its reports. After an error or an interruption, the
// stages that completed are still judged. The result is nil if no reports were written.
func Accept(ctx context.Context, s Setup, o AcceptOptions) (out *AcceptResult, err error) {
	req, err := o.request("accept")
	if err != nil {
		return nil, err
	}
	id := NewID()
	o.Out = cmp.Or(o.Out, filepath.Join("acceptance", time.Now().Format("20060102-150405")+"-"+id))
	unused, err := makeOutputDir(o.Out, "--out")
	if err != nil {
		return nil, err
	}
	defer unused()
	file, err := openResults(id, filepath.Join(o.Out, "results.jsonl.zst"), "")
	if err != nil {
		return nil, err
	}
	defer closeKeepingError(file, &err)
	err = s.withCluster(ctx, id, func(l *launcher) error {
		a := &acceptRun{launcher: l, opts: o, req: req, file: file, deadline: time.Now().Add(o.Budget)}
		a.input.Profile, a.input.Invocation, a.input.MaxOversubscription = o.Profile, o.Invocation, o.MaxOversubscription
		var err error
		if a.lineup, err = newLineup(l.members, o.Only); err != nil {
			return err
		}
		end := a.runWithPartners(ctx)
		judged := &AcceptResult{Report: accept.Judge(a.input), Dir: o.Out, results: a.input.Results}
		judged.AdaptCommands(o.AdaptCommand)
		if err := judged.writeFiles(); err != nil {
			return err
		}
		out = judged
		return end
	})
	return out, err
}

// acceptRun is the state of a running acceptance test.
type acceptRun struct {
	*launcher
	opts        AcceptOptions
	req         *bench.Request
	file        *resultFile
	deadline    time.Time
	input       accept.Input
	failures    accept.FailureTracker
	lineup      *lineup // nil without --only
	unreachable int     // nodes that answered neither the checks nor the topology query

	abilities   map[string]bench.Abilities // by member ID; nil: not surveyed
	ncclVersion string                     // the one that most nodes have
}

// runStages runs the stages in order and records the outcome of each.
func (a *acceptRun) runStages(ctx context.Context) error {
	a.announce()
	members := a.checkMembership()
	end := "" // why the remaining stages are skipped
	type part struct {
		name string
		run  func(context.Context, []cluster.Member) ([]cluster.Member, error)
	}
	parts := []part{
		{"checks", a.checkStage},
		{accept.DeviceStage, a.deviceStage},
		{"each node by itself", a.intraNodeStage},
		{"pairs", a.pairStage},
		{"collectives", a.collectiveStage},
	}
	if a.opts.Soak > 0 {
		parts = append(parts, part{"soak", a.soakStage})
	}
	for i, s := range parts {
		stage := accept.Stage{Name: s.name}
		switch {
		case end != "":
			stage.Why = end
			if s.name == accept.DeviceStage && a.haveNoDevices() {
				stage.Why, stage.NA = noDevicesReason, true
			}
		case ctx.Err() != nil:
			stage.Why = "interrupted"
		case time.Now().After(a.deadline):
			stage.Why = fmt.Sprintf("the time budget of %s was used up", a.opts.Budget)
		default:
			fmt.Fprintf(a.Errs, "stage %d of %d, %s: %s\n", i+1, len(parts), s.name, textfmt.Count(len(members), "node"))
			began := time.Now()
			var left []cluster.Member
			err := reports.Guard("the stage "+s.name, func() (err error) {
				left, err = s.run(ctx, members)
				return err
			})
			if errors.Is(err, context.Canceled) {
				err = errors.New("interrupted")
			}
			stage.Seconds = time.Since(began).Seconds()
			var no *skipError
			var wrong *profileMismatchError
			if errors.As(err, &wrong) { // the checks themselves completed
				end, err = wrong.reason, nil
			}
			stage.Ran = err == nil
			if err != nil {
				stage.Why = err.Error()
			}
			stage.NA = errors.As(err, &no) && no.notApplicable
			if left != nil {
				members = left
			}
			if err != nil && !errors.As(err, &no) && end == "" && !errors.Is(err, bench.ErrBudget) {
				// A stage that fails does not stop the later ones.
				fmt.Fprintf(a.Errs, "%s: %v\n", s.name, err)
			}
		}
		a.input.Stages = append(a.input.Stages, stage)
		a.input.Findings = append(a.input.Findings, a.lost...)
		a.lost = nil
		if end == "" && ctx.Err() == nil {
			end = a.reviewLineup()
		}
	}
	return ctx.Err()
}

const noDevicesReason = "no node has an RDMA device or a GPU"

// haveNoDevices reports whether every reachable node returned its topology and none has a device to test.
func (a *acceptRun) haveNoDevices() bool {
	return len(a.input.Topologies) == len(a.members)-a.unreachable && !accept.HaveDevices(a.input.Topologies)
}

// skipError is returned by a stage that did not start.
type skipError struct {
	reason        string
	notApplicable bool // the nodes have nothing that the stage measures
}

func (p *skipError) Error() string { return p.reason }

// checkMembership records the nodes that joined, adds a finding for each that is missing, and returns the members.
func (a *acceptRun) checkMembership() []cluster.Member {
	f := a.opts
	for _, m := range a.members {
		a.input.Nodes = append(a.input.Nodes, m.Host)
	}
	if len(f.Only) > 0 { // the others are only possible partners
		f.Expect, f.Nodes = f.Only, 0
	} else if f.DeadHosts != nil {
		f.Expect = slices.Concat(f.Expect, f.DeadHosts())
	}
	for _, e := range cluster.NewNames(f.Expect).Missing(a.members) {
		if !slices.ContainsFunc(a.input.Nodes[len(a.members):], func(n string) bool { return cluster.SameNode(n, e) }) {
			a.input.Nodes = append(a.input.Nodes, e)
			a.input.Findings = append(a.input.Findings,
				reports.Finding{ID: findingid.Member, Verdict: reports.Fail, Node: e, Subject: "worker",
					Got: "the worker never joined, or has stopped", Want: "a member of the cluster",
					Remedy: "check that the node is up and busbw worker is running; the worker's log shows why it cannot join"})
		}
	}
	if n := len(a.members); n < f.Nodes {
		a.input.Findings = append(a.input.Findings,
			reports.Finding{ID: findingid.Member, Verdict: reports.Fail, Subject: "workers",
				Got: fmt.Sprintf("%d joined", n), Want: fmt.Sprintf("%d (--nodes)", f.Nodes),
				Remedy: "list the workers with busbw members; name the expected hosts with --expect"})
	}
	return a.members
}

func (a *acceptRun) record(r reports.Result) error {
	a.input.Results = append(a.input.Results, r)
	return a.file.write(r)
}

// AcceptResult is the result of an acceptance test whose reports were written to Dir.
type AcceptResult struct {
	*accept.Report
	Dir     string
	results []reports.Result
}

// AcceptFormats returns the output formats of an acceptance report.
func AcceptFormats() reports.FormatList[*AcceptResult] {
	return reports.FormatList[*AcceptResult]{
		{Name: reports.TableFormat, Write: func(w io.Writer, a *AcceptResult) error { return a.WriteTable(w) }},
		{Name: reports.JSONFormat, Write: func(w io.Writer, a *AcceptResult) error { return a.writeJSON(w) }},
		{Name: reports.JUnitFormat, Write: func(w io.Writer, a *AcceptResult) error { return a.writeJUnit(w) }},
		{Name: reports.MarkdownFormat, Write: func(w io.Writer, a *AcceptResult) error { return a.WriteMarkdown(w) }},
		{Name: reports.HTMLFormat, Write: func(w io.Writer, a *AcceptResult) error { return a.writeHTML(w) }},
	}
}

func (a *AcceptResult) writeJSON(w io.Writer) error { return reports.WriteJSON(w, a.Report) }

func (a *AcceptResult) writeJUnit(w io.Writer) error {
	return reports.WriteFindings(w, reports.JUnitFormat, append(a.Verdicts(), a.Findings()...))
}

// writeHTML writes the same page that busbw report renders from the stored files.
func (a *AcceptResult) writeHTML(w io.Writer) error {
	var b bytes.Buffer
	if err := a.writeJSON(&b); err != nil {
		return err
	}
	around, err := reports.ReadAttachments(&b, "the report")
	if err != nil {
		return err
	}
	return reports.RenderWith(w, reports.HTMLFormat, a.results, around)
}

// writeStatuses writes a line "STATUS NAME" for each node, for scripts that drain or taint nodes.
func (a *AcceptResult) writeStatuses(w io.Writer) error {
	for _, s := range a.Statuses() {
		if _, err := fmt.Fprintln(w, s.Status, s.Node); err != nil {
			return err
		}
	}
	return nil
}

// writeFiles writes all report files. It continues after an error and returns all errors.
func (a *AcceptResult) writeFiles() (failed error) {
	lines := func(names []string) func(io.Writer) error {
		return atomicfile.Text(strings.Join(append(names, ""), "\n"))
	}
	for _, part := range []struct {
		name  string
		write func(io.Writer) error
	}{
		{"failing_nodes.txt", lines(a.Failing())}, {"passing_nodes.txt", lines(a.Passing())}, {"node_status.txt", a.writeStatuses},
		{"report.json", a.writeJSON}, {"report.md", a.WriteMarkdown}, {"report.html", a.writeHTML}, {"junit.xml", a.writeJUnit},
	} {
		err := atomicfile.Replace(filepath.Join(a.Dir, part.name), func(w io.Writer) error {
			return reports.Guard("writing "+part.name, func() error { return part.write(w) })
		})
		failed = errors.Join(failed, err)
	}
	return failed
}
