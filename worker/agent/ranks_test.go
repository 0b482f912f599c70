//go:build linux && cgo

package agent

import (
	"fmt"
	"os"
	"runtime"
	"testing"
	"testing/fstest"

	"busbw/reports/testkit/hosttest"
	"busbw/worker/gpu/gputest"
	"busbw/worker/node"
)

// A node offers one rank per visible GPU, of eight on the PCI bus.
func TestDefaultRanks(t *testing.T) {
	bus := fstest.MapFS{}
	for i := range 8 {
		dir := fmt.Sprintf("sys/bus/pci/devices/0000:%02x:00.0/", 0x18+0x10*i)
		bus[dir+"vendor"], bus[dir+"class"] = &fstest.MapFile{Data: []byte("0x10de\n")}, &fstest.MapFile{Data: []byte("0x030200\n")}
	}
	for _, c := range []struct {
		name string
		env  []string
		root fstest.MapFS
		want int
	}{
		{"four given", []string{"FAKECUDA_DEVICES=4"}, bus, 4},
		{"the driver does not answer", []string{"LD_LIBRARY_PATH=/nowhere"}, bus, 8},
		{"none on the bus", []string{"FAKECUDA_DEVICES=4"}, fstest.MapFS{}, runtime.NumCPU()},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !gputest.OnFake(t, "../gpu", c.env...) {
				return
			}
			if c.name == "the driver does not answer" {
				hosttest.NeedNoLibrary(t, "cuda")
			}
			if got := defaultRanks(t.Context(), c.root, []string{os.Args[0], RunnerVerb}, node.DriverTimeout); got != c.want {
				t.Errorf("%d ranks, want %d", got, c.want)
			}
		})
	}
}
