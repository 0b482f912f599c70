package straggler

// PairVerdict is the verdict on one matrix of pair bandwidths. Package coordinator/pairs produces it, and renderers
// draw it without judging the bandwidths again.
type PairVerdict struct {
	Title         string // of the table, if an input has several
	Bidirectional bool   // both directions ran at once, or the direction is unknown

	Passed    bool    // nothing in the table is slow or inconclusive
	Summary   string  // one sentence for the matrix's heading; may contain text from the input
	Typical   float64 // GB/s of a healthy pair
	SlowBelow float64 // GB/s below which a pair is slow
	Nodes     []SlowNode
}

// SlowNode is a node that was flagged, as a whole or for some of its ports.
type SlowNode struct {
	Index     int // in the table's nodes, which for measured pairs are the hosts of the results
	Sending   bool
	Receiving bool
}
