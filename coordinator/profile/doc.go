// Package profile says what nodes of one type must have, and what they must reach. It judges hardware and measurements
// against that, and returns findings. Package accept decides who passes.
//
// A profile is read ([Builtin], [Parse]), built from the hardware ([NewAuto]) or learned from results ([Learn]).
// [Profile.For] then multiplies its shares by the hardware that was found. Every command judges by that result.
//
// What a profile is:
//
//	profile.go       the file format and its validation; profiles/ has the built-in ones
//	shares.go        limits in percent of a line rate; shares.yaml has those that profiles have in common
//	network.go       the hardware that most nodes have; unequal.go admits nodes that differ by design
//	auto.go          the profile auto
//	learn.go         a profile from the results of healthy nodes
//	required.go      what an acceptance must measure for the limits
//
// What it judges:
//
//	hardware.go      a node's GPUs, NVLinks and ports; uncabled.go has the ports that are down on purpose
//	acceptance.go    the results of an acceptance
//	logs.go          the results of runs and imported logs; predicted.go compares those without a limit with a prediction
//
// How a limit applies:
//
//	limits.go        one value against one limit
//	measurements.go  to collectives; nvls.go and domains.go have the limits that need NVLS or an NVLink domain
//	portlimits.go    to pairs and their latency
//	devices.go       to the tests of single devices
package profile
