package render

import (
	"fmt"
	"slices"
	"strings"

	"busbw/reports/base/textfmt"
	"busbw/reports/record"
	"busbw/reports/record/ncclpath"
)

// transport returns the links, followed by the share that was staged through host memory.
func (s *resultTable) transport(measurements []*record.Measurement) string {
	text := s.links(measurements)
	if remark := stagingOf(measurements).remark; text != "" && remark != "" {
		text += " (" + remark + ")"
	}
	return text
}

// links names what carried the data of one scope and engine, such as "NVLink + GPUDirect RDMA". The measurements
// must be sorted by size. It returns "" if the links are unknown.
func (s *resultTable) links(measurements []*record.Measurement) string {
	direct := stagingOf(measurements).direct
	var names []string
	for _, m := range measurements {
		for link := range strings.SplitSeq(m.Link, "+") {
			if len(names) < maxVariants {
				names = textfmt.AppendUnique(names, s.linkNames(m, link, direct)...)
			}
		}
	}
	return strings.Join(names, " + ")
}

// linkNames returns the display names for one part of m.Link.
func (s *resultTable) linkNames(m *record.Measurement, link string, gpuDirect bool) []string {
	switch link {
	case "", record.LinkNone:
		return nil
	case record.LinkMemory:
		return []string{"shared memory"}
	case record.LinkTCP:
		return []string{"TCP"}
	case record.LinkVerbs:
		if gpuDirect {
			return []string{"GPUDirect RDMA"}
		}
		return []string{"RDMA"}
	case record.LinkPeerAccess:
		return []string{s.peerLink()}
	case record.LinkStaged:
		return []string{"host memory"}
	case record.LinkNCCL:
		return s.ncclLinks(m)
	}
	return []string{textfmt.SanitizeCell(link)}
}

// peerLink names the link between the GPUs of a node. Records have it only as the name of a limit.
func (s *resultTable) peerLink() string {
	for _, m := range s.measurements {
		if m.Limit != nil && m.Limit.IsPeerLink() {
			return m.Limit.Name
		}
	}
	return "GPU peer access"
}

// ncclLinks names the transports in NCCL's log.
// Networks keep NCCL's names, since busbw does not count what NCCL stages.
func (s *resultTable) ncclLinks(m *record.Measurement) []string {
	path := ncclpath.Of(m.Effective)
	var links []string
	if path.NVLink && m.NodesPerGroup() > max(1, path.MinDomains) {
		links = append(links, "multi-node NVLink")
	} else if path.Peer || path.Multicast {
		links = append(links, s.peerLink())
	}
	if path.SharedMemory {
		links = append(links, "host memory")
	}
	if path.Plugin {
		links = append(links, "a network plugin")
	} else if path.RDMA {
		links = append(links, "NET/IB")
	}
	if path.Sockets {
		links = append(links, "NET/Socket")
	}
	return links
}

// staging summarizes Result.Staged over the sizes of one scope.
type staging struct {
	direct bool   // the largest size is known to have bypassed host memory
	remark string // what was staged; "" if nothing was, or if it was not counted
}

// stagingOf takes measurements that are sorted by size. Only counted bytes prove GPUDirect RDMA; registered GPU
// memory (record.GPURegistration) does not.
func stagingOf(measurements []*record.Measurement) staging {
	measurements = slices.DeleteFunc(slices.Clone(measurements), func(m *record.Measurement) bool { return m.Launches == 0 })
	var shares []float64
	var largestStaged *record.Measurement
	for _, m := range measurements {
		if m.Staged == nil {
			continue
		}
		shares = append(shares, *m.Staged)
		if *m.Staged > 0 {
			largestStaged = m
		}
	}
	if len(shares) == 0 {
		return staging{}
	}
	largest := measurements[len(measurements)-1]
	uncounted := slices.ContainsFunc(measurements, func(m *record.Measurement) bool { return m.Staged == nil && m.Bytes > 0 })
	direct := !uncounted && largest.InGPU()
	if largestStaged == nil {
		return staging{direct: direct}
	}
	low := stagedText(slices.Min(shares))
	high := stagedText(slices.Max(shares))
	const through = " staged through host memory"
	switch {
	case direct && largestStaged.RequestedBytes() < largest.RequestedBytes():
		remark := fmt.Sprintf("above %s; otherwise up to %s%s", largestStaged.SizeText(), high, through)
		return staging{direct: true, remark: remark}
	case low == high:
		return staging{remark: high + through}
	}
	return staging{remark: low + " to " + high + through}
}

func stagedText(share float64) string {
	if share == 0 {
		return "0 %"
	}
	return textfmt.Percent(share)
}

// stagedMeaning explains Result.Staged.
const stagedMeaning = "share of the bytes sent without peer access that went through host memory"

func hasStaged(m *record.Measurement) bool { return m.Staged != nil }

// stagedCell formats the staged share for a table.
func stagedCell(m *record.Measurement) string {
	if m.Staged == nil {
		return textfmt.None
	}
	return stagedText(*m.Staged)
}

// rows returns the measurements of one scope and engine, sorted by size.
func (s *resultTable) rows(scope, engine string) []*record.Measurement {
	other := func(m *record.Measurement) bool { return m.Scope != scope || m.Engine != engine }
	return slices.DeleteFunc(slices.Clone(s.measurements), other)
}

// scopeLines describes a scope: its ranks, links and limit. Engines that differ in these have a line each.
func (s *resultTable) scopeLines(scope string) []string {
	var lines, labelled []string
	for _, engine := range s.engines {
		measurements := s.rows(scope, engine)
		transport := s.transport(measurements)
		for _, m := range measurements {
			if len(labelled) < maxVariants {
				line := scopeLine(m, transport)
				lines = textfmt.AppendUnique(lines, line)
				labelled = textfmt.AppendUnique(labelled, textfmt.SanitizeCell(engine)+": "+line)
			}
		}
	}
	if len(s.engines) > 1 && len(lines) > 1 {
		return labelled
	}
	return lines
}

func scopeLine(m *record.Measurement, transport string) string {
	text := ranksText(m)
	if transport != "" {
		text += " over " + transport
	}
	if m.Limit != nil {
		text += "; ceiling: " + m.LimitText()
	}
	return text
}

// ranksText returns the number of ranks per group and the number of concurrent groups.
func ranksText(m *record.Measurement) string {
	ranks := m.GroupSizeText()
	switch {
	case m.Ranks == 0:
		return "an unknown number of ranks"
	case m.Groups <= 1:
		return ranks
	case m.Scope == record.IntraScope && !m.HasUnequalGroups():
		return ranks + " per node"
	}
	return fmt.Sprintf("%d groups of %s", m.Groups, ranks)
}
