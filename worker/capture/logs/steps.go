package logs

import (
	"cmp"

	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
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
	initializing map[string]string // by GPU, the start of a communicator that is not complete yet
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
	n.lastStep, n.hasChannels = step, n.hasChannels || step != nccllog.Initializing && step != nccllog.Initialized
	id := nccllog.Process(line)
	p := n.processes[id]
	if p == nil {
		p = &process{connecting: map[string]string{}, initializing: map[string]string{}}
		n.processes[id] = p
	}
	switch step {
	case nccllog.Initializing:
		p.initializing[gpu] = line
	case nccllog.Connecting, nccllog.MaybeConnecting:
		if step == nccllog.Connecting || !p.hasAnnounced { // a job usually begins with a collective
			p.connecting[gpu] = cmp.Or(p.connecting[gpu], line)
		}
		p.hasAnnounced = true
	default:
		n.progress, p.hasRun = cmp.Or(n.progress, line), true
		delete(p.connecting, gpu)
		delete(p.initializing, gpu)
	}
	if p.isDone = hasResults || step == nccllog.ShutDown; p.isDone {
		clear(p.connecting)
		clear(p.initializing)
	}
}

// openSteps is what the processes of a node began and did not finish.
type openSteps struct {
	channel      string // the line of one that did not connect
	communicator string // the first line of one that was not initialized
	isLater      bool   // such a communicator is not the first of its process
	isDone       bool   // all processes reached their end
}

func (n *jobNode) openSteps() openSteps {
	open := openSteps{isDone: true}
	for _, p := range n.processes {
		if !p.hasRun && n.lastStep == nccllog.ShutDown { // an excerpt: no rank gets that far while another still initializes
			continue
		}
		open.isDone = open.isDone && p.isDone
		for _, line := range p.connecting {
			open.channel = min(cmp.Or(open.channel, line), line)
		}
		for _, line := range p.initializing {
			open.communicator, open.isLater = min(cmp.Or(open.communicator, line), line), open.isLater || p.hasRun
		}
	}
	return open
}

// waits says where any node of a job stopped after it had got through the initialization. The node at fault is the one that
// never joins, and its own log looks healthy.
type waits struct{ forChannels, forCommunicator bool }

func waitsOf(nodes []*jobNode) (w waits) {
	for _, n := range nodes {
		open := n.openSteps()
		w.forChannels = w.forChannels || n.progress != "" && open.channel != ""
		w.forCommunicator = w.forCommunicator || open.isLater
	}
	return w
}

// findings returns how far the node got, and what the log leaves open.
func (n *jobNode) findings(peers waits) []record.Finding {
	open := n.openSteps()
	f := record.Finding{
		ID: findingid.Launch, Node: n.name, Subject: "the job", Verdict: record.Unknown,
		Remedy: "pass the whole log, with NCCL_DEBUG=INFO (NCCL_DEBUG_SUBSYS, if set, needs INIT); " +
			"if it ends there, the job hung or is still starting",
	}
	lastLine := []record.Evidence{{From: "NCCL's last line", Value: section.Shorten(n.lastMessage)}}
	switch {
	case n.progress == "":
		f.Got, f.Evidence = "the log shows neither the end of NCCL's initialization nor results", lastLine
	case open.channel != "":
		f.Got = "NCCL announced channels, but the log does not show that they connected"
		f.Evidence = []record.Evidence{{From: "NCCL", Value: section.Shorten(open.channel)}}
	case open.communicator != "":
		f.Got = "NCCL began to initialize a communicator, but the log does not show that it completed"
		f.Evidence = []record.Evidence{{From: "NCCL", Value: section.Shorten(open.communicator)}}
	case peers.forCommunicator && !open.isDone:
		f.Got, f.Evidence = "another node waits to initialize a communicator, and may be waiting for this one", lastLine
	case peers.forChannels && !open.isDone && !n.hasChannels:
		f.Got, f.Evidence = "another node waits to connect its channels, and this one has announced none", lastLine
	default:
		f.Verdict, f.Got, f.Remedy = record.Pass, "got through NCCL's initialization", ""
		f.Evidence = []record.Evidence{{From: "NCCL", Value: section.Shorten(n.progress)}}
	}
	if open.isDone || f.Verdict != record.Pass {
		return []record.Finding{f}
	}
	return []record.Finding{f, {
		ID: findingid.Launch, Node: n.name, Subject: "the rest of the job", Verdict: record.NA,
		Got: "the log shows neither results nor NCCL's shutdown", Evidence: lastLine,
	}}
}

// IsUnjudgedRest reports whether a finding says that a job started, and that its log does not show how it ended.
func IsUnjudgedRest(f record.Finding) bool { return f.ID == findingid.Launch && f.Verdict == record.NA }
