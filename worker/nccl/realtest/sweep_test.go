package realtest

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/measure/sweeptest"
	"busbw/reports/compare"
	"busbw/reports/record"
)

// variant is a variant of a sweep, as its report and its records show it.
type variant struct {
	compare.Tried
	results []record.Result
}

// sweep launches each variant twice, and returns them by name. The baseline's name is "".
func (m machine) sweep(line string, more ...string) map[string]variant {
	m.Helper()
	o := m.busbw(line, append(more, strings.Fields("--launches 2 --aa 0 --format json --output sweep")...)...)
	var report compare.Tuning
	if err := json.Unmarshal([]byte(o.stdout), &report); err != nil || o.status != 0 {
		m.Fatalf("exit %d, %v\n%s", o.status, err, o.all)
	}
	stored, err := sweeptest.Read(filepath.Join(o.dir, "sweep"))
	if err != nil {
		m.Fatal(err)
	}
	variants := map[string]variant{}
	for i, trial := range stored.Trials() {
		if i == 0 {
			trial.Name = ""
		}
		variants[trial.Name] = variant{Tried: report.Settings[i], results: trial.Results}
	}
	return variants
}

func TestSweepRecordsWhatWasSet(t *testing.T) {
	m := newMachine(t, newest)
	variants := m.sweep("sweep --local 1x2 --sizes 1M,4M --env NCCL_ALGO=Ring,Tree --env NCCL_PROTO=LL,LL128,Simple --env NCCL_MAX_CTAS=2,4")
	delete(variants, "")
	for _, channels := range []string{"2", "4"} { // also tried with NCCL's own algorithm and protocol
		name := "NCCL_MAX_CTAS=" + channels
		if v, ok := variants[name]; !ok || len(v.results) != 2*2 {
			t.Errorf("%s was not measured alone", name)
		}
		delete(variants, name)
	}
	if len(variants) != 2*3*2 {
		t.Errorf("%d variants", len(variants))
	}
	for name, v := range variants {
		if len(v.results) != 2*2 || v.Inert || v.Unheard != nil {
			t.Errorf("%s: %d results, %+v", name, len(v.results), v.Tried)
		}
		for _, r := range v.results {
			if want := (choice{r.Config["NCCL_ALGO"], r.Config["NCCL_PROTO"], r.Config["NCCL_MAX_CTAS"]}); choiceOf(r) != want {
				t.Errorf("%s at %d B: NCCL chose %v, expected %v", name, r.Bytes, choiceOf(r), want)
			}
		}
	}
}

func TestSweepReportsUselessVariants(t *testing.T) {
	m := newMachine(t, newest)
	clitest.WriteFile(t, m.path("matrix.yaml"), `variants:
  - {name: misspelt, env: {NCCL_PROTOCOL: LL}}
  - {name: no-infiniband, env: {NCCL_IB_QPS_PER_CONNECTION: 4}}
  - {name: default, env: {NCCL_ALGO: Ring}}
  - {name: refused-at-init, env: {NCCL_ALGO: Rings}}
  - {name: refused-at-call, env: {NCCL_ALGO: CollNetChain}}
  - {name: more-channels, env: {NCCL_MIN_CTAS: 32}}`)
	variants := m.sweep("sweep --local 1x2 --sizes 4M --matrix", m.path("matrix.yaml"))
	for name, unheard := range map[string][]string{
		"misspelt":      {"NCCL_PROTOCOL"},
		"no-infiniband": {"NCCL_IB_QPS_PER_CONNECTION"},
		"default":       nil,
	} {
		if v := variants[name]; !v.Inert || !slices.Equal(v.Unheard, unheard) {
			t.Errorf("%s: %+v", name, v.Tried)
		}
	}
	for name, why := range map[string]string{"refused-at-init": "Rings", "refused-at-call": "No algorithm/protocol"} {
		if v := variants[name]; v.Launches != 0 || !strings.Contains(v.Why, why) {
			t.Errorf("%s: %+v", name, v.Tried)
		}
	}
	if v := variants["more-channels"]; v.Launches != 2 || v.Inert || choiceOf(v.results[0]).channels != "32" {
		t.Errorf("%+v", v)
	}
}

func TestFailedVariantHasOneReason(t *testing.T) {
	o := newMachine(t, newest).busbw("sweep --local 2x1 --sizes 1M,2M,4M,8M --env NCCL_ALGO=NVLS --launches 2 --aa 0")
	progress := strings.TrimPrefix(o.all, o.stdout)
	if strings.Count(progress, "No algorithm") != 1 || !strings.Contains(progress, "NCCL_ALGO=NVLS failed: global all_reduce on nccl") {
		t.Error(progress)
	}
}

func TestSweepKeepsTheOperationsThatRun(t *testing.T) {
	m := newMachine(t, newest)
	v := m.sweep("sweep --local 1x2 --sizes 1M --op broadcast,all_reduce --env NCCL_ALGO=Tree")["NCCL_ALGO=Tree"]
	if len(v.results) != 2*2 || v.Unheard != nil {
		t.Errorf("%d results, %+v", len(v.results), v.Tried)
	}
	for _, r := range v.results {
		if hasTree := r.Op == "all_reduce"; hasTree != (r.Error == "") || hasTree != (choiceOf(r).algorithm == "Tree") {
			t.Errorf("%s: choice %v, error %q", r.Op, choiceOf(r), r.Error)
		}
	}
}

func TestEveryOperationRunsUnderTheLinesOfASweep(t *testing.T) {
	for _, version := range []string{oldest, older, newest} {
		t.Run(version, func(t *testing.T) {
			m := newMachine(t, version)
			v := m.sweep("sweep --local 1x2 --sizes 1M --env NCCL_ALGO=Tree --env NCCL_PROTO=LL")["NCCL_ALGO=Tree NCCL_PROTO=LL"]
			variables := strings.ReplaceAll(strings.Join(v.Lines, " "), "export ", "")
			const run = " run --local 1x2 --scope global --sizes 1M --op all_reduce,all_gather,reduce_scatter,broadcast,reduce,alltoall"
			for _, r := range m.measure(6, variables+run) {
				if r.Error != "" || (r.Op == "all_reduce") != (choiceOf(r).algorithm == "Tree") {
					t.Errorf("%s under %s: choice %v, error %q", r.Op, variables, choiceOf(r), r.Error)
				}
			}
		})
	}
}

// Since 2.31, NCCL fails the other operations if an algorithm for all_reduce meets a protocol for all.
func TestLinesOfASweepSuitTheBaseline(t *testing.T) {
	for baseline, swept := range map[string]string{"NCCL_PROTO=Simple": "NCCL_ALGO=Tree", "NCCL_ALGO=Ring": "NCCL_PROTO=Simple"} {
		m := newMachine(t, newest)
		v := m.sweep(baseline + " sweep --local 1x2 --sizes 1M --env " + swept)[swept]
		variables := baseline + strings.NewReplacer("export", "", "'", "").Replace(strings.Join(v.Lines, " "))
		const run = " run --local 1x2 --scope global --sizes 1M --op " + tunedOps
		without := m.measure(5, baseline+run)
		for i, r := range m.measure(5, variables+run) {
			if r.Error != "" || (r.Op == "all_reduce") == (choiceOf(r) == choiceOf(without[i])) {
				t.Errorf("%s under %s: choice %v, before %v, error %q", r.Op, variables, choiceOf(r), choiceOf(without[i]), r.Error)
			}
		}
	}
}
