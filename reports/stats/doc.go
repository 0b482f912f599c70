// Package stats computes the statistics of timing samples: medians with confidence intervals, percentiles, the
// Mann-Whitney test, Holm's correction and the exact bootstrap of a median.
package stats
