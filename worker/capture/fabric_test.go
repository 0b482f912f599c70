package capture

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/hardware/findingid"
	"busbw/reports/inputs"
	"busbw/reports/record"
)

// expectFindings compares the findings that are not passes with want. Each of want is the start of
// "verdict subject: got".
func expectFindings(t *testing.T, found []record.Finding, want ...string) {
	t.Helper()
	var got []string
	for _, f := range found {
		if f.Verdict != record.Pass && f.Verdict != record.NA {
			got = append(got, fmt.Sprintf("%s %s: %s; expected %s", f.Verdict, f.Subject, f.Got, f.Want))
		}
	}
	slices.Sort(got)
	if len(found) == 0 || !slices.EqualFunc(got, slices.Sorted(slices.Values(want)), strings.HasPrefix) {
		t.Errorf("got %d findings, with\n%s\nwant\n%s", len(found), strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

// errorRows returns the rows of ibqueryerrors for switch n, with one for each port from 1 on.
func errorRows(n int, sum string, ports ...string) string {
	text := fmt.Sprintf("Errors for 0xa%d \"leaf%d\"\n   GUID 0xa%d port ALL: %s\n", n, n, n, sum)
	for i, counters := range ports {
		text += fmt.Sprintf("   GUID 0xa%d port %d: %s\n", n, i+1, counters)
	}
	return text
}

func errorSummary(devices int) string {
	return fmt.Sprintf("\n## Summary: %d nodes checked, 1 bad nodes found\n"+
		"##          %d ports checked, 1 ports have errors beyond threshold\n## Thresholds: \n## Suppressed:\n", devices, 4*devices)
}

// saveReadings writes texts to files whose names sort against their order, and returns the paths.
func saveReadings(t *testing.T, texts ...string) (files []string) {
	t.Helper()
	dir := t.TempDir()
	for i, name := range []string{"before.txt", "after.txt"} {
		file := filepath.Join(dir, name)
		if err := os.WriteFile(file, []byte(texts[i]), 0o644); err != nil {
			t.Fatal(err)
		}
		saved := time.Unix(1e9+int64(i), 0)
		if err := os.Chtimes(file, saved, saved); err != nil {
			t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

func TestTwoReadingsOfCounters(t *testing.T) {
	one := func(n int, counters string) string { return errorRows(n, counters, counters) }
	end := errorSummary(40)
	with := func(old, replacement string) string { return strings.Replace(end, old, replacement, 1) }
	const few, many, wait = "[PortRcvErrors == 37]", "[PortRcvErrors == 90 (90.000)]", "[PortXmitWait == 5]"
	const leaf1, leaf2 = "leaf1 GUID 0xa1 port 1", "leaf2 GUID 0xa2 port 1"
	const perfquery = "# Port counters: Lid %d port 1 (CapMask: 0x5A00)\nPortRcvErrors:...................%d\n"
	for name, c := range map[string]struct {
		before, after string
		want          []string
	}{
		"no errors":  {end, end, nil},
		"old errors": {one(1, few) + end, one(1, few+wait) + end, nil},
		"increase":   {one(1, few) + end, one(1, many) + end, []string{"fail " + leaf1 + " port_rcv_errors: +53"}},
		"new counter": {one(1, few) + end, one(1, "[LinkErrorRecoveryCounter == 3] "+few) + end,
			[]string{"fail " + leaf1 + " link_error_recovery: +3"}},
		"new device":   {one(1, few) + end, one(2, many) + one(1, few) + end, []string{"fail " + leaf2 + " port_rcv_errors: +90"}},
		"first errors": {end, one(2, many) + end, []string{"fail " + leaf2 + " port_rcv_errors: +90"}},
		"a device left": {end, one(2, "[LinkDownedCounter == 1]") + errorSummary(39),
			[]string{"fail " + leaf2 + " link_downed: +1", "unknown fabric"}},
		"a device joined": {errorSummary(39), one(2, many) + end, []string{"warn " + leaf2 + " port_rcv_errors: +90"}},
		"no summaries":    {one(1, few), one(1, few) + one(2, many), []string{"fail " + leaf2 + " port_rcv_errors: +90"}},
		"only the sum":    {errorRows(1, few), errorRows(1, many), []string{"fail leaf1 GUID 0xa1 port ALL port_rcv_errors: +53"}},
		"cleared":         {one(1, many) + end, one(1, few) + end, []string{"fail " + leaf1 + " port_rcv_errors: +37"}},
		"wrong order":     {one(1, many) + end, end, []string{"unknown fabric: the errors of 1 port are missing"}},
		"other subnet":    {errorSummary(8), one(2, many) + end, []string{"unknown " + leaf2 + ": nonzero"}},
		"two subnets":     {one(1, few) + end, one(2, many) + end, []string{"unknown " + leaf1, "unknown " + leaf2}},
		"threshold": {with("Thresholds: ", "Thresholds: [PortRcvErrors = 10][VL15Dropped = 100]"), one(1, many) + end,
			[]string{"fail " + leaf1 + " port_rcv_errors: +80"}},
		"suppressed": {with("Suppressed:", "Suppressed: PortRcvErrors"), one(1, many+wait) + end, nil},
		"failed queries": {with("## Supp", "##          2 PMA query failures\n## Supp"), one(1, many) + end,
			[]string{"warn " + leaf1 + " port_rcv_errors: +90", "unknown fabric: failed queries: 2"}},
		"perfquery": {fmt.Sprintf(perfquery, 5, 0), fmt.Sprintf(perfquery, 5, 7),
			[]string{"fail LID 5 port 1 port_rcv_errors: +7"}},
		"perfquery, two LIDs": {fmt.Sprintf(perfquery, 5, 0), fmt.Sprintf(perfquery, 6, 7), []string{"unknown LID 6 port 1"}},
		"ethtool": {"  rx_crc_errors_phy: 1\n", "  rx_crc_errors_phy: 3\n",
			[]string{"fail network interface rx_crc_errors_phy: +2"}},
	} {
		t.Run(name, func(t *testing.T) {
			expectFindings(t, Judge(c.before+c.after, 0), c.want...)
			expectFindings(t, Judge("=== before ===\n"+c.before+"=== after ===\n"+c.after, 0), c.want...)
			files := saveReadings(t, c.before, c.after)
			for _, names := range [][]string{files, {filepath.Dir(files[0])}} {
				tree, err := inputs.Find(names, nil)
				if err != nil {
					t.Fatal(err)
				}
				found, err := CheckFiles(sliceutil.Map(tree.Files, func(s textio.Source) File { return ReadFile(s, 0) }), CheckOptions{})
				if err != nil {
					t.Fatal(err)
				}
				isDoubt := func(f record.Finding) bool { return f.ID == findingid.Launch }
				expectFindings(t, slices.DeleteFunc(found, isDoubt), c.want...)
			}
		})
	}
}

// The texts are those of infiniband-diags 44 on ibsim, where a switch drops the queries.
func TestWhatASweepMissedDoesNotPass(t *testing.T) {
	summary := func(devices, ports int) string {
		return fmt.Sprintf("\n## Summary: %d nodes checked, 0 bad nodes found\n"+
			"##          %d ports checked, 0 ports have errors beyond threshold\n## Thresholds: \n## Suppressed:\n", devices, ports)
	}
	const timeout = "./libibnetdisc/query_smp.c:186; umad (DR path slid 0; dlid 0; 0,1,33,3 Attr %s:0) bad status 110; Connection timed out\n"
	const wait = "[PortXmitWait == 5]"
	whole, busy := summary(28, 784), errorRows(1, wait, wait)
	failed := strings.Replace(whole, "## Supp", "##          1 PMA query failures\n## Supp", 1)
	for name, c := range map[string]struct {
		text string
		want record.Verdict
	}{
		"whole":                       {whole, record.Pass},
		"whole twice":                 {busy + whole + busy + whole, record.Pass},
		"one switch":                  {summary(1, 64), record.Pass},
		"all adapters":                {summary(16, 16), record.Pass},
		"a device joined":             {summary(27, 783) + whole, record.Pass},
		"two subnets":                 {busy + whole + errorRows(2, wait, wait) + summary(9, 200), record.Pass},
		"a vendor's attribute":        {fmt.Sprintf(timeout, "0xff90") + whole, record.Pass},
		"nothing":                     {summary(0, 0), record.Unknown},
		"nothing twice":               {summary(0, 0) + summary(0, 0), record.Unknown},
		"only the own adapter":        {"Errors for \"gpu00 mlx5_0\"\n   GUID 0x100001 port 1: " + wait + "\n" + summary(1, 1), record.Unknown},
		"nothing before":              {summary(0, 0) + whole, record.Unknown},
		"nothing after":               {whole + summary(0, 0), record.Unknown},
		"an adapter is missing after": {whole + summary(27, 783), record.Unknown},
		"a leaf is missing after":     {whole + summary(25, 718), record.Unknown},
		"the same with rows":          {busy + whole + busy + summary(25, 718), record.Unknown},
		"cut off":                     {busy + whole + busy, record.Unknown},
		"a failed query":              {whole + failed, record.Unknown},
		"a failed discovery":          {fmt.Sprintf(timeout, "0x11") + summary(25, 718), record.Unknown},
	} {
		found := Judge(c.text, 0)
		passes := slices.ContainsFunc(found, func(f record.Finding) bool { return f.Verdict == record.Pass })
		if len(found) == 0 || record.Worst(found) != c.want || passes != (c.want == record.Pass) {
			t.Errorf("%s: want only %s, got %+v", name, c.want, found)
		}
	}
}

func TestCountersOfTwoNodesAreNotCompared(t *testing.T) {
	const line = "/sys/class/infiniband/mlx5_0/ports/1/counters/port_rcv_errors:%d\n"
	expectFindings(t, Judge(fmt.Sprintf("==> gpu1 <==\n"+line+"==> gpu2 <==\n"+line, 0, 4), 0), "unknown mlx5_0 port 1")
	expectFindings(t, Judge(fmt.Sprintf("## Good node\n"+line+"## Bad node\n"+line, 0, 4), 0), "unknown mlx5_0 port 1")
}

func TestFlappingLinkInOneReading(t *testing.T) {
	const often = "[LinkDownedCounter == 41]"
	expectFindings(t, Judge(errorRows(1, often, often)+errorSummary(40), 0), "warn leaf1 GUID 0xa1 port 1: the link went down 41 times")

	rebooted, want := "", []string{}
	for n := range 4 {
		rebooted += errorRows(n, often, often)
		want = append(want, fmt.Sprintf("unknown leaf%d", n))
	}
	expectFindings(t, Judge(rebooted+errorSummary(40), 0), want...)
}

// portList returns the ibnetdiscover -p of six hosts with two NICs. rates holds those that differ from 4x HDR.
func portList(lid int, rates map[string]string) (text string) {
	for i := range 12 {
		name := fmt.Sprintf("gpu%d mlx5_%d", i/2, i%2)
		rate := rates[name]
		if rate == "" {
			rate = "4x HDR"
		}
		text += fmt.Sprintf("CA %d 1 0xb%d %s - SW %d %d 0xa1 ( '%s' - 'leaf1' )\n", lid*(i+2), i, rate, lid, i+1, name)
	}
	return text
}

func TestSlowHostPorts(t *testing.T) {
	const edr = "4x EDR"
	for name, c := range map[string]struct {
		rates map[string]string
		want  []string
	}{
		"healthy": {nil, nil},
		"equal rates": {map[string]string{"gpu1 mlx5_0": edr, "gpu2 mlx5_1": "2x HDR"},
			[]string{"fail gpu1 mlx5_0", "fail gpu2 mlx5_1"}},
		"two degraded links": {map[string]string{"gpu1 mlx5_0": edr, "gpu2 mlx5_1": edr},
			[]string{"fail gpu1 mlx5_0", "fail gpu2 mlx5_1"}},
		"a host of slow NICs": {map[string]string{"gpu1 mlx5_0": edr, "gpu1 mlx5_1": edr},
			[]string{"warn gpu1 mlx5_0", "warn gpu1 mlx5_1"}},
	} {
		t.Run(name, func(t *testing.T) { expectFindings(t, Judge(portList(1, c.rates), 0), c.want...) })
	}

	const row = "Ca 1 \"H-b%d\" # \"gpu%[1]d mlx5_0\"\n[1](b%[1]d) \"S-a1\"[%[1]d] # lid %[1]d lmc 0 \"leaf1\" lid 9 %s\n"
	topology := fmt.Sprintf(row, 1, "4xHDR") + fmt.Sprintf(row, 2, "4xHDR") + fmt.Sprintf(row, 3, "1xHDR")
	expectFindings(t, Judge(topology, 0), "fail gpu3 mlx5_0 port 1: 1X HDR")

	remark := strings.Replace(linkRows("4X 25.78125 Gbps Active/ LinkUp"), "( )", "( Could be 53.125 Gbps)", 1)
	expectFindings(t, Judge(remark, 0), "warn node01 mlx5_0 port 1: 4X EDR, 100 Gb/s; expected 53.125 Gbps, which both ends support")
}

func TestNoSubnetManagerIsOneFailure(t *testing.T) {
	const waiting = "4X 53.125 Gbps Initialize/ LinkUp"
	expectFindings(t, Judge(linkRows(waiting, waiting, waiting, "1X 53.125 Gbps Initialize/ LinkUp"), 0),
		"fail fabric: no subnet manager has configured 4 of the 4 ports", "fail node04 mlx5_0 port 1: 1X HDR")
	expectFindings(t, Judge(portList(0, nil), 0), "fail fabric: no subnet manager")
}

func TestDiagnet(t *testing.T) {
	const ruler = "---------------------------------------------\n"
	summary := func(warnings, errors int) string {
		return fmt.Sprintf("\n"+ruler+"Summary\n-I- Stage                  Warnings   Errors     Comment\n"+
			"-I- Discovery              %d          0\n-I- Speed / Width checks   0          %d\n", warnings, errors)
	}
	const narrow = "-E- Links Width Check finished with errors  \n" +
		"-E- Link: gpu7/mlx5_4/P1<-->leaf2/U1/P30 - Unexpected actual link width 1x\n"
	const link = "fail gpu7 mlx5_4 port 1 to leaf2 port 30: Unexpected actual link width 1x"
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"healthy": {ruler + "Discovery\n-I- Fabric Discover finished successfully\n" + summary(0, 0), nil},
		"link":    {narrow + summary(0, 1), []string{link}},
		"not printed": {ruler + "Speed / Width checks  \n" + narrow + summary(0, 15),
			[]string{link, "fail Speed / Width checks: 15 errors"}},
		"summary":    {summary(3, 0), []string{"warn Discovery: 3 warnings"}},
		"no details": {"-W- FW Check finished with warnings\n", []string{"warn FW Check: finished with warnings"}},
		"truncated":  {"-I- Lids Check finished successfully\n", []string{"warn ibdiagnet: the summary is missing"}},
		"counter": {`-E- leaf2/U1/P3 - "symbol_error_counter" increased during the run (difference value=9,difference allowed threshold=1)`,
			[]string{"fail leaf2 port 3 symbol_error_counter"}},
		"device": {"-W- gpu7/mlx5_4 - Node has FW version 1\n" + summary(1, 0), []string{"warn gpu7 mlx5_4: Node has FW"}},
		"unknown form": {"-E- Future Check finished with errors\n-E- something new\n   limit : 5\n-W- and more\n",
			[]string{"fail Future Check: something new; limit : 5", "warn Future Check: and more"}},
		"another tool": {"$ ibdiagnet\n" + narrow + "$ mlxlink -d mlx5_9\n-E- Unknown register\n", []string{link}},
	} {
		t.Run(name, func(t *testing.T) { expectFindings(t, Judge(c.text, 0), c.want...) })
	}
	if found := Judge("-E- Unknown register\n", 0); len(found) > 0 {
		t.Errorf("an error of another tool: %+v", found)
	}

	var many strings.Builder
	for i := range 1000 {
		fmt.Fprintf(&many, "-W- leaf/U1/P%d - too hot\n", i)
	}
	if found := Judge(many.String(), 0); len(found) != 257 || found[256].Got != "744 more warnings" {
		t.Errorf("1000 warnings: got %d findings", len(found))
	}
}
