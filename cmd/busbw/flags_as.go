package main

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"busbw/collectives/schedule"
	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/render"
)

// program is the value of --as: a program of nccl-tests. The zero value stands for none.
type program struct {
	name string
	op   schedule.Op
}

// programNames returns the programs that --as knows.
func programNames() []string {
	return sliceutil.Map(schedule.Ops(), func(op schedule.Op) string { return record.NCCLTestsProgram(op.String()) })
}

// Set takes a name or a path. Builds with MPI often have the NAME_SUFFIX _mpi.
func (p *program) Set(text string) error {
	name := strings.TrimSuffix(path.Base(text), "_mpi")
	i := slices.Index(programNames(), name)
	if i < 0 {
		return fmt.Errorf("expected one of %s", strings.Join(programNames(), ", "))
	}
	*p = program{name, schedule.Ops()[i]}
	return nil
}

func (p *program) String() string { return p.name }

func (*program) Type() string { return "program" }

func (p *program) isSet() bool { return p.name != "" }

// addAsFlag registers --as.
func (f *caseFlags) addAsFlag(fl *pflag.FlagSet) {
	fl.Var(&f.as, "as", "measure as a program of nccl-tests does, such as all_reduce_perf: "+
		"its operation on NCCL and all ranks, with its defaults; other flags override them")
	setValues(fl, "as", programNames())
}

// A flagDefault is a value for a flag that the user has not given.
type flagDefault struct {
	flag, value string
	unless      string // another flag that overrides it; may be ""
}

// defaults returns what --as changes. The sizes and the timing are those of nccl-tests 2.19 (src/common.cu). Its other
// defaults are busbw's too.
func (p *program) defaults() []flagDefault {
	return append(queuedOnNCCL(), []flagDefault{
		{flag: "op", value: p.op.String()},
		{flag: "scope", value: record.GlobalScope},
		{flag: "inplace", value: "both"},
		{flag: "minbytes", value: "32M"},
		{flag: "maxbytes", value: "32M"},
		{flag: "stepfactor", value: "1"},
	}...)
}

// queuedOnNCCL returns the engine and the timing of --as and --workload.
func queuedOnNCCL() []flagDefault {
	return []flagDefault{
		{flag: "engine", value: record.NCCLEngine},
		{flag: "iters", value: strconv.Itoa(render.NCCLTestsIterations), unless: "time"},
		{flag: "warmup_iters", value: "1"},
		{flag: "blocking", value: "0"},
		{flag: "average", value: "1"},
	}
}

// impliedDefaults returns the defaults that --workload or --as sets.
func (f *caseFlags) impliedDefaults() []flagDefault {
	switch {
	case f.workload != nil:
		return queuedOnNCCL()
	case f.as.isSet():
		return f.as.defaults()
	}
	return nil
}

// applyAs applies impliedDefaults. It does not mark their flags as given, so stored and printed commands have only --as or --workload.
func (f *caseFlags) applyAs(fl *pflag.FlagSet) error {
	for _, d := range f.impliedDefaults() {
		if fl.Changed(d.flag) || fl.Changed(d.unless) {
			continue
		}
		if err := fl.Lookup(d.flag).Value.Set(d.value); err != nil {
			return fmt.Errorf("--%s: %w", d.flag, err)
		}
	}
	if f.workload != nil {
		if err := f.checkWorkloadFlags(fl); err != nil {
			return usageError{err}
		}
	}
	return f.checkAsSizes(fl)
}

// checkAsSizes refuses a -b or -e that lies beyond the default of the other, as nccl-tests does.
func (f *caseFlags) checkAsSizes(fl *pflag.FlagSet) error {
	hasEmptyRange := f.sizes == nil && f.minBytes > f.maxBytes
	givesBothEnds := fl.Changed("minbytes") && fl.Changed("maxbytes")
	if !f.as.isSet() || !hasEmptyRange || givesBothEnds {
		return nil
	}
	return usageError{fmt.Errorf("-b %s is more than -e %s, which %s refuses too: give both, or --sizes", &f.minBytes, &f.maxBytes, f.as.name)}
}

// isChosen reports whether the user has chosen the value of a flag, directly or through --as or --workload.
func (f *caseFlags) isChosen(fl *pflag.FlagSet, name string) bool {
	isLogged := f.workload != nil && slices.Contains(replacedByWorkload(), name)
	return fl.Changed(name) || isLogged || slices.ContainsFunc(f.impliedDefaults(), func(d flagDefault) bool { return d.flag == name })
}
