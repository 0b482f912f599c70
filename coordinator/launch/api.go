package launch

import (
	"fmt"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/settings"
	"busbw/reports/base/textfmt"
)

// The worker's HTTPS API. All bodies are JSON, and an error is a Refusal.
//
//	POST   /v1/job                Spec → Accepted: start a runner; 409 while another command has the node
//	GET    /v1/job/{id}/events    one Event per line until the runner exits; one reader only
//	POST   /v1/job/{id}/command   Command → 204; KindPing is the owner's keepalive
//	DELETE /v1/job/{id}           stop the runner → 204 once it has exited
//	GET    /v1/job/{id}/log       → RunnerLog, once the runner has exited; only with Spec.Diagnose
//	GET    /v1/node               → NodeInfo
//	GET    /v1/state              → NodeState
//	GET    /v1/topo               → record.Topology
//	GET    /v1/check              → NodeCheck; ?watch=1s&gbps=400; with &again, since the caller's last check; 409 during another
//	GET    /v1/recording          → RecordingHead and files: what the caller's last check with &record has read; only once
//	GET    /v1/hold               → no body: keep the GPU driver open until the connection ends
//	GET    /v1/reserve            → 101, see ReservationProtocol; ?coordinator=ID&command=run; 409 if the node is busy
//	GET    /v1/lease              → 101, see LeaseProtocol; only on a worker that ssh has started
//	GET    /v1/part/{sum}         → a cached SharedPart, for another worker
//	GET    /v1/time               → {"time": the node's clock}
const (
	PathJob     = "/v1/job"
	PathNode    = "/v1/node"
	PathState   = "/v1/state"
	PathTopo    = "/v1/topo"
	PathCheck   = "/v1/check"
	PathHold    = "/v1/hold"
	PathReserve = "/v1/reserve"
	PathLease   = "/v1/lease"
	PathPart    = "/v1/part"
	PathTime    = "/v1/time"
	KindPing    = "ping"

	PathRecording = "/v1/recording"
)

// Limits and intervals that both sides of the API share.
const (
	MaxBody          = 8 << 20  // bytes of a Spec or Command: about 50 000 nodes
	MaxEvent         = 64 << 20 // bytes of an Event: a batch of a million iterations
	AliveInterval    = 500 * time.Millisecond
	PingInterval     = 2 * time.Second
	BaseOwnerTimeout = 15 * time.Second // without a ping or command for this long, the runner is stopped
)

// A Refusal is the body of an error response.
type Refusal struct {
	Error string    `json:"error"`
	Busy  *Activity `json:"busy,omitempty"` // set if another command has the node
}

// Accepted is the response to a Spec.
type Accepted struct {
	Job  string           `json:"job"`
	Data cluster.DataAddr `json:"data"` // chosen with the spec's settings
	Why  string           `json:"why"`
	// LacksIface is true if the node has no interface for an optional Spec.Iface.
	LacksIface bool `json:"lacks_iface,omitempty"`
	Ignored
	// ServesMetrics is true if the worker exports metrics. It then gets the results when the job ends.
	ServesMetrics bool `json:"serves,omitempty"`
}

// NodeInfo describes the machine of a worker.
type NodeInfo struct {
	Host  string    `json:"host"`
	Busy  *Activity `json:"busy,omitempty"`
	Tuner bool      `json:"tuner,omitempty"` // it can apply Spec.Tuner
	// Defaults are the variables that it sets for a job that sets none.
	Defaults []settings.FileSetting `json:"defaults,omitempty"`
}

// Activity describes the command that a worker is busy with.
type Activity struct {
	Job     string  `json:"job"`               // empty between launches
	Command string  `json:"command,omitempty"` // the busbw subcommand
	By      string  `json:"by"`                // the owner's display name
	Seconds float64 `json:"seconds"`           // since it took the node
}

func (d Activity) String() string {
	what := "job " + textfmt.Clean(d.Job, 64)
	if d.Command != "" {
		what = "busbw " + textfmt.Clean(d.Command, 16)
	}
	if d.By == "" {
		return what
	}
	lasted := time.Duration(d.Seconds * float64(time.Second))
	return fmt.Sprintf("%s of %s since %s (%s)", what, textfmt.Clean(d.By, 2*cluster.MaxHost),
		time.Now().Add(-lasted).Format(time.TimeOnly), lasted.Round(time.Second))
}
