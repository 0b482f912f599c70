package nodetest

import (
	"os"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

const rackLimits = `  - {test: all_gather, scope: global, engine: nccl, nodes: 2, per_rank: true,
     at_least: 0.0000001, unit: GB/s, source: 'this test'}
`

// Trays pass if their NCCL can use the ports, and fail if it would use sockets. What is stored has the same verdict.
func TestAcceptTestsTheNetworkOfARack(t *testing.T) {
	for network, want := range map[string]int{"FAKENCCL_IB=1": 0, "FAKENCCL_TCP=1": 3} {
		t.Run(network, func(t *testing.T) {
			if testing.Short() && want != 0 {
				t.Skip("takes seconds")
			}
			trays := withPacedNCCL(New(&gb200, 1), New(&gb200, 2))
			for _, m := range trays {
				m.CUDA = append(m.CUDA, network)
			}
			join, dir := startWith(t, []string{"--ranks", "2"}, trays...), t.TempDir()
			if err := os.WriteFile(dir+"/own.yaml", []byte("name: own\n"+testLimits+rackLimits), 0o600); err != nil {
				t.Fatal(err)
			}
			flags := strings.Fields("--nodes 2 --engine nccl --profile ./own.yaml --time 2ms --bytes 64K --watch 10ms")
			a := runAccept(t, dir, append(flags, join...))
			onSockets := 0
			for _, f := range a.findings {
				if f.ID == findingid.NCCLNetwork && f.Verdict == record.Fail {
					onSockets++
				}
			}
			hasRow := strings.Contains(a.output, "all_gather 64 KiB, 2 nodes, network")
			if passes := want == 0; a.code != want || hasRow != passes || (onSockets == 2) == passes {
				t.Errorf("exit %d, %d trays on sockets\n%s", a.code, onSockets, a.output)
			}
			for _, stored := range []string{"out", "out/results.jsonl.zst"} {
				if code, out, errs := outside(t, dir, "report", stored); code != want {
					t.Errorf("report %s: exit %d\n%s%s", stored, code, out, errs)
				}
			}
		})
	}
}
