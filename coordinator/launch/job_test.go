package launch

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"busbw/reports/testkit/goldentest"
)

// TestJobScripts runs testdata/job/*.txt. A line that begins with "> " is an input, and the lines below it are the
// Job's output:
//
//	> nodes HOST:RANKS …                        a new job
//	> AT ask KIND TIMEOUT
//	> AT ok NODE [SEQ]
//	> AT alive NODE [rank=R iter=I step=S arrived=N,… finished=N,…]
//	> AT failed|lost NODE [rank=R peer=P link=L step=S consequence]: TEXT
//	> AT tick | AT cancel
func TestJobScripts(t *testing.T) {
	files, err := filepath.Glob("testdata/job/*.txt")
	if err != nil || len(files) == 0 {
		t.Fatal("no scripts", err)
	}
	for _, name := range files {
		t.Run(strings.TrimSuffix(filepath.Base(name), ".txt"), func(t *testing.T) {
			want, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			got := runScript(t, string(want))
			if *goldentest.Update {
				if err := os.WriteFile(name, []byte(got), 0o644); err != nil {
					t.Fatal(err)
				}
			} else if got != string(want) {
				t.Errorf("%s: got\n%s", name, got)
			}
		})
	}
}

func runScript(t *testing.T, script string) string {
	var b strings.Builder
	var j *Job
	said := false // the verdict was printed
	for line := range strings.Lines(script) {
		line = strings.TrimRight(line, "\n")
		in, ok := strings.CutPrefix(line, "> ")
		if !ok {
			if line == "" || strings.HasPrefix(line, "#") {
				fmt.Fprintln(&b, line)
			}
			continue // an output line, which is regenerated
		}
		fmt.Fprintln(&b, line)
		words := strings.Fields(in)
		if words[0] == "nodes" {
			var nodes []Node
			for _, w := range words[1:] {
				host, ranks, _ := strings.Cut(w, ":")
				nodes = append(nodes, Node{Host: host, Ranks: parseInt(t, ranks)})
			}
			j, said = NewJob(nodes, DefaultTimeouts), false
			continue
		}
		for _, c := range runScriptLine(t, j, in) {
			fmt.Fprintf(&b, "  node %d: %s", c.Node, c.Kind)
			if c.Seq > 0 {
				fmt.Fprintf(&b, " #%d", c.Seq)
			}
			fmt.Fprintln(&b)
		}
		if answers, ok := j.Answers(); ok {
			fmt.Fprintf(&b, "  answers: %s\n", answers)
		}
		if err := j.Err(); err != nil && !said {
			fmt.Fprintf(&b, "  verdict: %v\n", err)
			said = true
		}
	}
	return b.String()
}

// runScriptLine feeds one script line to a job.
func runScriptLine(t *testing.T, j *Job, in string) []Command {
	head, text, _ := strings.Cut(in, ": ")
	words := strings.Fields(head)
	at, err := time.ParseDuration(words[0])
	if err != nil || len(words) < 2 {
		t.Fatalf("script: %q: %v", in, err)
	}
	switch words[1] {
	case "ask":
		limit, err := time.ParseDuration(words[3])
		if err != nil {
			t.Fatal(err)
		}
		return j.Ask(at, words[2], limit)
	case "tick":
		return j.Tick(at)
	case "cancel":
		return j.Cancel(at, errors.New("interrupted"))
	}
	e := Event{Kind: words[1], Node: parseInt(t, words[2])}
	switch e.Kind {
	case EventOK:
		e.Seq, e.Body = j.seq, []byte(words[2])
		if len(words) > 3 {
			e.Seq = uint64(parseInt(t, words[3]))
		}
	case EventAlive:
		if len(words) > 3 {
			e.Progress = &Progress{}
		}
	default:
		e.Error = &Fault{Rank: -1, Peer: -1, Text: text}
	}
	for _, w := range words[3:] {
		key, value, _ := strings.Cut(w, "=")
		switch {
		case key == "consequence":
			e.Error.Consequence = true
		case key == "link":
			e.Error.Link = value
		case key == "peer":
			e.Error.Peer = parseInt(t, value)
		case e.Progress != nil:
			switch key {
			case "rank":
				e.Progress.Rank = parseInt(t, value)
			case "iter":
				e.Progress.Iteration = parseInt(t, value)
			case "step":
				e.Progress.Step = parseInt(t, value)
			case "arrived":
				e.Progress.Arrived = parseCounts(t, value)
			case "finished":
				e.Progress.Finished = parseCounts(t, value)
			}
		case key == "rank":
			e.Error.Rank = parseInt(t, value)
		case key == "step":
			e.Error.Chain = "step " + value
		}
	}
	return j.Step(at, e)
}

func parseCounts(t *testing.T, s string) (all []int64) {
	for n := range strings.SplitSeq(s, ",") {
		all = append(all, int64(parseInt(t, n)))
	}
	return all
}

func parseInt(t *testing.T, s string) int {
	n, err := strconv.Atoi(s)
	if err != nil {
		t.Fatalf("script: %v", err)
	}
	return n
}

// A runner's text cannot put control characters on the terminal.
func TestFailureIsOneLine(t *testing.T) {
	f := &Failure{Fault: Fault{Node: 7, Rank: 1, Peer: 99,
		Link: "a\x1b[31m", Remedy: "x\ny", Text: "a\r\nb\x00\u202ec" + strings.Repeat("z", 9000)}, Suspect: -1}
	got := f.Error()
	if strings.ContainsAny(got, "\n\r\x00\x1b\u202e") || len(got) > 2500 {
		t.Errorf("%d bytes: %.100q", len(got), got)
	}
}

func TestOutagesAreNotAwake(t *testing.T) {
	const from, to, end = 2 * time.Second, 6 * time.Second, 10 * time.Second
	for _, c := range []struct {
		name      string
		silent    int // nodes
		suspended bool
		want      time.Duration
	}{
		{"no outage", 0, false, 10 * time.Second},
		{"one node is cut off", 1, false, 7 * time.Second},
		{"all are cut off", 3, false, 7 * time.Second},
		{"the coordinator is suspended", 3, true, 6 * time.Second},
	} {
		j := NewJob(make([]Node, 3), DefaultTimeouts)
		for at := AliveInterval; at <= end; at += AliveInterval {
			inOutage := at > from && at < to
			if inOutage && c.suspended {
				continue
			}
			j.Tick(at)
			for node := range 3 {
				if !inOutage || node >= c.silent {
					j.Step(at, Event{Node: node, Kind: EventAlive})
				}
			}
		}
		if j.Awake() != c.want || j.Err() != nil {
			t.Errorf("%s: awake for %s, expected %s; error %v", c.name, j.Awake(), c.want, j.Err())
		}
	}
}
