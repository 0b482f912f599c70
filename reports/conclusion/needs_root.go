package conclusion

import (
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/base/textfmt"
	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// NeedsRoot reports whether a check was not made because only root may read its input.
func NeedsRoot(f record.Finding) bool { return f.State == record.NeedsRoot }

// DescribeNeedsRoot names such checks, their nodes, and how to make them. It returns "" if there are none.
func DescribeNeedsRoot(found []record.Finding) string {
	var clauses []string
	for _, group := range sliceutil.GroupBy(sliceutil.Filter(found, NeedsRoot), func(f record.Finding) string { return f.Remedy }) {
		clauses = append(clauses, describeUnread(group)+": "+group[0].Remedy)
	}
	return textfmt.Printable(strings.Join(clauses, "; "))
}

// describeUnread names the checks of some findings. Those with the same nodes share their list.
func describeUnread(found []record.Finding) string {
	type check struct{ id, name, where string }
	var unread []check
	for _, c := range []check{
		{id: findingid.PCIeACS, name: "ACS"},
		{id: findingid.PCIeTransfers, name: "PCIe transfer settings"},
		{id: findingid.GPUXid, name: "Xids in the kernel log"},
	} {
		own := sliceutil.Filter(found, func(f record.Finding) bool { return f.ID == c.id })
		if len(own) == 0 {
			continue
		}
		nodes := sliceutil.Distinct(sliceutil.Map(own, func(f record.Finding) string { return f.Node }))
		if !slices.Contains(nodes, "") { // the local node has no name
			c.where = " on " + textfmt.Hostlist(nodes)
		}
		unread = append(unread, c)
	}
	var parts []string
	for _, alike := range sliceutil.GroupBy(unread, func(c check) string { return c.where }) {
		names := sliceutil.Map(alike, func(c check) string { return c.name })
		parts = append(parts, strings.Join(names, ", ")+alike[0].where)
	}
	return strings.Join(parts, ", and ")
}
