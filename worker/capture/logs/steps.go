package logs

import (
	"cmp"

	"busbw/reports/findingid"
	"busbw/reports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

// This file judges how far the processes of a node got in a job that reported no error.

// jobNode is what the sections of one node show about its part in a job.
type jobNode struct {
	name        string
	lastMessage string // of NCCL; empty if it wrote none
	progress    string // the line that shows that it got through the initialization
	processes   map[string]*process
	lastStep    nccllog.Step
	hasChannels bool // it has announced or connected some
}

type process struct {
	connecting   map[string]string // by GPU, the first channel that is not connected yet
	hasAnnounced bool              // any channel
	hasRun       bool
	isDone       bool // its last step is NCCL's shutdown, or results followed it
}

// follow records one of NCCL's lines. hasResults means that the job printed results after it.
func (n *jobNode) follow(line string, hasResults bool) {
	step, gpu := nccllog.ParseStep(line)
	if step == nccllog.NoStep {
		return
	}
	n.lastStep, n.hasChannels = step, n.hasChannels || step != nccllog.Initialized
	id := nccllog.Process(line)
	p := n.processes[id]
	if p == nil {
		p = &process{connecting: map[string]string{}}
		n.processes[id] = p
	}
	switch step {
	case nccllog.Connecting, nccllog.MaybeConnecting:
		if step == nccllog.Connecting || !p.hasAnnounced { // a job usually begins with a collective
			p.connecting[gpu] = cmp.Or(p.connecting[gpu], line)
		}
		p.hasAnnounced = true
	default:
		n.progress, p.hasRun = cmp.Or(n.progress, line), true
		delete(p.connecting, gpu)
	}
	if p.isDone = hasResults || step == nccllog.ShutDown; p.isDone {
		clear(p.connecting)
	}
}

// openSteps returns a channel that did not connect, or "", and whether all processes reached their end.
func (n *jobNode) openSteps() (channel string, isDone bool) {
	isDone = true
	for _, p := range n.processes {
		if !p.hasRun && n.lastStep == nccllog.ShutDown { // an excerpt: no rank gets that far while another still initializes
			continue
		}
		isDone = isDone && p.isDone
		for _, line := range p.connecting {
			channel = min(cmp.Or(channel, line), line)
		}
	}
	return channel, isDone
}

// waitsForPeer reports whether the node got through the initialization, and then stopped while it connected.
func (n *jobNode) waitsForPeer() bool {
	channel, _ := n.openSteps()
	return n.progress != "" && channel != ""
}

// findings returns how far the node got, and what the log leaves open. peerWaits is true if any node of the job waitsForPeer.
func (n *jobNode) findings(peerWaits bool) []record.Finding {
	channel, isDone := n.openSteps()
	f := record.Finding{
		ID: findingid.Launch, Node: n.name, Subject: "the job", Verdict: record.Unknown,
		Remedy: "pass the whole log, with NCCL_DEBUG=INFO (NCCL_DEBUG_SUBSYS, if set, needs INIT); " +
			"if it ends there, the job hung or is still starting",
	}
	lastLine := []record.Evidence{{From: "NCCL's last line", Value: section.Shorten(n.lastMessage)}}
	switch {
	case n.progress == "":
		f.Got, f.Evidence = "the log shows neither the end of NCCL's initialization nor results", lastLine
	case channel != "":
		f.Got = "NCCL announced channels, but the log does not show that they connected"
		f.Evidence = []record.Evidence{{From: "NCCL", Value: section.Shorten(channel)}}
	case peerWaits && !isDone && !n.hasChannels:
		f.Got, f.Evidence = "another node waits to connect its channels, and this one has announced none", lastLine
	default:
		f.Verdict, f.Got, f.Remedy = record.Pass, "got through NCCL's initialization", ""
		f.Evidence = []record.Evidence{{From: "NCCL", Value: section.Shorten(n.progress)}}
	}
	if isDone || f.Verdict != record.Pass {
		return []record.Finding{f}
	}
	return []record.Finding{f, {
		ID: findingid.Launch, Node: n.name, Subject: "the rest of the job", Verdict: record.NA,
		Got: "the log shows neither results nor NCCL's shutdown", Evidence: lastLine,
	}}
}

// IsUnjudgedRest reports whether a finding says that a job started, and that its log does not show how it ended.
func IsUnjudgedRest(f record.Finding) bool { return f.ID == findingid.Launch && f.Verdict == record.NA }
