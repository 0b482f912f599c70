package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// page is a page of the manual, with a directory in which its commands run.
type page struct {
	name, dir string
	lines     []string
	prose     string // the text outside fenced blocks
	blocks    []block
}

// block is a fenced block: from its first line to the one after its last.
type block struct {
	from, to int
	session  bool // "$ " lines with what they print
	end      bool // of that, only the last paragraph is shown
	commands []typed
}

type typed struct {
	line int // in the page, from 1
	text string
}

func pages(t *testing.T) []string {
	t.Helper()
	names, err := filepath.Glob(filepath.Join(top, "docs", "*", "*.md"))
	if err != nil || len(names) < 10 {
		t.Fatalf("%d pages, %v", len(names), err)
	}
	others, _ := filepath.Glob(filepath.Join(top, "docs", "*.md"))
	return slices.Concat(names, others, []string{filepath.Join(top, "README.md")})
}

var fence = regexp.MustCompile("^```(\\w*)( end)?$")

// newPage parses a page. Its directory gets docs/examples and a cluster secret.
func newPage(t *testing.T, name string) *page {
	t.Helper()
	text, err := os.ReadFile(name)
	p := &page{name: name, dir: t.TempDir(), lines: strings.Split(string(text), "\n")}
	if err == nil {
		err = os.CopyFS(filepath.Join(p.dir, "docs", "examples"), os.DirFS(filepath.Join(top, "docs", "examples")))
	}
	if err == nil {
		err = os.WriteFile(filepath.Join(p.dir, "key"), []byte(strings.Repeat("0123", 8)), 0o600)
	}
	if err != nil {
		t.Fatal(err)
	}
	for i := 0; i < len(p.lines); i++ {
		m := fence.FindStringSubmatch(p.lines[i])
		if m == nil {
			p.prose += p.lines[i] + "\n"
			continue
		}
		n := slices.Index(p.lines[i+1:], "```")
		if n < 0 {
			t.Fatalf("%s:%d: no end of the block", name, i+1)
		}
		b := block{from: i + 1, to: i + 1 + n, session: m[1] == "console", end: m[2] != ""}
		for j := b.from; j < b.to; j++ {
			c, prompt := strings.CutPrefix(p.lines[j], "$ ")
			if c != "" && prompt == b.session && (m[1] == "" || m[1] == "sh" || b.session) {
				b.commands = append(b.commands, typed{j + 1, c})
			}
		}
		p.blocks, i = append(p.blocks, b), b.to
	}
	return p
}

// sh runs a line in the page's directory, with program as busbw.
func (p *page) sh(t *testing.T, program, line string) (string, error) {
	t.Helper()
	bin := filepath.Join(p.dir, "bin") // as after make build
	if err := errors.Join(os.MkdirAll(bin, 0o755), os.WriteFile(filepath.Join(bin, "busbw"), []byte(program), 0o755)); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), "sh", "-c", line)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "NO_COLOR=1", "BUSBW="+clitest.Binary(), "PATH="+bin+":"+os.Getenv("PATH"))
	out, err := cmd.Output()
	if exit, ok := err.(*exec.ExitError); ok {
		out = append(out, exit.Stderr...)
	}
	return string(out), err
}

// sample runs the commands of a session and returns the lines that the page should show.
func (p *page) sample(t *testing.T, b block) (now []string) {
	t.Helper()
	for _, c := range b.commands {
		out, err := p.sh(t, "#!/bin/sh\nexec \"$BUSBW\" \"$@\"\n", c.text)
		if !slices.Contains(expectedStatuses(c.text), clitest.ExitCode(err)) {
			t.Fatalf("%s: %v\n%s", c.text, err, out)
		}
		lines := strings.Split(strings.Trim(out, "\n"), "\n")
		for i := len(lines) - 1; b.end && i > 0; i-- {
			if lines[i] == "" {
				lines = append([]string{"…"}, lines[i+1:]...)
				break
			}
		}
		now = append(append(now, "$ "+c.text), lines...)
	}
	for i := range now {
		now[i] = strings.TrimRight(now[i], " ")
	}
	return now
}

// checkSamples compares the sessions that only read example files with what they print now.
func (p *page) checkSamples(t *testing.T) {
	t.Helper()
	readsExample := regexp.MustCompile(`(--from|^busbw plan|^busbw report) docs/examples/`)
	measures := func(c typed) bool { return !readsExample.MatchString(c.text) }
	for _, b := range p.blocks {
		if !b.session || slices.ContainsFunc(b.commands, measures) {
			continue
		}
		if shown, now := p.lines[b.from:b.to], p.sample(t, b); !slices.Equal(shown, now) {
			t.Errorf("%s:%d: the sample is stale (make demo renews it). It shows\n%s\n\nand the output is\n%s",
				p.name, b.from+1, strings.Join(shown, "\n"), strings.Join(now, "\n"))
		}
	}
}

// write replaces the output in the page's console blocks with the current one.
func (p *page) write(t *testing.T) {
	t.Helper()
	for _, b := range slices.Backward(p.blocks) {
		if b.session {
			p.lines = slices.Replace(p.lines, b.from, b.to, p.sample(t, b)...)
		}
	}
	if err := os.WriteFile(p.name, []byte(strings.Join(p.lines, "\n")), 0o644); err != nil {
		t.Fatal(err)
	}
}

// words splits a shell line into commands and words, without comments, redirections and variable assignments.
func words(line string) (commands [][]string) {
	var now []string
	end := func() {
		for len(now) > 0 && regexp.MustCompile(`^[A-Z_]+=`).MatchString(now[0]) {
			now = now[1:]
		}
		if len(now) > 0 {
			now[0] = strings.TrimPrefix(strings.TrimPrefix(now[0], "./"), "bin/")
			commands = append(commands, now)
		}
		now = nil
	}
	for _, m := range regexp.MustCompile(`'([^']*)'|"([^"]*)"|(\s#.*)|\d?>+ *(\S+)|(\||&&|;|\$\(|\))|([^\s|;&>)$'"]+)`).FindAllStringSubmatch(line, -1) {
		switch {
		case m[5] != "":
			end()
		case m[1]+m[2]+m[6] != "":
			now = append(now, m[1]+m[2]+m[6])
		}
	}
	end()
	return commands
}

func TestWords(t *testing.T) {
	got := fmt.Sprintf("%q", words(`A=b ./bin/busbw run --x 'a b' >out 2> err | tail -3 && srun --exclude=$(paste -sd, f.txt) true # why`))
	if want := `[["busbw" "run" "--x" "a b"] ["tail" "-3"] ["srun" "--exclude="] ["paste" "-sd," "f.txt"] ["true"]]`; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}

// Every message that docs/guide/troubleshooting.md quotes is in the source.
func TestManualMessages(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(top, "docs", "guide", "troubleshooting.md"))
	var all strings.Builder
	for _, dir := range []string{"*", "*/*", "*/*/*"} {
		files, _ := filepath.Glob(filepath.Join(top, dir, "*.go"))
		for _, f := range files {
			if code, e := os.ReadFile(f); !strings.HasSuffix(f, "_test.go") && e == nil {
				all.WriteString(strings.ReplaceAll(string(code), "%%", "%"))
			}
		}
	}
	seen := 0
	for _, row := range regexp.MustCompile(`(?m)^\|([^|]*)\|`).FindAllStringSubmatch(string(text), -1) {
		for _, m := range regexp.MustCompile("`([^`]+)`").FindAllStringSubmatch(row[1], -1) {
			seen++
			for part := range strings.SplitSeq(m[1], "…") {
				if part = strings.TrimSpace(part); !strings.Contains(all.String(), part) {
					t.Errorf("nothing says %q (%s)", part, m[1])
				}
			}
		}
	}
	if err != nil || seen < 30 {
		t.Errorf("%d messages, %v", seen, err)
	}
}
