package lab

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/worker/gpu/gputest"
)

// Buffers of the fake CUDA driver travel over queue pairs. They are registered by address, because Soft-RoCE
// refuses dma-bufs, or staged through pinned host memory where NCCL_NET_GDR_LEVEL forbids that. The size exceeds
// the receive slots. Validation passes, and the results name the path.
func TestBusbwGPU(t *testing.T) {
	need(t)
	dir := program(t)
	lib := filepath.Join(dir, "lib")
	if err := os.Mkdir(lib, 0o755); err != nil {
		t.Fatal(err)
	}
	driver, err := os.ReadFile(filepath.Join(gputest.Library(t, "../../worker/gpu"), "libcuda.so.1"))
	if err != nil {
		t.Fatal(err)
	}
	for name, b := range map[string][]byte{"libcuda.so.1": driver,
		"fakecuda.conf": []byte("FAKECUDA_DEVICES=2\nFAKECUDA_MEM=64\nFAKECUDA_MAPPED=1")} {
		if err := os.WriteFile(filepath.Join(lib, name), b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const run = "timeout 120 ./busbw run $JOIN --nodes 2 --memory gpu --no-rotate -n 1 -w 0 "
	const all = "--op all_reduce,broadcast,reduce,all_gather,reduce_scatter,alltoall,gather,scatter,sendrecv " +
		"--scope cross --inplace both --sizes 100004 -d half --output /out/direct.jsonl; echo DIRECT STATUS $?; "
	const staged = "--op all_reduce,broadcast --algo ring --scope global --sizes 8,100004 --output /out/staged.jsonl; echo STAGED STATUS $?"
	said, kept := cluster{machines: 2, ranks: 2, script: "export NCCL_BUFFSIZE=65536; NCCL_NET_GDR_LEVEL=SYS " + run + all + "NCCL_NET_GDR_LEVEL=LOC " + run + staged}.start(t, dir)
	way := map[string]string{"direct": "peer memory", "staged": "off"}
	for name, least := range map[string]int{"direct": 14, "staged": 4} {
		if len(kept[name]) < least {
			t.Errorf("%s: %d results, want at least %d", name, len(kept[name]), least)
		}
		for _, r := range kept[name] {
			timed := r.InPlace && (r.Op == "alltoall" || r.Op == "sendrecv") // and not checked
			if timed != (r.Wrong == nil) || !timed && *r.Wrong != 0 || r.Error != "" || r.Memory != "cuda" {
				t.Errorf("%s: %s %s %s %d B in %s memory: wrong %v, %s", name, r.Scope, r.Op, r.Algorithm, r.Bytes, r.Memory, r.Wrong, r.Error)
			}
			if want := map[string]float64{"direct": 0, "staged": 1}[name]; r.Staged == nil || *r.Staged != want {
				t.Errorf("%s: %s has the staged share %v, expected %v", name, r.Op, r.Staged, want)
			}
			if got := r.Effective["gpu direct rdma"]; got != way[name] {
				t.Errorf("%s: %s by %q, want %q; notes %q", name, r.Op, got, way[name], r.Notes)
			}
		}
	}
	if t.Failed() || !strings.Contains(said[0], "STAGED STATUS 0") || !strings.Contains(said[0], "DIRECT STATUS 0") {
		t.Errorf("the machines said:\n%s", strings.Join(said, "\n"))
	}
}
