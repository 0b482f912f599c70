package accept

import (
	"bytes"
	"fmt"
	"io"
	"slices"

	"busbw/reports/base/guard"
	"busbw/reports/base/textfmt"
	"busbw/reports/conclusion"
	"busbw/reports/record"
	"busbw/reports/stats"
	"busbw/reports/terminal"
)

// An Excluder finds the nodes that the later stages of an acceptance leave out. It costs a fraction of Judge, and judges
// the device tests only when there are new ones. The zero value is ready.
type Excluder struct {
	deviceResults int
	devices       []record.Finding
}

// Excluded returns the nodes with a failure that most nodes do not share. Results must only have been appended since the
// last call.
func (e *Excluder) Excluded(in Input) map[string]bool {
	lists := [][]record.Finding{in.Findings}
	// After a panic only the checks count, as in Judge, which will report it.
	_ = guard.Run("judging the nodes", func() error {
		e.judgeDevices(&in)
		in.indexed, in.blocks = newPairIndex(in.Results), JudgeBlocks(in)
		lists = append(lists, e.devices, in.forProfile().Findings(), in.pairFindings(), in.testFindings())
		return nil
	})
	shared, excluded := in.newSharing(lists...), map[string]bool{}
	forEach(lists, func(f *record.Finding) {
		if f.Verdict == record.Fail && !shared.has(f) {
			excluded[f.Node] = true
		}
	})
	return excluded
}

func (e *Excluder) judgeDevices(in *Input) {
	n := 0
	for i := range in.Results {
		n += stats.Bit(in.Results[i].Scope == record.DeviceScope)
	}
	if n != e.deviceResults {
		e.devices, e.deviceResults = Devices(in.Profile, in.Results), n
	}
}

// maxEarlyFailures bounds what WriteFailures prints.
const maxEarlyFailures = 8

// WriteFailures writes the failures among the findings of a stage, each once with its nodes and its fix, so that the user
// can repair a setting without waiting for the report.
func WriteFailures(out io.Writer, findings []record.Finding) {
	var b bytes.Buffer
	look := terminal.For(out)
	failures := slices.DeleteFunc(slices.Clone(findings), func(f record.Finding) bool { return f.Verdict != record.Fail })
	groups := conclusion.GroupFindings(failures)
	slices.SortStableFunc(groups, func(x, y conclusion.FindingGroup) int { return len(y.Nodes) - len(x.Nodes) })
	for _, g := range groups[:min(len(groups), maxEarlyFailures)] {
		text := g.Subject + ": " + gotAndWant(*g.Finding)
		if len(g.Nodes) > 0 {
			text = textfmt.Hostlist(g.Nodes) + ": " + text
		}
		writeEntry(&b, look, record.Fail, text)
		writeFix(&b, look, g.Remedy)
	}
	if more := len(groups) - maxEarlyFailures; more > 0 {
		fmt.Fprintf(&b, "%sand %d more in the report\n", entryIndent, more)
	}
	fmt.Fprint(out, b.String())
}
