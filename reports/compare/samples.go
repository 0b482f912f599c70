package compare

import (
	"reflect"
	"slices"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/stats"
)

// A Sample is a record as a comparison holds it. Years of nightly runs repeat the same few settings, so samples share those, and each
// has only what its launch measured. Copies are cheap. Use edit to change a setting.
type Sample struct {
	shared
	*launchValues
	byMean bool // its time is the mean of its iterations, as with -a
}

// shared puts the record one level below launchValues, whose fields then hide those of the same name.
type shared struct{ *record.Result }

// launchValues is what a comparison reads of the fields that differ from launch to launch.
type launchValues struct {
	Run         string
	Launch      int
	Time, Ended time.Time
	Hosts       []string
	Cost        record.Cost
	Seconds     []float64 // see condense
	dropped     int       // how many more there were
	sum         float64   // of all, if some were dropped
	iterations  int64
	nodeSeconds []float64 // of each node's slowest rank, if the nodes were measured separately
}

// Iterations returns the number of timed iterations, or 0 if it is unknown.
func (v *launchValues) Iterations() int64 { return v.iterations }

func newSample(r *record.Result) Sample {
	v := &launchValues{
		Run: r.Run, Launch: r.Launch, Time: r.Time, Ended: r.Ended, Hosts: r.Hosts, Cost: r.Cost, Seconds: r.Seconds,
		iterations: r.Iterations(),
	}
	if r.Scope == record.IntraScope && r.Groups > 1 && r.Groups == len(r.Hosts) && r.Ranks > 0 && len(r.RankP50) == r.Groups*r.Ranks {
		v.nodeSeconds = sliceutil.Map(slices.Collect(slices.Chunk(r.RankP50, r.Ranks)), slices.Max)
	}
	return Sample{shared{r}, v, r.Average != ""}
}

// samplesOf returns samples that refer to results.
func samplesOf(results []record.Result) []Sample {
	return sliceutil.Map(sliceutil.Pointers(results), newSample)
}

// record returns s for the functions of other packages.
func (s Sample) record() record.Result {
	r := *s.Result
	r.Run, r.Launch, r.Time, r.Ended, r.Hosts, r.Cost, r.Seconds = s.Run, s.Launch, s.Time, s.Ended, s.Hosts, s.Cost, s.Seconds
	return r
}

// edit gives s its own copy of the settings, and returns that.
func (s *Sample) edit() *record.Result {
	s.Result = new(*s.Result)
	return s.Result
}

// period is [record.Period] for samples.
func period(samples []Sample) (first, last time.Time) {
	for _, s := range samples {
		first, last = record.Period([]record.Result{{Time: first, Ended: last}, {Time: s.Time, Ended: s.Ended}})
	}
	return first, last
}

// launchTime returns the time of all samples that one launch has of a case: the median of their iterations, or else the mean.
func launchTime(samples []*Sample, byMean bool) float64 {
	if !byMean {
		return stats.Median(slices.Concat(sliceutil.Map(samples, func(s *Sample) []float64 { return s.Seconds })...))
	}
	sum, n := 0.0, 0
	for _, s := range samples {
		n += len(s.Seconds) + s.dropped
		if s.dropped > 0 {
			sum += s.sum
			continue
		}
		for _, seconds := range s.Seconds {
			sum += seconds
		}
	}
	return sum / float64(n)
}

// condense frees the iterations. The first one, the median and the mean stay exactly the same.
func (v *launchValues) condense() {
	const kept = 3
	if len(v.Seconds) > kept {
		median := stats.Median(v.Seconds)
		v.Seconds, v.dropped, v.sum = []float64{v.Seconds[0], median, median}, len(v.Seconds)-kept, sliceutil.Sum(v.Seconds)
	}
}

// A Pool turns the records of many files into samples that take little memory. Its zero value is ready for use.
type Pool struct {
	latest map[string]*record.Result // the settings of each case
	hosts  []string                  // of the latest sample
}

// Samples returns the samples of one file. They do not refer to the array of records.
func (p *Pool) Samples(records []record.Result) []Sample {
	type caseInLaunch struct {
		launch launchID
		key    string
	}
	samples := samplesOf(records)
	timed := sliceutil.Filter(samples, func(s Sample) bool { return len(s.Seconds) > 1 })
	apart := sliceutil.Filter(chosenDimensions, func(d string) bool { return d != hostsDimension }) // hosts may be pooled
	caseOf := func(s Sample) caseInLaunch { return caseInLaunch{launchID{s.Run, s.Launch}, rowKey(&s, apart)} }
	for _, same := range sliceutil.GroupBy(timed, caseOf) {
		// Several records of a case, as in a pair test, need their iterations for the launch's median. A job's calls are counted.
		if len(same) == 1 && same[0].Source != record.FromTraining {
			same[0].condense()
		}
	}
	for i := range samples {
		s := &samples[i]
		if len(s.Seconds) == 1 {
			s.Seconds = []float64{s.Seconds[0]} // an import allocates it together with the rest of its row
		}
		if !slices.Equal(s.Hosts, p.hosts) {
			p.hosts = s.Hosts
		}
		s.Hosts, s.Result = p.hosts, p.share(settingsOf(s))
	}
	return samples
}

// Edit lets change modify the settings of samples.
func (p *Pool) Edit(samples []Sample, change func([]record.Result)) {
	settings := sliceutil.Map(samples, func(s Sample) record.Result { return *s.Result })
	change(settings)
	for i, r := range settings {
		samples[i].Result = p.share(&r)
	}
}

// settingsOf returns the record of s without launchValues, and without the measured values that no comparison reads. A field that is
// missing here only keeps samples from sharing.
func settingsOf(s *Sample) *record.Result {
	r := new(*s.Result)
	r.Run, r.Launch, r.Time, r.Ended, r.Cost = "", 0, time.Time{}, time.Time{}, record.Cost{}
	r.Hosts = make([]string, len(r.Hosts)) // settings that differ by node need their number
	r.Warmup, r.Settled, r.Skew, r.CPUSeconds, r.RunnerUp, r.Behind = 0, false, nil, nil, nil, nil
	r.RankP99, r.RankMean, r.Waits, r.NVLink, r.Counters, r.Readings = nil, nil, nil, nil, nil, nil
	if r.Source != record.FromTraining {
		r.RankP50 = nil
	}
	if r.Limit != nil && r.Limit.Measured() {
		r.Limit = &record.Limit{Name: r.Limit.Name}
	}
	if _, hasBusbw := busbwAt(s, 1); hasBusbw && len(s.Seconds) > 0 && stats.Median(s.Seconds) > 0 { // or these stand in for it
		r.Predicted = nil
		if r.Stated != nil {
			r.Stated = new(*r.Stated)
			r.Stated.Algbw, r.Stated.Busbw = nil, nil
		}
	}
	if r.Predicted == nil { // or it would become a prediction
		r.Seconds = nil
	}
	return r
}

// share returns earlier settings that are equal to r, or else r.
func (p *Pool) share(r *record.Result) *record.Result {
	if p.latest == nil {
		p.latest = map[string]*record.Result{}
	}
	key := r.Key()
	if !reflect.DeepEqual(p.latest[key], r) {
		p.latest[key] = r
	}
	return p.latest[key]
}
