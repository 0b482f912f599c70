package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/accept"
	"busbw/coordinator/measure/simcluster"
	"busbw/reports/base/sliceutil"
	"busbw/reports/stats"
)

func dcgmOutput(result string) string {
	row := func(test, outcome string) string { return fmt.Sprintf("| %-25s | %-46s |\n", test, outcome) }
	return "+-----  Hardware  ----------+" + strings.Repeat("-", 48) + "+\n" + row("memory", result) + row("", "GPU0: "+result)
}

func TestOtherInputsAmendAnAcceptance(t *testing.T) {
	t.Chdir(t.TempDir())
	f := acceptFlags{format: "table"}
	f.PairTests, f.Out = defaultPairTests(), "passed"
	f.MinGBps, f.MinBothGBps = 1, 1
	simulatedPage(t, func(t *testing.T, screen *strings.Builder) error {
		return f.run(t.Context(), screen, simulatedSetup(&simcluster.Cluster{Nodes: 4, Ranks: 1}))
	})
	original, err := os.ReadFile("passed/report.json")
	must(t, err)
	pass, fail := dcgmOutput("Pass"), dcgmOutput("Fail")
	const narrowLink = "Switch: 0x00000000000000b1 leaf1:\n   7    1[  ] ==( 1X 53.125 Gbps Active/  LinkUp)==>  11    1[  ] \"a HCA-1\" ( Could be 4X)\n"
	clitest.WriteFile(t, "diag.txt", fail)
	failedCheck, _, _ := runHere(t, "check --from diag.txt --format json") // like that of a node itself, it has no name
	type files = map[string]string
	for name, c := range map[string]struct {
		files    files
		status   int
		statuses string // the first letter of each node's
	}{
		"healthy":     {files{"gpu000.txt": pass, "gpu001.txt": pass, "README": "Saved on Monday."}, exitOK, "pppp"},
		"one_file":    {files{"gpu002-dcgm.txt": fail}, exitFound, "ppfp"},
		"directories": {files{"gpu001/diag.txt": fail, "gpu002/diag.txt": pass}, exitFound, "pfpp"},
		"labels":      {files{"all.txt": "==> gpu000 <==\n" + pass + "==> gpu003 <==\n" + fail}, exitFound, "pppf"},
		"stranger":    {files{"gpu000.txt": pass, "gpu077.txt": pass}, exitFail, "pppp"},
		"no_name":     {files{"diag.txt": pass}, exitFail, "pppp"},
		"damaged":     {files{"gpu000.txt": pass, "gpu001.txt.xz": "\xfd7zXZ\x00"}, exitFail, "pupp"},
		"fabric":      {files{"gpu000/iblinkinfo.txt": narrowLink}, exitFound, "pppp"},
		"saved_check": {files{"gpu002.json": failedCheck}, exitFound, "ppfp"},
		"collected":   {files{"gpu001/gpu000.txt": pass, "gpu001/gpu077.txt": fail}, exitFail, "pppp"},
		"log":         {files{"gpu003.log": logPassed + lostGPU}, exitFound, "pppu"},
	} {
		for file, text := range c.files {
			clitest.WriteFile(t, filepath.Join(name, file), text)
		}
		final := "final-" + name
		screen, errs, status := runHere(t, "report passed "+name+" --certificate "+final)
		listed, _ := os.ReadFile(filepath.Join(final, "node_status.txt"))
		var statuses string
		var open []string
		for line := range strings.Lines(string(listed)) {
			if statuses += line[:1]; line[0] != 'p' {
				open = append(open, strings.Fields(line)[1])
			}
		}
		hasRetest := open == nil || strings.Contains(screen, "--only "+strings.Join(open, ","))
		if status != c.status || statuses != c.statuses || len(resultLine.FindAllString(screen, -1)) != 1 || !hasRetest {
			t.Errorf("%s: status %d and %q, want %d and %q:\n%s%s", name, status, statuses, c.status, c.statuses, screen, errs)
		}
		for _, format := range []string{"table", "md", "html", "junit", "prom"} {
			for _, args := range []string{"passed " + name, final} {
				out, _, status := runHere(t, "report --format "+format+" "+args)
				if err := checkAgreement(format, out, c.status, false); err != nil || status != c.status {
					t.Errorf("%s --format %s: status %d, %v", args, format, status, err)
				}
			}
		}
		junit, _ := os.ReadFile(filepath.Join(final, "junit.xml"))
		if err := checkAgreement("junit", string(junit), c.status, false); err != nil {
			t.Errorf("%s: junit.xml: %v", name, err)
		}
	}
	for _, used := range []string{"passed", "final-healthy"} {
		if _, _, status := runHere(t, "report passed one_file --certificate "+used); status != exitFail {
			t.Errorf("--certificate %s: status %d", used, status)
		}
	}
	if now, _ := os.ReadFile("passed/report.json"); !bytes.Equal(now, original) {
		t.Error("the original has changed")
	}
}

func TestACertificateNamesWhatItHasExamined(t *testing.T) {
	example, err := filepath.Abs("../../docs/examples/acceptance") // gpu005 has a bad cable
	must(t, err)
	for _, nodes := range []int{5, 6} {
		t.Chdir(t.TempDir())
		for i := range nodes {
			clitest.WriteFile(t, fmt.Sprintf("dcgm/gpu00%d.txt", i), dcgmOutput([]string{"Pass", "Fail"}[stats.Bit(i == 2)]))
		}
		screen, _, _ := runHere(t, "report "+example+" dcgm --certificate final")
		var r accept.Report
		text, _ := os.ReadFile("final/report.json")
		must(t, json.Unmarshal(text, &r))
		lacks := sliceutil.Filter(r.NotExamined, func(part string) bool { return strings.Contains(part, "DCGM") })
		if len(lacks) != 6-nodes || nodes == 5 && !strings.HasSuffix(lacks[0], "gpu005") || strings.Contains(screen, "DCGM") != (nodes == 5) {
			t.Errorf("%d files: not examined: %q", nodes, lacks)
		}
		if !slices.Equal(r.Failing(), []string{"gpu002", "gpu005"}) || !strings.Contains(screen, "--only gpu002,gpu005") ||
			strings.Count(strings.Join(r.Covered, " "), "dcgm/gpu00") != nodes {
			t.Errorf("%d files: %q fail; covered: %q\n%s", nodes, r.Failing(), r.Covered, screen)
		}
	}
}

func TestAmendingTwiceListsAFindingOnce(t *testing.T) {
	example, err := filepath.Abs("../../docs/examples/acceptance")
	must(t, err)
	t.Chdir(t.TempDir())
	clitest.WriteFile(t, "dcgm/gpu002.txt", dcgmOutput("Fail"))
	runHere(t, "report "+example+" dcgm --certificate once")
	runHere(t, "report once dcgm --certificate twice")
	var counts [][4]int
	for _, dir := range []string{"once", "twice"} {
		var r accept.Report
		text, _ := os.ReadFile(filepath.Join(dir, "report.json"))
		must(t, json.Unmarshal(text, &r))
		counts = append(counts, [4]int{len(r.Nodes[2].Findings), len(r.Failures), len(r.Causes), len(r.Covered)})
	}
	if counts[0] != counts[1] {
		t.Errorf("findings, failures, causes and what is covered: %v, and then %v", counts[0], counts[1])
	}
}
