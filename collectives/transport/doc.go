// Package transport defines Link, the interface that carries data between ranks of different processes, and the
// errors of all transports. Packages transport/tcp and rdma implement it.
package transport
