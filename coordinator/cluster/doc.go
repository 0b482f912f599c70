// Package cluster manages membership: gossip, the shared secret, mutual TLS and the choice of network addresses. It
// knows nothing of jobs or results.
//
// This package is not API.
package cluster
