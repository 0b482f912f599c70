package check

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"busbw/rdma"
	"busbw/reports/base/textfmt"
	"busbw/reports/base/textio"
	"busbw/reports/record"
	"busbw/reports/store/filetree"
	"busbw/worker/node"
	"busbw/worker/recording"
)

// inputsFile holds recordedInputs.
const inputsFile = filetree.InputsFile

// inputsFormat is raised only if earlier releases would misread a recording.
const inputsFormat = 1

// recordedInputs are the inputs of the checks that are not files. Users keep them, so the keys must not change.
type recordedInputs struct {
	Format    int               `json:"format"`
	Time      time.Time         `json:"time"` // with the node's time zone, which its log files use
	Variables map[string]string `json:"variables"`
	Ranks     int               `json:"ranks,omitempty"`

	DataInterface    string          `json:"data_interface,omitempty"`
	InheritedMemlock *uint64         `json:"inherited_memlock_bytes,omitempty"`
	Rights           *recordedRights `json:"rights,omitempty"`
	recording.Refusals

	GPUs      []record.GPU             `json:"gpus"`
	NoGPUs    string                   `json:"no_gpus,omitempty"`
	CUDA      node.GPUList             `json:"cuda"`
	Probes    []Probe                  `json:"probes,omitempty"`
	NoProbes  string                   `json:"no_probes,omitempty"`
	Ethtool   map[string]rdma.Counters `json:"ethtool,omitempty"`
	KernelLog []string                 `json:"kernel_log,omitempty"` // absent if the kernel's buffer was not readable

	DataDirect map[string]string `json:"data_direct,omitempty"`
}

// recordedRights says how the node read what only root may read.
type recordedRights struct {
	Access      Access `json:"access"`
	IsRoot      bool   `json:"root"`
	LogError    string `json:"log_error,omitempty"`
	ConfigError string `json:"config_error,omitempty"`
}

func (r *Recording) inputs() recordedInputs {
	o := r.opts
	in := recordedInputs{Format: inputsFormat, Time: o.now, Variables: o.Settings, Ranks: o.Ranks, DataInterface: o.DataInterface,
		InheritedMemlock: o.InheritedMemlock, GPUs: r.node.GPUs, NoGPUs: r.node.NoGPUs, CUDA: o.GPUList, Probes: o.Probes,
		NoProbes: o.NoProbes, KernelLog: slices.Collect(strings.Lines(o.KernelLog)), DataDirect: r.node.DataDirect}
	if p := o.privileged; p != nil {
		in.Rights = &recordedRights{Access: p.access, IsRoot: p.isRoot, LogError: errorText(p.logErr), ConfigError: errorText(p.configErr)}
	}
	return in
}

func (in *recordedInputs) options() Options {
	o := Options{Settings: in.Variables, Ranks: in.Ranks, DataInterface: in.DataInterface, InheritedMemlock: in.InheritedMemlock,
		GPUList: in.CUDA, Probes: in.Probes, NoProbes: in.NoProbes, KernelLog: strings.Join(in.KernelLog, "")}
	o.now = in.Time.In(time.FixedZone(in.Time.Zone())) // not this machine's zone, even if it has the same offset today
	o.Ethtool = func(name string) (rdma.Counters, error) {
		if in.Ethtool[name] == nil {
			return nil, fs.ErrNotExist
		}
		return maps.Clone(in.Ethtool[name]), nil
	}
	if r := in.Rights; r != nil {
		o.privileged = &privileged{access: r.Access, isRoot: r.IsRoot, logErr: textError(r.LogError), configErr: textError(r.ConfigError)}
	}
	return o
}

func errorText(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}

func textError(text string) error {
	if text == "" {
		return nil
	}
	return errors.New(text)
}

// ReadRoot is like node.Read. Of a recording, it also returns the other inputs of the checks. None of them comes from this machine.
func ReadRoot(name, dir string) (*node.Node, Options, error) {
	n, err := node.Read(name, dir)
	if err != nil {
		return nil, Options{}, cmp.Or(notANodesDirectory(dir), err)
	}
	if filepath.Clean(dir) == "/" {
		return n, Options{}, nil
	}
	if _, err := fs.Lstat(n.Root, inputsFile); err != nil {
		return n, Options{}, nil
	}
	files, err := node.OpenCopy(dir) // byte for byte: a configuration space can look like text in UTF-16
	if err != nil {
		return nil, Options{}, err
	}
	n, o, err := replay(name, files)
	if err != nil {
		return nil, Options{}, fmt.Errorf("read the recording %s: %w", filepath.Join(dir, inputsFile), err)
	}
	return n, o, nil
}

// notANodesDirectory returns an error that says what to give instead, if dir is a selftest's archive or is above its nodes.
func notANodesDirectory(dir string) error {
	if info, err := os.Stat(dir); err == nil && info.Mode().IsRegular() {
		return fmt.Errorf("%s is not a directory: unpack a selftest's archive with tar xf, and give one of the directories in its nodes/", dir)
	}
	for _, pattern := range []string{"*", "nodes/*", "*/nodes/*"} {
		found, _ := fs.Glob(os.DirFS(dir), path.Join(pattern, inputsFile)) // the patterns are valid
		if len(found) > 0 {
			first := textfmt.ShellQuote(filepath.Join(dir, path.Dir(found[0])))
			return fmt.Errorf("%s is not a machine's root directory: give the directory of one node, such as %s", dir, textfmt.Printable(first))
		}
	}
	return nil
}

// errLostLinks is about a recording that would otherwise pass, as a machine without any device.
var errLostLinks = errors.New("this copy has lost the symbolic links below sys/ or their targets, as in a zip file or on Windows: " +
	"unpack the selftest's archive with tar xf, on Linux or macOS")

// hasLostLinks reports whether a recording had links below sys, and most are now missing or dangling. An edit breaks only a few.
// A sandbox may show no links. Its recording then has no devices either, because the checks reach those only through links.
func hasLostLinks(files fs.FS) bool {
	const cpusAndClocks = "system" // the checks read this directory without following a link
	whole, dangling := countLinks(files)
	entries, _ := fs.ReadDir(files, "sys/devices") // a sandbox may lack it
	hasDevices := slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.IsDir() && e.Name() != cpusAndClocks })
	return (hasDevices || dangling > 0) && whole <= dangling
}

// countLinks counts the symbolic links below sys that have a target, and those that have none.
func countLinks(files fs.FS) (whole, dangling int) {
	_ = fs.WalkDir(files, "sys", func(name string, e fs.DirEntry, err error) error { // it passes over what it cannot read
		if err != nil || e.Type() != fs.ModeSymlink {
			return nil
		}
		if _, err := fs.Stat(files, name); err == nil {
			whole++
		} else {
			dangling++
		}
		return nil
	})
	return whole, dangling
}

func replay(name string, files fs.FS) (*node.Node, Options, error) {
	f, err := textio.CleanFS(files).Open(inputsFile) // it may have been edited
	if err != nil {
		return nil, Options{}, err
	}
	defer f.Close()
	data, err := io.ReadAll(io.LimitReader(f, maxInputsBytes+1))
	if err != nil {
		return nil, Options{}, err
	}
	in, err := parseInputs(data)
	if err != nil {
		return nil, Options{}, err
	}
	if hasLostLinks(files) {
		return nil, Options{}, errLostLinks
	}
	n := &node.Node{Name: name, Root: in.Replay(files), Home: node.CopyHome, GPUs: in.GPUs, NoGPUs: in.NoGPUs, DataDirect: in.DataDirect}
	return n, in.options(), nil
}

// Bounds on a stranger's inputs. No real machine comes close.
const (
	maxInputsBytes  = filetree.MaxBytes
	maxInputValues  = 1 << 19 // an empty GPU takes 3 bytes in the file, and 600 in memory
	maxRecordedGPUs = 256
	maxGPULinks     = 256
	maxProbes       = 4096
)

func parseInputs(data []byte) (*recordedInputs, error) {
	if len(data) > maxInputsBytes {
		return nil, filetree.ErrTooLarge
	}
	if bytes.Count(data, []byte(",")) > maxInputValues {
		return nil, fmt.Errorf("it has more than %d values", maxInputValues)
	}
	var in recordedInputs
	err := json.Unmarshal(data, &in)
	hasManyLinks := func(g record.GPU) bool { return len(g.NVLinks)+len(g.XGMI) > maxGPULinks }
	switch {
	case in.Format > inputsFormat:
		return nil, fmt.Errorf("its format %d needs a later release of busbw", in.Format)
	case err != nil:
		return nil, err
	case in.Format != inputsFormat:
		return nil, errors.New("it states no format")
	case max(len(in.GPUs), len(in.CUDA.GPUs), len(in.CUDA.Devices)) > maxRecordedGPUs, len(in.Probes) > maxProbes,
		slices.ContainsFunc(in.GPUs, hasManyLinks):
		return nil, fmt.Errorf("expected at most %d GPUs with %d links each, and %d probes", maxRecordedGPUs, maxGPULinks, maxProbes)
	}
	return &in, nil
}
