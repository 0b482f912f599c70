package accept

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"busbw/reports/record"
)

// signingSoak is the soak that the manual asks for before a signature.
const signingSoak = 30 * time.Minute

func (in *Input) isRetest() bool { return in.HasOnly || len(in.Partners) > 0 }

// delivery returns the nodes of the first acceptance, or nil in a re-test that was not told them. Each printed command names
// them: any of them may be switched off when the next command runs, and the others would pass without it.
func (in *Input) delivery() []string {
	if in.isRetest() {
		return in.Expected
	}
	return in.Nodes
}

// deliveryFlags returns the flags with which an acceptance waits for the delivery, and takes no other nodes. If the
// delivery is unknown, it takes all workers, and expects those that are present now.
func (in *Input) deliveryFlags() string {
	if in.IsLocal {
		return ""
	}
	nodes := in.delivery()
	if len(nodes) == 0 {
		if nodes = slices.Concat(in.Nodes, in.OtherWorkers); in.Count <= len(nodes) {
			return hostFlag("--expect", nodes)
		}
	}
	return fmt.Sprint("--nodes ", max(in.Count, len(nodes)), " ", hostFlag("--expect", nodes))
}

// finalSoak returns the soak of the acceptance that is signed.
func (in *Input) finalSoak() time.Duration { return cmp.Or(in.FinalSoak, in.Soak, signingSoak) }

// passedOn returns the flags that a re-test with --only passes on to the last acceptance. soak is its own flag for a soak.
func (in *Input) passedOn(soak string) string {
	if in.onlyPairs {
		return ""
	}
	var flags []string
	if final := soakFlag(in.finalSoak()); final != cmp.Or(soak, soakFlag(signingSoak)) {
		flags = append(flags, strings.Replace(final, "--", "--final-", 1))
	}
	if nodes := in.delivery(); len(nodes) > 0 && !in.IsLocal {
		if count := max(in.Count, len(nodes)); count > len(union(nodes, nil)) { // otherwise the re-test need not wait for all
			flags = append(flags, fmt.Sprint("--nodes ", count))
		}
		flags = append(flags, hostFlag("--expect", nodes))
	}
	return strings.Join(flags, " ")
}

// deliveryAdvice returns the acceptance of all nodes that follows a re-test with --only, and a note on it.
func (in *Input) deliveryAdvice() (command, note string) {
	note = "for one certificate of the delivery, accept all nodes again after the last repair"
	if len(in.delivery()) == 0 && !in.IsLocal {
		note += "; add to --expect the nodes that are switched off now"
	}
	return in.commandWith(record.AcceptVerb, soakFlag(in.finalSoak()), in.deliveryFlags()), note
}
