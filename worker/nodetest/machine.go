package nodetest

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// Machine is a fake machine of some platform: its files and the configuration of its fake libraries. Tests plant
// faults by modifying it before Write.
type Machine struct {
	*Platform
	Host        string
	files       map[string]string // contents by path, relative to the root
	links       map[string]string
	devices     map[string]uint32 // character devices: major << 8 | minor
	NVML        []string          // lines of fakenvml.conf: "KEY=VALUE", "INDEX.KEY=VALUE"
	CUDA        []string          // lines of fakecuda.conf
	Shm         int               // size of /dev/shm, MiB
	Memlock     int64             // locked-memory limit in bytes, without CAP_IPC_LOCK; −1 for none
	Net         string            // directory shared by the machines of one network; "" for none
	model       []string          // lines of model.conf
	WithoutNCCL bool              // the library is not installed
	gpus        []string          // PCI addresses
}

// New returns a healthy machine of a platform. n distinguishes it from others of the same platform.
func New(p *Platform, n int) *Machine {
	m := &Machine{Platform: p, Host: fmt.Sprintf("%s-%02d", p.Name, n), files: map[string]string{},
		links: map[string]string{}, devices: map[string]uint32{}, Shm: 1 << 16, Memlock: -1}
	m.addHost(n)
	k := 0
	for _, s := range p.Slots {
		k = m.addSlot(s, n, k)
	}
	if p.addDevices != nil {
		p.addDevices(m, n)
	}
	m.addDrivers()
	m.addModel()
	for name, text := range p.Files {
		m.Put(name, text)
	}
	if p.Finish != nil {
		p.Finish(m)
	}
	return m
}

// Put sets the contents of a file, and appends a newline.
func (m *Machine) Put(name, text string) { m.files[name] = text + "\n" }

// putAll calls Put for several files of one directory.
func (m *Machine) putAll(dir string, files map[string]string) {
	for name, text := range files {
		m.Put(dir+"/"+name, text)
	}
}

// Text returns the contents of a file without the final newline.
func (m *Machine) Text(name string) string { return strings.TrimSuffix(m.files[name], "\n") }

// Link adds a relative symbolic link, as sysfs has them.
func (m *Machine) Link(name, to string) {
	rel, err := filepath.Rel("/"+path.Dir(name), "/"+to)
	if err != nil {
		panic(err) // unreachable: both paths are absolute
	}
	m.links[name] = rel
}

// Remove removes the files, links and devices at or below a path.
func (m *Machine) Remove(name string) {
	below := func(k string) bool { return k == name || strings.HasPrefix(k, name+"/") }
	maps.DeleteFunc(m.files, func(k string, _ string) bool { return below(k) })
	maps.DeleteFunc(m.links, func(k string, _ string) bool { return below(k) })
	maps.DeleteFunc(m.devices, func(k string, _ uint32) bool { return below(k) })
}

// PCI returns the directory of a PCI function: "sys/devices/pci0000:15/…/0000:19:00.0".
func (m *Machine) PCI(address string) string {
	link, ok := m.links["sys/bus/pci/devices/"+withDomain(address)]
	if !ok {
		panic("no PCI function " + address)
	}
	return path.Join("sys/bus/pci/devices", link)
}

// Port returns the directory of an RDMA device's port.
func (m *Machine) Port(device string) string {
	link, ok := m.links["sys/class/infiniband/"+device]
	if !ok {
		panic("no RDMA device " + device)
	}
	return path.Join("sys/class/infiniband", link, "ports/1")
}

// NICSlot returns the PCI directory of an RDMA device.
func (m *Machine) NICSlot(device string) string {
	return path.Dir(path.Dir(path.Dir(path.Dir(m.Port(device)))))
}

// withDomain adds the domain 0000 to a PCI address that has none.
func withDomain(address string) string {
	if strings.Count(address, ":") == 2 {
		return address
	}
	return "0000:" + address
}

// Write creates the machine's files and libraries in dir. built is the directory of the fake libraries.
func (m *Machine) Write(dir, built string) error {
	var errs []error
	created := map[string]bool{} // directories; a machine has thousands of files
	put := func(name string, create func(at string) error) {
		at := filepath.Join(dir, name)
		if parent := filepath.Dir(at); !created[parent] {
			created[parent] = true
			errs = append(errs, os.MkdirAll(parent, 0o755))
		}
		errs = append(errs, create(at))
	}
	for name, text := range m.files {
		put(name, func(at string) error { return os.WriteFile(at, []byte(text), 0o644) })
	}
	for name, to := range m.links {
		put(name, func(at string) error { return os.Symlink(to, at) })
	}
	for name, dev := range m.devices {
		put(name, func(at string) error { return makeDevice(at, dev) })
	}
	libs, err := os.ReadDir(built)
	errs = append(errs, err)
	for _, l := range libs {
		if m.hasLibrary(l.Name()) {
			put("lib/"+l.Name(), func(at string) error { return os.Symlink(filepath.Join(built, l.Name()), at) })
		}
	}
	conf := func(name string, lines []string) {
		put("lib/"+name, func(at string) error { return os.WriteFile(at, []byte(strings.Join(lines, "\n")+"\n"), 0o644) })
	}
	if m.Net == "" {
		m.Net = filepath.Join(dir, "net")
		errs = append(errs, os.MkdirAll(m.Net, 0o755))
	}
	put("lib/fabric", func(at string) error { return os.Symlink(m.Net, at) })
	conf("fakenvml.conf", m.NVML)
	conf("fakecuda.conf", m.CUDA)
	conf("model.conf", m.model)
	return errors.Join(errs...)
}

// hasLibrary reports whether a library is installed on the machine.
func (m *Machine) hasLibrary(lib string) bool {
	if m.WithoutNCCL && strings.HasPrefix(lib, "libnccl") {
		return false
	}
	nvidia := slices.ContainsFunc([]string{"libcuda", "libnvidia-ml", "libnccl"}, func(l string) bool { return strings.HasPrefix(lib, l) })
	return !nvidia || !m.GPU.AMD
}

// Names returns the paths of all files below a directory.
func (m *Machine) Names(below string) (out []string) {
	for n := range m.files {
		if strings.HasPrefix(n, below+"/") {
			out = append(out, n)
		}
	}
	return out
}
