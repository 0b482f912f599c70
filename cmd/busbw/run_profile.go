package main

import (
	"context"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/pflag"

	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/reports/record"
)

// loadProfile reads --profile and --network. The latter alone says nothing about GPUs.
func (f *runFlags) loadProfile(errs io.Writer) (err error) {
	if f.loadedProfile, err = f.profile.load(errs); err != nil {
		return err
	}
	f.StoredProfile, err = f.loadedProfile.ForRun(f.profile.network)
	f.ForProfile = f.loadedProfile != nil
	if f.profile.name != "" {
		f.NamedProfile = f.loadedProfile
	}
	return err
}

// freedom returns what the flags leave to the profile, or nil if it may not choose. --min is meant for the tests of the flags.
func (f *runFlags) freedom(fl *pflag.FlagSet) *measure.Freedom {
	if f.profile.name == "" || f.MinGBps > 0 {
		return nil
	}
	given := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return f.isChosen(fl, name) })
	}
	free := &measure.Freedom{
		Profile: f.loadedProfile, OneMachine: f.cluster.isLocal(),
		Ops: !given("op"), Scopes: !given("scope"), Sizes: !given("sizes", "maxbytes", "stepbytes") && f.factor > 1,
		Ranks: !f.cluster.namesShape(fl) && f.ranks == 0 && f.gpus*f.threads == 1, Memory: !given("memory") && !f.Request.NamesGPUs,
	}
	if given("minbytes", "stepfactor") {
		free.SizeFactor = int64(f.factor)
	}
	if !given("engine", "algo", "rails", "no-graph", "trace") { // NCCL would ignore the latter
		onNCCL := f.caseFlags
		onNCCL.engines = []string{record.NCCLEngine}
		if req, err := onNCCL.request(fl); err == nil {
			free.OnNCCL = req
		}
	}
	return free
}

// missingOnMachine returns the incident of a local run whose profile expects GPUs, if this machine has none. Such a run would fail
// whatever it measured in host memory, so it ends at once. A resumed run still completes its file.
func (f *runFlags) missingOnMachine(ctx context.Context) ([]record.Result, error) {
	expectsGPUs := f.NamedProfile != nil && f.NamedProfile.GPUs != nil
	if !expectsGPUs || !f.cluster.isLocal() || f.Resume != "" || len(listGPUs(ctx).Devices) > 0 {
		return nil, nil
	}
	machine := f.placeFlags
	machine.local = "1x1"
	return measure.MissingAllGPUs(ctx, machine.setup(io.Discard), f.NamedProfile)
}

// chooseForMachine lets the profile choose at once if it may choose the GPUs of a local run. Otherwise that waits for the nodes.
func (f *runFlags) chooseForMachine(ctx context.Context) error {
	if f.Freedom == nil || !f.Freedom.Ranks || f.machineGPUs < 2 {
		return nil
	}
	nodes, ranks, _ := parseLocal(f.local)
	whole := f.placeFlags
	whole.local = fmt.Sprintf("1x%d", max(1, countGPUs(ctx)))
	choice, err := measure.ChooseForMachine(ctx, whole.setup(io.Discard), f.RunOptions, slices.Repeat([]launch.Node{{Ranks: ranks}}, nodes))
	if err != nil {
		return err
	}
	f.RunOptions = choice.Apply(f.RunOptions)
	if choice.GPUs > 0 {
		f.local = fmt.Sprintf("1x%d", choice.GPUs)
	}
	if choice.Request != nil {
		f.machineGPUs = 0 // it is no trial
	}
	return nil
}
