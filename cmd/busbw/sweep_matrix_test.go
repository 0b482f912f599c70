package main

import (
	"strings"
	"testing"
)

func TestMatrixCannotOverrideAFlag(t *testing.T) {
	for _, c := range []struct {
		matrix, flags string
		isRefused     bool
	}{
		{"engine: native", "--engine nccl", true},
		{"engine: nccl", "--engine native", true},
		{"engine: native", "--as all_reduce_perf", true},
		{"engine: native", "--as all_reduce_perf --engine native", false},
		{"engine: nccl", "--engine nccl", false},
		{"engine: nccl", "", false},
		{"", "--engine nccl", false},
		{"base: {graphs: off}", "--engine nccl -G 2", true},
		{"base: {graphs: 2}", "--engine nccl -G 2", false},
		{"base: {graphs: 2}", "--engine nccl", false},
		{"base: {graphs: on}", "--no-graph", true},
		{"base: {graphs: off}", "--no-graph", false},
		{"base: {register: none}", "--engine nccl -R 1", true},
		{"base: {register: local}", "--engine nccl -R 1", false},
		{"base: {NCCL_CTA_POLICY: 0}", "--engine nccl -x 1", true},
		{"base: {NCCL_CTA_POLICY: 1}", "--engine nccl -x 1", false},
	} {
		f := &sweepFlags{caseFlags: newCaseFlags()}
		fl := f.newCommand().Flags()
		file := describeIn(t, c.matrix+"\nmatrix: {NCCL_ALGO: [Tree]}\n")
		if err := fl.Parse(append(strings.Fields(c.flags), "--local", "1x2", "--matrix", file)); err != nil {
			t.Fatal(err)
		}
		if err := f.applyAs(fl); err != nil {
			t.Fatal(err)
		}
		if err := f.plan(fl); (err != nil) != c.isRefused || err != nil && !strings.Contains(err.Error(), file) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
