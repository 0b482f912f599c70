package check

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"busbw/reports/record"
)

// A check gets the job's variables only from Node.NCCLValue, which takes no others than those that --join sends.
func TestChecksReadOnlyTheListedVariables(t *testing.T) {
	otherWay := regexp.MustCompile(`os\.(Getenv|LookupEnv|Environ)\(|\bsettings\[|\b(opts|o)\.Settings\b`)
	allowed := map[string]int{
		"../check/check.go":      1, // passes them to the topology
		"../check/ncclconf.go":   1, // and to NCCLValue
		"../node/settings.go":    1, // NCCLValue
		"../node/environment.go": 1, // what a subprocess inherits, which is no variable of NCCL
	}
	for _, pkg := range []string{"check", "judge", "node", "topo"} {
		files, _ := filepath.Glob("../" + pkg + "/*.go")
		if len(files) == 0 {
			t.Fatalf("no files of %s", pkg)
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			uses := otherWay.FindAllString(string(text), -1)
			if err != nil || !strings.HasSuffix(file, "_test.go") && len(uses) != allowed[file] {
				t.Errorf("%s has %q, %v: add the variable to ncclenv.Checked, and read it with ncclValue", file, uses, err)
			}
		}
	}
}

func TestAnAddressOnlyOnTheVirtualFunction(t *testing.T) {
	machine := "sys/bus/pci/devices/0000:03:00.4/physfn -> ../0000:03:00.0\nsys/class/infiniband/vf0/device/physfn -> ../0000:03:00.0\n"
	for name, function := range map[string]string{"rail0": "0", "vf0": "4"} {
		for _, line := range []string{"device/uevent: PCI_SLOT_NAME=0000:03:00." + function, "ports/1/state: 4: ACTIVE",
			"ports/1/link_layer: Ethernet", "ports/1/gids/0: fe80::1", "ports/1/gid_attrs/types/0: RoCE v2"} {
			machine += "sys/class/infiniband/" + name + "/" + line + "\n"
		}
	}
	const address = "sys/class/infiniband/vf0/ports/1/gids/1: fd00::1\nsys/class/infiniband/vf0/ports/1/gid_attrs/types/1: RoCE v2"
	for text, want := range map[string]string{machine: "name them in NCCL_IB_HCA", machine + address: "set NCCL_IB_HCA=vf0;"} {
		if f := checkGIDs(takeSnapshot(parseMachine(t, text), Options{}))[0]; f.Verdict != record.Warn || !strings.Contains(f.Remedy, want) {
			t.Errorf("%+v, expected %q", f, want)
		}
	}
	if f := checkGIDs(takeSnapshot(parseMachine(t, machine+address), withHCA("vf0")))[0]; f.Verdict != record.Pass {
		t.Errorf("after the fix: %+v", f)
	}
}
