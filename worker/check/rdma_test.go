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
		"../check/ncclconf.go":   3, // to NCCLValue and to Tree, and to see what overrides a file
		"../check/record.go":     2, // keeps only the listed ones
		"../check/replay.go":     1, // and stores them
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

func TestAPortWithoutAnAddressMayNotBeTheDataPort(t *testing.T) {
	machine := ""
	for _, line := range []string{"state: 4: ACTIVE", "link_layer: Ethernet", "gids/0: fe80::1", "gid_attrs/types/0: RoCE v2"} {
		machine += "sys/class/infiniband/rail0/ports/1/" + line + "\n"
	}
	f := checkGIDs(takeSnapshot(parseMachine(t, machine), Options{}))[0]
	if f.Verdict != record.Warn || !strings.Contains(f.Remedy, "name them in NCCL_IB_HCA") {
		t.Errorf("%+v", f)
	}
}
