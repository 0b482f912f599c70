package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"busbw/coordinator/bench"
	"busbw/coordinator/settings"
	"busbw/reports/base/sliceutil"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/record/workload"
	"busbw/reports/terminal"
)

// workloadFlags are --workload and what it stands for.
type workloadFlags struct {
	workload      []string
	workloadTests []workload.Test // set by readWorkload, or from the manifest of a sweep
	job           *workload.Setup // set by readWorkload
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
	job, warnings, err := inputs.ReadWorkload(f.workload)
	warn(errs, warnings)
	if err == nil {
		f.workloadTests, err = job.Calls.Tests()
		f.job = &job.Setup
	}
	if err != nil {
		return fmt.Errorf("--workload: %w", err)
	}
	return nil
}

// addJobVariables gives a request the variables of the job that the user has not set.
func (f *caseFlags) addJobVariables(r *bench.Request) {
	for name, value := range settings.OfJob(f.job) {
		if _, isSet := r.NCCL[name]; !isSet {
			r.NCCL[name] = value
		}
	}
	r.Notes = append(r.Notes, settings.JobNotes(f.job, r.NCCL)...)
}

// chooseVariants gives a matrix the variants for the job, unless it varies something already. It reports whether it did.
func (f *sweepFlags) chooseVariants(m *settings.Matrix) bool {
	if len(m.Axes)+len(m.Named) > 0 {
		return false
	}
	m.Named = settings.VariantsForJob(f.job, f.workloadTests)
	return true
}

// jobNotes returns what a new sweep says about its job before the first launch.
func (f *sweepFlags) jobNotes() []string {
	variants := f.Manifest.Variants
	notes := settings.JobNotes(f.job, variants[0].Settings)
	if f.Manifest.Job != nil && f.Manifest.Job.ChoseVariants {
		names := sliceutil.Map(variants[1:], func(v settings.Variant) string { return v.Name })
		notes = append(notes, "trying "+strings.Join(names, ", ")+"; --env tries others instead")
	}
	return notes
}

// dropJobLogging removes the variables with which the job was logged, if they are still exported. The ranks would log each call,
// and the results would record variables that the job will not keep.
func (f *caseFlags) dropJobLogging(errs io.Writer) error {
	if f.workload == nil || os.Getenv("NCCL_DEBUG_FILE") == "" {
		return nil
	}
	terminal.Notice(errs, "busbw: note: --workload ignores NCCL_DEBUG_FILE, NCCL_DEBUG and NCCL_DEBUG_SUBSYS, to keep the logs unchanged")
	return unsetJobLogging()
}

func unsetJobLogging() (err error) {
	for _, variable := range strings.Fields(workload.Variables) {
		name, _, _ := strings.Cut(variable, "=")
		err = errors.Join(err, os.Unsetenv(name))
	}
	return err
}
