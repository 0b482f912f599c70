package nccllog

import (
	"cmp"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/imports/lineprefix"
)

// This file parses single lines, whatever their prefix.

var (
	asyncEventPattern   = lazyregexp.New(`(?:Got (?:non-fatal )?async (?:error )?event|async fatal event(?: on [^:]*)?) ?:? ?(.*)$`)
	closedPattern       = lazyregexp.New(`Connection closed by remote peer (\S+?)<`)
	completionPattern   = lazyregexp.New(`Got completion (?:from peer ([\w:.%-]+)(?:<\d+>)? )?.*?with (?:status=|error )(?:\w+\()?(\d{1,3})`)
	communicatorPattern = lazyregexp.New(`\bn[Rr]anks (\d{1,7})(?: nNodes (\d+))?`)
)

func originOf(line string) lineprefix.Origin {
	if !strings.Contains(line, " NCCL ") { // spares a copy
		return lineprefix.Origin{}
	}
	head, _, _ := split([]byte(line))
	return lineprefix.ParseOrigin(head, "")
}

// IsMessage reports whether NCCL wrote a line, or the end of it.
func IsMessage(line string) bool {
	if !strings.Contains(line, "NCCL ") { // spares a copy
		return false
	}
	_, level, _ := split([]byte(line))
	return level != ""
}

// Host returns the host that wrote one of NCCL's lines, or "" for any other line.
func Host(line string) string { return string(originOf(line).Host) }

// Process returns "host:pid" for one of NCCL's lines, and "" for any other.
func Process(line string) string { return string(originOf(line).Process) }

// Message returns the message of one of NCCL's lines, and any other line as it is.
func Message(line string) string {
	_, _, message := split([]byte(line))
	return cmp.Or(string(message), line)
}

// ParseAsyncEvent returns the asynchronous event of an RDMA port that a line reports, such as "port error".
func ParseAsyncEvent(line string) (event string, ok bool) {
	if m := asyncEventPattern.FindStringSubmatch(line); m != nil {
		return m[1], true
	}
	return "", false
}

// ParseClosedConnection parses a line in which host reports that peer closed a socket.
func ParseClosedConnection(line string) (host, peer string, ok bool) {
	if m := closedPattern.FindStringSubmatch(line); m != nil {
		return Host(line), m[1], true
	}
	return "", "", false
}

// Completion is a failed RDMA work request.
type Completion struct {
	Host, Peer string // empty if the line does not name them
	Status     int    // enum ibv_wc_status; see package reports/hardware/completion
}

// ParseCompletion parses a line that reports a failed work request.
func ParseCompletion(line string) (c Completion, ok bool) {
	m := completionPattern.FindStringSubmatch(line)
	if m == nil {
		return Completion{}, false
	}
	status, err := strconv.Atoi(m[2])
	return Completion{Host(line), m[1], status}, err == nil
}

// Failed reports whether the request itself failed. Those that are flushed only follow from such a failure.
func (c Completion) Failed() bool {
	const success, flushed = 0, 5
	return c.Status != success && c.Status != flushed
}

const initComplete = "Init COMPLETE"

// ParseCommunicator returns the size of the communicator that a line describes. nodes is 0 if the line lacks it.
func ParseCommunicator(line string) (ranks, nodes int, ok bool) {
	m := communicatorPattern.FindStringSubmatch(line)
	if m == nil {
		return 0, 0, false
	}
	ranks, _ = strconv.Atoi(m[1])
	nodes, _ = strconv.Atoi(m[2])
	return ranks, nodes, true
}
