package main

import (
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

// reportOf returns the exit status and the last conclusion of busbw report.
func reportOf(files ...string) (status int, end string) {
	var out strings.Builder
	status = statusOf(renderFiles(&out, io.Discard, files, "table", false))
	return status, closingLines(out.String())
}

func TestADirectoryEndsAsItsSubdirectoriesDo(t *testing.T) {
	const passed, failed = "testdata/releases/6af551ee/acceptance", "../../docs/examples/acceptance"
	kinds := []struct {
		from, without string
		status        int
	}{
		{passed, "", exitOK}, {passed, "report.json", exitFail}, {failed, "", exitFound},
		{"../../docs/examples/series", "", exitOK}, {"testdata/releases/6af551ee/sweep", "", exitFail},
	}
	for seed := range uint64(2 * len(kinds)) {
		random := rand.New(rand.NewPCG(seed, 0))
		dir, want := t.TempDir(), exitOK
		var names []string
		// Each kind comes with the passed acceptance, and with the unfinished one.
		for i, index := range []int{int(seed) / len(kinds), int(seed) % len(kinds)} {
			kind, to := kinds[index], filepath.Join(dir, fmt.Sprint(random.IntN(100), "-", i))
			if err := os.CopyFS(to, os.DirFS(kind.from)); err != nil {
				t.Fatal(err)
			}
			if kind.without != "" {
				if err := os.Remove(filepath.Join(to, kind.without)); err != nil {
					t.Fatal(err)
				}
			}
			names, want = append(names, kind.from+" "+kind.without), max(want, kind.status)
		}
		subdirectories, _ := filepath.Glob(filepath.Join(dir, "*"))
		status, end := reportOf(dir)
		statusOfEach, endOfEach := reportOf(subdirectories...)
		if status != want || statusOfEach != want || rowsOf(end, "result") != rowsOf(endOfEach, "result") {
			t.Errorf("%q: want status %d; the directory has %d and\n%s\nits parts have %d and\n%s",
				names, want, status, end, statusOfEach, endOfEach)
		}
	}
}

// logWith returns a test with a GPU on each of hosts. Only the first prints NCCL's lines.
func logWith(hosts []string, lines ...string) string {
	text := "# Collective test starting: all_reduce_perf\n# Using devices\n"
	for rank, host := range hosts {
		text += fmt.Sprintf("#  Rank %d Group  0 Pid %d on %s device %d [0x%d8] NVIDIA H100 80GB HBM3\n", rank, 40+rank, host, rank, rank+1)
	}
	for _, line := range lines {
		text += strings.Replace(line, "NCCL ", hosts[0]+":40:41 [0] NCCL ", 1) + "\n"
	}
	return text + "#  size  count  type  redop  root  time  algbw  busbw #wrong  time  algbw  busbw #wrong\n" +
		"1048576 262144 float sum -1 100.0 10.49 10.49 0 100.0 10.49 10.49 0\n" +
		"# Out of bounds values : 0 OK\n# Avg bus bandwidth    : 10.49\n"
}

func TestMissingRDMAIsTheCauseOnlyBetweenNodes(t *testing.T) {
	const sockets = "NCCL INFO Using network Socket"
	const twoNodes = "NCCL INFO comm 0x55 rank 0 nRanks 2 nNodes 2 localRanks 1 localRank 0 MNNVL 0"
	warning := regexp.MustCompile(`(?m)^findings`)
	for line, remedy := range map[string]string{
		"NCCL INFO NET/IB : No device found.":                                      "/dev/infiniband",
		"NCCL INFO Failed to open libibverbs.so[.1]":                               "rdma-core",
		"NCCL WARN Failed to open libibverbs.so[.1]":                               "rdma-core",
		"NCCL INFO NET/OFI aws-ofi-nccl initialization failed":                     "fi_info",
		"libibverbs: Warning: couldn't open config directory '/etc/libibverbs.d'.": "ibverbs-providers",
	} {
		for name, c := range map[string]struct {
			log   string
			warns bool
		}{
			"one node":                {logWith([]string{"ash", "ash"}, line, sockets), false},
			"two nodes":               {logWith([]string{"ash", "elm"}, line, sockets), true},
			"two nodes with one name": {logWith([]string{"ash", "ash"}, line, sockets, twoNodes), true},
		} {
			file := filepath.Join(t.TempDir(), "test.log")
			clitest.WriteFile(t, file, c.log)
			status, end := reportOf(file)
			if status != exitOK || warning.MatchString(end) != c.warns || strings.Contains(rowsOf(end, "next"), remedy) != c.warns {
				t.Errorf("%s with %q: status %d and\n%s", name, line, status, end)
			}
		}
	}
}

// check and report show all findings with different flags.
func TestAdvisedFlagListsTheOtherFindings(t *testing.T) {
	d := newWorkDir(t)
	d.write("limits.txt", "ulimit -l: unlimited\n")
	for command, flag := range map[string]string{"check --from limits.txt": "--all", "report limits.txt": "--format detail"} {
		short, long := d.expect(exitOK, command), d.expect(exitOK, command+" "+flag)
		listsMore := !strings.Contains(short, "memlock") && strings.Contains(long, "memlock")
		if !strings.Contains(short, " "+flag+" lists the other findings") || !listsMore {
			t.Errorf("%s:\n%s\nwith %s:\n%s", command, short, flag, long)
		}
	}
}
