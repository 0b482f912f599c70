package ibdiag

import (
	"iter"
	"strconv"
	"strings"

	"busbw/reports/base/lazyregexp"
)

// Severity is the tag of a line of ibdiagnet.
type Severity string

// The severities of findings.
const (
	Error   Severity = "error"   // -E-
	Warning Severity = "warning" // -W-
)

// Message is an error or a warning of ibdiagnet.
type Message struct {
	Severity Severity
	Stage    string // "Speed / Width checks"; "" in an excerpt without headings
	Check    string // "Links Width Check"; "" if no line names it
	Place    string // the device or port, as printed: "gpu03/mlx5_2/P1"; "" if the message begins with none
	Peer     string // the other end, if the message is about a link
	Counter  string // the counter, if the message is about one that increased
	Text     string // without the tag and the places; "" if a check ended with this severity and printed no details
	Line     string
}

// Stage is a row of ibdiagnet's summary.
type Stage struct {
	Name             string
	Warnings, Errors int
}

// Diagnosis is the output of one run of ibdiagnet, or an excerpt of it. On a terminal ibdiagnet prints only some
// messages, so the summary may count more.
type Diagnosis struct {
	Messages []Message
	Summary  []Stage
}

var (
	// diagnetMark matches lines that only ibdiagnet prints. Other Mellanox tools use the same tags.
	diagnetMark = lazyregexp.New(`^(?:Running.*(?i:ibdiagnet)|-[IWE]- .*(?:finished (?:successfully|with (?:errors|warnings))$|<-->` +
		`|increased during the run|Stage\s+Warnings\s+Errors|Fabric Discover|/[UP]\d+ - |\bS[0-9a-f]{16}/N))`)
	// commandLine matches a shell prompt with a command.
	commandLine = lazyregexp.New(`^(?:\[?[\w.-]+@[^#$]*)?[#$] (?:sudo +)?([\w./-]+)`)

	diagnetMessage = lazyregexp.New(`^-([WE])-\s+(.+)`)
	diagnetVerdict = lazyregexp.New(`^(.*?)\s+finished with (?:errors|warnings)$`)
	// -I- Speed / Width checks     0     15
	diagnetStage = lazyregexp.New(`^-I-\s+(\S.*?)\s+(\d{1,9})\s+(\d{1,9})(?:\s+\D.*)?$`)
	diagnetTable = lazyregexp.New(`^-I-\s+Stage\s+Warnings\s+Errors`)
	// Link: gpu03/mlx5_2/P1<-->leaf1/U1/P9 - Unexpected actual link width 2x
	diagnetLink = lazyregexp.New(`^(?:Link:\s*)?(\S.*?)\s*<-->\s*(\S.*?)\s+-\s+(.+)`)
	// leaf1/U1/P9 - "port_rcv_errors" increased during the run (difference value=117,difference allowed threshold=1)
	diagnetPlace   = lazyregexp.New(`^([^\s/]+/\S+)\s+-\s+(.+)`)
	diagnetCounter = lazyregexp.New(`"(\w+)" increased during the run`)
)

// ParseDiagnet returns the runs of ibdiagnet in lines, in order, and ignores the output of other commands. It keeps
// every error and warning, whether it knows the form or not.
func ParseDiagnet(lines iter.Seq[string]) (runs []Diagnosis) {
	var p diagnetParser
	finish := func() {
		if p.marked {
			runs = append(runs, p.Diagnosis)
		}
		p = diagnetParser{}
	}
	total := 0
	for line := range lines {
		total++
		if total > 4*maxLinks {
			break
		}
		line = strings.TrimSpace(strings.TrimLeft(line, "> "))
		if m := commandLine.FindStringSubmatch(line); m != nil {
			finish()
			p.invoked = strings.Contains(line, "ibdiagnet")
			continue
		}
		if len(p.Summary) > 0 && strings.HasPrefix(line, "Running") {
			finish()
		}
		p.add(line)
	}
	finish()
	return runs
}

type diagnetParser struct {
	Diagnosis
	invoked      bool // the command line names ibdiagnet
	marked       bool // the lines are known to be ibdiagnet's
	inSummary    bool
	belowRuler   bool
	continues    bool // untagged lines belong to the last message
	stage, check string
}

// maxMessageBytes limits the text that untagged lines add to a message.
const maxMessageBytes = 400

func (p *diagnetParser) add(line string) {
	p.marked = p.marked || diagnetMark.MatchString(line)
	belowRuler, continues := p.belowRuler, p.continues
	p.belowRuler, p.continues = strings.HasPrefix(line, "-----"), false
	if m := diagnetMessage.FindStringSubmatch(line); m != nil {
		p.addMessage(m)
		p.marked = p.marked || p.invoked
		return
	}
	switch {
	case diagnetTable.MatchString(line):
		p.inSummary = true
	case strings.HasPrefix(line, "-I-"):
		p.check = ""
		if m := diagnetStage.FindStringSubmatch(line); m != nil && (p.inSummary || strings.Contains(line, "   ")) {
			warnings, _ := strconv.Atoi(m[2]) // at most nine digits
			errors, _ := strconv.Atoi(m[3])
			p.Summary = append(p.Summary, Stage{Name: m[1], Warnings: warnings, Errors: errors})
		}
	case line == "" || p.belowRuler:
	case belowRuler:
		p.stage, p.check, p.inSummary = line, "", false
	case continues && strings.ContainsAny(line, ":="): // a table of counters, for example
		p.continues = true
		if last := &p.Messages[len(p.Messages)-1]; len(last.Text) < maxMessageBytes {
			last.Text += "; " + strings.Join(strings.Fields(line), " ")
		}
	}
}

// addMessage adds the groups of diagnetMessage.
func (p *diagnetParser) addMessage(m []string) {
	msg := Message{Severity: Error, Stage: p.stage, Check: p.check, Text: m[2], Line: m[0]}
	if m[1] == "W" {
		msg.Severity = Warning
	}
	if verdict := diagnetVerdict.FindStringSubmatch(msg.Text); verdict != nil {
		p.check = verdict[1]
		msg.Check, msg.Text = p.check, ""
		p.Messages = append(p.Messages, msg)
		return
	}
	if link := diagnetLink.FindStringSubmatch(msg.Text); link != nil {
		msg.Place, msg.Peer, msg.Text = link[1], link[2], link[3]
	} else if place := diagnetPlace.FindStringSubmatch(msg.Text); place != nil {
		msg.Place, msg.Text = place[1], place[2]
	}
	if counter := diagnetCounter.FindStringSubmatch(msg.Text); counter != nil {
		msg.Counter = counter[1]
	}
	p.continues = msg.Place == ""
	if n := len(p.Messages); n > 0 && p.Messages[n-1].Text == "" && p.Messages[n-1].Severity == msg.Severity &&
		p.Messages[n-1].Check == msg.Check {
		p.Messages = p.Messages[:n-1] // the details replace the check's verdict
	}
	p.Messages = append(p.Messages, msg)
}
