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
// measurements for that, and those that tell a slow uplink from a shared one (reach.go).
// If other jobs use the uplinks, it judges the ports only by quiet paths, and passes none (traffic.go).
//
// These steps take the best of repeated samples, so they miss a port that is slow only at times. For that, [Search] adds long
// rounds. Statistics choose the suspects (suspects.go), and only a trial beside a control pair fails one (trial.go). unsteady.go turns
// that into culprits. Replays of usual rounds time any loss (replays.go), and one of over a minute keeps its nodes from passing
// (lasting.go).
//
// A trial needs four nodes. The search misses losses of under 15 % that come and go, and often misses a port if there is also a slow
// uplink. It does not name an unsteady switch or uplink, and may blame their ports.
//
// Where the data cannot decide, the [Report] proposes further measurements. None can tell a node that is alone on its leaf switch from
// that switch's uplink. If the leaves are known, package accept leaves such a node unverified.
//
// # An example
//
// Six nodes have one port each, and a limit of 45 GB/s. The rounds give these samples, in GB/s and alike in both directions:
//
//		     n1  n2  n3  n4  n5
//		n0   48  48  48  48  30
//		n1       48  48  48  30
//		n2           48  48  30
//		n3               48  30
//		n4                   30
//
//	 1. The median port's best sample is 48, so that is the level. A sample is slow below 45.6, which is 5 % less.
//	 2. n0 to n4 are fast with each other, and n5 with nobody. So there is no second group, and no uplink to flag.
//	 3. A fast sample clears both of its ends: n0 to n4 are good. n5 is slow with five good partners, so it is bad.
//	 4. n5 becomes a [Culprit] that fails. The report proposes n5 with n0 alone, and n1 with n0 as a control. They give 30 and 48 again.
//	 5. Package accept finds no cause outside the node, so n5 has the status failed, and the others pass.
//
// Had n4 been as slow as n5 with the first four, their own pair would decide. At 30, both fail. At 48, they form a group: the culprit
// is the uplink, and no node fails. If the slow pairs then gave 30, 41 and 35 alone, for over a minute, the finding would be
// other traffic, and all six nodes unverified.
package pairs
