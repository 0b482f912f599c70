package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/pflag"

	"busbw/cmd/busbw/clitest"
	"busbw/collectives/ncclenv"
)

// helpText returns what a command prints, after checking that it fits 100 columns.
func helpText(t *testing.T, args ...string) string {
	t.Helper()
	out, errs, status := clitest.Run(t, args...)
	if status != exitOK {
		t.Fatalf("%q: exit %d: %s", args, status, errs)
	}
	for line := range strings.SplitSeq(out, "\n") {
		if width := utf8.RuneCountInString(line); width > 100 {
			t.Errorf("%q: %d columns: %s", args, width, line)
		}
	}
	return out
}

func TestMainHelpBeginsWithTheMainCommands(t *testing.T) {
	for _, args := range [][]string{nil, {"--help"}, {"-h"}, {"help"}} {
		var listed []string
		for _, row := range regexp.MustCompile(`(?m)^  ([a-z]+)  +[A-Z]`).FindAllStringSubmatch(helpText(t, args...), 6) {
			listed = append(listed, row[1])
		}
		if got, want := strings.Join(listed, " "), "check run accept sweep plan report"; got != want {
			t.Errorf("busbw %q lists %q first, expected %q", args, got, want)
		}
	}
}

func TestRunHelp(t *testing.T) {
	out := helpText(t, "run", "--help")
	if other := helpText(t, "help", "run"); other != out {
		t.Errorf("busbw help run differs:\n%s", other)
	}
	refused(t, "did you mean busbw run?", "help", "runn")
	firstScreen := strings.Join(strings.Split(out, "\n")[:30], "\n")
	for _, flag := range []string{"--join", "--secret-file", "--nodes", "--op", "--minbytes", "--maxbytes"} {
		if !strings.Contains(firstScreen, " "+flag+" ") {
			t.Errorf("%s is not in the first 30 lines", flag)
		}
	}
	runCommand().Flags().VisitAll(func(f *pflag.Flag) {
		entry := regexp.MustCompile(`(?m)^  (-\w,|   ) --` + f.Name + ` `)
		if n := len(entry.FindAllString(out, -1)); n != 1 && !f.Hidden {
			t.Errorf("--%s is listed %d times", f.Name, n)
		}
	})
	if strings.Contains(out, "NCCL_IB_TIMEOUT") || !strings.Contains(out, "busbw help nccl-variables") {
		t.Errorf("want a pointer to the NCCL variables instead of their list:\n%s", out)
	}
}

// -h is the beginning of --help. It is all of it only for a command without common flags.
func TestShortHelp(t *testing.T) {
	for _, cmd := range rootCommand().Commands() {
		if !cmd.IsAvailableCommand() {
			continue
		}
		short, long := helpText(t, cmd.Name(), "-h"), helpText(t, cmd.Name(), "--help")
		want := long
		if len(commonFlags(cmd)) > 0 {
			want, _, _ = strings.Cut(long, "Other flags:\n")
			want, _, _ = strings.Cut(want, "Connection flags:\n")
			want += `Run "busbw ` + cmd.Name() + ` --help" for all flags and details.` + "\n"
		}
		if short != want {
			t.Errorf("busbw %s -h prints\n%s\nexpected\n%s", cmd.Name(), short, want)
		}
	}
}

func TestNCCLVariablesTopic(t *testing.T) {
	words := strings.Join(strings.Fields(helpText(t, "help", "nccl-variables")), " ")
	for _, s := range ncclenv.All() {
		if !strings.Contains(words, " "+s.Name+" ") {
			t.Errorf("%s is missing", s.Name)
		}
	}
	if want := "NCCL_IB_RETRY_CNT retry count (default 7)"; !strings.Contains(words, want) {
		t.Errorf("%q is missing", want)
	}
	if out, _, _ := clitest.Run(t, "--help"); !strings.Contains(out, "nccl-variables") {
		t.Errorf("busbw --help does not list the topic:\n%s", out)
	}
}

// The help of every command fits, lists each flag once, and has the connection flags in one section.
func TestHelpOfEveryCommand(t *testing.T) {
	top := helpText(t, "help")
	for all := rootCommand().Commands(); len(all) > 0; all = append(all[1:], all[0].Commands()...) {
		cmd := all[0]
		if !cmd.IsAvailableCommand() {
			continue
		}
		path := strings.Fields(cmd.CommandPath())[1:]
		if !strings.Contains(top, "\n  "+path[0]+" ") {
			t.Errorf("busbw help lacks %s", path[0])
		}
		out := helpText(t, append(path, "--help")...)
		_, connection, _ := strings.Cut(out, "Connection flags:")
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			entry := regexp.MustCompile(`(?m)^  (-\w,|   ) --` + f.Name + ` `)
			if n := len(entry.FindAllString(out, -1)); n != 1 && !f.Hidden {
				t.Errorf("%s: --%s is listed %d times", path, f.Name, n)
			}
			if f.Name == "advertise" && !entry.MatchString(connection) {
				t.Errorf("%s: --advertise is not among the connection flags", path)
			}
		})
	}
}

func TestPerftestNamesOfFlags(t *testing.T) {
	for _, c := range [][3]string{{"link", "size", "bytes"}, {"link", "duration", "time"}} {
		cmd, _, _ := rootCommand().Find(c[:1])
		if err := cmd.ParseFlags([]string{"--" + c[1], "0"}); err != nil || !cmd.Flags().Changed(c[2]) {
			t.Errorf("%s --%s does not set --%s: %v", c[0], c[1], c[2], err)
		}
	}
}

func TestChartHasTheRelease(t *testing.T) {
	chart, err := os.ReadFile("../../docs/deploy/kubernetes/helm/Chart.yaml")
	if err != nil || !strings.Contains(string(chart), `appVersion: "`+release+`"`) {
		t.Errorf("%v; want release %s in\n%s", err, release, chart)
	}
}

// Whatever the command, its examples come after one short paragraph and before all flags.
func TestHelpBeginsWithExamples(t *testing.T) {
	for all := rootCommand().Commands(); len(all) > 0; all = append(all[1:], all[0].Commands()...) {
		cmd := all[0]
		if !cmd.IsAvailableCommand() {
			continue
		}
		var out strings.Builder
		cmd.SetOut(&out)
		cmd.HelpFunc()(cmd, nil)
		before, _, found := strings.Cut(out.String(), "\nExamples:\n")
		if lines := strings.Count(before, "\n"); !found || lines > 9 {
			t.Errorf("%s: examples %v, after %d lines", cmd.CommandPath(), found, lines)
		}
		for paragraph := range strings.SplitSeq(cmd.Long, "\n\n") {
			if !strings.Contains(out.String(), strings.TrimSpace(paragraph)) {
				t.Errorf("%s: the help lacks %q", cmd.CommandPath(), paragraph)
			}
		}
		for _, name := range commonFlags(cmd) {
			if cmd.Flag(name) == nil {
				t.Errorf("%s has no flag --%s", cmd.CommandPath(), name)
			}
		}
	}
}

// A command lists a flag of nccl-tests only if it accepts a value other than the default.
func TestHelpListsNoRefusedFlag(t *testing.T) {
	for _, command := range []string{"run", "sweep"} {
		help := helpText(t, command, "--help")
		for _, n := range new(caseFlags).ncclTestsTable() {
			if !n.rare || !strings.Contains(help, " --"+n.name()+" ") {
				continue
			}
			value := "1"
			if n.bounds != nil {
				value = strconv.Itoa(min(2, n.bounds[1]))
			} else if n.letter == "J" {
				value = filepath.Join(t.TempDir(), "a.json")
			}
			// Sizes are checked after the flags of nccl-tests, and nothing starts.
			_, errs, _ := clitest.Run(t, command, "-"+n.letter, value, "--sizes", "none")
			if !strings.Contains(errs, `"none"`) {
				t.Errorf("%s lists -%s, but says: %s", command, n.letter, errs)
			}
		}
	}
}

func TestPlainAcceptSaysWhatAVerdictNeeds(t *testing.T) {
	for args, want := range map[string]bool{
		"": true, "--bytes 1M": true, "--local 2x1": false, "--min 1": false, "--min-both 1": false, "--profile auto": false,
	} {
		// It ends before any worker starts, because the directory cannot be created.
		_, errs, _ := clitest.Run(t, append([]string{"accept", "--output", os.DevNull + "/a"}, strings.Fields(args)...)...)
		first, _, _ := strings.Cut(errs, "\n")
		if got := strings.Contains(first, "A verdict needs"); got != want {
			t.Errorf("accept %s: %s", args, errs)
		}
	}
}
