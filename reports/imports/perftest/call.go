package perftest

import (
	"bytes"
	"cmp"
	"net/netip"
	"slices"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/imports/parser"
	"busbw/reports/imports/token"
)

const maxCalls = 1 << 17

var (
	promptHost = lazyregexp.New(`^(?:\(\S+\) )?\[?[\w.-]+@([\w.-]+)[: \]]`)
	remoteCall = lazyregexp.New(`\b(?:ssh|srun|pdsh|clush|mpirun|kubectl|oc) `)
	remoteHost = lazyregexp.New(`(?:\bssh(?: +-[oilpFJ] *\S+| +-[A-Za-z46]+)* +| -w +| --nodelist[= ])(?:[\w.-]+@)?(\w[\w.-]*) `)
	hostWord   = lazyregexp.New(`^(?:[A-Za-z][\w.-]*|\d+\.\d+\.\d+\.\d+)$`)
	wordOption = lazyregexp.New(`^(?:-[dcA]|--(?:ib-dev|connection|atomic_type|output|rate_units|rate_limit_type` +
		`|out_json_file|mmap|(?:bind_)?source_ip))$`)
)

// parseCall parses a command line, given the text before and after the program's name.
func parseCall(before, after string) *parser.PerfCall {
	c := &parser.PerfCall{Loop: strings.Contains(before, " do ")}
	host := promptHost
	if remoteCall.MatchString(before) { // the prompt belongs to a login node
		host = remoteHost
	}
	if m := host.FindStringSubmatch(before); m != nil && m[1] != "localhost" {
		c.Host = m[1]
	}
	if i := strings.IndexAny(after, "|;&>#"); i >= 0 {
		after = after[:i]
	}
	var peers []string
	last := ""
	for _, w := range strings.Fields(strings.ReplaceAll(after, "--ib-dev=", "-d ")) {
		w = strings.Trim(w, `"'`)
		switch {
		case !hostWord.MatchString(w):
		case last == "-d" || last == "--ib-dev":
			c.Device = w
		case !wordOption.MatchString(last):
			peers = append(peers, w)
		}
		last = w
	}
	if len(peers) == 1 && (c.Host != "" || strings.Contains(after, " -")) { // otherwise the line is a sentence
		c.Peer = peers[0]
	}
	return c
}

// caller is what the lines before a test show about its command.
type caller struct {
	call    *parser.PerfCall
	above   [3][]byte
	waiting bool
}

// remember keeps a line between tests.
func (c *caller) remember(t []byte) {
	if bytes.HasPrefix(t, []byte("* Waiting for client")) {
		c.waiting = true
	} else if len(t) < 200 && bytes.ContainsAny(t, "0123456789") {
		c.above = [3][]byte{c.above[1], c.above[2], append(c.above[0][:0], t...)}
	}
}

// setCall makes c the call of the next test.
func (s *reader) setCall(c *parser.PerfCall) {
	c.File = s.FileName()
	if c.Host == "" && !s.IsRank() && !s.SkipsHost(s.LineNo, s.Label) {
		c.Host = s.Label
	}
	s.caller.call = c
	if len(s.Calls) < maxCalls {
		s.Calls = append(s.Calls, c)
	} else {
		s.Warn(s.LineNo, "more than %d tests: the nodes of this test are not recorded", maxCalls)
	}
}

// nextCall returns the call of a test that begins.
func (s *reader) nextCall() *parser.PerfCall {
	switch c := s.caller.call; {
	case c != nil && c.Run == "":
	case c != nil && c.Loop:
		s.setCall(&parser.PerfCall{Host: c.Host, Peer: c.Peer, Loop: true})
	default:
		s.setCall(&parser.PerfCall{})
	}
	c := s.caller.call
	for _, line := range s.caller.above {
		if len(line) > 0 && len(c.Above) < 2*len(s.caller.above) {
			c.Above = append(c.Above, string(line))
		}
	}
	c.Server = c.Server || s.caller.waiting
	s.caller = caller{call: c}
	return c
}

// completeCall adds what the test printed to its call.
func (p *test) completeCall(run string) {
	c := p.call
	c.Run, c.Device, c.Queues = run, cmp.Or(p.info["device"], c.Device), p.queues
	if p.mixed || c.Server && c.Peer != "" { // a server in the background prints into the same text
		c.Server = false
		return
	}
	for i, end := range []string{"local_gid", "remote_gid"} {
		if a, err := netip.ParseAddr(p.info[end]); err == nil && !a.IsUnspecified() {
			c.Ports[i] = a.Unmap().String()
		} else if strings.Trim(p.lids[i], "0x") != "" {
			c.Ports[i] = c.Device + " " + p.lids[i] // each rail may be a subnet with its own LIDs
		}
	}
}

// parseCommand looks for a command line, which ends the previous test and names a following one without a title.
func (s *reader) parseCommand(t []byte) {
	p := s.open()
	if (p == nil || !p.inPreamble()) && (t[0] < '0' || t[0] > '9' || p != nil && !token.LooksLikeOutput(t)) {
		s.caller.remember(t)
	}
	if !contains(t, "ib_") {
		return
	}
	m := commandPattern.FindIndex(t)
	if m == nil {
		return
	}
	s.commandOp = string(t[m[0]+len("ib_") : m[1]])
	s.commandBidirectional = slices.ContainsFunc(bytes.Fields(t), func(w []byte) bool {
		return string(w) == "-b" || string(w) == "--bidirectional"
	})
	if p != nil && p.hasResult() {
		p.superseded = true
	}
	if len(t) < 1024 {
		s.setCall(parseCall(string(t[:m[0]]), string(t[m[1]:])))
	}
}
