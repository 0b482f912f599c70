// Package cluster manages membership: gossip, the shared secret, mutual TLS and the choice of network addresses. It
// knows nothing of jobs or results.
//
// # Several networks
//
// A member advertises the source address of its route to its seed. One without such a route follows the others
// (follow.go), so that gossip, jobs and data all use the network through which they joined.
//
// # Many nodes
//
// Two things keep joining fast:
//
//   - A coordinator requests the full member list instead of waiting for gossip. Workers need not know the coordinator: its
//     certificate proves that it has the secret.
//   - A seed serves 128 joins at a time. A worker that it drops announces itself with one packet, and joins later.
//
// Healing (heal.go) costs a seed the same number of joins at any size, because the workers that share it take turns.
package cluster
