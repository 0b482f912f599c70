package main

import (
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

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
	plantedSweep(t, 16, "--join 192.0.2.1 --secret-file key --engine nccl --env NCCL_ALGO=Ring,Tree,NVLSTree -b 4M -e 1G")
	acceptInto(t, withBadCable(6), "acceptance")
	editReport(t, "acceptance", markReport)
	for _, name := range []string{"sweep", "acceptance"} {
		markResults(t, name)
		keepExample(t, name, filepath.Join(examples, name))
	}
}

// exampleFiles returns the text of the stored examples, sample pages, deployment files and built-in profiles, by name.
func exampleFiles(t *testing.T) map[string]string {
	t.Helper()
	decoder, err := zstd.NewReader(nil)
	if err != nil {
		t.Fatal(err)
	}
	defer decoder.Close()
	texts := map[string]string{}
	roots := []string{"docs/examples", "docs/samples", "docs/deploy", "cmd/busbw/packaging/worker.yaml", "coordinator/profile/profiles"}
	for _, root := range roots {
		err := filepath.WalkDir(filepath.Join(top, root), func(name string, e fs.DirEntry, err error) error {
			if err != nil || e.IsDir() {
				return err
			}
			text, err := os.ReadFile(name)
			if err == nil && strings.HasSuffix(name, ".zst") {
				text, err = decoder.DecodeAll(text, nil)
			}
			texts[name] = string(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return texts
}

// hostAddresses returns the addresses in a text that a real host could have. RFC 5737 and RFC 3849 reserve the others for documentation.
func hostAddresses(text string) (found []string) {
	reserved := []string{"192.0.2.0/24", "198.51.100.0/24", "203.0.113.0/24", "2001:db8::/32"}
	candidates := regexp.MustCompile(`\b\d+(\.\d+){3,}(/\d+)?\b|\b[[:xdigit:]]{4}(:[[:xdigit:]]{0,4}){2,7}\b`) // a subnet is no host
	for _, word := range candidates.FindAllString(text, -1) {
		a, err := netip.ParseAddr(word)
		isReserved := slices.ContainsFunc(reserved, func(p string) bool { return netip.MustParsePrefix(p).Contains(a) })
		if err == nil && a.IsGlobalUnicast() && !isReserved {
			found = append(found, word)
		}
	}
	return found
}

// A command that is copied from an example, or printed for a stored one, must reach none of the user's hosts.
func TestExamplesHaveOnlyDocumentationAddresses(t *testing.T) {
	const mixed = "10.0.0.1:7946 192.0.2.1 192.0.3.1, [fd00::7]:1 2001:db8::1 127.0.0.1 0.0.0.0 10.0.0.0/8 0000:1a:00.0 12:30:59 570.86.15"
	if got, want := hostAddresses(mixed), []string{"10.0.0.1", "192.0.3.1", "fd00::7"}; !slices.Equal(got, want) {
		t.Fatalf("found %q, expected %q", got, want)
	}
	texts := exampleFiles(t)
	texts["plan --example"], _, _ = clitest.Run(t, "plan", "--example")
	for all := rootCommand().Commands(); len(all) > 0; all = append(all[1:], all[0].Commands()...) {
		texts[all[0].CommandPath()+" --help"] = all[0].Long + "\n" + all[0].UsageString()
	}
	for name, text := range texts {
		if found := hostAddresses(text); found != nil {
			t.Errorf("%s has the addresses %q; use 192.0.2.0/24", name, found)
		}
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
