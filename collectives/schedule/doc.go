// Package schedule defines the collective operations and their algorithms as data. A Schedule is a pure function
// from a rank and a step number to a send, receive or combine of one chunk. The same schedule is proved and
// simulated by package sim, and executed by package collectives.
//
// The package also chooses an algorithm (Auto, Layout.Estimate), divides buffers into chunks (Pieces), and defines
// where each rank stores them (Place). To add an algorithm, add a row to the table in algorithms.go.
//
// # Every NIC of a node
//
// One ring through all ranks would leave a node by only one NIC. So the coordinator picks a local rank for each NIC
// (Params.Rails):
//
//   - ring runs once through each of them. It stays on its rails if the number of nodes is even. rails has a ring for
//     every local rank.
//   - tree and chain connect the nodes on each rail.
//   - In hierarchical, every rank sends an equal share to the ranks with its own number on other nodes. Meanwhile it
//     distributes or reduces the rest inside the node. hier-halving does so in log k hops between k nodes.
//
// These schedules need the same number of ranks on every node. Otherwise, or with one NIC, ring and chain go through
// all ranks, and tree connects one rank of each node, with the others in a chain below it. In every form, a node sends
// and receives the message at most once in a broadcast, and twice in an AllReduce.
//
// Schedules that stay on their rails also work on isolated rails, and with NCCL_CROSS_NIC=0. gather, scatter and
// sendrecv have no such schedule, so in those cases they are rejected before anything is measured.
package schedule
