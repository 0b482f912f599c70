// Package stats computes the statistics of timing samples: medians with confidence intervals, percentiles, the
// Mann-Whitney test, Holm's correction and the exact bootstrap of a median.
//
// This package is not API. Other programs use package reports.
package stats
