package compare

import (
	"slices"
	"strings"
	"testing"

	"busbw/reports/record"
	"busbw/reports/recordtest"
)

// tunerTrial returns launches of four sizes on 2 nodes, which are half as fast again at the sizes in faster.
func tunerTrial(name, algorithm, channels string, config map[string]string, faster ...int64) Trial {
	trial := Trial{Name: name}
	for launch := range 8 {
		for _, bytes := range []int64{8 << 10, 1 << 20, 64 << 20, 1 << 30} {
			seconds := float64(bytes) / 1e10 * (1 + float64(launch)/1e4)
			if slices.Contains(faster, bytes) {
				seconds /= 1.5
			}
			r := recordtest.Sample("global", "nccl", 16, bytes, seconds)
			r.Engine, r.Launch, r.Nodes, r.Config, r.Run = "nccl", launch, 2, config, name
			r.Effective = map[string]string{record.NCCLAlgorithm: algorithm, record.NCCLProtocol: "Simple", record.NCCLChannels: channels}
			if bytes < 1<<20 {
				r.Effective[record.NCCLProtocol] = "LL"
			}
			trial.Results = append(trial.Results, r)
		}
	}
	return trial
}

func tunerFile(t *testing.T, variant Trial, change func(*record.Result)) (text string, won int) {
	t.Helper()
	trials := []Trial{tunerTrial("base", "Ring", "24", nil), variant}
	for _, trial := range trials {
		for i := range trial.Results {
			if change != nil {
				change(&trial.Results[i])
			}
		}
	}
	tuning, err := Tune(trials, nil, 0.02)
	if err != nil {
		t.Fatal(err)
	}
	return tuning.Tuner(trials)
}

func withoutComments(text string) (lines string) {
	for line := range strings.Lines(text) {
		if line[0] != '#' {
			lines += line
		}
	}
	return lines
}

func TestTunerListsOnlyMeasuredWinners(t *testing.T) {
	tree := map[string]string{"NCCL_ALGO": "Tree"}
	for name, c := range map[string]struct {
		variant Trial
		change  func(*record.Result)
		want    string
	}{
		"adjacent sizes": {variant: tunerTrial("v", "Tree", "24", tree, 1<<20, 64<<20),
			want: "allreduce,1048576,67108864,tree,simple,0,2,16\n"},
		"the smallest and the largest": {variant: tunerTrial("v", "Tree", "24", tree, 8<<10, 1<<30),
			want: "allreduce,8192,8192,tree,ll,0,2,16\nallreduce,1073741824,1073741824,tree,simple,0,2,16\n"},
		"fewer channels": {variant: tunerTrial("v", "Ring", "4", map[string]string{"NCCL_MAX_CTAS": "4"}, 1<<20),
			want: "allreduce,1048576,1048576,ring,simple,4,2,16\n"},
		"a log without channels": {variant: tunerTrial("v", "Tree", "", tree, 1<<20),
			want: "allreduce,1048576,1048576,tree,simple,0,2,16\n"},
		"NVLink between nodes": {variant: tunerTrial("v", "Tree", "24", tree, 1<<20),
			change: func(r *record.Result) { r.Effective[record.NCCLTransports] = "P2P/MNNVL × 32" },
			want:   "allreduce,1048576,1048576,tree,simple,0,-1,16\n"},
		"more channels than exist": {variant: tunerTrial("v", "Ring", "32", map[string]string{"NCCL_MIN_CTAS": "32"}, 1<<20)},
		"another variable":         {variant: tunerTrial("v", "Tree", "24", map[string]string{"NCCL_BUFFSIZE": "1"}, 1<<20)},
	} {
		text, won := tunerFile(t, c.variant, c.change)
		own, _, _ := strings.Cut(text, "# busbw: end\n")
		if withoutComments(own) != c.want || won != strings.Count(c.want, "\n") {
			t.Errorf("%s: %d won, expected %q in\n%s", name, won, c.want, own)
		}
		if explained := strings.Contains(own, "cannot express"); explained != (c.want == "") {
			t.Errorf("%s: wrong comment in\n%s", name, own)
		}
	}
}

func TestTunerCoversEverythingForNVIDIAsPlugin(t *testing.T) {
	variant := tunerTrial(strings.Repeat("é", 500), "Tree", "24", map[string]string{"NCCL_ALGO": "Tree"}, 1<<20)
	text, _ := tunerFile(t, variant, nil)
	_, rest, _ := strings.Cut(text, "# busbw: end\n")
	const want = `allreduce,0,1048575,ring,ll,0,2,16
allreduce,1048576,18446744073709551615,ring,simple,0,2,16
allreduce,0,18446744073709551615,ring,simple,0,-1,-1
broadcast,0,18446744073709551615,ring,simple,0,-1,-1
reduce,0,18446744073709551615,ring,simple,0,-1,-1
allgather,0,18446744073709551615,ring,simple,0,-1,-1
reducescatter,0,18446744073709551615,ring,simple,0,-1,-1
`
	if withoutComments(rest) != want || !strings.Contains(rest, "force ring/simple") {
		t.Errorf("expected\n%sin\n%s", want, rest)
	}
	for line := range strings.Lines(text) {
		if len(line) > 255 {
			t.Errorf("NVIDIA's plugin would split %q", line)
		}
	}
}

func TestTunerIgnoresGroups(t *testing.T) {
	variant := tunerTrial("v", "Tree", "24", map[string]string{"NCCL_ALGO": "Tree"}, 1<<20)
	if text, won := tunerFile(t, variant, func(r *record.Result) { r.Aggregate = 4 }); text != "" || won != 0 {
		t.Errorf("%d won in\n%s", won, text)
	}
}

// A second table, in which the variant wins only at 1 GiB, joins one in which it also wins at 1 MiB.
func TestTunerNeedsAllTablesToAgree(t *testing.T) {
	const small, large = "allreduce,1048576,1048576,tree,simple,0,", "allreduce,1073741824,1073741824,tree,simple,0,"
	split := func(r *record.Result) {
		r.Nodes, r.Groups, r.Split = 8, 4, &record.Split{Rule: "DIV 16", Nodes: 2, Names: make([]string, 4)}
	}
	for name, c := range map[string]struct {
		first, second func(*record.Result)
		want          string
	}{
		"reductions": {second: func(r *record.Result) { r.Redop = "max" }, want: large + "2,16\n"},
		"types":      {second: func(r *record.Result) { r.Dtype = "half" }, want: large + "2,16\n"},
		"types of a split": {first: split, want: large + "2,16\n", second: func(r *record.Result) {
			split(r)
			r.Dtype = "half"
		}},
		"intra and global on one node": {first: func(r *record.Result) { r.Nodes = 1 },
			second: func(r *record.Result) { r.Nodes, r.Scope = 1, record.IntraScope }, want: large + "1,16\n"},
		"cross and a split with its groups": {
			first: func(r *record.Result) {
				r.Nodes, r.Groups, r.Split = 16, 8, &record.Split{Rule: "AND 0x7", Nodes: 16, Names: make([]string, 8)}
			},
			second: func(r *record.Result) { r.Nodes, r.Groups, r.Scope = 16, 8, record.CrossScope }, want: large + "16,16\n"},
		"other communicators": {first: split, want: large + "1,8\n" + small + "2,16\n" + large + "2,16\n",
			second: func(r *record.Result) { r.Nodes, r.Groups, r.Ranks, r.Scope = 8, 8, 8, record.IntraScope }},
	} {
		tree := map[string]string{"NCCL_ALGO": "Tree"}
		trials := []Trial{{Name: "base"}, {Name: "v"}}
		add := func(change func(*record.Result), faster ...int64) {
			for i, more := range []Trial{tunerTrial("base", "Ring", "24", nil), tunerTrial("v", "Tree", "24", tree, faster...)} {
				for _, r := range more.Results {
					if change != nil {
						change(&r)
					}
					trials[i].Results = append(trials[i].Results, r)
				}
			}
		}
		add(c.first, 1<<20, 1<<30)
		add(c.second, 1<<30)
		tuning, err := Tune(trials, nil, 0.02)
		if err != nil {
			t.Fatal(err)
		}
		text, _ := tuning.Tuner(trials)
		own, _, _ := strings.Cut(text, "# busbw: end\n")
		if !slices.Equal(slices.Sorted(strings.Lines(withoutComments(own))), slices.Sorted(strings.Lines(c.want))) {
			t.Errorf("%s: expected %q in\n%s", name, c.want, own)
		}
	}
}
