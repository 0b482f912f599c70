package section

import (
	"slices"
	"strings"

	"busbw/reports/base/sliceutil"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/lineprefix"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
)

// Truncated returns a warning that an output is incomplete, so that a part is not mistaken for the whole.
func (s Section) Truncated(subject, got string) record.Finding {
	return record.Finding{ID: findingid.Output, Node: s.Node, Subject: subject, Verdict: record.Warn, Got: got, Want: "complete output",
		Evidence: []record.Evidence{{From: "the text", Value: got}}, Remedy: "save the complete output: the missing part was not checked"}
}

// UnreadNodes returns a finding for each node without recognized output, provided that other nodes have some. The
// command either failed on that node or printed something unknown.
func UnreadNodes(all []Section, recognized map[string]bool) (out []record.Finding) {
	firstLine := map[string]string{} // each node's heading and first line
	var names []string
	isPrompt := map[string]bool{}
	for _, s := range all {
		if s.Node == "" {
			continue
		}
		text := strings.TrimSpace(s.Heading)
		for _, l := range s.Lines {
			if strings.TrimSpace(l) != "" {
				text = strings.TrimSpace(text + " " + l)
				break
			}
		}
		if _, ok := firstLine[s.Node]; !ok {
			names, firstLine[s.Node], isPrompt[s.Node] = append(names, s.Node), text, s.namedBy == byPrompt
		}
	}
	if len(recognized) == 0 {
		return nil
	}
	isSeries := lineprefix.Candidate{Names: names}.Series()
	for _, n := range names {
		if !recognized[n] && (isSeries || !isPrompt[n]) { // any other prompt may be that of a login node
			out = append(out, record.Finding{ID: findingid.Output, Node: n, Subject: "its output",
				Verdict: record.Unknown, Got: "no recognized output", Want: "output like that of the other nodes",
				Evidence: []record.Evidence{{From: "the text", Value: Shorten(firstLine[n])}},
				Remedy:   "find out why the command failed on this node, and run it again"})
		}
	}
	return out
}

// LostNodes returns a finding for each node with recognized output whose command was cut off, as when nvidia-smi hangs.
func LostNodes(all []Section, recognized map[string]bool) (out []record.Finding) {
	for _, s := range all {
		if s.isLost && recognized[s.Node] {
			out = append(out, record.Finding{ID: findingid.RequiredTest, Node: s.Node, Subject: "its output",
				Verdict: record.Unknown, Got: "the command was cut off", Want: "complete output",
				Evidence: []record.Evidence{{From: "the text", Value: Shorten(s.Heading)}},
				Remedy:   "find out why the command did not end on this node, and run it again"})
		}
	}
	return out
}

// UnclearNodes returns a finding for each node in found, if the text seems to have more nodes than could be told apart.
// The devices of one node would otherwise hide what another lacks.
func UnclearNodes(all []Section, found []record.Finding) (out []record.Finding) {
	at := slices.IndexFunc(all, func(s Section) bool { return s.unclear != "" })
	if at < 0 {
		return nil
	}
	for _, node := range sliceutil.Distinct(sliceutil.Map(found, func(f record.Finding) string { return f.Node })) {
		out = append(out, record.Finding{
			ID: findingid.RequiredTest, Node: node, Subject: "which output belongs to which node", Verdict: record.Unknown,
			Got:      "the text seems to show several nodes, but its headings do not tell them apart for certain",
			Evidence: []record.Evidence{{From: "the text", Value: Shorten(all[at].unclear)}},
			Remedy:   "put a line ==> NAME <== above the output of each node",
		})
	}
	return out
}

// HasVerdict reports whether any finding has the verdict v.
func HasVerdict(found []record.Finding, v record.Verdict) bool {
	return slices.ContainsFunc(found, func(f record.Finding) bool { return f.Verdict == v })
}

// WithoutUnknown returns the findings whose verdict is known.
func WithoutUnknown(found []record.Finding) []record.Finding {
	return sliceutil.Filter(found, func(f record.Finding) bool { return f.Verdict != record.Unknown })
}

// Shorten trims a line and cuts it to a length that suits evidence.
func Shorten(line string) string { return nccllog.Shorten(line) }
