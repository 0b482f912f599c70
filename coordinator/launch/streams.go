package launch

// The commands of pair tests over queue pairs, which replace those of cases. Each rank has at most one peer.
//
// A command reaches the nodes of a large cluster over a longer time than a test takes. So the streams run between
// commands: they are timed only after all have started, and stop only after all were timed.
const (
	KindStreamProbe   = "stream-probe"   // nothing → StreamProbeReply: try GPU memory on every port
	KindStreamOpen    = "stream-open"    // StreamOpenBody → StreamHellos: replace the ranks' ends
	KindStreamJoin    = "stream-join"    // StreamHellos of the peers → JoinReply: connect them
	KindStreamLatency = "stream-latency" // StreamTest → StreamReply: ping-pong, one rank after the other
	KindStreamStart   = "stream-start"   // StreamTest → nothing: start the streams and warm them up
	KindStreamTime    = "stream-time"    // nothing → nothing: time them
	KindStreamStop    = "stream-stop"    // nothing → StreamReply: stop sending
	KindStreamCheck   = "stream-check"   // StreamCheckBody → StreamReply: validate what was received
)

// StreamProbeReply lists the ports that cannot use, or should not use, the memory of their rank's GPU.
type StreamProbeReply struct {
	Faults []GPUDirectFault `json:"faults,omitempty"`
}

// GPUDirectFault is the reason why one port of a rank has no GPUDirect RDMA.
type GPUDirectFault struct {
	Rank int    `json:"rank"` // local
	Port int    `json:"port"` // among the rank's ports, counted from 0
	Why  string `json:"why"`
	// TooFar means that the memory can be registered, but NCCL_NET_GDR_LEVEL keeps jobs from using it.
	TooFar bool `json:"too_far,omitempty"`
}

// StreamOpenBody opens one end for each rank that has a peer.
type StreamOpenBody struct {
	Peers []int `json:"peers"` // the global rank of each local rank's peer; -1 if it is idle
	Port  int   `json:"port"`  // among each rank's ports, counted from 0
	Bytes int   `json:"bytes"` // per message
	GPU   bool  `json:"gpu"`   // the streams use GPU memory

	MinQPs int `json:"min_qps,omitempty"` // queue pairs of a stream, unless the node's settings ask for more
}

// StreamHellos holds connection data by local rank.
type StreamHellos struct {
	Ends []StreamHello `json:"ends"`
}

// StreamHello is the connection data of one end. All fields are empty for an idle rank.
type StreamHello struct {
	Latency []byte `json:"latency,omitempty"`
	Stream  []byte `json:"stream,omitempty"`
	Error   string `json:"error,omitempty"` // why it has no stream in GPU memory

	Registration string `json:"registration,omitempty"` // the method by which its GPU memory is registered
}

// StreamRole is what a rank does in a test.
type StreamRole string

// The client sends and measures. In a bidirectional test the server sends too.
const (
	StreamIdle   StreamRole = ""
	StreamClient StreamRole = "client"
	StreamServer StreamRole = "server"
)

// StreamTest describes one test of all ends of a node.
type StreamTest struct {
	Roles   []StreamRole `json:"roles"` // by local rank
	Both    bool         `json:"both,omitempty"`
	Seconds float64      `json:"seconds"` // duration of the timed part
}

// StreamCheckBody ends a bandwidth test.
type StreamCheckBody struct {
	Failed   []int `json:"failed,omitempty"` // local ranks whose client has failed, and so will not end the test
	Validate bool  `json:"validate"`
}

// StreamReply holds the outcome of each local rank.
type StreamReply struct {
	Ends []StreamOutcome `json:"ends"`
}

// StreamOutcome is what one end measured. Only clients have times.
type StreamOutcome struct {
	Median float64 `json:"median,omitempty"` // seconds per message; for latency, half the round trip
	Mean   float64 `json:"mean,omitempty"`   // of a stream: its timed seconds over its timed messages
	P99    float64 `json:"p99,omitempty"`    // of latency
	// Seconds holds samples in the order of time: of each round of a stream, or of evenly spaced ping-pongs.
	Seconds []float64 `json:"seconds,omitempty"`
	Warmup  int       `json:"warmup,omitempty"` // untimed messages
	Wrong   int64     `json:"wrong,omitempty"`  // wrong bytes in the last message received
	Error   string    `json:"error,omitempty"`  // why its stream in GPU memory failed
	// Unanswered is true if Error only says that the peer did not answer.
	Unanswered bool `json:"unanswered,omitempty"`
	// Busy is set in place of the times if preemption has spoiled too many rounds.
	Busy BusyEnds `json:"busy,omitzero"`
}

// BusyEnds names the ends of a stream whose CPUs were too busy to time it.
type BusyEnds struct {
	Client bool `json:"client,omitempty"`
	Server bool `json:"server,omitempty"`
}
