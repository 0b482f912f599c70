package main

import (
	"bytes"
	"errors"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"busbw/collectives/schedule"
	"busbw/coordinator/measure"
	"busbw/coordinator/profile"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/terminal/fmtutil"
	"busbw/reports/testkit/recordtest"
)

func TestARunSaysThatItCutTheMachine(t *testing.T) {
	for _, c := range []struct {
		local, memory string
		gpus          int
		used          string
	}{
		{"2x2", "cuda", 8, "used 4 of the machine's 8 GPUs"},
		{"2x2", record.MemoryHost, 8, "used none of the machine's 8 GPUs"},
		{"1x8", "cuda", 0, ""},
		{"2x2", record.MemoryHost, 0, ""},
	} {
		results := recordtest.Modify(recordtest.HGXH100(2).Run(record.NativeEngine), func(r *record.Result) {
			r.Memory, r.OneMachine = c.memory, c.local == "2x2"
		})
		f := runFlags{format: fmtutil.TableFormat, machineGPUs: c.gpus, placeFlags: placeFlags{local: c.local}}
		var out bytes.Buffer
		if err := f.show(&out, io.Discard, measure.Outcome{Results: results}, nil); err != nil {
			t.Fatal(err)
		}
		text := strings.Join(strings.Fields(out.String()), " ")
		hasCommand := strings.Contains(text, "next busbw run -g 8 --engine nccl -e 8G")
		if !strings.Contains(text, c.used) || hasCommand != (c.used != "") || hasCommand && strings.Contains(text, "global corresponds") {
			t.Errorf("--local %s with %d GPUs:\n%s", c.local, c.gpus, &out)
		}
	}
}

// resolvedRun returns the flags of a busbw run, and its notes about them.
func resolvedRun(t *testing.T, flags string) (f *runFlags, notes string) {
	t.Helper()
	f = &runFlags{caseFlags: newCaseFlags()}
	cmd := f.newCommand()
	var errs strings.Builder
	if err := errors.Join(cmd.ParseFlags(strings.Fields(flags)), f.resolve(cmd.Flags(), &errs)); err != nil {
		t.Fatal(err)
	}
	return f, errs.String()
}

func TestSizesThatStopShortAreNoted(t *testing.T) {
	for flags, last := range map[string]string{
		"": "", "-e 8G": "", "-e 16G -f 2": "", "--sizes 8": "", "-b 1M -e 5M -i 2M": "", "-e 16G": "8G", "-b 1M -e 6M -i 2M": "5M",
	} {
		if _, notes := resolvedRun(t, flags); strings.Contains(notes, "sizes end at "+last) != (last != "") {
			t.Errorf("%s: expected the last size %q in %q", flags, last, notes)
		}
	}
}

// sizesOfProfile returns the sizes of all_reduce that a profile chooses for one node.
func sizesOfProfile(p *profile.Profile) (sizes []int64) {
	for _, test := range p.CollectivesOfRun([]string{"gpu-01"}, nil) {
		if test.Op == schedule.AllReduce {
			sizes = append(sizes, test.Sizes...)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(sizes)))
}

// The README's command reaches the limit with NVLS of every profile that has one for a node.
func TestIsThisNodeNormal(t *testing.T) {
	readme, err := os.ReadFile("../../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, flags, _ := strings.Cut(string(readme), "## Is this node normal?\n```\nbusbw run ")
	flags, _, _ = strings.Cut(flags, "\n")
	for name, limit := range map[string]string{"hgx-h100-ndr": "460", "hgx-h100-roce": "440", "hgx-h200-ndr": "431", "hgx-h200-roce": "440"} {
		for algorithm, busbw := range map[string]float64{"NVLS": 480, "Ring": 370} {
			f, _ := resolvedRun(t, flags)
			if f.loadedProfile, err = optionalProfile(name); err != nil {
				t.Fatal(err)
			}
			var got measure.Outcome
			for _, n := range sizesOfProfile(f.loadedProfile) {
				r := recordtest.HGXH100(1).Result(record.IntraScope, record.NCCLEngine, n)
				r.Seconds, r.Effective = []float64{1.75 * float64(n) / busbw / 1e9}, map[string]string{record.NCCLAlgorithm: algorithm}
				got.Results = append(got.Results, r)
			}
			var out strings.Builder
			isHealthy := algorithm == "NVLS"
			if err := f.show(&out, io.Discard, got, nil); (err == nil) != isHealthy || statusOf(err) == exitFound {
				t.Fatalf("%s on %s: %v", name, algorithm, err)
			}
			t.Log(&out)
			for text, want := range map[string]bool{
				"at least " + limit: true, "77 % of NVLink": true, "unknown": false, "nccl: " + algorithm: true,
				"meets all limits": isHealthy, "107 %; over 100 %": isHealthy, "which is the rate of rings": !isHealthy,
			} {
				if strings.Contains(strings.Join(strings.Fields(out.String()), " "), text) != want {
					t.Errorf("%s on %s: %q is shown: %t", algorithm, name, text, !want)
				}
			}
		}
	}
}

// In a rack, NCCL prefers NVLink to the network. Every format says so, and the next command measures the network.
func TestRunNamesNVLinkBetweenTrays(t *testing.T) {
	for _, c := range []struct {
		cluster recordtest.GPUCluster
		isRack  bool
	}{{recordtest.NVL72(), true}, {recordtest.HGXH100(2), false}} {
		for format, want := range map[string]string{
			fmtutil.TableFormat: `(?s)GB/s over multi-node NVLink.*not judged +NCCL over the network.*` +
				`next +NCCL_MNNVL_ENABLE=0 busbw run --local 2x2 --op all_gather --engine nccl\n`,
			fmtutil.HTMLFormat:       `(?s)<h1>[^<]*between nodes over multi-node NVLink.*<code[^>]*>NCCL_MNNVL_ENABLE=0 busbw run`,
			fmtutil.MarkdownFormat:   `\*\*not judged\*\*: NCCL over the network`,
			fmtutil.JUnitFormat:      `<skipped message="NCCL over the network`,
			fmtutil.PrometheusFormat: `(?m)^busbw_run_not_judged\{.* 1$`,
			fmtutil.CSVFormat:        `busbw: not judged: NCCL over the network`,
		} {
			f, _ := resolvedRun(t, "--op all_gather --engine nccl --min 1 --output first.jsonl")
			f.format = format
			var out strings.Builder
			err := f.show(&out, &out, measure.Outcome{Results: c.cluster.Run(record.NCCLEngine)}, nil)
			if err != nil || regexp.MustCompile(want).MatchString(out.String()) != c.isRack {
				t.Errorf("%s as %s: %v; a match of %s is not %t", c.cluster.Model, format, err, want, c.isRack)
			}
		}
	}
}

func TestNextCommandsKeepTheProfile(t *testing.T) {
	f, _ := resolvedRun(t, "--profile hgx-h100-ndr --network 4x400")
	for _, kind := range []conclusion.StepKind{conclusion.StepPlot, conclusion.StepStraggler, conclusion.StepMissedLimit} {
		if next := f.word(conclusion.Step{Kind: kind, Text: "busbw"}, measure.Outcome{}); !strings.HasSuffix(next, " --profile hgx-h100-ndr --network 4x400") {
			t.Errorf("next %s", next)
		}
	}
}

// A resumed run that has nothing left to measure is still judged by its new --min.
func TestMinimumOfAResumedRun(t *testing.T) {
	f, _ := resolvedRun(t, "--min 9999")
	got := measure.Outcome{Results: recordtest.HGXH100(2).Run(record.NativeEngine)}
	if err := f.show(io.Discard, io.Discard, got, nil); !errors.Is(err, errFound) {
		t.Errorf("got %v", err)
	}
}
