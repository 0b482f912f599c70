package nodetest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"busbw/reports/testkit/hosttest"
	"busbw/reports/testkit/skiptest"
)

// Every query of the Grafana dashboard returns a series from a real Prometheus that scrapes a worker with GPUs and
// RDMA ports.
func TestDashboard(t *testing.T) {
	t.Parallel()
	program, err := exec.LookPath("prometheus")
	if err != nil {
		skiptest.Missing(t, "%v: CI=true .ci/needs long installs it", err)
	}
	m := New(platform("hgx-h100"), 1)
	m.NVML = append(m.NVML, linksDown(3, 7, 7)) // so that there is a finding to show
	metrics := hosttest.FreeAddress(t)
	join := startWith(t, []string{"--metrics", metrics}, m)
	dir := t.TempDir()
	for _, args := range [][]string{
		{"run", "--nodes", "1", "--op", "all_reduce", "--scope", "intra", "--sizes", "64K", "--time", "2ms"},
		{"check", "--watch", "0s"},
	} {
		if code, out, errs := outside(t, dir, append(args, join...)...); code != 0 && code != 3 {
			t.Fatalf("%v: exit %d\n%s%s", args, code, out, errs)
		}
	}
	at := hosttest.FreeAddress(t)
	config := fmt.Sprintf("global: {scrape_interval: 1s}\nscrape_configs: [{job_name: busbw, static_configs: [{targets: [%q]}]}]\n", metrics)
	if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(program, "--config.file="+dir+"/prometheus.yml", "--storage.tsdb.path="+dir+"/data", "--web.listen-address="+at, "--log.level=error")
	cmd.Stderr = os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		cmd.Process.Kill()
		cmd.Wait() // killed
	})
	missing := dashboardQueries(t)
	for deadline := time.Now().Add(40 * time.Second); len(missing) > 0 && time.Now().Before(deadline); time.Sleep(500 * time.Millisecond) {
		var left []string
		for _, q := range missing {
			if !hasSeries(at, q) {
				left = append(left, q)
			}
		}
		missing = left
	}
	for _, q := range missing {
		t.Errorf("no series for %s", q)
	}
}

// dashboardQueries returns the dashboard's queries as Grafana sends them with all nodes selected.
func dashboardQueries(t *testing.T) (all []string) {
	t.Helper()
	text, err := os.ReadFile("../../docs/deploy/grafana/busbw.json")
	if err != nil {
		t.Fatal(err)
	}
	var d struct {
		Panels []struct {
			Targets []struct{ Expr string }
		}
	}
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}
	for _, p := range d.Panels {
		for _, q := range p.Targets {
			all = append(all, strings.NewReplacer("$node", ".*", "$__rate_interval", "10s").Replace(q.Expr))
		}
	}
	if len(all) == 0 {
		t.Fatal("the dashboard has no queries")
	}
	return all
}

// hasSeries reports whether Prometheus returns a series for a query.
func hasSeries(at, query string) bool {
	r, err := http.PostForm("http://"+at+"/api/v1/query", url.Values{"query": {query}})
	if err != nil {
		return false // it is still starting
	}
	defer r.Body.Close()
	var got struct {
		Data struct{ Result []json.RawMessage }
	}
	return json.NewDecoder(r.Body).Decode(&got) == nil && len(got.Data.Result) > 0
}
