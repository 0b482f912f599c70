// Package check checks a live node or a copy of its files. It reads sysfs, procfs and the GPU driver's facts, and
// applies the rules of package judge. Saved output of other programs is parsed by package capture.
package check

import (
	"context"
	"io"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/rdma"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/judge"
	"busbw/worker/node"
	"busbw/worker/topo"
)

// Check is one check of a node.
type Check struct {
	Name      string // the id of its main finding
	Run       func(*snapshot) []record.Finding
	AfterLoad bool // it is repeated after a load, which can break what it checks
}

// Options holds the inputs of the checks that do not come from the node's files.
type Options struct {
	Watch     time.Duration     // time between two readings of the error counters; 0 for one reading
	Reread    func() *node.Node // queries the GPU driver for the second reading; nil: its counters have one
	Since     *Reading          // from before a load: only what a load can break is checked, and Watch does not apply
	Gbps      float64           // expected port rate; 0 if unknown
	Settings  map[string]string // NCCL variables of a job's environment; they override those in the node's files
	KernelLog string            // if empty, log files are read
	Probes    []Probe           // results of registering memory with each port; nil if not tried
	NoProbes  string            // why probing was skipped or failed
	GPUList   node.GPUList      // empty if CUDA was not asked
	Ranks     int               // that the node's worker offers; 0 for the default

	DataInterface string // carries the data of jobs over TCP; "" if unknown

	// InheritedMemlock is the soft limit of locked memory before the worker raised it, in bytes; nil if it did not.
	// The checks judge this limit, because other jobs get it too.
	InheritedMemlock *uint64

	Ethtool func(netdev string) (rdma.Counters, error) // reads a driver's statistics; nil for a copy of a node's files

	privileged *privileged // set by ReadPrivileged
	now        time.Time   // of a recording; otherwise zero
}

// snapshot holds what several checks need, so that it is read only once.
type snapshot struct {
	*node.Node
	opts     Options
	machine  topo.Machine
	topology record.Topology
	sorted   rdma.NodePorts
	hcas     []rdma.HCA  // the data NICs of machine, with only their data ports
	pci      []judge.PCI // data NICs, GPUs and their upstream bridges
	paths    []judge.DataPath
	guest    bool // the node is a virtual machine
	first    *Reading
	stop     <-chan struct{} // interrupts a check that waits
}

// All returns the checks of busbw check in the order in which they run.
func All() []Check {
	const once, again = false, true
	return []Check{
		{findingid.HiddenDevices, checkHidden, once},
		{findingid.OtherPorts, checkOtherPorts, once},
		{findingid.NICDriver, checkBareNICs, once},
		{findingid.RDMAPortState, checkStates, again},
		{findingid.RDMAPortRate, checkRates, again},
		{findingid.RDMAMTU, checkMTU, once},
		{findingid.RDMAPKey, checkPKeys, once},
		{findingid.RDMAGID, checkGIDs, once},
		{findingid.EthernetLink, checkCarrier, again},
		{findingid.RDMACounters, checkCounters, again},
		{findingid.PCIeLink, checkLinks, again},
		{findingid.PCIeACS, checkACS, once},
		{findingid.PCIeTransfers, checkTransfers, once},
		{findingid.PCIeIOMMU, checkIOMMU, once},
		{findingid.GPUNICDistance, checkDistance, once},
		{findingid.PCIeShared, checkShared, once},
		{findingid.NICTemperature, checkTemperatures, again},
		{findingid.GPUCount, checkGPUs, again},
		{findingid.GPUNVLink, checkNVLinks, again},
		{findingid.GPUFabric, checkFabric, again},
		{findingid.GPUMemory, checkGPUMemory, again},
		{findingid.GPUThrottle, checkClocks, again},
		{findingid.GPUXid, checkKernelLog, again},
		{findingid.GPUDirect, checkGPUDirect, once},
		{findingid.Memlock, checkMemlock, once},
		{findingid.Shm, checkShm, once},
		{findingid.Governor, checkGovernor, once},
		{findingid.CPUQuota, checkCPUQuota, once},
		{findingid.NUMA, checkNUMA, once},
		{findingid.ClockSource, checkClockSource, once},
		{findingid.HostName, checkHostName, once},
		{findingid.Routes, checkRoutes, once},
		{findingid.NCCLConf, checkNCCLConf, once},
		{findingid.HugePages, checkHugePages, once},
	}
}

// Run runs all checks on a node. What a check cannot read becomes a finding and does not stop the others. If ctx is
// canceled, the remaining checks are skipped.
func Run(ctx context.Context, n *node.Node, o Options) []record.Finding {
	out, _ := Inspect(ctx, n, o)
	return out
}

// Inspect is like Run, but also returns the facts that are compared between nodes.
func Inspect(ctx context.Context, n *node.Node, o Options) (out []record.Finding, facts map[string]string) {
	s := takeSnapshot(n, o)
	return s.run(ctx), s.facts()
}

func (s *snapshot) run(ctx context.Context) (out []record.Finding) {
	s.stop, s.topology = ctx.Done(), s.TopologyWith(s.opts.Settings)
	s.paths = judge.DataPaths(s.pci, s.areLinked)
	list := All()
	if s.opts.Since != nil {
		list = slices.DeleteFunc(list, func(c Check) bool { return !c.AfterLoad })
	}
	for _, c := range list {
		if ctx.Err() != nil {
			break
		}
		fs := c.Run(s)
		for i := range fs {
			fs[i].Node = s.Name
			if v := fs[i].Verdict; v == record.Fail || v == record.Warn {
				fs[i].Related = s.devicesBehind(fs[i].Device.PCI)
			}
		}
		out = append(out, fs...)
	}
	judge.AwaitRegistration(out)
	return out
}

func takeSnapshot(n *node.Node, o Options) *snapshot {
	s := &snapshot{Node: n, opts: o, guest: topo.IsGuest(n.Root)}
	s.machine = topo.ReadMachine(n.Root, n.GPUs, rdma.HCAs)
	s.keepDataPorts()
	s.pci = s.readPCI()
	s.first = s.readCounters()
	return s
}

// readFile returns the contents of a file of the node, or "" if it cannot be read. Of a large file it returns the
// end.
func (s *snapshot) readFile(name string) string {
	f, err := s.Root.Open(name)
	if err != nil {
		return ""
	}
	defer f.Close()
	if i, err := f.Stat(); err != nil || i.IsDir() || i.Mode()&(fs.ModeNamedPipe|fs.ModeDevice|fs.ModeSocket) != 0 {
		return ""
	}
	if i, err := f.Stat(); err == nil && i.Size() > node.MaxFileBytes {
		if s, ok := f.(io.Seeker); ok {
			s.Seek(-node.MaxFileBytes, io.SeekEnd)
		}
	}
	return readTail(f, node.MaxFileBytes)
}

// readValue returns the contents of a file without surrounding white space.
func (s *snapshot) readValue(dir, file string) string {
	return strings.TrimSpace(s.readFile(path.Join(dir, file)))
}

// readInt parses a file that holds a decimal number.
func (s *snapshot) readInt(dir, file string) (n int, ok bool) {
	n, err := strconv.Atoi(s.readValue(dir, file))
	return n, err == nil
}

func (s *snapshot) listDir(dir string) []string {
	es, _ := fs.ReadDir(s.Root, dir)
	return sliceutil.Map(es, fs.DirEntry.Name)
}

func (s *snapshot) exists(name string) bool {
	_, err := fs.Stat(s.Root, name)
	return err == nil
}

func newFinding(id, subject string, v record.Verdict, got string) record.Finding {
	return record.Finding{ID: id, Subject: subject, Verdict: v, Got: got}
}

// about sets the device of findings.
func about(d record.Device, fs []record.Finding) []record.Finding {
	for i := range fs {
		fs[i].Device = d
	}
	return fs
}

func portOf(h rdma.HCA, p rdma.Port) record.Device {
	return record.Device{Name: h.Name, Port: p.Num, PCI: h.PCI}
}

func evidence(from, value string) []record.Evidence {
	return []record.Evidence{{From: from, Value: value}}
}

// readTail returns the last n bytes of r.
func readTail(r io.Reader, n int) string {
	buf := make([]byte, 0, 4<<10) // most sysfs files are smaller
	for {
		k, err := r.Read(buf[len(buf):cap(buf)])
		buf = buf[:len(buf)+k]
		if err != nil {
			return string(buf[max(0, len(buf)-n):])
		}
		if len(buf) > 2*n {
			buf = append(buf[:0], buf[len(buf)-n:]...)
		}
		buf = slices.Grow(buf, 512)
	}
}
