package verdict

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/profile"
	"busbw/reports/base/sliceutil"
	"busbw/reports/conclusion"
	"busbw/reports/imports"
	"busbw/reports/inputs"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/testkit/recordtest"
)

// The exit statuses of a conclusion.
const (
	passes     = 0
	cannotTell = 1
	fails      = 3
)

// A gateLog is a log of all_reduce_perf on H100 nodes, with four sizes.
type gateLog struct {
	gbps, lastGBps float64 // lastGBps replaces gbps at the largest size, if it is set
	nodes, gpus    int
	maxBytes       int64
	missingRows    int // at the end; the log then has no summary
	gpu, setting   string
}

func (l gateLog) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# Collective test starting: all_reduce_perf\n# nThread 1 nGpus 1 minBytes %d maxBytes %d step: 2(factor) "+
		"warmup iters: 5 iters: 20 validation: 1\n", l.maxBytes/8, l.maxBytes)
	ranks := l.nodes * l.gpus
	for r := range ranks {
		fmt.Fprintf(&b, "#  Rank %d Group 0 Pid %d on n%d device %d [0x1%[4]d] NVIDIA %s\n", r, 100+r, r/l.gpus, r%l.gpus, l.gpu)
	}
	if name, value, ok := strings.Cut(l.setting, "="); ok {
		fmt.Fprintf(&b, "n0:100:9 [0] NCCL INFO %s set by environment to %s\n", name, value)
	}
	sum := 0.0
	for size := l.maxBytes / 8; size <= l.maxBytes>>l.missingRows; size *= 2 {
		busbw := l.gbps
		if size == l.maxBytes && l.lastGBps > 0 {
			busbw = l.lastGBps
		}
		algbw := busbw * float64(ranks) / float64(2*(ranks-1))
		half := fmt.Sprintf(" %.2f %.2f %.2f 0", float64(size)/algbw/1e3, algbw, busbw)
		fmt.Fprintf(&b, "%d %d float sum -1%s%[3]s\n", size, size/4, half)
		sum += busbw
	}
	if l.missingRows == 0 {
		fmt.Fprintf(&b, "# Out of bounds values : 0 OK\n# Avg bus bandwidth : %g\n", sum/4)
	}
	return b.String()
}

func h100Log(gbps float64, maxBytes int64, change func(*gateLog)) string {
	l := gateLog{gbps: gbps, nodes: 1, gpus: 8, maxBytes: maxBytes, gpu: "H100 80GB HBM3"}
	if change != nil {
		change(&l)
	}
	return l.String()
}

func loadText(t *testing.T, text string) imports.Loaded {
	t.Helper()
	path := filepath.Join(t.TempDir(), "log")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := inputs.Read([]string{path}, inputs.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return loaded.Loaded
}

func expectStatus(t *testing.T, what, text string, p *profile.Profile, want int) {
	t.Helper()
	loaded := loadText(t, text)
	if c := OfFiles([]string{"log"}, &loaded, p).Conclusion; exitStatusOf(&c) != want {
		t.Errorf("%s: status %d, expected %d: %q", what, exitStatusOf(&c), want, c.Rows())
	}
}

func exitStatusOf(c *conclusion.Conclusion) int {
	switch {
	case c.Failed():
		return fails
	case c.Incomplete:
		return cannotTell
	}
	return passes
}

// Each excuse stands beside the fault that it could hide.
func TestAProfilePassesOnlyOnEvidence(t *testing.T) {
	const small, medium, large = 512 << 10, 128 << 20, 16 << 30
	h100, err := profile.Builtin("hgx-h100-ndr")
	if err != nil {
		t.Fatal(err)
	}
	ports := record.Network{Ports: 8, Gbps: 400}
	stated, onlyPorts := h100.WithNetwork(ports), profile.NewAuto().WithNetwork(ports)
	onlyPorts.Implied = true
	set := func(setting string) func(*gateLog) { return func(l *gateLog) { l.setting = setting } }
	endsAt := func(gbps float64) func(*gateLog) { return func(l *gateLog) { l.lastGBps = gbps } }
	fourNodes := func(l *gateLog) { l.nodes = 4 }
	onSockets := func(l *gateLog) { l.nodes, l.setting = 4, "NCCL_IB_DISABLE=1" }
	twoCards := func(l *gateLog) { l.gpus, l.gpu = 2, "GeForce RTX 4090" }
	stops := func(l *gateLog) { l.missingRows = 2 }
	for what, c := range map[string]struct {
		log  string
		p    *profile.Profile
		want int
	}{
		"meets the limits":            {h100Log(470, large, nil), h100, passes},
		"meets the prediction":        {h100Log(350, medium, nil), h100, passes},
		"far below the prediction":    {h100Log(40, medium, nil), h100, fails},
		"so at 1 MiB":                 {h100Log(1, 2*small, nil), h100, fails},
		"so below 1 MiB":              {h100Log(1, small, nil), h100, cannotTell},
		"so without peer access":      {h100Log(40, medium, set("NCCL_P2P_DISABLE=1")), h100, cannotTell},
		"so with peer access":         {h100Log(40, medium, set("NCCL_P2P_DISABLE=0")), h100, fails},
		"so in a node without RDMA":   {h100Log(40, medium, set("NCCL_IB_DISABLE=1")), h100, fails},
		"so on assumed ports":         {h100Log(5, medium, fourNodes), h100, cannotTell},
		"so on stated ports":          {h100Log(5, medium, fourNodes), stated, fails},
		"so on sockets by request":    {h100Log(5, medium, onSockets), stated, cannotTell},
		"NVLS may be off":             {h100Log(360, large, nil), h100, cannotTell},
		"NVLS is off":                 {h100Log(360, large, set("NCCL_NVLS_ENABLE=0")), h100, passes},
		"NVLS is off, and it is slow": {h100Log(300, large, set("NCCL_NVLS_ENABLE=0")), h100, fails},
		"the largest size is slow":    {h100Log(470, large, endsAt(235)), h100, cannotTell},
		"the largest size collapses":  {h100Log(470, large, endsAt(40)), h100, fails},
		"it stops":                    {h100Log(470, large, stops), h100, cannotTell},
		"it stops, without a profile": {h100Log(470, large, stops), nil, passes},
		"nothing applies":             {h100Log(9, large, twoCards), profile.NewAuto(), cannotTell},
		"only ports are stated":       {h100Log(9, large, twoCards), onlyPorts, passes},
	} {
		expectStatus(t, what, c.log, c.p, c.want)
	}
}

func TestATestThatStopsBeforeTheNextHasHung(t *testing.T) {
	whole := h100Log(470, 8<<30, nil)
	withoutSummary, _, _ := strings.Cut(whole, "# Out of bounds")
	for seed := range uint64(12) {
		random := rand.New(rand.NewPCG(seed, 0))
		stopped := h100Log(470, 8<<30, func(l *gateLog) { l.missingRows = 1 + random.IntN(3) })
		before := strings.Repeat(whole, random.IntN(3))
		next := []string{whole, h100Log(350, 128<<20, nil), "+ all_reduce_perf -b 1G -e 8G -f 2\n" + whole}[seed%3]
		expectStatus(t, "followed", before+stopped+next, nil, fails)
		expectStatus(t, "the last test", before+stopped, nil, passes)
		expectStatus(t, "an excerpt with all rows", before+withoutSummary+next, nil, passes)
	}
}

func TestTheTextOfABadRunNeverPasses(t *testing.T) {
	run := func(change func([]record.Result) []record.Result) []record.Result {
		all := []record.Result{
			recordtest.Sample("global", "ring", 4, 1024, 1e-5),
			recordtest.Sample("intra", "ring", 2, 1024, 1e-5), recordtest.Sample("intra", "ring", 2, 2048, 1e-5),
		}
		for i := range all {
			all[i].Verb, all[i].Planned = record.RunVerb, len(all)
		}
		return change(all)
	}
	failAt := func(i int) func([]record.Result) []record.Result {
		return func(all []record.Result) []record.Result {
			all[i].Error, all[i].Seconds = "timeout", nil
			return all
		}
	}
	whole := h100Log(470, 8<<30, nil)
	stopped := h100Log(470, 8<<30, func(l *gateLog) { l.missingRows = 2 })
	for what, c := range map[string]struct {
		results []record.Result
		want    int
	}{
		"healthy":             {run(func(all []record.Result) []record.Result { return all }), passes},
		"the last size fails": {run(failAt(2)), fails},
		"the only size fails": {run(failAt(0)), fails},
		"killed":              {run(func(all []record.Result) []record.Result { return all[:2] }), cannotTell},
		"an imported hang":    {loadText(t, stopped+whole).Results[:4], fails},
	} {
		var text, asJSON bytes.Buffer
		if err := render.WriteNCCLTests(&text, c.results, render.NCCLTestsOptions{}); err != nil {
			t.Fatal(err)
		}
		for _, test := range render.NCCLTests(c.results, render.NCCLTestsOptions{}) {
			if err := test.WriteJSON(&asJSON, nil); err != nil {
				t.Fatal(err)
			}
		}
		both := text.String() + asJSON.String()
		for _, word := range []string{" OK", "Avg bus", "concluded", `"okay"`, "average_bus"} {
			if strings.Contains(both, word) != (c.want == passes) {
				t.Errorf("%s: %q in\n%s", what, word, both)
			}
		}
		expectStatus(t, what, text.String(), nil, c.want)
		expectStatus(t, what+", as JSON", asJSON.String(), nil, c.want)
	}
	expectStatus(t, "release 0.13", whole+"# error: FAILED 16 B ring: launch 0: timeout\n", nil, fails)
	expectStatus(t, "NCCL's last warning", whole+"# error: an earlier call was retried\n", nil, passes)
}

func TestAnAcceptanceNeedsNoLimitForNVLSIfThatIsOff(t *testing.T) {
	h100, err := profile.Builtin("hgx-h100-ndr")
	if err != nil {
		t.Fatal(err)
	}
	for setting, want := range map[string]record.Verdict{"": record.Fail, "NCCL_NVLS_ENABLE=0": record.NA, "NCCL_ALGO=Ring": record.NA} {
		results := loadText(t, h100Log(360, 16<<30, func(l *gateLog) { l.setting = setting })).Results
		a := profile.Acceptance{Profile: h100.For(profile.FoundInResults(results)), Nodes: []string{"n0"}, Results: results,
			Slowdown: func(schedule.Op, []string) float64 { return 1 }}
		ofNVLS := sliceutil.Filter(a.Findings(), func(f record.Finding) bool { return strings.HasPrefix(f.Want, "at least 460 ") })
		if len(ofNVLS) != 1 || ofNVLS[0].Verdict != want {
			t.Errorf("%q: %+v, expected %s", setting, ofNVLS, want)
		}
	}
}
