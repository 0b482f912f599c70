package nodetest

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"busbw/coordinator/accept"
	"busbw/reports/record"
)

// An aftermath is what a real machine remembers of a fault and of its fix. The lines are those of Linux's mlx5 driver (events.c,
// main.c) and of NVIDIA's kernel modules.
type aftermath struct {
	before, after []string       // lines of the kernel log: the fault's, and the fix's
	leaves        func(*Machine) // counters that the fix does not clear
	needsReboot   bool           // or the node must be switched off
}

func cableSwap(address, device string, before ...string) aftermath {
	event := "mlx5_core 0000:" + address + ": Port module event: module 0, Cable "
	return aftermath{before: before, after: []string{event + "unplugged", event + "plugged"}, leaves: func(m *Machine) {
		m.Put(m.Port(device)+"/counters/link_downed", "2")
		m.Put(m.Port(device)+"/counters/symbol_error", "65535")
	}}
}

// gpuReset returns the aftermath of a GPU whose driver asked for a reset after these Xids.
func gpuReset(card string, xids ...string) (r aftermath) {
	const action = "154, GPU recovery action changed from "
	prefix := "NVRM: Xid (PCI:0000:" + card + "): "
	for _, xid := range append(xids, action+"0x0 (None) to 0x1 (GPU Reset Required)") {
		r.before = append(r.before, prefix+xid)
	}
	return r
}

// nvlinkReset returns the aftermath of an NVLink whose two ends have logged its failure.
func nvlinkReset(card string) aftermath {
	const xid = "74, pid='<unknown>', name=<unknown>, NVLink: fatal error detected on link 7(0x0, 0x0, 0x10000, 0x0, 0x0, 0x0, 0x0)"
	const sxid = "nvidia-nvswitch2: SXid (PCI:0000:07:00.0): "
	r := gpuReset(card, xid, xid)
	r.before = append(r.before, sxid+"20034, Fatal, Link 30 LTSSM Fault Up", sxid+"20034, Severity 1 Engine instance 30 Sub-engine instance 00",
		sxid+"20034, Fatal, Link 31 LTSSM Fault Up", sxid+"22013, Non-fatal, Link 30 Minion Link DLREQ interrupt")
	return r
}

func memoryReset(card, gpu string) aftermath {
	const dbe = "48, pid='<unknown>', name=<unknown>, An uncorrectable double bit error (DBE) has been detected on GPU in the framebuffer"
	r := gpuReset(card, dbe, dbe, "63, pid='<unknown>', name=<unknown>, Row Remapper: New row marked for remapping, reset gpu to activate.",
		"94, pid='<unknown>', name=<unknown>, Contained: SM (0x1). RST: No, D-RST: No")
	r.leaves = nvmlSettings(gpu + ".remapped=1")
	return r
}

// aftermaths returns the aftermath of each fault that leaves a trace or needs a reboot. The others are settings, which nothing remembers.
func aftermaths() map[string]aftermath {
	const nic = "mlx5_core 0000:4d:00.0: "
	reboot := aftermath{needsReboot: true}
	return map[string]aftermath{
		"GPU 2 without NVLink among seven with it":  nvlinkReset("4c:00"),
		"one NVLink down":                           nvlinkReset("5d:00"),
		"NVLinks of a GPU at half speed":            nvlinkReset("9b:00"),
		"fabric completed with an error on one GPU": nvlinkReset("bb:00"),
		"uncorrected ECC errors":                    memoryReset("3b:00", "1"),
		"row remapping pending":                     memoryReset("4c:00", "2"),
		"a port at half rate":                       cableSwap("3c:00.0", "mlx5_1"),
		"a port down": cableSwap("4d:00.0", "mlx5_2",
			nic+"Port module event[error]: module 0, Cable error, Bus stuck(I2C or data shorted)", nic+"Port module event: module 0, Cable unplugged"),
		"a GPU that the driver skipped": {before: []string{"NVRM: GPU 0000:db:00.0: RmInitAdapter failed! (0x62:0x40:1860)",
			"NVRM: GPU 0000:db:00.0: rm_init_adapter failed, device minor number 7"}},
		"a NIC whose driver did not start": {
			before: []string{nic + "firmware version: 28.39.1002",
				nic + "wait_fw_init:201:(pid 8): Firmware over 120000 MS in pre-initializing state, aborting",
				nic + "probe_one:1987:(pid 8): mlx5_init_one failed with error code -110"},
			after: []string{nic + "firmware version: 28.39.1002", nic + "Port module event: module 0, Cable plugged"}},

		"a GPU fallen off the bus":                   reboot,
		"double-bit error in the kernel log":         reboot,
		"an NVLink 5 that failed":                    reboot, // twice
		"a GPU that hung":                            reboot,
		"a GPU without Infinity Fabric":              reboot,
		"a tray with three GPUs":                     reboot,
		"the IOMMU translates":                       reboot,
		"the clock source fell back to hpet":         reboot,
		"relaxed ordering off":                       reboot,
		"a NIC's slot at x8":                         reboot,
		"a NIC's slot at Gen4":                       reboot,
		"a GPU's slot at x8":                         reboot,
		"a busy GPU's riser at x4":                   reboot,
		"an idle GPU's link at Gen1":                 reboot,
		"the slot of a virtual function's NIC at x8": reboot,
	}
}

// logAgo adds lines of some age to the kernel log, a second apart.
func logAgo(m *Machine, age time.Duration, lines ...string) {
	for i, line := range lines {
		at := time.Now().Add(time.Duration(i)*time.Second - age).Format(time.RFC3339)
		m.Put("var/log/kern.log", m.Text("var/log/kern.log")+"\n"+at+" "+m.Host+" kernel: "+line)
	}
}

// broken returns a machine that has had the fault for two days.
func (r aftermath) broken(f fault, number int) *Machine {
	m := New(platform(f.on), number)
	f.plant(m)
	logAgo(m, 48*time.Hour, r.before...)
	return m
}

// repaired returns the same machine ten minutes after the fix.
func (r aftermath) repaired(f fault, number int) *Machine {
	m := New(platform(f.on), number)
	m.Put("var/log/kern.log", r.broken(f, number).Text("var/log/kern.log"))
	if r.needsReboot {
		logAgo(m, 11*time.Minute, "Linux version 5.15.0-1046-nvidia")
	}
	logAgo(m, 10*time.Minute, r.after...)
	if r.leaves != nil {
		r.leaves(m)
	}
	return m
}

// saysReboot matches a fix that cannot be followed without a reboot.
var saysReboot = regexp.MustCompile(`reboot|boot with|power-cycle|reseat the card`)

// After the printed fix, check passes, and it needs no reboot that the fix does not name.
func TestAfterTheFixCheckPasses(t *testing.T) {
	all := aftermaths()
	for _, f := range faults() {
		r, ok := all[f.name]
		if !ok {
			continue
		}
		delete(all, f.name)
		t.Run(f.name, func(t *testing.T) {
			t.Parallel()
			_, out, _ := run(t, r.broken(f, 1), "check", "--format", "json", "--watch", "0")
			found := problems(t, out)
			i := slices.IndexFunc(found, func(x record.Finding) bool { return x.ID == f.check })
			if i < 0 || r.needsReboot && !saysReboot.MatchString(strings.Split(found[i].Remedy, ";")[0]) {
				t.Errorf("before the fix, which needs a reboot: %t: %+v", r.needsReboot, found)
			}
			code, out, _ := run(t, r.repaired(f, 1), "check", "--format", "json", "--watch", "0")
			for _, x := range problems(t, out) {
				isHistory := strings.Contains(x.Got, " ago") || strings.HasPrefix(x.Remedy, "if it rises")
				if code != 0 || r.needsReboot || !isHistory {
					t.Errorf("after the fix: exit %d: %s %s %s: %s", code, x.Verdict, x.ID, x.Subject, x.Got)
				}
			}
		})
	}
	for name := range all {
		t.Errorf("no fault is named %q", name)
	}
}

// become changes the files of a worker's machine to those of another.
func (w *worker) become(t *testing.T, m *Machine) {
	t.Helper()
	files := maps.Clone(m.files)
	files["lib/fakenvml.conf"] = strings.Join(m.NVML, "\n") + "\n"
	for name, text := range files {
		if text == w.files[name] {
			continue
		}
		if err := os.WriteFile(filepath.Join(w.dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// keepPortsSteady is for a test that runs alone. Other fake ports exceed their rate by up to 60 % in a short test, so that
// their normal tests look like dips. Steady ports are also slower, so that they do not compete for the CPUs.
// So is the GPUs' load, which would otherwise delay the threads that move the ports' data.
func (m *Machine) keepPortsSteady() {
	m.CUDA = append(m.CUDA, "FAKECUDA_HEAT_US=10000")
	for link := range m.links {
		if device, ok := strings.CutPrefix(link, "sys/class/infiniband/"); ok {
			m.Put(m.Port(device)+"/steady", "1")
		}
	}
}

// followAdvice runs the command that ends the last acceptance in dir. It shortens a soak.
func followAdvice(t *testing.T, dir string) (command string, a acceptance) {
	t.Helper()
	var report struct{ Conclusion struct{ Next string } }
	text, err := os.ReadFile(filepath.Join(dir, "out/report.json"))
	if err == nil {
		err = json.Unmarshal(text, &report)
	}
	_, command, ok := strings.Cut(report.Conclusion.Next, "busbw accept ")
	if err != nil || !ok {
		t.Fatalf("no command in %q: %v", report.Conclusion.Next, err)
	}
	if err := os.Rename(filepath.Join(dir, "out"), filepath.Join(t.TempDir(), "out")); err != nil {
		t.Fatal(err)
	}
	return command, runAccept(t, dir, strings.Fields(strings.NewReplacer("'", "", "--soak 30m", "--soak 1s").Replace(command)))
}

// The printed re-test passes after the repair, and the command that it prints accepts all nodes.
func TestFromTheRepairToTheSignature(t *testing.T) {
	for name, restartsWorker := range map[string]bool{"a port down": false, "row remapping pending": false, "a GPU fallen off the bus": true} {
		t.Run(name, func(t *testing.T) {
			requireAllPlatforms(t) // CI has TestUntidySite
			f, r := faults()[slices.IndexFunc(faults(), func(f fault) bool { return f.name == name })], aftermaths()[name]
			p, dir := platform(f.on), t.TempDir()
			machines := []*Machine{New(p, 1), New(p, 2), r.broken(f, 3)}
			for _, m := range machines {
				m.WithoutNCCL = true
				m.keepPortsSteady()
			}
			join, workers := startWorkers(t, built, t.TempDir(), nil, machines...)
			writeProfile(t, dir, p.Profile, limitsWithoutNCCL())
			flags := strings.Fields("--nodes 3 --profile ./own.yaml --time 2ms --bytes 64K --watch 10ms --memory host")
			want := []accept.Status{accept.Passed, accept.Passed, accept.Failed}
			if a := runAccept(t, dir, append(flags, join...)); a.code != 3 || !slices.Equal(a.statuses, want) {
				t.Fatalf("with the fault: exit %d, %v\n%s", a.code, a.statuses, a.output)
			}
			if workers[2].become(t, r.repaired(f, 3)); restartsWorker {
				workers[2].stop()
				workers[2].start(t)
			}
			if command, a := followAdvice(t, dir); a.code != 0 || !strings.Contains(command, "--only") {
				t.Fatalf("%s: exit %d\n%s", command, a.code, a.output)
			}
			want[2] = accept.Passed
			if command, a := followAdvice(t, dir); a.code != 0 || !slices.Equal(a.statuses, want) {
				t.Fatalf("%s: exit %d, %v\n%s", command, a.code, a.statuses, a.output)
			}
		})
	}
}
