// Package rdma discovers RDMA devices and moves data over reliable connected (RC) queue pairs. It loads libibverbs
// at run time.
//
// A [Link] implements transport.Link on one port, and a [Bundle] stripes data over several. A [SlotLink] carries
// GPU data. A [Pair] runs perftest-style link tests. Package worker/judge decides whether a port is healthy.
//
// # Tests
//
// The tests use a fake libibverbs. It carries data between processes and finds its devices in files, so a mount
// namespace is a machine.
package rdma
