package profile

import (
	"cmp"
	"fmt"
	"strings"

	"busbw/collectives/schedule"
	"busbw/coordinator/pairs"
	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// BesidePairs returns the findings of the limits on pairs and devices that neither the bandwidths of a pair test nor its device
// tests settle: those on latency, and an unknown finding for each that has no result. The profile may be nil.
func (p *Profile) BesidePairs(results []record.Result) (out []record.Finding) {
	if p == nil {
		return nil
	}
	kind := pairs.KindOf(results)
	a := Acceptance{Profile: p, HasPairs: true, PairLink: kind.Link, PairMemory: cmp.Or(kind.Memory, record.MemoryHost),
		Results: sliceutil.Filter(results, func(r record.Result) bool { return r.Error == "" })}
	for i := range p.Limits {
		if _, err := schedule.ParseOp(p.Limits[i].Test); err != nil {
			out = append(out, a.otherLimit(&p.Limits[i])...)
		}
	}
	return out
}

// Restore returns the profile that was stored with a pair test.
func Restore(stored *record.PairLimits) (*Profile, error) {
	p, err := Parse(strings.NewReader(stored.Profile), "in the results")
	if err != nil {
		return nil, err
	}
	if p.Selector = stored.ProfileFlag; p.Selector == "" && p.isBuiltin() {
		p.Selector = p.Name
	}
	return p, nil
}

// Flags returns the flags that select the profile in a suggested command, each after a space. FILE stands for an unknown
// Selector. It returns "" for nil.
func (p *Profile) Flags() string {
	if p == nil {
		return ""
	}
	flags := " --profile " + textfmt.ShellQuote(cmp.Or(p.Selector, "FILE"))
	if !p.isOrdered() {
		return flags
	}
	n := p.NICs.network()
	flags += fmt.Sprintf(" --network %dx%g", n.Ports, n.Gbps)
	if link := strings.ToLower(n.Link); networkSyntax.MatchString("1x1-" + link) {
		flags += "-" + link
	}
	return flags
}
