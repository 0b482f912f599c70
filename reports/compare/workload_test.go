package compare

import (
	"bytes"
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

// A jobCase is a case of a made-up job, with the time of a call in ms for each setting.
type jobCase struct {
	bytes, calls int64
	ms           []float64
	edit         recordEdit // may be nil
}

// A madeUpJob is swept with settings that set one variable. All its bytes are measured, except for the given shares.
type madeUpJob struct {
	variable   string
	cases      []jobCase
	send, once float64
	noise      float64 // of each case in each launch, and half as much again for the launch as a whole
	isPlain    bool    // its results have no calls
}

// trial returns eight launches of a setting.
func (j madeUpJob) trial(r *rand.Rand, setting int) Trial {
	value := []string{"Simple", "LL", "LL128"}[setting]
	trial := Trial{Name: value}
	config := stringMap{}
	if setting > 0 {
		trial.Lines, config[j.variable] = []string{"export " + j.variable + "=" + value}, value
	}
	for launch := range 8 {
		common := j.noise / 2 * r.NormFloat64()
		for _, c := range j.cases {
			x := recordtest.Sample(record.GlobalScope, "nccl", 16, c.bytes, c.ms[setting]/1e3*math.Exp(common+j.noise*r.NormFloat64()))
			choosing("Ring", value, "8")(&x)
			x.Launch, x.Config = launch, config
			if !j.isPlain {
				x.Logged = &record.Logged{Calls: c.calls, MinBytes: c.bytes, MaxBytes: c.bytes + c.bytes/2,
					Share: (1 - j.send - j.once) / float64(len(j.cases)), SendShare: j.send, OnceShare: j.once}
			}
			if c.edit != nil {
				c.edit(&x)
			}
			trial.Results = append(trial.Results, x)
		}
	}
	return trial
}

func (j madeUpJob) sweep(t *testing.T, r *rand.Rand) *Tuning {
	t.Helper()
	var trials []Trial
	for setting := range j.cases[0].ms {
		trials = append(trials, j.trial(r, setting))
	}
	sweep := mustTune(t, trials, nil)
	sweep.Advise(trials)
	return sweep
}

func inGroups(ranks, nodes int) recordEdit {
	return func(r *record.Result) {
		r.Ranks, r.Groups = ranks, 16/ranks
		r.Split = &record.Split{Nodes: nodes, Names: make([]string, r.Groups)}
	}
}

// advised returns "none", the number of the advised setting, or the rules of the file.
func advised(sweep *Tuning) string {
	switch a := sweep.Advice; {
	case a == nil:
		return "none"
	case a.Setting > 0:
		return fmt.Sprint(a.Setting)
	default:
		return strings.Join(slices.Sorted(strings.FieldsSeq(a.Rules)), " ")
	}
}

func TestAdviceForAWorkload(t *testing.T) {
	const buffer, proto = "NCCL_BUFFSIZE", "NCCL_PROTO"
	ms := func(times ...float64) []float64 { return times }
	asHalf := func(r *record.Result) { r.Dtype = "half" }
	failsWithLL := func(r *record.Result) {
		if r.Op = "all_gather"; r.Config[proto] == "LL" {
			r.Error, r.Seconds = "no algorithm", nil
		}
	}
	mixed := []jobCase{{100, 15, ms(45, 10, 55), nil}, {400, 15, ms(45, 10, 55), nil}, {1600, 15, ms(45, 10, 55), nil},
		{6400, 40, ms(200, 250, 60), nil}}
	one := []jobCase{{100, 10, ms(10, 5), nil}}
	for name, c := range map[string]struct {
		job  madeUpJob
		want string
	}{
		"by calls × time":     {madeUpJob{variable: buffer, cases: mixed}, "2"},
		"all sizes alike":     {madeUpJob{variable: buffer, cases: mixed, isPlain: true}, "1"},
		"a gain below margin": {madeUpJob{variable: proto, cases: []jobCase{{100, 1, ms(10, 5), nil}, {400, 25, ms(10, 10), nil}}}, "none"},
		"a gain above margin": {madeUpJob{variable: proto, cases: []jobCase{{100, 1, ms(10, 5), nil}, {400, 24, ms(10, 10), nil}}},
			"allreduce,100,150,ring,ll,0,2,16"},
		"no rule between cases": {madeUpJob{variable: proto, cases: []jobCase{{100, 9, ms(10, 5), nil}, {400, 9, ms(10, 5), nil}}},
			"allreduce,100,150,ring,ll,0,2,16 allreduce,400,600,ring,ll,0,2,16"},
		"one size in three groups": {madeUpJob{variable: proto, cases: []jobCase{{100, 9, ms(10, 5, 20), inGroups(4, 1)},
			{100, 9, ms(10, 20, 5), inGroups(4, 2)}, {100, 9, ms(10, 20, 20), nil}}},
			"allreduce,100,150,ring,ll,0,1,4 allreduce,100,150,ring,ll128,0,2,4"},
		"two types apart": {madeUpJob{variable: proto, cases: []jobCase{{100, 9, ms(10, 5, 20), nil}, {400, 9, ms(10, 20, 5), asHalf}}},
			"allreduce,100,150,ring,ll,0,2,16 allreduce,400,600,ring,ll128,0,2,16"},
		"two types that overlap": {madeUpJob{variable: proto, cases: []jobCase{{100, 2, ms(10, 5, 20), nil}, {120, 90, ms(10, 10, 5), asHalf}}},
			"allreduce,120,180,ring,ll128,0,2,16"},
		"a rule would harm another type": {madeUpJob{variable: proto, cases: []jobCase{{100, 9, ms(10, 5), nil}, {120, 9, ms(10, 16), asHalf}}},
			"none"},
		"a setting for one operation": {madeUpJob{variable: proto, cases: []jobCase{one[0], {100, 9, ms(10, 1), failsWithLL}}},
			"allreduce,100,150,ring,ll,0,2,16"},
		"9 % in sends":            {madeUpJob{variable: buffer, cases: one, send: 0.09}, "1"},
		"11 % in sends":           {madeUpJob{variable: buffer, cases: one, send: 0.11}, "none"},
		"11 % in sends, and file": {madeUpJob{variable: proto, cases: one, send: 0.11}, "allreduce,100,150,ring,ll,0,2,16"},
		"a large start-up":        {madeUpJob{variable: buffer, cases: one, once: 0.9}, "1"},
		"that hides the sends":    {madeUpJob{variable: buffer, cases: one, once: 0.9, send: 0.05}, "none"},
	} {
		sweep := c.job.sweep(t, rand.New(rand.NewPCG(1, 2)))
		if got := advised(sweep); got != c.want {
			t.Errorf("%s: advised %s, expected %s", name, got, c.want)
		}
		if a := sweep.Advice; c.job.send > maxUnmeasured && a != nil && a.Fallback() != nil {
			t.Errorf("%s: the file falls back to lines", name)
		}
		for _, format := range TuningFormats() {
			if err := sweep.Render(new(bytes.Buffer), format); err != nil {
				t.Errorf("%s as %s: %v", name, format, err)
			}
		}
	}
}

// The job also has calls that no log shows, so the gain is never called the job's.
func TestConfirmationOfAWorkload(t *testing.T) {
	job := func(large float64) madeUpJob {
		return madeUpJob{variable: "NCCL_BUFFSIZE", send: 0.02, once: 0.1,
			cases: []jobCase{{100, 10, []float64{10, 12}, nil}, {400, 30, []float64{30, large}, nil}}}
	}
	for large, want := range map[float64]string{27: "confirmed 0.0753", 29: "unconfirmed 0.0101", 33: "unconfirmed -0.0991"} {
		r := rand.New(rand.NewPCG(1, 2))
		sweep := job(20).sweep(t, r)
		if err := sweep.Confirm(job(large).trial(r, 0).Results, job(large).trial(r, 1).Results); err != nil {
			t.Fatal(err)
		}
		a, c := sweep.Advice, sweep.Conclude()
		expectListed(t, fmt.Sprint(large, " ms"), want, a.Outcome, fmt.Sprintf("%.4f", *a.Overall.Change))
		const gain = "the logged collectives take 7.0 % less time (95% CI 7.0 % to 7.0 %)"
		if strings.Contains(c.Advice, gain) != (a.Outcome == Confirmed) || strings.Contains(c.Advice, "job") ||
			!strings.Contains(c.Advice, "12 % of the logged bytes were not measured") || !strings.HasPrefix(c.Speed, "90 % ") {
			t.Errorf("%g ms: %s\n%s", large, c.Advice, c.Speed)
		}
	}
}

// Three equal settings are swept on the same seeded noise, with and without weights. There are no A/A launches, whose noise
// floor would hide most false winners.
func TestFalseWinnersOfAWorkloadAreRare(t *testing.T) {
	sweeps := 1000
	if testing.Short() {
		sweeps = 20
	}
	for name, calls := range map[string][]int64{"equal shares": {10, 10, 10, 10}, "one case has 95 %": {570, 10, 10, 10}} {
		job := madeUpJob{variable: "NCCL_PROTO", noise: 0.1}
		for i, n := range calls {
			job.cases = append(job.cases, jobCase{100 << (2 * i), n, []float64{10, 10, 10}, nil})
		}
		count := func(isPlain bool) (winners, advice, confirmed int) {
			job.isPlain = isPlain
			for seed := range uint64(sweeps) {
				r := rand.New(rand.NewPCG(seed, 7))
				sweep := job.sweep(t, r)
				winners += min(1, sliceutil.Count(sweep.testedBands(), func(b *Band) bool { return b.Winner != 0 }))
				if sweep.Advice == nil {
					continue
				}
				advice++
				if err := sweep.Confirm(job.trial(r, 0).Results, job.trial(r, cmp.Or(sweep.Advice.Setting, 1)).Results); err != nil {
					t.Fatal(err)
				}
				if sweep.Advice.Outcome == Confirmed {
					confirmed++
				}
			}
			return winners, advice, confirmed
		}
		plainWinners, plainAdvice, plainConfirmed := count(true)
		winners, advice, confirmed := count(false)
		t.Logf("%s, %d sweeps: winners %d (plain %d), advice %d (%d), confirmed %d (%d)",
			name, sweeps, winners, plainWinners, advice, plainAdvice, confirmed, plainConfirmed)
		chance := 2 * math.Sqrt(float64(plainAdvice)+1) // two standard deviations of a count
		if winners > sweeps/20 || float64(advice) > float64(plainAdvice)+chance || confirmed > sweeps/400 {
			t.Errorf("%s: too many false winners", name)
		}
	}
}

// A setting that wins one case, and equals the baseline in a noisier one, often leads by chance. Forcing it everywhere gains nothing.
func TestNoiseRarelyPrefersAForcedChoiceToTheFile(t *testing.T) {
	job := madeUpJob{variable: "NCCL_PROTO", noise: 0.15,
		cases: []jobCase{{100, 10, []float64{10, 3}, nil}, {400, 10, []float64{5, 5}, nil}, {1600, 10, []float64{5, 5}, nil}}}
	const sweeps = 100
	files, forced := 0, 0
	for seed := range uint64(sweeps) {
		switch a := job.sweep(t, rand.New(rand.NewPCG(seed, 7))).Advice; {
		case a == nil:
		case a.Setting == 0:
			files++
		default:
			forced++
		}
	}
	if files < 0.9*sweeps || forced > 0.05*sweeps {
		t.Errorf("%d sweeps advised the file %d times, and the variable %d times", sweeps, files, forced)
	}
}
