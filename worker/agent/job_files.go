package agent

import (
	"cmp"
	"maps"
	"net/url"
	"os"
	"slices"

	"busbw/collectives/ncclenv"
	"busbw/coordinator/launch"
	"busbw/coordinator/settings"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
	"busbw/worker/topo"
)

// A file that a coordinator's variable names counts if it is trusted, or if the node's own settings name it. Otherwise a launch is
// refused. Checks, topologies and the native engine can do without a topology file, so they warn and use the node's own.

// restrictJob applies that rule to a launch.
func (t TrustedDirs) restrictJob(p *launch.Spec) (ignored launch.Ignored, err error) {
	if p.NCCL == nil {
		if ignored.Why = t.dropUntrusted(p.Settings, ncclenv.TopoFileName); ignored.Why != nil {
			p.Given = slices.DeleteFunc(p.Given, func(name string) bool { return name == ncclenv.TopoFileName })
		}
	}
	return ignored, cmp.Or(t.restrict(p.Settings, ownValues(p.Settings)), t.restrict(p.NCCL, ownValues(p.NCCL)))
}

// listIgnored keeps the results from showing a topology file that was ignored, if none of the node's has replaced it.
func listIgnored(p *launch.Spec, ignored launch.Ignored) {
	if ignored.Why != nil && p.Settings[ncclenv.TopoFileName] == "" {
		p.Files = append(p.Files, settings.FileSetting{Name: ncclenv.TopoFileName, File: record.TrustedDirsFlag})
	}
}

// queryEnvironment returns the environment that the jobs of a query's command would have, for a check or a topology.
func (t TrustedDirs) queryEnvironment(query url.Values) (env map[string]string, ignored launch.Ignored) {
	job := launch.PortSettings(query)
	ignored.Why = t.dropUntrusted(job, ncclenv.ConfFileName, ncclenv.TopoFileName)
	env = settings.NCCLEnviron()
	maps.Copy(env, job)
	return env, ignored
}

// dropUntrusted is restrict for some of a job's variables, but deletes those that it refuses. It returns the reasons.
func (t TrustedDirs) dropUntrusted(job map[string]string, names ...string) (why []string) {
	for _, name := range names {
		if job[name] == "" {
			continue
		}
		one := map[string]string{name: job[name]}
		if err := t.restrict(one, ownValues(one)); err != nil {
			why = append(why, err.Error())
			delete(job, name)
			continue
		}
		job[name] = one[name]
	}
	return why
}

// ownValues returns the values that a job may give to variables whatever they name: those of the worker's environment, and a
// topology file that this node would use by itself.
func ownValues(job map[string]string) map[string]string {
	const name = ncclenv.TopoFileName
	own := settings.NCCLEnviron()
	if job[name] == "" {
		return own
	}
	ofFiles := settings.OnThisNode(map[string]string{ncclenv.ConfFileName: own[ncclenv.ConfFileName]}, os.Getenv("HOME"))
	if job[name] == ofFiles.Get(name).Value || job[name] == topo.DefaultTopologyFile {
		own[name] = job[name]
	}
	return own
}

// ignoredFindings returns a warning for each file that a check has done without.
func ignoredFindings(ignored launch.Ignored) (found []record.Finding) {
	for _, why := range ignored.Why {
		found = append(found, record.Finding{ID: findingid.NCCLConf, Verdict: record.Warn, Subject: "the command's variables",
			Got: why, Want: "a file that the worker trusts", Evidence: []record.Evidence{{From: "the worker", Value: why}},
			Remedy: "the node was checked with its own setting instead: correct the path, or set the variable for the worker"})
	}
	return found
}
