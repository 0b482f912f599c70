//go:build linux && cgo

package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/measure/sweeptest"
	"busbw/reports/record"
)

// withConfFile runs a command on one small size, for a user who has these lines in ~/.nccl.conf. It returns the
// command's directory and output.
func withConfFile(t *testing.T, conf, line string, env ...string) (dir, output string) {
	t.Helper()
	home := t.TempDir()
	clitest.WriteFile(t, filepath.Join(home, ".nccl.conf"), conf)
	cmd, out, errs := clitest.Command(t, strings.Fields(line+" --local 1x2 --op all_reduce --scope global --sizes 32K -n 2 -w 1")...)
	cmd.Env = slices.Concat(cmd.Env, []string{"HOME=" + home}, env)
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s%s", err, out, errs)
	}
	return cmd.Dir, out.String() + errs.String()
}

// Both engines apply the user's file, the command's environment goes first, and the file cannot take NCCL's log away.
func TestConfFileAppliesToBothEngines(t *testing.T) {
	t.Parallel()
	if !onNCCL(t, "FAKENCCL_VERSION=23004") {
		return
	}
	dir, output := withConfFile(t, "NCCL_ALGO=Tree\nNCCL_PROTO=LL\nNCCL_DEBUG=WARN\n", "run --engine native,nccl", "NCCL_PROTO=LL128")
	results := clitest.Results(t, dir)
	if len(results) != 2 {
		t.Fatalf("%d results:\n%s", len(results), output)
	}
	native, nccl := results[0], results[1]
	if native.Algorithm != "tree" || nccl.Effective[record.NCCLAlgorithm] != "Tree" || nccl.Effective[record.NCCLProtocol] != "LL128" {
		t.Errorf("the native engine ran %s, and NCCL %v", native.Algorithm, nccl.Effective)
	}
	for _, r := range results {
		if len(r.Defaults) != 1 || r.Defaults[0].Name != "NCCL_ALGO" || r.Defaults[0].Unused {
			t.Errorf("%s lists %+v", r.Engine, r.Defaults)
		}
	}
}

func TestSweepUnsetsAVariableOfAFile(t *testing.T) {
	if testing.Short() {
		t.Skip("twelve launches")
	}
	t.Parallel()
	if !onNCCL(t, "FAKENCCL_VERSION=23004") {
		return
	}
	named := filepath.Join(t.TempDir(), "job.conf")
	clitest.WriteFile(t, named, "NCCL_ALGO=Tree\n")
	for _, c := range []struct{ engine, home, named string }{
		{engine: "nccl", home: "NCCL_ALGO=Tree\n"},
		{engine: "nccl", home: "NCCL_ALGO=Ring\n", named: named},
		{engine: "native", home: "NCCL_ALGO=Tree\n"},
	} {
		dir, output := withConfFile(t, c.home, "sweep --aa 0 --launches 2 --output s --env NCCL_ALGO= --engine "+c.engine, "NCCL_CONF_FILE="+c.named)
		s, err := sweeptest.Read(filepath.Join(dir, "s"))
		if err != nil || len(s.Trials()) != 2 {
			t.Fatalf("%+v: %v\n%s", c, err, output)
		}
		for i, trial := range s.Trials() {
			r, isBaseline := trial.Results[0], i == 0
			ranTree := r.Algorithm == "tree" || r.Effective[record.NCCLAlgorithm] == "Tree"
			isListed := slices.ContainsFunc(r.Defaults, func(d record.NodeSetting) bool { return d.Name == "NCCL_ALGO" })
			if ranTree != isBaseline || isListed != isBaseline {
				t.Errorf("%+v: %s ran %s, %v, and lists %+v", c, trial.Name, r.Algorithm, r.Effective, r.Defaults)
			}
		}
	}
}

// After the file has changed, neither a run nor a sweep goes on, and compare names the change.
func TestAChangedFileIsAnotherSetting(t *testing.T) {
	if testing.Short() {
		t.Skip("many launches")
	}
	t.Parallel()
	if !onNCCL(t, "FAKENCCL_VERSION=23004") {
		return
	}
	const flags = " --engine nccl --local 1x2 --op all_reduce --scope global --sizes 1K -n 2 -w 1"
	home := t.TempDir()
	expect := func(want int, algorithm, line string) string {
		t.Helper()
		clitest.WriteFile(t, filepath.Join(home, ".nccl.conf"), "NCCL_ALGO="+algorithm)
		cmd, out, errs := clitest.Command(t, strings.Fields(line)...)
		cmd.Dir, cmd.Env = home, append(cmd.Env, "HOME="+home)
		if got := clitest.ExitCode(cmd.Run()); got != want {
			t.Errorf("%s with %s: exit %d, expected %d\n%s%s", line, algorithm, got, want, out, errs)
		}
		return out.String()
	}
	expect(0, "Tree", "run --launches 2 --output tree.jsonl"+flags)
	expect(0, "Ring", "run --output ring.jsonl"+flags)
	if out := expect(0, "", "compare tree.jsonl ring.jsonl"); !strings.Contains(out, "NCCL_ALGO: Tree → Ring") {
		t.Error(out)
	}
	keepFirstLine(t, filepath.Join(home, "tree.jsonl"))
	expect(exitUsage, "Ring", "run --launches 2 --resume tree.jsonl"+flags)
	expect(exitUsage, "Ring", "run --soak 1s --resume tree.jsonl"+flags)
	expect(0, "Tree", "run --launches 2 --resume tree.jsonl"+flags)

	expect(0, "Tree", "sweep --aa 0 --launches 2 --output s --env NCCL_PROTO=LL"+flags)
	files, _ := filepath.Glob(filepath.Join(home, "s", "*LL*.jsonl*"))
	if len(files) != 1 || os.Truncate(files[0], 0) != nil { // as if it had ended before this variant
		t.Fatalf("the files of the variant: %q", files)
	}
	expect(exitUsage, "Ring", "sweep --local 1x2 --resume s")
	expect(0, "Tree", "sweep --local 1x2 --resume s")
}
