package check

import (
	"os"
	"strings"
	"testing"
	"testing/fstest"
)

func TestNICSensorsAreReadAgain(t *testing.T) {
	const input = "sys/devices/pci0000:3a/0000:3a:01.0/0000:3b:00.0/hwmon/hwmon4/temp1_input"
	files, err := os.ReadFile("testdata/nodes/partial_copy.txt")
	if err != nil {
		t.Fatal(err)
	}
	_, machine, _ := strings.Cut(string(files), "-- machine --\n")
	n := parseMachine(t, machine)
	before := ReadCounters(n, Options{})
	n.Root.(fstest.MapFS)[input] = &fstest.MapFile{Data: []byte("107000")}
	if got := before.NICSensors(n); len(got) == 0 || got[0].C != 107 || got[0].CriticalC != 105 {
		t.Errorf("%+v", got)
	}
}
