package conclusion

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"busbw/collectives/schedule"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/stats/curve"
)

// inversion is a size at which NCCL takes much longer than at the next larger one.
type inversion struct {
	what           string
	command, flags string // of a sweep of both sizes; flags is "" if protocols do not apply
}

func (v inversion) String() string {
	if v.flags == "" {
		return v.what
	}
	return v.what + ": NCCL may switch protocols too late; to find out, run " + v.command + v.flags
}

// SweepWith gives the advice to sweep, if c has it, a command that reaches the measured nodes. Results do not record one.
func (c *Conclusion) SweepWith(command string) {
	if c.inversion.flags != "" {
		c.setInversion(inversion{c.inversion.what, command, c.inversion.flags})
	}
}

func (c *Conclusion) setInversion(v inversion) {
	c.inversion, c.Note = v, textfmt.Clauses(c.notes, v.String())
}

// A worstInversion is the inversion with the largest factor so far, or the zero value.
type worstInversion struct {
	inversion
	factor float64
	key    string // of its test; the smallest wins a tie
}

func (v *worstInversion) add(measurements []record.Measurement) {
	series := map[string]map[int64][]*record.Measurement{} // the placements of each size
	for i := range measurements {
		if m := &measurements[i]; m.OnNCCL() && m.Logged == nil && m.Timed && m.Stats.Median > 0 && !m.HasWrongData() {
			test := m.Result
			test.Bytes, test.Asked, test.InPlace, test.Algorithm = 0, 0, false, ""
			key := test.Key()
			if series[key] == nil {
				series[key] = map[int64][]*record.Measurement{}
			}
			series[key][m.Bytes] = append(series[key][m.Bytes], m)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(series)) {
		sizes := slices.Sorted(maps.Keys(series[key]))
		for i, bytes := range sizes[:len(sizes)-1] {
			slow, next := series[key][bytes], series[key][sizes[i+1]]
			factor := leastFactor(slow, next)
			if isWorse := factor > v.factor || factor == v.factor && key < v.key; isWorse && curve.IsInversion(bytes, factor) {
				v.factor, v.key = factor, key
				v.what = fmt.Sprintf("%s takes %.1f times as long as %s", nameOf(slow[0]), factor, next[0].SizeText())
				v.command, v.flags = sweepAdvice(slow[0], next[0])
			}
		}
	}
}

// leastFactor returns the smallest ratio of the times of two sizes in one placement, or 0 if next lacks a placement.
func leastFactor(slow, next []*record.Measurement) float64 {
	factor := math.Inf(1)
	for _, m := range slow {
		i := slices.IndexFunc(next, func(n *record.Measurement) bool { return n.InPlace == m.InPlace })
		if i < 0 {
			return 0
		}
		factor = min(factor, m.Stats.Median/next[i].Stats.Median)
	}
	return factor
}

// sweepAdvice returns the command line for a sweep of two sizes with each protocol.
func sweepAdvice(m, next *record.Measurement) (command, flags string) {
	flags = fmt.Sprintf(" --engine nccl --env NCCL_PROTO=LL,LL128,Simple --sizes %d,%d", m.RequestedBytes(), next.RequestedBytes())
	switch op, err := schedule.ParseOp(m.Op); {
	case err != nil: // a log need not name its operation
	case op.Reduces(), op == schedule.AllGather, op == schedule.Broadcast:
		flags += " --op " + textfmt.ShellQuote(op.String())
		if m.Average != "" && m.Mode == record.Pipelined { // waiting after each collective could hide it
			flags += " --as " + textfmt.ShellQuote(record.NCCLTestsProgram(op.String()))
		}
	default: // NCCL_PROTO does not apply to sends and receives
		return "", ""
	}
	if m.HasStandardScope() {
		flags += " --scope " + textfmt.ShellQuote(m.Scope)
	}
	if m.Split != nil {
		flags += " --split " + textfmt.ShellQuote(m.SplitRule().String())
	}
	command = "this with --join for those nodes: busbw sweep"
	if m.Nodes == 1 {
		command = fmt.Sprintf("this on that node: busbw sweep -g %d", m.TotalRanks())
	} else if m.Nodes > 1 {
		command += fmt.Sprintf(" --nodes %d --ranks %d", m.Nodes, m.TotalRanks()/m.Nodes)
	}
	return command, flags
}
