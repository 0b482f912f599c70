package record

// Timeline is the trace of one execution of an operation on all ranks.
type Timeline struct {
	Title string
	Lanes []RankTrace
}

// RankTrace holds the events of one rank, in order.
type RankTrace struct {
	Node    int
	Host    string
	Rank    int // global
	Moments []TraceEvent
}

// TraceEvent is one step or wait of a rank.
type TraceEvent struct {
	What  string  `json:"w"`           // "combine", "send to", "wait for" …
	Peer  int     `json:"p"`           // global rank; −1 if there is none
	Chunk int     `json:"c"`           // −1 for none or several
	Step  int     `json:"s"`           // schedule steps completed after the event
	Bytes int64   `json:"b,omitempty"` // bytes moved
	From  float64 `json:"f"`           // seconds after the agreed start
	To    float64 `json:"t"`
}
