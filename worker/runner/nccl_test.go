//go:build linux && cgo

package runner

import (
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"busbw/collectives"
	"busbw/coordinator/bench"
	"busbw/reports/record"
	"busbw/worker/gpu/gputest"
	"busbw/worker/nccl/nccltest"
)

func onFakeNCCL(t *testing.T, env ...string) bool {
	return gputest.OnFake(t, "../gpu", append(env, gputest.Libraries+nccltest.Library(t, "../nccl"))...)
}

func ncclRequest(t *testing.T, engines ...string) *bench.Request {
	req := gpuRequest(t)
	req.Engines, req.NCCL, req.Algorithms = engines, map[string]string{}, []string{"auto"}
	return req
}

// Every operation runs on both engines in every scope with correct data.
func TestEveryCaseOnNCCL(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_DEVICES=4") {
		return
	}
	req := ncclRequest(t, "native", "nccl")
	req.Sizes = []int64{64, 40_000}
	if testing.Short() {
		req.Ops, req.InPlace = []collectives.Op{collectives.AllReduce, collectives.AllToAll}, []bool{false}
	}
	engines := map[string]int{}
	for _, r := range measureAll(t, testSpec(nil, 2, 2), req) {
		engines[r.Engine]++
		if r.Engine != "nccl" {
			continue
		}
		if r.Algorithm != "nccl" || r.Link != "nccl" || r.Memory != "cuda" || r.Predicted != nil {
			t.Errorf("%s %s: algorithm %s, link %s, memory %s, prediction %v", r.Scope, r.Op, r.Algorithm, r.Link, r.Memory, r.Predicted)
		}
	}
	if engines["nccl"] == 0 || engines["nccl"] != engines["native"] {
		t.Errorf("results by engine: %v", engines)
	}
}

// Results hold NCCL's effective settings. NCCL has one log per process, so this test has one runner.
func TestEffectiveSettingsOfNCCL(t *testing.T) {
	if !onFakeNCCL(t, "FAKECUDA_DEVICES=4") {
		return
	}
	req := ncclRequest(t, "nccl")
	req.Sizes, req.InPlace, req.Scopes = []int64{64, 40_000}, []bool{false}, []string{record.GlobalScope}
	req.Ops = []collectives.Op{collectives.AllReduce, collectives.AllToAll}
	results := measureAll(t, testSpec(nil, 4), req)
	if len(results) != 4 {
		t.Fatalf("%d results, want 4", len(results))
	}
	for _, r := range results {
		if r.Effective["nccl network"] != "Socket" || !strings.Contains(r.Effective["nccl channels"], "P2P/direct × ") ||
			r.Effective["nccl version"] != "2.23.4" {
			t.Errorf("took effect: %v", r.Effective)
		}
		want := "Ring Simple"
		if r.Bytes < 32768 {
			want = "Tree LL"
		}
		choice := r.Effective["nccl algorithm"] + " " + r.Effective["nccl protocol"]
		if r.Op == "all_reduce" && choice != want {
			t.Errorf("all_reduce of %d B ran by %s", r.Bytes, choice)
		}
	}
}

// Wrong data from the library is detected.
func TestWrongDataOfNCCL(t *testing.T) {
	if !onFakeNCCL(t, "FAKENCCL_WRONG=broadcast") {
		return
	}
	req := ncclRequest(t, "nccl")
	spec := testSpec(req.Settings, 2)
	cases, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := s.Open(t.Context(), newPipes(t, spec), req); err != nil {
		t.Fatal(err)
	}
	for _, c := range cases[:8] {
		r, err := s.Measure(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		if wrong := r.Wrong != nil && *r.Wrong > 0; wrong != (r.Op == "broadcast") {
			t.Errorf("%s: wrong %v", c, deref(r.Wrong))
		}
	}
}

// A node without NCCL reports that, and nothing runs.
func TestNoNCCL(t *testing.T) {
	if !onFakeGPUs(t) {
		return
	}
	req := ncclRequest(t, "nccl")
	spec := testSpec(req.Settings, 2)
	cases, _, err := req.Cases(spec.Nodes)
	if err != nil {
		t.Fatal(err)
	}
	s := &bench.Bench{Run: "test", Nodes: spec.Nodes, Source: "busbw test", Token: make([]byte, 32)}
	if _, err := s.Open(t.Context(), newPipes(t, spec), req); err != nil {
		t.Fatal(err)
	}
	if _, err := s.Measure(t.Context(), cases[0]); err == nil || !strings.Contains(err.Error(), "no NCCL library") {
		t.Error(err)
	}
}

// Settings from nccl.conf files are reported.
func TestConfFileNotes(t *testing.T) {
	root := fstest.MapFS{"etc/nccl.conf": {Data: []byte("# site\nNCCL_DEBUG=WARN\n\n NCCL_IB_TC=106 \n")},
		"home/u/.nccl.conf": {Data: []byte("NCCL_ALGO=Tree\n")}}
	site := []string{"/etc/nccl.conf sets NCCL_DEBUG=WARN", "/etc/nccl.conf sets NCCL_IB_TC=106"}
	for _, c := range []struct {
		home    string
		version int
		want    []string
	}{{"/home/u", 22304, site}, {"/home/u", 22205, append(slices.Clone(site), "/home/u/.nccl.conf sets NCCL_ALGO=Tree")},
		{"", 22205, site}, {"/nowhere", 22205, site}} {
		if got := confFileNotes(root, c.home, c.version); !slices.Equal(got, c.want) {
			t.Errorf("%+v: %q", c, got)
		}
	}
}

// NCCL's output during timing is discarded.
func TestNCCLLogIsMuted(t *testing.T) {
	for name, value := range map[string]string{"NCCL_DEBUG": "INFO", "NCCL_DEBUG_SUBSYS": "TUNING", "NCCL_CONF_FILE": os.DevNull} {
		t.Setenv(name, value)
	}
	var l ncclLog
	if err := l.open(); err != nil {
		t.Fatal(err)
	}
	defer l.close()
	if _, err := os.Stat("/proc/sys/vm/memfd_noexec"); err == nil { // since Linux 6.3, which may refuse an executable memfd
		if info, err := l.file.Stat(); err != nil || info.Mode()&0o111 != 0 {
			t.Errorf("the log is memory that could be run: %v, %v", info.Mode(), err)
		}
	}
	f, err := os.Create(os.Getenv("NCCL_DEBUG_FILE")) // as the library does
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	for _, step := range []struct {
		say string
		do  func() error
	}{{"chosen\n", l.mute}, {"timed\n", l.markCase}, {"chosen again\n", l.mute}} {
		if _, err := f.WriteString(step.say); err != nil {
			t.Fatal(err)
		}
		if err := step.do(); err != nil {
			t.Fatal(err)
		}
	}
	if got, err := os.ReadFile(l.path); string(got) != "chosen\nchosen again\n" {
		t.Errorf("the log has %q, %v", got, err)
	}
}
