package realtest

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/worker/gpu/gputest"
)

// NCCL registers buffers for NVLS only if each rank has a process.
func TestNVLSRegistrationNeedsProcesses(t *testing.T) {
	m := newMachine(t, newest)
	for layout, flags := range map[string]string{record.Processes: "--local 1x4", record.Threads: "-t 4"} {
		r := m.measure(1, "NCCL_ALGO=NVLS NCCL_DEBUG=INFO NCCL_DEBUG_SUBSYS=REG NCCL_DEBUG_FILE="+m.path("log")+
			" run --scope global --op all_reduce --sizes 4M -R 1 "+flags)[0]
		log, err := os.ReadFile(m.path("log"))
		if err != nil {
			t.Fatal(err)
		}
		registered, noted := strings.Count(string(log), "NVLS UB registered"), strings.Contains(strings.Join(r.Notes, "\n"), "for NVLS")
		t.Logf("%s: %d registrations, %v, %s", layout, registered, choiceOf(r), r.Effective[record.NCCLTransports])
		if threads := layout == record.Threads; r.Layout != layout || (registered == 0) != threads || noted != threads {
			t.Errorf("%s: layout %q, %d registrations for NVLS, notes %q", layout, r.Layout, registered, r.Notes)
		}
	}
}

// On a thread without a device, ncclCommAbort would create a context on GPU 0.
func TestChildOpensOnlyItsGPU(t *testing.T) {
	contexts := filepath.Join(t.TempDir(), "contexts")
	newMachine(t, newest, "FAKECUDA_CONTEXTS="+contexts).measure(1, "run --local 1x4 --scope global --op all_reduce --sizes 1M")
	gputest.ExpectOwnContexts(t, contexts, 4)
}
