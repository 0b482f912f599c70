// Package nccllog parses NCCL's debug log (NCCL_DEBUG) and knows the causes of the errors with which jobs fail.
//
// [Log] collects what a log shows about a job. [Diagnose] looks a line up in the table of causes, which also covers
// launchers, drivers and RDMA libraries. [HarmfulSetting] knows the variables that disable a fast path.
// busbw import, busbw check and the NCCL engine all use this package, so they explain a line in the same way.
//
// This package is not API. Other programs use package reports.
package nccllog

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"busbw/reports/lazyregexp"
)

// Limits on what a Log keeps, whatever the length of its input.
const (
	maxKept      = 64 // warnings, transports and NICs
	maxVariables = 256
	maxQuote     = 300  // bytes of a line
	maxExamined  = 2000 // bytes of a line
	maxShown     = 5    // findings for warnings, and for hints
)

// Log is what NCCL's own lines show about a job. The zero value is not usable; call [New].
type Log struct {
	Version    string            // of NCCL
	OFIVersion string            // of aws-ofi-nccl
	LastHost   string            // host that wrote the last line
	Env        map[string]string // variables that NCCL read since EndJob

	settings map[string]Quote // variables in the whole log
	network  Quote            // "IB", "Socket" or the name of a plugin
	channels map[string]int   // number of channels by transport, such as "NET/IB/0/GDRDMA"
	gdr      GPUDirect
	noNVLS   bool

	job                        job
	crowded                    crowding // the worst of all jobs
	tuner, tunerAsked, noTuner Quote    // the plugin in use, the one requested, and a line that says that there is none

	// Evidence that refutes findings.
	setByPlugin []string
	initialized bool // a communicator
	hasRows     bool
	finished    bool

	// Line numbers for evidence.
	channelsLine, noGDRLine, nvlsLine int

	warnings        []warning // distinct, in order
	droppedWarnings int
	hints           []hint     // one for each cause
	skipHints       bool       // they are costly to find, and only findings need them
	completion      Quote      // the first failed work request
	cause           *Diagnosis // the first known cause of a failure
	causeQuote      Quote
}

// Quote is a text from a log with its line number. Line is 0 if the text does not come from a line.
type Quote struct {
	Text string
	Line int
}

func quote(text []byte, line int) Quote {
	return Quote{strings.TrimSpace(string(text[:min(len(text), maxQuote)])), line}
}

type warning struct {
	Quote
	cause     *Cause // nil if unknown
	object    string // of its Diagnosis
	libfabric bool   // it comes from the libfabric plugin
}

// New returns an empty Log.
func New() *Log {
	return &Log{Env: map[string]string{}, settings: map[string]Quote{}, channels: map[string]int{}}
}

// Parse consumes the part of a line that NCCL wrote, and returns the part that another program wrote.
// That is the whole line, nothing, or the start of a row that NCCL interrupted. number is the line's number.
func (l *Log) Parse(line []byte, number int) (rest []byte) {
	head, level, message := split(line)
	switch level {
	case "":
		return line
	case levelTrace:
		return nil
	}
	rest = l.parseHead(head)
	if level == levelWarn {
		l.parseWarning(line[len(rest):], number)
		l.parseLibfabricError(message)
	} else if !l.parseInfo(message, number) {
		l.parseHint(line[len(rest):], number)
	}
	return rest
}

const (
	levelWarn  = "WARN "
	levelInfo  = "INFO "
	levelTrace = "TRACE "
)

// split splits "host:pid:tid [0] NCCL INFO message" around its level, which is empty for any other line.
func split(line []byte) (head []byte, level string, message []byte) {
	after, bare := bytes.CutPrefix(line, []byte("NCCL ")) // quoted without host and process
	if !bare {
		var ok bool
		if head, after, ok = bytes.Cut(line, []byte(" NCCL ")); !ok {
			return nil, "", nil
		}
	}
	for _, level := range [...]string{levelInfo, levelWarn, levelTrace} {
		if len(after) >= len(level) && string(after[:len(level)]) == level {
			return head, level, after[len(level):]
		}
	}
	return nil, "", nil
}

// parseHead records the host in "host:pid:tid [device]" and returns the text before it, if that contains a digit.
func (l *Log) parseHead(head []byte) (before []byte) {
	end := bytes.LastIndex(head, []byte(" ["))
	if end < 0 {
		return nil
	}
	start := bytes.LastIndexAny(head[:end], " \t") + 1
	host := head[start:end]
	for range 2 { // the thread and process ids
		if i := bytes.LastIndexByte(host, ':'); i > 0 {
			host = host[:i]
		}
	}
	if i := bytes.LastIndexByte(host, '>'); i >= 0 { // the end of mpirun's tag
		host = bytes.TrimPrefix(host[i+1:], []byte(":"))
	}
	if string(host) != l.LastHost && len(host) < 256 {
		l.LastHost = string(host)
	}
	if !bytes.ContainsAny(head[:start], "0123456789") {
		return nil
	}
	return head[:start]
}

func (l *Log) parseWarning(line []byte, number int) {
	w := warning{Quote: quote(line, number), libfabric: bytes.Contains(line, []byte("NET/OFI "))}
	if l.completion.Text == "" {
		if _, ok := ParseCompletion(w.Text); ok {
			l.completion = w.Quote
		}
	}
	switch {
	case len(l.warnings) == maxKept:
		l.droppedWarnings++
	case !slices.ContainsFunc(l.warnings, func(old warning) bool { return old.Text == w.Text }):
		d := l.diagnose(line, number)
		w.cause, w.object = d.Cause, d.Object
		l.warnings = append(l.warnings, w)
	}
}

// Observe looks for the cause of a failure in a line that NCCL did not write, such as a launcher's error.
func (l *Log) Observe(line []byte, number int) {
	if l.cause == nil {
		l.diagnose(line, number)
	}
}

// diagnose returns the diagnosis of a line, which may have no cause, and records it if it is the log's first failure.
func (l *Log) diagnose(line []byte, number int) Diagnosis {
	d, ok := Diagnose(string(line[:min(len(line), maxExamined)]))
	if !ok {
		return d
	}
	if l.cause == nil && d.Fatal() {
		l.cause, l.causeQuote = &d, quote(line, number)
	}
	if l.job.cause == nil && d.Fatal() {
		l.job.cause = d.Cause
	}
	return d
}

var (
	ofiVersion     = lazyregexp.New(`(?:Using|Initializing) aws-ofi-nccl ([\w.+-]{1,80})`)
	libraryVersion = lazyregexp.New(`\b(NCCL|RCCL) version\s*:?\s*(\d[\w.+-]*)`)
)

// parseInfo reports whether a message of level INFO is one of those that describe the job.
func (l *Log) parseInfo(message []byte, number int) bool {
	if bytes.HasPrefix(message, []byte("Channel ")) {
		l.parseChannel(message, number)
		return true
	}
	if l.parseAffinity(message, number) {
		return true
	}
	l.parseTuner(message, number)
	l.noteAlgorithm(message)
	if name, value, ok := parseSetting(message); ok {
		l.set(name, Quote{value, number})
		return true
	}
	if bytes.Contains(message, []byte("Using network ")) {
		if name, ok := ParseNetwork(string(message)); ok {
			l.network = Quote{name, number}
		}
		return true
	}
	if bytes.HasPrefix(message, []byte("NET/")) && bytes.Contains(message, []byte("NCCL_")) {
		name, ok := ParsePluginSetting(string(message))
		if ok && len(l.setByPlugin) < maxKept && !slices.Contains(l.setByPlugin, name) {
			l.setByPlugin = append(l.setByPlugin, name)
		}
	}
	switch {
	case bytes.Contains(message, []byte("GPU Direct RDMA ")):
		if l.gdr.parseDecision(l.LastHost, message) {
			l.noGDRLine = number
		}
	case bytes.Contains(message, []byte(" nvls channels")):
		l.noNVLS = bytes.Contains(message, []byte(" 0 nvls"))
		l.nvlsLine = number
	case bytes.HasPrefix(message, []byte("NET/OFI ")) && ofiVersion.Match(message):
		l.OFIVersion = string(ofiVersion.FindSubmatch(message)[1])
	case bytes.HasPrefix(message, []byte("NET/OFI ")) && providerPattern.Match(message):
		l.job.provider = string(providerPattern.FindSubmatch(message)[1])
	case bytes.Contains(message, []byte("NCCL version ")):
		if _, version, ok := ParseVersion(message); ok && len(version) < 80 {
			l.Version = version
		}
	default:
		return false
	}
	return true
}

// parseChannel counts a line such as "Channel 00/0 : 0[0] -> 1[1] via P2P/CUMEM/read".
func (l *Log) parseChannel(message []byte, number int) {
	i := bytes.LastIndex(message, []byte(" via "))
	if i < 0 {
		return
	}
	via := message[i+len(" via "):]
	l.gdr.addChannel(l.LastHost, via, number)
	transport, _, _ := bytes.Cut(via, []byte(" "))
	transport, _, _ = bytes.Cut(transport, []byte("("))
	if n, ok := l.channels[string(transport)]; ok || len(l.channels) < maxKept {
		l.channels[string(transport)] = n + 1
	}
	if l.channelsLine == 0 {
		l.channelsLine = number
	}
}

// SetEnv records a variable that is known from another source than the log.
func (l *Log) SetEnv(name, value string) { l.set(name, Quote{Text: value}) }

func (l *Log) set(name string, value Quote) {
	if len(l.settings) < maxVariables {
		l.Env[name] = value.Text
		l.settings[name] = value
	}
}

// SetFinished records that every job in the log ran to its end, which refutes the warnings that claim otherwise.
func (l *Log) SetFinished() { l.finished = true }

// SetHasRows records that a job in the log printed results.
func (l *Log) SetHasRows() { l.hasRows = true }

// FirstWarning returns NCCL's first warning, or "".
func (l *Log) FirstWarning() string {
	if len(l.warnings) == 0 {
		return ""
	}
	return l.warnings[0].Text
}

// FailedCompletion returns the first warning about a failed RDMA work request, or "".
func (l *Log) FailedCompletion() string { return l.completion.Text }

// FirstCause returns the first known cause of a failure and the line that shows it.
func (l *Log) FirstCause() (d Diagnosis, line Quote, ok bool) {
	if l.cause == nil {
		return Diagnosis{}, Quote{}, false
	}
	return *l.cause, l.causeQuote, true
}

// channelsVia returns the number of channels that use a transport: "NET", "SHM" or "P2P".
func (l *Log) channelsVia(transport string) (count int) {
	for name, n := range l.channels {
		if name == transport || strings.HasPrefix(name, transport+"/") {
			count += n
		}
	}
	return count
}

// Link returns the transports between nodes in the form of a record's link, such as "net/ib/gdrdma", or "" if unknown.
func (l *Log) Link() string {
	var links []string
	for transport := range l.channels {
		if !strings.HasPrefix(transport, "NET/") {
			continue
		}
		parts := strings.Split(transport, "/")
		link := "net/" + strings.ToLower(parts[1])
		if parts[len(parts)-1] == "GDRDMA" {
			link += "/gdrdma"
		}
		links = append(links, link)
	}
	if len(links) == 0 && l.network.Text != "" {
		return "net/" + strings.ToLower(l.network.Text)
	}
	slices.Sort(links)
	return strings.Join(slices.Compact(links), "+")
}

// ParseVersion parses "NCCL version 2.28.3+cuda12.8". library is "NCCL" or "RCCL".
func ParseVersion(line []byte) (library, version string, ok bool) {
	m := libraryVersion.FindSubmatch(line)
	if m == nil {
		return "", "", false
	}
	return string(m[1]), string(m[2]), true
}

// FormatVersion formats NCCL's version code: 22803 is 2.28.3, and 2304 was 2.3.4.
func FormatVersion(code int64) string {
	major := int64(10000)
	if code < major {
		major = 1000
	}
	return fmt.Sprintf("%d.%d.%d", code/major, code%major/100, code%100)
}
