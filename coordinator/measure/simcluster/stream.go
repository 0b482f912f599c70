package simcluster

import (
	"slices"
	"time"

	"busbw/coordinator/launch"
)

// WriteLatency is half the round trip of a small RDMA write, in seconds.
const WriteLatency = 1.8e-6

// GPUHello is the connection data of a node's first rank if its ends are in GPU memory.
const GPUHello = "gpu"

// streamState holds the pair tests of a launch, by node.
type streamState struct {
	ends  map[int]launch.StreamOpenBody
	tests map[int]launch.StreamTest
}

// answerStream is answer for the commands of pair tests, whose bodies differ between the nodes.
func (s *session) answerStream(kind string, body func(int) any, i int) (reply any, took time.Duration, ok bool) {
	outcomes := launch.StreamReply{Ends: make([]launch.StreamOutcome, s.cluster.Ranks)}
	switch kind {
	case launch.KindStreamProbe:
		return s.probeGPUDirect(i), caseTime, true
	case launch.KindStreamOpen:
		if i == 0 {
			s.streams = streamState{ends: map[int]launch.StreamOpenBody{}, tests: map[int]launch.StreamTest{}}
		}
		s.streams.ends[i] = body(i).(launch.StreamOpenBody)
		hellos := launch.StreamHellos{Ends: make([]launch.StreamHello, s.cluster.Ranks)}
		if s.streams.ends[i].GPU {
			hellos.Ends[0].Stream = []byte(GPUHello)
		}
		return hellos, caseTime, true
	case launch.KindStreamJoin:
		return launch.JoinReply{QPs: 1, MTU: 4096}, joinTime, true
	case launch.KindStreamLatency:
		for rail, role := range body(i).(launch.StreamTest).Roles {
			if role == launch.StreamClient {
				outcomes.Ends[rail] = launch.StreamOutcome{Median: WriteLatency, P99: 1.2 * WriteLatency, Seconds: []float64{WriteLatency}}
			}
		}
		return outcomes, duration(float64(s.cluster.Ranks) * 2000 * WriteLatency), true
	case launch.KindStreamStart:
		s.streams.tests[i] = body(i).(launch.StreamTest)
		return struct{}{}, duration(s.streams.tests[i].Seconds / 4), true
	case launch.KindStreamTime:
		return struct{}{}, duration(s.streams.tests[i].Seconds), true
	case launch.KindStreamStop:
		for rail, role := range s.streams.tests[i].Roles {
			switch {
			case role != launch.StreamClient:
			case s.busyEnds(i, rail) != launch.BusyEnds{}:
				outcomes.Ends[rail].Busy = s.busyEnds(i, rail)
			case s.cluster.site != nil:
				outcomes.Ends[rail] = s.streamOnNetwork(i, rail)
			default:
				t := s.streamTime(i, rail)
				outcomes.Ends[rail] = launch.StreamOutcome{Median: t, Seconds: slices.Repeat([]float64{t}, 8), Warmup: 21}
			}
		}
		return outcomes, 0, true
	case launch.KindStreamCheck:
		if s.streams.ends[i].Peers[0] >= 0 {
			outcomes.Ends[0].Wrong = s.wrongElements(i)
		}
		return outcomes, validateTime, true
	}
	return nil, 0, false
}

// busyEnds returns the ends that cannot time the stream of a client on the launch's node i. Only a sender times anything.
func (s *session) busyEnds(i, rail int) launch.BusyEnds {
	busy, server := s.cluster.BusyInPairs, s.portOf(s.streams.ends[i].Peers[rail]).Node
	return launch.BusyEnds{Client: slices.Contains(busy, s.nodes[i]), Server: s.streams.tests[i].Both && slices.Contains(busy, server)}
}

// probeGPUDirect reports the ranks of the launch's node i that use a substitute, which is too far from their GPU.
func (s *session) probeGPUDirect(i int) (reply launch.StreamProbeReply) {
	for _, p := range s.cluster.DownPorts {
		if p.Node == s.nodes[i] {
			why := "the path to " + portName(s.cluster.substitute(p).Rail) + " is beyond NCCL_NET_GDR_LEVEL"
			reply.Faults = append(reply.Faults, launch.GPUDirectFault{Rank: p.Rail, Why: why, TooFar: true})
		}
	}
	return reply
}

// streamTime returns the seconds per message of a client on the launch's node i.
func (s *session) streamTime(i, rail int) float64 {
	ends := s.streams.ends[i]
	group := []int{i*s.cluster.Ranks + rail, ends.Peers[rail]}
	from, to := s.portOf(group[0]), s.portOf(group[1])
	rate := s.streamRate(from, to)
	if s.streams.tests[i].Both {
		rate = min(rate, s.streamRate(to, from))
	}
	rate /= float64(max(s.streamsOnPort(group[0]), s.streamsOnPort(group[1])))
	if s.cluster.Contention != nil {
		rate = min(rate, LineRate*s.cluster.Contention(from.Node, to.Node, s.runningStreams(rail))) // the narrowest link decides
	}
	if c := s.cluster; ends.GPU {
		rate = min(rate, LineRate*c.share(GPUSlot, from.Node, rail), LineRate*c.share(GPUSlot, to.Node, rail))
	}
	return float64(ends.Bytes) / rate / 1e9 * noise(group, 0.004)
}

// runningStreams returns the sending and the receiving node of each stream on a rail.
func (s *session) runningStreams(rail int) (running [][2]int) {
	for i, node := range s.nodes {
		if test := s.streams.tests[i]; test.Roles[rail] == launch.StreamClient || test.Both && test.Roles[rail] == launch.StreamServer {
			running = append(running, [2]int{node, s.portOf(s.streams.ends[i].Peers[rail]).Node})
		}
	}
	return running
}

// streamRate returns the GB/s from one port to another.
func (s *session) streamRate(from, to Port) float64 {
	if s.cluster.Bandwidth != nil {
		return s.cluster.Bandwidth(from.Node, to.Node, from.Rail)
	}
	return min(s.cluster.portRate(from), s.cluster.portRate(to))
}

// streamsOnPort counts the streams on the port of a rank of the launch.
func (s *session) streamsOnPort(rank int) (n int) {
	i := rank / s.cluster.Ranks
	for local, peer := range s.streams.ends[i].Peers {
		if peer >= 0 && s.portOf(i*s.cluster.Ranks+local) == s.portOf(rank) {
			n++
		}
	}
	return n
}
