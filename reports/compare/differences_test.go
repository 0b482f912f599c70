package compare

import (
	"slices"
	"testing"
	"time"

	"busbw/reports/record"
	"busbw/reports/testkit/recordtest"
)

func TestEachDimensionIsADifference(t *testing.T) {
	for want, edit := range map[string]recordEdit{
		"[{algorithm [ring tree] false}]":   asTree,
		"[{engine [native nccl] false}]":    asNCCL,
		"[{memory [host cuda] false}]":      func(r *record.Result) { r.Memory = "cuda" },
		"[{mode [barrier other] false}]":    func(r *record.Result) { r.Mode = "other" },
		"[{aggregate [1 2] false}]":         func(r *record.Result) { r.Aggregate = 2 },
		"[{options [none -u 3] false}]":     func(r *record.Result) { r.Unalign = 3 },
		"[{ranks [8 4] false}]":             ofRanks(4),
		"[{nodes [2 5] false}]":             func(r *record.Result) { r.Nodes = 5 },
		"[{groups [1 3] false}]":            func(r *record.Result) { r.Groups = 3 },
		"[{hosts [ x y] false}]":            ofHosts("x", "y"),
		"[{X [(unset) 1] false}]":           ofConfig(stringMap{"X": "1", heading: "a title"}),
		"[{version [busbw 0.1.0 v] false}]": func(r *record.Result) { r.Source = "v" },
		"[{link [tcp verbs] true}]":         func(r *record.Result) { r.Link = "verbs" },
		"[]":                                func(r *record.Result) { r.GPUWait = record.WaitPerCollective },

		"[{algorithm [ring auto] false} {chosen algorithm [ ring] true}]": func(r *record.Result) { r.Auto = true },
	} {
		got := mustCompare(t, []Side{{"a", records{taking(1)}}, {"b", records{taking(1, edit)}}}, CompareOptions{})
		expectListed(t, "differences", want, got.Differ)
	}
}

func TestSettingsThatDifferBetweenNodes(t *testing.T) {
	side := func(values string) records { // one digit for each node; 0 is unset
		return records{taking(1, asNCCL, func(r *record.Result) {
			r.Hosts = nil
			for node, value := range values {
				r.Hosts = append(r.Hosts, string('a'+rune(node)))
				if value != '0' {
					r.Defaults = append(r.Defaults, record.NodeSetting{Name: "NCCL_IB_TC", Value: string(value), Nodes: []int{node}})
				}
			}
			r.MergeDefaults()
		})}
	}
	for _, c := range []struct{ a, b, want string }{
		{"448", "448", "[]"},
		{"448", "844", "[]"},
		{"004", "008", "[{NCCL_IB_TC [4 on 1 node / (unset) on 2 nodes 8 on 1 node / (unset) on 2 nodes] false}]"},
		{"448", "488", "[{NCCL_IB_TC [4 on 2 nodes / 8 on 1 node 4 on 1 node / 8 on 2 nodes] false}]"},
		{"444", "440", "[{NCCL_IB_TC [4 4 on 2 nodes / (unset) on 1 node] false}]"},
	} {
		got := mustCompare(t, []Side{{"a", side(c.a)}, {"b", side(c.b)}}, CompareOptions{})
		expectListed(t, c.a+" and "+c.b, c.want, got.Differ)
	}
}

func TestWhatIsNoDifference(t *testing.T) {
	mean := func(r *record.Result) { r.Average = record.AverageMean }
	processes := func(r *record.Result) { r.Engine, r.Layout = record.NCCLEngine, record.Processes }
	threads := func(r *record.Result) { r.Engine, r.Layout = record.NCCLEngine, record.Threads }
	twice := func(r *record.Result) { r.Aggregate = 2 }
	rails := func(n int) recordEdit { return func(r *record.Result) { r.NICs = &record.NICUse{Rails: n} } }
	for name, c := range map[string]struct {
		a, b records
		want string
	}{
		"MPI ignores NCCL's settings": {records{taking(1, ofConfig(stringMap{"NCCL_X": "1", "UCX_X": "1"}))}, records{taking(1, asMPI)},
			"[engine UCX_X]"},
		"the version of an image": {records{taking(1, asNCCL, ofConfig(stringMap{"NCCL_VERSION": "2.28.3-1"}))},
			records{taking(1, asNCCL)}, "[]"},
		"the address of a launch": {records{taking(1, asNCCL, ofConfig(stringMap{"NCCL_COMM_ID": "a:1"}))},
			records{taking(1, asNCCL, ofConfig(stringMap{"NCCL_COMM_ID": "a:2"}))}, "[]"},
		"the mean beside an import": {records{taking(1, mean)}, records{taking(1, stating(70))}, "[]"},
		"the mean beside busbw":     {records{taking(1, mean)}, records{taking(1)}, "[options]"},
		"another -a beside an import": {records{taking(1, func(r *record.Result) { r.Average = record.Averages()[0] })},
			records{taking(1, stating(70))}, "[options]"},
		"a layout":                   {records{taking(1, threads)}, records{taking(1, processes)}, "[layout]"},
		"one rank per node has none": {records{taking(1, threads, ofRanks(2))}, records{taking(1, processes, ofRanks(2))}, "[]"},
		"a wait after each of two": {records{taking(1, twice)},
			records{taking(1, twice, func(r *record.Result) { r.GPUWait = record.WaitPerCollective })}, "[aggregate]"},
		"one rail":                  {records{taking(1)}, records{taking(1, rails(1))}, "[]"},
		"two rails":                 {records{taking(1)}, records{taking(1, rails(2))}, "[schedule]"},
		"a prediction has no rails": {records{taking(1, asPredicted)}, records{taking(1, rails(2))}, "[]"},
		"what has rows of its own":  {records{taking(1), taking(1, asTree)}, records{taking(1)}, "[]"},
		"a case of one side":        {records{taking(1), taking(1, ofBytes(8), asTree)}, records{taking(1)}, "[]"},
	} {
		var names []string
		for _, d := range mustCompare(t, []Side{{"a", c.a}, {"b", c.b}}, CompareOptions{}).Differ {
			names = append(names, d.What)
		}
		expectListed(t, name, c.want, names)
	}
}

func TestAChosenDifferenceListsTheValuesOfAllCases(t *testing.T) {
	small := taking(1, ofBytes(8), ofRanks(2))
	got := mustCompare(t, []Side{{"a", records{taking(1), small}}, {"b", records{taking(1, ofRanks(4)), small}}}, CompareOptions{})
	expectListed(t, "differences", "[{ranks [8, 2 4, 2] false}]", got.Differ)
}

func TestWhatVariesWithinASide(t *testing.T) {
	for name, c := range map[string]struct {
		results records
		want    string
	}{
		"within a case":          {records{taking(1, ofBytes(8)), taking(1), taking(1, asTree)}, "[algorithm]"},
		"between cases":          {records{taking(1, ofBytes(8)), taking(1, asTree), taking(1, asTree)}, "[]"},
		"the first has a layout": {records{taking(1, asNCCL), taking(1)}, "[engine]"},
		"the last has a layout":  {records{taking(1), taking(1, asNCCL)}, "[engine]"},
	} {
		expectListed(t, name, c.want, varyingWithinSide(inputsOf([]Side{{"a", records{taking(1)}}, {"b", c.results}, {"c", c.results}})))
	}
}

func TestCountOfConfounders(t *testing.T) {
	differ := func(what string) Differ { return Differ{What: what, Values: []string{"x", "y"}} }
	for name, c := range map[string]struct {
		differ []Differ
		want   string // the count in the warning
	}{
		"the nodes count once":       {[]Differ{differ("ranks"), differ("nodes"), differ("groups"), differ("hosts"), differ("X")}, "2"},
		"NCCL_ALGO is the algorithm": {[]Differ{differ("algorithm"), differ("NCCL_ALGO"), differ("X"), differ("Y")}, "3"},
		"NCCL_ALGO alone counts":     {[]Differ{differ("NCCL_ALGO"), differ("X")}, "2"},
		"a consequence does not":     {[]Differ{differ("X"), {What: "link", Values: []string{"x", "y"}, Follows: true}}, "-"},
		"nor that of a third side":   {[]Differ{differ("X"), {What: "Y", Values: []string{"x", "x", "y"}}}, "-"},
	} {
		got := Comparison{Sides: make([]SideInfo, 2), Differ: c.differ}
		got.warnOfConfounders(inputsOf([]Side{{"a", records{{}}}, {"b", records{{}}}}))
		expectListed(t, name, c.want, numbersOf(got.Warnings...))
	}
}

// lasting places a record in time, in seconds after that of the sample.
func lasting(from, to int) recordEdit {
	return func(r *record.Result) {
		r.Time, r.Ended = r.Time.Add(time.Duration(from)*time.Second), r.Time.Add(time.Duration(to)*time.Second)
	}
}

func TestTimeBetweenSides(t *testing.T) {
	for name, c := range map[string]struct {
		other record.Result
		want  string // the gap, and whether the sides count as sequential
	}{
		"overlapping":  {taking(2, lasting(9, 20)), "- false"},
		"adjacent":     {taking(2, lasting(10, 20)), "0s true"},
		"59 s":         {taking(2, lasting(69, 80)), "59s true"},
		"a minute":     {taking(2, lasting(70, 80)), "1m true"},
		"170 s":        {taking(2, lasting(180, 190)), "3m true"},
		"no time":      {taking(2, func(r *record.Result) { r.Time = time.Time{} }), "- false"},
		"a prediction": {taking(2, lasting(15, 20), asPredicted), "5s false"},
	} {
		sides := []Side{{"a", records{taking(1, lasting(0, 10))}}, {"b", records{c.other}}}
		for range 2 {
			expectListed(t, name, c.want, timeBetween(samplesOf(sides[0].Results), samplesOf(sides[1].Results)),
				mustCompare(t, sides, CompareOptions{}).sequential)
			slices.Reverse(sides)
		}
	}
}

func TestKnownSharedLaunches(t *testing.T) {
	all := records{taking(1, asFailed, ofLaunch(2)), taking(1), taking(1, ofBytes(8)), taking(1, ofLaunch(1))}
	others := records{taking(2), taking(1, ofRun("b")), taking(1, ofLaunch(3)), taking(1, ofBytes(4)), taking(1, lasting(1, 2))}
	expectListed(t, "with itself, and with other launches", "2 0", sharedLaunches(samplesOf(all), samplesOf(all)), sharedLaunches(samplesOf(all), samplesOf(others)))
}

func TestOtherNamesOfTheHostsAreNoDifference(t *testing.T) {
	for _, c := range []struct {
		first, second string
		differs       bool
	}{{"a", "b.site", false}, {"b", "a", true}, {"a", "c", true}} {
		before, after := recordtest.Sample(record.GlobalScope, "ring", 2, 1024, 1), recordtest.Sample(record.GlobalScope, "ring", 2, 1024, 1)
		before.Hosts, after.Hosts = []string{"a", "b"}, []string{"10.0.0.1", "10.0.0.2"}
		after.HostNames = map[string]string{"10.0.0.1": c.first, "10.0.0.2": c.second}
		got, err := compareSides([]Side{{"before", []record.Result{before}}, {"after", []record.Result{after}}}, CompareOptions{})
		if err != nil || got.differsIn("hosts") != c.differs {
			t.Errorf("%s and %s: %v; want a difference: %t", c.first, c.second, err, c.differs)
		}
	}
}

func TestAnUnnamedNodeMayBeAnyNode(t *testing.T) {
	for first, differs := range map[string]bool{record.UnnamedNode: false, "gpu1": true} {
		before, after := recordtest.Sample(record.IntraScope, "ring", 2, 1024, 1), recordtest.Sample(record.IntraScope, "ring", 2, 1024, 1)
		before.Hosts, after.Hosts = []string{first}, []string{"gpu2"}
		got, err := compareSides([]Side{{"before", []record.Result{before}}, {"after", []record.Result{after}}}, CompareOptions{})
		if err != nil || got.differsIn("hosts") != differs {
			t.Errorf("%s: %v; want a difference: %t", first, err, differs)
		}
	}
}
