package main

import (
	"bytes"
	"context"
	"encoding/xml"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/terminal/fmtutil"
)

// junitOf returns the sorted names of a command's JUnit cases, each with those of its report and suite, and the number that failed.
func junitOf(t *testing.T, show showFunc) (names []string, failures int) {
	t.Helper()
	var out bytes.Buffer
	end := show(fmtutil.JUnitFormat, &out)
	var doc struct {
		Name     string `xml:"name,attr"`
		Failures int    `xml:"failures,attr"`
		Suites   []struct {
			Name  string `xml:"name,attr"`
			Cases []struct {
				Class string `xml:"classname,attr"`
				Name  string `xml:"name,attr"`
			} `xml:"testcase"`
		} `xml:"testsuite"`
	}
	if err := xml.Unmarshal(out.Bytes(), &doc); err != nil {
		t.Fatal(err, end)
	}
	for _, suite := range doc.Suites {
		for _, c := range suite.Cases {
			names = append(names, strings.Join([]string{doc.Name, suite.Name, c.Class, c.Name}, "/"))
		}
	}
	slices.Sort(names)
	return names, doc.Failures
}

func acceptWith(events []simcluster.Event) func(*testing.T, string) ([]string, showFunc) {
	return func(t *testing.T, path string) (_ []string, show showFunc) {
		o := measure.AcceptOptions{PairTests: defaultPairTests(), Out: path, AdaptCommand: strings.Clone}
		simulated(t, &cobra.Command{}, "", events, func(ctx context.Context, s measure.Setup) {
			got, err := measure.Accept(ctx, s, o)
			if err != nil {
				t.Fatal(err)
			}
			show = func(format string, out io.Writer) error { return measure.AcceptFormats().Write(out, format, got) }
		})
		return measure.AcceptFormats().Names(), show
	}
}

// CI servers follow a test by its name.
func TestJUnitNamesOfAPassAndOfAFailureAreTheSame(t *testing.T) {
	t.Parallel()
	const port = "CA 'mlx5_0'\n\tCA type: MT4129\n\tPort 1:\n\t\tState: Active\n\t\tPhysical state: LinkUp\n\t\tRate: 400\n"
	const check, pairs, limit = "check --rate 400 --from INPUT", "pairs --min 45 --from INPUT", "import --profile hgx-h100-ndr INPUT"
	healthy, slow := strings.ReplaceAll(pairTable(), " 24", " 48"), at(0, simcluster.SlowPort)
	logOf := func(half string) string {
		return "#  size count type redop root time algbw busbw #wrong time algbw busbw #wrong\n" +
			"8589934592 2147483648 float sum -1 " + half + " " + half + "\n# Out of bounds values : 0 OK\n# Avg bus bandwidth : 1\n"
	}
	for name, c := range map[string]struct {
		passes, fails func(*testing.T, string) ([]string, showFunc)
	}{
		"run":          {runWith("--sizes 1M --min 1", nil), runWith("--sizes 1M --min 9999", nil)},
		"link":         {linkWith(1, nil), linkWith(45, nil)},
		"pairs":        {pairsWith(nil), pairsWith(slow)},
		"a slow path":  {onText(pairs, healthy), onText(pairs, pairTable())},
		"all are slow": {onText(pairs, healthy), onText(pairs, strings.ReplaceAll(healthy, " 48", " 24"))},
		"check":        {onText(check, port), onText(check, strings.Replace(port, "400", "100", 1))},
		"import":       {onText(limit, logOf("50433.3 170.32 330.00 0")), onText(limit, logOf("72047.6 119.23 231.00 0"))},
		"accept":       {acceptWith(nil), acceptWith(slow)},
	} {
		t.Run(name, func(t *testing.T) {
			_, passes := c.passes(t, filepath.Join(t.TempDir(), "passes"))
			_, fails := c.fails(t, filepath.Join(t.TempDir(), "fails"))
			want, none := junitOf(t, passes)
			got, some := junitOf(t, fails)
			if !slices.Equal(got, want) || none != 0 || some == 0 {
				t.Errorf("%d failures in\n%s\nand %d in\n%s", none, strings.Join(want, "\n"), some, strings.Join(got, "\n"))
			}
		})
	}
}
