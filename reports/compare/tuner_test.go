package compare

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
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

// sampleBand returns a band of the table that the results of taking belong to.
func sampleBand(from, to int64) *Band {
	return &Band{From: from, To: to, Winner: 1, firstRow: Row{Op: "all_reduce", Scope: record.CrossScope, Dtype: "float", Redop: "sum"}}
}

func TestWhatBelongsToABand(t *testing.T) {
	b := sampleBand(8, 16)
	expectListed(t, "a table without a root", "true", b.has(new(taking(1, ofBytes(8), ofRoot(1)))))
	b.firstRow.Root = new(3)
	for want, edits := range map[bool][]recordEdit{
		true: {unedited, ofBytes(16), ofRoot(3), func(r *record.Result) { r.Bytes, r.Asked = 6, 8 }},
		false: {ofBytes(7), ofBytes(17), ofRoot(2), ofOp("reduce"), ofScope("intra"), asInPlace, asFailed,
			func(r *record.Result) { r.Dtype = "half" }, func(r *record.Result) { r.Redop = "max" }},
	} {
		for _, edit := range edits {
			if r := taking(1, ofBytes(8), edit); b.has(&r) != want {
				t.Errorf("want %t for %+v", want, r)
			}
		}
	}
	all := records{taking(9, ofBytes(16)), taking(9, ofBytes(8), asInPlace), taking(1, ofBytes(8)), taking(9, ofBytes(8), asUntimed),
		taking(6, ofBytes(8)), taking(2, ofBytes(8))}
	expectListed(t, "median times", "2 9 NaN", b.medianTime(all, 8), b.medianTime(all, 16), b.medianTime(all, 12))
	if got := b.onePerSize(all); !slices.Equal(got, []*record.Result{&all[2], &all[0]}) {
		t.Errorf("the first of each size: %+v", got)
	}
}

// NCCL counts an NVLink domain as one node.
func TestWhichCommunicatorsALineCovers(t *testing.T) {
	plain, domain := taking(1), taking(1, logging(stringMap{record.NCCLTransports: "P2P/MNNVL"}))
	for l, want := range map[tunerLine]string{
		{nodes: 2, ranks: 8}: "true false", {nodes: 1, ranks: 8}: "false true", {nodes: 3, ranks: 8}: "false false",
		{nodes: -1, ranks: 8}: "true true", {nodes: -1, ranks: 4}: "false false",
	} {
		expectListed(t, l.String(), want, l.covers(&plain), l.covers(&domain))
	}
}

func TestKnownClosedGaps(t *testing.T) {
	for protocols, want := range map[string]string{ // at 10, 20 and 30 B
		"": "", "ll ll": "0 20", "simple": "0 18446744073709551615", "simple ll ll128": "0 19 20 29 30 30",
	} {
		var sizes []tunerLine
		for i, p := range strings.Fields(protocols) {
			sizes = append(sizes, tunerLine{tunerChoice: tunerChoice{protocol: p}, from: uint64(10 + 10*i), to: uint64(10 + 10*i)})
		}
		var got []any
		for _, l := range closeGaps(sizes) {
			got = append(got, l.from, l.to)
		}
		expectListed(t, protocols, want, got...)
	}
}

// The baseline has up to 8 channels in this scope.
func TestKnownWinningChoices(t *testing.T) {
	base := records{taking(1, asFailed), taking(1, choosing("Ring", "LL", "32"), ofScope("intra")), taking(1, choosing("Ring", "LL", "2")),
		taking(1, choosing("Ring", "LL", "8"), ofBytes(8)), taking(1, choosing("Ring", "LL", "4"), ofBytes(16))}
	ctas := ofConfig(stringMap{"NCCL_MIN_CTAS": "8"})
	for name, c := range map[string]struct {
		edits []recordEdit
		want  string
	}{
		"NCCL's own channels": {[]recordEdit{choosing("NVLSTree", "LL128", "4"), ofConfig(stringMap{"NCCL_PROTO": "LL128"})},
			"nvls_tree ll128 0 NVLSTree/LL128"},
		"one channel":          {[]recordEdit{choosing("Tree", "LL", "1"), ctas}, "tree ll 1 Tree/LL"},
		"all channels":         {[]recordEdit{choosing("Tree", "LL", "8"), ctas}, "tree ll 8 Tree/LL"},
		"one more":             {[]recordEdit{choosing("Tree", "LL", "9"), ctas}, "- - 0 -"},
		"an unknown count":     {[]recordEdit{choosing("Tree", "LL", "2/4"), ctas}, "- - 0 -"},
		"two algorithms":       {[]recordEdit{choosing("Ring/Tree", "LL", "4")}, "- - 0 -"},
		"two protocols":        {[]recordEdit{choosing("Tree", "LL/Simple", "4")}, "- - 0 -"},
		"a group of two":       {[]recordEdit{choosing("Tree", "LL", "4"), func(r *record.Result) { r.Aggregate = 2 }}, "- - 0 -"},
		"another registration": {[]recordEdit{choosing("Tree", "LL", "4"), func(r *record.Result) { r.Algorithm = record.NCCLLocal }}, "- - 0 -"},
		"a CUDA graph":         {[]recordEdit{choosing("Tree", "LL", "4"), func(r *record.Result) { r.GraphLaunches = 1 }}, "- - 0 -"},
	} {
		other := choosing("PAT", "Simple", "3")
		winner := records{taking(1, other, asInPlace), taking(1, other, ofBytes(50e9)), taking(1, c.edits...)}
		got := winningChoice(sampleBand(40e9, 50e9), []Trial{{Results: base}, {Results: winner}}, &base[2])
		expectListed(t, name, c.want, got.algorithm, got.protocol, got.channels, got.name)
	}
}

// Tree has won the table of 2 s in 1 s. A second table has these results.
func TestASecondTableCanVetoALine(t *testing.T) {
	tree := choosing("Tree", "LL", "4")
	for name, c := range map[string]struct {
		table   recordEdit
		variant record.Result
		winner  int
		want    bool
	}{
		"it agrees":         {unedited, taking(1.99, tree), 1, true},
		"equally fast":      {unedited, taking(2, tree), 1, false},
		"another winner":    {unedited, taking(1, tree), 2, false},
		"another choice":    {unedited, taking(1, choosing("Tree", "LL128", "4")), 1, false},
		"another operation": {ofOp("reduce"), taking(3, tree), 0, true},
		"another size":      {ofBytes(8), taking(3, tree), 0, true},
		"another group":     {ofRanks(4), taking(3, tree), 0, true},
	} {
		base := records{taking(2), taking(2, asInPlace, c.table)}
		asInPlace(&c.variant)
		c.table(&c.variant)
		variant := Trial{Results: records{taking(1, tree), c.variant}}
		second := sampleBand(8, 40e9)
		second.Winner, second.firstRow.InPlace, second.firstRow.Op = c.winner, true, c.variant.Op
		sweep := Tuning{Bands: []Band{{}, *sampleBand(8, 40e9), *second}}
		if got := sweep.winsInEveryTable(&sweep.Bands[1], []Trial{{Results: base}, variant, variant}, &base[0]); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}

func TestKnownTunedRanges(t *testing.T) {
	trials := []Trial{steadyTrial("Ring", 10, 10, 10, 10, 10), steadyTrial("Tree", 12, 15, 20, 10, 10),
		steadyTrial("Tree", 10, 10, 10, 30, 10)}
	recordtest.Modify(trials[1].Results[12:], choosing("Tree", "Simple", "8"))
	recordtest.Modify(trials[2].Results, choosing("Tree", "Simple", "8"))
	sweep := mustTune(t, trials, nil)
	ranges, _ := sweep.tunedRanges(sweep.Bands[0].Head, trials)
	var got []string
	for _, r := range ranges {
		got = append(got, listed(r.from, r.to, r.winner, r.protocol, fmt.Sprintf("%.1f", r.speeds)))
	}
	if want := []string{"101 102 1 ll [1.2 1.5]", "103 103 1 simple [2.0]", "104 104 2 simple [3.0]", "105 105 0 - []"}; !slices.Equal(got,
		want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestWhenThereIsATunerFile(t *testing.T) {
	for name, c := range map[string]struct {
		op, baseline string
		busbw        float64
		want         string // the ranges won; all lines, of which five close the file
	}{
		"a winner":                  {"all_gather", "Ring", 15, "1 7"},
		"no winner":                 {"all_gather", "Ring", 10, "0 6"},
		"no choice of the baseline": {"all_gather", "", 15, "1 6"},
		"an untunable operation":    {"alltoall", "Ring", 15, "0 0"},
	} {
		trials := []Trial{steadyTrial(c.baseline, 10), steadyTrial("PAT", c.busbw)}
		for _, trial := range trials {
			recordtest.Modify(trial.Results, ofOp(c.op))
		}
		text, won := mustTune(t, trials, nil).Tuner(trials)
		expectListed(t, name, c.want, won, strings.Count(withoutComments(text), "\n"))
	}
}

func TestATunerFileSurvivesAFailedVariantAndALongName(t *testing.T) {
	trials := []Trial{steadyTrial("Ring", 10), {}, steadyTrial("Tree", 15)}
	trials[2].Name = "x" + strings.Repeat("日", 200)
	text, won := mustTune(t, trials, nil).Tuner(trials)
	long := slices.ContainsFunc(strings.Split(text, "\n"), func(line string) bool { return len(line) > 255 })
	expectListed(t, "ranges, a line too long for NVIDIA's plugin, valid text", "1 false true", won, long, utf8.ValidString(text))
}
