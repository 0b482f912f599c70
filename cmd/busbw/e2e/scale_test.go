package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
	"busbw/reports/store"
)

// TestManyWorkers has BUSBW_MANY real workers on this machine form a cluster and measure.
// Then a tenth of them is killed at once: the run must name them all and keep what it had,
// and the others must take the next run. It prints how long each step took (make scale).
func TestManyWorkers(t *testing.T) {
	n, _ := strconv.Atoi(os.Getenv("BUSBW_MANY"))
	if n == 0 {
		t.Skip("takes some minutes: make scale")
	}
	join, _ := clitest.StartWorkers(t, 1)
	var workers []*exec.Cmd
	began := time.Now()
	for i := 1; i < n; i++ {
		cmd, _, _ := clitest.Command(t, append([]string{"worker", "--ranks", "1", "--log-level", "warn", "--name", fmt.Sprint("w", i)}, join...)...)
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() {
			_ = cmd.Process.Kill()
			_ = cmd.Wait()
		})
		workers = append(workers, cmd)
	}
	run := func(nodes int, flags ...string) []string {
		return slices.Concat([]string{"run", "--op", "all_reduce", "--algo", "tree", "--scope", "global", "--nodes", fmt.Sprint(nodes), "--wait", "3m"}, flags, join)
	}
	_, errs, status := clitest.Run(t, run(n, "--sizes", "4K", "-n", "5")...)
	if status != exitOK {
		t.Fatalf("exit %d: %s", status, errs)
	}
	first := time.Since(began)

	said := &launch.Tail{}
	cmd, _, _ := clitest.Command(t, run(n, "--sizes", "1K,2K,4K,8K,16K", "--time", "5s", "--output", "r.jsonl")...)
	cmd.Stderr = said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	measured := func() int {
		all, _, _ := store.ReadFile(filepath.Join(cmd.Dir, "r.jsonl"))
		return len(all)
	}
	for deadline := time.Now().Add(3 * time.Minute); measured() == 0; time.Sleep(100 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("nothing was measured: %s", said)
		}
	}
	killed := time.Now()
	var gone []string
	for i := 9; len(gone) < n/10; i += 10 {
		if err := workers[i-1].Process.Kill(); err != nil {
			t.Fatal(err)
		}
		gone = append(gone, fmt.Sprint("w", i))
	}
	status = clitest.ExitCode(cmd.Wait())
	took := time.Since(killed)
	_, names, _ := strings.Cut(said.String(), fmt.Sprintf("%d nodes are gone: ", len(gone)))
	names, _, _ = strings.Cut(names, "\n")
	found := strings.Split(names, ", ")
	slices.Sort(found)
	slices.Sort(gone)
	if status != exitFail || measured() == 0 || !slices.Equal(found, gone) {
		t.Errorf("exit %d, %d results kept; gone are %v: %s", status, measured(), gone, said)
	}
	again := time.Now()
	if _, errs, status = clitest.Run(t, run(n-len(gone), "--sizes", "4K", "-n", "5")...); status != exitOK {
		t.Errorf("without them: exit %d: %s", status, errs)
	}
	fmt.Printf("%d workers started and measured after %.0f s; %d killed at once: all named after %.1f s; the others measured %.0f s later\n",
		n, first.Seconds(), len(gone), took.Seconds(), time.Since(again).Seconds())
}
