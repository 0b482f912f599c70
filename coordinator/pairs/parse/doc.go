// Package parse turns the output of other programs, and tables that operators typed, into pair tables. It reads lines
// of two nodes and a bandwidth, CSV and Markdown tables, N×N matrices, JSON, the GPU matrices of nvbandwidth,
// p2pBandwidthLatencyTest and rocm-bandwidth-test, and logs of nccl-tests and perftest.
//
// [Files] is the entry point of busbw pairs --from. Package pairs judges the tables.
//
// This package is not API.
package parse
