package inputs

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
)

// A launch is a test of nccl-tests 2.22 without MPI. Its lines follow writeDeviceReport in src/util.cu, and all values are made up.
type launch struct {
	id             int
	op             string
	nodes, perNode int // perNode counts processes
	gpus           int // of each process
}

func randomLaunch(rnd *rand.Rand, id int) launch {
	return launch{
		id: id, op: []string{"all_reduce", "sendrecv", "broadcast"}[rnd.IntN(3)],
		nodes: 1 + rnd.IntN(3), perNode: 1 + rnd.IntN(3), gpus: 1 + rnd.IntN(2),
	}
}

func (l launch) processes() int { return l.nodes * l.perNode }
func (l launch) ranks() int     { return l.processes() * l.gpus }

func (l launch) host(process int) string { return fmt.Sprintf("gpu%d", 1+process/l.perNode) }

// printed is what a process writes at once.
type printed struct {
	launch
	process int
	text    string
}

func (l launch) banner() printed {
	return printed{l, 0, fmt.Sprintf("# nccl-tests version 2.22.0 (2aba2b0) nccl-headers=23207 nccl-library=23207\n"+
		"# Collective test starting: %s_perf\n# nThread 1 nGpus %d minBytes 100000000 maxBytes 200000000 step: 2(factor) "+
		"warmup iters: 1 iters: 20 agg iters: 1 validation: 1 graph: 0 unalign: 0\n#\n# Using devices\n", l.op, l.gpus)}
}

func (l launch) devices(process int) (p printed) {
	p = printed{launch: l, process: process}
	for i := range l.gpus {
		p.text += fmt.Sprintf("#  Rank %2d Group  0 Pid %6d on %10s device %2d [0000:18:00] NVIDIA H100 80GB HBM3\n",
			process*l.gpus+i, 100*l.id+process, l.host(process), i)
	}
	return p
}

// busbw returns that of an algbw of 100 GB/s.
func (l launch) busbw() float64 {
	if l.op == "all_reduce" {
		return 200 * float64(l.ranks()-1) / float64(l.ranks())
	}
	return 100
}

func (l launch) table() printed {
	text := "#\n#  size  count  type  redop  root  time  algbw  busbw  #wrong  time  algbw  busbw  #wrong\n"
	for _, size := range []int{1e8, 2e8} {
		half := fmt.Sprintf("%d.0  100.00  %.2f  0", size/1e5, l.busbw())
		text += fmt.Sprintf("  %d  %d  float  sum  -1  %s  %s\n", size, size/4, half, half)
	}
	return printed{l, 0, text + fmt.Sprintf("# Out of bounds values : 0 OK\n# Avg bus bandwidth    : %.2f\n#\n", l.busbw())}
}

// inOrder returns the output as a build with MPI prints it.
func (l launch) inOrder() []printed {
	all := []printed{l.banner()}
	for process := range l.processes() {
		all = append(all, l.devices(process))
	}
	return append(all, l.table())
}

// shuffled returns the output as a launcher merges it.
func (l launch) shuffled(rnd *rand.Rand) []printed {
	all := []printed{l.banner(), l.devices(0)}
	for process := 1; process < l.processes(); process++ {
		all = slices.Insert(all, rnd.IntN(len(all)+1), l.devices(process))
	}
	return append(all, l.table())
}

func labels() map[string]func(printed) string {
	return map[string]func(printed) string{
		"none":     func(printed) string { return "" },
		"srun":     func(p printed) string { return fmt.Sprintf("%2d: ", p.process) },
		"torchrun": func(p printed) string { return fmt.Sprintf("[default%d]:", p.process%p.perNode) },
		"kubectl":  func(p printed) string { return fmt.Sprintf("[pod/tests-%d-x%[1]dq7b/main] ", p.process) },
		"mpirun":   func(p printed) string { return fmt.Sprintf("[1,%d]<stdout>:", p.process) },
		"hydra":    func(p printed) string { return fmt.Sprintf("[%d] ", p.process) },
		"pdsh":     func(p printed) string { return p.host(p.process) + ": " },
		"ray":      func(p printed) string { return fmt.Sprintf("(run pid=%d, ip=10.0.0.1) ", 100+p.process) },
	}
}

func textOf(all []printed, label func(printed) string) string {
	var b strings.Builder
	for _, p := range all {
		for line := range strings.Lines(p.text) {
			b.WriteString(label(p) + line)
		}
	}
	return b.String()
}

func plain(all ...printed) string { return textOf(all, labels()["none"]) }

// readFiles reads a directory with these files, or else the files by name.
func readFiles(t *testing.T, files map[string]string, byName bool) *Set {
	t.Helper()
	dir := t.TempDir()
	var paths []string
	for _, name := range slices.Sorted(maps.Keys(files)) {
		paths = append(paths, filepath.Join(dir, name))
		if err := os.WriteFile(filepath.Join(dir, name), []byte(files[name]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if !byName {
		paths = []string{dir}
	}
	set, err := Read(paths, Options{})
	if err != nil {
		t.Fatal(err)
	}
	for i := range set.Records {
		set.Records[i].Run = ""
	}
	return set
}

func readText(t *testing.T, text string) *Set {
	t.Helper()
	return readFiles(t, map[string]string{"log": text}, true)
}

func hasFailed(set *Set) bool { return set.Ends.Failure(set.Results) != "" }

func expectRecords(t *testing.T, what string, got *Set, want []record.Result) {
	t.Helper()
	if hasFailed(got) || got.Ends.Unreadable() != nil || len(got.LeftOut) > 0 || !reflect.DeepEqual(got.Records, want) {
		t.Fatalf("%s: failure %q, %v, left out %q\n got %+v\nwant %+v",
			what, got.Ends.Failure(got.Results), got.Ends.Unreadable(), got.LeftOut, got.Records, want)
	}
}

// wantedRecords returns the records of launches in the layout of MPI.
func wantedRecords(t *testing.T, launches ...launch) (all []record.Result) {
	t.Helper()
	for _, l := range launches {
		records := readText(t, plain(l.inOrder()...)).Records
		if len(records) != 4 || records[0].Ranks != l.ranks() || records[0].Nodes != l.nodes {
			t.Fatalf("%+v: %+v", l, records)
		}
		all = append(all, records...)
	}
	return all
}

func TestLabelsDoNotChangeASeries(t *testing.T) {
	rnd := rand.New(rand.NewPCG(1, 2))
	for range 40 {
		launches := []launch{randomLaunch(rnd, 1), randomLaunch(rnd, 2), randomLaunch(rnd, 3)}
		var merged []printed
		for _, l := range launches {
			merged = append(merged, l.shuffled(rnd)...)
		}
		want := wantedRecords(t, launches...)
		for name, label := range labels() {
			text := textOf(merged, label)
			expectRecords(t, name+"\n"+text, readText(t, text), want)
		}
	}
}

// kubectl logs and cat print all the output of one process, and then that of the next.
func TestOutputOfOneProcessAfterTheOther(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 4))
	for range 40 {
		first := randomLaunch(rnd, 1)
		second := first
		second.id, second.op = 2, "sendrecv"
		all, order := slices.Concat(first.inOrder(), second.inOrder()), rnd.Perm(first.processes())
		slices.SortStableFunc(all, func(a, b printed) int { return order[a.process] - order[b.process] })
		want := wantedRecords(t, first, second)
		for name, label := range labels() {
			text := textOf(all, label)
			expectRecords(t, name+"\n"+text, readText(t, text), want)
		}
	}
}

func TestAFileForEachTask(t *testing.T) {
	rnd := rand.New(rand.NewPCG(5, 6))
	names := []func(printed) string{
		func(p printed) string { return fmt.Sprintf("slurm-%d-%d.out", p.id, p.process) },
		func(p printed) string { return fmt.Sprintf("%d.%d", p.process, p.id) },
		func(p printed) string { return fmt.Sprintf("job%dtask%d", p.id, p.process) },
		func(p printed) string { return fmt.Sprintf("%s-%d.log", p.host(p.process), p.id) },
		func(p printed) string {
			return fmt.Sprintf("run%d-%d-%x.log", p.id, p.process, (100*p.id+p.process)*7919)
		},
	}
	for i := range 30 {
		launches, files := []launch{randomLaunch(rnd, 1), randomLaunch(rnd, 2), randomLaunch(rnd, 3)}, map[string]string{}
		for _, l := range launches {
			for _, p := range l.inOrder() {
				files[names[i%len(names)](p)] += p.text
			}
		}
		expectRecords(t, fmt.Sprint(files), readFiles(t, files, i%2 == 0), wantedRecords(t, launches...))
	}
}

func TestFailureInTheFileOfAnotherTask(t *testing.T) {
	l := launch{op: "sendrecv", nodes: 2, perNode: 1, gpus: 2}
	set := readFiles(t, map[string]string{
		"0.out": plain(l.banner(), l.devices(0)), "1.out": plain(l.devices(1)) + "gpu2: Test CUDA failure common.cu:9 'unknown error'\n",
	}, false)
	found := set.Ends.Findings()
	if !hasFailed(set) || len(set.Records) != 1 || set.Records[0].Nodes != 2 || filepath.Base(found[0].Evidence[0].From) != "1.out:3" {
		t.Errorf("%+v\n%+v", set.Records, found)
	}
}

func TestUnhealthyLaunchesWithLabels(t *testing.T) {
	l := launch{op: "all_reduce", nodes: 2, perNode: 2, gpus: 2}
	isSeparate := func(f record.Finding) bool { return f.ID == findingid.SeparateWorlds }
	for name, label := range labels() {
		all := l.inOrder()
		hung := readText(t, textOf(all[:len(all)-1], label))
		if !hasFailed(hung) || len(hung.Records) != 1 || hung.Records[0].Nodes != 2 || slices.ContainsFunc(hung.Ends.Findings(), isSeparate) {
			t.Errorf("%s, hung: %+v", name, hung.Records)
		}
		if lone := readText(t, textOf(all[2:4], label)); hasFailed(lone) || lone.Ends.Unreadable() == nil {
			t.Errorf("%s, without process 0: %+v", name, lone.Records)
		}
		var mistaken []printed
		for step := range 3 {
			for process := range 2 {
				p := launch{id: process, op: l.op, nodes: 1, perNode: 1, gpus: 1}.inOrder()[step]
				p.process = process
				mistaken = append(mistaken, p)
			}
		}
		if set := readText(t, textOf(mistaken, label)); !hasFailed(set) || !slices.ContainsFunc(set.Ends.Findings(), isSeparate) {
			t.Errorf("%s, separate runs: %+v", name, set.Ends.Findings())
		}
	}
}

// The lines are those of scripts/ssh-nccl-tests.py and scripts/slurm-nccl-tests.sh.
func TestLaunchersOfNCCLTests(t *testing.T) {
	log := plain(launch{op: "all_reduce", nodes: 2, perNode: 2, gpus: 1}.inOrder()...)
	for line, isFailure := range map[string]bool{
		"ssh-nccl-tests: gpu2 process rank 3 (PID 4011) terminated by signal 9":          true,
		"ssh-nccl-tests: gpu2 process rank 3 (PID 4011) exited with status 3":            true,
		"ssh-nccl-tests: me@gpu2 exited with status 255":                                 true,
		"ssh-nccl-tests: [Errno 2] No such file or directory: './build/all_gather_perf'": true,
		"ssh-nccl-tests: [Errno 13] Permission denied: './build/all_gather_perf'":        true,
		"ssh-nccl-tests: timed out sending configuration to gpu2":                        true,
		"slurm-nccl-tests: scontrol was not found in PATH":                               true,
		"NCCL_COMM_ID must be set for non-MPI multi-process launches.":                   true,
		"ssh-nccl-tests: gpu2 ranks 2-3 NCCL_COMM_ID=gpu1:29500":                         false,
		"slurm-nccl-tests: NCCL_COMM_ID=gpu1:50000":                                      false,
		"slurm-nccl-tests: nodelist=gpu[1-2] master=gpu1":                                false,
	} {
		for _, text := range []string{line + "\n" + log, log + line + "\n"} {
			if got := hasFailed(readText(t, text)); got != isFailure {
				t.Errorf("failed: %t, with\n%s", got, text)
			}
		}
	}
}

// report returns the file of -J.
func (l launch) report(t *testing.T, env ...string) string {
	t.Helper()
	type object = map[string]any
	var rows []object
	for _, size := range []int{1e8, 2e8} {
		half := object{"time": size / 1e5, "alg_bw": 100, "bus_bw": l.busbw(), "nwrong": 0}
		rows = append(rows, object{"size": size, "count": size / 4, "type": "float", "redop": "sum", "out_of_place": half, "in_place": half})
	}
	text, err := json.Marshal(object{
		"version": 4, "args": []string{l.op + "_perf"}, "env": env, "results": rows, "out_of_bounds": object{"count": 0, "okay": "true"},
		"config": object{"nthreads": 1, "ngpus": l.gpus, "iterations": 20, "devices": []object{{"rank": 0, "hostname": l.host(0)}}},
	})
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func TestJSONListsOnlyProcessZero(t *testing.T) {
	const id = "NCCL_COMM_ID=gpu1:50001"
	slurm := []string{"SLURM_PROCID=0", "SLURM_NTASKS=6", "SLURM_STEP_NODELIST=gpu[1-3]"}
	ssh := []string{id, "NCCL_TESTS_COMM_RANK=0", "NCCL_TESTS_COMM_NRANKS=6"}
	for _, c := range []struct {
		env          []string
		ranks, nodes int
		hosts        string
	}{
		{append(slurm, id), 12, 3, "gpu1 gpu2 gpu3"},
		{[]string{id, "SLURM_PROCID=0", "SLURM_NTASKS=6", "SLURM_STEP_NODELIST=other[1-3]"}, 12, 3, ""},
		{[]string{id, "RANK=0", "WORLD_SIZE=6", "LOCAL_WORLD_SIZE=2"}, 12, 3, ""},
		{[]string{id, "RANK=0", "WORLD_SIZE=6", "LOCAL_WORLD_SIZE=6"}, 12, 1, "gpu1"},
		{ssh, 12, 0, ""},
		{append(ssh, "SLURM_PROCID=0", "SLURM_NTASKS=1", "SLURM_STEP_NODELIST=gpu1"), 12, 0, ""},
		{slurm, 2, 1, "gpu1"}, // without NCCL_COMM_ID, the process runs alone
	} {
		set := readText(t, launch{op: "sendrecv", nodes: 3, perNode: 2, gpus: 2}.report(t, c.env...))
		r := set.Records[0]
		if r.Ranks != c.ranks || r.Nodes != c.nodes || strings.Join(r.Hosts, " ") != c.hosts || len(r.Config) > 0 {
			t.Errorf("%q: %d ranks on %d nodes %q, with %v", c.env, r.Ranks, r.Nodes, r.Hosts, r.Config)
		}
	}
	if r := readText(t, launch{op: "all_reduce", nodes: 1, perNode: 1, gpus: 2}.report(t, ssh...)).Records[0]; r.Ranks != 2 {
		t.Errorf("the numbers are those of 2 ranks, not of %d", r.Ranks)
	}
}

func TestTwoJobsWithOneCommID(t *testing.T) {
	a, b := trainingJob{name: "a", id: 1, hosts: 2, gpus: 2, hasWorld: true}, trainingJob{name: "b", id: 2, hosts: 2, gpus: 2, hasWorld: true}
	a.hasFixedID, b.hasFixedID = true, true
	if _, _, err := ReadWorkload([]string{saveLogs(t, false, a)}); err != nil {
		t.Error(err)
	}
	if _, _, err := ReadWorkload([]string{saveLogs(t, false, a, b)}); !errors.Is(err, nccllog.ErrSeveralJobs) {
		t.Error(err)
	}
}

// pdsh may start a launch on each node.
func TestLaunchesAtTheSameTimeKeepTheirHosts(t *testing.T) {
	l := launch{op: "all_reduce", nodes: 1, perNode: 2, gpus: 1}
	on := func(host string, all ...printed) string {
		return strings.ReplaceAll(textOf(all, labels()["pdsh"]), "gpu1", host)
	}
	set := readText(t, on("a", l.devices(1))+on("b", l.banner(), l.devices(0))+on("a", l.banner(), l.devices(0), l.table())+
		on("b", l.table(), l.devices(1))+on("b", l.banner(), l.devices(0), l.table())+on("b", l.devices(1)))
	for _, r := range set.Records {
		if hasFailed(set) || r.Ranks != 2 || r.Nodes != 1 {
			t.Fatalf("%d ranks on %q: %s", r.Ranks, r.Hosts, set.Ends.Failure(set.Results))
		}
	}
}

// The lost end of a task's file may have its error.
func TestATruncatedFileOfATaskIsUnread(t *testing.T) {
	l := launch{id: 1, op: "all_reduce", nodes: 2, perNode: 1, gpus: 1}
	for cut := range 2 {
		dir := t.TempDir()
		for task, text := range []string{plain(l.banner(), l.devices(0), l.table()), plain(l.devices(1))} {
			var packed bytes.Buffer
			w := gzip.NewWriter(&packed)
			fmt.Fprint(w, text)
			w.Flush()
			if task != cut {
				w.Close()
			}
			if err := os.WriteFile(filepath.Join(dir, fmt.Sprintf("job-%d.out.gz", task)), packed.Bytes(), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		set, err := Read([]string{dir}, Options{})
		if len(set.Unread) != 1 || err == nil || !strings.Contains(err.Error(), fmt.Sprintf("job-%d.out.gz", cut)) {
			t.Errorf("task %d is truncated: unread %v, error %v", cut, set.Unread, err)
		}
	}
}
