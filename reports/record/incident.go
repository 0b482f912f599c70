package record

import (
	"fmt"
	"slices"
	"time"
)

// IncidentOp is the Op of a record with an Incident.
const IncidentOp = "incident"

// An Incident is what happened to a command between its results. Its record is not a measurement, but the conclusion
// needs it.
type Incident struct {
	Kind  IncidentKind `json:"kind"`
	Nodes []string     `json:"nodes,omitempty"`

	// These are of NodesDropped, GPUsMissing and PacketLoss: Fail if there is evidence against the node, and what to do.
	Verdict Verdict `json:"verdict,omitempty"`
	Remedy  string  `json:"remedy,omitempty"`
}

// IncidentKind says what happened.
type IncidentKind string

// The kinds of incidents. Readers ignore others.
const (
	RoundFailed  IncidentKind = "failed"      // an error ended a round
	NotStarted   IncidentKind = "not_started" // no round could begin
	NodesGone    IncidentKind = "gone"        // the workers of Nodes no longer answer
	NodesMissing IncidentKind = "missing"     // a new watch did not find Nodes; the record's time is their last test
	NodesBack    IncidentKind = "back"        // the workers of Nodes answer again
	NodesDropped IncidentKind = "dropped"     // the command went on without Nodes
	NodesDead    IncidentKind = "dead"        // the workers of Nodes had died before the command
	NodesBusy    IncidentKind = "busy"        // a watch never found Nodes idle, so it did not test them
	GPUsMissing  IncidentKind = "lacks_gpus"  // Nodes have fewer GPUs than the profile of a run
	PacketLoss   IncidentKind = "packet_loss" // TCP lost packets on the link of one node, or between two
	EndedEarly   IncidentKind = "ended"       // an error or a signal ended the command
)

// NewIncident returns the record of an incident. The caller adds Run, Launch, Verb and Source.
func NewIncident(kind IncidentKind, at time.Time, why string, nodes ...string) Result {
	// Result.Check refuses a record without ranks.
	return Result{Time: at.UTC(), Op: IncidentOp, Ranks: 1, Incident: &Incident{Kind: kind, Nodes: nodes}, Error: why}
}

// IsIncident reports whether r is not a measurement, but an Incident.
func (r Result) IsIncident() bool { return r.Incident != nil }

// IsLoss reports whether r says that its command went on without some nodes or GPUs.
func (r Result) IsLoss() bool {
	return r.IsIncident() && slices.Contains([]IncidentKind{NodesDead, NodesDropped, GPUsMissing}, r.Incident.Kind)
}

// WithoutIncidents returns the measurements among results, and does not change its argument.
func WithoutIncidents(results []Result) []Result {
	if !hasAny(results, func(r *Result) bool { return r.Incident != nil }) {
		return results
	}
	return slices.DeleteFunc(slices.Clone(results), Result.IsIncident)
}

// WithoutRetried leaves out the failures whose case was measured again in the same launch, as by run --resume. It
// does not change its argument.
func WithoutRetried(results []Result) []Result {
	failed := func(r *Result) bool { return r.Error != "" && r.Verb == RunVerb && r.Planned > 0 && !r.HasWrongData() }
	if !hasAny(results, failed) {
		return results
	}
	key := func(r Result) string {
		r.Algorithm = r.RequestedAlgorithm()
		return fmt.Sprint(r.Launch, r.Key())
	}
	last := map[string]int{}
	for i, r := range results {
		last[key(r)] = i
	}
	var kept []Result
	for i, r := range results {
		if !failed(&r) || last[key(r)] == i {
			kept = append(kept, r)
		}
	}
	return kept
}

// hasAny is slices.ContainsFunc without a copy of each result.
func hasAny(results []Result, is func(*Result) bool) bool {
	for i := range results {
		if is(&results[i]) {
			return true
		}
	}
	return false
}
