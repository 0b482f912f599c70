// Package pairs locates the slow parts of a cluster (node, NIC or cable, path, leaf switch or uplink) from the
// bandwidth between pairs of its nodes. It is arithmetic only: package bench measures the pairs, and package parse
// reads them from other programs' output.
//
// [Judge] handles each [Direction] in three steps:
//   - It finds the level of the healthy pairs and the threshold for slow (level.go). The margins come from package
//     straggler.
//   - It looks for groups of nodes that are slow with each other (partition.go), and classifies each side of each
//     port as good or slow (states.go).
//   - It flags the largest parts that explain the slow pairs: gaps between groups, leaf switches, ports, paths.
//
// Before that, it leaves out the samples that an oversubscribed uplink slowed (contention.go); [Survey] adds the
// measurements for that.
//
// These steps take the best of repeated samples, so they miss a port that is slow only at times. For that, [Search] adds long
// rounds. Statistics choose the suspects (suspects.go), and only a trial beside a control pair fails one (trial.go). unsteady.go turns
// that into culprits. Replays of usual rounds time any loss (replays.go), and one of over a minute keeps its nodes from passing
// (lasting.go).
//
// Where the data cannot decide, the [Report] proposes further measurements.
//
// This package is not API.
package pairs
