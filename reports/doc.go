// Package reports is the stable API for busbw's results: the Result record, its file format, statistics,
// comparisons and output formats. It measures nothing.
//
// The names here are aliases and wrappers. The code is in the subpackages, none of which imports this one:
//
//   - [record]: results, findings, GPUs and topologies
//   - [stats]: medians, confidence intervals and significance tests
//   - [store]: results files and their directories
//   - [conclusion]: the summary lines of a run, a check or an acceptance
//   - [compare]: comparisons and sweeps
//   - [render]: text, CSV, JUnit, Prometheus, Markdown and HTML output
//   - [fmtutil], [terminal], [textfmt]: format tables, terminal tables and units
//
// Package reports/imports converts the logs of other benchmarks into results.
package reports
