package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"math"
	"os"
	"slices"
	"strings"
	"testing"

	"busbw/cmd/busbw/clitest"
	"busbw/collectives/ncclenv"
	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/coordinator/measure"
	"busbw/coordinator/measure/simcluster"
	"busbw/coordinator/settings"
	"busbw/reports/compare"
	"busbw/reports/inputs"
	"busbw/reports/record"
)

// writeJobLogs writes the logs of a job on two nodes into ./logs. start has the messages of each process, separated by bars.
func writeJobLogs(t *testing.T, start string) {
	const call = "AllReduce: opCount 0 sendbuff 0x1 recvbuff 0x2 count 16777216 datatype 7 op 0 root 0 comm 0x5 [nranks=2] stream 0x3"
	for rank := range 2 {
		shape, log := fmt.Sprintf("comm 0x5 rank %d nRanks 2 nNodes 2 localRanks 1 localRank 0 MNNVL 0", rank), ""
		for _, message := range append(strings.Split(strings.ReplaceAll(start, "=", " set by environment to "), "|"), shape, call, call) {
			log += fmt.Sprintf("train%d:70:70 [0] NCCL INFO %s\n", rank, message)
		}
		clitest.WriteFile(t, fmt.Sprintf("logs/%d.log", rank), log)
	}
}

// slowdowns are the factors by which settings change the planted time. "NAME=" stands for an unset variable.
type slowdowns map[string]float64

// cluster returns nodes with NCCL 2.26.5 on IB, and 2.21.5 as another library. Its own choice is Ring and Simple. It ignores tuners.
func (planted slowdowns) cluster() tunableCluster {
	c := tunableCluster{Cluster: simulatedH100s(2), lacksPlugin: true}
	c.Ranks = 1
	c.EditReply = func(command simcluster.Command, _ int, reply any) any {
		env := command.Spec.NCCL
		value := func(name string) string { return ncclenv.ListFor(env[name], "allreduce") }
		switch r := reply.(type) {
		case launch.CaseReply:
			r.Effective = map[string]string{
				record.NCCLAlgorithm: cmp.Or(value("NCCL_ALGO"), "Ring"), record.NCCLProtocol: cmp.Or(value("NCCL_PROTO"), "Simple"),
				record.NCCLChannels: cmp.Or(env["NCCL_MIN_CTAS"], env["NCCL_MAX_NCHANNELS"], "8"),
				record.NCCLVersion:  "2.26.5", record.NCCLNetwork: "IB",
			}
			if env[settings.LibraryName] != "" {
				r.Effective[record.NCCLVersion] = "2.21.5"
			}
			maps.Copy(r.Effective, env)
			return r
		case launch.BatchReply:
			seconds := 0.1 * (1 + 0.002*math.Sin(float64(len(c.Launches))))
			for setting, factor := range planted {
				if name, slow, _ := strings.Cut(setting, "="); value(name) == slow {
					seconds *= factor
				}
			}
			r.Seconds, r.Ranks = []float64{seconds}, 1 // queued calls are timed together
			return r
		}
		return reply
	}
	return c
}

// sweepJob sweeps ./logs into ./sweep, and returns the manifest and the comparison that a report reads back.
func sweepJob(t *testing.T, planted slowdowns, args string) (*measure.Manifest, *compare.Tuning) {
	c := planted.cluster()
	t.Log(simulatedPage(t, func(_ *testing.T, screen *strings.Builder) error {
		f := &sweepFlags{caseFlags: newCaseFlags()}
		fl := f.newCommand().Flags()
		must(t, fl.Parse(strings.Fields("--workload logs --join 192.0.2.1 --secret-file key -n 2 --seed 1 --output sweep "+args)))
		must(t, cmp.Or(f.applyAs(fl), f.readWorkload(io.Discard), f.plan(fl)))
		f.Margin = 0.02
		setup := measure.Setup{Errs: screen, Gather: func(context.Context) (measure.Cluster, []cluster.Member, error) {
			return c, c.Workers(), nil
		}}
		got, end := measure.Sweep(context.Background(), setup, f.SweepOptions)
		must(t, end)
		if err := f.show(screen, screen, got, f.Margin, nil); err != nil {
			return fmt.Errorf("%w\n%s", err, screen)
		}
		return nil
	}))
	must(t, os.RemoveAll("logs"))
	return readSweep(t)
}

func readSweep(t *testing.T) (*measure.Manifest, *compare.Tuning) {
	set, err := inputs.Read([]string{"sweep"}, inputs.Options{})
	must(t, err)
	s, tuning, err := judgeStoredSweep(&set.Stored[0])
	must(t, err)
	return &s.Manifest, tuning
}

const likeTheNodes = "NCCL version 2.26.5+cuda12.4|Using network IB|Comm config Blocking set to 1"

func TestSweepOfAJobChoosesWhatToTry(t *testing.T) {
	if testing.Short() {
		t.Skip("sweeps of up to ten settings")
	}
	for name, c := range map[string]struct {
		variables string
		planted   slowdowns
		lines     []string // nil: no advice
	}{
		"a winner":            {"|NCCL_BUFFSIZE=8388608.", slowdowns{"NCCL_ALGO=Tree": 0.7, "NCCL_BUFFSIZE=": 9}, []string{"export NCCL_ALGO=allreduce:Tree"}},
		"a harmful limit":     {"|NCCL_MAX_NCHANNELS=2.|NCCL_CROSS_NIC=1.", slowdowns{"NCCL_MAX_NCHANNELS=2": 3}, []string{"unset NCCL_MAX_NCHANNELS"}},
		"a harmful protocol":  {"|NCCL_PROTO=LL", slowdowns{"NCCL_PROTO=LL": 2}, []string{"unset NCCL_PROTO"}},
		"two harmful":         {"|NCCL_PROTO=LL|NCCL_BUFFSIZE=65536.", slowdowns{"NCCL_PROTO=LL": 2, "NCCL_BUFFSIZE=65536": 2}, []string{"unset NCCL_BUFFSIZE", "unset NCCL_PROTO"}},
		"the job is the best": {"|NCCL_BUFFSIZE=8388608.", slowdowns{"NCCL_BUFFSIZE=": 9}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			writeJobLogs(t, likeTheNodes+c.variables)
			_, tuning := sweepJob(t, c.planted, "")
			a := tuning.Advice
			if (a == nil) != (c.lines == nil) || a != nil && (a.Outcome != compare.Confirmed || !slices.Equal(a.Lines, c.lines)) {
				t.Errorf("advice %+v, expected the confirmed lines %q", a, c.lines)
			}
			if verdict := tuning.Conclude().Verdict; verdict != record.Pass {
				t.Errorf("verdict %s", verdict)
			}
		})
	}
	t.Run("LL128 is never forced unasked", func(t *testing.T) {
		t.Chdir(t.TempDir())
		writeJobLogs(t, likeTheNodes)
		if _, tuning := sweepJob(t, slowdowns{"NCCL_PROTO=LL128": 0.5}, ""); tuning.Advice == nil || tuning.Advice.Setting != 0 {
			t.Errorf("advice %+v, expected a tuner file", tuning.Advice)
		}
	})
}

func TestSweepStartsFromTheJob(t *testing.T) {
	t.Chdir(t.TempDir())
	writeJobLogs(t, likeTheNodes+"|NCCL_BUFFSIZE=8388608.|NCCL_SOCKET_IFNAME=eth7")
	m, tuning := sweepJob(t, slowdowns{"NCCL_BUFFSIZE=1048576": 4, "NCCL_BUFFSIZE=": 9}, "--env NCCL_BUFFSIZE=1048576 --aa 0")
	if want := map[string]string{"NCCL_BUFFSIZE": "8388608"}; !maps.Equal(m.Variants[0].Settings, want) || len(m.Variants) != 2 {
		t.Errorf("variants %v, expected a baseline of %v and one other", m.Variants, want)
	}
	if tuning.Advice != nil || tuning.Workload.Differences != nil {
		t.Errorf("advice %+v and differences %v, expected none", tuning.Advice, tuning.Workload.Differences)
	}
}

func TestAdviceIsConfirmedOnlyForALikeJob(t *testing.T) {
	const old = "NCCL version 2.21.5+cuda12.4|Using network IB|NCCL_IB_TIMEOUT=22."
	for name, c := range map[string]struct {
		start, exported, args string
		remedy                string // "" if nothing differs
	}{
		"another version":       {start: old, remedy: "--base-library"},
		"the job's library":     {start: old, args: "--base-library /opt/job/lib"},
		"another network":       {start: "Using network Socket|NCCL_IB_TIMEOUT=22.", remedy: "export NCCL_NET=Socket"},
		"ports":                 {start: likeTheNodes + "|NCCL_IB_HCA set to mlx5_0;$(x)", remedy: "export NCCL_IB_HCA='mlx5_0;$(x)'"},
		"the same ports":        {start: likeTheNodes + "|NCCL_IB_HCA set to mlx5", exported: "NCCL_IB_HCA=mlx5"},
		"the user's value":      {start: likeTheNodes + "|NCCL_BUFFSIZE=65536.", exported: "NCCL_BUFFSIZE=131072", remedy: "export NCCL_BUFFSIZE=65536"},
		"the user's variable":   {start: likeTheNodes, exported: "NCCL_BUFFSIZE=131072", remedy: "export NCCL_BUFFSIZE=''"},
		"subsystems of 0.14":    {start: "NCCL version 2.26.5+cuda12.4|Using network IB", remedy: "INIT,ENV,COLL"},
		"a variable of no test": {start: likeTheNodes, exported: "NCCL_NVLS_ENABLE=0"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			if variable, value, ok := strings.Cut(c.exported, "="); ok {
				t.Setenv(variable, value)
			}
			writeJobLogs(t, c.start)
			_, tuning := sweepJob(t, slowdowns{"NCCL_CROSS_NIC=1": 0.5}, "--env NCCL_CROSS_NIC=1 --aa 0 "+c.args)
			outcome, verdict, differences := compare.Confirmed, record.Pass, 0
			if c.remedy != "" {
				outcome, verdict, differences = compare.Unmatched, record.Unknown, 1
			}
			end := tuning.Conclude()
			if tuning.Advice.Outcome != outcome || end.Verdict != verdict || len(tuning.Workload.Differences) != differences {
				t.Errorf("%s and %s with %v, expected %s and %s", tuning.Advice.Outcome, end.Verdict, tuning.Workload.Differences, outcome, verdict)
			}
			if !strings.Contains(end.Next, c.remedy) {
				t.Errorf("next: %s; expected %s", end.Next, c.remedy)
			}
		})
	}
}

// Release 0.14 stored no job, because it ignored the job's settings.
func TestASweepWithoutItsJobConfirmsNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	writeJobLogs(t, likeTheNodes)
	m, _ := sweepJob(t, slowdowns{"NCCL_CROSS_NIC=1": 0.5}, "--env NCCL_CROSS_NIC=1 --aa 0")
	m.Job = nil
	text, err := json.Marshal(m)
	must(t, err)
	clitest.WriteFile(t, "sweep/sweep.json", string(text))
	if _, tuning := readSweep(t); tuning.Advice.Outcome != compare.Unmatched {
		t.Errorf("the advice is %s", tuning.Advice.Outcome)
	}
}
