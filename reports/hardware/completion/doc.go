// Package completion explains the status codes of failed RDMA work requests, for busbw's own errors and for NCCL's
// log.
package completion
