package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"busbw/coordinator/measure"
	"busbw/coordinator/verdict"
	"busbw/reports/compare"
	"busbw/reports/conclusion"
	"busbw/reports/fmtutil"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/sliceutil"
	"busbw/reports/terminal"
	"busbw/reports/textfmt"
)

// show prints the outcome of a run and returns the command's error. end is the error that ended the run early, if
// any.
func (f *runFlags) show(out, errs io.Writer, got measure.Outcome, end error) error {
	interrupted := errors.Is(end, context.Canceled)
	lacksGPUs := measure.MissingGPUFindings(got.Incidents) != nil
	switch {
	case interrupted && got.Stored.Records == 0:
		return measure.ErrInterrupted
	case len(got.Results) == 0 && !lacksGPUs:
		return end
	}
	if f.MinGBps > 0 && len(got.Results) > 0 { // a resumed run may have measured nothing, and its stored results have the earlier minimum
		got.Results[len(got.Results)-1].Minimum = f.MinGBps
	}
	verdict.SetStatedLineRates(f.loadedProfile, got.Results)
	limits := verdict.ByProfile(f.loadedProfile, got.Results)
	c, changes := verdict.OfRun(got, limits, end)
	c.SweepWith(f.cluster.withLauncher(f.onSameRanks("sweep")))
	verdict.AdvisePlan(&c, got.Results, []string{got.Stored.Path})
	hasNoOtherStep := c.Next == "" || f.machineGPUs > 1 // the next step of a trial is always the whole machine
	if note, command := f.wholeNode(got.Results); command != "" && !lacksGPUs {
		if got.Obstacle.Remedy != "" { // the flags that the note suggests would meet the same obstacle
			note, _, _ = strings.Cut(note, "; ")
		}
		c.Note = strings.Trim(note+"; "+c.Note, "; ")
		if c.OK() && got.Obstacle.Remedy == "" {
			c.Next = command + f.profile.words()
		}
	}
	if got.Profile != "" && c.OK() && hasNoOtherStep {
		c.Next = f.runWithProfile(got.Profile)
	}
	if f.memoryReport != 0 {
		c.Cost = compare.CostOfRun(got.Results)
	}
	if !lacksGPUs { // nothing is worth resuming or repeating before the repair
		c.Next = f.next(c.Next, got, end)
	}
	if err := f.print(out, errs, got, &c, limits, changes); err != nil {
		return err
	}
	switch {
	case interrupted:
		end = fmt.Errorf("interrupted: to continue, repeat the command with --resume %s", textfmt.ShellQuote(got.Stored.Path))
	case lacksGPUs:
		return errFound
	case end == nil && !c.Found && !record.HasWrongData(got.Results):
		end = failed(got.Results)
	}
	return measuredExitError(&c, end)
}

// onSameNodes returns a command for the nodes of this run.
func (f *runFlags) onSameNodes(verb string) string {
	if f.nodes > 0 {
		return fmt.Sprint(f.command(verb), " --nodes ", f.nodes)
	}
	return f.command(verb)
}

// onSameRanks is onSameNodes with the run's --ranks.
func (f *runFlags) onSameRanks(verb string) string {
	if f.ranks > 0 {
		return fmt.Sprint(f.onSameNodes(verb), " --ranks ", f.ranks)
	}
	return f.onSameNodes(verb)
}

// runWithProfile returns the command that judges all GPUs of the run's nodes by a built-in profile.
func (f *runFlags) runWithProfile(name string) string {
	if f.cluster.isLocal() {
		return "busbw run --profile " + textfmt.ShellQuote(name)
	}
	return f.onSameNodes("run") + " --profile " + textfmt.ShellQuote(name)
}

// wholeNode explains a trial on a machine with several GPUs, and returns the command that measures it as one node on NCCL.
func (f *runFlags) wholeNode(results []record.Result) (note, command string) {
	nodes, ranks, _ := parseLocal(f.local)
	if f.machineGPUs < 2 {
		return "", ""
	}
	command = fmt.Sprintf("busbw run -g %d --engine nccl -e 8G", f.machineGPUs)
	if nodes < 2 {
		return "", command
	}
	used := "none"
	if slices.ContainsFunc(results, func(r record.Result) bool { return r.InGPU() }) {
		used = strconv.Itoa(min(nodes*ranks, f.machineGPUs))
	}
	note = fmt.Sprintf("this run used %s of the machine's %d GPUs, and pretended that it is %d nodes; "+
		"-g %[2]d --engine nccl measures it as nccl-tests does", used, f.machineGPUs, nodes)
	return note, command
}

// print writes the tables, the path of the results file and the conclusion.
func (f *runFlags) print(
	out, errs io.Writer, got measure.Outcome, c *conclusion.Conclusion, limits verdict.Limits, changes verdict.Changes,
) (err error) {
	if f.format == fmtutil.NCCLFormat {
		err = render.WriteNCCLTests(out, got.Results, f.outputOptions())
	} else {
		a := conclusion.Attachments{Findings: slices.Concat(measure.MissingGPUFindings(got.Incidents), limits.Findings), Final: c}
		err = render.RenderWith(out, f.format, slices.Concat(got.Results, got.Incidents), a)
	}
	if err == nil && isTerminalFormat(f.format) { // the tables list only what does not pass
		err = writeLimits(out, errs, f.format, limits.Met())
	}
	if err != nil {
		return err
	}
	if got.Stored.Records > 0 {
		terminal.Notice(errs, got.Stored.String())
	}
	if isTerminalFormat(f.format) {
		writeChanges(out, changes)
	} else {
		writeChanges(errs, changes)
	}
	return writeConclusion(out, errs, f.format, c)
}

// failed returns an error if any case could not be measured.
func failed(all []record.Result) error {
	bad := sliceutil.Filter(all, func(r record.Result) bool { return r.Error != "" })
	if len(bad) == 0 {
		return nil
	}
	return fmt.Errorf("%d of %s could not be measured: %s", len(bad), textfmt.Count(len(all), "case"), bad[0].Error)
}

// next fills in the next command with the flags of this run. general is the next step of its conclusion.
func (f *runFlags) next(general string, got measure.Outcome, end error) string {
	resume := f.cluster.withLauncher(resumeCommand(os.Args, got.Stored.Path))
	if got.Drift != nil {
		switch step := f.nextAfterChange(got.Drift, f.profile.words()); {
		case len(got.Drift.Gone) > 0 && step != "":
			return step + ", then: " + resume
		case len(got.Drift.Gone) > 0:
			return resume
		case step != "" && end == nil:
			return step
		}
	}
	if end != nil {
		general = conclusion.NextAfterEarlyEnd(got.Results)
	}
	nothingWorked := !slices.ContainsFunc(got.Results, func(r record.Result) bool { return r.Error == "" })
	again := f.cluster.withLauncher(strings.TrimSpace(f.command("run") + " " + f.testFlags))
	switch {
	case general == conclusion.NextWithoutP2P || errors.Is(end, measure.ErrHungInP2P):
		return withSetting(conclusion.WithoutP2P, again)
	case general == conclusion.NextResume && nothingWorked, errors.Is(end, measure.ErrOtherNCCL):
		return conclusion.NextCorrect
	case general == conclusion.NextResume:
		return resume
	case general == conclusion.NextSelftest:
		general = f.command("selftest")
	case general == conclusion.NextPairs:
		general = f.command("pairs") + f.profile.words()
	case general == conclusion.NextCheck:
		general = strings.TrimSpace(general + " " + f.cluster.targetFlags())
	case general == conclusion.NextAccept:
		general = strings.TrimSpace(general+" "+f.cluster.targetFlags()) + f.profile.words()
	case general == verdict.NextPeerSweep:
		general = f.command("sweep") + verdict.PeerSweepFlags
	case general == conclusion.NextNetwork:
		return withSetting(conclusion.WithoutMNNVL, again)
	case general == verdict.NextByProfile && f.cluster.isLocal():
		general = "busbw run" + f.profile.named()
	case general == verdict.NextByProfile:
		general = f.onSameNodes("run") + f.profile.named()
	case strings.HasPrefix(general, conclusion.NextScopes):
		quoted := strings.TrimPrefix(general, conclusion.NextScopes)
		general = strings.TrimSpace(f.command("run")+" "+f.unscopedFlags) + fmt.Sprintf(" --min %g --scope %s", f.MinGBps, quoted)
	case general == "":
		general = "busbw report --plot " + textfmt.ShellQuote(got.Stored.Path) + f.profile.words()
	}
	return f.cluster.withLauncher(general)
}

// testFlagsOf returns the given flags that repeat a run's tests over another path. They leave out where it runs, its files,
// and --min, which is for the path that it took.
func testFlagsOf(fl *pflag.FlagSet, without ...string) string {
	var joining cobra.Command
	new(clusterFlags).add(&joining)
	ofOneRun := append([]string{"local", "min", "output", "resume", "trace", "output_file"}, without...)
	return givenFlags(fl, func(name string) bool { return !slices.Contains(ofOneRun, name) && joining.Flags().Lookup(name) == nil })
}

// resumeCommand returns the command line that continues a run.
func resumeCommand(args []string, path string) string {
	words := append([]string{"busbw"}, sliceutil.Map(args[1:], textfmt.ShellQuote)...)
	if text := strings.Join(words, " "); strings.Contains(text, "--resume") {
		return text
	}
	return strings.Join(append(words, "--resume", textfmt.ShellQuote(path)), " ")
}
