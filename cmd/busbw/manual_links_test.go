package main

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/reports/testkit/sourcetest"
)

var (
	fencedBlock  = regexp.MustCompile("(?ms)^```.*?^```$")
	markdownLink = regexp.MustCompile(`\]\(([^):]+)\)|<img src="([^":]+)"`)
	heading      = regexp.MustCompile(`(?m)^#+ (.*)`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN_ -]`)
	// docsPath finds a path from the top of the repository. After a colon or a directory, it is a path of another project.
	docsPath = regexp.MustCompile(`(?:^|[^\w/:-]|\.\./|\\[nt])(docs/[\w./-]*[\w/](?:#[\w-]+)?)`)
)

func proseOf(t *testing.T, name string) string {
	t.Helper()
	return fencedBlock.ReplaceAllString(textOfFile(t, name), "")
}

// linksOf returns the targets of a page's links within the repository, each as PATH or PATH#ANCHOR.
func linksOf(t *testing.T, name string) (targets []string) {
	t.Helper()
	for _, m := range markdownLink.FindAllStringSubmatch(proseOf(t, name), -1) {
		if to := m[1] + m[2]; strings.HasPrefix(to, "#") {
			targets = append(targets, name+to)
		} else {
			targets = append(targets, filepath.Join(filepath.Dir(name), to))
		}
	}
	return targets
}

// checkTarget checks that the file exists, and that exactly one of its headings has the anchor, as GitHub derives it.
func checkTarget(t *testing.T, target string) error {
	t.Helper()
	path, anchor, hasAnchor := strings.Cut(target, "#")
	if _, err := os.Stat(path); err != nil || !hasAnchor {
		return err
	}
	found := 0
	for _, m := range heading.FindAllStringSubmatch(proseOf(t, path), -1) {
		if strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(m[1]), ""), " ", "-") == anchor {
			found++
		}
	}
	if found != 1 {
		return fmt.Errorf("%s has %d headings for #%s", path, found, anchor)
	}
	return nil
}

func TestManualLinks(t *testing.T) {
	for _, name := range append(pages(t), filepath.Join(top, "CHANGELOG.md"), filepath.Join(top, "CONTRIBUTING.md"), filepath.Join(top, "SECURITY.md")) {
		for _, target := range linksOf(t, name) {
			if err := checkTarget(t, target); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
}

// Releases 0.6 to 0.9 print these paths in their help, and their manuals have the finding ids at that anchor.
func TestManualKeepsReleasedLinks(t *testing.T) {
	reference := filepath.Join(top, "docs", "reference")
	for _, target := range []string{"nccl-tests.md", "predictions.md", "sweep.md", "checks.md#finding-ids"} {
		if err := checkTarget(t, filepath.Join(reference, target)); err != nil {
			t.Error(err)
		}
	}
	_, section, _ := strings.Cut(proseOf(t, filepath.Join(reference, "checks.md")), "## Finding ids\n")
	if section, _, _ = strings.Cut(section, "\n#"); !strings.Contains(section, "](findings.md)") {
		t.Error("checks.md#finding-ids does not lead to findings.md")
	}
}

// The README leads to every page.
func TestManualIndex(t *testing.T) {
	readme := filepath.Join(top, "README.md")
	listed := append(linksOf(t, readme), readme)
	for _, name := range pages(t) {
		if !slices.Contains(listed, name) {
			t.Errorf("the README has no link to %s", name)
		}
	}
}

// Every path into the manual works, whether busbw prints it, or a script, a manifest or a comment has it.
func TestManualPaths(t *testing.T) {
	skipped := []string{"bin", "node_modules", "releases"} // what earlier releases wrote stays as it is
	types := strings.Fields(".go .c .h .sh .sbatch .service .yaml .yml .tpl .tmpl .json .html .md .mk .txt")
	seen := 0
	err := sourcetest.WalkDir(top, func(name string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && slices.Contains(skipped, d.Name()) {
			return fs.SkipDir
		}
		if !d.Type().IsRegular() || !slices.Contains(types, filepath.Ext(name)) && d.Name() != "Makefile" {
			return nil
		}
		for line := range strings.Lines(textOfFile(t, name)) {
			if !strings.Contains(line, "docs/") {
				continue
			}
			for _, m := range docsPath.FindAllStringSubmatch(line, -1) {
				seen++
				if globs, _ := filepath.Glob(filepath.Join(top, m[1]) + "-*"); len(globs) > 0 && strings.Contains(line, m[1]+"-*") {
					continue
				}
				if err := checkTarget(t, filepath.Join(top, m[1])); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			}
		}
		return nil
	})
	if err != nil || seen < 50 {
		t.Errorf("%d paths, %v", seen, err)
	}
}
