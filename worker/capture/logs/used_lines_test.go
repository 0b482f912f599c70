package logs

import (
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
)

// In any order of lines, the used ones give the same findings as all, and hold no private line.
func TestUsedLinesGiveTheSameFindings(t *testing.T) {
	messages := []string{
		"audit: private", "usb 1-1: private failed", "NVRM: GPU Board Serial Number: private", "mlx5_core 0000:19:00.0: private mode",
		"NVRM: loading NVIDIA UNIX x86_64 Kernel Module", "NVRM: API mismatch: the client has the version 570.86.15, but",
		"NVRM: API mismatch: the client 'private' (pid 4711)",
		"mlx5_core 0000:19:00.0: firmware version: 28.39.1002", "mlx5_core 0000:19:00.0: Port module event: Cable unplugged",
		"mlx5_core 0000:19:00.0 eth0: Link up", "mlx5_core 0000:19:00.0: cannot find wool", "EDAC MC2: 1 CE",
		"NVRM: Xid (PCI:0000:1b:00): 48, An uncorrectable error", "NVRM: GPU 0000:1c:00.0: GPU has fallen off the bus.",
		"NVRM: The NVIDIA GPU 0000:1d:00.0\n[1.0] NVRM: (PCI ID: 10de:2330) installed in this system has\n" +
			"[1.0] NVRM: fallen off the bus and is not responding to commands.",
	}
	judged := func(log string) []any {
		lines := strings.Split(strings.ReplaceAll(log, "'private'", "'(redacted)'"), "\n")
		xids, others := ParseKernel(joinWrapped(lines), "", "")
		return []any{xids, others, UnknownMessages(lines, "")}
	}
	for seed := range uint64(200) {
		rng, log := rand.New(rand.NewPCG(seed, 0)), ""
		for range 8 {
			log += "[1.0] " + messages[rng.IntN(len(messages))] + "\n"
		}
		if used := strings.Join(UsedLines(log), "\n"); strings.Contains(used, "private") || !reflect.DeepEqual(judged(used), judged(log)) {
			t.Fatalf("of\n%s\nit kept\n%s", log, used)
		}
	}
}
