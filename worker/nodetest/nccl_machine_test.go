package nodetest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// buildWithRealNCCL returns a directory like built, with the real NCCL on the fake CUDA runtime of package realtest.
func buildWithRealNCCL(t *testing.T) string {
	t.Helper()
	releases := os.Getenv("BUSBW_REAL_NCCL")
	if releases == "" {
		t.Skip("make test-nccl runs this")
	}
	dir := t.TempDir()
	link := func(name, to string) error { return os.Symlink(to, filepath.Join(dir, name)) }
	err := errors.Join(link("libnccl.so.2", "libnccl-runtime.so"),
		link("libibverbs.so", "libibverbs.so.1"), link("libmlx5.so", "libmlx5.so.1")) // NCCL tries these names first
	for _, name := range []string{"busbw", "libcuda.so.1", "libibverbs.so.1", "libmlx5.so.1"} {
		err = errors.Join(err, link(name, filepath.Join(built, name)))
	}
	include, listErr := nvmlHeaders()
	if err = errors.Join(err, listErr); err != nil {
		t.Fatal(err)
	}
	runtime, _ := filepath.Glob("../nccl/realtest/testdata/runtime/*.c") // the pattern is valid
	for name, args := range map[string][]string{
		"libnvidia-ml.so.1":  {"-DWHOLE", "-I" + include, "testdata/nccl/nvml.c"},
		"libnccl-runtime.so": append(runtime, "-Wl,--no-as-needed", releases+"/2.32.3/stub.so", built+"/libcuda.so.1"),
	} {
		flags := []string{"-w", "-fPIC", "-shared", "-Wl,-soname," + name, "-o", filepath.Join(dir, name)}
		if out, err := exec.Command("gcc", slices.Concat(flags, args)...).CombinedOutput(); err != nil {
			t.Fatalf("build %s: %v\n%s", name, err, out)
		}
	}
	return dir
}

// addFilesOfNCCL adds what only NCCL reads. It asks the real CPU for its model, so a topology file names the platform's.
func addFilesOfNCCL(m *Machine, n int) {
	for _, name := range m.Names("sys/devices") {
		if dir := path.Dir(name); path.Base(name) == "class" {
			bus := path.Base(dir)[:len("0000:00")]
			m.Put(path.Dir(dir)+"/pci_bus/"+bus+"/uevent", "")
			m.Link("sys/class/pci_bus/"+bus, path.Dir(dir)+"/pci_bus/"+bus)
			m.Link(dir+"/subsystem", "sys/bus/pci")
			m.Put(dir+"/subsystem_vendor", "0x10de")
			m.Put(dir+"/subsystem_device", "0x16c1")
		}
	}
	cpu := `arch="x86_64" vendor="GenuineIntel" familyid="6" modelid="143"`
	switch {
	case m.CPU.Model == "":
		cpu = `arch="arm64"`
	case strings.Contains(m.CPU.Model, "AMD"):
		cpu = `arch="x86_64" vendor="AuthenticAMD" familyid="175" modelid="17"`
	}
	cpus := ""
	for i := range m.CPU.Nodes {
		m.Put(fmt.Sprintf("sys/devices/system/node/node%d/cpumap", i), "00000003")
		cpus += fmt.Sprintf(`<cpu numaid="%d" affinity="00000003" %s></cpu>`, i, cpu)
	}
	m.Put("etc/cpus.xml", `<system version="1">`+cpus+"</system>")
	m.CUDA = append(m.CUDA, "FAKECUDA_MEM=16", fmt.Sprint("FAKECUDA_HOST=", n))
	if !strings.Contains(m.Text("etc/nccl.conf"), "NCCL_TOPO_FILE") {
		m.CUDA = append(m.CUDA, "REALNCCL_TOPOLOGY=/etc/cpus.xml")
	}
}

// onEveryPort returns a change that sets files of every port. In their text, HOST is a unique number of 16 bits.
func onEveryPort(files map[string]string) func(*Machine, int) {
	return func(m *Machine, n int) {
		k := 0
		for _, s := range m.Slots {
			for _, nic := range s.NICs {
				k++
				for name, text := range files {
					m.Put(m.Port(nic.Name)+"/"+name, strings.ReplaceAll(text, "HOST", fmt.Sprintf("%02x%02x", n, k)))
				}
			}
		}
	}
}

// onlyIPv6 replaces the IPv4 address of every RoCE port.
func onlyIPv6(m *Machine, n int) {
	const address = "fd00:0000:0000:0000:0000:0000:0000:HOST"
	onEveryPort(map[string]string{"gids/2": address, "gids/3": address})(m, n)
}

// withStoragePort adds a second port of the same rate to the switch of GPU 4. Its name sorts first as text.
func withStoragePort(p Platform) *Platform {
	p.Slots = slices.Clone(p.Slots)
	p.Slots[4].NICs = []NIC{p.Slots[4].NICs[0], {"mlx5_11", "9d:00.0", "storage0", ndr}}
	return &p
}
