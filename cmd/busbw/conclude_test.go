package main

import (
	"bytes"
	"context"
	"encoding/json"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/spf13/cobra"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/cluster"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/store"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/skiptest"
)

// An outcome is one thing that happened to a command. It is shown in every format, live and from its file.
type outcome struct {
	name       string
	status     int // of the command
	readBack   int // of the commands that read its file
	incomplete bool
	// run runs the command, and stores what it stores at path. It returns the formats, and a function that shows one.
	run func(t *testing.T, path string) ([]string, showFunc)
	// readers read path, and must exit with readBack.
	readers []string
}

type showFunc func(format string, out io.Writer) error

// statusOf is exitCode without its message.
func statusOf(err error) int {
	switch {
	case err == nil:
		return exitOK
	case errors.Is(err, errFound):
		return exitFound
	}
	return exitFail
}

var (
	pageHeading  = regexp.MustCompile(`(?s)<h1[^>]*>(.*?)</h1>`)
	resultLine   = regexp.MustCompile(`(?m)^result +(.*)$`)
	successGauge = regexp.MustCompile(`(?m)^busbw_run_success\S* .*?([01])$`)
	badHeading   = regexp.MustCompile(`^(FAIL|WARN|UNKNOWN|INCOMPLETE):`)
)

// checkAgreement tests that an output says what the exit status says.
func checkAgreement(format, text string, status int, incomplete bool) error {
	ok := status == exitOK
	heading := func(line string) error {
		if !ok && !badHeading.MatchString(line) || ok && strings.Contains(line, "FAIL") || incomplete &&
			!strings.Contains(line, "INCOMPLETE") {
			return fmt.Errorf("it begins with %q", line)
		}
		return nil
	}
	last := func(re *regexp.Regexp) string {
		if all := re.FindAllStringSubmatch(text, -1); all != nil {
			return all[len(all)-1][1]
		}
		return ""
	}
	switch format {
	case fmtutil.JUnitFormat:
		var suites struct {
			Failures int `xml:"failures,attr"`
			Errors   int `xml:"errors,attr"`
		}
		if err := xml.Unmarshal([]byte(text), &suites); err != nil || ok != (suites.Failures+suites.Errors == 0) {
			return fmt.Errorf("%+v, %v", suites, err)
		}
	case fmtutil.HTMLFormat:
		return heading(last(pageHeading))
	case fmtutil.MarkdownFormat:
		if first, _, _ := strings.Cut(text, "\n"); strings.HasPrefix(first, "# ") {
			return heading(first[2:])
		} else if incomplete != strings.Contains(first, "INCOMPLETE") { // a sweep
			return fmt.Errorf("it begins with %q", first)
		}
	case fmtutil.TableFormat, fmtutil.DetailFormat:
		return heading(last(resultLine))
	case fmtutil.PrometheusFormat:
		if value := last(successGauge); value == "" || ok != (value == "1") {
			return fmt.Errorf("busbw_run_success is %q", value)
		}
	case fmtutil.JSONFormat:
		var doc struct {
			Verdict    record.Verdict
			Conclusion *conclusion.Conclusion
			Settings   []any // of a sweep
			Incomplete string
		}
		if err := json.NewDecoder(strings.NewReader(text)).Decode(&doc); err != nil {
			return err
		}
		c := doc.Conclusion
		wrongConclusion := c != nil && (c.OK() != ok || c.Incomplete != incomplete || !ok && c.Verdict == record.Pass)
		if wrongConclusion || !ok && doc.Verdict == record.Pass || doc.Settings != nil && incomplete != (doc.Incomplete != "") {
			return fmt.Errorf("verdict %q, conclusion %+v, incomplete %q", doc.Verdict, c, doc.Incomplete)
		}
	}
	return nil
}

// inProcess returns the formats of a command line, and a function that runs it with one.
func inProcess(t *testing.T, line string) ([]string, showFunc) {
	args := strings.Fields(line)
	cmd, _, err := rootCommand().Find(args)
	if err != nil {
		t.Fatal(err)
	}
	_, list, _ := strings.Cut(cmd.Flags().Lookup("format").Usage, "one of ")
	list, _, _ = strings.Cut(list, ";")
	return strings.Split(list, ", "), func(format string, out io.Writer) error {
		root := rootCommand()
		for _, c := range root.Commands() {
			c.PersistentPreRun = nil // it would end the process with the test's context
		}
		root.SetArgs(append(slices.Clone(args), "--format", format))
		root.SetOut(out)
		root.SetErr(io.Discard)
		return root.ExecuteContext(t.Context())
	}
}

// simulated parses a command's flags, and calls do with a cluster of five nodes to which the events happen.
func simulated(t *testing.T, cmd *cobra.Command, flags string, events []simcluster.Event, do func(context.Context, measure.Setup)) {
	if err := cmd.ParseFlags(strings.Fields(flags)); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		sim, ctx, stop := simcluster.History{Nodes: 5, Ranks: 1, Events: events}.Start(t.Context(), "")
		defer stop()
		gather := func(context.Context) (measure.Cluster, []cluster.Member, error) { return sim, sim.Workers(), nil }
		do(ctx, measure.Setup{Errs: io.Discard, Source: "busbw test", Gather: gather})
	})
}

func at(after time.Duration, kind simcluster.EventKind) []simcluster.Event {
	return []simcluster.Event{{Kind: kind, At: after, For: simcluster.Forever, Nodes: []int{2}, Fraction: 0.3}}
}

func runWith(flags string, events []simcluster.Event) func(*testing.T, string) ([]string, showFunc) {
	return func(t *testing.T, path string) ([]string, showFunc) {
		f := &runFlags{caseFlags: newCaseFlags()}
		cmd := f.newCommand()
		var got measure.Outcome
		var end error
		args := "--op all_reduce --algo ring --scope global -n 5 --output " + path + " " + flags
		simulated(t, cmd, args, events, func(ctx context.Context, s measure.Setup) {
			if err := f.resolve(cmd.Flags(), io.Discard); err != nil {
				t.Fatal(err)
			}
			got, end = measure.Run(ctx, s, f.RunOptions)
		})
		return render.Formats(), func(format string, out io.Writer) error {
			f.format = format
			return f.show(out, io.Discard, got, end)
		}
	}
}

func pairsWith(events []simcluster.Event) func(*testing.T, string) ([]string, showFunc) {
	return func(t *testing.T, path string) ([]string, showFunc) {
		return pairFormats().Names(), func(format string, out io.Writer) (err error) {
			f := pairFlags{format: format}
			f.Output, f.Bytes, f.Time, f.Budget = path, 16<<20, 50*time.Millisecond, time.Hour
			_ = os.Remove(path)
			simulated(t, &cobra.Command{}, "", events, func(ctx context.Context, s measure.Setup) { err = f.run(ctx, out, s) })
			return err
		}
	}
}

func watchWith(events []simcluster.Event) func(*testing.T, string) ([]string, showFunc) {
	return func(t *testing.T, path string) ([]string, showFunc) {
		var f watchFlags
		f.WatchOptions = measure.WatchOptions{Bytes: 4 << 20, Share: 100, Every: 20 * time.Second, Length: time.Minute, History: path}
		var show showFunc
		simulated(t, &cobra.Command{}, "", events, func(ctx context.Context, s measure.Setup) {
			log, end := measure.Watch(ctx, s, f.WatchOptions)
			show = func(format string, out io.Writer) error {
				f.format = format
				return f.conclude(out, log, end)
			}
		})
		return tableOrJSON(), show
	}
}

func sweepWith(events []simcluster.Event) func(*testing.T, string) ([]string, showFunc) {
	return func(t *testing.T, path string) (_ []string, show showFunc) {
		f := &sweepFlags{caseFlags: newCaseFlags()}
		cmd := f.newCommand()
		args := "--env NCCL_IB_SL=1 --sizes 1K -n 5 --aa 0 --launches 2 --output " + path
		simulated(t, cmd, args, events, func(ctx context.Context, s measure.Setup) {
			if err := f.plan(cmd.Flags()); err != nil {
				t.Fatal(err)
			}
			got, end := measure.Sweep(ctx, s, f.SweepOptions)
			show = func(format string, out io.Writer) error {
				f.format = format
				return f.show(out, io.Discard, got, 0.02, end)
			}
		})
		return sweepFormats(), show
	}
}

// linkWith returns a link test of 10 GB/s, as measure.Link stores it.
func linkWith(minimum float64, end error, dead ...string) func(*testing.T, string) ([]string, showFunc) {
	return func(t *testing.T, path string) ([]string, showFunc) {
		got := measure.Outcome{Results: []record.Result{{Verb: record.LinkVerb, Op: "write_bw", Ranks: 2, Nodes: 2, Bytes: 1e6,
			Seconds: []float64{1e-4}, Hosts: []string{"a", "b"}, Minimum: minimum}}}
		if end != nil {
			got.Incidents = append(got.Incidents, record.NewIncident(record.EndedEarly, time.Now(), end.Error()))
		}
		if dead != nil {
			got.Incidents = append(got.Incidents, record.NewIncident(record.NodesDead, time.Now(), "dead", dead...))
		}
		w, err := store.Create(path)
		if err != nil {
			t.Fatal(err)
		}
		if err := errors.Join(w.WriteAll(slices.Concat(got.Results, got.Incidents)), w.Close()); err != nil {
			t.Fatal(err)
		}
		return render.Formats(), func(format string, out io.Writer) error {
			return (&linkFlags{format: format}).show(out, io.Discard, got, end)
		}
	}
}

// onText returns a command that reads a text from INPUT, and may write to OUTPUT.
func onText(command, text string) func(*testing.T, string) ([]string, showFunc) {
	return func(t *testing.T, path string) ([]string, showFunc) {
		input := filepath.Join(t.TempDir(), "input.txt")
		clitest.WriteFile(t, input, text)
		formats, show := inProcess(t, strings.NewReplacer("INPUT", input, "OUTPUT", path).Replace(command))
		return formats, func(format string, out io.Writer) error {
			_ = os.Remove(path)
			return show(format, out)
		}
	}
}

// pairTable returns all pairs of six nodes. One path is slow.
func pairTable() string {
	var b strings.Builder
	for i := range 6 {
		for j := range i {
			rate := 48
			if i == 4 && j == 1 {
				rate = 24
			}
			fmt.Fprintf(&b, "n%d n%d %d GB/s\n", j, i, rate)
		}
	}
	return b.String()
}

func outcomes() []outcome {
	const sizes, repeat = "-b 1M -e 32M -f 2", "--sizes 4M --soak 40s"
	const runAt = 16 * time.Second // after its first results
	report, ofSweep := []string{"report %s"}, []string{"report %s", "results show %s"}
	ofImport := []string{"report %s", "import %s"}
	ofPairs, ofWatch := []string{"report %s", "pairs --from %s"}, []string{"report %s", "watch --from %s"}
	const slowPort = "CA 'mlx5_0'\n\tCA type: MT4129\n\tPort 1:\n\t\tState: Active\n" +
		"\t\tPhysical state: LinkUp\n\t\tRate: 100\n\t\tLink layer: InfiniBand"
	return []outcome{
		{"run", exitOK, exitOK, false, runWith(sizes+" --min 1", nil), report},
		{"run misses --min", exitFound, exitFound, false, runWith(sizes+" --min 9999", nil), report},
		{"run loses a worker", exitFail, exitFail, true, runWith(sizes, at(runAt, simcluster.Death)), report},
		{"run is interrupted", exitFail, exitFail, true, runWith(sizes, at(runAt, simcluster.Interrupt)), report},
		{"repeat", exitOK, exitOK, false, runWith(repeat, nil), ofWatch},
		{"repeat loses a worker", exitFound, exitFound, false, runWith(repeat, at(20*time.Second, simcluster.Death)), ofWatch},
		{"watch", exitOK, exitOK, false, watchWith(nil), ofWatch},
		{"watch loses a worker", exitFound, exitFound, false, watchWith(at(15*time.Second, simcluster.Death)), ofWatch},
		{"watch has failed tests", exitFound, exitFound, false, watchWith(at(0, simcluster.Crash)), ofWatch},
		{"pairs", exitOK, exitOK, false, pairsWith(nil), ofPairs},
		{"pairs finds a slow node", exitFound, exitFound, false, pairsWith(at(0, simcluster.SlowPort)), ofPairs},
		{"pairs loses a worker", exitFound, exitFound, false, pairsWith(at(10*time.Second, simcluster.Death)), ofPairs},
		{"pairs is interrupted", exitFail, exitFail, true, pairsWith(at(15*time.Second, simcluster.Interrupt)), ofPairs},
		{"pairs finds a slow path", exitFound, 0, false, onText("pairs --min 45 --from INPUT", pairTable()), nil},
		{"sweep", exitOK, exitOK, false, sweepWith(nil), ofSweep},
		{"sweep loses a worker", exitFail, exitFail, true, sweepWith(at(12*time.Second, simcluster.Death)), ofSweep},
		{"link", exitOK, exitOK, false, linkWith(1, nil), report},
		{"link misses --min", exitFound, exitFound, false, linkWith(45, nil), report},
		{"link loses a worker", exitFail, exitFail, true, linkWith(0, errors.New("node b is gone")), report},
		{"link beside a dead worker", exitFail, exitFail, true, linkWith(0, nil, "c"), report},
		{"import", exitOK, exitOK, false, onText("import -o OUTPUT INPUT", logPassed), report},
		{"import of a failed log", exitFound, exitFound, false, onText("import -o OUTPUT INPUT", logHeader+logRow+logNVLS), ofImport},
		{"report of a failed log", exitFound, 0, false, onText("report INPUT", logHeader+logRow+logNVLS), nil},
		{"check lacks a node", exitFail, 0, true, onText("check --from INPUT", "==> a1 <==\n"+slowPort+"\n==> a2 <==\nno such tool\n"), nil},
		{"check", exitFound, 0, false, onText("check --rate 400 --from INPUT", slowPort), nil},
	}
}

// The exit status, the closing lines, JUnit, the page, JSON and Prometheus agree, also when the file is read back.
func TestAllOutputsAgree(t *testing.T) {
	t.Parallel()
	for _, o := range skiptest.First(4, outcomes()) {
		t.Run(o.name, func(t *testing.T) {
			check := func(what string, formats []string, show showFunc, want int) {
				for _, format := range formats {
					var out bytes.Buffer
					end := show(format, &out)
					if statusOf(end) != want {
						t.Errorf("%s --format %s: expected status %d, got %v", what, format, want, end)
					} else if err := checkAgreement(format, out.String(), want, o.incomplete); err != nil {
						t.Errorf("%s --format %s: status %d, but %v", what, format, want, err)
					}
				}
			}
			path := filepath.Join(t.TempDir(), "stored")
			formats, live := o.run(t, path)
			check("live", formats, live, o.status)
			for _, reader := range o.readers {
				formats, show := inProcess(t, fmt.Sprintf(reader, path))
				check(reader, formats, show, o.readBack)
			}

			// The records of --format json give the verdict to whoever reads them.
			var records bytes.Buffer
			if slices.Equal(formats, render.Formats()) && statusOf(live(fmtutil.JSONFormat, &records)) == o.status && o.readers != nil {
				clitest.WriteFile(t, path+".jsonl", records.String())
				_, show := inProcess(t, "report "+path+".jsonl")
				check("report of its JSON", []string{fmtutil.TableFormat}, show, o.readBack)
			}
		})
	}
}

// A command that fails before it has a result still leaves a report for the CI server.
func TestEarlyErrorIsInJUnit(t *testing.T) {
	for _, args := range []string{"report absent", "import absent", "pairs --from absent", "check --from absent", "run --resume absent"} {
		out, _, status := clitest.Run(t, append(strings.Fields(args), "--format", "junit")...)
		if err := checkAgreement(fmtutil.JUnitFormat, out, status, true); err != nil || status != exitFail {
			t.Errorf("busbw %s: status %d, %v", args, status, err)
		}
	}
}
