package cables

import (
	"fmt"

	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// Unconfigured reports the links in the output of ibnetdiscover or iblinkinfo that are up but wait for a subnet
// manager. If all do, it is only a warning: cabling is often checked before a subnet manager runs.
func Unconfigured(text string) []record.Finding {
	var waiting []string
	configured := false
	seen := map[string]bool{}
	for _, l := range parseLinks(text) {
		if !l.unconfigured {
			configured = true
			continue
		}
		a, b := l.local, l.remote
		if !b.isSwitch() || a.isSwitch() && b.portName() < a.portName() {
			a, b = b, a
		}
		name := a.portName() + " to " + b.portName()
		if !seen[name] {
			seen[name] = true
			waiting = append(waiting, name)
		}
	}
	if waiting == nil {
		return nil
	}
	f := record.Finding{ID: findingid.SubnetManager, Verdict: record.Warn, Subject: "all links", Want: "Active",
		Got:      "up, but no subnet manager has configured them",
		Evidence: []record.Evidence{{From: "fabric", Value: textfmt.List(waiting, 4)}},
		Remedy:   "check that a subnet manager responds (sminfo), and read its log; the cables are not the cause"}
	if configured {
		f.Verdict, f.Subject = record.Fail, textfmt.Count(len(waiting), "link")
		f.Got = "up, but not configured by the subnet manager: " + textfmt.List(waiting, 4)
	}
	return []record.Finding{f}
}

func (e end) portName() string {
	name := e.Description
	if e.isSwitch() {
		name = e.leaf
	}
	return fmt.Sprintf("%s port %d", name, e.Port)
}
