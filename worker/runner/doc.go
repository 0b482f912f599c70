// Package runner is the process that holds a node's ranks for one launch. It reads commands from standard input and
// writes events to standard output. Package agent starts it, and handles gossip and HTTPS.
//
// # Ranks
//
// On the native engine, each rank is a thread of the runner.
//
//   - Buffers are page-aligned mappings, touched by the rank's own thread. Ranks rotate through a larger region, so
//     that caches do not inflate the results.
//   - CPUs: a rank's thread is pinned near its GPU or RDMA device. Each core gets one rank before any gets a second.
//     While NCCL runs, the thread may use every CPU next to its GPU, because NCCL's own threads inherit that.
//   - Garbage: the collector is off while ranks run. The data path allocates nothing, and tests count that on every
//     link.
//
// # Noise
//
// The runner removes three causes of run-to-run variation in host memory:
//
//   - If the buffers may fit in the caches, it times both cached and non-temporal stores.
//   - Buffers hold no zeros, which some CPUs write faster.
//   - Each rank gets its own core, if sysfs reports the topology.
//
// # NCCL
//
// The runner starts a child for each rank, and merges their replies and logs. Children see all GPUs, use one, and die
// with the runner. They have no connections: the runner's threads take part in barriers for them, through shared
// memory. As in nccl-tests, communicators are blocking, because non-blocking ones create a thread per call; each call
// is launched on its own, and -m makes a group. At small sizes, --no-graph makes the native engine do the same. NCCL
// logs its choices in the first warm-up iteration, and then only warnings. Before 2.24 its level cannot be changed, so
// it formats a line for each collective, which goes to /dev/null.
//
// # Queue pairs
//
// Data goes over RC queue pairs only if every node has an active RDMA port. Otherwise all of it goes over TCP, and the
// results say why.
//
//   - Ports: a rank has its GPU's share of the nearest ports, or without GPUs the port nearest to its CPU. Of a node's
//     ports, the fastest of one link layer carry data. If the nodes differ in ports per rank, the "rails" command reopens
//     them with the smallest number. It also orders them by network (coordinator/bench/pairing.go). rdma.Bundle cuts
//     spans into equal shares for a rank's ports.
//   - Settings: the node's own NCCL files also apply to its queue pairs, unless the user has set something else.
//   - Connections: if a case needs more connections or larger receive buffers, every rank replaces its whole link,
//     because a completion queue cannot grow on every device. The old connections are drained, and closed when all
//     nodes have new ones.
//   - Barriers of the NCCL engine use queue pairs only after a trial. If that fails, they use TCP. With --as, or if
//     the settings keep NCCL off verbs, no device is opened: sysfs gives the ceiling and the counters.
//   - Events of ports and devices are read twice a second. Errors of the device, a queue pair or a port in use end the
//     run, and so does a new LID or the loss of the GID in use. P_Key changes and events of other ports are warnings.
//
// # TCP
//
// If NCCL_SOCKET_IFNAME names several interfaces, the ranks of a node take them in turn. Give each interface a network
// of its own: within one network, Linux sends through one of them.
package runner
