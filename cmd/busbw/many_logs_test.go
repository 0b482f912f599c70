package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/collectives/schedule"
)

// programLog returns a test of 8 GiB on hosts with eight H100 each.
func programLog(op schedule.Op, busbw float64, hosts ...string) string {
	const size = 8 << 30
	var b strings.Builder
	fmt.Fprintf(&b, "# Collective test starting: %s_perf\n", op)
	fmt.Fprintf(&b, "# nThread 1 nGpus 1 minBytes %d maxBytes %[1]d step: 2(factor) warmup iters: 5 iters: 20 validation: 1\n", size)
	ranks := 8 * len(hosts)
	for r := range ranks {
		fmt.Fprintf(&b, "#  Rank %d Group 0 Pid %d on %s device %d [0x1%[4]d] %s\n", r, 100+r, hosts[r/8], r%8, loggedH100)
	}
	count := size / 4
	if op != schedule.AllReduce && op != schedule.SendRecv {
		count /= ranks
	}
	factor, _ := op.BusFactor(ranks)
	half := fmt.Sprintf(" %.1f %.2f %.2f 0", size*factor/busbw/1e3, busbw/factor, busbw)
	fmt.Fprintf(&b, "%d %d float sum -1%s%[3]s\n# Out of bounds values : 0 OK\n# Avg bus bandwidth : %g\n", size, count, half, busbw)
	return b.String()
}

func TestManyLogsEndShortlyWithTheUnevenTest(t *testing.T) {
	var files []string
	dir := t.TempDir()
	for i, sendrecv := range []float64{45, 45, 12.5, 45, 45} {
		var log strings.Builder
		for _, op := range []schedule.Op{schedule.AllReduce, schedule.AllGather, schedule.ReduceScatter, schedule.AllToAll} {
			log.WriteString(programLog(op, 90, "a", "b"))
		}
		files = append(files, filepath.Join(dir, fmt.Sprintf("nccl-tests-on-two-nodes-with-eight-gpus-job%d.log", i)))
		clitest.WriteFile(t, files[i], log.String()+programLog(schedule.SendRecv, sendrecv, "a", "b"))
	}
	for _, command := range []string{"import", "report", "import --network 8x400"} {
		endingOf(t, command, files...).check(t, command, allWell, "12.50 GB/s", "job2.log")
	}
}

func TestAHungLogAmongOthersIsNamed(t *testing.T) {
	whole := programLog(schedule.AllReduce, 480, "a")
	header, _, _ := strings.Cut(whole, "\n8589934592")
	good, hung := writeLog(t, whole), filepath.Join(t.TempDir(), "stuck.log")
	clitest.WriteFile(t, hung, header+"\n# size count type redop root time algbw busbw #wrong time algbw busbw #wrong\n")
	for _, command := range []string{"import", "report"} {
		endingOf(t, command, good, hung).check(t, command, hasFailed, "stuck.log")
	}
}

func TestAProfilesOwnPortsShowASlowTestWithoutALimit(t *testing.T) {
	for gbps, isSlow := range map[float64]bool{29.5: true, 30.5: false} {
		log := programLog(schedule.AllToAll, 91, "a", "b") + programLog(schedule.SendRecv, gbps, "a", "b")
		e := endingOf(t, "import --profile hgx-h100-ndr", writeLog(t, log))
		if e.status != exitOK || strings.Contains(e.text(), "add --network; otherwise: busbw accept") != isSlow {
			t.Errorf("%g GB/s: status %d: %s", gbps, e.status, e.text())
		}
	}
}

// One table has a slow node. The other has only a slow pair, so all of its nodes pass.
func TestNoTableClearsANodeThatFailsInAnother(t *testing.T) {
	dir := t.TempDir()
	for b := range 6 {
		for a := range b {
			reduced, sent, hosts := 470.0, 45.0, []string{fmt.Sprint("gpu", a), fmt.Sprint("gpu", b)}
			switch b {
			case 5:
				reduced /= 2
			case 1:
				sent /= 4
			}
			log := programLog(schedule.AllReduce, reduced, hosts...) + programLog(schedule.SendRecv, sent, hosts...)
			clitest.WriteFile(t, filepath.Join(dir, strings.Join(hosts, "-")+".log"), log)
		}
	}
	e := endingOf(t, "pairs --from", dir)
	if e.check(t, "pairs", hasFailed, "gpu5", "sendrecv"); strings.Contains(e.text(), "passed") {
		t.Error(e.text())
	}
}
