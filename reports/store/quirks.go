package store

import (
	"strings"

	"busbw/reports/conclusion"
	"busbw/reports/findingid"
	"busbw/reports/nodename"
	"busbw/reports/record"
	"busbw/reports/sliceutil"
)

// hostNamesInFindings returns the host names of an acceptance of release 0.10, which has them only in the subject of a finding.
func hostNamesInFindings(nodes []conclusion.NodeVerdict, findings []record.Finding) map[string]string {
	hostNames := map[string]string{}
	for _, f := range findings {
		if name, ok := strings.CutPrefix(f.Subject, "host name "); ok && f.ID == findingid.HostName {
			hostNames[f.Node] = name
		}
	}
	names := sliceutil.Map(nodes, func(n conclusion.NodeVerdict) string { return n.Node })
	return nodename.HostNames(nodename.Distinguish(nodename.Named(names, hostNames)))
}
