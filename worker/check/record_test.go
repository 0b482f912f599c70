package check

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/reports/store/filetree"
	"busbw/worker/node"
)

// The first NIC of roce.txt.
const (
	recordedNIC    = "sys/class/infiniband/mlx5_0"
	recordedBridge = "sys/devices/pci0000:15/0000:15:00.0/0000:16:00.0/0000:17:00.0"
)

// machineFrom returns a machine of testdata/nodes, with more lines.
func machineFrom(t *testing.T, name string, more ...string) *node.Node {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata/nodes", name))
	if err != nil {
		t.Fatal(err)
	}
	_, machine, _ := strings.Cut(string(text), "-- machine --\n")
	return parseMachine(t, machine+strings.Join(more, "\n"))
}

// unpackTree writes a recording to a directory, which it returns.
func unpackTree(t *testing.T, tree *filetree.Tree) string {
	t.Helper()
	dir := t.TempDir()
	for _, e := range tree.Entries() {
		var err error
		switch at := filepath.Join(dir, e.Path); e.Kind {
		case filetree.Dir:
			err = os.Mkdir(at, 0o755)
		case filetree.File:
			err = os.WriteFile(at, e.Data, 0o644)
		case filetree.Link:
			err = os.Symlink(string(e.Data), at)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func recordNode(ctx context.Context, n *node.Node, o Options) (found []record.Finding, tree *filetree.Tree, gap error) {
	n, o, r := Record(n, o)
	found = Run(ctx, n, o)
	tree, gap = r.Finish(ctx)
	return found, tree, gap
}

func verdictsByID(found []record.Finding) []string {
	return sliceutil.Map(found, func(f record.Finding) string { return fmt.Sprint(f.Verdict, " ", f.ID, " ", f.Subject, " ", f.State) })
}

// expectReplay records a node. That must change no verdict, and the replay must give the same findings word for word.
func expectReplay(t *testing.T, n *node.Node, o Options) ([]record.Finding, *filetree.Tree) {
	t.Helper()
	found, tree, gap := recordNode(t.Context(), n, o)
	if gap != nil {
		t.Fatal(gap)
	}
	if got, want := verdictsByID(found), verdictsByID(Run(t.Context(), n, o)); !slices.Equal(got, want) {
		t.Errorf("while recording:\n%q\nwithout:\n%q", got, want)
	}
	copied, inputs, err := ReadRoot("", unpackTree(t, tree))
	if err != nil {
		t.Fatal(err)
	}
	if replayed := Run(t.Context(), copied, inputs); !reflect.DeepEqual(replayed, found) {
		t.Errorf("replayed:\n%+v\nrecorded:\n%+v", replayed, found)
	}
	return found, tree
}

func expectVerdicts(t *testing.T, found []record.Finding, want map[string]record.Verdict) {
	t.Helper()
	for id, verdict := range want {
		if !slices.ContainsFunc(found, func(f record.Finding) bool { return f.ID == id && f.Verdict == verdict }) {
			t.Errorf("no %s %s in %q", verdict, id, verdictsByID(found))
		}
	}
}

func TestRecordingsOfNodes(t *testing.T) {
	files, _ := filepath.Glob("testdata/nodes/*.txt")
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) { expectReplay(t, machineFrom(t, filepath.Base(file)), Options{}) })
	}
}

// This sysfs and procfs are the kernel's own.
func TestRecordingOfThisMachine(t *testing.T) {
	expectReplay(t, &node.Node{Root: os.DirFS("/")}, Options{KernelLog: node.KernelLog(), Ethtool: rdma.InterfaceCounters})
}

// guardedFS refuses some directories and devices, and notes what is opened.
type guardedFS struct {
	fstest.MapFS
	refused []string
	opened  func(name string)
}

func (g *guardedFS) CanUse(name string) bool {
	return g.MapFS[name] != nil && !slices.Contains(g.refused, name)
}

func (g *guardedFS) ReadDir(name string) ([]fs.DirEntry, error) {
	if slices.Contains(g.refused, name) {
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrPermission}
	}
	return g.MapFS.ReadDir(name)
}

func (g *guardedFS) Open(name string) (fs.File, error) {
	if g.opened != nil {
		g.opened(name)
	}
	return g.MapFS.Open(name)
}

// guard makes a node's files readable by all, and returns its new root.
func guard(n *node.Node, refused ...string) *guardedFS {
	g := &guardedFS{MapFS: n.Root.(fstest.MapFS), refused: refused}
	for _, f := range g.MapFS {
		f.Mode |= 0o444
	}
	n.Root = g
	return g
}

func TestRecordingHasWhatWasRefused(t *testing.T) {
	for refused, want := range map[string]map[string]record.Verdict{
		"nothing":                {findingid.RDMAPortState: record.Pass},
		"dev/infiniband/uverbs0": {findingid.HiddenDevices: record.NA},
		"sys/class/infiniband":   {findingid.RDMAPortState: record.Unknown},
	} {
		n := machineFrom(t, "roce.txt", "dev/null: 0", "dev/infiniband/uverbs0: 0", "sys/class/infiniband_verbs/uverbs0/ibdev: mlx5_0")
		guard(n, refused)
		found, _ := expectReplay(t, n, Options{})
		expectVerdicts(t, found, want)
	}
}

func TestRecordingHasTheInputsThatAreNoFiles(t *testing.T) {
	const xid = "<4>[Mon Jan  5 10:00:00 2026] NVRM: Xid (PCI:0000:19:00): 79, GPU has fallen off the bus.\n"
	n := machineFrom(t, "roce.txt", "sys/class/net/eth9/carrier: 0", "sys/class/net/eth9/device/vendor: 0x8086")
	o := Options{KernelLog: xid, DataInterface: "eth9", InheritedMemlock: new(uint64(64 << 10)),
		Settings: map[string]string{"NCCL_IB_DISABLE": "1", "NCCL_IB_GID_INDEX": "9"},
		Probes:   []Probe{{HCA: "mlx5_0", Port: 1, Why: "no peer memory"}},
		Ethtool:  func(string) (rdma.Counters, error) { return rdma.Counters{"rx_crc_errors_phy": 5000}, nil }}
	found, _ := expectReplay(t, n, o)
	expectVerdicts(t, found, map[string]record.Verdict{findingid.GPUXid: record.Fail, findingid.EthernetLink: record.Fail,
		findingid.Memlock: record.Fail, findingid.RDMAGIDIndex: record.Fail, findingid.GPUDirect: record.Fail})
	if text, _ := json.Marshal(found); !bytes.Contains(text, []byte("rx_crc_errors_phy")) {
		t.Error("no finding has the counter of ethtool")
	}
}

func TestRecordingHasWhatSudoRead(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	config := parseConfigSpec(t, "0=fffe 34=40 40=10000200 100=0d000114 106=1d00 140=03000100 144=706c616e7465642d") // "planted-"
	for sudo, want := range map[string]map[string]record.Verdict{
		`[ $2 = /bin/cat ] && exec /bin/cat ` + dir + `/config; echo 'EDAC MC2: 1 UE'`: {
			findingid.PCIeACS: record.Fail, findingid.KernelMemory: record.Fail},
		"echo 'sudo: a password is required' >&2; exit 1": {findingid.PCIeACS: record.Unknown, findingid.GPUXid: record.Unknown},
	} {
		err := errors.Join(os.WriteFile(dir+"/sudo", []byte("#!/bin/sh\n"+sudo), 0o700), os.WriteFile(dir+"/config", config, 0o600))
		if err != nil {
			t.Fatal(err)
		}
		var o Options
		o.ReadPrivileged(t.Context(), WithSudo)
		found, tree := expectReplay(t, machineFrom(t, "roce.txt"), o)
		expectVerdicts(t, found, want)
		expectNothingPlanted(t, found, tree)
	}
}

func expectNothingPlanted(t *testing.T, found []record.Finding, tree *filetree.Tree) {
	t.Helper()
	findings, _ := json.Marshal(found)
	for _, e := range append(tree.Entries(), filetree.Entry{Path: "the findings", Data: findings}) {
		if _, rest, isLeaked := strings.Cut(e.Path+"\n"+string(e.Data), "planted"); isLeaked {
			t.Errorf("%s has planted%.20s", e.Path, rest)
		}
	}
}

func TestRecordingHasNoSecret(t *testing.T) {
	const group = "sys/fs/cgroup/user.slice/planted-user"
	n := machineFrom(t, "roce.txt",
		`proc/self/mounts: //planted-server/a /mnt cifs user=planted-user 0 0\nplanted-pod /dev/shm tmpfs rw,size=64m,context=planted-label 0 0`,
		`proc/self/status: Name:\tplanted-name\nCapEff: 0\nCpus_allowed_list: 0-7`,
		"proc/self/cgroup: 0::/user.slice/planted-user/planted-job", group+"/cpu.max: 50000 100000", group+"/planted-job/cpu.max: max 100000",
		"proc/41/comm: planted-process", "proc/41/cmdline: planted-argument", "proc/42/comm: irqbalance", "proc/42/environ: planted-variable",
		`proc/cpuinfo: model name\t: Xeon\nSerial\t: planted-cpu`, "proc/cmdline: iommu=pt pw=planted-boot iommu_key=planted-key",
		`etc/hosts: 10.0.0.9 planted-host\n127.0.1.1 gpu1 planted-alias`, "etc/machine-id: planted-id",
		"etc/nccl.conf -> planted-site/nccl.conf",
		`etc/planted-site/nccl.conf: pw=planted-line\nNCCL_my_token=planted-value\nNCCL_TOPO_FILE=/etc/shadow`, "etc/shadow: root:planted-hash",
		`var/log/kern.log: sshd: planted-login\nkernel: NVRM: Xid (PCI:0000:19:00): 79, pid=7, name=planted-job, GPU has fallen off the bus.`,
		recordedNIC+"/device/vpd: SN planted-serial", "sys/class/dmi/id/product_serial: planted-system",
		recordedBridge+"/config = 34=40 40=10000200 100=03000100 104=706c616e7465642d", // a serial number
		`gpu {"index": 1, "vendor": "nvidia", "serial": "planted-gpu"}`)
	guard(n)
	found, tree := expectReplay(t, n, Options{KernelLog: "audit: planted-record\n"})
	expectNothingPlanted(t, found, tree)
	found, tree = expectReplay(t, n, Options{Settings: map[string]string{"NCCL_SITE": "planted-setting"}})
	expectNothingPlanted(t, found, tree)
	expectVerdicts(t, found, map[string]record.Verdict{findingid.Shm: record.Warn, findingid.CPUQuota: record.Warn,
		findingid.HostName: record.Warn, findingid.NCCLConf: record.Warn, findingid.GPUXid: record.Fail})
	if !tree.Has("proc/42/comm") || tree.Has("proc/41") {
		t.Error("expected only the process of irqbalance")
	}
}

func TestRecordingHasOnlyTheRegistersThatAreRead(t *testing.T) {
	config := bytes.Repeat([]byte{0xff}, 0x200)
	config[0x34] = 0x80
	copy(config[0x80:], []byte{0x03, 0xa0}) // Vital Product Data, and then PCI Express
	copy(config[0xa0:], []byte{capExpress, 0})
	copy(config[0x100:], []byte{capACS, 0, 1, 0})
	want := make([]byte, len(config))
	for at, n := range map[int]int{0: 64, 0x80: 2, 0xa0: 12, 0x100: 8} {
		copy(want[at:], config[at:at+n])
	}
	if got := keepConfigSpace(config); !bytes.Equal(got, want) {
		t.Errorf("kept\n%x\nexpected\n%x", got, want)
	}
	if got := capabilities(config[:0xa0+11]); !slices.Equal(got, []int{0x80}) {
		t.Errorf("a space that ends within a capability has them at %#x", got)
	}
}

func TestRecordingOpensOnlySafeAttributes(t *testing.T) {
	const eth, plane = "sys/class/net/eth9/", "sys/class/infiniband/smi0/"
	safe := []string{eth + "flags", eth + "statistics/new", eth + "bonding/xmit_hash_policy", eth + "device/sriov_numvfs",
		recordedNIC + "/ports/1/has_smi", recordedNIC + "/ports/1/hw_counters/new", plane + "ports/2/counters/symbol_error"}
	others := []string{eth + "device/vpd", eth + "device/rom", eth + "device/resource0", eth + "device/config", eth + "vpd", eth + "mtu",
		eth + "num_prio_hp", eth + "dev_id", eth + "ifalias", eth + "bonding/new", recordedNIC + "/new", recordedNIC + "/ports/1/new"}
	n := machineFrom(t, "roce.txt", sliceutil.Map(slices.Concat(safe, others), func(name string) string { return name + ": 1" })...)
	g := guard(n)
	g.MapFS[eth+"mtu"].Mode = fs.ModeNamedPipe | 0o444
	g.MapFS[eth+"new_link"] = &fstest.MapFile{Mode: fs.ModeSymlink, Data: []byte("../../infiniband/smi0")}
	g.opened = func(name string) {
		if slices.Contains(others, name) {
			t.Errorf("%s was opened", name)
		}
	}
	_, tree := expectReplay(t, n, Options{})
	files := os.DirFS(unpackTree(t, tree))
	for _, name := range safe {
		if got := rdma.ReadAttr(files, ".", name); got != "1" {
			t.Errorf("%s is %q", name, got)
		}
	}
	for _, name := range others {
		if data, err := fs.ReadFile(files, name); err != nil || len(data) > 0 {
			t.Errorf("expected only the name of %s: %q, %v", name, data, err)
		}
	}
	if to, _ := fs.ReadLink(files, eth+"new_link"); to != "../../infiniband/smi0" {
		t.Errorf("the link leads to %q", to)
	}
}

// A check that asks for an unknown attribute gets none while it is recorded, and the selftest says so. A replay has no such limit.
func TestRecordingRefusesUnknownAttributes(t *testing.T) {
	const unknown = "sys/class/net/eth9/num_prio_hp"
	n := machineFrom(t, "roce.txt", unknown+": 1")
	guard(n).opened = func(name string) {
		if name == unknown {
			t.Errorf("%s was opened", name)
		}
	}
	n, _, r := Record(n, Options{})
	got := rdma.ReadAttr(n.Root, ".", unknown)
	tree, gap := r.Finish(t.Context())
	if got != "" || gap == nil || !strings.Contains(gap.Error(), unknown) {
		t.Errorf("read %q, with the gap %v", got, gap)
	}
	dir := unpackTree(t, tree)
	writeBelow(t, dir, unknown, "2")
	if replayed, _, err := ReadRoot("", dir); err != nil || rdma.ReadAttr(replayed.Root, ".", unknown) != "2" {
		t.Errorf("the replay lacks %s: %v", unknown, err)
	}
}

func writeBelow(t *testing.T, dir, name, text string) {
	t.Helper()
	at := filepath.Join(dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(at), 0o755), os.WriteFile(at, []byte(text), 0o644)); err != nil {
		t.Fatal(err)
	}
}

// Release 0.12 recorded a device's own counters. Only a replay reads them.
func TestReplayReadsTheCountersOfADevice(t *testing.T) {
	const counter = recordedNIC + "/hw_counters/own"
	_, tree := expectReplay(t, machineFrom(t, "roce.txt", counter+": 7"), Options{})
	dir := unpackTree(t, tree)
	if _, err := os.Stat(filepath.Join(dir, counter)); err == nil {
		t.Errorf("%s was recorded", counter)
	}
	writeBelow(t, dir, counter, "7")
	n, _, err := ReadRoot("", dir)
	if err != nil {
		t.Fatal(err)
	}
	if counters, err := rdma.ReadCounters(n.Root, rdma.HCA{Name: "mlx5_0"}, 1); counters["hw_counters/own"] != 7 {
		t.Errorf("read %v, %v", counters, err)
	}
}

func TestRecordingFollowsNoLinkOutOfSysfs(t *testing.T) {
	n := machineFrom(t, "roce.txt", "etc/private/mtu: planted-file", "sys/class/net/eth8 -> ../../../etc/private",
		"sys/class/net/eth9/mtu -> ../../../../etc/private/mtu")
	guard(n)
	found, tree, gap := recordNode(t.Context(), n, Options{})
	if gap == nil || tree.Has("sys/class/net/eth8") || tree.Has("sys/class/net/eth9/mtu") {
		t.Errorf("the links were recorded, or not named: %v", gap)
	}
	expectNothingPlanted(t, found, tree)
}

// An attribute that blocks costs only what had not been recorded yet.
func TestRecordingEndsInTime(t *testing.T) {
	n := machineFrom(t, "roce.txt", "sys/class/net/eth9/phys_switch_id: 1")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	guard(n).opened = func(name string) {
		if path.Base(name) == "phys_switch_id" {
			cancel()
			<-t.Context().Done()
		}
	}
	if _, tree, gap := recordNode(ctx, n, Options{}); gap == nil || !tree.Has(inputsFile) || !tree.Has(recordedNIC+"/ports/1/state") {
		t.Errorf("gap %v", gap)
	}
}

// A link in an altered archive shows nothing of the machine that replays it.
func TestReplayStaysInItsDirectory(t *testing.T) {
	_, tree := expectReplay(t, machineFrom(t, "roce.txt"), Options{})
	dir, outside := unpackTree(t, tree), filepath.Join(t.TempDir(), "nccl.conf")
	err := errors.Join(os.WriteFile(outside, []byte("NCCL_ALGO=Tree\n"), 0o644), os.Symlink(outside, dir+"/etc/nccl.conf"),
		os.Remove(dir+"/proc/self/limits"), os.Symlink("../../../../../../../../proc/self/limits", dir+"/proc/self/limits"))
	if err != nil {
		t.Fatal(err)
	}
	n, o, err := ReadRoot("", dir)
	if err != nil {
		t.Fatal(err)
	}
	expectVerdicts(t, Run(t.Context(), n, o), map[string]record.Verdict{findingid.NCCLConf: record.Pass, findingid.Memlock: record.Unknown})
}

func TestReplayOfADamagedCopy(t *testing.T) {
	found, tree := expectReplay(t, machineFrom(t, "roce.txt"), Options{})
	eachOf := func(kind filetree.Kind, change func(at string) error) (dir string) {
		dir = unpackTree(t, tree)
		for _, e := range tree.Entries() {
			if e.Kind != kind {
				continue
			}
			if err := change(filepath.Join(dir, e.Path)); err != nil {
				t.Fatal(err)
			}
		}
		return dir
	}
	asText := func(at string) error {
		return errors.Join(os.Remove(at), os.WriteFile(at, []byte("../devices"), 0o644))
	}
	dangle := func(at string) error { return errors.Join(os.Remove(at), os.Symlink("pci0000_00", at)) }
	for _, dir := range []string{eachOf(filetree.Link, os.Remove), eachOf(filetree.Link, asText), eachOf(filetree.Link, dangle)} {
		if _, _, err := ReadRoot("", dir); !errors.Is(err, errLostLinks) {
			t.Errorf("without links: %v", err)
		}
	}
	dir := eachOf(filetree.Dir, func(at string) error {
		return errors.Join(os.WriteFile(at+"/.DS_Store", []byte("\x00\x00\x00\x01Bud1"), 0o644), os.WriteFile(at+"/._1", nil, 0o644))
	})
	ports, _ := filepath.Glob(dir + "/sys/class/infiniband/*/ports")
	for _, at := range append(ports, dir+"/sys/class/infiniband") {
		writeBelow(t, at, "Thumbs.db", "x")
	}
	n, o, err := ReadRoot("", dir)
	if err != nil {
		t.Fatal(err)
	}
	if got := Run(t.Context(), n, o); !reflect.DeepEqual(got, found) {
		t.Errorf("with the files of macOS and Windows:\n%q\nexpected\n%q", verdictsByID(got), verdictsByID(found))
	}
	if err := os.Remove(filepath.Join(dir, pciDir, "0000:19:00.0")); err != nil {
		t.Fatal(err)
	}
	if _, _, err := ReadRoot("", dir); err != nil {
		t.Errorf("after the removal of one link: %v", err)
	}
}

// A sandbox may show no links below /sys, or no /sys at all. Release 0.12 has recorded such machines too.
func TestReplayOfAMachineWithoutLinks(t *testing.T) {
	const clockSource = "sys/devices/system/clocksource/clocksource0/current_clocksource: tsc"
	for _, machine := range []string{clockSource, "proc/sys/kernel/osrelease: 4.4.0"} {
		_, tree := expectReplay(t, parseMachine(t, machine), Options{})
		dir := unpackTree(t, tree)
		writeBelow(t, dir, inputsFile, `{"format": 1}`)
		writeBelow(t, dir, "sys/devices/.DS_Store", "")
		if _, _, err := ReadRoot("", dir); err != nil {
			t.Errorf("%s: %v", machine, err)
		}
	}
}

func TestRootAboveANodeNamesItsDirectory(t *testing.T) {
	dir := t.TempDir()
	writeBelow(t, dir, "selftest/nodes/0-gpu1/"+inputsFile, "{}")
	writeBelow(t, dir, "selftest.tar.zst", "")
	own := dir + "/selftest/nodes/0-gpu1"
	for root, want := range map[string]string{"": own, "selftest": own, "selftest/nodes": own, "selftest.tar.zst": "nodes/"} {
		if _, _, err := ReadRoot("", filepath.Join(dir, root)); err == nil || !strings.HasSuffix(err.Error(), want) {
			t.Errorf("%q: %v", root, err)
		}
	}
}

func TestInvalidInputsAreRefused(t *testing.T) {
	gpus := func(n int) string { return `{"format": 1, "gpus": [{}` + strings.Repeat(",{}", n-1) + "]}" }
	for text, isValid := range map[string]bool{
		gpus(maxRecordedGPUs): true, gpus(maxRecordedGPUs + 1): false, `{"format": 2}`: false, `{}`: false, `{"format": 1`: false,
	} {
		if _, err := parseInputs([]byte(text)); (err == nil) != isValid {
			t.Errorf("%.40s: %v", text, err)
		}
	}
}

// No inputs crash the checks or the topology.
func FuzzReplay(f *testing.F) {
	const seed = `{"format": 1, "ranks": -1, "rights": {"access": 9}, "variables": {"NCCL_IB_HCA": "=a"}, "data_interface": "../a",
		"probes": [{"hca": "mlx5_0", "port": -1}], "cuda": {"why": "a", "gpus": [{"state": "a"}]}, "kernel_log": ["NVRM: Xid (PCI:0): 1"],
		"gpus": [{"index": -3, "vendor": "nvidia", "pci": "0000:19:00.0", "nvlinks": [{"up": true, "remote_pci": "a"}]}, {"index": 99}]}`
	if _, err := parseInputs([]byte(seed)); err != nil {
		f.Fatalf("the seed does not reach the checks: %v", err)
	}
	f.Add([]byte(seed))
	f.Add([]byte(`{"format": 1, "data_direct": {"mlx5_0": "0000:19:00.0", "a": "../b"},
		"gpus": [{"index": 0, "vendor": "nvidia", "pci": "0000:19:00.0"}]}`))
	f.Fuzz(func(t *testing.T, inputs []byte) {
		files := machineFrom(t, "roce.txt").Root.(fstest.MapFS)
		files[inputsFile] = &fstest.MapFile{Data: bytes.Clone(inputs)}
		if n, o, err := replay("", files); err == nil && len(Run(t.Context(), n, o)) == 0 {
			t.Error("no findings")
		}
	})
}
