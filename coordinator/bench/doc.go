// Package bench expands a Request into cases and measures each case on a running launch: it sends the commands to
// the runners, merges their replies into a Result, and computes its ceiling.
//
// It starts no launch, prints nothing and writes no file. That is the job of package measure.
//
// # Ceilings
//
// Three lower bounds on time do not depend on the algorithm: the memory traffic, the traffic on a GPU's links, and the
// bytes that must cross between nodes. Their rates are measured at the start of a launch, or read from the kernel and
// the GPU's driver. The slowest is the ceiling, which a record stores as Limit.
//
// Other load makes a measured ceiling too low. So it is the best of several windows and of all launches, and is measured
// again when a result exceeds it. If a result is still more than twice the ceiling, the report calls the ceiling
// unreliable.
//
// # How auto chooses
//
// --algo auto takes the algorithm that Layout.Estimate finds fastest. Before its first case between nodes, a run
// measures its paths with three sizes: all ranks to the next node, then one rank alone, which shows how many share a
// NIC, and then within the node.
//
// The coordinator chooses, so all ranks agree. Further launches and --resume keep the choice; in a sweep, each setting
// has its own. Within one node, between two ranks, and between single ranks of one machine, a table of measured sizes
// decides (collectives/schedule/auto.go).
package bench
