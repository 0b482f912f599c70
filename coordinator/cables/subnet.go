package cables

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"busbw/rdma"
	"busbw/rdma/ibdiag"
	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/naming"
)

// Limits of the fabric's tools. Without access, each of their queries may take seconds to time out.
const (
	discoveryLimit = 2 * time.Minute
	switchLimit    = 20 * time.Second // ibqueryerrors waits 3 s for each port of a silent switch
	phaseLimit     = 5 * time.Minute  // of all subnets: for the discovery, and for each reading
	maxOutput      = MaxFileBytes
)

var (
	errTooSlow  = errors.New("it took too long")
	errTooLarge = fmt.Errorf("it printed more than %s", textfmt.Size(maxOutput))
)

// adapterPort identifies the port of an adapter by the normalized node GUID.
type adapterPort struct {
	guid string
	port int
}

// localPort is a port of this machine, from which the tools query its subnet.
type localPort struct {
	adapterPort
	device string // "": the tools choose
}

// flags returns the flags of infiniband-diags that select the port.
func (p localPort) flags() []string {
	if p.device == "" {
		return nil
	}
	return []string{"-C", p.device, "-P", strconv.Itoa(p.port)}
}

// localPorts returns the active InfiniBand ports of this machine. If it shows no RDMA device at all, the tools say why.
func localPorts(root fs.FS) (ports []localPort, err error) {
	hcas, err := rdma.Devices(root)
	if err != nil {
		return nil, err
	}
	if len(hcas) == 0 {
		return []localPort{{}}, nil
	}
	for _, h := range hcas {
		for _, p := range h.Ports {
			if p.LinkLayer == naming.InfiniBand && p.State == rdma.PortActive && !h.Switches {
				ports = append(ports, localPort{adapterPort{ibdiag.NormalizeGUID(h.NodeGUID), p.Num}, h.Name})
			}
		}
	}
	if ports == nil {
		return nil, errors.New("the coordinator's machine has no active InfiniBand port; run busbw accept on one of the nodes")
	}
	return ports, nil
}

// subnet is what the tools have shown of one subnet.
type subnet struct {
	from      localPort
	cache     []byte // of ibnetdiscover; with it, a reading needs no discovery
	links     []link
	adapters  map[adapterPort]link // their links to switches
	portGUIDs map[string]string    // of the switches, by node GUID: ibqueryerrors names them so
}

func (s *subnet) has(p adapterPort) bool {
	_, ok := s.adapters[p]
	return ok
}

const cacheName, tempPrefix = "cache", "busbw-switches-"

var switchGUIDs = lazyregexp.New(`(?m)^switchguid=(0x[0-9a-f]+)\(([0-9a-f]+)\)`)

// discover runs ibnetdiscover.
func discover(ctx context.Context, from localPort) (*subnet, error) {
	s := &subnet{from: from, adapters: map[adapterPort]link{}, portGUIDs: map[string]string{}}
	dir, err := os.MkdirTemp("", tempPrefix)
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	out, err := s.run(ctx, dir, discoveryLimit, "ibnetdiscover", "--cache", cacheName)
	if err != nil {
		return nil, err
	}
	s.cache, _ = os.ReadFile(filepath.Join(dir, cacheName)) // if it is missing, ibqueryerrors says so
	s.links = parseLinks(out.stdout.String())
	for _, l := range s.links {
		if l.local.isNIC() && l.remote.isSwitch() && l.local.GUID != "" {
			s.adapters[adapterPort{l.local.GUID, l.local.Port}] = l
		}
	}
	if len(s.adapters) == 0 {
		return nil, errors.New("ibnetdiscover reached no switch; an M_Key may protect the subnet, or the port may be a virtual function")
	}
	for _, m := range switchGUIDs.FindAllStringSubmatch(out.stdout.String(), -1) {
		s.portGUIDs[ibdiag.NormalizeGUID(m[1])] = ibdiag.NormalizeGUID(m[2])
	}
	return s, nil
}

// run runs a tool on the subnet, in the directory of the cache file.
func (s *subnet) run(ctx context.Context, dir string, limit time.Duration, tool string, args ...string) (out *toolOutput, err error) {
	path, err := exec.LookPath(tool)
	if err != nil {
		return nil, fmt.Errorf("%s is not in the PATH of the coordinator; install infiniband-diags, which puts it in /usr/sbin", tool)
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errTooSlow)
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	out = &toolOutput{stdout: boundedText{stop: stop}, stderr: boundedText{stop: stop}}
	cmd := exec.CommandContext(ctx, path, slices.Concat(args, s.from.flags())...)
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = dir, &out.stdout, &out.stderr, time.Second
	err = cmd.Run()
	switch {
	case ctx.Err() != nil:
		return nil, fmt.Errorf("%s was stopped: %w", tool, context.Cause(ctx))
	case err != nil:
		return out, fmt.Errorf("%s failed (%w)%s; it needs /dev/infiniband/umad*, which usually only root may open", tool, err, out.lastWarning())
	}
	return out, nil
}

type toolOutput struct{ stdout, stderr boundedText }

// lastWarning returns the last line of standard error after a colon, or "".
func (o *toolOutput) lastWarning() string {
	text := strings.TrimSpace(o.stderr.String())
	return strings.TrimSuffix(": "+textfmt.Sanitize(text[strings.LastIndexByte(text, '\n')+1:], 200), ": ")
}

// boundedText collects the output of a tool, and stops the tool when that exceeds maxOutput.
type boundedText struct {
	strings.Builder
	stop context.CancelCauseFunc
}

func (b *boundedText) Write(p []byte) (int, error) {
	if b.Len()+len(p) > maxOutput {
		b.stop(errTooLarge)
		return 0, errTooLarge
	}
	return b.Builder.Write(p)
}
