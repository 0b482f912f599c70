package launch

import (
	"encoding/json"
	"fmt"
	"time"

	"busbw/coordinator/cluster"
	"busbw/coordinator/settings"
)

// A Spec describes a launch. It is the first thing that a runner reads.
type Spec struct {
	Run string `json:"run"` // ID
	// Command is the busbw subcommand, shown to others who find the node busy.
	Command string      `json:"command,omitempty"`
	Launch  int         `json:"launch"`          // 0, 1, …
	Attempt int         `json:"again,omitempty"` // number of earlier attempts to start this launch
	Node    int         `json:"node"`            // index of the receiving node
	Nodes   []Node      `json:"nodes"`           // node-major rank order
	Part    *SharedPart `json:"part,omitempty"`  // identifies Nodes if the list is long
	// Colocated is the number of workers on the coordinator's machine, which compete with it for CPUs.
	Colocated int `json:"beside,omitempty"`
	// Preemptible is true if any other job may preempt this one.
	Preemptible bool `json:"yields,omitempty"`
	// Coordinator is the member ID of the job's owner, which may have reserved the node.
	Coordinator string `json:"coordinator,omitempty"`
	// Diagnose makes the worker keep the runner's log for Session.Log, with NCCL's lines and the stacks of a hang.
	Diagnose bool    `json:"diagnose,omitempty"`
	Log      NCCLLog `json:"log,omitzero"`
	// Twins gives the second half of each node's ranks the GPUs and ports of the first half, so that each device can be
	// tried alone. With NCCL_SHM_DISABLE, even twins have no peer access: a port then sends to itself.
	Twins bool `json:"twins,omitempty"`
	// Settings holds the effective value of each variable in ncclenv.All.
	Settings map[string]string `json:"settings"`
	// NCCL replaces Settings in the runner's environment for the nccl engine. It holds what the user set, and on a
	// worker also the node's defaults. An empty value stands for an unset variable.
	NCCL  map[string]string `json:"nccl,omitzero"` // empty but not nil if the user set nothing
	Iface Iface             `json:"iface,omitzero"`
	// Tuner holds the rules of a tuner file. The runner applies them with the plugin that was installed with it.
	Tuner string `json:"tuner,omitempty"`
	// Given names the variables that the user set. A node's worker and nccl.conf files may set the others, and
	// Files lists those that they did.
	Given []string               `json:"given,omitempty"`
	Files []settings.FileSetting `json:"files,omitempty"`
	// Ports is the range in which the node's worker lets its runner listen.
	Ports cluster.Ports `json:"ports,omitzero"`
}

// OwnerTimeout returns how long a worker waits for a message from the job's owner. It grows with the number of
// colocated workers, because the owner gets no more CPU time than each of them.
func (p Spec) OwnerTimeout() time.Duration { return BaseOwnerTimeout * time.Duration(p.loadFactor()) }

// HeartbeatInterval returns the time between a node's heartbeats. It grows with the number of colocated workers.
func (p Spec) HeartbeatInterval() time.Duration { return AliveInterval * time.Duration(p.loadFactor()) }

// loadFactor is 1 for up to 127 colocated workers. It is at most 4, so that pings still arrive within
// BaseOwnerTimeout.
func (p Spec) loadFactor() int { return min(max(p.Colocated/64, 1), 4) }

// Variables returns the NCCL variables for the runner's environment.
func (p Spec) Variables() map[string]string {
	if p.NCCL != nil {
		return p.NCCL
	}
	return p.Settings
}

// JobID returns the ID of a launch on its workers. Each attempt has its own ID, because workers never start a job
// twice.
func JobID(p Spec) string {
	id := fmt.Sprintf("%s-%d", p.Run, p.Launch)
	if p.Attempt > 0 {
		id += fmt.Sprintf(".%d", p.Attempt)
	}
	return id
}

// A Node is one node of a Spec. Its ranks follow those of the previous node.
type Node struct {
	ID    string `json:"id"` // generated, never the host name
	Host  string `json:"host"`
	Addr  string `json:"addr"` // IP address that the worker advertises for data
	Ranks int    `json:"ranks"`
	// Rails lists the node's data addresses if its ranks use several round-robin. The node's own worker fills it
	// in.
	Rails []cluster.DataAddr `json:"rails,omitempty"`

	HostName string `json:"-"` // see nodename.Node; only the coordinator needs it
}

// A Command is a request to a node's runner, which replies with one Event of the same Seq. A runner reads its Spec
// as one line of JSON, then one Command per line, and exits at the end of its input.
type Command struct {
	Node int             `json:"-"` // recipient
	Seq  uint64          `json:"seq"`
	Kind string          `json:"kind"` // one of the Kind constants
	Body json.RawMessage `json:"body,omitempty"`
	Part *SharedPart     `json:"part,omitempty"` // identifies a long body that all nodes get
}

// An Event is a message from a runner: the reply to a command if Seq > 0, otherwise a heartbeat or a final failure.
type Event struct {
	Node        int             `json:"node"`
	Seq         uint64          `json:"seq,omitempty"`
	Kind        string          `json:"kind"` // one of the Event constants
	Body        json.RawMessage `json:"body,omitempty"`
	Error       *Fault          `json:"error,omitempty"`
	Progress    *Progress       `json:"progress,omitempty"`
	Retransmits []Retransmits   `json:"resent,omitempty"` // in a heartbeat every few seconds
	Child       int             `json:"child,omitempty"`  // in a heartbeat: the ID of a process that the runner has started
	Lines       string          `json:"lines,omitempty"`  // of EventLog
}

// Kinds of events. The last two come from the node's agent.
const (
	EventOK        = "ok"        // reply to a command
	EventFailed    = "failed"    // a rank failed
	EventHeartbeat = "heartbeat" // carries Progress, if there is any
	EventLog       = "log"       // carries lines of NCCL's log; see NCCLLog
	EventAlive     = "alive"     // the agent and its runner are alive
	EventLost      = "lost"      // the runner has exited or is stopped
)

// A Fault is an error on one node. Consequence marks an error that results from another, such as a connection
// closed by the peer.
type Fault struct {
	Node        int    `json:"node"`
	Rank        int    `json:"rank"` // global; -1 for the node itself
	Peer        int    `json:"peer"` // global; -1 for none
	Link        string `json:"link,omitempty"`
	Text        string `json:"text"`             // the cause
	Remedy      string `json:"remedy,omitempty"` // the next step, unless Text has it
	Chain       string `json:"chain,omitempty"`  // the whole error with its steps, for logs
	Consequence bool   `json:"consequence,omitempty"`
	Preempted   bool   `json:"preempted,omitempty"` // the worker ended a job with Spec.Preemptible to start another
	Orphaned    bool   `json:"orphaned,omitempty"`  // the worker ended the job because its coordinator was silent
	Aborted     bool   `json:"aborted,omitempty"`   // the worker ended the job because it is stopping, or lost its connection
	Unreachable bool   `json:"-"`                   // the coordinator no longer hears from the worker
	Stack       string `json:"stack,omitempty"`     // of a runner that crashed: the message and the faulting goroutine

	Connect *ConnectFault `json:"connect,omitempty"`
	// Diagnosis is the cause of an error of NCCL, if the table of causes has it. Text ends with it, and Remedy is its remedy.
	Diagnosis string `json:"diagnosis,omitempty"`

	lost bool // the node's runner or worker is gone
}

// Progress is the position of a node's slowest rank.
type Progress struct {
	Rank      int `json:"rank"`
	Iteration int `json:"iteration"`
	Step      int `json:"step"`
	// With NCCL, Arrived and Finished count the calls that each local rank has started and completed in this case.
	// They are -1 for idle ranks.
	Arrived  []int64 `json:"arrived,omitempty"`
	Finished []int64 `json:"finished,omitempty"`
}
