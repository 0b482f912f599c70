package check

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"testing/fstest"

	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/testkit/goldentest"
	"busbw/worker/node"
)

// parseMachine builds a node from a fixture with lines of these forms:
//
//	path: text            a file; \n in the text is a newline
//	path -> target        a symbolic link
//	path = offset=hex …   a binary file of 4096 bytes
//	gpu {…}               a record.GPU as JSON
func parseMachine(t *testing.T, text string) *node.Node {
	t.Helper()
	m := fstest.MapFS{}
	n := &node.Node{Root: m, NoGPUs: "no driver"}
	for l := range strings.Lines(text) {
		l = strings.TrimSpace(l)
		if g, ok := strings.CutPrefix(l, "gpu "); ok {
			var gpu record.GPU
			if err := json.Unmarshal([]byte(g), &gpu); err != nil {
				t.Fatalf("%s: %v", l, err)
			}
			n.GPUs, n.NoGPUs = append(n.GPUs, gpu), ""
		} else if name, to, ok := strings.Cut(l, " -> "); ok {
			m[name] = &fstest.MapFile{Data: []byte(to), Mode: fs.ModeSymlink}
		} else if name, spec, ok := strings.Cut(l, " = "); ok {
			m[name] = &fstest.MapFile{Data: parseConfigSpec(t, spec)}
		} else if name, v, ok := strings.Cut(l, ": "); ok && !strings.HasPrefix(l, "#") {
			m[name] = &fstest.MapFile{Data: []byte(strings.ReplaceAll(v, `\n`, "\n") + "\n")}
		}
	}
	return n
}

func parseConfigSpec(t *testing.T, spec string) []byte {
	t.Helper()
	b := make([]byte, 4096)
	for w := range strings.FieldsSeq(spec) {
		at, bytes, _ := strings.Cut(w, "=")
		off, err := strconv.ParseInt(at, 16, 32)
		v, err2 := hex.DecodeString(bytes)
		if err != nil || err2 != nil || int(off)+len(v) > len(b) {
			t.Fatalf("configuration space: %q", w)
		}
		copy(b[off:], v)
	}
	return b
}

// TestNodes checks the machines in testdata. The head of each file lists exactly the failures, warnings and
// unknowns that must be found.
func TestNodes(t *testing.T) {
	files, err := filepath.Glob("testdata/nodes/*.txt")
	if err != nil || len(files) < 4 {
		t.Fatalf("%d machines, %v", len(files), err)
	}
	for _, file := range files {
		t.Run(strings.TrimSuffix(filepath.Base(file), ".txt"), func(t *testing.T) {
			b, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			want, machine, ok := strings.Cut(string(b), "-- machine --\n")
			if !ok {
				t.Fatal(`no "-- machine --" line`)
			}
			var got strings.Builder
			for _, f := range Run(t.Context(), parseMachine(t, machine), Options{}) {
				if f.Verdict != record.Pass && f.Verdict != record.NA {
					fmt.Fprintf(&got, "%s | %s | %s | %s\n", f.Verdict, f.ID, f.Subject, f.Got)
				}
			}
			if *goldentest.Update {
				if err := os.WriteFile(file, []byte(got.String()+"-- machine --\n"+machine), 0o644); err != nil {
					t.Fatal(err)
				}
			} else if got.String() != want {
				t.Errorf("found\n%s\nwant\n%s", got.String(), want)
			}
		})
	}
}

// On any machine, even a laptop or a container, the checks finish, and every failure has evidence and a remedy.
func TestThisMachine(t *testing.T) {
	n, err := node.Read("", "/")
	if err != nil {
		t.Fatal(err)
	}
	found, facts := Inspect(t.Context(), n, Options{KernelLog: node.KernelLog()})
	if len(facts) == 0 || len(found) < 10 {
		t.Errorf("%d findings, facts %v", len(found), facts)
	}
	for _, f := range found {
		if f.Verdict == record.Fail && (len(f.Evidence) == 0 || f.Remedy == "") {
			t.Errorf("failed without evidence or remedy: %+v", f)
		}
	}
	for _, format := range []string{"table", "json", "junit"} {
		var b bytes.Buffer
		if err := render.WriteFindings(&b, format, found); err != nil || b.Len() == 0 {
			t.Errorf("%s: %d bytes, %v", format, b.Len(), err)
		}
	}
	// A machine without any files does not fail.
	if v := record.Worst(Run(t.Context(), &node.Node{Root: fstest.MapFS{}}, Options{})); v == record.Fail {
		t.Error("an empty machine fails")
	}
}

// A copy of a machine may contain pipes, symlink loops, links that lead outside, and huge or meaningless files.
// None of these blocks or fails a check.
func TestMalformedCopy(t *testing.T) {
	dir := t.TempDir()
	put := func(name, text string) {
		t.Helper()
		if err := errors.Join(os.MkdirAll(filepath.Join(dir, filepath.Dir(name)), 0o755), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	port := "sys/class/infiniband/mlx5_0/ports/1/"
	put(port+"rate", "1e309 Gb/sec (99999999999999999999X \x1b[31m)")
	put(port+"link_layer", "InfiniBand\x1b]0;x\x07")
	put(port+"counters/symbol_error", "99999999999999999999999")
	put(port+"lid", "-5")
	put("sys/bus/pci/devices/x", "")
	for name, to := range map[string]string{"sys/bus/pci/devices/0000:00:00.0": ".",
		"sys/bus/pci/devices/0000:00:01.0": "/etc", "sys/bus/pci/devices/0000:00:02.0": "../../../../../../etc",
		"sys/class/infiniband/mlx5_0/hca_type": "loop", "sys/class/infiniband/mlx5_0/loop": "hca_type", "proc/cmdline": "/dev/zero"} {
		put(name+".x", "")
		if err := os.Symlink(to, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	for _, name := range []string{port + "state", port + "gids/0", "etc/hosts", "var/log/kern.log", "sys/bus/pci/devices/0000:00:03.0"} {
		put(name+".x", "")
		if err := syscall.Mkfifo(filepath.Join(dir, name), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	put("proc/meminfo", "")
	if err := os.Truncate(filepath.Join(dir, "proc/meminfo"), 8<<30); err != nil {
		t.Fatal(err)
	}
	n, err := node.Read("a", dir)
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range Run(t.Context(), n, Options{}) {
		if f.Verdict == record.Fail {
			t.Errorf("%+v", f)
		}
	}
	n.Topology()
}

func TestIdleVirtualFunction(t *testing.T) {
	root := fstest.MapFS{"sys/bus/pci/devices/0000:41:00.1/physfn": {Data: []byte("../0000:41:00.0"), Mode: fs.ModeSymlink}}
	for n, state := range map[string]string{"0": "4: ACTIVE", "1": "1: DOWN"} {
		for name, v := range map[string]string{"device/uevent": "PCI_SLOT_NAME=0000:41:00." + n,
			"ports/1/state": state, "ports/1/phys_state": "5: LinkUp", "ports/1/link_layer": "InfiniBand"} {
			root["sys/class/infiniband/mlx5_"+n+"/"+name] = &fstest.MapFile{Data: []byte(v)}
		}
	}
	s := takeSnapshot(&node.Node{Root: root}, Options{})
	if got := append(checkStates(s), checkOtherPorts(s)...); len(got) != 2 || got[0].Verdict != record.Pass || got[1].Verdict != record.NA {
		t.Errorf("%+v", got)
	}
}

// A GPU that the driver does not list is hidden only if it has its driver and this process lacks its device file.
func TestHiddenOrLostGPU(t *testing.T) {
	const machine = `dev/null: x
		dev/nvidia0: x
		proc/driver/nvidia/gpus/0000:01:00.0/information: Device Minor: 0
		gpu {"pci": "0000:01:00.0", "name": "NVIDIA L40S"}
		sys/bus/pci/devices/0000:02:00.0/vendor: 0x10de
		sys/bus/pci/devices/0000:02:00.0/class: 0x030200
		`
	const driver = "sys/bus/pci/devices/0000:02:00.0/driver -> ../../drivers/"
	const bound, known = driver + "nvidia\n", "proc/driver/nvidia/gpus/0000:02:00.0/information: Device Minor: 1\n"
	for more, hidden := range map[string]bool{
		bound + known: true, bound: true, driver + "vfio-pci": true,
		"": false, bound + known + "dev/nvidia1: x": false, bound + "dev/nvidia1: x": false,
	} {
		s := takeSnapshot(parseMachine(t, machine+more), Options{})
		if named, failed := checkHidden(s) != nil, record.Worst(checkGPUs(s)) == record.Fail; named != hidden || failed == hidden {
			t.Errorf("%q: named as hidden %t, failed %t", more, named, failed)
		}
	}
}

func TestCopyWithoutGIDs(t *testing.T) {
	const port = "sys/class/infiniband/mlx5_0/ports/1/"
	for more, want := range map[string]record.Verdict{"": record.Unknown, port + "gids/0: ::": record.Fail} {
		n := parseMachine(t, port+"state: 4: ACTIVE\n"+port+"link_layer: Ethernet\n"+more)
		if got := checkGIDs(takeSnapshot(n, Options{})); len(got) == 0 || got[0].Verdict != want {
			t.Errorf("%q: %+v, want %s", more, got, want)
		}
	}
}
