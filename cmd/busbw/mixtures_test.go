package main

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
	"busbw/reports/store"
	"busbw/worker/capture"
)

// A mixture is a directory of inputs that is drawn at random.
type mixture struct {
	*rand.Rand
	t   *testing.T
	dir string
}

// A mixedKind has a healthy text for each node, and faulty ones.
type mixedKind struct {
	suffix  string
	healthy func(node string) string
	faulty  func(node string) []string
}

const lostGPU = "[12345.678901] NVRM: Xid (PCI:0000:9d:00): 79, pid=4100, name=python, GPU has fallen off the bus.\n"

func copiesOfGPUs(slowest float64) string {
	return "nvbandwidth Version: v0.8\nRunning host_to_device_memcpy_ce.\nmemcpy CE CPU(row) -> GPU(column) bandwidth (GB/s)\n" +
		fmt.Sprintf("  0 1 2 3 4 5 6 7\n0 55.1 55.2 55.3 55.2 55.1 %.1f 55.2 55.3\n\n", slowest)
}

func mixedKinds() []mixedKind {
	log := func(node string, gbps float64) string {
		return regexp.MustCompile(` on \S+ device`).ReplaceAllString(allReduceLog(loggedH100, gbps, ""), " on "+node+" device")
	}
	ports := func(last string) (text string) { // as many as the profile has
		for i := range 7 {
			text += strings.Replace(portOutput("Active", "LinkUp"), "mlx5_0", fmt.Sprint("mlx5_", i+1), 1)
		}
		return text + last
	}
	healthyPorts := ports(portOutput("Active", "LinkUp"))
	const stopped = "Running device_to_device_memcpy_write_ce.\n[CUDA_ERROR_ECC_UNCORRECTABLE] an error in expression f() in g() : a.cpp:1\n"
	return []mixedKind{
		{"-nccl.log", func(node string) string { return log(node, 480) }, func(node string) []string {
			return []string{log(node, 200), log(node, 480) + lostGPU, log(node, 480) + copiesOfGPUs(20),
				log(node, 480) + "srun: error: " + node + ": task 1: Segmentation fault (core dumped)\n"}
		}},
		{"-ibstat.txt", func(string) string { return healthyPorts }, func(string) []string {
			return []string{ports(portOutput("Down", "Polling")), healthyPorts + lostGPU}
		}},
		{"-copies.out", func(string) string { return copiesOfGPUs(55.2) }, func(string) []string {
			return []string{copiesOfGPUs(20), copiesOfGPUs(55.2) + stopped}
		}},
	}
}

func (m *mixture) write(name, text string) {
	path := filepath.Join(m.dir, name)
	must(m.t, errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), os.WriteFile(path, []byte(text), 0o600)))
}

func gzipped(text string) string {
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	_, _ = z.Write([]byte(text)) // a buffer cannot fail
	_ = z.Close()
	return b.String()
}

func tarOf(t *testing.T, name, text string) string {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	must(t, errors.Join(w.AddFS(fstest.MapFS{name: {Data: []byte(text)}}), w.Close()))
	return b.String()
}

func zipOf(t *testing.T, name, text string) string {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	must(t, errors.Join(w.AddFS(fstest.MapFS{name: {Data: []byte(text)}}), w.Close()))
	return b.String()
}

// pad puts what a training job prints before a text.
func (m *mixture) pad(text string) string {
	var b strings.Builder
	b.WriteString([]string{"", "{'loss': 2.31}\n", "{\n  \"paths\": [\"a\"],\n  \"format\": 2\n}\n"}[m.IntN(3)])
	steps := m.IntN(50)
	if !testing.Short() && m.IntN(25) == 0 {
		steps = capture.MaxWholeLogBytes / 30
	}
	for step := range steps {
		fmt.Fprintf(&b, "step %d | loss %.4f | grad norm %.3f\n", step, 2+m.Float64(), m.Float64())
	}
	return b.String() + text
}

// add stores an input in some way that leaves it whole.
func (m *mixture) add(name, text string) {
	if strings.HasSuffix(name, ".log") && m.IntN(2) == 0 {
		text = m.pad(text)
	}
	if m.IntN(3) == 0 {
		name, text = name+".gz", gzipped(text)
	}
	m.write(filepath.Join([]string{"", "", "a", "a/b/c"}[m.IntN(4)], name), text)
}

// addDamaged stores an input so that it cannot be read whole.
func (m *mixture) addDamaged(name, text string) {
	packed := gzipped(text)
	at := 10 + m.IntN(len(packed)-20)
	switch m.IntN(8) {
	case 5:
		m.write("rack.tar.gz", gzipped(tarOf(m.t, "rack/"+name, text)))
	case 6:
		m.write("rack.zip", zipOf(m.t, name, text))
	case 7:
		m.write("rigel"+filepath.Ext(name), "")
	case 0:
		m.write(name+".gz", packed[:at])
	case 1:
		m.write(name+".gz", packed[:at]+"\xff\x00\xff\x00"+packed[at:])
	case 2:
		m.write(name+".xz", "\xfd7zXZ\x00"+packed)
	case 3:
		m.write(name, strings.Repeat("\x01\x00", 1<<16)+text)
	default:
		m.write(name, "")
	}
}

func (m *mixture) addForeign() {
	foreign := [][2]string{
		{"README.md", "A bad port looks like this:\n" + portOutput("Down", "Polling")}, {"notes.txt", "Logs of the delivery.\n"},
		{"run.sh", "#!/bin/sh\nexport NCCL_DEBUG=INFO\nsrun all_reduce_perf\n"}, {"a.out", "\x7fELF\x02\x01\x01"},
		{"metrics.jsonl", `{"step": 1, "loss": 2.31}` + "\n" + `{"step": 2, "loss": NaN}` + "\n"}, {"plot.png", "\x89PNG\r\n\x1a\n\x00"},
		{"config.json", `{"paths": ["/data"], "lr": 0.001, "steps": 3}`}, {"loss.csv", "step,loss,lr\n1,2.31,0.001\n2,2.29,0.001\n"},
		{"events.out.tfevents.17.gpu1", strings.Repeat("\x01\x00", 500)}, {"job.err", ""}, {"train.log", m.pad("done\n")},
		{"racks.csv", "host,rack,u\ngpu1,r1,4\ngpu2,r1,12\ngpu3,r2,20\n"}, {"serials.csv", "host,rack,serial,gpus\ngpu1,r1,1234,8\ngpu2,r1,1235,8\n"},
		{"addresses.csv", "host,ip,rack\ngpu1,10.0.0.1,1\ngpu2,10.0.0.2,1\ngpu3,10.0.0.3,2\n"},
		{"lscpu.txt", "CPU(s):   2\nOn-line CPU(s) list:   0,1\nModel:   2\nBogoMIPS:   5192.24\n"},
		{"source.tar.gz", gzipped(tarOf(m.t, "source/LICENSE.txt", "All rights reserved.\n"))}, {"plots.zip", zipOf(m.t, "a.png", "\x89PNG\r\n\x1a\n")},
		{"ticket.md", "The tests pass with --pkey_index=1.\n"},
	}
	for _, i := range m.Perm(len(foreign))[:m.IntN(len(foreign))] {
		m.write(filepath.Join([]string{"", "a", "docs"}[m.IntN(3)], foreign[i][0]), foreign[i][1])
	}
}

// Healthy inputs pass among any foreign files, and no way of storing a faulty one lets it pass.
func TestNoMixtureHidesAFault(t *testing.T) {
	t.Parallel()
	seeds := uint64(80)
	if testing.Short() {
		seeds = 12
	}
	for seed := range seeds {
		m := &mixture{rand.New(rand.NewPCG(seed, 0)), t, t.TempDir()}
		kinds := mixedKinds()
		kind := kinds[m.IntN(len(kinds))]
		for i, k := range kinds {
			if i == 0 || k.suffix == kind.suffix || m.IntN(2) == 0 {
				for _, node := range []string{"gpu1", "gpu2", "gpu3"} {
					m.add(node+k.suffix, k.healthy(node))
				}
			}
		}
		m.addForeign()
		format := []string{"table", "junit", "html", "csv"}[m.IntN(4)]
		line := "report --profile hgx-h100-ndr --format " + format + " " + m.dir
		if out, errs, status := runHere(t, line); status != exitOK {
			t.Fatalf("seed %d: healthy inputs have status %d:\n%.3000s%s", seed, status, out, errs)
		}
		faults := kind.faulty("gpu4")
		fault, want := faults[m.IntN(len(faults))], []int{exitFound}
		if m.IntN(2) == 0 {
			m.add("gpu4"+kind.suffix, fault)
		} else {
			m.addDamaged("gpu4"+kind.suffix, fault)
			want = append(want, exitFail)
		}
		out, errs, status := runHere(t, line)
		if !slices.Contains(want, status) {
			t.Fatalf("seed %d: status %d, want %d, with\n%s\n%.3000s%s", seed, status, want, fault, out, errs)
		}
		if err := checkAgreement(format, out, status, status == exitFail); err != nil {
			t.Errorf("seed %d: status %d, but %v", seed, status, err)
		}
	}
}

// Job scripts print the output of tools and of a benchmark to one file.
func TestAHealthyLogHidesNoFaultInItsFile(t *testing.T) {
	t.Parallel()
	kinds := mixedKinds()
	log := kinds[0].healthy("gpu1")
	for _, kind := range kinds[1:] {
		faults := kind.faulty("gpu1")
		if kind.suffix == "-ibstat.txt" {
			faults = append(faults, strings.Replace(kind.healthy("gpu1"), "Rate: 400", "Rate: 100", 1))
		}
		for i, tool := range append(faults, kind.healthy("gpu1")) {
			want := exitFound
			if i == len(faults) {
				want = exitOK
			}
			for _, text := range []string{tool + log, log + tool} {
				m := &mixture{t: t, dir: t.TempDir()}
				m.write("job.log", text)
				if out, errs, status := runHere(t, "report "+m.dir); status != want {
					t.Errorf("status %d, want %d, with\n%s\n%s%s", status, want, tool, closingLines(out), errs)
				}
			}
		}
	}
}

func TestNoNameOrArchiveHidesANode(t *testing.T) {
	t.Parallel()
	for _, kind := range mixedKinds() {
		name, fault := "rigel"+kind.suffix, kind.faulty("rigel")[0]
		for _, c := range []struct {
			name, text string
			want       int
		}{
			{"rack.tar", tarOf(t, name, fault), exitFail}, {"rack.tgz", gzipped(tarOf(t, "a/b", fault)), exitFail},
			{"rack.zip", zipOf(t, name+".gz", gzipped(fault)), exitFail}, {"all.zip", zipOf(t, "rack.tar", tarOf(t, name, fault)), exitFail},
			{"rack.tar.xz", "\xfd7zXZ\x00 and so on", exitFail}, {name, "", exitFail}, {name, "bash: line 1: ibstat: command not found\n", exitFail},
			{"rigel.md", fault, exitFound},
			{"unpacked.tar.gz", gzipped(tarOf(t, "castor"+kind.suffix, kind.healthy("castor"))), exitOK},
			{"source.zip", zipOf(t, "LICENSE.txt", "All rights reserved.\n"), exitOK}, {"job.err", "", exitOK},
		} {
			m := &mixture{t: t, dir: t.TempDir()}
			m.write("vega-nccl.log", mixedKinds()[0].healthy("vega"))
			for _, node := range []string{"castor", "pollux", "vega"} {
				m.write(node+kind.suffix, kind.healthy(node))
			}
			m.write(c.name, c.text)
			out, errs, status := runHere(t, "report --profile hgx-h100-ndr "+m.dir)
			if status != c.want || status == exitFail && !strings.Contains(out+errs, c.name) {
				t.Errorf("%s beside %s: status %d, want %d\n%s%s", c.name, kind.suffix, status, c.want, closingLines(out), errs)
			}
		}
	}
}

// Most ranks of a job print nothing, but each node must answer a tool.
func TestManyNodesWithoutToolOutput(t *testing.T) {
	t.Parallel()
	for _, text := range []string{"", "ibpanic: [4711] main: stat of IB device failed\n", "Connection to the node closed.\n"} {
		for _, name := range []string{"gpu%d.txt", "gpu%d/ibstat.txt"} {
			m := &mixture{t: t, dir: t.TempDir()}
			m.write(fmt.Sprintf(name, 1), portOutput("Active", "LinkUp"))
			for node := 2; node < 6; node++ {
				m.write(fmt.Sprintf(name, node), text)
			}
			if out, errs, status := runHere(t, "report "+m.dir); status == exitOK {
				t.Errorf("%s with %q passes:\n%s%s", name, text, out, errs)
			}
		}
	}
}

// Operators collect a directory for each node. Each case changes one of four.
func TestDirectoriesOfNodes(t *testing.T) {
	t.Parallel()
	log, ports := mixedKinds()[0].healthy, portOutput("Active", "LinkUp")
	wrongLog := strings.Replace(log("vega"), "values : 0 OK", "values : 5 FAILED", 1)
	const notRun = "vega: bash: ibstat: command not found\npdsh@head: vega: ssh exited with exit code 127\n"
	type files = map[string]string
	for name, c := range map[string]struct {
		files         files
		report, check int
		status        string // part of the report's line
	}{
		"healthy":         {files{"vega/nccl.log": log("vega"), "vega/ibstat.txt": ports}, exitOK, exitOK, "passed: castor, pollux, rigel, vega"},
		"wrong data":      {files{"vega/nccl.log": wrongLog, "vega/ibstat.txt": ports}, exitFound, exitFail, "unverified: vega"},
		"a crash":         {files{"vega/nccl.log": "Test CUDA failure a.cu:1 'x'\n", "vega/ibstat.txt": ports}, exitFound, -1, "unverified: vega"},
		"no log":          {files{"vega/ibstat.txt": ports}, exitFail, exitOK, "unverified: vega"},
		"no tool output":  {files{"vega/nccl.log": log("vega")}, exitFail, exitFail, "unverified: vega"},
		"nothing":         {files{"vega/.keep": ""}, exitFail, exitFail, ""},
		"no command":      {files{"ibstat.err": notRun}, exitFail, exitFail, ""},
		"no answer":       {files{"ibstat.err": "clush: vega: command timeout\n"}, exitFail, exitFail, ""},
		"empty archive":   {files{"vega.tar.gz": ""}, exitFail, exitFail, ""},
		"another archive": {files{"rigel.tar": tarOf(t, "rigel/ibstat.txt", portOutput("Down", "Polling"))}, exitFail, exitFail, ""},
		"its own archive": {files{"rigel/rigel.tar": tarOf(t, "rigel/ibstat.txt", ports)}, exitOK, exitOK, ""},
		"empty stderr":    {files{"castor/stderr.txt": "", "pollux/stderr.txt": "", "rigel/stderr.txt": ""}, exitOK, exitOK, ""},
	} {
		m := &mixture{t: t, dir: t.TempDir()}
		for _, node := range []string{"castor", "pollux", "rigel"} {
			m.write(node+"/nccl.log", log(node))
			m.write(node+"/ibstat.txt", ports)
		}
		for path, text := range c.files {
			m.write(path, text)
		}
		if out, errs, status := runHere(t, "report "+m.dir); status != c.report || !strings.Contains(out, c.status) {
			t.Errorf("%s: report has status %d, want %d and %q\n%s%s", name, status, c.report, c.status, closingLines(out), errs)
		}
		if out, errs, status := runHere(t, "check --from "+m.dir); status != c.check && (c.check >= 0 || status == exitOK) {
			t.Errorf("%s: check has status %d, want %d\n%s%s", name, status, c.check, closingLines(out), errs)
		}
	}
}

func TestALogAndItsImportCountOnce(t *testing.T) {
	t.Chdir(t.TempDir())
	clitest.WriteFile(t, "new/a.log", allReduceLog(loggedH100, 480, ""))
	clitest.WriteFile(t, "new/b.log", allReduceLog(loggedH100, 470, ""))
	rows := func(args string) int {
		out, errs, status := runHere(t, "report --format csv "+args)
		if status != exitOK {
			t.Errorf("%s: status %d: %s", args, status, errs)
		}
		return strings.Count(out, "\n")
	}
	both := rows("new -o new/both.jsonl")
	must(t, os.Rename("new", "moved"))
	must(t, os.Remove("moved/b.log"))
	for _, args := range []string{"moved", "moved/both.jsonl moved/a.log", "moved/a.log moved/both.jsonl"} {
		if got := rows(args); got != both {
			t.Errorf("%s: %d lines, want %d", args, got, both)
		}
	}
}

func TestADamagedLogStopsEveryReader(t *testing.T) {
	t.Chdir(t.TempDir())
	for i := range 6 {
		clitest.WriteFile(t, fmt.Sprintf("good/%d.log", i), logPassed)
		clitest.WriteFile(t, fmt.Sprintf("logs/%d.log", i), logPassed)
	}
	clitest.WriteFile(t, "logs/6.log.xz", "\xfd7zXZ\x00 and so on")
	for _, command := range []string{
		"report", "report -o all.jsonl", "import", "compare --fail-if slower=5% good", "plan --nodes 2 --like", "profile learn", "pairs --min 1 --from",
	} {
		if out, errs, status := runHere(t, command+" logs"); status != exitFail || !strings.Contains(out+errs, "6.log.xz") {
			t.Errorf("%s: status %d\n%s%s", command, status, out, errs)
		}
	}
	if _, err := os.Stat("all.jsonl"); err == nil {
		t.Error("the results file would pass without that log")
	}
}

// Whichever side it is on, a run that failed gives a comparison the status that it gives a report.
func TestCompareEndsAsReportOnARunThatFailed(t *testing.T) {
	t.Chdir(t.TempDir())
	whole := allReduceLog(loggedH100, 480, "")
	excerpt, _, _ := strings.Cut(whole, "# Out of bounds")
	clitest.WriteFile(t, "good.log", whole)
	clitest.WriteFile(t, "excerpt.log", excerpt)
	clitest.WriteFile(t, "crash.log", excerpt+"srun: error: gpu1: task 1: Segmentation fault (core dumped)\n")
	clitest.WriteFile(t, "late.log", whole+"srun: error: gpu1: task 1: Segmentation fault (core dumped)\n")
	clitest.WriteFile(t, "killed.log", excerpt+"Killed\n")
	clitest.WriteFile(t, "oom.log", excerpt+"job.sh: line 5:  4711 Killed                  ./all_reduce_perf -b 8\n")
	clitest.WriteFile(t, "helper.log", whole+"job.sh: line 9:  4712 Killed                  nvidia-smi dmon\n")
	clitest.WriteFile(t, "wrong.log", strings.Replace(whole, ": 0 OK", ": 2 FAILED", 1))
	runHere(t, "import -o wrong.jsonl wrong.log")

	runHere(t, "import -o good.jsonl good.log")
	results, _, err := store.ReadFile("good.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	dead := record.NewIncident(record.NodesDead, time.Unix(1e9, 0), "its worker is dead", "gpu3")
	dead.Run, dead.Verb, dead.Source = results[0].Run, record.RunVerb, "measured"
	err = store.WriteFile("dead.jsonl", append(slices.Clone(results), dead))
	for i := range results {
		results[i].Planned = len(results) + 1
	}
	if err := errors.Join(err, store.WriteFile("short.jsonl", results)); err != nil {
		t.Fatal(err)
	}

	for file, want := range map[string]int{
		"good.log": exitOK, "excerpt.log": exitOK, "crash.log": exitFound, "late.log": exitFound, "wrong.log": exitFound,
		"wrong.jsonl": exitFound, "dead.jsonl": exitFail, "short.jsonl": exitFail, "killed.log": exitFound, "oom.log": exitFound,
		"helper.log": exitOK,
	} {
		if _, errs, status := runHere(t, "profile learn "+file); (status != exitOK) != (want == exitFound) {
			t.Errorf("profile learn %s: status %d\n%s", file, status, errs)
		}
		for _, command := range []string{"report " + file, "compare good.log " + file, "compare " + file + " good.log"} {
			if out, errs, status := runHere(t, command); status != want {
				t.Errorf("%s: status %d, want %d\n%s%s", command, status, want, closingLines(out), errs)
			}
		}
	}
	if out, _, status := runHere(t, "compare --fail-if slower=5% wrong.jsonl good.log"); status != exitFound {
		t.Errorf("a gate on a baseline with wrong data: status %d\n%s", status, closingLines(out))
	}
}

func TestToolOutputPassesNoDoubtfulLog(t *testing.T) {
	t.Parallel()
	logs, ports := mixedKinds()[0], mixedKinds()[1]
	excerpt, _, _ := strings.Cut(logs.healthy("gpu1"), "# Out of bounds")
	for name, c := range map[string]struct{ log, want string }{
		"healthy": {logs.healthy("gpu1"), "PASS:"}, "slow": {logs.faulty("gpu1")[0], "WARN:"}, "excerpt": {excerpt, "WARN:"},
	} {
		m := &mixture{t: t, dir: t.TempDir()}
		m.write("gpu1"+logs.suffix, c.log)
		m.write("gpu1"+ports.suffix, ports.healthy("gpu1"))
		out, _, status := runHere(t, "report "+m.dir)
		callsPassed := regexp.MustCompile(`(?m)^status +passed`).MatchString(out)
		if status != exitOK || !strings.Contains(out, "result      "+c.want) || callsPassed != (c.want == "PASS:") {
			t.Errorf("%s: status %d\n%s", name, status, closingLines(out))
		}
		out, _, status = runHere(t, "report --profile hgx-h100-ndr "+m.dir)
		if (status == exitOK) != (name == "healthy") || regexp.MustCompile(`(?m)^status +passed`).MatchString(out) != (status == exitOK) {
			t.Errorf("%s, by a profile: status %d\n%s", name, status, closingLines(out))
		}
	}
}

func TestDoubtfulLogIsChargedToItsNode(t *testing.T) {
	t.Parallel()
	logs, ports := mixedKinds()[0], mixedKinds()[1]
	cut, _, _ := strings.Cut(logs.healthy("gpu1"), "# Out of bounds")
	const gate = "--profile hgx-h100-ndr "
	for name, c := range map[string]struct{ flags, log1, log3, ports3, want string }{
		"slow and cut, no profile": {"", logs.faulty("gpu1")[0], strings.ReplaceAll(cut, "gpu1", "gpu3"), ports.faulty("gpu3")[0], ""},
		"cut":                      {gate, cut, logs.healthy("gpu3"), ports.healthy("gpu3"), "passed: gpu2, gpu3"},
		"cut, and a dead port":     {gate, cut, logs.healthy("gpu3"), ports.faulty("gpu3")[0], "passed: gpu2"},
		"cut, and a slow log":      {gate, cut, logs.faulty("gpu3")[0], ports.healthy("gpu3"), "passed: gpu2"},
		"cut, no profile":          {"", cut, logs.healthy("gpu3"), ports.faulty("gpu3")[0], "passed: gpu2"},
		"slow, no profile":         {"", logs.faulty("gpu1")[0], logs.healthy("gpu3"), ports.faulty("gpu3")[0], ""},
	} {
		m := &mixture{t: t, dir: t.TempDir()}
		for node, log := range map[string]string{"gpu1": c.log1, "gpu2": logs.healthy("gpu2"), "gpu3": c.log3} {
			m.write(node+logs.suffix, log)
			m.write(node+ports.suffix, ports.healthy(node))
		}
		m.write("gpu3"+ports.suffix, c.ports3)
		out, _, status := runHere(t, "report "+c.flags+m.dir)
		if got := regexp.MustCompile(`passed: .+`).FindString(out); status == exitOK || got != c.want {
			t.Errorf("%s: status %d and %q, want %q\n%s", name, status, got, c.want, closingLines(out))
		}
	}
}
