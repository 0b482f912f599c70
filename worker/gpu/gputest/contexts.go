package gputest

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// ExpectOwnContexts fails unless each of so many GPUs was opened by one process, which opened no other. file is that of
// FAKECUDA_CONTEXTS.
func ExpectOwnContexts(t *testing.T, file string, gpus int) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	contexts := slices.Compact(slices.Sorted(strings.Lines(string(text))))
	processes, devices := map[string]bool{}, map[string]bool{}
	for _, line := range contexts {
		process, device, _ := strings.Cut(line, " ")
		processes[process], devices[device] = true, true
	}
	if len(contexts) != gpus || len(processes) != gpus || len(devices) != gpus {
		t.Errorf("%d contexts, expected one for each of %d processes and GPUs: %q", len(contexts), gpus, contexts)
	}
}
