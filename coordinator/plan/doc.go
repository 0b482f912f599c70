// Package plan predicts the time of collectives on a cluster that cannot be measured. Its input is a description in
// YAML, measurements of a smaller cluster, or both. It only simulates schedules and never contacts a node.
//
// # Calibrating the model of NCCL
//
// Five constants are fitted to the measurements: the rate and latency of NVLink and of the network, and the fixed cost.
// Errors above 5 % count linearly, so that an erratic size does not move the fit. Unless a run stayed within one NVLink
// domain, the rate between GPUs is held near that of the product, and the network explains the times (ncclrates.go).
//
// Other clusters may explain the measurements as well. A grid of both rates is tried against the fastest size of each run, with a ring
// and a tree on two domains, and with one NIC per GPU and per node. Each range covers these rivals (ncclrivals.go).
//
// The model's error at the nearest measured sizes, within a factor of 4, carries over to other numbers of nodes. A run that ends below
// 1 GiB while its bandwidth still rises gives only a lower bound, so the fast end of larger sizes keeps rising, up to the links' rate.
//
// # The native engine
//
// The algorithm "ring" has one ring per NIC at 256 KiB per rank and above, and "rails" has one per GPU. Trees, chains
// and hierarchical algorithms use all NICs. In a large cluster, one simulated rank represents all ranks that do the
// same work. With leaf switches, one node represents all nodes. The result is within 5 % of a full simulation, or within 20 %
// for alltoall across rails. Cases with many steps are extrapolated from fewer nodes (within 8 %): trees, chains and doubling from two
// smaller clusters, and the others from three (ladder.go).
//
// The default efficiencies are [0.76, 0.82] for NVLink and [0.73, 0.98] for NICs, and the latencies [0.6, 4] and
// [2.7, 14] µs. If a description states exactly these ranges, the model of NCCL ignores them and uses its fitted values.
//
// With measurements, results of scope intra and cross give the paths. For every operation, algorithm and rank count:
//
//   - The latency α and the bandwidth B minimize the squared relative errors, in up to three bands of message sizes.
//     Paths are interpolated between rank counts, and constant beyond.
//     B is that of a NIC: the groups of scope cross that share one divide it.
//   - What the paths miss in a measured case corrects its time. The correction is interpolated over sizes and nodes, and constant beyond.
//   - The range comes from refits without each point, widened by the algorithm's own errors. It contains any measurement
//     of the case. By assumption it is at least the noise or ±5 %, and widens by 10 % with each doubling of the measured nodes.
//   - One size cannot separate α from B. Such an algorithm scales the fit of all algorithms (†). If all have the same
//     single size, the range is half to twice the time, and other sizes are refused.
//   - An algorithm that was measured only where latency dominates follows the fit of all algorithms at larger messages.
//   - If no message was a whole chunk, and none above 16 KiB spent a third of its time on bandwidth, B is only known to be at least
//     what the results reached. The range of larger messages then extends to the described rate, or the fastest product's.
//   - The algorithm "best" prefers those that were measured at this size and scope. A note names any other that might
//     be faster.
//
// Without scope cross and pair tests, the network is fitted to the results of scope global, as if the links in a node took no time.
//
// A log of NCCL counts as a ring. A log over all GPUs of several nodes cannot separate NVLink from the network. Unless
// there is also a run with one rank per node, both are modelled as one path, with the log's bandwidth per node. Logs of
// this kind are skipped for alltoall, gather, scatter and sendrecv.
package plan
