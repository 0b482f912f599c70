package logs

import (
	"slices"
	"strings"

	"busbw/reports/hardware/completion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

// Job turns what busbw import concludes about the job in a text into findings about nodes. It decides neither whether
// the job failed nor why.
type Job struct {
	imports.Job
	Sections []section.Section // of its text; the caller adds them

	hasLog  bool        // NCCL wrote some of the lines
	isJob   bool        // the text is about a job, and not only a system log with the messages of many
	errorAt map[int]int // index in Errors, by line
}

// ReadJob reads the job in a text.
func ReadJob(text string) (*Job, error) {
	read, err := imports.ReadJob(strings.NewReader(text))
	return NewJob(read, text), err
}

// NewJob returns the job of a text that has been parsed.
func NewJob(read imports.Job, text string) *Job {
	j := &Job{Job: read, errorAt: map[int]int{}}
	for line := range section.SplitLines(text) {
		j.hasLog = j.hasLog || nccllog.IsMessage(line)
	}
	j.isJob = j.HasTest || section.ContainsAny(text, []string{"NCCL", "nccl", "torch.distributed", "Test CUDA failure", "Test HIP failure"})
	for i, e := range slices.Backward(j.Errors) {
		if j.hasLog || j.isJob && e.IsReport {
			j.errorAt[e.Line] = i
		}
	}
	return j
}

// Failure returns the reason for which the job failed, or nil. An error in the output of system tools may be that of any
// program, so it counts only if the text is about a job.
func (j *Job) Failure(hasSystemOutput bool) *record.Finding {
	isReported := j.NCCL.Cancelled() || slices.ContainsFunc(j.Errors, func(e nccllog.Error) bool { return e.IsReport })
	problems := slices.Concat(j.BadResults, j.Unfinished)
	switch {
	case !j.isJob && (hasSystemOutput || !isReported):
		return nil
	case len(j.Errors) > 0:
		f := j.messageFinding("", j.Errors[0].Message, record.Fail, nil)
		return &f
	case len(problems) > 0:
		return &problems[0].Finding
	}
	return nil
}

// RankWarnings gives the warnings in found the rank that busbw import gives them among the causes of the job's failure.
// What explains a hang that Slurm has ended is a failure.
func (j *Job) RankWarnings(found []record.Finding) {
	wasEndedInHang := j.NCCL.Cancelled() && j.HasTest && len(j.Ran) == 0
	for i := range found {
		if f := &found[i]; f.Verdict == record.Warn {
			if f.Rank = j.Warnings[f.ID]; f.Rank == record.ShownCause && wasEndedInHang {
				f.Verdict = record.Fail
			}
		}
	}
}

// UnexplainedError returns a failure if a section has an error that ended the job, and found lacks its cause.
func (j *Job) UnexplainedError(s section.Section, found []record.Finding) []record.Finding {
	first := len(j.Errors)
	for i := range s.Lines {
		if at, ok := j.errorAt[s.Number(i)]; ok {
			first = min(first, at)
		}
	}
	if first == len(j.Errors) {
		return nil
	}
	message := j.Errors[first].Message
	isConsequence := first > 0 && (hasFailure(found, findingid.PeerLost) || explains(found, j.Errors[0].Message))
	if isConsequence || explains(found, message) {
		return nil
	}
	return []record.Finding{j.messageFinding(s.Node, message, record.Fail, found)}
}

// explains reports whether a failure in found is about a message.
func explains(found []record.Finding, message string) bool {
	if c, ok := nccllog.ParseCompletion(message); ok && !completion.IsLocal(c.Status) && hasFailure(found, findingid.PeerLost) {
		return true
	}
	d, ok := nccllog.Diagnose(message)
	return ok && hasFailure(found, d.ID) || slices.ContainsFunc(found, func(f record.Finding) bool {
		return f.Verdict == record.Fail && isQuoted([]record.Finding{f}, message)
	})
}

// CheckNodes returns the findings on how far each node got in the jobs of a text. found are the text's other findings.
// A node of a log passes only if it got through NCCL's initialization, connected its channels, and the job did not break off.
func CheckNodes(jobs []*Job, found []record.Finding) (out []record.Finding) {
	hasFailed := map[string]bool{} // by node with a finding
	for _, f := range found {
		hasFailed[f.Node] = hasFailed[f.Node] || f.Verdict == record.Fail
	}
	for _, j := range jobs {
		out = append(out, j.checkNodes(hasFailed)...)
	}
	return out
}

func (j *Job) checkNodes(hasFailed map[string]bool) (out []record.Finding) {
	nodes, nodesAt := j.findNodes()
	doubts := j.Unfinished
	if j.hasLog {
		out = j.failures(nodesAt, slices.ContainsFunc(nodes, func(n *jobNode) bool { return hasFailed[n.name] }))
	} else { // busbw check does not judge benchmarks
		doubts = slices.Concat(j.BadResults, doubts)
	}
	for _, f := range out {
		hasFailed[f.Node] = true
	}
	doubtOf := map[string]record.Finding{} // "" stands for all nodes
	for _, p := range slices.Backward(doubts) {
		for _, node := range nodesOf(p, nodesAt) {
			doubtOf[node] = p.Finding
		}
	}
	peers := waitsOf(nodes)
	for _, n := range nodes {
		doubt, isDoubted := doubtOf[n.name]
		if !isDoubted {
			doubt, isDoubted = doubtOf[""]
		}
		switch failed, hasFindings := hasFailed[n.name]; {
		case failed, n.lastMessage == "" && !hasFindings:
		case isDoubted && j.isJob:
			out = append(out, BrokenOff(n.name, doubt))
		case n.lastMessage != "":
			out = append(out, n.findings(peers)...)
		}
	}
	return out
}

// findNodes returns the nodes of all sections, and the nodes of the lines on which the job's problems are.
func (j *Job) findNodes() (nodes []*jobNode, nodesAt map[int][]string) {
	byName, nodesAt, ran := map[string]*jobNode{}, map[int][]string{}, map[string]bool{}
	for _, p := range slices.Concat(j.BadResults, j.Unfinished) {
		nodesAt[p.Line] = nil
	}
	for _, host := range j.Ran {
		ran[host] = true
	}
	for _, s := range j.Sections {
		if byName[s.Node] == nil {
			byName[s.Node] = &jobNode{name: s.Node, processes: map[string]*process{}}
			nodes = append(nodes, byName[s.Node])
		}
		n := byName[s.Node]
		for i, l := range s.Lines {
			number := s.Number(i)
			if others, ok := nodesAt[number]; ok && number > 0 {
				nodesAt[number] = append(others, s.Node)
			}
			if !nccllog.IsMessage(l) {
				continue
			}
			host := nccllog.Host(l)
			isListed, ranAfter := host != "" && ran[host], j.NCCL.RanAfter(number)
			mayBeRank := isListed || ran[""] || host == ""
			n.lastMessage = l
			n.follow(l, mayBeRank && (ranAfter || j.NCCL.Finished())) // a launcher may deliver a rank's lines after the results
			if n.progress == "" && (isListed || mayBeRank && ranAfter) {
				n.progress = "a test has results"
			}
		}
	}
	return nodes, nodesAt
}

// nodesOf returns the nodes that have a problem, or "" if it has none.
func nodesOf(p imports.Problem, nodesAt map[int][]string) []string {
	if nodes := nodesAt[p.Line]; nodes != nil {
		return nodes
	}
	return []string{""}
}

// failures returns the failures of the job that no section has a finding for.
func (j *Job) failures(nodesAt map[int][]string, anyFailed bool) (out []record.Finding) {
	for _, p := range j.BadResults {
		for _, node := range nodesOf(p, nodesAt) {
			p.Node = node
			out = append(out, p.Finding)
		}
	}
	if len(j.Errors) > 0 && !anyFailed { // its line looks like a heading, or is inside JSON
		out = append(out, j.messageFinding("", j.Errors[0].Message, record.Fail, nil))
	}
	return out
}
