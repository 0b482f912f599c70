// Package launch defines the protocol between coordinator and workers, and implements the coordinator's side. A
// Client starts a launch: one runner process on each node. A Session sends it commands, and a Job, a pure state
// machine, finds the root cause of a failure. Package bench decides what a launch measures.
//
// # Many nodes
//
// These rules let a launch scale to thousands of nodes:
//
//   - A launch first contacts 32 nodes at a time. The limit grows while nodes reply within 0.3 s, and shrinks when they
//     take more than 1 s.
//   - Data of 16 KiB or more that is the same for all nodes is sent only a few dozen times. The other nodes fetch it
//     from each other and verify its SHA-256.
//   - Nodes exchange queue pair addresses among themselves. A round of pair tests takes a fixed number of commands.
//   - A command may take longer to reach all nodes than a test lasts. So streams are timed only after all have started,
//     and stop after all were timed. Pairs over TCP or on NCCL run for four times the duration of a command instead, up
//     to 2 s.
//
// Three costs still grow with the square of the node count:
//
//   - The seed sends the member list to every worker.
//   - Lists below 16 KiB go to every node directly.
//   - Nodes fetch larger lists from each other, which spreads the load but does not reduce the total.
package launch
