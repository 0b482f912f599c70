//go:build linux && cgo

package e2e

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/store"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl/nccltest"
)

// Neither secrets nor the workers' library are stored as settings, but a run or a sweep resumes only with both.
func TestResumeNeedsItsSecretsAndItsNCCL(t *testing.T) {
	if testing.Short() {
		t.Skip("it takes ten launches")
	}
	t.Parallel()
	const secret = "hunter2"
	secrets := []string{"NCCL_AUTH_TOKEN=" + secret, "NCCL_EXPORT_URL=https://u:" + secret + "@host.example/"}
	dir, library := t.TempDir(), nccltest.Library(t, ncclDir)
	ofVersion := func(version string) string {
		return "LD_LIBRARY_PATH=" + library + ":" + gputest.Install(t, gpuDir, "FAKECUDA_DEVICES=2", "FAKENCCL_VERSION="+version)
	}
	first, other := ofVersion("22304"), ofVersion("22707")
	run := func(line string, status int, message, nccl string, env ...string) {
		t.Helper()
		cmd, out, errs := clitest.Command(t, strings.Fields(line)...)
		cmd.Dir, cmd.Env = dir, slices.Concat(cmd.Env, env, []string{nccl})
		got := clitest.ExitCode(cmd.Run())
		if text := out.String() + errs.String(); got != status || !strings.Contains(text, message) || strings.Contains(text, secret) {
			t.Errorf("%s: exit %d, want %d with %q and no secret:\n%s", line, got, status, message, text)
		}
	}
	const flags = " --local 1x2 --engine nccl --op all_reduce --scope intra -n 1 -w 1 --sizes 1K"
	const variantFile = "/s/01-ALGO=Ring.jsonl.zst"
	run("run --output r.jsonl"+flags+",2K", exitOK, "", first, secrets...)
	keepFirstLine(t, dir+"/r.jsonl")
	run("sweep --output s --env NCCL_ALGO=Ring --launches 2 --aa 0"+flags, exitOK, "", first, secrets...)
	run("sweep --resume s", exitOK, "", other) // it is complete
	if err := os.Remove(dir + variantFile); err != nil {
		t.Fatal(err)
	}
	for file, resume := range map[string]string{"/r.jsonl": "run --resume r.jsonl" + flags + ",2K", variantFile: "sweep --resume s"} {
		run(resume, exitUsage, "NCCL_AUTH_TOKEN", first)
		run(resume, exitUsage, `now load "2.27.7"`, other, secrets...)
		run(resume, exitOK, "", first, secrets...)
		results, _, err := store.ReadFile(dir + file)
		if err != nil || len(results) != 2 {
			t.Errorf("%s: %d results, want 2; %v", file, len(results), err)
		}
		for _, r := range results {
			if r.Error != "" || strings.Contains(fmt.Sprint(r.Config), secret) {
				t.Errorf("%s: error %q, settings %q", file, r.Error, r.Config)
			}
		}
	}
	if text, err := os.ReadFile(dir + "/s/" + store.SweepManifest); err != nil || strings.Contains(string(text), secret) {
		t.Errorf("%v\n%s", err, text)
	}
}
