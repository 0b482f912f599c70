package check

import (
	"cmp"
	"context"
	"os"
	"path"

	"busbw/reports/record"
	"busbw/worker/check/sudo"
	"busbw/worker/node"
)

// Access is how a live node gets what only root may read: the kernel log and the PCI capabilities.
type Access int

// The kinds of access. Without sudo, they differ only in their advice. Recordings store their numbers.
const (
	AsWorker    Access = iota // with the process's own rights
	AsCommand                 // the same, in a local check
	WithoutSudo               // the same, in a worker of --ssh
	WithSudo
)

// remedy says how to read what this access could not.
func (p *privileged) remedy() string {
	switch a := p.access; {
	case a == WithSudo, p.isRoot:
		return "root gets no data either (in a container, or after dmesg -C), so check on the host"
	case a == WithoutSudo:
		return "add --sudo"
	case a == AsCommand:
		return "run as root"
	}
	return "run the workers as root, or use --ssh with --sudo"
}

// privileged holds the reads of one check of a live node.
type privileged struct {
	access     Access
	isRoot     bool
	readConfig func(address string) ([]byte, error) // nil without sudo
	configs    map[string][]byte                    // by address, because sudo logs each call
	configErr  error                                // the first, after which sudo is not asked again
	logErr     error
}

// ReadPrivileged sets KernelLog from this machine, and decides how the PCI capabilities are read.
func (o *Options) ReadPrivileged(ctx context.Context, access Access) {
	p := &privileged{access: access, isRoot: os.Geteuid() == 0, configs: map[string][]byte{}}
	o.privileged = p
	if access != WithSudo {
		o.KernelLog = node.KernelLog()
		return
	}
	o.KernelLog, p.logErr = sudo.KernelLog(ctx)
	p.useSudo(ctx)
}

// useSudo has configuration spaces read through sudo until ctx ends, if the access allows that.
func (p *privileged) useSudo(ctx context.Context) {
	if p.access == WithSudo {
		p.readConfig = func(address string) ([]byte, error) { return sudo.ConfigSpace(ctx, address) }
	}
}

// readConfigSpace returns as much of a function's configuration space as may be read. No check after a load needs sudo for it.
func (s *snapshot) readConfigSpace(address string) []byte {
	p := s.opts.privileged
	if p == nil || p.readConfig == nil || s.opts.Since != nil {
		return []byte(s.readFile(path.Join(pciDir, address, "config")))
	}
	if p.configs[address] == nil && p.configErr == nil {
		p.configs[address], p.configErr = p.readConfig(address)
	}
	return p.configs[address]
}

// markUnread says of an unknown finding how to make its check. p is nil for a copy of a node's files.
func (p *privileged) markUnread(f *record.Finding) {
	if p == nil || f.Verdict != record.Unknown {
		return
	}
	f.State, f.Remedy = record.NeedsRoot, p.remedy()
	if err := cmp.Or(p.logErr, p.configErr); err != nil {
		f.Remedy = "correct the failure of " + err.Error()
	}
}

// markDenied calls markUnread for the findings about devices whose capabilities could not be read.
func (s *snapshot) markDenied(found []record.Finding) []record.Finding {
	isDenied := map[string]bool{}
	for _, d := range s.pci {
		isDenied[d.Addr] = d.ACSDenied
	}
	for i := range found {
		if isDenied[found[i].Device.PCI] {
			s.opts.privileged.markUnread(&found[i])
		}
	}
	return found
}
