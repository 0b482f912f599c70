package main

import (
	"fmt"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"busbw/reports/record"
)

// The variables of nccl-tests that stand for --split.
const (
	splitVariable     = "NCCL_TESTS_SPLIT"
	splitMaskVariable = "NCCL_TESTS_SPLIT_MASK"
)

// noSplit is the value of --split that overrides the variables.
const noSplit = "none"

// resolveSplit sets splitRule. A rule from the environment also becomes the value of --split, so that a sweep stores it
// with its flags.
func (f *caseFlags) resolveSplit(fl *pflag.FlagSet) (err error) {
	switch {
	case f.workload != nil: // it has its own groups
		return nil
	case !fl.Changed("split"):
		if f.splitRule, err = splitFromEnvironment(); err != nil || f.splitRule == (record.SplitRule{}) {
			return err
		}
		return fl.Set("split", f.splitRule.String())
	case f.split == "" || f.split == noSplit:
		return nil
	}
	if f.splitRule, err = record.ParseSplit(f.split); err != nil {
		return fmt.Errorf("--split %q: %w", f.split, err)
	}
	return nil
}

// splitFromEnvironment reads the variables. As in nccl-tests, the mask wins even if it is empty.
func splitFromEnvironment() (record.SplitRule, error) {
	name, parse := splitMaskVariable, record.ParseSplitMask
	text, set := os.LookupEnv(name)
	if !set {
		name, parse = splitVariable, record.ParseSplit
		text = os.Getenv(name)
	}
	if strings.TrimSpace(text) == "" {
		return record.SplitRule{}, nil
	}
	rule, err := parse(text)
	if err != nil {
		return rule, fmt.Errorf("%s=%q: %w", name, text, err)
	}
	return rule, nil
}
