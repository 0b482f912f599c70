package gpu

import (
	"testing"
	"testing/fstest"
)

func TestInstalledModel(t *testing.T) {
	for information, want := range map[string]string{
		"Model: \t\t NVIDIA GB200\nIRQ:   \t\t 18\n": "GB200",
		"Model: \t\t Unknown\nVideo BIOS: B200\n":    "",
	} {
		root := fstest.MapFS{"proc/driver/nvidia/gpus/0008:01:00.0/information": {Data: []byte(information)}}
		if got := installedModel(root).Model; got != want {
			t.Errorf("%q: %q, expected %q", information, got, want)
		}
	}
	if installedModel(fstest.MapFS{}).IsListed() {
		t.Error("a model without the kernel module")
	}
}
