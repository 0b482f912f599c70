package agent

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/common/expfmt"

	"busbw/coordinator/launch"
	"busbw/rdma"
	"busbw/reports/record"
	"busbw/reports/render"
	"busbw/reports/stats"
)

// An exporter holds a worker's Prometheus metrics: its jobs, the latest result of each case that it took part in,
// its last check, and the counters of its ports and GPUs.
type exporter struct {
	registry *prometheus.Registry
	jobs     *prometheus.CounterVec

	mu          sync.Mutex
	results     []record.Result // the latest maxResults, one per case
	check       *launch.NodeCheck
	gpus        []record.GPU
	gpusReadAt  time.Time
	readingGPUs bool
}

const (
	// maxResults is enough for several runs with the default sizes.
	maxResults = 1024
	// gpuCacheTTL is how long GPU data is cached. Each query of the driver starts a process.
	gpuCacheTTL = 15 * time.Second
)

// serveMetrics serves /metrics and /healthz at an address, without authentication, until the result is closed.
func (a *agent) serveMetrics(at string) (io.Closer, error) {
	l, err := net.Listen("tcp", at)
	if err != nil {
		return nil, fmt.Errorf("metrics: %w", err)
	}
	s := &exporter{registry: prometheus.NewRegistry()}
	s.jobs = prometheus.NewCounterVec(prometheus.CounterOpts{Name: "busbw_worker_jobs_total",
		Help: "Jobs that have ended here, by the busbw command that asked and how they ended."}, []string{"command", "end"})
	s.registry.MustRegister(s.jobs, nodeCollector{a})
	a.exporter = s
	mux := http.NewServeMux()
	mux.HandleFunc("GET /metrics", a.handleMetrics)
	mux.HandleFunc("GET /healthz", a.handleHealth)
	srv := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 5 * time.Second,
		WriteTimeout: 30 * time.Second, MaxHeaderBytes: 8 << 10}
	go func() {
		if err := srv.Serve(l); !errors.Is(err, http.ErrServerClosed) {
			a.opts.Log.Error("metrics server stopped", "error", err)
		}
	}()
	a.opts.Log.Info("serving metrics", "address", l.Addr().String())
	return srv, nil
}

// handleHealth is a liveness probe. It fails only while the worker is stopping.
func (a *agent) handleHealth(w http.ResponseWriter, _ *http.Request) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.closing {
		http.Error(w, "the worker is stopping", http.StatusServiceUnavailable)
		return
	}
	fmt.Fprintln(w, "ok")
}

// handleMetrics writes all metrics in Prometheus' text format.
func (a *agent) handleMetrics(w http.ResponseWriter, _ *http.Request) {
	a.refreshGPUs()
	families, err := a.exporter.registry.Gather()
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	form := expfmt.NewFormat(expfmt.TypeTextPlain)
	var b bytes.Buffer
	enc := expfmt.NewEncoder(&b, form)
	for _, f := range families {
		if err := enc.Encode(f); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
	}
	a.exporter.mu.Lock()
	figures := slices.Clone(a.exporter.results)
	a.exporter.mu.Unlock()
	if len(figures) > 0 {
		if err := render.Render(&b, "prom", figures); err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
	}
	w.Header().Set("Content-Type", string(form))
	w.Write(b.Bytes()) // the client may be gone
}

// refreshGPUs updates stale GPU data in the background, so that a scrape never waits for the driver. It does
// nothing while a job is measuring.
func (a *agent) refreshGPUs() {
	a.mu.Lock()
	busy := a.closing || a.job.running()
	a.mu.Unlock()
	s := a.exporter
	s.mu.Lock()
	defer s.mu.Unlock()
	if busy || s.readingGPUs || time.Since(s.gpusReadAt) < gpuCacheTTL {
		return
	}
	s.readingGPUs = true
	go func() {
		gpus := a.readNode(context.Background()).GPUs
		s.mu.Lock()
		defer s.mu.Unlock()
		s.gpus, s.gpusReadAt, s.readingGPUs = gpus, time.Now(), false
	}()
}

// addResults stores the results that an owner sends when it ends a job.
func (s *exporter) addResults(body io.Reader) {
	var f launch.ExportedResults
	if json.NewDecoder(io.LimitReader(body, launch.MaxBody)).Decode(&f) != nil {
		return // most requests have no body
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range f.Results {
		if r.Check() != nil {
			continue
		}
		r.Launch = 0 // the latest result wins, whatever its launch
		key := launch.ResultKey(r)
		s.results = append(slices.DeleteFunc(s.results, func(o record.Result) bool { return launch.ResultKey(o) == key }), r)
	}
	s.results = s.results[max(0, len(s.results)-maxResults):]
}

// setCheck stores the latest check.
func (s *exporter) setCheck(c launch.NodeCheck) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.check = &c
}

// A nodeCollector collects the worker's state, its last check, and the counters of its ports and GPUs.
type nodeCollector struct{ *agent }

// Describe sends nothing, which makes this an unchecked prometheus.Collector: the metrics depend on the machine.
func (d nodeCollector) Describe(chan<- *prometheus.Desc) {}

func (d nodeCollector) Collect(out chan<- prometheus.Metric) {
	emit := func(kind prometheus.ValueType, name, help string, v float64, labels ...string) {
		var names, values []string
		for i := 0; i < len(labels); i += 2 {
			names, values = append(names, labels[i]), append(values, labels[i+1])
		}
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, names, nil), kind, v, values...)
	}
	d.collectWorker(emit)
	d.collectCheck(emit)
	collectPorts(emit)
	d.exporter.mu.Lock()
	gpus := d.exporter.gpus
	d.exporter.mu.Unlock()
	for i := range gpus {
		collectGPU(emit, &gpus[i])
	}
}

// An emitFunc emits one sample. labels alternates names and values.
type emitFunc func(kind prometheus.ValueType, name, help string, v float64, labels ...string)

func (d nodeCollector) collectWorker(emit emitFunc) {
	busy := d.latestJob().running()
	emit(prometheus.GaugeValue, "busbw_worker_info", "1, with the release as a label.", 1, "version", d.opts.Version)
	emit(prometheus.GaugeValue, "busbw_worker_ranks", "Ranks that the worker offers.", float64(d.opts.Ranks))
	emit(prometheus.GaugeValue, "busbw_worker_busy", "Whether a job runs here.", float64(stats.Bit(busy)))
}

// collectCheck emits the findings of the last busbw check or accept, with one series per warning or failure.
func (d nodeCollector) collectCheck(emit emitFunc) {
	d.exporter.mu.Lock()
	c := d.exporter.check
	d.exporter.mu.Unlock()
	if c == nil {
		return
	}
	emit(prometheus.GaugeValue, "busbw_check_timestamp_seconds",
		"When this node was checked last, Unix time.", float64(c.Time.UnixMilli())/1000)
	count := map[record.Verdict]int{record.Pass: 0, record.Warn: 0, record.Fail: 0}
	type series struct{ id, subject string }
	seen := map[series]bool{}
	for _, f := range c.Findings {
		count[f.Verdict]++
		key := series{f.ID, f.Subject}
		if (f.Verdict == record.Warn || f.Verdict == record.Fail) && !seen[key] {
			seen[key] = true
			emit(prometheus.GaugeValue, "busbw_check_finding", "1 for each warning and failure of the last check.", 1,
				"check", f.ID, "subject", f.Subject, "verdict", string(f.Verdict))
		}
	}
	for v, n := range count {
		emit(prometheus.GaugeValue, "busbw_check_findings", "Findings of the last check, by verdict.", float64(n), "verdict", string(v))
	}
}

// collectPorts emits the counters of the RDMA ports, under the kernel's names.
func collectPorts(emit emitFunc) {
	root := os.DirFS("/")
	hcas, _ := rdma.HCAs(root) // the machine may have none
	for h, p := range rdma.AllPorts(hcas) {
		at := []string{"device", h.Name, "port", strconv.Itoa(p.Num)}
		emit(prometheus.GaugeValue, "busbw_port_active",
			"Whether the RDMA port is active.", float64(stats.Bit(p.State == rdma.PortActive)), at...)
		emit(prometheus.GaugeValue, "busbw_port_rate_bits_per_second", "Rate of the RDMA port.", p.LineGbps()*1e9, at...)
		counters, _ := rdma.ReadCounters(root, h, p.Num)
		for name, v := range counters {
			emit(prometheus.CounterValue, "busbw_port_counter_total",
				"Counters of the RDMA port by the kernel's name; port_xmit_data and port_rcv_data count 4 bytes.",
				float64(v), append(at[:4:4], "counter", name)...)
		}
	}
}

func collectGPU(emit emitFunc, g *record.GPU) {
	at := []string{"gpu", strconv.Itoa(g.Index)}
	if g.TemperatureC != nil {
		emit(prometheus.GaugeValue, "busbw_gpu_temperature_celsius", "Temperature of the GPU.", float64(*g.TemperatureC), at...)
	}
	if g.ClockMHz != nil {
		emit(prometheus.GaugeValue, "busbw_gpu_clock_hertz", "Clock of the GPU's multiprocessors.", float64(*g.ClockMHz)*1e6, at...)
	}
	for _, l := range g.NVLinks {
		of := append(at[:2:2], "link", strconv.Itoa(l.Link))
		if l.Up != nil {
			emit(prometheus.GaugeValue, "busbw_nvlink_up", "Whether the NVLink is up.", float64(stats.Bit(*l.Up)), of...)
		}
		if l.TxBytes != nil {
			emit(prometheus.CounterValue, "busbw_nvlink_transmit_bytes_total", "Payload sent over the NVLink.", float64(*l.TxBytes), of...)
		}
		if l.RxBytes != nil {
			emit(prometheus.CounterValue,
				"busbw_nvlink_receive_bytes_total", "Payload received over the NVLink.", float64(*l.RxBytes), of...)
		}
		for name, n := range l.Errors {
			emit(prometheus.CounterValue, "busbw_nvlink_errors_total", "Errors of the NVLink, by kind.", float64(n),
				append(of[:4:4], "error", name)...)
		}
	}
}
