package nodetest

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"busbw/coordinator/accept"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// runAcceptance runs an acceptance, which must exit with 0, and returns its findings and output. It uses the
// hardware of the built-in profile, and the given limits.
func runAcceptance(t *testing.T, dir, profile, limits string, join []string) (found []record.Finding, said string) {
	t.Helper()
	writeProfile(t, dir, profile, limits)
	a := runAccept(t, dir, append(strings.Fields("--nodes 2 --profile ./own.yaml --time 2ms --bytes 64K --watch 100ms"), join...))
	if a.code != 0 {
		t.Errorf("exit %d", a.code)
	}
	return a.findings, a.output
}

// writeProfile writes dir/own.yaml, with the hardware of a built-in profile and the given limits.
func writeProfile(t *testing.T, dir, profile, limits string) {
	t.Helper()
	_, shipped, _ := outside(t, dir, "profile", "show", profile)
	facts, _, _ := strings.Cut(shipped, "limits:")
	if err := os.WriteFile(filepath.Join(dir, "own.yaml"), []byte(facts+limits), 0o600); err != nil {
		t.Fatal(err)
	}
}

// acceptance is the outcome of busbw accept.
type acceptance struct {
	code     int
	findings []record.Finding // of the nodes and of the set
	causes   []accept.Cause
	screen   string // standard output
	output   string // and standard error
	statuses []accept.Status
	failures []record.Failure
}

// runAccept runs busbw accept in dir, and has it write its reports to dir/out.
func runAccept(t *testing.T, dir string, flags []string) acceptance {
	t.Helper()
	code, said, errs := outsideWith(t, dir, []string{"COLUMNS=120"}, append([]string{"accept", "--output", "out"}, flags...)...)
	b, err := os.ReadFile(filepath.Join(dir, "out/report.json"))
	if err != nil {
		t.Fatalf("exit %d, %v\n%s%s", code, err, said, errs)
	}
	var r struct {
		Nodes    []accept.NodeReport
		Set      []record.Finding
		Causes   []accept.Cause
		Failures []record.Failure
	}
	if err := json.Unmarshal(b, &r); err != nil {
		t.Fatal(err)
	}
	var found []record.Finding
	var statuses []accept.Status
	for _, n := range r.Nodes {
		found, statuses = append(found, n.Findings...), append(statuses, n.Status)
	}
	return acceptance{code, append(found, r.Set...), r.Causes, said, said + errs, statuses, r.Failures}
}

// testLimits are limits that the fakes reach on two cores.
const testLimits = `limits:
  - {test: all_reduce, scope: intra, at_least: 0.0001, unit: GB/s, source: 'this test'}
  - {test: all_reduce, scope: intra, engine: nccl, memory: device, at_least: 0.0001, unit: GB/s, source: 'this test'}
  - {test: host to device, at_least: 0.001, unit: GB/s, source: 'this test'}
  - {test: device to host, at_least: 0.001, unit: GB/s, source: 'this test'}
  - {test: gpu to gpu, at_least: 0.001, unit: GB/s, source: 'this test'}
  - {test: nic loopback, at_least: 0.001, unit: GB/s, source: 'this test'}
  - {test: pair, at_least: 0.001, unit: GB/s, source: 'this test'}
  - {test: pair both ways, at_least: 0.001, unit: GB/s, source: 'this test'}
`

// limitsWithoutNCCL returns the testLimits that a machine without NCCL can pass.
func limitsWithoutNCCL() string {
	return regexp.MustCompile(`.*engine: nccl.*\n`).ReplaceAllString(testLimits, "")
}

// learnLimits returns the limits that busbw learns from the acceptance in dir.
func learnLimits(t *testing.T, dir string) string {
	t.Helper()
	code, profile, errs := outside(t, dir, "profile", "learn", "out/results.jsonl.zst", "--name", "own")
	_, limits, _ := strings.Cut(profile, "\nlimits:")
	if code != 0 || !strings.Contains(limits, "nic loopback") {
		t.Fatalf("exit %d\n%s%s", code, profile, errs)
	}
	return "limits:" + limits
}

// withoutRates lowers each limit to almost nothing.
func withoutRates(limits string) string {
	return regexp.MustCompile(`at_least: [\d.e+-]+`).ReplaceAllString(limits, "at_least: 0.0000001")
}

var digits = regexp.MustCompile(` \d+`)

// Two healthy machines of each platform pass an acceptance, and match the hardware of the built-in profile. The
// fakes cannot reach its rates, so testLimits replace them.
func TestAccept(t *testing.T) {
	for _, p := range Platforms() {
		if p.Profile == "" {
			continue // TestBonds has a profile of its own
		}
		t.Run(p.Name, func(t *testing.T) {
			if !*allPlatforms && p.Name != "hgx-h100" && p.Name != "l40s" {
				t.Skip("make test-platforms runs this")
			}
			first, second := New(p, 1), New(p, 2)
			if p.Name == "l40s" { // one platform rotates through its buffers; this one has the fewest devices
				first.SetAvailableMemory(plentyMiB)
				second.SetAvailableMemory(plentyMiB)
			}
			join := start(t, withPacedNCCL(first, second)...)
			dir := t.TempDir()
			found, said := runAcceptance(t, dir, p.Profile, testLimits, join)
			// Each learned limit finds its result. The rates of the fakes depend on the scheduler, so checkLearnedLimits judges rates.
			if p.Name == "hgx-h100" {
				found, said = runAcceptance(t, t.TempDir(), p.Profile, withoutRates(learnLimits(t, dir)), join)
				for _, f := range found {
					if f.ID == findingid.Limit && f.Verdict != record.Pass {
						t.Errorf("%+v", f)
					}
				}
			}
			facts := map[string]int{}
			for _, f := range found {
				if f.ID == "hardware" && f.Verdict == record.Pass {
					facts[digits.ReplaceAllString(f.Subject, "")]++
				} else if f.Verdict == record.Fail || f.Verdict == record.Warn {
					t.Errorf("%+v", f)
				}
			}
			want := map[string]int{"GPUs": 2}
			if p.GPU.Links > 0 {
				want["GPU NVLink"] = 2 * len(first.gpus)
			}
			if p.Name != "l40s" { // its profile has no NICs
				want["NICs"] = 2
			}
			if !maps.Equal(facts, want) {
				t.Errorf("hardware findings of profile %s that passed: %v, want %v", p.Profile, facts, want)
			}
			if t.Failed() {
				t.Log(said)
			}
		})
	}
}
