package launch

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/settings"
	"busbw/reports/record"
)

// ApplyDefaults fills in the variables that the job does not set: from p.Iface, from own, the worker's environment,
// and then from the node's nccl.conf files. It lists them in p.Files.
//
// NCCL gets the values of the files in its environment too. So it sees what is listed, although its versions read
// different files, and a job can unset a variable.
func (p *Spec) ApplyDefaults(own map[string]string, home string) error {
	p.Files = nil
	p.applyIface()
	env := map[string]string{}
	maps.Copy(env, own)
	if named := ncclenv.From(p.Variables()).ConfFile; named != "" || p.sets(ncclenv.ConfFileName) {
		env[ncclenv.ConfFileName] = named
	}
	for _, s := range settings.OnThisNode(env, home) {
		if s.File == "" {
			p.applyOwn(s.Name, own)
		} else if err := p.applyFile(settings.FileSetting{Name: s.Name, Value: s.Value, File: s.File}); err != nil {
			return err
		}
	}
	return nil
}

// applyFile applies one variable of an nccl.conf file, unless the job or the worker sets it.
func (p *Spec) applyFile(s settings.FileSetting) error {
	name := settings.CurrentName(s.Name)
	isSameVariable := func(f settings.FileSetting) bool { return settings.CurrentName(f.Name) == name }
	isSet := p.sets(s.Name) || p.sets(name) || slices.ContainsFunc(p.Files, isSameVariable)
	isForNative := p.Settings != nil && settings.IsSupported(name) && !isSet
	_, isSetForNCCL := p.NCCL[s.Name]
	isForNCCL := p.NCCL != nil && !isSetForNCCL
	if isForNCCL {
		p.NCCL[s.Name] = s.Value
	}
	isReplaced := slices.Contains(settings.Reserved, name) // by the runner, which reads NCCL's log
	if s.Value == "" || isReplaced || !isForNative && !isForNCCL {
		return nil
	}
	native := strings.TrimSpace(s.Value) // as Parse reads it
	switch _, _, err := settings.Parse([]string{s.Name + "=" + s.Value}); {
	case !isForNative:
		s.Unused = true
	case settings.IsRunWide(name): // the coordinator takes it if all nodes agree
		s.Unused = p.Settings[name] != native
	case err == nil:
		p.Settings[name] = native
	case isForNCCL: // it may know values that the native engine does not
		s.Unused = true
	default:
		return fmt.Errorf("%s: %w", s.File, err)
	}
	s.Value = record.RedactValue(s.Name, s.Value)
	p.Files = append(p.Files, s)
	return nil
}

// sets reports whether the job sets a variable, even to the empty value.
func (p *Spec) sets(name string) bool {
	_, set := p.NCCL[name]
	return set || slices.Contains(p.Given, settings.CurrentName(name))
}

// applyOwn applies one variable of the worker's environment, unless the job sets it.
func (p *Spec) applyOwn(name string, own map[string]string) {
	value, isOwn := own[name]
	_, set := p.NCCL[name]
	if !isOwn || set || p.NCCL == nil && (p.sets(name) || !strings.HasPrefix(name, "NCCL_")) {
		return
	}
	if value == "" {
		if p.NCCL != nil {
			p.NCCL[name] = "" // or NCCL would take it from a file
		}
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
	case v.Group == ncclenv.GroupAddress: // the worker has chosen its address with these
		return true
	case settings.IsRunWide(v.Name): // the coordinator takes it if all nodes agree
		return p.Settings[v.Name] == value
	}
	p.Settings[v.Name] = value
	return true
}
