package section

import (
	"iter"
	"slices"
	"strings"

	"busbw/rdma/ibdiag"
	"busbw/reports/lazyregexp"
	"busbw/reports/nccllog"
)

var (
	heading = lazyregexp.New(`^(?:#{2,}\s*(\S.*?)\s*#*|={3,}\s*([^\s=].*?)\s*=*|\*{3,}\s*([^\s*].*?)\s*\**|-{3,}\s+([^\s-].*?)\s+-{3,})$`)
	ruler   = lazyregexp.New(`^-{5,}$`)
	// programHeading matches a heading that names a program or file rather than a node, and the two around Megatron's arguments.
	programHeading = lazyregexp.New(`(?i)^(\$|/|ib|nvidia|nvsmi log|ls:|lspci|dmesg|lsmod|ulimit|show_gids|mlx|ethtool` +
		`|perfquery|cat |sys|proc|rdma|numactl` +
		`|uname|cpu|memory|host |hosts|network|gpu[ :]|pci|kernel|log|(?:end of )?arguments$)`)
	// machineName matches "gpu01", "checking gpu01", "node A" or "client", but not a step of a job: "TRAIN", "Epoch 1".
	machineName = lazyregexp.New(`(?i)(?:^\S*\d\S*|\b[a-z][\w.-]*\d|^[a-z]|\b(?:node|server|client|pod|worker|rank)(?: \d+| [a-z])?):?$`)
)

// Split divides a text into sections by its line prefixes or, if they do not name nodes, by the hosts in NCCL's
// lines or by its headings.
func Split(text string) []Section {
	lines, byNode := stripPrefixes(text)
	all, labels := make([]string, len(lines)), make([]string, len(lines))
	for i, l := range lines {
		all[i] = l.Text
		if byNode {
			labels[i] = l.Name()
		}
	}
	if !byNode {
		if chapters, isLogOfHosts := findChapters(all); !isLogOfHosts {
			return expandNodeSets(mergeChapters(chapters))
		}
	}
	return groupByNode(all, labels)
}

// findChapters splits lines by their headings, unless they are the log of a job and all headings are its steps.
// It also reports whether they are the log of several hosts, rather than a report with excerpts of it.
func findChapters(lines []string) (chapters []Section, isLogOfHosts bool) {
	hosts, count := map[string]bool{}, 0
	for _, l := range lines {
		if host := nccllog.Host(l); host != "" {
			hosts[host] = true
			count++
		}
	}
	mayNameNode := func(s Section) bool {
		isMarkdown := s.depth > 0 && s.depth <= 4 // scripts print longer rows of number signs
		namesMachines := s.certain || s.isSet || hosts[s.Node]
		return isMarkdown || namesMachines || machineName.MatchString(s.Node)
	}
	isJob := count > 0 || Section{Lines: lines}.Mentions("torch.distributed", "ProcessGroupNCCL")
	if chapters = splitByHeading(lines); isJob && !slices.ContainsFunc(chapters, mayNameNode) {
		chapters = []Section{{Lines: lines}}
	}
	return chapters, len(hosts) > 1 && count >= 4*len(hosts) && (len(chapters) == 1 || 4*count >= 3*len(lines))
}

func splitByHeading(all []string) []Section {
	out := []Section{{}}
	shells := hasSeveralShells(all)
	for i, l := range all {
		if name := nodeAt(all, i, shells); name != "" {
			out = append(out, Section{Node: name, Heading: l, certain: true})
		} else if s, ok := headingAt(all, i); ok {
			out = append(out, s)
		} else {
			last := &out[len(out)-1]
			last.Lines = append(last.Lines, l)
		}
	}
	return out
}

// headingAt returns an empty section if line i is a heading that may name a node.
func headingAt(all []string, i int) (s Section, ok bool) {
	l := all[i]
	belowRuler := i > 0 && ruler.MatchString(all[i-1])
	if l == "" || !strings.ContainsRune("#=*- \t", rune(l[0])) && !belowRuler {
		return s, false
	}
	if ibdiag.IsErrorSummary(l) {
		return s, false
	}
	framed := belowRuler && i+1 < len(all) && ruler.MatchString(all[i+1]) // as dshbak and clush -b print names
	if m := nodeSetHeading.FindStringSubmatch(l); framed && m != nil {
		return Section{Node: m[1] + m[2], Heading: l, isSet: true}, true
	}
	name := ""
	if m := heading.FindStringSubmatch(strings.TrimRight(l, " \t")); m != nil && m[1] != "node" && m[1] != "nodes" {
		name = m[1] + m[2] + m[3] + m[4]
	} else if framed && len(strings.Fields(l)) == 1 {
		name = strings.TrimSpace(l)
	}
	if name == "" || programHeading.MatchString(name) {
		return s, false
	}
	return Section{Node: nodeName(name), Heading: name, depth: len(l) - len(strings.TrimLeft(l, "#"))}, true
}

// ByNode splits a text by its headings or line prefixes and yields each node's name and text. The name is "" for
// text that belongs to no named node.
func ByNode(text string) iter.Seq2[string, string] {
	return func(yield func(string, string) bool) {
		for _, s := range Split(text) {
			if !s.Unlabelled && !yield(s.Node, s.Text()) {
				return
			}
		}
	}
}

// nodeName returns the start of a heading: "node A (ibv_devinfo)" → "node A".
func nodeName(s string) string {
	for _, cut := range []string{"  ", "\t", " (", ","} {
		s, _, _ = strings.Cut(s, cut)
	}
	s = strings.TrimSpace(s)
	if f := strings.Fields(s); len(f) > 4 {
		s = f[0]
	}
	return s[:min(len(s), 64)]
}

// SplitExpanded is like Split, but applies expand to the whole text and again to each section. The first pass handles
// JSON on a line longer than MaxLine. The second handles JSON that could not be parsed while its lines had prefixes.
func SplitExpanded(text string, expand func(string) string) []Section {
	all := Split(expand(text))
	var last []string
	for i, s := range all {
		if len(s.Lines) > 0 && len(last) > 0 && &s.Lines[0] == &last[0] { // the nodes of a set share their text
			all[i].Lines, all[i].joined = all[i-1].Lines, all[i-1].joined
			continue
		}
		last = s.Lines
		was := s.Text()
		all[i].joined = expand(was)
		if all[i].joined != was {
			all[i].Lines = slices.Collect(SplitLines(all[i].joined))
		}
	}
	return all
}

var (
	// nodeBanner matches the line that ansible, parallel-ssh, head and tail print above the output of each node or
	// file.
	nodeBanner = lazyregexp.New(`^(?:(\S+) \| [A-Z]{6,}!? (?:\||=>|>>).*|\[\d+\] [\d:]+ \[[A-Z]+\] (\S+).*` +
		`|==> (?:.*/)?(\S+?)(?:\.(?:txt|log|out))? <==)$`)
	shellPrompt = lazyregexp.New(`^\[?[\w.-]+@([\w.-]+)[: ][^#$]*[#$](?: |$)`)
	// bareHostName matches a line with only a host name, as printed by salt or a shell loop.
	bareHostName = lazyregexp.New(`^(?:(?i:host|hostname|node|server)\s*[:=]?\s*)?\[?([A-Za-z][\w.-]*\d[\w.-]*|\d+\.\d+\.\d+\.\d+)\]?:?$`)
	// outputStart matches the first line of a known program's output.
	outputStart = lazyregexp.New(`^\s*(?:CA ['"]|hca_id:|Infiniband device |GPU0\s|GPU 0: |\+-{10}|=+NVSMI LOG` +
		`|[A-Z][a-z]{2} [A-Z][a-z]{2} +\d+ \d\d:)`)
)

// hasSeveralShells reports whether the lines contain shell prompts of more than one host.
func hasSeveralShells(all []string) bool {
	host := ""
	for _, l := range all {
		if !strings.Contains(l, "@") {
			continue
		}
		if m := shellPrompt.FindStringSubmatch(l); m != nil {
			if host != "" && host != m[1] {
				return true
			}
			host = m[1]
		}
	}
	return false
}

// nodeAt returns the node whose output starts at line i, or "". It recognizes banners, prompts and bare host names,
// but not headings.
func nodeAt(all []string, i int, shells bool) string {
	l := strings.TrimRight(all[i], " \t")
	if l == "" || len(l) > 300 {
		return ""
	}
	if strings.HasSuffix(l, ">>") || strings.HasSuffix(l, "{") || l[0] == '[' || strings.HasSuffix(l, " <==") ||
		strings.Contains(l, " | ") {
		if m := nodeBanner.FindStringSubmatch(l); m != nil {
			return m[1] + m[2] + m[3]
		}
	}
	if shells && strings.Contains(l, "@") {
		if m := shellPrompt.FindStringSubmatch(l); m != nil {
			return m[1]
		}
	}
	next := i + 1
	for next < len(all) && strings.TrimSpace(all[next]) == "" {
		next++
	}
	if len(l) < 80 && next < len(all) && outputStart.MatchString(all[next]) {
		if m := bareHostName.FindStringSubmatch(l); m != nil && !programHeading.MatchString(m[1]) {
			return m[1]
		}
	}
	return ""
}
