package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/testkit/skiptest"
)

// Every command has a manual page that lists its flags and that troff renders without warnings.
func TestManPages(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "man1")
	if _, errs, status := clitest.Run(t, "man", "--output", dir); status != exitOK {
		t.Fatalf("exit %d: %s", status, errs)
	}
	pages, _ := filepath.Glob(filepath.Join(dir, "busbw*.1"))
	if len(pages) < 18 {
		t.Errorf("%d pages", len(pages))
	}
	text, err := os.ReadFile(filepath.Join(dir, "busbw-run.1"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{".TH BUSBW\\-RUN 1", ".SH DESCRIPTION\n", ".B \\-\\-secret\\-file STRING\n",
		".SH EXAMPLES\n", "busbw(1)"} {
		if !strings.Contains(string(text), want) {
			t.Errorf("busbw-run.1 has no %q", want)
		}
	}
	text, err = os.ReadFile(filepath.Join(dir, "busbw-nccl-variables.1"))
	if err != nil || !strings.Contains(string(text), "NCCL_IB_TIMEOUT") {
		t.Errorf("no page lists the NCCL variables: %v", err)
	}
	if got, want := roff(".x 'a'\\\n'-b"), "\\&.x \\(aqa\\(aq\\e\n\\(aq\\-b"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	man, err := exec.LookPath("man")
	if err != nil {
		skiptest.Missing(t, "man is not installed")
	}
	for _, p := range skiptest.First(2, pages) {
		cmd := exec.Command(man, "--warnings", "-l", p)
		cmd.Env = append(os.Environ(), "MANWIDTH=150", "LC_ALL=C.UTF-8", "MANPAGER=cat", "MAN_KEEP_FORMATTING=")
		var errs strings.Builder
		cmd.Stderr = &errs
		if out, err := cmd.Output(); err != nil || errs.Len() > 0 || !strings.Contains(string(out), "SEE ALSO") {
			t.Errorf("%s: %v: %s", filepath.Base(p), err, errs.String())
		}
	}
	refused(t, "did you mean busbw run?", "man", "runn")
}

func TestCompletion(t *testing.T) {
	for args, want := range map[string]string{
		"wor":                     "worker\t",
		"run --secret":            "--secret-file",
		"run --op all_reduce,br":  "all_reduce,broadcast",
		"report --format j":       "json",
		"run --engine native,nc":  "native,nccl",
		"pairs --engine nc":       "nccl",
		"accept --profile hgx-h":  "hgx-h100-ndr",
		"accept --profile ./":     ":0\n", // the shell completes a file
		"profile show hgx-h":      "hgx-h100-ndr",
		"results show --format j": "json",
		"accept --format ju":      "junit",
		"check --format j":        "json",
		"plan --metric b":         "busbw",
		"completion z":            "zsh",
		"man ru":                  "run\t",
	} {
		if out, errs, _ := clitest.Run(t, append([]string{"__complete"}, strings.Fields(args)...)...); !strings.Contains(out, want) {
			t.Errorf("busbw %s<TAB>: %q%s; want %q", args, out, errs, want)
		}
	}
	for _, shell := range []string{"bash", "zsh", "fish"} {
		out, errs, status := clitest.Run(t, "completion", shell)
		if status != exitOK || !strings.Contains(out, "busbw") {
			t.Errorf("%s: exit %d, %s", shell, status, errs)
		}
		if path, err := exec.LookPath(shell); err == nil {
			cmd := exec.Command(path, "-n")
			cmd.Stdin = strings.NewReader(out)
			if said, err := cmd.CombinedOutput(); err != nil {
				t.Errorf("%s: %v: %s", shell, err, said)
			}
		}
	}
	refused(t, "bash, zsh, fish", "completion", "tcsh")
}
