package e2e

import (
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"

	"busbw/cmd/busbw/clitest"
	"busbw/coordinator/launch"
)

// A worker logs members and jobs, and never the secret.
func TestWorkerLog(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	t.Parallel()
	join, logs := clitest.StartWorkers(t, 2)
	clitest.WaitForLog(t, logs[0], `msg="member joined" member="w1 (`)
	for range 3 { // the workers are free for the next as soon as one has ended
		_, errs, status := clitest.Run(t, append([]string{"run", "--nodes", "2", "--op", "broadcast", "--scope", "global", "--sizes", "8", "-n", "5"}, join...)...)
		if status != exitOK {
			t.Fatalf("exit %d: %s", status, errs)
		}
	}
	clitest.WaitForLog(t, logs[0], `msg="member left"`)
	text := logs[0].String()
	for _, want := range []string{`msg="job started"`, `msg="job ended"`, "command=run", "lasted=", "role=run"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %s in\n%s", want, text)
		}
	}
	if strings.Contains(text, "5a5a") || strings.Contains(text, "level=WARN") {
		t.Errorf("a secret, or a warning:\n%s", text)
	}
	if _, errs, status := clitest.Run(t, "worker", "--secret-file", "key", "--log-level", "loud"); status != exitUsage || !strings.Contains(errs, "expected debug, info") {
		t.Errorf("exit %d: %s", status, errs)
	}
}

// Of two simultaneous commands one runs; the other names the workers' owner or waits. busbw members shows the
// running job.
func TestTwoAtOnce(t *testing.T) {
	if testing.Short() {
		t.Skip("takes some seconds")
	}
	t.Parallel()
	join, _ := clitest.StartWorkers(t, 4)
	type run struct {
		*exec.Cmd
		told *launch.Tail
	}
	ended := make(chan run, 3)
	start := func(flags ...string) run {
		cmd, _, _ := clitest.Command(t, slices.Concat([]string{"run", "--nodes", "4", "--op", "broadcast", "--scope", "global", "--sizes", "8"}, flags, join)...)
		r := run{cmd, &launch.Tail{}}
		cmd.Stderr = r.told
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		go func() { _ = cmd.Wait(); ended <- r }()
		return r
	}
	// These go on until they are interrupted, however fast the machine is.
	winner, other := start("-n", "1000000", "-m", "1000"), start("-n", "1000000", "-m", "1000")
	loser := <-ended
	if loser == winner {
		winner = other
	}
	if text := loser.told.String(); loser.ProcessState.ExitCode() != exitFail || !strings.Contains(text, "busy with busbw run") || !strings.Contains(text, "--wait-busy") {
		t.Errorf("%v\n%s", loser.ProcessState, text)
	}
	clitest.WaitForLog(t, winner.told, "link between nodes")
	if out, errs, status := clitest.Run(t, append([]string{"members"}, join...)...); status != exitOK || strings.Count(out, "busbw run of ") != 4 {
		t.Errorf("exit %d\n%s%s", status, out, errs)
	}
	patient := []string{"-n", "100", "--launches", "2", "--wait-busy", "2m"}
	for _, r := range []run{start(patient...), start(patient...)} {
		clitest.WaitForLog(t, r.told, "busy with busbw run")
	}
	if err := winner.Process.Signal(os.Interrupt); err != nil {
		t.Fatalf("%v\n%s", err, winner.told)
	}
	for range 3 {
		if r := <-ended; r != winner && !r.ProcessState.Success() {
			t.Errorf("%v\n%s", r.ProcessState, r.told)
		}
	}
}

// With --metrics, a worker serves its health, jobs and results in Prometheus' text format.
func TestWorkerMetrics(t *testing.T) {
	t.Parallel()
	join, logs := clitest.StartWorkers(t, 2, "--metrics", "127.0.0.1:0")
	_, at, _ := strings.Cut(logs[0].String(), `msg="serving metrics" address=`)
	at, _, _ = strings.Cut(at, "\n")
	if _, errs, status := clitest.Run(t, append([]string{"run", "--nodes", "2", "--op", "broadcast", "--scope", "global", "--sizes", "8,64K", "-n", "5"}, join...)...); status != exitOK {
		t.Fatalf("exit %d: %s", status, errs)
	}
	if _, errs, status := clitest.Run(t, append([]string{"check"}, join...)...); status == exitFail || status == exitUsage {
		t.Fatalf("exit %d: %s", status, errs)
	}
	clitest.WaitForLog(t, logs[0], `msg="job ended"`)
	got := scrape(t, at)
	for name, want := range map[string]string{
		"busbw_worker_info": `version`, "busbw_worker_busy": "", "busbw_worker_ranks": "", "busbw_worker_jobs_total": `name:"command" value:"run"`,
		"busbw_busbw_bytes_per_second": `value:"65536"`, "busbw_limit_bytes_per_second": "",
		"busbw_wrong_elements": "", "busbw_check_findings": "pass", "busbw_check_timestamp_seconds": "",
	} {
		if f := got[name]; f == nil || !strings.Contains(strings.ReplaceAll(f.String(), "  ", " "), want) {
			t.Errorf("%s: want %q in %v", name, want, f)
		}
	}
	if v := got["busbw_worker_busy"].GetMetric()[0].GetGauge().GetValue(); v != 0 {
		t.Errorf("busy: %g after the last job", v)
	}
	if r, err := http.Get("http://" + at + "/healthz"); err != nil || r.StatusCode != http.StatusOK {
		t.Errorf("health: %v %v", r, err)
	}
}

// scrape reads a worker's metrics as Prometheus does.
func scrape(t *testing.T, at string) map[string]*dto.MetricFamily {
	t.Helper()
	c := http.Client{Timeout: 10 * time.Second}
	r, err := c.Get("http://" + at + "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Body.Close()
	p := expfmt.NewTextParser(model.LegacyValidation)
	got, err := p.TextToMetricFamilies(r.Body)
	if err != nil || r.StatusCode != http.StatusOK {
		t.Fatalf("status %s: %v", r.Status, err)
	}
	return got
}
