package render

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"busbw/reports/base/sliceutil"
	"busbw/reports/record"
)

// This file writes the report of nccl-tests' -J, version 3. A member that busbw does not know is absent. Booleans
// are strings, as there.

const ncclJSONVersion = 3

type ncclJSON struct {
	Version int              `json:"version"`
	Start   string           `json:"start_time"`
	Args    []string         `json:"args"`
	Env     []string         `json:"env"`
	Config  ncclJSONConfig   `json:"config"`
	Results []ncclJSONRow    `json:"results"`
	Wrong   *ncclJSONWrong   `json:"out_of_bounds,omitempty"` // see writeSummary
	Average *ncclJSONAverage `json:"average_bus_bandwidth,omitempty"`
	Errors  []string         `json:"errors"`
	End     string           `json:"end_time"`
}

type ncclJSONWrong struct {
	Count int64 `json:"count"`
	Okay  bool  `json:"okay,string"`
}

type ncclJSONAverage struct {
	Bandwidth *float64 `json:"bandwidth"`
	Okay      string   `json:"okay"`
}

type ncclJSONConfig struct {
	Threads    int          `json:"nthreads"`
	GPUs       int          `json:"ngpus"`
	MinBytes   int64        `json:"minimum_bytes"`
	MaxBytes   int64        `json:"maximum_bytes"`
	Warmup     int          `json:"warmup_iters"`
	Iterations int64        `json:"iterations,omitempty"`
	Aggregate  int          `json:"aggregated_iterations"`
	Validation int          `json:"validation"`
	Graph      int          `json:"graph"`
	Blocking   bool         `json:"blocking_collectives,string"`
	PerIter    bool         `json:"per_iter_timing,string"`
	Skip       int          `json:"per_iter_skip"`
	Devices    []ncclDevice `json:"devices"`
	Origin     string       `json:"busbw"`                      // not in nccl-tests
	Incomplete string       `json:"busbw_incomplete,omitempty"` // likewise
}

type ncclJSONRow struct {
	Size       int64           `json:"size"`
	Count      int64           `json:"count"`
	Dtype      string          `json:"type"`
	Redop      string          `json:"redop"`
	Root       string          `json:"root"`
	Out        *ncclJSONHalf   `json:"out_of_place"`
	OutPerIter *iterationStats `json:"out_of_place_per_iter,omitempty"`
	In         *ncclJSONHalf   `json:"in_place"`
	InPerIter  *iterationStats `json:"in_place_per_iter,omitempty"`
	Iterations int64           `json:"actual_iterations,omitempty"`
	Experiment string          `json:"experiment_name"`
}

type ncclJSONHalf struct {
	Time    *float64 `json:"time,omitempty"`     // µs
	CPUTime *float64 `json:"cpu_time,omitempty"` // µs; replaces Time with -C 1
	Algbw   *float64 `json:"alg_bw"`
	Busbw   *float64 `json:"bus_bw"`
	Wrong   *int64   `json:"nwrong"`
}

// WriteJSON writes the test as nccl-tests' -J does. args is the command line.
func (t NCCLTest) WriteJSON(w io.Writer, args []string) error {
	m := t.typical()
	j := ncclJSON{Version: ncclJSONVersion, Args: args, Env: []string{}, Results: []ncclJSONRow{}}
	j.Errors = append([]string{}, t.failures()...) // a list even if it is empty
	results := sliceutil.Map(t.measurements, func(each *record.Measurement) record.Result { return each.Result })
	began, ended := record.Period(results)
	j.Start, j.End = timestamp(began), timestamp(ended)
	config := record.Redact(m.Config)
	for _, name := range slices.Sorted(maps.Keys(config)) {
		if config[name] != "" {
			j.Env = append(j.Env, name+"="+config[name])
		}
	}
	sizes := t.sizes()
	threads, gpus := threadsAndGPUs(m)
	j.Config = ncclJSONConfig{
		Threads: threads, GPUs: gpus, MinBytes: sizes[0], MaxBytes: sizes[len(sizes)-1], Warmup: m.Warmup, Iterations: m.Iterations(),
		Aggregate: max(m.Aggregate, 1), Validation: validationIterations(t.measurements), Graph: m.GraphLaunches,
		Blocking: m.Mode != record.Pipelined, PerIter: t.options.PerIteration, Skip: t.options.Skip, Devices: devicesOf(m),
		Origin: t.origin(), Incomplete: t.incomplete,
	}
	for _, h := range t.timedRows() {
		m := h.either()
		redop, root := redopAndRoot(m)
		j.Results = append(j.Results, ncclJSONRow{
			Size: m.Bytes, Count: m.Count, Dtype: m.Dtype, Redop: redop, Root: fmt.Sprintf("%6s", root),
			Out: jsonHalf(h.out), OutPerIter: t.iterationStats(h.out), In: jsonHalf(h.in), InPerIter: t.iterationStats(h.in),
			Iterations: m.Iterations(), Experiment: t.title(),
		})
	}
	wrong, meanBusbw := t.totals()
	if !t.isCut || wrong > 0 {
		j.Wrong = &ncclJSONWrong{Count: wrong, Okay: wrong == 0}
	}
	if !t.isCut {
		j.Average = &ncclJSONAverage{Bandwidth: meanBusbw, Okay: "unchecked"}
	}
	return json.NewEncoder(w).Encode(j)
}

func jsonHalf(m *record.Measurement) *ncclJSONHalf {
	if m == nil || !m.Timed {
		return nil
	}
	h := &ncclJSONHalf{Time: new(m.Stats.Median * 1e6), Wrong: m.Wrong}
	if m.CPUSeconds != nil {
		h.Time, h.CPUTime = nil, new(*m.CPUSeconds*1e6)
	}
	h.Algbw, h.Busbw = ncclBandwidths(m)
	return h
}

// timestamp formats a time as nccl-tests does, in the local zone.
func timestamp(t time.Time) string { return t.Local().Format(time.DateTime) }
