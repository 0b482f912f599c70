package launch

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// ApplyDefaults fills in the variables that the job does not set: from p.Iface, from own, the worker's environment,
// and then from the node's nccl.conf files, as NCCL does. It lists them in p.Files.
func (p *Spec) ApplyDefaults(own map[string]string, home string) error {
	p.Files = nil
	p.applyIface()
	for _, name := range slices.Sorted(maps.Keys(own)) {
		p.applyOwn(name, own)
	}
	named := cmp.Or(ncclenv.From(p.Variables()).ConfFile, own[ncclenv.ConfFileName])
	for _, s := range settings.ReadConfFiles(settings.ConfFilePaths(named, home)) {
		if !settings.IsPerNode(s.Name) || p.Settings == nil || p.sets(s.Name) || own[s.Name] != "" ||
			slices.ContainsFunc(p.Files, func(f settings.FileSetting) bool { return settings.CurrentName(f.Name) == s.Name }) {
			continue
		}
		if _, _, err := settings.Parse([]string{s.Name + "=" + s.Value}); err != nil {
			return fmt.Errorf("%s: %w", s.File, err)
		}
		p.Settings[s.Name] = s.Value
		p.Files = append(p.Files, s)
	}
	return nil
}

// sets reports whether the job sets a variable, even to the empty value.
func (p *Spec) sets(name string) bool {
	_, set := p.NCCL[name]
	return set || slices.Contains(p.Given, settings.CurrentName(name))
}

// applyOwn applies one variable of the worker's environment, unless the job sets it.
func (p *Spec) applyOwn(name string, own map[string]string) {
	value := own[name]
	_, set := p.NCCL[name]
	if value == "" || set || p.NCCL == nil && (p.sets(name) || !strings.HasPrefix(name, "NCCL_")) {
		return
	}
	s := settings.FileSetting{Name: name, Value: record.RedactValue(name, value), File: record.WorkerEnvironment}
	s.Unused = p.sets(name) || !p.applyToNative(name, own)
	if p.NCCL != nil {
		p.NCCL[name] = value
	}
	p.Files = append(p.Files, s)
}

// applyToNative gives a variable of the worker to the native engine, and reports whether that runs with its value.
func (p *Spec) applyToNative(name string, own map[string]string) bool {
	v, supported := ncclenv.Lookup(name)
	value := strings.TrimSpace(own[name])
	switch {
	case !supported || p.Settings == nil || name != v.Name && own[v.Name] != "" || v.Check(value) != nil:
		return false
	case v.Name == ncclenv.ConfFileName, v.Group == ncclenv.GroupAddress: // the worker has chosen its address with these
		return true
	case v.Group == ncclenv.GroupRun: // the coordinator takes it if all nodes agree
		return p.Settings[v.Name] == value
	}
	p.Settings[v.Name] = value
	return true
}
