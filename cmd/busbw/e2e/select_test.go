package e2e

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
)

func TestChoosingNodes(t *testing.T) {
	if testing.Short() {
		t.Skip("waits for gossip in each command")
	}
	join, _ := clitest.StartWorkers(t, 4)
	dir := t.TempDir()
	failing, sweep := filepath.Join(dir, "failing_nodes.txt"), filepath.Join(dir, "sweep")
	clitest.WriteFile(t, failing, "w0 # replaced\ndown\n")
	const quick = " --sizes 8 --op all_reduce --scope global -n 5"
	for _, c := range []struct {
		command     string
		status      int
		has, hasNot string
	}{
		{"run --nodelist w[1-3] --exclude w2" + quick, 0, "node 1: w3 ", ": w0 "},
		{"run --nodes 2" + quick, 0, "--nodes 2 leaves out 2 workers: w2, w3", ": w2 "},
		{"run --nodelist w[3-4] --wait 1s" + quick, 1, "no worker is named w4: ", "node 0"},
		{"run --nodelist= " + quick, 2, "--nodelist names no node", "node 0"},
		{"run --nodelist w[3-1]", 2, "ascending range", "node 0"},
		{"members --exclude " + failing, 0, "--exclude: no worker is named down", "w0"},
		{"topo --exclude w[0-3]", 1, "--exclude leaves out every worker", "w0"},
		{"check --nodelist w3,w4 --wait 1s --watch 0", 3, "no worker has this name", "w0"},
		{"sweep --env NCCL_ALGO=Tree --launches 2 --aa 0 --exclude " + failing + " --nodes 2 --output " + sweep + quick, 0, "2 of 2", "w0"},
	} {
		out, errs, status := clitest.Run(t, slices.Concat(strings.Fields(c.command), join)...)
		if all := out + errs; status != c.status || !strings.Contains(all, c.has) || strings.Contains(all, c.hasNot) {
			t.Errorf("busbw %s: status %d\n%s", c.command, status, all)
		}
	}
	// A sweep stores the names, so it resumes on the same nodes whatever has become of the file.
	if err := os.Remove(failing); err != nil {
		t.Fatal(err)
	}
	if out, errs, status := clitest.Run(t, "sweep", "--resume", sweep); status != 0 {
		t.Errorf("resume: status %d\n%s%s", status, out, errs)
	}
}
