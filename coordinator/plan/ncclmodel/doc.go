// Package ncclmodel predicts, in closed form, how long NCCL takes for a collective.
//
// A prediction has three steps. [System.Choose] picks the algorithm and protocol with NCCL's own cost estimates.
// [System.Estimate] times that choice with constants fitted to published measurements. [System.Predict] adds an
// interval from the errors on clusters that were left out of the fit. docs/evidence/accuracy.md has those errors.
//
// # The model
//
// The model first finds the algorithm and protocol that NCCL 2.30 picks, from NCCL's own latencies and bandwidths. It
// then times that choice with fitted parameters. There is one exception: for 256 MiB or more on more than two NVLink
// domains, and with SHARP, the likely time is that of the fastest algorithm, even if NCCL picks another. The range then
// includes the time of NCCL's pick, and without SHARP the output names it.
//
// An NVLink domain counts as one node; a job is spread evenly over as few domains as possible. There are n ranks in
// k domains, and the size is S.
//
//   - Ring serves everything but sends and receives. S(n−1)/n bytes leave a domain, in n−1 sequential hops; both double
//     for all_reduce. For broadcast and reduce, S bytes leave it.
//   - Tree (double binary) serves all_reduce. 2S bytes leave a domain, or S if k is 2. The hops go along a domain and
//     through log₂ k levels, up and down.
//   - NVLS serves all_reduce, all_gather and reduce_scatter in one domain, in one hop. With SHARP it serves all_reduce
//     between domains: S bytes leave each, in one more hop.
//   - NVLSTree serves all_reduce. It sends as much as a tree, over at most 32 NICs. It takes one hop, and log₂ k up and
//     down.
//   - CollNetChain serves all_reduce with SHARP. S bytes leave a domain. The hops go along a domain up and down, plus
//     one.
//   - PAT serves all_gather and reduce_scatter with one GPU per node. It sends as much as a ring, at 75 % of its rate,
//     in log₂ k hops with a cost per rank.
//   - P2P serves alltoall, gather, scatter and sendrecv. The blocks for other domains leave in one hop, with a cost per
//     peer.
//
// The other terms are:
//
//   - Protocols: Ring and Tree have LL, LL128 and Simple. LL and LL128 have shorter hops, and reach the share of
//     Simple's rate that NCCL expects.
//   - NVLS needs Hopper or Blackwell, and a domain of more than four GPUs.
//   - Transfer: NVLink and the network work at once. Their times a and b give (aᵖ + bᵖ)^(1/p), so the collective takes
//     longer than either alone, most of all if the two are equal. That holds for trees as for rings. The fast end
//     assumes perfect overlap.
//   - Pipelines: in trees, NVLS, broadcast and reduce, stages wait for each other. Data up to the pipeline's capacity
//     takes twice as long.
//   - Fixed costs depend on the GPU's generation. For AMD, PCIe and an unstated gpu, the range covers all generations.
//   - Leaves: in a packed job, a ring leaves each leaf once, and a tree up to four times. Traffic changes rails over
//     NVLink (PXN), so rails add no load to the uplinks.
//
// # What always holds
//
//   - The time never falls as the size grows. With at least 1 GiB and two domains, it also never falls as domains are added.
//   - The fast end never exceeds the line rates. Between nodes, that of sendrecv is the rate of one port, and that of scatter
//     the rate of all ports of the root's node.
//
// Package plan follows measurements even where they break these rules.
package ncclmodel
