//go:build linux && cgo

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
)

const shortNCCLRun = "run --engine nccl --op all_reduce --scope global -n 3 -w 1 --no-rotate "

// loggers returns the process of each rank in a log of the fake NCCL.
func loggers(log string) map[int]int {
	text, _ := os.ReadFile(log)
	pids := map[int]int{}
	for _, m := range regexp.MustCompile(`fakehost:(\d+):\d+ \[(\d+)\]`).FindAllStringSubmatch(string(text), -1) {
		rank, _ := strconv.Atoi(m[2])
		pids[rank], _ = strconv.Atoi(m[1])
	}
	return pids
}

// Both layouts give one log and the same record. A result of an earlier release is threads.
func TestLayouts(t *testing.T) {
	if testing.Short() {
		t.Skip("four launches")
	}
	t.Parallel()
	if !onNCCL(t) {
		return
	}
	dir := t.TempDir()
	run := func(args string) string {
		cmd, out, errs := clitest.Command(t, strings.Fields(args)...)
		cmd.Dir, cmd.Env = dir, append(cmd.Env, "NCCL_DEBUG=INFO", "NCCL_DEBUG_FILE="+filepath.Join(dir, "log"))
		_ = cmd.Run()
		return out.String() + errs.String()
	}
	stored := func(name string) string {
		text, _ := os.ReadFile(filepath.Join(dir, name))
		return string(text)
	}
	channels := map[string]string{record.Processes: "P2P/CUMEM × 2", record.Threads: "P2P/direct × 2"} // NCCL's src/transport/p2p.cc
	for layout, flags := range map[string]string{record.Processes: "--local 1x2 -g 1", record.Threads: "-t 2"} {
		said := run(shortNCCLRun + "--sizes 4K,8K -R 1 --output " + layout + ".jsonl " + flags)
		text, pids, threads := stored(layout+".jsonl"), loggers(filepath.Join(dir, "log")), layout == record.Threads
		if len(pids) != 2 || (pids[0] == pids[1]) != threads {
			t.Errorf("%s: the ranks logged from %v\n%s", layout, pids, said)
		}
		if !strings.Contains(text, `"layout":"`+layout) || strings.Contains(text, "no buffers for NVLS") != threads {
			t.Errorf("%s: %s", layout, text)
		}
		if !strings.Contains(text, `"nccl channels":"`+channels[layout]+`"`) {
			t.Errorf("%s: expected the channels %s in %s", layout, channels[layout], text)
		}
	}
	asOld := strings.NewReplacer(`"layout":"threads",`, "", fmt.Sprintf(`"revision":%d,`, record.Revision), "")
	clitest.WriteFile(t, filepath.Join(dir, "old.jsonl"), asOld.Replace(stored("threads.jsonl")))
	if said := run("compare old.jsonl processes.jsonl"); !regexp.MustCompile(`layout.*threads.*processes`).MatchString(said) {
		t.Errorf("compare does not name the layouts:\n%s", said)
	}
	keepFirstLine(t, filepath.Join(dir, "threads.jsonl"))
	said := run(shortNCCLRun + "--sizes 4K,8K -R 1 --local 1x2 --resume threads.jsonl")
	if strings.Count(stored("threads.jsonl"), `"layout":"threads"`) != 2 {
		t.Errorf("not resumed with threads:\n%s", said)
	}
	if said := run(shortNCCLRun + "--sizes 4K,8K -R 1 -t 2 --resume processes.jsonl"); !strings.Contains(said, "its ranks were processes") {
		t.Errorf("resumed in another layout:\n%s", said)
	}
}

// stateAndParent returns "Z" for a process that is gone.
func stateAndParent(pid int) (state string, parent int) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return "Z", 0
	}
	_, _ = fmt.Sscan(string(stat[strings.LastIndexByte(string(stat), ')')+1:]), &state, &parent)
	return state, parent
}

// Whichever process ends or stops, the message names it and no child is left, not even one that hangs in NCCL.
func TestLostProcesses(t *testing.T) {
	if testing.Short() {
		t.Skip("four launches")
	}
	t.Parallel()
	if !onNCCL(t, "FAKENCCL_BLOCK=0:4096") {
		return
	}
	for _, c := range []struct {
		whom   string
		signal syscall.Signal
		want   string
	}{
		{"child", syscall.SIGKILL, "rank 1: its process was killed by signal 9"},
		{"child", syscall.SIGSTOP, "rank 1: its process is stopped"},
		{"runner", syscall.SIGKILL, "its runner was killed by signal 9"},
		{"coordinator", syscall.SIGINT, "interrupted"},
	} {
		log := filepath.Join(t.TempDir(), "log")
		cmd, out, errs := clitest.Command(t, strings.Fields(shortNCCLRun+"--local 1x2 --sizes 4K")...)
		cmd.Env = append(cmd.Env, "NCCL_DEBUG=INFO", "NCCL_DEBUG_FILE="+log)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		await := func(what string, done func() bool) {
			for limit := time.Now().Add(time.Minute); !done(); time.Sleep(20 * time.Millisecond) {
				if time.Now().After(limit) {
					t.Fatalf("%+v: waited a minute for %s", c, what)
				}
			}
		}
		await("both ranks", func() bool { return len(loggers(log)) == 2 })
		children := loggers(log)
		_, runner := stateAndParent(children[1])
		pid := map[string]int{"child": children[1], "runner": runner, "coordinator": cmd.Process.Pid}[c.whom]
		if pid <= 1 {
			t.Fatalf("%+v: it has ended by itself", c)
		}
		if err := syscall.Kill(pid, c.signal); err != nil {
			t.Fatal(err)
		}
		_ = cmd.Wait()
		if said := out.String() + errs.String(); !strings.Contains(said, c.want) {
			t.Errorf("%+v:\n%s", c, said)
		}
		for _, pid := range children {
			await("the end of a child", func() bool { state, _ := stateAndParent(pid); return state == "Z" })
		}
	}
}
