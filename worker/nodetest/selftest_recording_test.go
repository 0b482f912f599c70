package nodetest

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/store/filetree"
)

// unpackSelftest unpacks the only archive in dir with tar, and returns its directory.
func unpackSelftest(t *testing.T, dir string) string {
	t.Helper()
	names, _ := filepath.Glob(filepath.Join(dir, "busbw-selftest-*.tar.zst"))
	if len(names) != 1 {
		t.Fatalf("expected one archive, found %q", names)
	}
	to := t.TempDir()
	if out, err := exec.Command("tar", "xf", names[0], "-C", to, "--strip-components=1").CombinedOutput(); err != nil {
		t.Fatalf("tar: %v\n%s", err, out)
	}
	return to
}

func parseInto[T any](t *testing.T, text string) (value T) {
	t.Helper()
	if err := json.Unmarshal([]byte(text), &value); err != nil {
		t.Fatalf("%v\n%.2000s", err, text)
	}
	return value
}

// replayed runs a command on a recording, away from its machine and with variables that would change every result.
func replayed(t *testing.T, root string, args ...string) string {
	t.Helper()
	env := []string{"NCCL_IB_HCA==none", "NCCL_IB_GID_INDEX=77", "TZ=Asia/Tokyo"}
	code, out, errs := outsideWith(t, t.TempDir(), env, append(args, "--root", root, "--format", "json")...)
	if code != 0 && code != 3 {
		return fmt.Sprintf(`{"findings": [{"id": "exit %d", "verdict": "fail"}]}`, code)
	}
	if errs != "" {
		t.Log(errs)
	}
	return out
}

// wholeFindings returns a node's findings as JSON, without its name, and without the one about the coordinator's clock.
func wholeFindings(t *testing.T, report, host string) (all []string) {
	t.Helper()
	for _, f := range parseInto[struct{ Findings []record.Finding }](t, report).Findings {
		if f.Node == host && f.ID != findingid.ClockOffset {
			f.Node = ""
			text, _ := json.Marshal(f)
			all = append(all, string(text))
		}
	}
	return all
}

// verdicts returns the verdict, id and subject of each failure and warning.
func verdicts(t *testing.T, report string) []string {
	t.Helper()
	if report == "" {
		return []string{"fail exit 1 "}
	}
	return sliceutil.Map(problems(t, report), func(f record.Finding) string { return fmt.Sprint(f.Verdict, " ", f.ID, " ", f.Subject) })
}

func expectSameLines(t *testing.T, what string, got, want []string) {
	t.Helper()
	onlyIn := func(a, b []string) string {
		return strings.Join(sliceutil.Filter(a, func(l string) bool { return !slices.Contains(b, l) }), "\n")
	}
	if len(got) != len(want) || onlyIn(got, want) != "" {
		t.Errorf("%s: only the recording has\n%s\nand it lacks\n%s", what, onlyIn(got, want), onlyIn(want, got))
	}
}

// expectReplay runs a selftest on the machine in dir. Its recording must give the findings of the selftest word for word, and
// the verdicts and the topology that the machine itself gives. It returns the node's directory.
func expectReplay(t *testing.T, dir string, m *Machine) (root string) {
	t.Helper()
	_, out, errs := runIn(t, dir, m, "selftest", "--local", "1x1", "-e", "8")
	if strings.Contains(out, "recording") {
		t.Errorf("%s%s", out, errs)
	}
	archive := readSelftest(t, dir)
	roots, _ := filepath.Glob(unpackSelftest(t, dir) + "/nodes/*")
	topology := parseInto[record.Topology](t, archive.text("topology.json"))
	root = roots[0]
	found := replayed(t, root, "check")
	own := wholeFindings(t, archive["checks.json"], topology.Node)
	if len(own) < 10 {
		t.Fatalf("the selftest has only %d findings", len(own))
	}
	expectSameLines(t, "the selftest", wholeFindings(t, found, ""), own)
	_, live, _ := runIn(t, dir, m, "check", "--watch", "0s", "--format", "json")
	expectSameLines(t, "check", verdicts(t, found), verdicts(t, live))

	got := parseInto[struct{ Nodes []record.Topology }](t, replayed(t, root, "topo")).Nodes[0]
	got.Node, got.HostName, got.DataInterface = topology.Node, topology.HostName, topology.DataInterface
	if !reflect.DeepEqual(got, topology) {
		text, _ := json.MarshalIndent(got, "", "  ")
		expectSameLines(t, "topo", strings.Split(string(text), "\n"), strings.Split(strings.TrimSpace(archive.text("topology.json")), "\n"))
		t.Error("the topologies differ")
	}
	return root
}

// expectOtherChoices compares a recording with its machine under a profile, and with an RDMA device that it left out as the only data NIC.
func expectOtherChoices(t *testing.T, dir string, m *Machine, root string) {
	t.Helper()
	check := []string{"check", "--watch", "0s", "--format", "json"}
	_, live, _ := runIn(t, dir, m, append(check, "--profile", "auto")...)
	expectSameLines(t, "--profile auto", verdicts(t, replayed(t, root, "check", "--profile", "auto")), verdicts(t, live))

	file := root + "/busbw-recording.json"
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	topology := topologyOf(t, dir, m)
	others := sliceutil.Filter(topology.NICs, func(n record.NIC) bool { return n.Role == record.RoleOther && !n.Switches })
	if len(others) == 0 {
		return
	}
	list := "=" + others[0].Name
	inputs := parseInto[map[string]json.RawMessage](t, string(text))
	inputs["variables"] = fmt.Appendf(nil, `{"NCCL_IB_HCA": %q}`, list)
	if text, _ = json.Marshal(inputs); os.WriteFile(file, text, 0o644) != nil {
		t.Fatal("cannot edit the recording")
	}
	cmd := Command(dir, m, append([]string{built + "/busbw"}, check...)...)
	cmd.Env = append(cmd.Env, "NCCL_IB_HCA="+list)
	out, _ := cmd.Output() // its findings decide
	ofDevices := func(report string) []string {
		return sliceutil.Filter(wholeFindings(t, report, ""), func(f string) bool { return strings.Contains(f, `"device":`) })
	}
	expectSameLines(t, list, ofDevices(replayed(t, root, "check")), ofDevices(string(out)))
}

func TestSelftestRecordsEachPlatform(t *testing.T) {
	requireAllSelftests(t)
	for _, p := range slices.Concat(Platforms(), FieldPlatforms(), SmallPlatforms()) {
		for _, state := range []string{"healthy", "faulty"} {
			t.Run(p.Name+"/"+state, func(t *testing.T) {
				t.Parallel()
				m := New(p, 1)
				if state == "faulty" {
					plantCommonFaults(m)
				}
				dir := install(t, m)
				expectOtherChoices(t, dir, m, expectReplay(t, dir, m))
			})
		}
	}
}

func TestSelftestRecordsRealMachines(t *testing.T) {
	requireAllSelftests(t)
	files, _ := filepath.Glob("testdata/machines/*.yaml")
	for _, file := range files {
		d := readDescription(t, file)
		t.Run(d.name, func(t *testing.T) {
			t.Parallel()
			m := d.machine(1)
			m.WithoutNCCL = true // the checks do not load it
			d.slowDown(m, d.dataNICs()[0])
			dir := install(t, m)
			expectOtherChoices(t, dir, m, expectReplay(t, dir, m))
		})
	}
}

// plantCommonFaults plants a fault in the driver's answers, the kernel log, the limits and, if there is one, the first port.
func plantCommonFaults(m *Machine) {
	nvmlSettings("0.remap_failed=1")(m)
	kernelLogLine("[ 9.0] EDAC MC2: 1 UE memory read error")(m)
	m.Shm = 64
	for _, s := range m.Slots {
		if len(s.NICs) > 0 && m.links["sys/class/infiniband/"+s.NICs[0].Name] != "" {
			takePortDown(m, s.NICs[0].Name)
			return
		}
	}
}

func TestSelftestRecordsEachFault(t *testing.T) {
	requireAllSelftests(t)
	for _, f := range faults() {
		t.Run(f.on+"/"+f.name, func(t *testing.T) {
			t.Parallel()
			m := New(platform(f.on), 1)
			m.WithoutNCCL = true // the checks do not load it
			f.plant(m)
			expectReplay(t, install(t, m), m)
		})
	}
}

// No file of the archive has a planted secret, and the recording still gives the node's faults.
func TestSelftestRecordsNoSecret(t *testing.T) {
	t.Parallel()
	m := New(platform("lab-server"), 1)
	plantCommonFaults(m)
	for _, line := range []string{
		"audit: type=1400 password planted-audit", "usb 1-1: SerialNumber: planted-usb", "Command line: ro luks.key=planted-boot",
		"NVRM: Xid (PCI:0000:18:00): 13, pid=7, name=planted-process, Graphics Exception",
		"NVRM: GPU Board Serial Number: planted-board", "mlx5_core 0000:5e:00.0: failed with api_token=planted-token",
	} {
		kernelLogLine(line)(m)
	}
	m.Put("proc/cmdline", "ro iommu=pt rd.iscsi.pw=planted-iscsi ds=nocloud;s=http://planted-seed/iommu iommu_token=planted-option")
	m.Put("etc/hosts", "# planted-comment\n10.9.9.9 planted-vault\n10.1.0.1 "+m.Host+" planted-alias # planted-remark")
	m.Put("etc/nccl.conf", "# planted-note\nNCCL_api_token=planted-lower\nNCCL_AUTH=planted-upper\nNCCL_EXTRA=password=planted-inner\n"+
		"NCCL_TOPO_FILE=/opt/home/planted-user/topo.xml")
	m.Put("root/.nccl.conf", "hf_token=planted-hf\ndb=planted-plain\nexport SITE=planted-export")
	m.Put("opt/home/planted-user/topo.xml",
		`<system><!-- planted-xml --><cpu numaid="0" host_hash="planted-hash"><pci busid="0000:18:00.0"/></cpu></system>`)
	m.Put("etc/machine-id", "planted-machine")
	m.Put("etc/os-release", "PRETTY_NAME=\"Site Linux\"\nLICENSE=planted-license")
	m.Put("sys/class/dmi/id/product_serial", "planted-system")
	m.Put("sys/class/dmi/id/chassis_serial", "planted-chassis")
	m.Put(m.NICSlot("mlx5_1")+"/vpd", "SN planted-vpd")
	m.Put(m.NICSlot("mlx5_1")+"/net/ens1f1np1/ifalias", "planted-customer")
	m.Put(m.NICSlot("mlx5_1")+"/net/ens1f1np1/future_attribute", "planted-attribute")
	m.Put(m.NICSlot("mlx5_1")+"/net/ens1f1np1/phys_switch_id", "kept-attribute")
	dir := install(t, m)
	root := expectReplay(t, dir, m)
	found := strings.Join(verdicts(t, replayed(t, root, "check")), "\n")
	expectAll(t, found, "fail gpu-memory GPU 0", "gpu-xid", "fail kernel-memory MC2", "warn shm")
	// It reads the logs, and not the recording, which has the faults.
	if code, out, errs := outside(t, dir, "check", "--from", filepath.Dir(root), "--format", "status"); code == 3 || out == "" {
		t.Errorf("exit status %d\n%s%s", code, out, errs)
	}
	archive := readSelftest(t, dir)
	expectAll(t, archive.text("phys_switch_id"), "kept-attribute")
	for name, text := range archive {
		if _, rest, isLeaked := strings.Cut(name+"\n"+text, "planted-"); isLeaked {
			t.Errorf("%s has planted-%.20s", name, rest)
		}
		if strings.Contains(text, "1650000000000") {
			t.Errorf("%s has the serial number of a GPU", name)
		}
	}
}

// Of nine nodes, the last has a failed check. It is among the eight that are recorded, with the coordinator's variables.
func TestSelftestRecordsEightNodes(t *testing.T) {
	requireAllSelftests(t)
	var all []*Machine
	for i := range 9 {
		all = append(all, New(platform("lab-server"), i+1))
		all[i].WithoutNCCL = true
	}
	nvmlSettings("1.remap_failed=1")(all[8])
	dir, args := t.TempDir(), append([]string{"selftest", "--nodes", "9", "-e", "8"}, start(t, all...)...)
	_, out, _ := outsideWith(t, dir, []string{"NCCL_IB_HCA==mlx5_1"}, args...)
	expectAll(t, out, "at most 8 of the 9 nodes")
	checks := readSelftest(t, dir)["checks.json"]
	recorded, _ := filepath.Glob(unpackSelftest(t, dir) + "/nodes/*/sys")
	if len(recorded) != 8 || !strings.HasSuffix(recorded[7], all[8].Host+"/sys") {
		t.Fatalf("recorded %q", recorded)
	}
	for _, sys := range recorded {
		_, host, _ := strings.Cut(filepath.Base(filepath.Dir(sys)), "-")
		expectSameLines(t, host, wholeFindings(t, replayed(t, filepath.Dir(sys), "check"), ""), wholeFindings(t, checks, host))
	}
}

// A node whose recording would be too large is checked all the same, and the selftest says what the archive lacks.
func TestSelftestGoesOnWithoutARecording(t *testing.T) {
	requireAllSelftests(t)
	m := New(platform("lab-server"), 1)
	for i := range 9 {
		m.Put(fmt.Sprintf("sys/devices/system/cpu/cpu%d/cpufreq/scaling_governor", i), "performance"+strings.Repeat(" ", 4<<20-20))
	}
	nvmlSettings("1.remap_failed=1")(m)
	dir := install(t, m)
	code, out, errs := runIn(t, dir, m, quickSelftest()...)
	expectAll(t, out, "the archive lacks the recording of", "32 MiB", "gpu-memory")
	if archive := readSelftest(t, dir); code != 0 || archive.text("busbw-recording.json") != "" {
		t.Errorf("exit %d\n%s%s", code, out, errs)
	}
}

// A GB300 on Spectrum-X has four devices with 72 ports each, and some 300 interfaces. These have more attributes than mlx5's.
func TestSelftestRecordsALargeTray(t *testing.T) {
	requireAllSelftests(t)
	m := New(platform("lab-server"), 1)
	fill := func(dir string, files int, format, text string) {
		for i := range files {
			m.Put(dir+"/"+fmt.Sprintf(format, i), text)
		}
	}
	add := func(class, name string) (dir string) {
		dir = "sys/devices/pci0000:e0/0000:e0:00.0/0000:e1:00.0/0000:e2:00.0/0000:e3:00.0/" + class + "/" + name
		fill(dir, 40, "an_attribute_%d", "1234567")
		m.Link("sys/class/"+class+"/"+name, dir)
		return dir
	}
	for device := range 4 {
		dir := add("infiniband", fmt.Sprint("roce_rail", device))
		for i := range 72 {
			port := fmt.Sprint(dir, "/ports/", i+1)
			fill(port, 15, "an_attribute_%d", "1234567")
			fill(port+"/gids", 255, "%d", "0000:0000:0000:0000:0000:0000:0000:0000")
			fill(port+"/counters", 25, "port_rcv_remote_errors_%d", "123456789012")
			fill(port+"/hw_counters", 40, "req_remote_access_errors_%d", "123456789012")
		}
		for i := range 80 {
			fill(add("net", fmt.Sprintf("eth_r%d_vf%d", device, i))+"/statistics", 25, "tx_heartbeat_errors_%d", "123456789012")
		}
	}
	dir := install(t, m)
	expectReplay(t, dir, m)
	archive, size := readSelftest(t, dir), 0
	for name, text := range archive {
		size += len(name) + len(text)
	}
	t.Logf("%d files with %d bytes", len(archive), size)
	if len(archive) < 4*72*80+320*65 || len(archive) > filetree.MaxEntries/3 || size > filetree.MaxBytes/3 {
		t.Error("expected all attributes, in at most a third of each limit")
	}
}
