// Package parse turns the output of other programs, and tables that operators typed, into pair tables. It reads lines
// of two nodes and a bandwidth, CSV and Markdown tables, N×N matrices, JSON, the GPU matrices of nvbandwidth,
// p2pBandwidthLatencyTest and rocm-bandwidth-test, and logs of nccl-tests and perftest.
//
// [Files] is the entry point of busbw pairs --from. Package pairs judges the tables.
//
// # Tables
//
// docs/reference/inputs.md has the main column names and rules. In addition:
//
//   - A log without a result, or with wrong data, is a failed test. Zeros that fill most of an N×N table leave their nodes unknown.
//   - A node with a spreadsheet's error, such as #DIV/0!, is unknown. So is a node that an unused number of a row without a header
//     would make slow, and one whose values differ by over 15 % for half of a port's repeated pairs.
//   - Several bandwidth columns are days or rails if their names say so, and otherwise one table each. A column named baseline,
//     reference, previous, before or old is used only if there is no other bandwidth.
//   - A column "nodelist" holds both nodes, as in gpu[01-02]. Columns fwd_bw and rev_bw are like tx_gbps and rx_gbps.
//   - A log that stops early without an error is skipped. Rows of totals and summary lines are skipped with a note.
//   - A note names a pair that has a value over 15 % slower than its best, such as 30 and 48 GB/s.
//   - A table is rejected if over a quarter of its rows lack a node, as happens with merged cells, or if it has only
//     latencies.
//
// # Dates
//
// A date may have the year first or last, or the month's name in one of eight European languages. A column whose heading
// indicates a date may also hold spreadsheet serial numbers or Unix time. The time of day is ignored, and with dots the
// day comes first. A table is rejected if it is unclear which measurement of a pair is the latest, as with 11/02/2026
// and 12/01/2026.
//
// # perftest
//
// perftest prints no host names. [FromPerftest] takes them from the prompt and command line (root@gpu01:~# ib_write_bw gpu02),
// a line above the test (=== gpu01 -> gpu02 ===), the path (gpu01_gpu02/mlx5_0.log), or else the RoCE GIDs. The first node is
// assumed to be the client, and its devices are the rails. Each combination of operation, memory, queue pairs and -b is a table
// of its own. An error or an empty log is a failed pair, unless another run of that pair has a result. Latency and loopback
// tests are skipped.
package parse
