package ibsimtest

import (
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/testkit/hosttest"
	"busbw/reports/testkit/skiptest"
)

func TestMain(m *testing.M) {
	hosttest.Isolate(m, hosttest.Machine)
	skiptest.NeverCache()
	m.Run()
}

// linkTools are the commands that list all links.
func linkTools() []string {
	return []string{"ibnetdiscover", "ibnetdiscover -p", "iblinkinfo", "iblinkinfo -l"}
}

func TestSimulatedFabric(t *testing.T) {
	library := need(t)
	program := filepath.Join(t.TempDir(), "busbw")
	if out, err := exec.Command("go", "build", "-ldflags", "-s -w", "-o", program, "busbw/cmd/busbw").CombinedOutput(); err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	t.Run("healthy", func(t *testing.T) {
		t.Parallel()
		b := busbw{startSimulator(t, library, healthyFabric()), program}
		b.testWithoutSubnetManager()
		b.startSubnetManager()
		b.testHealthyLinks()
		b.testCounters()
		b.testIncompleteSweeps() // last, because ibsim counts dropped queries as errors
	})
	t.Run("faults", func(t *testing.T) {
		t.Parallel()
		b := busbw{startSimulator(t, library, faultyFabric()), program}
		b.startSubnetManager()
		b.testFaultyLinks()
	})
}

// testWithoutSubnetManager also stores the map that later runs are compared with.
func (b busbw) testWithoutSubnetManager() {
	for _, tool := range linkTools() {
		file := b.save("links.txt", b.run(tool))
		b.expectCheck(tool, file, "fail fabric: no subnet manager")
		b.expectMap(tool, file, 128, "warn all links: up, but no subnet manager")
	}
}

func (b busbw) testHealthyLinks() {
	for _, tool := range linkTools() {
		file := b.save("links.txt", b.run(tool))
		b.expectCheck(tool, file)
		b.expectMap(tool, file, 128)
	}
}

// testIncompleteSweeps reads the switches with the commands of accept --switch-counters.
func (b busbw) testIncompleteSweeps() {
	sweep := func(name string) string {
		b.run("ibnetdiscover --cache " + name + ".cache")
		return b.save(name+".txt", b.run("ibqueryerrors --switch --load-cache "+name+".cache"))
	}
	whole := sweep("whole")
	b.drop(leaf(1, 3), nodeInfo, 100)
	b.expectCheck("a leaf is missed", whole+","+sweep("part"), "unknown fabric: the later reading reached")
	b.drop(leaf(0, 0), nodeInfo, 100)
	b.expectCheck("the own leaf is silent", sweep("none"), "unknown fabric: the reading reached no switch")
}

func (b busbw) testCounters() {
	noisy, quiet, flapping := port{leaf(0, 1), 4}, port{leaf(1, 2), 2}, nic(13, 4)
	const noisyName, quietName = "MF0;leaf01:MQM8700/U1 GUID 0x200010 port 4", "MF0;leaf12:MQM8700/U1 GUID 0x200120 port 2"
	const flappingName = "gpu13 mlx5_4 GUID 0x100d41 port 1"
	expectPair := func(name, before, after string, want ...string) {
		b.expectCheck(name+" in one file", b.save("both.txt", before+after), want...)
		b.expectCheck(name+" in two files", b.save("monday.txt", before)+","+b.save("friday.txt", after), want...)
	}
	clean := b.run("ibqueryerrors")
	b.expectCheck("no errors", b.save("clean.txt", clean))

	b.setCounter(noisy, "PortRcvErrors", 37)
	b.setCounter(flapping, "LinkDownedCounter", 41)
	first := b.run("ibqueryerrors")
	b.expectCheck("one reading", b.save("first.txt", first), "unknown "+noisyName, "warn "+flappingName+": the link went down 41 times")
	expectPair("first errors", clean, first, "fail "+noisyName+" port_rcv_errors: +37", "fail "+flappingName+" link_downed: +41")

	b.setCounter(uplink(0, 1, 0), "PortXmitWait", 123456)
	expectPair("congestion", first, b.run("ibqueryerrors"))

	b.setCounter(noisy, "PortRcvErrors", 90)
	b.setCounter(noisy, "LinkErrorRecoveryCounter", 3)
	b.setCounter(quiet, "PortRcvErrors", 500)
	for _, tool := range []string{"ibqueryerrors", "ibqueryerrors -r --data"} {
		expectPair(tool, first, b.run(tool), "fail "+noisyName+" port_rcv_errors: +53", "fail "+noisyName+" link_error_recovery: +3",
			"fail "+quietName+" port_rcv_errors: +500")
	}
}

func faultyFabric() fabric {
	f := healthyFabric()
	f.exchange(nic(2, 1), nic(2, 2))
	f.degrade(nic(4, 0), "2xHDR")
	f.degrade(nic(9, 6), "4xEDR")
	f.unplug(nic(11, 3))
	f.degrade(uplink(0, 4, 1), "1xHDR")
	f.degrade(uplink(1, 2, 2), "4xEDR")
	f.unplug(uplink(1, 7, 3))
	f.exchange(uplink(0, 6, 0), uplink(1, 0, 1))
	return f
}

func (b busbw) testFaultyLinks() {
	for _, tool := range linkTools() {
		file := b.save("links.txt", b.run(tool))
		b.expectMap(tool, file, 127,
			"fail gpu02 mlx5_1 and mlx5_2", "fail gpu04 mlx5_0: runs at 2", "fail gpu09 mlx5_6: runs at 4", "fail gpu11 mlx5_3",
			"fail leaf04 port 35 to spine1 port 9", "fail leaf12 port 37 to spine2 port 21", "fail leaf17 to spine3: 1 active link",
			"fail leaf06 uplinks: 1 link to spine0, 3 links to spine1", "fail leaf10 uplinks: 3 links to spine0, 1 link to spine1")
		want := []string{
			"fail gpu04 mlx5_0 port 1: 2X HDR", "fail gpu09 mlx5_6 port 1: 4X EDR",
			"fail MF0;leaf04:MQM8700/U1 port 35: 1X HDR", "fail MF0;spine1:MQM8700/U1 port 9: 1X HDR",
			"warn MF0;leaf12:MQM8700/U1 port 37: 4X EDR", "warn MF0;spine2:MQM8700/U1 port 21: 4X EDR",
		}
		if strings.HasPrefix(tool, "iblinkinfo") { // it remarks on both ends of a link that could be faster
			want = append(want, "warn MF0;leaf16:MQM8700/U1 port 2: 4X EDR")
		}
		b.expectCheck(tool, file, want...)
	}
}

// busbw runs the program on the output of a simulator.
type busbw struct {
	*simulator
	program string
}

func (b busbw) execute(args ...string) (out string, status int) {
	b.t.Helper()
	cmd := exec.CommandContext(b.t.Context(), b.program, args...)
	cmd.Dir = b.dir
	text, err := cmd.CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		b.t.Fatal(err)
	}
	return string(text), cmd.ProcessState.ExitCode()
}

// expect compares the exit status and the findings that are not passes. Each of want is the start of one finding.
func (b busbw) expect(name string, status int, got, want []string) {
	b.t.Helper()
	has := func(verdict string) bool {
		return slices.ContainsFunc(want, func(w string) bool { return strings.HasPrefix(w, verdict) })
	}
	wantStatus := 0
	switch {
	case has("fail"):
		wantStatus = 3
	case has("unknown"):
		wantStatus = 1
	}
	slices.Sort(got)
	if status != wantStatus || !slices.EqualFunc(got, slices.Sorted(slices.Values(want)), strings.HasPrefix) {
		b.t.Errorf("%s: status %d with\n%s\nwant %d with\n%s", name, status, strings.Join(got, "\n"), wantStatus, strings.Join(want, "\n"))
	}
}

func (b busbw) expectCheck(name, files string, want ...string) {
	b.t.Helper()
	out, status := b.execute("check", "--format", "json", "--from", files)
	var result struct{ Findings []record.Finding }
	if err := json.NewDecoder(strings.NewReader(out)).Decode(&result); err != nil || len(result.Findings) == 0 {
		b.t.Fatalf("check, %s: %v\n%s", name, err, out)
	}
	var got []string
	for _, f := range result.Findings {
		if f.Verdict != record.Pass {
			got = append(got, fmt.Sprintf("%s %s: %s", f.Verdict, f.Subject, f.Got))
		}
	}
	b.expect("check, "+name, status, got, want)
}

// findingLine matches the verdict, the node and the rest of a finding in a table.
var findingLine = regexp.MustCompile(`(?mi)^(fail|warn|unknown) +(?:(gpu\d+): )?[a-z-]+: (.*)$`)

// expectMap also expects that the map equals the one that the previous tool gave.
func (b busbw) expectMap(name, file string, cables int, want ...string) {
	b.t.Helper()
	out, status := b.execute("map", "--from", file)
	if !strings.Contains(out, fmt.Sprintf("\n%d cables, saved", cables)) || strings.Contains(out, "changed:") {
		b.t.Errorf("map, %s: want %d unchanged cables:\n%s", name, cables, out)
	}
	var got []string
	for _, m := range findingLine.FindAllStringSubmatch(out, -1) {
		got = append(got, strings.ToLower(m[1])+" "+strings.TrimSpace(m[2]+" "+m[3]))
	}
	b.expect("map, "+name, status, got, want)
}
