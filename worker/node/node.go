package node

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"busbw/collectives/ncclenv"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textio"
	"busbw/reports/record"
	"busbw/worker/nvml"
	"busbw/worker/topo"
)

// Node is a machine as checks and topology see it: the local machine, a copy of another machine's files, or a test
// fixture.
type Node struct {
	Name   string       // display name
	Root   fs.FS        // its root file system
	Home   string       // the home directory of its jobs; may be ""
	GPUs   []record.GPU // ordered by index
	NoGPUs string       // why GPUs is incomplete; "" if it is complete, even if empty
	ReadAt time.Time    // when Local had the answer of the GPU driver
	Hold   *Hold        // what kept the driver open at that time; may be nil

	DataDirect map[string]string // see topo.LocateDataDirect; nil if unknown, as in a copy of the files
}

// Read reads the machine whose root file system is dir. For "/" it queries the GPU driver in this process; see This
// for the isolated form. In a copy, symbolic links that lead outside dir are not followed.
func Read(name, dir string) (*Node, error) {
	if dir = filepath.Clean(dir); dir == "/" {
		n := thisMachine(name)
		n.GPUs, n.NoGPUs = LocalGPUs(n.Root)
		n.DataDirect = topo.LocateDataDirect(n.Root)
		return n, nil
	}
	files, err := OpenCopy(dir)
	if err != nil {
		return nil, err
	}
	n := &Node{Name: name, Root: textio.CleanFS(files), Home: CopyHome}
	if _, err := fs.Stat(n.Root, "sys"); err != nil {
		if _, err := fs.Stat(n.Root, "proc"); err != nil {
			return nil, fmt.Errorf("%s is not a machine's root directory: it has neither sys nor proc", dir)
		}
	}
	if n.GPUs, err = topo.OwnGPUs(n.Root); err != nil {
		n.NoGPUs = err.Error()
	} else if CountVendor(n.GPUs, record.NVIDIA) > 0 {
		n.NoGPUs = "NVLink, memory, clocks and errors of the GPUs: only the driver reports them, and this is a copy of a machine's files"
	}
	return n, nil
}

func thisMachine(name string) *Node {
	home, _ := os.UserHomeDir() // a service may have none
	return &Node{Name: name, Root: os.DirFS("/"), Home: home}
}

// OpenCopy returns the directories and regular files below dir. No path or link leads out of it.
func OpenCopy(dir string) (fs.FS, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("open the machine's root directory: %w", err)
	}
	return regularFS{root.FS()}, nil
}

// regularFS opens only directories and regular files. Opening a named pipe in a copy would block forever.
type regularFS struct{ fs.FS }

// maxCopiedBytes bounds the files of a copy, which may come from a stranger. Logs may be larger, because only their end is read.
const maxCopiedBytes = 64 << 20

func (p regularFS) Open(name string) (fs.File, error) {
	switch i, err := fs.Stat(p.FS, name); {
	case err != nil:
		return nil, err
	case i.IsDir():
	case !i.Mode().IsRegular():
		return nil, &fs.PathError{Op: "open", Path: name, Err: fs.ErrInvalid}
	case i.Size() > maxCopiedBytes && !strings.HasPrefix(name, "var/log/"):
		return nil, &fs.PathError{Op: "open", Path: name, Err: unix.EFBIG}
	}
	return p.FS.Open(name)
}

// ReadDir implements fs.ReadDirFS. It skips names with a leading dot, such as the .DS_Store that macOS adds to a directory.
func (p regularFS) ReadDir(name string) ([]fs.DirEntry, error) {
	entries, err := fs.ReadDir(struct{ fs.FS }{p}, name) // through Open
	return slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), ".") }), err
}

// Lstat implements fs.ReadLinkFS.
func (p regularFS) Lstat(name string) (fs.FileInfo, error) { return fs.Lstat(p.FS, name) }

// ReadLink implements fs.ReadLinkFS.
func (p regularFS) ReadLink(name string) (string, error) { return fs.ReadLink(p.FS, name) }

// Topology returns how the node's devices are connected.
func (n *Node) Topology() record.Topology { return n.TopologyWith(nil) }

// TopologyWith is like Topology, with NCCL variables that override those in the node's files.
func (n *Node) TopologyWith(settings map[string]string) record.Topology {
	tree := n.Tree(settings)
	t := topo.Read(n.Name, tree, n.GPUs, n.NoGPUs)
	topo.SetRoles(&t, tree, n.NCCLValue(settings, ncclenv.CheckedHCA))
	if n.NCCLValue(settings, ncclenv.CheckedDataDirect) != "0" {
		topo.PairByDataDirect(&t, tree, n.DataDirect)
	}
	gpus := sliceutil.Map(n.GPUs, func(g record.GPU) string { return g.Name })
	t.Inventory = Inventory(n.Root, gpus)
	identify(n.Root, &t)
	return t
}

// LocalGPUs returns this machine's GPUs from NVML, plus those that only sysfs shows. why is set if the list may be
// incomplete.
func LocalGPUs(root fs.FS) (gpus []record.GPU, why string) {
	d, gpus, why := OpenLocalGPUs(root)
	if d != nil {
		d.Close()
	}
	return gpus, why
}

// OpenLocalGPUs is like LocalGPUs, but leaves NVML open. d is nil without NVML.
func OpenLocalGPUs(root fs.FS) (d *nvml.Driver, gpus []record.GPU, why string) {
	var reasons []string
	files, err := topo.OwnGPUs(root)
	if err != nil {
		reasons = append(reasons, err.Error())
	}
	if d, err = nvml.Open(); err == nil {
		gpus, err = d.GPUs()
	}
	onBus := CountVendor(files, record.NVIDIA)
	switch {
	case err == nil && onBus > len(gpus):
		reasons = append(reasons,
			fmt.Sprintf("%d NVIDIA GPUs are on the PCI bus, but the driver lists %d (see the kernel log)", onBus, len(gpus)))
	case err != nil && (onBus > 0 || !errors.Is(err, nvml.ErrNoLibrary) && !errors.Is(err, nvml.ErrNoCgo) &&
		!errors.Is(err, nvml.ErrNoDriver)):
		reasons = append(reasons, err.Error())
	}
	known := err == nil
	addressLostGPUs(gpus, files)
	for i := range gpus {
		topo.Locate(root, &gpus[i])
	}
	for _, g := range files {
		if g.Vendor == record.NVIDIA && known {
			continue
		}
		if g.Vendor == record.NVIDIA && errors.Is(err, nvml.ErrMismatch) {
			g.Fault = record.DriverMismatch
		}
		g.Index = len(gpus)
		gpus = append(gpus, g)
	}
	return d, gpus, strings.Join(reasons, "; ")
}

// addressLostGPUs gives the GPUs that the driver cannot open the addresses that no other has, if as many remain. Both lists
// are in the order of the PCI bus.
func addressLostGPUs(gpus, onBus []record.GPU) {
	var free []string
	for _, b := range onBus {
		if b.Vendor == record.NVIDIA && !slices.ContainsFunc(gpus, func(g record.GPU) bool { return g.PCI == b.PCI }) {
			free = append(free, b.PCI)
		}
	}
	var lost []*record.GPU
	for i := range gpus {
		if gpus[i].PCI == "" && gpus[i].Fault != "" {
			lost = append(lost, &gpus[i])
		}
	}
	if len(lost) == len(free) {
		for i, g := range lost {
			g.PCI = free[i]
		}
	}
}

// CountVendor counts the GPUs of one vendor.
func CountVendor(gpus []record.GPU, vendor record.Vendor) int {
	return sliceutil.Count(gpus, func(g record.GPU) bool { return g.Vendor == vendor })
}

// CountNVIDIA returns the number of NVIDIA GPUs on the PCI bus. An unreadable bus counts as having none.
func CountNVIDIA(root fs.FS) int {
	gpus, _ := topo.GPUs(root)
	return CountVendor(gpus, record.NVIDIA)
}

// MayHaveNVIDIA reports whether CUDA may find a GPU. WSL and sandboxed containers show the driver's files, but no GPU on the PCI bus.
func MayHaveNVIDIA(root fs.FS) bool {
	for _, name := range []string{"dev/dxg", "dev/nvidiactl", "proc/driver/nvidia/version"} {
		if _, err := fs.Stat(root, name); err == nil {
			return true
		}
	}
	return CountNVIDIA(root) > 0
}

// GPUsVerb is the argument that makes a runner call PrintGPUs.
const GPUsVerb = "gpus"

// gpuReply is the output of PrintGPUs.
type gpuReply struct {
	GPUs   []record.GPU `json:"gpus"`
	NoGPUs string       `json:"no_gpus,omitempty"`

	DataDirect map[string]string `json:"data_direct,omitempty"`
}

// PrintGPUs queries this machine's GPU driver and prints the result as one line of JSON.
func PrintGPUs(out io.Writer) error {
	var a gpuReply
	a.GPUs, a.NoGPUs = LocalGPUs(os.DirFS("/"))
	a.DataDirect = topo.LocateDataDirect(os.DirFS("/"))
	return json.NewEncoder(out).Encode(a)
}

// Limits on the time and output size of a process that queries a driver.
const (
	DriverTimeout = time.Minute // without persistence mode, initializing each GPU takes seconds
	maxOutput     = 16 << 20
)

// Local returns the local machine. It queries the GPU driver in a child process, so that a driver that crashes or
// hangs does not affect the caller. runner is the command line of a runner, and timeout bounds the query (0 means
// DriverTimeout).
func Local(ctx context.Context, name string, runner []string, timeout time.Duration) *Node {
	n := thisMachine(name)
	timeout = cmp.Or(timeout, DriverTimeout)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var got gpuReply
	switch out, err := Query(ctx, runner, GPUsVerb); {
	case ctx.Err() != nil:
		n.NoGPUs = fmt.Sprintf("the GPU driver did not answer within %s (a hung driver or GPU: see the kernel log)", timeout)
	case err != nil:
		n.NoGPUs = fmt.Sprintf("the GPU driver query failed: %v", err)
	default:
		if err := json.Unmarshal(out, &got); err != nil {
			n.NoGPUs = fmt.Sprintf("the GPU driver query printed invalid output: %v", err)
		}
	}
	n.GPUs, n.DataDirect, n.ReadAt = got.GPUs, got.DataDirect, time.Now()
	if n.NoGPUs == "" {
		n.NoGPUs = got.NoGPUs
	} else if files, err := topo.OwnGPUs(n.Root); err == nil {
		n.GPUs = files
	}
	return n
}

// Query runs a subcommand of the runner and returns its output. An error includes the first line of its standard error.
func Query(ctx context.Context, runner []string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, runner[0], slices.Concat(runner[1:], args)...)
	cmd.Env, cmd.WaitDelay = Environment(nil), time.Second
	var out, errs limitedBuffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := cmd.Run(); err != nil {
		firstLine, _, _ := strings.Cut(errs.kept.String(), "\n")
		return nil, fmt.Errorf("%w: %.300s", err, firstLine)
	}
	return out.kept.Bytes(), nil
}

// limitedBuffer is a buffer that discards what is written beyond maxOutput bytes.
type limitedBuffer struct {
	kept bytes.Buffer // not embedded: io.Copy would call its ReadFrom instead of Write
}

func (l *limitedBuffer) Write(b []byte) (int, error) {
	if room := maxOutput - l.kept.Len(); room > 0 {
		l.kept.Write(b[:min(room, len(b))])
	}
	return len(b), nil
}

// KernelLog returns up to the last 4 MiB of this machine's kernel log (syslog(2), SYSLOG_ACTION_READ_ALL), or "" if
// it cannot be read.
func KernelLog() string {
	const readAll, sizeBuffer = 3, 10
	n, err := unix.Klogctl(sizeBuffer, nil)
	if err != nil || n <= 0 {
		return ""
	}
	buf := make([]byte, min(n, MaxFileBytes))
	n, err = unix.Klogctl(readAll, buf)
	if err != nil {
		return ""
	}
	return string(buf[:n])
}

// MaxFileBytes is the most that is read of any file of a node.
const MaxFileBytes = 4 << 20

// MaxSensors bounds the number of sensors that are read. No real machine comes close.
const MaxSensors = 1024
