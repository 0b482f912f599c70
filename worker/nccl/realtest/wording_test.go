package realtest

import (
	"bytes"
	"debug/elf"
	"os"
	"path/filepath"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/worker/nccl/nccltest"
)

func TestWordingsHaveTheirCause(t *testing.T) {
	for _, w := range nccltest.Wordings() {
		line := w.Message()
		id := ""
		if d, ok := nccllog.Diagnose(line); ok {
			id = d.ID
		} else if c, ok := nccllog.ParseCompletion(line); ok && c.Failed() {
			id = findingid.PeerLost
		}
		if id != w.ID {
			t.Errorf("%s: got %q, expected %q", line, id, w.ID)
		}
	}
}

func TestWordingsAreInTheLibrary(t *testing.T) {
	for _, version := range []string{newest, older, oldest} {
		t.Run(version, func(t *testing.T) {
			newMachine(t, version) // skips if the release is not installed
			library, err := elf.Open(filepath.Join(os.Getenv(fetched), version, "lib", "libnccl.so.2"))
			if err != nil {
				t.Fatal(err)
			}
			defer library.Close()
			texts, err := library.Section(".rodata").Data()
			if err != nil {
				t.Fatal(err)
			}
			for _, w := range nccltest.Wordings() {
				if w.Release == version && !bytes.Contains(texts, []byte(w.Format)) {
					t.Errorf("no message has the words %q", w.Format)
				}
			}
		})
	}
}
