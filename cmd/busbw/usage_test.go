package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/measure"
	"busbw/coordinator/settings"
	"busbw/reports/base/textfmt"
	"busbw/reports/store"
)

// Every command rejects flags that have no effect with --join, or none without it.
func TestFlagsThatNeedJoin(t *testing.T) {
	value := map[string]string{"nodes": "2", "ranks": "2", "wait": "1s", "wait-busy": "1s", "secret-file": "key",
		"advertise": "127.0.0.1", "iface": "lo", "bind": "127.0.0.1:0", "data-ports": "7950-7999"}
	seen := 0
	for _, c := range rootCommand().Commands() {
		if c.Flags().Lookup("join") == nil || c.Name() == "worker" { // the first worker has nobody to join
			continue
		}
		args := []string{c.Name()}
		if c.Name() == "sweep" {
			args = append(args, "--env", "NCCL_ALGO=Ring,Tree")
		}
		for name, v := range value {
			if c.Flags().Lookup(name) == nil {
				continue
			}
			seen++
			refused(t, "--join", append(args, "--"+name, v)...)
		}
		if c.Flags().Lookup("local") != nil {
			refused(t, "--local", append(args, "--join", "127.0.0.1:1", "--secret-file", "key", "--local", "2x2")...)
		}
	}
	if seen < 30 {
		t.Errorf("%d flags tried", seen)
	}
}

func refused(t *testing.T, want string, args ...string) {
	t.Helper()
	root := rootCommand()
	root.SetArgs(args)
	err := root.ExecuteContext(t.Context())
	if exitCode(err) != exitUsage || !strings.Contains(err.Error(), want) {
		t.Errorf("busbw %s: %v; want wrong use that names %s", strings.Join(args, " "), err, want)
	}
}

func TestPlural(t *testing.T) {
	for want, got := range map[string]string{"0 ranks": textfmt.Count(0, "rank"), "1 rank": textfmt.Count(1, "rank"),
		"2 launches": textfmt.Count(2, "launch"), "1 launch": textfmt.Count(1, "launch")} {
		if got != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
}

func TestFormatFlag(t *testing.T) {
	for _, args := range []string{"version --format json", "topo --root testdata --format xml"} {
		out, errs, status := clitest.Run(t, strings.Fields(args)...)
		if strings.HasSuffix(args, "xml") {
			if status != exitUsage || !strings.Contains(errs, "table, json") {
				t.Errorf("%s: exit %d, %s", args, status, errs)
			}
		} else if status != exitOK || !strings.Contains(out, `"version":"`+release+`"`) {
			t.Errorf("%s: exit %d, %s%s", args, status, out, errs)
		}
	}
	if out, errs, status := clitest.Run(t, "--version"); status != exitOK || out != "busbw "+release+"\n" {
		t.Errorf("exit %d, %q %s", status, out, errs)
	}
}

// A command's help does not refer the reader to itself.
func TestHelpDoesNotReferToItself(t *testing.T) {
	var walk func(c *cobra.Command)
	walk = func(c *cobra.Command) {
		if text := c.Long + c.UsageString(); strings.Contains(text, "("+c.CommandPath()+" --help") {
			t.Errorf("%s --help sends to itself:\n%s", c.CommandPath(), text)
		}
		for _, sub := range c.Commands() {
			walk(sub)
		}
	}
	walk(rootCommand())
}

// A typo gets a suggestion.
func TestDidYouMean(t *testing.T) {
	for args, want := range map[string]string{
		"runn":                  "did you mean busbw run?",
		"results shwo x":        "did you mean busbw results show?",
		"results list":          "to list the results, run busbw results",
		"help results list":     `unknown command "list"`,
		"xyzzy":                 `unknown command "xyzzy"; busbw --help`,
		"run --secretfile key":  "did you mean --secret-file?",
		"run --lunches 3":       "did you mean --launches?",
		"run --frobnicate-this": "unknown flag: --frobnicate-this; see",
		"accept --out d":        "did you mean --output?",
		"report --json":         "unknown flag: --json (did you mean --format json?)",
		"run --csv":             "did you mean --format csv?",
		"watch --for 2h":        "did you mean --soak?",
		"run all_reduce":        `got "all_reduce"; see busbw run --help`,
		"run .":                 "pass files with --workload",
		"version extra":         "takes no argument",
	} {
		refused(t, want, strings.Fields(args)...)
	}
	if _, errs, _ := clitest.Run(t, "acept", "--local", "2x1"); !strings.Contains(errs, "did you mean busbw accept?") {
		t.Errorf("%s", errs)
	}
}

// The environment selects the cluster if no flag does.
func TestClusterFromEnvironment(t *testing.T) {
	t.Setenv("BUSBW_JOIN", "10.0.0.1,10.0.0.2")
	t.Setenv("BUSBW_SECRET_FILE", "key")
	for args, want := range map[string]string{
		"run":                                "10.0.0.1,10.0.0.2 key",
		"run --join a --secret-file b":       "a b",
		"run --local 2x2":                    " key",
		"pairs --from x":                     " key",
		"map --from x":                       "10.0.0.1,10.0.0.2 key",
		"check --root /":                     " key",
		"topo":                               "10.0.0.1,10.0.0.2 key",
		"run --nodes 2":                      "10.0.0.1,10.0.0.2 key",
		"sweep --local 2x1 --env NCCL_ALGO=": " key",
	} {
		cmd, rest, err := rootCommand().Find(strings.Fields(args))
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.ParseFlags(rest); err != nil {
			t.Fatal(err)
		}
		c := clusterFlags{secretFile: cmd.Flag("secret-file").Value.String()}
		if cmd.Flags().Changed("join") {
			c.join, _ = cmd.Flags().GetStringSlice("join")
		}
		if err := c.resolve(cmd.Flags()); err != nil {
			t.Errorf("%s: %v", args, err)
		}
		if got := strings.Join(c.join, ",") + " " + c.secretFile; got != want {
			t.Errorf("busbw %s: %q, want %q", args, got, want)
		}
	}
	refused(t, "--local starts workers", "run", "--local", "2x2", "--join", "a")
}

// An algorithm alias is noted once.
func TestNotes(t *testing.T) {
	_, errs, status := clitest.Run(t, "run", "--local", "2x2", "--op", "Broadcast", "--algo", "ring", "--sizes", "8", "-n", "5")
	if status != exitOK || strings.Count(errs, "broadcast: ring is an alias of chain") != 1 {
		t.Errorf("exit %d\n%s", status, errs)
	}
}

func TestSweepUsage(t *testing.T) {
	for args, want := range map[string]string{
		"sweep":                            "--env NAME=VALUE,VALUE",
		"sweep --env NCCL_NVLS_ENABLE=0,1": "not a setting of the native engine",
		"sweep --env NCCL_ALGO":            "NCCL_ALGO=Ring,Tree",
		"sweep --env NCCL_ALGO=Ring,Tree --algo ring": "has no effect with --algo",
		"sweep --env NCCL_ALGO=Ring,NVLS":             "NCCL_ALGO=NVLS",
		"sweep --env NCCL_BUFFSIZE=4M":                "NCCL_BUFFSIZE=4M",
		"sweep --env NCCL_ALGO=Ring --engine cuda":    "native",
		"sweep --env NCCL_ALGO=Ring --format junit":   "table, md, json, html",
		"sweep --env NCCL_ALGO=Ring --margin x":       "--margin",
		"sweep --env NCCL_ALGO=Ring --launches -2":    "--launches",
		"sweep --matrix nowhere.yaml":                 "nowhere.yaml",
		"sweep --file x":                              "NAME=FILE",
		"sweep --env NCCL_ALGO=Ring extra":            "extra",
	} {
		cmd, out, errs := clitest.Command(t, strings.Fields(args)...)
		if err := cmd.Run(); clitest.ExitCode(err) != exitUsage || !strings.Contains(errs.String(), want) ||
			strings.Count(errs.String(), "busbw: ") != 1 {
			t.Errorf("busbw %s: exit %d, want %d and %q in one message\n%s%s", args, clitest.ExitCode(err), exitUsage, want, out, errs)
		}
	}
	dir := t.TempDir()
	m, err := json.Marshal(measure.Manifest{Format: 1, Variants: make([]settings.Variant, 2),
		Launches: 6, Budget: "40s", Flags: map[string][]string{"margin": {"7%"}, "local": {"1x2"}}})
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, store.SweepManifest), m, 0o644)); err != nil {
		t.Fatal(err)
	}
	for _, flag := range []string{"--launches=4", "--aa=1", "--seed=3", "--engine=native"} {
		cmd, _, errs := clitest.Command(t, "sweep", "--resume", dir, flag)
		if err := cmd.Run(); clitest.ExitCode(err) != exitUsage ||
			!strings.Contains(errs.String(), "omit "+strings.Split(flag, "=")[0]) {
			t.Errorf("%s: exit %d\n%s", flag, clitest.ExitCode(err), errs)
		}
	}
	if kept, err := measure.ReadManifest(dir); err != nil || marginOf(kept) != "7%" || kept.Budget != "40s" {
		t.Errorf("%+v, %v", kept, err)
	}
	cmd, _, errs := clitest.Command(t, "sweep", "--resume", "nowhere", "--env", "NCCL_ALGO=Ring")
	if err := cmd.Run(); clitest.ExitCode(err) != exitFail || !strings.Contains(errs.String(), "holds no sweep") {
		t.Errorf("exit %d\n%s", clitest.ExitCode(err), errs)
	}
}

func TestRequestRefusesRDMASetting(t *testing.T) {
	t.Setenv("NCCL_IB_TC", "256")
	if code := run(t.Context(), []string{"run"}); code != exitUsage {
		t.Errorf("NCCL_IB_TC=256: exit status %d, want %d", code, exitUsage)
	}
}
