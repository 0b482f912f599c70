package main

import (
	"context"
	"errors"
	"fmt"
	"go/ast"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"syscall"
	"time"
)

// A test is a top-level test of a package.
type test struct {
	binary    string
	env       []string
	pkg       listing
	name      string
	journal   journal
	cpu, wall time.Duration // limits; a fault that makes the test hang is caught
	reaches   []*fault
}

// survey runs the test without a fault, to learn its cost and the faults that it reaches.
func (t *test) survey(faults []*fault) error {
	got, err := t.run(nil)
	if err != nil || !got.passed || got.cpu > t.cpu {
		fmt.Printf("left out   %s %s: it fails or is too slow without a fault\n", t.pkg.ImportPath, t.name)
		return err
	}
	t.cpu, t.wall = time.Second/2+5*got.cpu, 10*time.Second+5*got.wall // wide, for a busy machine
	text, err := os.ReadFile(t.binary + ".reached")
	ids := wordsOf(text)
	t.reaches = filter(faults, func(f *fault) bool { return ids[strconv.Itoa(f.id)] })
	for _, f := range t.reaches {
		f.reached = true
	}
	return err
}

// try finds the faults that the test catches. Most tests catch none, so it switches many on at once.
func (t *test) try(faults []*fault) error {
	for _, group := range groups(faults) {
		if err := t.tryTogether(group); err != nil {
			return err
		}
	}
	return nil
}

// tryTogether divides the faults after a failure. A fault is caught if the test fails twice with it alone.
func (t *test) tryTogether(active []*fault) error {
	got, err := t.run(active)
	if err == nil && !got.passed && len(active) == 1 {
		got, err = t.run(active)
	}
	if err != nil || got.passed {
		return err
	}
	if len(active) == 1 {
		active[0].caughtBy = t.pkg.ImportPath + " " + t.name
		fmt.Printf("caught     %s: by %s\n", active[0], active[0].caughtBy)
		return t.journal.add(active[0])
	}
	size := (len(active) + 3) / 4
	if got.cpu >= t.cpu || got.wall >= t.wall { // it would hang again at each level
		size = 1
	}
	for part := range slices.Chunk(active, size) {
		if err := t.tryTogether(part); err != nil {
			return err
		}
	}
	return nil
}

// groups divides faults into those that can be active together: one for each function.
func groups(faults []*fault) (all [][]*fault) {
	next := map[*ast.FuncDecl]int{}
	for _, f := range faults {
		i := next[f.function]
		if i == len(all) {
			all = append(all, nil)
		}
		all[i], next[f.function] = append(all[i], f), i+1
	}
	return all
}

type outcome struct {
	passed    bool
	cpu, wall time.Duration
}

// maxDataKiB ends a fault that allocates without end.
const maxDataKiB = 4 << 20

// run runs the test in a process group of its own, and ends what it leaves behind.
func (t *test) run(active []*fault) (outcome, error) {
	var ids []byte
	for _, f := range active {
		ids = fmt.Appendln(ids, f.id)
	}
	if err := errors.Join(os.WriteFile(t.binary+".active", ids, 0o600), os.WriteFile(t.binary+".reached", nil, 0o600)); err != nil {
		return outcome{}, err
	}
	ctx, cancel := context.WithTimeout(context.Background(), t.wall)
	defer cancel()
	script := fmt.Sprintf(`ulimit -t %.0f; ulimit -d %d; exec "$@"`, t.cpu.Seconds()+0.5, maxDataKiB)
	cmd := exec.CommandContext(ctx, "sh", "-c", script, "sh", t.binary, "-test.short", "-test.failfast", "-test.run=^"+t.name+"$")
	cmd.Dir, cmd.Env, cmd.SysProcAttr = t.pkg.Dir, t.env, &syscall.SysProcAttr{Setpgid: true}
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return outcome{}, err
	}
	got := outcome{passed: cmd.Wait() == nil}
	got.cpu, got.wall = cmd.ProcessState.UserTime()+cmd.ProcessState.SystemTime(), time.Since(began)
	_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // usually the group is empty
	return got, nil
}
