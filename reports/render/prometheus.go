package render

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strconv"

	dto "github.com/prometheus/client_model/go"
	"github.com/prometheus/common/expfmt"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/terminal"
	"busbw/reports/terminal/fmtutil"
)

// metric is a gauge with at most one sample per measurement. Its name ends in its base unit.
type metric struct {
	name, help string
	value      func(m *record.Measurement) (v float64, ok bool)
}

func metrics() []metric {
	rate := func(gbps float64, ok bool) (float64, bool) { return gbps * 1e9, ok }
	return []metric{
		{"busbw_time_seconds", "Completion time of one collective: the slowest rank's median (its mean in bandwidth tests of pairs), " +
			"or what another tool reports.",
			func(m *record.Measurement) (float64, bool) { return m.Stats.Median, m.Timed && !m.HasWrongData() }},
		{"busbw_algbw_bytes_per_second", "Size over time.",
			func(m *record.Measurement) (float64, bool) { return rate(m.Algbw()) }},
		{"busbw_busbw_bytes_per_second", "Bus bandwidth: size over time, times the factor of the operation (as nccl-tests).",
			func(m *record.Measurement) (float64, bool) { return rate(m.Busbw()) }},
		{"busbw_limit_bytes_per_second", "The most that the machine allows the bus bandwidth to be.",
			func(m *record.Measurement) (float64, bool) {
				if m.Limit == nil {
					return 0, false
				}
				return rate(m.Limit.GBps, true)
			}},
		{"busbw_limit_ratio", "Bus bandwidth over the ideal bandwidth.", (*record.Measurement).Share},
		{"busbw_skew_seconds", "Median difference of the first and last rank's start.",
			func(m *record.Measurement) (float64, bool) { return optional(m.Skew) }},
		{"busbw_wrong_elements", "Wrong elements in the data check, at least; absent where data was not checked.",
			func(m *record.Measurement) (float64, bool) { return optional(m.Wrong) }},
		{"busbw_failed_launches", "Launches in which the size could not be measured.",
			func(m *record.Measurement) (float64, bool) { return float64(len(m.Faults)), true }},
		{"busbw_measured_timestamp_seconds", "When the size was begun, Unix time.",
			func(m *record.Measurement) (float64, bool) {
				return float64(m.Time.UnixNano()) / 1e9, !m.Time.IsZero() && m.Time.Year() > 1970
			}},
	}
}

func optional[T int64 | float64](v *T) (float64, bool) {
	if v == nil {
		return 0, false
	}
	return float64(*v), true
}

type label struct{ name, value string }

// series is a set of labels and what it describes.
type series[T any] struct {
	labels []label
	data   T
}

// lastOfEach keeps one entry for each set of labels: the last one, at the position of the first.
func lastOfEach[T any](all []series[T]) []series[T] {
	groups := sliceutil.GroupBy(all, func(s series[T]) string { return fmt.Sprintf("%q", s.labels) })
	return sliceutil.Map(groups, func(g []series[T]) series[T] { return g[len(g)-1] })
}

// writeGauge writes a metric family in the text exposition format. It writes nothing if there are no samples.
func writeGauge(w io.Writer, name, help string, samples []series[float64]) error {
	if len(samples) == 0 {
		return nil
	}
	family := &dto.MetricFamily{Name: &name, Help: &help, Type: dto.MetricType_GAUGE.Enum()}
	for _, s := range samples {
		m := &dto.Metric{Gauge: &dto.Gauge{Value: &s.data}}
		for _, l := range s.labels {
			m.Label = append(m.Label, &dto.LabelPair{Name: &l.name, Value: &l.value})
		}
		family.Metric = append(family.Metric, m)
	}
	_, err := expfmt.MetricFamilyToText(w, family)
	return err
}

// writePrometheus writes a file for node_exporter's textfile collector. If several runs have the same case, the
// last one counts.
func writePrometheus(b *bytes.Buffer, results []record.Result, _ terminal.Terminal) error {
	return writeMeasurementMetrics(b, measurementSeries(results))
}

// writeMetricsWith is writePrometheus with the verdicts.
func writeMetricsWith(w io.Writer, results []record.Result, a *conclusion.Attachments) error {
	var b bytes.Buffer
	all := measurementSeries(results)
	if err := errors.Join(writeMeasurementMetrics(&b, all), writeSuccess(&b, all, a), writeVerdictMetrics(&b, a)); err != nil {
		return err
	}
	_, err := w.Write(b.Bytes())
	return err
}

// writeSuccess writes the command's verdict with the labels of each measurement. Without labels, the files of two runs
// could not be in one directory of the collector.
func writeSuccess(w io.Writer, all []series[*record.Measurement], a *conclusion.Attachments) error {
	if a.Final == nil {
		return nil
	}
	value := float64(stats.Bit(a.Final.OK()))
	var samples []series[float64]
	for _, s := range all {
		samples = append(samples, series[float64]{s.labels, value})
	}
	if len(all) == 0 {
		samples = []series[float64]{{nil, value}}
	}
	err := writeGauge(w, "busbw_run_success", "Whether the command that wrote this file exits with status 0.", samples)
	if err != nil || a.Final.Unjudged == "" {
		return err
	}
	for i := range samples {
		samples[i].data = 1
	}
	return writeGauge(w, "busbw_run_not_judged", "Present if the command did not judge all that it was asked to.", samples)
}

func measurementSeries(results []record.Result) (all []series[*record.Measurement]) {
	for _, m := range splitPairs(record.Measurements(results)) {
		all = append(all, series[*record.Measurement]{metricLabels(m), m})
	}
	return lastOfEach(all)
}

func writeMeasurementMetrics(b io.Writer, all []series[*record.Measurement]) error {
	for _, metric := range metrics() {
		var samples []series[float64]
		for _, s := range all {
			if v, ok := metric.value(s.data); ok {
				samples = append(samples, series[float64]{s.labels, v})
			}
		}
		if err := writeGauge(b, metric.name, metric.help, samples); err != nil {
			return err
		}
	}
	return nil
}

// splitPairs replaces each measurement of pairs by one for each pair, with that pair's time.
func splitPairs(measurements []record.Measurement) (out []*record.Measurement) {
	for _, m := range sliceutil.Pointers(measurements) {
		times := m.PairTimes()
		if len(times) == 0 {
			out = append(out, m)
			continue
		}
		for _, p := range times {
			one := *m
			one.Pairs, one.Groups, one.RankP50, one.Skew = []record.Pair{{A: p.From, B: p.To, Rail: p.Rail}}, 1, nil, nil
			one.Stats = stats.Stats{Min: p.Seconds, Median: p.Seconds, Max: p.Seconds}
			out = append(out, &one)
		}
	}
	return out
}

// metricLabels returns the labels that identify a measurement. Labels without a value are left out.
func metricLabels(m *record.Measurement) []label {
	var labels []label
	add := func(name, value string) {
		if value != "" {
			labels = append(labels, label{name, textfmt.SanitizeCell(value)})
		}
	}
	add("op", m.Op)
	add("bytes", sizeIfKnown(&m.Result, m.RequestedBytes()))
	add("scope", m.Scope)
	add("algorithm", m.RequestedAlgorithm())
	add("engine", m.Engine)
	add("link", m.Link)
	add("memory", m.Memory)
	add("dtype", m.Dtype)
	add("redop", m.Redop)
	add("root", fmtutil.CSVInt(m.Root))
	add("ranks", fmtutil.CSVCount(m.Ranks))
	add("nodes", fmtutil.CSVCount(m.Nodes))
	add("groups", strconv.Itoa(max(m.Groups, 1)))
	add("in_place", strconv.FormatBool(m.InPlace))
	add("mode", m.Mode)
	add("variant", m.Variant())
	if m.IsPrediction() {
		add("predicted", strconv.FormatBool(!m.Model.HasMeasuredTime()))
	}
	if len(m.Pairs) == 1 {
		labels = append(labels, label{"from", textfmt.SanitizeNode(m.Hosts[m.Pairs[0].A])})
		labels = append(labels, label{"to", textfmt.SanitizeNode(m.Hosts[m.Pairs[0].B])})
		add("rail", strconv.Itoa(m.Pairs[0].Rail))
	}
	return labels
}

// writeVerdictMetrics writes the verdicts of profiles and acceptances. If a node is in several acceptances, the last
// one counts.
func writeVerdictMetrics(w io.Writer, a *conclusion.Attachments) error {
	var limits, accepted []series[float64]
	for _, f := range a.Findings {
		if f.IsProfileLimit() && f.Verdict != record.Unknown {
			labels := []label{{"node", textfmt.Printable(f.Node)}, {"limit", textfmt.Printable(f.Subject)}}
			limits = append(limits, series[float64]{labels, passedValue(f.Verdict)})
		}
	}
	var nodes []series[record.Verdict]
	for _, x := range a.Accepted {
		for _, n := range x.Nodes {
			nodes = append(nodes, series[record.Verdict]{[]label{{"node", textfmt.Printable(n.Node)}}, n.Verdict})
		}
	}
	for _, n := range lastOfEach(nodes) {
		accepted = append(accepted, series[float64]{append(n.labels, label{"verdict", string(n.data)}), passedValue(n.data)})
	}
	const limitHelp = "Whether a limit of the profile is met; node is empty for all nodes together."
	if err := writeGauge(w, "busbw_profile_reached", limitHelp, limits); err != nil {
		return err
	}
	return writeGauge(w, "busbw_node_accepted", "Whether the node may go into service, by the last acceptance.", accepted)
}

// passedValue returns 1 for pass and warn. It returns 0 for all other verdicts, including unknown.
func passedValue(v record.Verdict) float64 {
	return float64(stats.Bit(v == record.Pass || v == record.Warn))
}
