package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/store"
)

// A log from the field becomes a table, records, and an exit status.
func TestImport(t *testing.T) {
	t.Parallel()
	log := func(name string) string {
		p, err := filepath.Abs("../../../reports/imports/testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	cmd, out, errs := clitest.Command(t, "import", "-o", "kept.jsonl", log("two-worlds-no-mpi-build.txt"))
	if err := cmd.Run(); clitest.ExitCode(err) != exitFound || !strings.Contains(out.String(), "2 runs (communicators) of 2 ranks each") || !strings.Contains(out.String(), "MPI=1") {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
	kept := filepath.Join(cmd.Dir, "kept.jsonl")
	all, warnings, err := store.ReadFile(kept)
	if err != nil || len(warnings) > 0 || len(all) != 8 || all[0].Source != "imported: nccl-tests" {
		t.Errorf("%d records, %q, %v", len(all), warnings, err)
	}
	cmd, out, errs = clitest.Command(t, "import", log("hostname-with-blank.txt"), "--format", "csv")
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK || !strings.HasPrefix(out.String(), "time,") || !strings.Contains(errs.String(), "8 ranks on NODE A") {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
	cmd, out, errs = clitest.Command(t, "import", "-")
	cmd.Stdin = strings.NewReader("hello\n")
	if err := cmd.Run(); clitest.ExitCode(err) != exitFail || !strings.Contains(errs.String(), "nccl-tests") {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
	for _, c := range []struct {
		text string // of the file
		code int
		want string
	}{
		{"", exitFail, "it is empty"},
		{"node-b:39964:40044 [0] misc/socket.cc:49 NCCL WARN socketProgress: Connection closed by remote peer node-a<57557>\n", exitFound, "no test in 1 line, 0 results"},
		{"node-b:39964:40044 [0] NCCL INFO Bootstrap : Using eth0:10.0.0.1<0>\n", exitFail, "nothing to import"},
		{readText(t, log("hash-stripped-truncated-mid-row.txt")), exitFound, "no complete row"},
	} {
		cmd, out, errs = clitest.Command(t, "import", "-")
		cmd.Stdin = strings.NewReader(c.text)
		if err := cmd.Run(); clitest.ExitCode(err) != c.code || !strings.Contains(out.String()+errs.String(), c.want) {
			t.Errorf("%.60q: %v, want exit status %d and %q\n%s%s", c.text, err, c.code, c.want, out, errs)
		}
	}
	cmd, out, errs = clitest.Command(t, "import", "-")
	cmd.Stdin = strings.NewReader(readText(t, kept))
	if err := cmd.Run(); clitest.ExitCode(err) != exitFound || !strings.Contains(out.String(), "a results file of busbw with 8 results") {
		t.Errorf("%v\n%s%s", err, out, errs)
	}
	cmd, _, errs = clitest.Command(t, "report", "nowhere.jsonl")
	if err := cmd.Run(); clitest.ExitCode(err) != exitFail || strings.Contains(errs.String(), "import") {
		t.Errorf("%v %s", err, errs)
	}
	cmd, _, errs = clitest.Command(t, "import")
	if err := cmd.Run(); clitest.ExitCode(err) != exitUsage {
		t.Errorf("%v %s", err, errs)
	}
}

func readText(t *testing.T, name string) string {
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// One Ctrl-C ends a wait for a pipe, but only after the writer's remaining output is read.
func TestImportInterrupted(t *testing.T) {
	if testing.Short() {
		t.Skip("depends on the start-up time")
	}
	for _, ends := range []bool{false, true} {
		cmd, out, errs := clitest.Command(t, "import", "-")
		in, err := cmd.StdinPipe()
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		const row = "        1024           256     float     sum      -1    10.00    0.10    0.10      0    10.00    0.10    0.10      0\n"
		if _, err := in.Write([]byte("# nThread 1 nGpus 2\n#\n# Using devices\n#  Rank  0 Group  0 Pid 1 on a device  0\n#  Rank  1 Group  0 Pid 1 on a device  1\n" + row)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(300 * time.Millisecond) // until it has installed its signal handler
		if err := cmd.Process.Signal(os.Interrupt); err != nil {
			t.Fatal(err)
		}
		if ends {
			in.Close()
		}
		err = cmd.Wait()
		if cut := strings.Contains(errs.String(), "interrupted before the end"); cut == ends {
			t.Errorf("the pipe ends: %t; it said %q", ends, errs)
		}
		if ends && !strings.Contains(out.String(), "1 KiB") {
			t.Errorf("the row was not read:\n%s%s", out, errs)
		}
		if !ends && clitest.ExitCode(err) != exitFail {
			t.Errorf("exit %d, want %d", clitest.ExitCode(err), exitFail)
		}
	}
}
