package logs

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/hardware/completion"
	"busbw/reports/hardware/findingid"
	"busbw/reports/imports/nccllog"
	"busbw/reports/record"
	"busbw/worker/capture/section"
)

var commentLine = lazyregexp.New(`^\s*#`)

// CheckEvents finds asynchronous port events and harmful settings in NCCL's log and in job scripts.
func (j *Job) CheckEvents(s section.Section) (out []record.Finding) {
	const maxEvents = 64
	events := map[string]bool{}
	settings := map[nccllog.Setting]bool{}
	byPlugin, network := pluginSettings(s), commonNetwork(s)
	for _, l := range s.Lines {
		if event, ok := nccllog.ParseAsyncEvent(l); ok && !events[event] && len(events) < maxEvents {
			events[event] = true
			out = append(out, eventFinding(s.Node, event, l))
		}
	}
	for setting, line := range nccllog.Settings(s.Lines) {
		effect, harmful := nccllog.HarmfulSetting(setting.Name, setting.Value)
		if !harmful || settings[setting] {
			continue
		}
		settings[setting] = true
		f := record.Finding{
			ID: findingid.NCCLSetting, Node: s.Node, Subject: setting.Name, Verdict: record.NA,
			Got:      "set to " + record.RedactValue(setting.Name, setting.Value) + ": ",
			Evidence: []record.Evidence{{From: "setting", Value: section.Shorten(line)}},
		}
		switch {
		case nccllog.SettingRefuted(setting, byPlugin, network):
			f.Got += "normal with this network plugin"
		case !j.NCCL.MayDependOn(setting.Name):
			f.Got += "it cannot have slowed this test"
		default:
			f.Verdict, f.Got, f.Want, f.Remedy = record.Warn, f.Got+effect, "unset", "unset it and measure again before you suspect the hardware"
			f.Retry = record.Retry{Name: setting.Name}
		}
		out = append(out, f)
	}
	return out
}

// pluginSettings returns the variables that a network plugin set.
func pluginSettings(s section.Section) (names []string) {
	for _, l := range s.Lines {
		if name, ok := nccllog.ParsePluginSetting(l); ok && len(names) < section.MaxItems && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// commonNetwork returns the network that all of NCCL's processes chose, or "".
func commonNetwork(s section.Section) (common string) {
	for _, l := range s.Lines {
		if network, ok := nccllog.ParseNetwork(l); ok {
			if common != "" && network != common {
				return ""
			}
			common = network
		}
	}
	return common
}

func eventFinding(node, event, line string) record.Finding {
	f := record.Finding{
		ID: findingid.RDMAEvent, Node: node, Subject: "RDMA port", Verdict: record.Warn,
		Got: "asynchronous event during the run: " + section.Shorten(event), Want: "none",
		Evidence: []record.Evidence{{From: "NCCL", Value: section.Shorten(line)}},
		Remedy:   "check the port's state and its link_downed counter",
	}
	if host := nccllog.Host(line); host != "" {
		f.Subject = "RDMA port of " + host
	}
	if d, ok := nccllog.Diagnose(line); ok && d.ID == findingid.RDMAEvent {
		f.Verdict, f.Remedy = d.Verdict, d.Remedy
		f.Got = d.What + " (" + section.Shorten(event) + "), even if its counters are clean"
	}
	return f
}

// unnamedPeer stands for the peer of a message that names none.
const unnamedPeer = "an unnamed peer"

// lostPeer is a peer to which other ranks lost their connection.
type lostPeer struct {
	name      string
	reporters []string // the hosts that lost it
	line      string   // the first report
	secondary bool     // the first reporter had already failed to connect
}

// checkLostPeers finds the peers that other ranks lost. Only a rank's first failed
// completion is a cause; flush errors follow from it, and a local error says nothing about the peer.
func (j *Job) checkLostPeers(s section.Section) (out []record.Finding) {
	const maxPeers, maxReporters = 1024, 64
	var peers []*lostPeer
	byName := map[string]*lostPeer{}
	connectFailed := map[string]bool{}
	report := func(peer, host, line string) {
		if byName[peer] == nil && len(peers) < maxPeers {
			byName[peer] = &lostPeer{name: peer, line: line, secondary: connectFailed[host]}
			peers = append(peers, byName[peer])
		}
		if p := byName[peer]; p != nil && !slices.Contains(p.reporters, host) && len(p.reporters) < maxReporters {
			p.reporters = append(p.reporters, host)
		}
	}
	for _, l := range s.Lines {
		if commentLine.MatchString(l) {
			continue
		}
		if host := nccllog.Host(l); host != "" {
			connectFailed[host] = connectFailed[host] || section.ContainsAny(l, []string{"connection abort", "wrong type", "rong socket type"})
		}
		if host, peer, ok := nccllog.ParseClosedConnection(l); ok {
			report(peer, cmp.Or(host, "a rank"), l)
		}
		if c, ok := nccllog.ParseCompletion(l); ok && c.Failed() && !completion.IsLocal(c.Status) {
			report(cmp.Or(c.Peer, unnamedPeer), cmp.Or(c.Host, "a rank"), l)
		}
	}
	for _, p := range peers {
		out = append(out, p.finding(s.Node, j.NCCL))
	}
	return out
}

func (p *lostPeer) finding(node string, log *nccllog.Log) record.Finding {
	reporters := strings.Join(p.reporters, ", ")
	f := record.Finding{
		ID: findingid.PeerLost, Node: node, Subject: p.name, Verdict: record.Fail,
		Got: reporters + " lost the connection to " + p.name, Want: "every peer responds", Rank: record.LostPeer,
		Evidence: []record.Evidence{{From: reporters, Value: section.Shorten(p.line)}},
	}
	advice := ""
	if c, ok := nccllog.ParseCompletion(p.line); ok {
		status, _ := completion.Describe(c.Status)
		f.Got, advice = f.Got+fmt.Sprintf(": %s (status %d)", status, c.Status), log.Explain(c).Remedy
	}
	switch {
	case p.name == unnamedPeer:
		f.Remedy = "check the ports and their counters on all nodes of the job; on RoCE also the GID index and flow control"
	case p.secondary:
		f.Verdict = record.Unknown
		f.Got += "; probably a consequence of an earlier failure to connect"
	case isAddress(p.name):
		f.Remedy = "find the node with this address; if it logged nothing, check it first"
	default:
		f.Remedy = "check this node first: power, kernel log (out of memory, Xid) and processes; the other nodes' errors are consequences"
	}
	f.Remedy = strings.Trim(f.Remedy+"; "+advice, "; ")
	return f
}

func isAddress(s string) bool {
	_, err := netip.ParseAddr(s)
	return err == nil
}

// isQuoted reports whether a finding has the line as evidence.
func isQuoted(found []record.Finding, line string) bool {
	return slices.ContainsFunc(found, func(f record.Finding) bool {
		return slices.ContainsFunc(f.Evidence, func(e record.Evidence) bool { return e.Value == section.Shorten(line) })
	})
}

// OtherWarnings returns NCCL's warnings that found does not cover.
func (j *Job) OtherWarnings(s section.Section, found []record.Finding) (out []record.Finding) {
	if !s.Mentions("NCCL WARN") {
		return nil
	}
	warnings := nccllog.New()
	for i, l := range s.Lines {
		if strings.Contains(l, "NCCL WARN") {
			warnings.Parse([]byte(l), i+1)
		}
	}
	isAccountedFor := func(w nccllog.Quote) bool {
		d, isKnown := nccllog.Diagnose(w.Text)
		isJudged := isKnown && slices.ContainsFunc(found, func(f record.Finding) bool {
			return isOfCause(f.ID, d.ID) && f.Verdict != record.Pass
		})
		return isJudged && j.outcomeOf(s, w.Line-1) != undecided || explains(found, w.Text) ||
			isQuoted(found, s.Lines[w.Line-1]) || isQuoted(found, w.Text)
	}
	for _, w := range warnings.Warnings(isAccountedFor) {
		out = append(out, j.messageFinding(s.Node, w.Text, record.Warn, found))
	}
	return out
}

func hasFailure(found []record.Finding, id string) bool {
	return slices.ContainsFunc(found, func(f record.Finding) bool { return isOfCause(f.ID, id) && f.Verdict == record.Fail })
}

// messageFinding returns a finding about a message of NCCL. It names the usual cause, unless a finding has judged that cause.
func (j *Job) messageFinding(node, line string, verdict record.Verdict, found []record.Finding) record.Finding {
	guess := j.NCCL.Guess(node, line)
	f := record.Finding{ID: findingid.NCCLMessage, Node: node, Subject: "NCCL", Verdict: verdict,
		Got: "warning of unknown cause", Want: "no such message", Remedy: guess.Remedy, Retry: guess.Retry,
		Evidence: []record.Evidence{{From: "NCCL", Value: section.Shorten(line)}}}
	if verdict != record.Fail {
		f.Remedy = cmp.Or(j.NCCL.WarningRemedy(node, line), nccllog.UnknownRemedy(node))
	}
	d, ok := nccllog.Diagnose(line)
	if c, isCompletion := nccllog.ParseCompletion(line); isCompletion && c.Failed() {
		d.Cause, ok = j.NCCL.Explain(c), true
	}
	switch {
	case ok && !slices.ContainsFunc(found, func(other record.Finding) bool { return isOfCause(other.ID, d.ID) }):
		f.Got, f.Rank = d.What, d.Rank()
		if d.Remedy != "" {
			d.Advise(&f)
		}
	case verdict == record.Fail && node != "" && strings.Contains(line, "NCCL WARN"): // it says where the job failed
		f.Got, f.Rank = nccllog.EndedTheJob, record.Clue
	case verdict == record.Fail:
		f.Got, f.Rank = nccllog.EndedTheJob, record.Guess
	}
	f.Got += ": " + section.Shorten(nccllog.Message(line))
	return f
}
