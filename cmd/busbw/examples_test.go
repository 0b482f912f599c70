package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/store"
)

// keepExample replaces a directory of docs/examples by that in from, without the pages and lists that a command can do without.
func keepExample(t *testing.T, from, to string) {
	t.Helper()
	for _, pattern := range []string{"*.html", "*.md", "*.xml", "*.txt", ".*"} {
		files, _ := filepath.Glob(filepath.Join(from, pattern))
		for _, name := range files {
			if err := os.Remove(name); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := os.RemoveAll(to); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
}

// markResults makes every results file in dir say that NCCL was simulated.
func markResults(t *testing.T, dir string) {
	t.Helper()
	err := filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".jsonl.zst") {
			return err
		}
		results, _, err := store.ReadFile(name)
		if err != nil {
			return err
		}
		for i := range results {
			r := &results[i]
			r.Source = "busbw on " + simulatedNote
			if r.Effective[record.NCCLVersion] != "" {
				r.Effective[record.NCCLVersion] += " (simulated)"
			}
		}
		if err := os.Remove(name); err != nil {
			return err
		}
		return store.WriteFile(name, results)
	})
	if err != nil {
		t.Fatal(err)
	}
}

// markReport adds a note to the report of a simulated acceptance. It also drops the findings that passed, which are most of the file.
func markReport(report map[string]any) {
	report["conclusion"].(map[string]any)["note"] = simulatedNote
	screen := report["screen"].(map[string]any)
	screen["summary"] = append(screen["summary"].([]any), []string{conclusion.NoteLabel, simulatedNote})
	passed := func(finding any) bool { return finding.(map[string]any)["verdict"] == string(record.Pass) }
	for _, n := range report["nodes"].([]any) {
		node := n.(map[string]any)
		node["findings"] = slices.DeleteFunc(node["findings"].([]any), passed)
	}
}

func TestRenewExamples(t *testing.T) {
	if !*samples {
		t.Skip("make demo runs it")
	}
	examples, err := filepath.Abs(filepath.Join(top, "docs", "examples"))
	if err != nil {
		t.Fatal(err)
	}
	plantedSweep(t, 16, "--join 10.0.0.1 --secret-file key --engine nccl --env NCCL_ALGO=Ring,Tree,NVLSTree -b 4M -e 1G")
	acceptInto(t, withBadCable(6), "acceptance")
	editReport(t, "acceptance", markReport)
	for _, name := range []string{"sweep", "acceptance"} {
		markResults(t, name)
		keepExample(t, name, filepath.Join(examples, name))
	}
}

// Each command that the README offers without a GPU gives its answer, says that it is not a measurement, and writes nothing.
func TestExamplesOfTheReadme(t *testing.T) {
	p := newPage(t, filepath.Join(top, "README.md"))
	files := func() (names []string) {
		filepath.WalkDir(p.dir, func(name string, _ fs.DirEntry, err error) error {
			names = append(names, name)
			return err
		})
		return names
	}
	before := files()
	wants := []string{
		`(?s)modelled.*not measured.* 16 +64 +512`,
		`(?s)simulated.*meets all limits`,
		`1 of 5 nodes failed \(simulated-4\)`,
		`(?s)simulated.*nodes +1 +2 +4\n`,
		`(?s)all_reduce +bfloat16 +32 MiB +8 +1 +24 +57 %.*run --workload`,
		`(?s)\(simulated\).*NVLSTree.*use the tuner file`,
		`(?s)gpu005 mlx5_2.*swap the cable.*1 of 6 nodes failed.*simulated`,
	}
	lines := slices.DeleteFunc(slices.Clone(p.lines), func(line string) bool { return !strings.HasPrefix(line, "bin/busbw ") })
	if len(lines) != len(wants) {
		t.Fatalf("the README has the commands %q", lines)
	}
	for i, line := range lines {
		cmd, out, errs := clitest.Command(t, words(line)[0][1:]...)
		cmd.Dir = p.dir
		status := clitest.ExitCode(cmd.Run())
		if !slices.Contains(expectedStatuses(line), status) || !regexp.MustCompile(wants[i]).MatchString(out.String()) {
			t.Errorf("%s: exit %d, want %s in\n%s%s", line, status, wants[i], out, errs)
		}
	}
	if after := files(); !slices.Equal(after, before) {
		t.Errorf("the files were %q, and are now %q", before, after)
	}
}
