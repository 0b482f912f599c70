package main

import (
	"encoding/csv"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/base/sliceutil"
)

// plannedSheet returns the last row of a plan's sheet by its headings, and standard error with the command's error.
func plannedSheet(command string) (row map[string]string, messages string) {
	var out, errs strings.Builder
	root := rootCommand()
	root.SetOut(&out)
	root.SetErr(&errs)
	root.SetArgs(append(words(command)[0][1:], "--format", "sheet"))
	fmt.Fprintln(&errs, root.Execute())
	row = map[string]string{}
	if rows, _ := csv.NewReader(strings.NewReader(out.String())).ReadAll(); rows != nil {
		for i, heading := range rows[0] {
			row[heading] = rows[len(rows)-1][i]
		}
	}
	return row, errs.String()
}

func TestPlanAdvisesACommandThatWorks(t *testing.T) {
	var log strings.Builder
	for rank := range 64 {
		fmt.Fprintf(&log, "# Rank %d Pid 5 on n%d device %d [0x01] NVIDIA H100 80GB HBM3\n", rank, rank/8, rank%8)
	}
	log.WriteString("4294967296 1073741824 float sum -1 25000 171.80 338.23 0 25000 171.80 338.23 0\n")
	like, four := describeIn(t, log.String()), top+"/docs/examples/four-nics.yaml"
	for design, ports := range map[string]float64{
		"--what-if " + four: 4, four: 4, "--profile hgx-h100-ndr --network 4x400": 4, "--profile hgx-h100-roce --network 2x400": 2,
	} {
		_, messages := plannedSheet("busbw plan --nodes 64 --sizes 4G --like " + like + " " + design)
		command := regexp.MustCompile(`busbw plan .*`).FindString(messages)
		if command == "" || !strings.Contains(messages, fmt.Sprint(ports, "x400 ports")) {
			t.Fatalf("%s: expected its ports and a command in %q", design, messages)
		}
		row, messages := plannedSheet(command)
		busbw, _ := strconv.ParseFloat(row["busbw_gb_per_s"], 64)
		if busbw < 38*ports || busbw > 51*ports || row["network"] != fmt.Sprint(ports, "x400") ||
			strings.Contains(messages, "SHARP") || !strings.Contains(messages, "extrapolated") {
			t.Errorf("%s: %v\n%s", command, row, messages)
		}
	}
}

func TestSheetHasTheStep(t *testing.T) {
	row, _ := plannedSheet("busbw plan --profile hgx-h100-ndr --nodes 64 --step-bytes 130G --buckets 260 --compute 5s --overlap 0.8")
	number := func(column string) float64 {
		v, _ := strconv.ParseFloat(row[column], 64)
		return v
	}
	want := map[string]float64{"communication_ms": 260 * number("time_ms"), "buckets": 260, "step_bytes": 130 << 30,
		"time_high_ms": number("time_ms") * number("busbw_gb_per_s") / number("busbw_low_gb_per_s")}
	for _, end := range []string{"_ms", "_low_ms", "_high_ms"} {
		want["exposed"+end], want["step"+end] = 52*number("time"+end), 5000+52*number("time"+end)
	}
	for column, v := range want {
		if !(math.Abs(number(column)/v-1) < 0.002) {
			t.Errorf("%s is %q, expected %g", column, row[column], v)
		}
	}
}

func TestPageOfTwoDesignsLeadsWithTheRatio(t *testing.T) {
	args := []string{"--profile", "hgx-h100-ndr", "--what-if", "4x400", "--sizes", "4G"}
	ratio, _ := strconv.ParseFloat(plannedRows(t, args...)[1]["time_ratio"], 64)
	page, _, err := planned(t, append(args, "--format", "html")...)
	if heading := regexp.MustCompile(`<h1>.*`).FindString(page); ratio < 1.5 || !strings.Contains(heading, fmt.Sprintf("%.2f times", ratio)) {
		t.Errorf("%q, %v; expected the ratio %g", heading, err, ratio)
	}
}

// Two nodes at 170 GB/s ran a tree on 8 × 100 Gb/s, or a ring on twice that.
func TestNetworkSettlesAPlanFromTwoNodes(t *testing.T) {
	var log strings.Builder
	for rank := range 16 {
		fmt.Fprintf(&log, "# Rank %d Pid 5 on n%d device %d [0x01] NVIDIA H100 80GB HBM3\n", rank, rank/8, rank%8)
	}
	log.WriteString("4294967296 1073741824 float sum -1 47371 90.67 170.00 0 47371 90.67 170.00 0\n")
	command := "busbw plan --nodes 4 --sizes 4G --like " + describeIn(t, log.String())
	for _, c := range []struct {
		flags           string
		inside, outside []float64 // GB/s
	}{
		{"", []float64{92, 170}, []float64{46, 340}},
		{" --network 8x100", []float64{92}, []float64{46, 170}},
		{" --network 8x200", []float64{170}, []float64{92, 340}},
		{" --network 8x100 --what-if 4x100", []float64{46}, []float64{92}},
	} {
		row, messages := plannedSheet(command + c.flags)
		low, _ := strconv.ParseFloat(row["busbw_low_gb_per_s"], 64)
		high, _ := strconv.ParseFloat(row["busbw_high_gb_per_s"], 64)
		isInside := func(gbps float64) bool { return low <= gbps && gbps <= high }
		asksForPorts := strings.Contains(messages, "--network")
		if !sliceutil.All(c.inside, isInside) || slices.ContainsFunc(c.outside, isInside) || asksForPorts != (c.flags == "") {
			t.Errorf("%q: %g to %g GB/s\n%s", c.flags, low, high, messages)
		}
	}
}

func TestPlanPrintsACommandForEachOtherTable(t *testing.T) {
	dir := t.TempDir()
	for name, microseconds := range map[string]int{"a,1": 50000, "b": 25000} {
		var log strings.Builder
		for rank := range 32 {
			fmt.Fprintf(&log, "# Rank %d Pid 5 on n%d device %d [0x01] NVIDIA H100 80GB HBM3\n", rank, rank/8, rank%8)
		}
		fmt.Fprintf(&log, "n0:5:5 [0] NCCL INFO NCCL_MAX_CTAS set by environment to %d.\n", microseconds)
		algbw := 4294967.296 / float64(microseconds)
		half := fmt.Sprintf("%d %.2f %.2f 0", microseconds, algbw, algbw*31/16)
		clitest.WriteFile(t, dir+"/"+name+".log", log.String()+"4294967296 1073741824 float sum -1 "+half+" "+half+"\n")
	}
	command := "busbw plan --nodes 8 --sizes 4G --like " + dir
	for _, want := range []float64{50, 25} {
		row, messages := plannedSheet(command)
		if ms, _ := strconv.ParseFloat(row["time_ms"], 64); math.Abs(ms/want-1) > 0.15 {
			t.Errorf("%s: %v, want about %g ms\n%s", command, row, want, messages)
		}
		if command = regexp.MustCompile(`busbw plan .*`).FindString(messages); (command == "") != (want == 25) {
			t.Fatalf("after %g ms:\n%s", want, messages)
		}
	}
}

func TestPlanWarnsOfResultsThatReportFaults(t *testing.T) {
	log := func(nodes int, busbw float64) string {
		text, ranks := "# Collective test starting: all_reduce_perf\n", 8*nodes
		for rank := range ranks {
			text += fmt.Sprintf("# Rank %d Pid 5 on n%d device %d [0x01] NVIDIA H100 80GB HBM3\n", rank, rank/8, rank%8)
		}
		algbw := busbw * float64(ranks) / float64(2*(ranks-1))
		half := fmt.Sprintf(" %.0f %.2f %.2f 0", (4<<30)/algbw/1e3, algbw, busbw)
		return describeIn(t, text+"4294967296 1073741824 float sum -1"+half+half+"\n")
	}
	for args, want := range map[string]string{
		log(1, 470):                             "",
		log(1, 160):                             "busbw report finds something slow",
		log(4, 45):                              "", // the ports are unknown
		log(4, 350) + " --profile hgx-h100-ndr": "",
		log(4, 45) + " --profile hgx-h100-ndr":  "misses a limit",
		log(4, 45) + " --network 8x400":         "misses a limit",
		log(4, 45) + " --network 8x400 --check": "misses a limit",
	} {
		_, messages := plannedSheet("busbw plan --sizes 4G --like " + args)
		if !strings.Contains(messages, want) || strings.Contains(messages, "warning: --like") != (want != "") {
			t.Errorf("%s: expected %q in %q", args, want, messages)
		}
	}
}
