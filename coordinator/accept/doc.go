// Package accept decides which nodes pass an acceptance test, why the others do not, and what to do next.
// It only computes: package measure runs the tests, and package profile has the limits.
//
// [Judge] turns an [Input] into a [Report] in five steps.
//
// 1. Measurements become findings:
//
//	judge.go             the input, the report, and the order of the steps; index.go finds one node's evidence
//	limits.go            what the profile judges, and blocks of nodes; oversubscription.go lowers their limits
//	peers.go             nodes and blocks against each other
//	devices.go           ports and GPUs within a node; gpu_copies.go finds the GPU behind slow copies
//	gpudirect.go         GPU memory against host memory
//	burn.go              the GPUs in the soak
//	wrongdata.go         wrong results
//
// 2. Findings with one cause become a fault:
//
//	places.go            which part of which device a finding is about
//	causes.go            which finding explains which
//	sharing.go           the failures that most nodes share, and the parts that are like their peers
//	groups.go            faults with a cause outside their nodes: groups_limit.go, groups_switch.go and groups_fact.go
//	diagnose.go          the evidence about a slow part; diagnose_rules.go names the likely cause, and slots.go a PCIe slot
//	diagnose_results.go  what only the results show; collectives_cause.go has slow collectives on healthy parts
//
// 3. Nodes get their verdict and status:
//
//	decide.go            who passes; partners.go sets aside the partners of --only
//	status.go            who failed, and who is only unverified; blame.go says which fault is a node's own
//	exclude.go           whom later stages leave out
//
// 4. The conclusion:
//
//	headline.go          its first line
//	causes_text.go       a cause in words; diagnose_text.go has its diagnosis, and causes_summary.go all causes in a line
//	advice.go            the next step; retest.go has its command, and equivalent.go that of perftest or nccl-tests
//	delivery.go          how those commands lead to one acceptance of all nodes
//	pairs_conclusion.go  the same for busbw pairs, which starts at [Explain] and [ConcludePairs]
//
// 5. Output:
//
//	screen.go            the terminal; format.go has common phrases
//	details.go           the certificate, with nodetable.go, health_and_soak.go, cables.go and unexamined.go
//	lists.go             the names of passing and failing nodes
//
// A rate is in GB/s until it is printed.
//
// This package is not API.
package accept
