package verdict

import (
	"cmp"

	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/record"
)

// byOneProfile judges all results, and gives their records the line rates of --network.
func byOneProfile(p *profile.Profile, loaded *imports.Loaded) Limits {
	setStatedLineRates(p, loaded.Records)
	loaded.SelectResults()
	return byProfile(p, loaded.Results)
}

// byStoredProfiles judges each run by the last profile that it has stored. Unless all have the same, it returns the worst limits that
// are not met, which then have no say about the other results.
func byStoredProfiles(loaded *imports.Loaded) (worst Limits, unreadable error) {
	ofRun := map[string]record.RunProfile{}
	for i := range loaded.Records {
		if r := &loaded.Records[i]; r.Profile != nil {
			ofRun[r.Run] = *r.Profile
		}
	}
	if loaded.SelectResults(); len(ofRun) == 0 {
		return Limits{}, nil
	}
	groups := sliceutil.GroupViews(loaded.Results, func(r *record.Result) record.RunProfile { return ofRun[r.Run] })
	for _, results := range groups {
		stored, ok := ofRun[results[0].Run]
		if !ok {
			continue
		}
		p, err := profile.OfRun(stored)
		if unreadable = cmp.Or(unreadable, err); err != nil {
			continue
		}
		if len(groups) == 1 {
			return byOneProfile(p, loaded), nil
		}
		l, c := byProfile(p, results), conclusion.WithVerdict(record.Pass, "")
		l.profile = nil
		l.conclude(&c)
		if l.requireEvidence(&c); c.Failed() {
			return l, unreadable
		}
		if !c.OK() {
			worst = l
		}
	}
	return worst, unreadable
}
