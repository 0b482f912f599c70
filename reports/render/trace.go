package render

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"busbw/collectives"
	"busbw/reports/base/textfmt"
	"busbw/reports/record"
)

// TraceWriter writes consecutive timelines in Chrome's Trace Event Format, for Perfetto and chrome://tracing. Nodes
// appear as processes and ranks as threads. The output is usable after each timeline, because the format allows a
// missing closing bracket.
type TraceWriter struct {
	w      *bufio.Writer
	events int
	at     float64 // start of the next timeline, in seconds
	flowID int
	named  map[threadID]bool // nodes and ranks whose names were written
}

// TraceHead is a regular expression for the beginning of what a TraceWriter writes, with or without timelines.
const TraceHead = `^\[\n(\]\n$|\{"name":"process_name","ph":"M",[^{]*\{"name":"node )`

// NewTraceWriter returns a TraceWriter that writes to w.
func NewTraceWriter(w io.Writer) *TraceWriter {
	return &TraceWriter{w: bufio.NewWriter(w), named: map[threadID]bool{}}
}

// chromeEvent is an event of the Trace Event Format. Times are in µs.
type chromeEvent struct {
	Name     string         `json:"name"`
	Kind     string         `json:"ph"`
	At       float64        `json:"ts"`
	Duration float64        `json:"dur,omitempty"`
	Node     int            `json:"pid"`
	Rank     int            `json:"tid"`
	Cat      string         `json:"cat,omitempty"`
	ID       int            `json:"id,omitempty"`
	Bind     string         `json:"bp,omitempty"`
	Scope    string         `json:"s,omitempty"`
	Args     map[string]any `json:"args,omitempty"`
}

func (t *TraceWriter) writeEvent(e chromeEvent) error {
	text, err := json.Marshal(e)
	if err != nil {
		return fmt.Errorf("trace: %w", err)
	}
	begin := ",\n"
	t.events++
	if t.events == 1 {
		begin = "[\n"
	}
	t.w.WriteString(begin)
	if _, err = t.w.Write(text); err != nil {
		return fmt.Errorf("trace: %w", err)
	}
	return nil
}

// Write adds a timeline.
func (t *TraceWriter) Write(l record.Timeline) error {
	sent := map[rankPair][]sendPoint{} // in order of sending
	end := 0.0
	for i := range l.Lanes {
		lane := &l.Lanes[i]
		if err := t.writeNames(lane); err != nil {
			return err
		}
		for _, m := range lane.Moments {
			end = max(end, m.To)
			if sends(m) {
				key := rankPair{lane.Rank, m.Peer}
				sent[key] = append(sent[key], sendPoint{lane.Node, lane.Rank, m.From})
			}
		}
	}
	if err := t.writeEvent(chromeEvent{Name: textfmt.SanitizeCell(l.Title), Kind: "i", At: t.at * 1e6, Scope: "g",
		Node: l.Lanes[0].Node, Rank: l.Lanes[0].Rank}); err != nil {
		return err
	}
	for i := range l.Lanes {
		for _, m := range l.Lanes[i].Moments {
			if err := t.writeStep(&l.Lanes[i], m, sent); err != nil {
				return err
			}
		}
	}
	t.at += end + timelineGap.Seconds()
	return t.w.Flush()
}

// timelineGap separates two timelines.
const timelineGap = 50 * time.Microsecond

// sendPoint is where and when a message was sent.
type sendPoint struct {
	node, rank int
	at         float64
}

func sends(m record.TraceEvent) bool { return m.What == collectives.TraceSend && m.Bytes > 0 }

func receives(m record.TraceEvent) bool {
	return m.What == collectives.TraceReceive || m.What == collectives.TraceReduce
}

// writeNames writes the names of a node and a rank, once each.
func (t *TraceWriter) writeNames(l *record.RankTrace) error {
	node, rank := threadID{l.Node, -1}, threadID{l.Node, l.Rank}
	if !t.named[node] {
		t.named[node] = true
		if err := t.writeEvent(chromeEvent{Name: "process_name", Kind: "M", Node: l.Node,
			Args: map[string]any{"name": "node " + textfmt.SanitizeNode(l.Host)}}); err != nil {
			return err
		}
	}
	if t.named[rank] {
		return nil
	}
	t.named[rank] = true
	return t.writeEvent(chromeEvent{Name: "thread_name", Kind: "M", Node: l.Node, Rank: l.Rank,
		Args: map[string]any{"name": fmt.Sprintf("rank %d", l.Rank)}})
}

// writeStep writes an event. For a receive, it adds an arrow from the sender.
func (t *TraceWriter) writeStep(l *record.RankTrace, m record.TraceEvent, sent map[rankPair][]sendPoint) error {
	e := chromeEvent{Name: m.What, Kind: "X", At: (t.at + m.From) * 1e6, Duration: (m.To - m.From) * 1e6, Node: l.Node,
		Rank: l.Rank, Args: map[string]any{"step": m.Step}}
	if m.Peer >= 0 {
		e.Name += fmt.Sprintf(" rank %d", m.Peer)
	}
	if m.Chunk >= 0 {
		e.Args["chunk"] = m.Chunk
	}
	if m.Bytes > 0 {
		e.Args["bytes"] = m.Bytes
	}
	if err := t.writeEvent(e); err != nil {
		return err
	}
	key := rankPair{m.Peer, l.Rank}
	if !receives(m) || len(sent[key]) == 0 {
		return nil
	}
	from := sent[key][0]
	sent[key] = sent[key][1:]
	t.flowID++
	if err := t.writeEvent(chromeEvent{Name: "message", Cat: "message", Kind: "s", ID: t.flowID,
		At: (t.at + from.at) * 1e6, Node: from.node, Rank: from.rank}); err != nil {
		return err
	}
	return t.writeEvent(chromeEvent{Name: "message", Cat: "message", Kind: "f", Bind: "e", ID: t.flowID,
		At: (t.at + m.To) * 1e6, Node: l.Node, Rank: l.Rank})
}

// Close finishes the trace. It does not close the underlying writer.
func (t *TraceWriter) Close() error {
	if t.events == 0 {
		t.w.WriteString("[")
	}
	t.w.WriteString("\n]\n")
	return t.w.Flush()
}

// threadID identifies a rank of a node. Rank -1 is the node itself.
type threadID struct{ node, rank int }

// rankPair is the sender and the receiver of a message.
type rankPair struct{ from, to int }
