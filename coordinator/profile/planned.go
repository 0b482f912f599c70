package profile

import (
	"slices"

	"busbw/reports/record"
)

// WouldJudge reports whether a limit applies to some results that are not measured yet. The profile is a result of For.
func (p *Profile) WouldJudge(planned []record.Result) bool {
	planned = slices.Clone(planned)
	for i := range planned {
		planned[i].Seconds = []float64{1} // any time makes it a measurement
	}
	found := p.found
	found.gpus = gpuSet{model: found.gpus.model} // all that results show of them
	judge := p.For(found)
	measurements := judge.measurements(planned, nil, true)
	return slices.ContainsFunc(judge.Limits, func(l Limit) bool { return len(l.pick(measurements, false)) > 0 })
}

// CollectivesOfRun is Collectives for busbw run, which does not divide the nodes into blocks. domains is as from Domains.
func (p *Profile) CollectivesOfRun(hosts []string, domains map[string]string) []Collective {
	return slices.DeleteFunc(p.Collectives(len(hosts), domainSizes(hosts, domains)), func(c Collective) bool {
		return c.Scope != record.IntraScope && c.Nodes != len(hosts)
	})
}

// FittingRun is Fitting for busbw run: it returns "" unless the profile has a limit for collectives within a node.
func FittingRun(found Found) string {
	name := Fitting(found)
	p, err := Builtin(name)
	if err != nil {
		p = NewAuto()
	}
	if len(p.For(found).Collectives(1, nil)) == 0 {
		return ""
	}
	return name
}
