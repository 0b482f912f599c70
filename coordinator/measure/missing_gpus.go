package measure

import (
	"context"
	"fmt"
	"slices"
	"time"

	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// missingGPUs returns an incident for each node that has fewer GPUs than a profile, which may be nil. It counts those of the machine,
// as busbw check does, so GPUs that a flag, a variable or a scheduler leaves out are not missing.
func (l *launcher) missingGPUs(p *profile.Profile, topologies []record.Topology) (incidents []record.Result) {
	p = p.For(profile.FoundInTopologies(topologies))
	if p == nil || p.GPUs == nil || p.GPUs.Count == 0 {
		return nil
	}
	for _, t := range topologies {
		t.GPUs = sliceutil.Filter(t.GPUs, func(g record.GPU) bool { return g.Fault != record.GPULost })
		found, _ := p.Hardware(t)
		f := found[0] // the one about the GPUs
		if f.Verdict != record.Fail {
			continue
		}
		text := fmt.Sprintf("%s, expected %s (profile %s)", f.Got, f.ShortWant(), p.Name)
		r := record.NewIncident(record.GPUsMissing, time.Now(), text, t.Node)
		r.Incident.Verdict, r.Incident.Remedy = f.Verdict, f.Remedy
		incidents = append(incidents, l.stamp(r, record.RunVerb))
	}
	return incidents
}

// MissingAllGPUs returns an incident for each node that has no GPU at all, although p expects some. It measures and stores nothing.
func MissingAllGPUs(ctx context.Context, s Setup, p *profile.Profile) (incidents []record.Result, err error) {
	err = s.withCluster(ctx, NewID(), func(l *launcher) error {
		topologies := answered(fetchTopologies(ctx, l.Cluster, l.members))
		incidents = l.missingGPUs(p, sliceutil.Filter(topologies, func(t record.Topology) bool { return len(t.GPUs) == 0 }))
		return ctx.Err()
	})
	return incidents, err
}

// storeMissingGPUs adds the incidents that a resumed file does not have yet. A file without results stays empty.
func (r *resultFile) storeMissingGPUs(incidents []record.Result) error {
	known := map[string]bool{}
	for _, f := range MissingGPUFindings(r.incidents) {
		known[f.Node] = true
	}
	incidents = slices.DeleteFunc(incidents, func(x record.Result) bool { return known[x.Incident.Nodes[0]] })
	if len(incidents) == 0 || r.Records == 0 || r.failed {
		r.count(incidents)
		return nil
	}
	return r.write(incidents...)
}

func isOfMissingGPUs(r *record.Result) bool {
	return r.IsIncident() && r.Incident.Kind == record.GPUsMissing
}

// isOfWholeRun reports whether r is an incident that belongs to no case and to no round.
func isOfWholeRun(r *record.Result) bool {
	return IsPacketLoss(r) || isOfMissingGPUs(r) || isOfDeadWorkers(r)
}

// MissingGPUFindings returns a failure for each node that lacked GPUs in a run.
func MissingGPUFindings(records []record.Result) (out []record.Finding) {
	for i := range records {
		r := &records[i]
		if !isOfMissingGPUs(r) {
			continue
		}
		for _, node := range r.Incident.Nodes {
			out = append(out, record.Finding{ID: findingid.Hardware, Verdict: record.Fail, Node: node, Subject: "GPUs",
				Device: record.Device{Class: record.GPUs}, Got: r.Error, Remedy: r.Incident.Remedy})
		}
	}
	return out
}
