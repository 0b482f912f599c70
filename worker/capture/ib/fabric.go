package ib

import (
	"cmp"
	"fmt"
	"slices"

	"busbw/rdma/ibdiag"
	"busbw/reports/record"
	"busbw/worker/capture/section"
	"busbw/worker/judge"
)

// CheckFabric checks the links in the output of iblinkinfo (also with -l) and ibnetdiscover (also with -p).
func CheckFabric(s section.Section) []record.Finding {
	var lanes []judge.LinkEnd
	for _, l := range ibdiag.Parse(slices.Values(s.Lines)) {
		lane := judge.LinkEnd{
			From:   cmp.Or(l.Local.Description, fmt.Sprint("LID ", l.Local.LID)),
			To:     l.Remote.Description,
			Switch: l.Local.Kind == ibdiag.Switch,
			LID:    l.Local.LID,
			Port:   l.Local.Port,
			Width:  l.Width,
			State:  l.State,
			Phys:   l.Phys,
			Could:  l.CouldBe,
		}
		lane.Origin, lane.Gbps = "ibnetdiscover", ibdiag.ParseLane(l.Speed).Signaling
		if l.Format == ibdiag.LinkInfo {
			lane.Origin = "iblinkinfo"
		}
		if l.Local.Kind == ibdiag.Unknown { // a row of ibnetdiscover without the header that names its device
			continue
		}
		lanes = append(lanes, lane)
	}
	if len(lanes) == 0 {
		return nil
	}
	return judge.Subnet(lanes)
}
