package main

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// A lab builds the test binaries.
type lab struct {
	options
	dir string
}

func (l lab) overlay() string { return filepath.Join(l.dir, "overlay.json") }
func (l lab) program() string { return filepath.Join(l.dir, "busbw") }
func (l lab) binary() string  { return l.program() + ".test" }

func (l lab) writeOverlay(sample []*fault) error {
	var overlay struct{ Replace map[string]string }
	overlay.Replace = map[string]string{}
	for _, p := range packagesOf(sample) {
		for path, text := range p.plant(sample) {
			overlay.Replace[path] = filepath.Join(l.dir, fmt.Sprint(len(overlay.Replace), ".go"))
			if err := os.WriteFile(overlay.Replace[path], []byte(text), 0o600); err != nil {
				return err
			}
		}
	}
	text, err := json.Marshal(overlay)
	return errors.Join(err, os.WriteFile(l.overlay(), text, 0o600))
}

// tryUsers tries the survivors against the packages that import theirs. Those with few imports have cheap tests.
func (l lab) tryUsers(sample []*fault) error {
	users, err := goList("./...")
	if err != nil {
		return err
	}
	slices.SortStableFunc(users, func(a, b listing) int { return cmp.Compare(len(a.Imports), len(b.Imports)) })
	for _, user := range users {
		if err := l.try(user, survivors(sample, user.Imports...)); err != nil {
			return err
		}
	}
	return nil
}

// try runs each test of a package against the faults that it reaches and that are left, the cheapest test first.
func (l lab) try(p listing, faults []*fault) error {
	if len(faults) == 0 || len(p.TestGoFiles)+len(p.XTestGoFiles) == 0 {
		return nil
	}
	fmt.Printf("trying     %d faults against %s\n", len(faults), p.ImportPath)
	build := exec.Command("go", "test", "-c", "-vet=off", "-overlay", l.overlay(), "-o", l.binary(), p.ImportPath)
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("build the tests of %s: %w\n%s", p.ImportPath, err, out)
	}
	env := os.Environ()
	if p.Name == "main" { // each of its tests would build the program anew, and without the faults
		if out, err := exec.Command("go", "build", "-overlay", l.overlay(), "-o", l.program(), p.ImportPath).CombinedOutput(); err != nil {
			return fmt.Errorf("build %s: %w\n%s", p.ImportPath, err, out)
		}
		env = append(env, "BUSBW_TEST_BINARY="+l.program())
	}
	list := exec.Command(l.binary(), "-test.list", cmp.Or(l.tests, "."))
	list.Dir, list.Env = p.Dir, env
	names, err := list.Output()
	if err != nil {
		return fmt.Errorf("list the tests of %s: %w", p.ImportPath, err)
	}
	var tests []test
	for name := range strings.FieldsSeq(string(names)) {
		if strings.HasPrefix(name, "Benchmark") {
			continue
		}
		t := test{binary: l.binary(), env: env, pkg: p, name: name, journal: l.journal, cpu: l.limit, wall: 10*time.Second + 12*l.limit}
		if err := t.survey(faults); err != nil {
			return err
		}
		tests = append(tests, t)
	}
	slices.SortStableFunc(tests, func(a, b test) int { return cmp.Compare(a.cpu, b.cpu) })
	for _, t := range tests {
		if err := t.try(filter(t.reaches, func(f *fault) bool { return f.caughtBy == "" })); err != nil {
			return err
		}
	}
	return nil
}
