package main

import (
	"context"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/skiptest"
)

// An alarm is how worrying the last lines of a command read.
type alarm int

const (
	allWell alarm = iota
	inDoubt
	looksSlow
	hasFailed
)

// An ending is the output of a command, and its exit status.
type ending struct {
	out    string
	status int
}

func endingOf(t *testing.T, command string, files ...string) ending {
	var out strings.Builder
	separator := " "
	if strings.HasPrefix(command, "check") {
		separator = ","
	}
	_, show := inProcess(t, command+" "+strings.Join(files, separator))
	status := statusOf(show(fmtutil.TableFormat, &out))
	return ending{out.String(), status}
}

// text returns the conclusion as one line.
func (e ending) text() string { return strings.Join(strings.Fields(closingLines(e.out)), " ") }

var (
	slowWords  = regexp.MustCompile(`WARN|warning|straggler gpu|below|reaches only`)
	doubtWords = regexp.MustCompile(`UNKNOWN|unknown|unverified|not judged`)
	passWords  = regexp.MustCompile(`PASS|meets |is normal|findings none`)
	firstLabel = regexp.MustCompile(`^(all files: )?(result|validation) `)
)

func (e ending) alarm() alarm {
	switch {
	case e.status != exitOK:
		return hasFailed
	case slowWords.MatchString(e.text()):
		return looksSlow
	case doubtWords.MatchString(e.text()):
		return inDoubt
	}
	return allWell
}

// check tests that the output ends with one short conclusion, which agrees with the status and is at least so alarming.
func (e ending) check(t *testing.T, what string, least alarm, names ...string) {
	t.Helper()
	const maxLines = 12
	end := strings.TrimSpace(closingLines(e.out))
	var why string
	switch {
	case !firstLabel.MatchString(e.text()):
		why = "does not end with a conclusion"
	case len(resultLine.FindAllString(e.out, -1)) > 1 && !strings.HasPrefix(end, "all files"):
		why = "has several conclusions"
	case checkAgreement(fmtutil.TableFormat, end, e.status, false) != nil, e.status != exitOK && passWords.MatchString(e.text()):
		why = "contradicts its status"
	case e.alarm() < least:
		why = fmt.Sprintf("has alarm %d, expected at least %d", e.alarm(), least)
	case !sliceutil.All(names, func(name string) bool { return strings.Contains(e.text(), name) }):
		why = fmt.Sprintf("does not name all of %q", names)
	case strings.Count(end, "\n") >= maxLines:
		why = "is too long"
	default:
		return
	}
	t.Errorf("%s %s; status %d:\n%s", what, why, e.status, end)
}

// A harm is what is wrong with one node of an input. Each grade is worse than the one before; 0 is healthy.
type harm struct {
	node, grade int
	share       float64 // of the healthy speed
}

func (h harm) host() string { return simcluster.Host(h.node) }

// A decline is one kind of input that gets worse in steps.
type decline struct {
	name     string
	write    func(t *testing.T, path string, h harm)
	grades   int
	worst    alarm // of the last grade, which must also name the node
	commands []string
}

func declines() []decline {
	return []decline{
		{"slow log", writeSlowLog, 2, hasFailed, []string{"import" + byProfile, "report" + byProfile}},
		{"slow log without limits", writeSlowLog, 2, looksSlow, []string{"import"}},
		{"wrong log", writeWrongLog, 2, hasFailed, []string{"import", "report", "import" + byProfile}},
		{"table", writeSlowTable, 2, hasFailed, []string{"pairs --from", "pairs --min 45 --from"}},
		{"saved output", writeBadPort, 2, hasFailed, []string{"check --from"}},
		{"stored checks", writeStoredChecks, 2, hasFailed, []string{"report"}},
		{"run by a profile", writeLive(simulateProfileRun(""), loseGPUs), 2, hasFailed, []string{"report", "import"}},
		{"pairs", writeLive(simulatePairs(""), slowCable), 2, hasFailed, []string{"pairs --from", "report", "import"}},
		{"run", writeLive(simulateRun("--scope intra --sizes 16M"), slowNVLinks), 2, looksSlow, []string{"report", "import"}},
		{"run with a minimum", writeLive(simulateRun("--scope intra --sizes 16M --min 200"), slowNVLinks), 2, hasFailed, []string{"report"}},
		{"acceptance", writeLive(simulateAcceptance, slowCable), 1, hasFailed, []string{"report", "pairs --from"}},
	}
}

// A command ends with one conclusion, about all its inputs, and that agrees with its status. Neither a worse input nor healthy ones
// beside it make it more reassuring.
func TestWorseInputsNeverReassure(t *testing.T) {
	seeds := uint64(4)
	if testing.Short() {
		seeds = 1
	}
	for _, d := range skiptest.First(7, declines()) {
		t.Run(d.name, func(t *testing.T) {
			if testing.Short() {
				d.commands = d.commands[:1]
			}
			for seed := range seeds {
				d.try(t, seed)
			}
		})
	}
}

func (d decline) try(t *testing.T, seed uint64) {
	rng := rand.New(rand.NewPCG(seed, 117))
	t.Chdir(t.TempDir())
	write := func(h harm) string {
		path := filepath.Join(fmt.Sprint(h.grade), h.host())
		d.write(t, path, h)
		return path
	}
	nodes := rng.Perm(evidenceNodes)
	healthy := sliceutil.Map(nodes[1:2+seed%4], func(node int) string { return write(harm{node: node, share: 1}) })
	at := rng.IntN(len(healthy)) // a healthy input has the last word
	alone, among := map[string]alarm{}, map[string]alarm{}
	lastShare := 0.2 + 0.3*rng.Float64()
	for grade := range d.grades + 1 {
		h := harm{node: nodes[0], grade: grade, share: 1 - (1-lastShare)*float64(grade)/float64(d.grades)}
		path, least, names := write(h), allWell, []string(nil)
		if grade == d.grades {
			least, names = d.worst, []string{h.host()}
		}
		for _, command := range d.commands {
			what := fmt.Sprintf("seed %d, grade %d: busbw %s", seed, grade, command)
			one, all := endingOf(t, command, path), endingOf(t, command, slices.Insert(slices.Clone(healthy), at, path)...)
			one.check(t, what, max(least, alone[command]))
			all.check(t, what+" among healthy inputs", max(one.alarm(), among[command]), names...)
			alone[command], among[command] = one.alarm(), all.alarm()
			if grade == 0 && all.alarm() > inDoubt {
				t.Errorf("%s alarms without a fault:%s", what, closingLines(all.out))
			}
		}
	}
}

func writeSlowLog(t *testing.T, path string, h harm) {
	clitest.WriteFile(t, path, nodeLogAt(h.host(), 8, 4, 480*h.share))
}

// writeWrongLog first cuts a log's summary off, and then also gives it wrong data.
func writeWrongLog(t *testing.T, path string, h harm) {
	text := nodeLog(h.host(), 8, 4)
	if h.grade > 0 {
		text, _, _ = strings.Cut(text, "# Out of bounds")
	}
	if h.grade > 1 {
		text = strings.Replace(text, "480.00 0\n", "480.00 7\n", 1)
	}
	clitest.WriteFile(t, path, text)
}

func writeSlowTable(t *testing.T, path string, h harm) {
	text := "# GB/s\n"
	for a := range evidenceNodes + 1 {
		for b := range a {
			gbps := 48.0
			if a == h.node || b == h.node {
				gbps *= h.share
			}
			text += fmt.Sprintf("%s %s %.2f\n", simcluster.Host(a), simcluster.Host(b), gbps)
		}
	}
	clitest.WriteFile(t, path, text)
}

// writeBadPort first slows a port, and then takes its subnet manager away.
func writeBadPort(t *testing.T, path string, h harm) {
	text := "=== " + h.host() + " ===\n" + gpuList + ibstat
	if h.grade > 0 {
		text = strings.Replace(text, "Rate: 400", "Rate: 100", 1)
	}
	if h.grade > 1 {
		text = strings.Replace(text, "State: Active", "State: Initializing", 1)
	}
	clitest.WriteFile(t, path, text)
}

func writeStoredChecks(t *testing.T, path string, h harm) {
	writeBadPort(t, path, h)
	var out strings.Builder
	if _, show := inProcess(t, "check --from "+path); statusOf(show(fmtutil.JSONFormat, &out)) == exitFail {
		t.Fatal("nothing was checked")
	}
	clitest.WriteFile(t, path, out.String())
}

// writeLive runs a command on harmed nodes. It must end as alarming as the report of its results.
func writeLive(simulate simulation, damage func(*simcluster.Cluster, harm)) func(*testing.T, string, harm) {
	return func(t *testing.T, path string, h harm) {
		c := gpuNodes()
		damage(c, h)
		out, err := simulate(t, c, path)
		if isAcceptance := strings.Contains(out, "report.html"); !isAcceptance {
			ending{out, statusOf(err)}.check(t, fmt.Sprintf("the command of grade %d", h.grade), endingOf(t, "report", path).alarm())
		}
	}
}

func slowCable(c *simcluster.Cluster, h harm) {
	c.SlowPorts = map[simcluster.Port]float64{{Node: h.node, Rail: 1}: h.share}
}

func slowNVLinks(c *simcluster.Cluster, h harm) {
	c.SlowParts = map[simcluster.Part]float64{{Kind: simcluster.NVLinks, Node: h.node}: h.share}
}

func loseGPUs(c *simcluster.Cluster, h harm) {
	editTopology(c, h.host(), func(t *record.Topology) { t.GPUs = t.GPUs[h.grade:] })
}

func editTopology(c *simcluster.Cluster, host string, edit func(*record.Topology)) {
	healthy := c.TopologyOf
	c.TopologyOf = func(node string) record.Topology {
		t := healthy(node)
		if node == host {
			edit(&t)
		}
		return t
	}
}

// Inputs of different kinds do not hide each other's failures.
func TestEveryFailedInputIsNamed(t *testing.T) {
	t.Chdir(t.TempDir())
	bad := func(node int) harm { return harm{node: node, grade: 2, share: 0.4} }
	writeSlowTable(t, "table", bad(0))
	writeLive(simulatePairs(""), slowCable)(t, "pairs", bad(1))
	writeSlowLog(t, "log", bad(2))
	writeSlowLog(t, "other", bad(3))
	writeStoredChecks(t, "checks", bad(4))
	for line, names := range map[string][]string{
		"pairs --from table pairs":      {"2 of 6 nodes failed (gpu000, gpu001)"},
		"import log other" + byProfile:  {"gpu002", "gpu003"},
		"import log checks":             {"gpu004"},
		"report pairs checks":           {"gpu001", "gpu004"},
		"report log checks" + byProfile: {"gpu002", "gpu004"},
	} {
		endingOf(t, line).check(t, line, hasFailed, names...)
	}
}

// An acceptance's rounds on NCCL are no survey: they need no fifth node, and --min is not for them. They can still fail a node.
func TestPairsOfAnAcceptance(t *testing.T) {
	for name, c := range map[string]struct {
		findings []record.Finding
		slowdown float64 // of gpu002 on NCCL
		alarm    alarm
		text     string
	}{
		"healthy":      {nil, 1, allWell, "PASS: all 4 nodes passed"},
		"slow on NCCL": {nil, 3, hasFailed, "gpu002"},
		"failed check": {[]record.Finding{{ID: findingid.GPUMemory, Verdict: record.Fail, Node: "gpu001"}}, 1, inDoubt, "did not pass"},
	} {
		if testing.Short() && c.alarm != allWell {
			continue
		}
		nodes, dir := gpuNodes(), t.TempDir()
		nodes.Nodes, nodes.Findings = 4, c.findings
		slowOnNCCL(nodes, 2, c.slowdown)
		f := &acceptFlags{format: fmtutil.TableFormat}
		f.AcceptOptions = measure.AcceptOptions{PairTests: defaultPairTests(), Out: dir, GPUBytes: measure.GPUCollectiveBytes}
		f.MinGBps, f.MinBothGBps = 45, 45
		_, _ = onClock(t, func(ctx context.Context, out io.Writer) error { return f.run(ctx, out, simulatedSetup(nodes)) })
		if err := os.Rename(filepath.Join(dir, "pairs-nccl.jsonl.zst"), filepath.Join(dir, "in")); err != nil {
			t.Fatal(err)
		}
		end := endingOf(t, "pairs --min 45 --from", dir, filepath.Join(dir, "in"))
		end.check(t, name, c.alarm, c.text)
		if end.alarm() != c.alarm || strings.Contains(end.out, "UNKNOWN") {
			t.Errorf("%s: alarm %d, expected %d:\n%s", name, end.alarm(), c.alarm, end.out)
		}
	}
}

// slowOnNCCL multiplies the times of a node's pairs on NCCL.
func slowOnNCCL(nodes *simcluster.Cluster, slow int, factor float64) {
	isOnNCCL := false
	nodes.Fail = func(c simcluster.Command) error {
		isOnNCCL = c.Kind != launch.KindStreamStart && c.Case.NCCL != nil
		return nil
	}
	nodes.Bandwidth = func(from, to, _ int) float64 {
		if isOnNCCL && (from == slow || to == slow) {
			return simcluster.LineRate / factor
		}
		return simcluster.LineRate
	}
}
