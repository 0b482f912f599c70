//go:build linux && cgo

package e2e

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"busbw/cmd/busbw/clitest"
)

const plantedSecret = "planted-4711"

// runWithSecret runs a command in dir, and fails the test if it prints the secret. It returns what it printed.
func runWithSecret(t *testing.T, dir string, want int, args ...string) string {
	t.Helper()
	cmd, out, errs := clitest.Command(t, args...)
	cmd.Dir, cmd.Env = dir, append(cmd.Env, "OMPI_COMM_WORLD_SIZE=2", "NCCL_AUTH_TOKEN="+plantedSecret) // under mpirun, it repeats itself
	status := clitest.ExitCode(cmd.Run())
	output := out.String() + errs.String()
	if status != want || strings.Contains(output, plantedSecret) {
		t.Errorf("%q: exit %d, want %d and no secret:\n%s", args, status, want, output)
	}
	return output
}

// searchForSecret fails the test if the name or the decompressed text of a file in dir has the secret. It returns the number of files.
func searchForSecret(t *testing.T, dir string) (files int) {
	t.Helper()
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		if err == nil && strings.HasSuffix(path, ".zst") {
			text, err = zstd.DecodeTo(nil, text)
		}
		if files++; strings.Contains(path+string(text), plantedSecret) {
			t.Errorf("%s has the secret", path)
		}
		return err
	})
	if err != nil {
		t.Error(err)
	}
	return files
}

func TestNoOutputHasTheSecretOfAFlag(t *testing.T) {
	if testing.Short() {
		t.Skip("many commands")
	}
	t.Parallel()
	_, home := scriptedSSH(t)
	clitest.WriteFile(t, home+"/refuse", `echo "cannot log in with $*" >&2; exit 255`)
	dir := t.TempDir()
	run := func(want int, sshCommand, args string) string {
		t.Helper()
		return runWithSecret(t, dir, want, append(strings.Fields(args), "--ssh", "localhost", "--ssh-program", clitest.Binary(),
			"--ssh-command", sshCommand)...)
	}
	logsIn, refuses := "sh "+home+"/ssh -p "+plantedSecret, "sh "+home+"/refuse --token="+plantedSecret
	const test = " --ranks 2 --op all_reduce --sizes 8 -n 5 -w 1"
	const sweep = "sweep --launches 2 --aa 0 --env NCCL_ALGO=Tree" + test

	run(exitOK, logsIn, "run --algo ring -J pass.json --trace trace.json --format html"+test)
	for _, format := range []string{"table", "html", "junit"} {
		run(exitFound, logsIn, "run --algo ring --scope global --min 999 -J fail.json --format "+format+test)
	}
	wantAll(t, run(exitFound, logsIn, "accept --profile hgx-h100-ndr --output failed"), "--ssh-command '(redacted)'")
	run(exitOK, logsIn, sweep+" --output sweep")
	wantAll(t, runWithSecret(t, dir, exitUsage, "sweep", "--resume", "sweep"), "give --ssh-command again")
	run(exitOK, logsIn, "sweep --resume sweep")

	for _, args := range []string{"run --format junit", "accept --output absent", "check", "selftest", sweep} {
		wantAll(t, run(exitFail, refuses, args), "cannot log in with (redacted)")
	}
	run(exitFail, "SSHPASS="+plantedSecret+" sshpass -e ssh", "run --format junit")
	run(exitUsage, logsIn+" '", "run")
	run(exitUsage, logsIn, "run --ssh me:"+plantedSecret+"@localhost")
	runWithSecret(t, dir, exitUsage, "sweep", "--engine", "nccl", "--env", "FI_AUTH_TOKEN="+plantedSecret)
	if files := searchForSecret(t, dir); files < 15 {
		t.Errorf("only %d files were written", files)
	}

	// Release 0.13 stored the command whole.
	path := filepath.Join(dir, "failed", "report.json")
	report, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	clitest.WriteFile(t, path, string(bytes.ReplaceAll(report, []byte("'(redacted)'"), []byte("'"+logsIn+"'"))))
	for _, format := range []string{"table", "html", "md", "junit"} {
		for _, command := range [][]string{{"report", "failed"}, {"report", path}, {"results", "show", "failed"}} {
			runWithSecret(t, dir, exitFound, slices.Concat(command, []string{"--format", format})...)
		}
	}
}
