//go:build linux && cgo

package e2e

import (
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/reports/record"
)

func TestRunStoresInventoryOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	t.Parallel()
	if !onGPUs(t) {
		return
	}
	cmd, out, errs := clitest.Command(t, "run", "--local", "2x1", "--memory", "gpu", "--op", "all_reduce", "--sizes", "1K,2K", "-n", "5", "-w", "1")
	if err := cmd.Run(); clitest.ExitCode(err) != exitOK {
		t.Fatalf("exit %d\n%s\n%s", clitest.ExitCode(err), out, errs)
	}
	results := clitest.Results(t, cmd.Dir)
	nodes := map[string]int{}
	for _, item := range results[0].Inventory {
		nodes[item.Name] = len(item.Values[0].Nodes)
	}
	if nodes[record.ItemGPU] != 2 || nodes[record.ItemCUDA] != 2 || nodes[record.ItemKernel] != 2 || results[1].Inventory != nil {
		t.Errorf("inventories %v and %v: expected GPU, CUDA and kernel of both nodes, once", results[0].Inventory, results[1].Inventory)
	}
}
