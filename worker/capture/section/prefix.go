package section

import (
	"cmp"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/imports/lineprefix"
	"busbw/reports/imports/nccllog"
)

// componentName matches a line prefix that names a part of one node rather than a node.
var componentName = lazyregexp.New(`^(?:(?:rank|GPU|NIC|CPU|cpu|ib|eth|bond|rdma|rxe|mlx|hfi|irdma|port|Link)\d` +
	`|(?:ib|en)[Ppso]\d|roce|rdmap)|_`)

// stripPrefixes returns the lines of a text without the prefixes of launchers and log collectors.
// byNode reports whether the prefixes name nodes that must be judged separately. For ends, see cutRemoteEnds.
func stripPrefixes(text string) (lines []lineprefix.Line, ends []Section, byNode bool) {
	policy := prefixPolicy{text: text, isJob: ContainsAny(text, []string{" NCCL ", "ProcessGroupNCCL", "CUDA failure"})}
	raw := repairHosts(separateLines(text))
	if !policy.isJob { // a job ends on all its hosts if one fails
		ends = cutRemoteEnds(raw)
	}
	lines = lineprefix.StripAll(raw, func(c lineprefix.Candidate) bool {
		action := policy.decide(c)
		byNode = byNode || action == splitByName
		return action != keepPrefix
	})
	if policy.isJob {
		labelByHost(lines)
	}
	return lines, ends, byNode
}

// labelByHost corrects the labels in a job's log that do not name a node.
func labelByHost(lines []lineprefix.Line) {
	isHost, hostOf := map[string]bool{}, map[string]string{}
	for _, l := range lines {
		isHost[l.Label] = isHost[l.Label] || strings.ContainsAny(l.Label, "0123456789") ||
			ContainsAny(l.Text, []string{"# ", "NCCL INFO", "NCCL WARN"})
		hostOf[l.Label] = cmp.Or(hostOf[l.Label], nccllog.Host(l.Text))
	}
	for i, l := range lines {
		switch {
		case l.Kind == lineprefix.Host && !isHost[l.Label]: // a word, such as "srun: " or "RuntimeError: "
			lines[i] = lineprefix.Line{Text: l.Label + ": " + l.Text}
		case l.Kind == lineprefix.Rank, l.Kind == lineprefix.Ray: // each node may have a process with this label
			lines[i] = lineprefix.Line{Text: l.Text}
		case l.Kind == lineprefix.Srun: // a node has several tasks, and the next step may place them differently
			hostOf[l.Label] = cmp.Or(nccllog.Host(l.Text), hostOf[l.Label], l.Label)
			lines[i].Label = hostOf[l.Label]
		}
	}
}

// groupByLabel returns one section per label. A line of NCCL without a label goes with the earlier lines of its process, or
// else to its host. The first section has the remaining lines.
func groupByLabel(lines []lineprefix.Line) []Section {
	out := []Section{{Unlabelled: true}}
	index := map[string]int{"": 0}
	nodeOf := map[string]string{} // by process
	for n, l := range lines {
		name := l.Name()
		if process := nccllog.Process(l.Text); process != "" {
			name = cmp.Or(name, nodeOf[process], nccllog.Host(l.Text))
			nodeOf[process] = name
		}
		if _, ok := index[name]; !ok {
			index[name] = len(out)
			out = append(out, Section{Node: name, namedBy: byTool})
		}
		out[index[name]].add(l.Text, n+1)
	}
	if hasTestOnEachHost(lines) {
		for i := range out {
			s := &out[i]
			s.Input = &Input{}
			for k, l := range s.Lines {
				s.numbers[k] = s.Input.add(l)
			}
		}
	}
	return out
}

// hasTestOnEachHost reports whether pdsh or kubectl shows several hosts that each began a test. In one job, only one does.
func hasTestOnEachHost(lines []lineprefix.Line) bool {
	hosts := map[string]bool{}
	for _, l := range lines {
		if (l.Kind == lineprefix.Host || l.Kind == lineprefix.Pod) && strings.Contains(l.Text, "# nThread") {
			hosts[l.Name()] = true
		}
	}
	return len(hosts) > 1
}

// prefixAction is what to do about a kind of prefix that nearly all lines carry.
type prefixAction int

const (
	keepPrefix  prefixAction = iota // it is content, or a parser needs it
	stripPrefix                     // remove it and keep the lines together
	splitByName                     // remove it and judge each name as a node
)

// prefixPolicy decides what the prefixes of one text mean.
type prefixPolicy struct {
	text  string
	isJob bool // the text is a job's log, whose ranks must be read together unless the log is long
}

func (p prefixPolicy) decide(c lineprefix.Candidate) prefixAction {
	switch c.Kind {
	case lineprefix.Syslog, lineprefix.Timestamp:
		// The parsers of these messages use the time, host or program in the header.
		if ContainsAny(p.text, []string{" kernel: ", "NVRM", "mlx5_core", " nhc: "}) {
			return keepPrefix
		}
	case lineprefix.OpenMPI:
		// The tag is the only place where a failing rank's number appears.
		if strings.Contains(p.text, " NCCL ") || p.isJob && !c.Repeated() {
			return keepPrefix
		}
		return splitByName
	case lineprefix.Host, lineprefix.Bracketed:
		if p.namesNodes(c) {
			return splitByName
		}
		return keepPrefix
	case lineprefix.Srun:
		if !c.Likely() {
			return keepPrefix
		}
	}
	longPerNode := c.Repeated() && c.Series() && c.Kind != lineprefix.Syslog && c.Kind != lineprefix.Ray
	if len(c.Names) > 1 && (!p.isJob || longPerNode) {
		return splitByName
	}
	return stripPrefix
}

// namesNodes reports whether prefixes like "name: " or "[name] " name nodes rather than fields, devices or times.
func (p prefixPolicy) namesNodes(c lineprefix.Candidate) bool {
	first := c.Names[0]
	isHostName := first != "" && first[0] > '9' || strings.Count(first, ".") == 3
	// pdsh and clush put a space after the colon, unlike grep.
	spaced := c.Kind == lineprefix.Host && ContainsAny(p.text, []string{first + ": ", first + ":\t"})
	switch {
	case !isHostName:
		return false
	case c.Repeated():
		return c.Series() || spaced || c.Kind == lineprefix.Bracketed && len(c.Names) == 1 || strings.Contains(p.text, first+"  | ")
	case p.isJob || c.Lines < c.Total-1: // the one line without a prefix may be the command
		return false
	}
	return c.Series() && !componentName.MatchString(first) || spaced && p.unlabeledLines() >= c.Lines
}

// unlabeledLines counts the lines of ibdev2netdev, rdma link and df. They never begin with a label of their own.
func (p prefixPolicy) unlabeledLines() (n int) {
	for l := range SplitLines(p.text) {
		if ContainsAny(l, []string{" ==> ", " physical_state ", "% /dev/shm", "Mounted on"}) {
			n++
		}
	}
	return n
}

// separateLines returns copies of the lines, so that a finding which quotes one does not keep the whole text in memory.
func separateLines(text string) (lines []string) {
	for line := range SplitLines(text) {
		lines = append(lines, strings.Clone(line))
	}
	return lines
}
