package check

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/reports/record"
	"busbw/worker/node"
)

func TestKernelLogThroughSudoAfterALoad(t *testing.T) {
	const old = "echo '<4>[ 9.0] NVRM: Xid (PCI:0000:20:00): 79, GPU has fallen off the bus.'"
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	n := &node.Node{Root: fstest.MapFS{"var/log/kern.log": {Data: []byte("kernel: quiet\n")}}, GPUs: []record.GPU{{PCI: "0000:20:00.0"}}}
	read := func(sudo string, since *Reading) *snapshot {
		if err := os.WriteFile(dir+"/sudo", []byte("#!/bin/sh\n"+sudo), 0o700); err != nil {
			t.Fatal(err)
		}
		o := Options{Since: since}
		o.ReadPrivileged(t.Context(), WithSudo)
		return takeSnapshot(n, o)
	}
	before := read(old, nil).first
	for sudo, want := range map[string]record.Verdict{
		old: record.Pass,
		old + ";" + strings.Replace(old, "9.0", "99.0", 1): record.Fail,
		"echo 'sudo: a password is required' >&2; exit 1":  record.Unknown,
	} {
		f := checkKernelLog(read(sudo, before))[0]
		if f.Verdict != want || strings.Contains(f.Remedy, "password") != (want == record.Unknown) {
			t.Errorf("%s: %s, want %s; remedy %q", sudo, f.Verdict, want, f.Remedy)
		}
	}
}
