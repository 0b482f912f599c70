// Package selftest holds the report of busbw selftest: the outcome of each layer, its text, and the archive for a bug
// report. Package measure tries the layers.
package selftest

import (
	"cmp"
	"slices"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/launch"
	"busbw/reports/record"
	"busbw/reports/store/filetree"
)

// Layer is a part of the data path that can fail by itself.
type Layer string

// The layers, in the order in which they are tried.
const (
	Driver         Layer = "driver"
	Kernels        Layer = "kernels"
	PeerCopies     Layer = "peer copies"
	Graphs         Layer = "graphs"
	QueuePairs     Layer = "queue pairs"
	GPUDirectWrite Layer = "GPUDirect write"
	GPUDirectRead  Layer = "GPUDirect read"
	NCCL           Layer = "NCCL"
	DefaultRun     Layer = "default run"
)

// Status is the verdict on a layer.
type Status string

// The values of Status.
const (
	Fail    Status = "FAIL"
	Error   Status = "error"   // it could not be tried, for a reason that is not the layer's
	Warn    Status = "warn"    // it works, but only on some of the devices
	Pass    Status = "pass"    // it ran on its own path, with the right data
	Skipped Status = "skipped" // a layer that it needs has failed
	NA      Status = "n/a"     // the machine lacks it, or a setting switches it off
)

// Works reports whether the layer has run without a fault.
func (s Status) Works() bool { return s == Pass || s == Warn }

// Outcome is the result of a layer on one node, or between two.
type Outcome struct {
	Layer   Layer    `json:"layer"`
	Nodes   []string `json:"nodes"`
	Status  Status   `json:"status"`
	Text    string   `json:"text"`            // what ran, why nothing did, or the cause of the failure
	Avoid   string   `json:"avoid,omitempty"` // the flag or variable that avoids the failure
	With    []string `json:"with,omitempty"`  // those of earlier failures, which were in effect
	Seconds float64  `json:"seconds"`

	Path     Layer   `json:"path,omitempty"`      // of a failure: the layer whose path has failed
	FewGPUs  bool    `json:"few_gpus,omitempty"`  // of a failure: most GPUs of the node pass
	ByDriver bool    `json:"by_driver,omitempty"` // a plain copy of the driver has wrong data, so busbw is not the cause
	Shown    []Layer `json:"shown,omitempty"`     // of NCCL: the layers whose paths its log shows

	Cause record.ErrorCause `json:"cause,omitzero"` // of a failure, if NCCL's warnings explain it
}

// Node is what is known of a node. What could not be read is absent.
type Node struct {
	Host     string
	Versions map[string]string
	Topology *record.Topology

	recording *filetree.Tree
}

// Log is the output of one runner, with the notes of its launch.
type Log struct {
	Host string
	Name string // of the launch: "kernels", "NCCL between nodes"
	Text string
}

// Model holds the constants of the timing model, as measured on one node.
type Model struct {
	Host      string                 `json:"host"`
	Constants []launch.ModelConstant `json:"constants"`
}

// Report is the result of a selftest.
type Report struct {
	ID       string
	Source   string // "busbw VERSION"
	Began    time.Time
	Nodes    []*Node
	Outcomes []Outcome // in the order of the layers
	Findings []record.Finding
	Results  []record.Result
	Logs     []Log
	Model    *Model         // nil if it was not measured
	Missing  []string       // what the archive lacks, and why
	Ended    error          // why not all layers were tried, or nil
	Secret   cluster.Secret // is removed from every text
}

// Failures returns the failed outcomes.
func (r *Report) Failures() []Outcome { return withStatus(r.Outcomes, Fail) }

// Errors returns the outcomes of the layers that could not be tried.
func (r *Report) Errors() []Outcome { return withStatus(r.Outcomes, Error) }

func withStatus(all []Outcome, s Status) []Outcome {
	return slices.DeleteFunc(slices.Clone(all), func(o Outcome) bool { return o.Status != s })
}

// worst returns the outcome with the most severe status, and among those the first with the most settings.
func worst(all []Outcome) Outcome {
	order := []Status{Fail, Error, Warn, Pass, Skipped, NA}
	return slices.MinFunc(all, func(a, b Outcome) int {
		return cmp.Or(slices.Index(order, a.Status)-slices.Index(order, b.Status), len(b.With)-len(a.With))
	})
}

// byLayer cuts outcomes into those of each layer.
func byLayer(all []Outcome) (layers [][]Outcome) {
	for i, o := range all {
		if i == 0 || o.Layer != all[i-1].Layer {
			layers = append(layers, nil)
		}
		layers[len(layers)-1] = append(layers[len(layers)-1], o)
	}
	return layers
}
