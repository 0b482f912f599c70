package e2e

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/pairs"
	"busbw/reports/store"
)

// With default flags and two ranks on each interface, the ports reach the rate of their links, and only the slow node fails.
func TestDefaultAcceptanceNamesAHalfSpeedNode(t *testing.T) {
	const payloadGBps = 0.8 / 8 * 1448 / 1514 // TCP in Ethernet frames at 800 Mbit/s
	f, do := newFabric(t, make([]string, 6)), commandRunner(t)
	for i, mbit := range []int{800, 800, 400, 800, 800} {
		// With a small burst, each late timer costs bandwidth. For the congestion control, see rails.
		do(fmt.Sprintf("tc -n %s qdisc add dev eth0 root tbf rate %dmbit burst 512kb latency 100ms", f.ns(i), mbit))
		do("ip netns exec " + f.ns(i) + " sysctl -qw net.ipv4.tcp_congestion_control=reno net.ipv4.tcp_slow_start_after_idle=0")
	}
	dir := filepath.Join(t.TempDir(), "acceptance")
	cmd, out, errs := clitest.Command(t, append([]string{"accept", "--min", "0.0001", "--output", dir}, f.workers(t, 2)...)...)
	f.inside(t, cmd, f.nodes-1)
	if status := clitest.ExitCode(cmd.Run()); status != exitFound {
		t.Fatalf("exit %d: %s%s", status, errs, out)
	}
	for file, want := range map[string][]string{"failing_nodes.txt": {"n2"}, "passing_nodes.txt": {"n0", "n1", "n3", "n4"}} {
		text, err := os.ReadFile(filepath.Join(dir, file))
		if got := strings.Fields(string(text)); err != nil || !slices.Equal(got, want) {
			t.Errorf("%s has %v (%v), expected %v\n%s%s", file, got, err, want, errs, out)
		}
	}
	results, _, err := store.ReadFile(filepath.Join(dir, "results.jsonl.zst"))
	if err != nil {
		t.Fatal(err)
	}
	table, _, err := pairs.FromResults(results)
	if err != nil {
		t.Fatal(err)
	}
	best := 0.0
	for _, s := range table.Bandwidth {
		best = max(best, s.Value)
	}
	t.Logf("the best pair: %.4f GB/s\n%s", best, out)
	if table.Rails != 1 || math.Abs(best/payloadGBps-1) > 0.1 {
		t.Errorf("%d rails at up to %.4f GB/s, expected one at %.4f", table.Rails, best, payloadGBps)
	}
}
