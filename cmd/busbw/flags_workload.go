package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/record/workload"
	"busbw/reports/terminal"
)

// workloadFlags are --workload and what it stands for.
type workloadFlags struct {
	workload      []string
	workloadTests []workload.Test // set by readWorkload, or from the manifest of a sweep
}

// replacedByWorkload returns the flags for what a job's log decides.
func replacedByWorkload() []string {
	return []string{"as", "op", "sizes", "minbytes", "maxbytes", "stepfactor", "stepbytes", "datatype", "redop", "root", "scope", "algo"}
}

// checkWorkloadFlags refuses the flags that contradict --workload.
func (f *caseFlags) checkWorkloadFlags(fl *pflag.FlagSet) error {
	given := slices.DeleteFunc(replacedByWorkload(), func(name string) bool { return !fl.Changed(name) })
	if f.split != "" && f.split != noSplit {
		given = append(given, "split")
	}
	switch engine := strings.Trim(fl.Lookup("engine").Value.String(), "[]"); {
	case len(given) > 0:
		return fmt.Errorf("--workload takes its operations, sizes, types and groups from the logs: omit --%s", strings.Join(given, ", --"))
	case engine != record.NCCLEngine:
		return fmt.Errorf("--workload measures NCCL: omit --engine %s", engine)
	case f.inPlace == "both" || len(f.register) > 1:
		return errors.New("--workload measures each case in one way: give --inplace and --register one value")
	}
	return nil
}

// readWorkload reads the logs of --workload, if it is set.
func (f *caseFlags) readWorkload(errs io.Writer) error {
	if f.workload == nil {
		return nil
	}
	table, warnings, err := inputs.ReadWorkload(f.workload)
	warn(errs, warnings)
	if err == nil {
		f.workloadTests, err = table.Tests()
	}
	if err != nil {
		return fmt.Errorf("--workload: %w", err)
	}
	return nil
}

// dropJobLogging removes the variables with which the job was logged, if they are still exported. The ranks would log each call,
// and the results would record variables that the job will not keep.
func (f *caseFlags) dropJobLogging(errs io.Writer) (err error) {
	if f.workload == nil || os.Getenv("NCCL_DEBUG_FILE") == "" {
		return nil
	}
	terminal.Notice(errs, "busbw: note: --workload ignores NCCL_DEBUG_FILE, NCCL_DEBUG and NCCL_DEBUG_SUBSYS, to keep the logs unchanged")
	for _, variable := range strings.Fields(workload.Variables) {
		name, _, _ := strings.Cut(variable, "=")
		err = errors.Join(err, os.Unsetenv(name))
	}
	return err
}
