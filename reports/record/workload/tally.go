package workload

import (
	"maps"
	"math/bits"
	"slices"
)

// Limits of a Tally, which keep it under about 40 MiB.
const (
	maxRows     = 1 << 13
	maxCounters = 1 << 20 // one for each row and each GPU that has called it
)

// A GPU is any number that tells one GPU of a job from the others.
type GPU uint64

// A Tally counts the calls of each GPU in bounded memory. The zero value is ready to use.
//
// Mixtures of experts and inference have sizes without end. At its limits, a Tally therefore joins adjacent sizes of the series that
// has most, so that the other series stay exact.
type Tally struct {
	Uncounted int64 // calls for which there was no room even then

	series         map[Case]*series // by a case without size and calls
	rows, counters int
	isFull         bool // no sizes are left to join
}

// A series is the calls that differ only in size.
type series struct {
	precision int            // sizes share a row if they agree in this many leading bits
	rows      map[int64]*row // by those bits
}

// Precisions of a series.
const (
	exact    = 64
	finest   = 8 // of ranges: less than 1 % wide
	coarsest = 1 // a range for each power of two
)

type row struct {
	minBytes, maxBytes int64
	calls              map[GPU]int64
}

// IsEmpty reports whether no call has been counted.
func (t *Tally) IsEmpty() bool { return t.rows == 0 }

// Add counts c.Calls calls of a GPU.
func (t *Tally) Add(gpu GPU, c Case) {
	kind := Case{Op: c.Op, Dtype: c.Dtype, Ranks: c.Ranks, Nodes: c.Nodes}
	t.count(kind, c.Bytes, c.Bytes, gpu, c.Calls)
	t.shrink()
}

// Take moves the calls of another tally to t. Those of the same GPU add up.
func (t *Tally) Take(other *Tally) {
	for _, kind := range slices.SortedFunc(maps.Keys(other.series), compare) { // the order decides which sizes are joined
		s := other.series[kind]
		if own := t.seriesOf(kind); own != nil && s.precision < own.precision {
			t.coarsen(kind, s.precision)
		}
		t.countRows(kind, s.rows)
		t.shrink()
	}
	t.Uncounted += other.Uncounted
	*other = Tally{}
}

// Table returns the cases, the largest volume first. Each has the calls of its busiest GPU, because logs lose lines.
func (t *Tally) Table() (table Table) {
	for c, s := range t.series {
		for _, r := range s.rows {
			c.Bytes, c.MinBytes, c.Calls = r.maxBytes, 0, slices.Max(slices.Collect(maps.Values(r.calls)))
			if r.minBytes < r.maxBytes {
				c.MinBytes = r.minBytes
			}
			table = append(table, c)
		}
	}
	table.Sort()
	return table
}

// seriesOf returns a series, or nil if it is new and there is no room for it.
func (t *Tally) seriesOf(kind Case) *series {
	s := t.series[kind]
	if s != nil || len(t.series) >= maxRows {
		return s
	}
	if t.series == nil {
		t.series = map[Case]*series{}
	}
	s = &series{precision: exact, rows: map[int64]*row{}}
	t.series[kind] = s
	return s
}

// count adds the calls of a GPU. The sizes must belong to one row.
func (t *Tally) count(kind Case, minBytes, maxBytes int64, gpu GPU, calls int64) {
	s := t.seriesOf(kind)
	if s == nil {
		t.Uncounted += calls
		return
	}
	dropped := max(0, bits.Len64(uint64(maxBytes-1))-s.precision) // a power of two ends a range
	key := (maxBytes - 1) >> dropped << dropped
	r := s.rows[key]
	if r == nil && !(t.isFull && t.rows >= maxRows) {
		r = &row{minBytes: minBytes, maxBytes: maxBytes, calls: map[GPU]int64{}}
		s.rows[key] = r
		t.rows++
	}
	if r == nil || t.isFull && t.counters >= maxCounters && len(r.calls) > 0 && r.calls[gpu] == 0 {
		t.Uncounted += calls
		return
	}
	r.minBytes, r.maxBytes = min(r.minBytes, minBytes), max(r.maxBytes, maxBytes)
	before := len(r.calls)
	r.calls[gpu] += calls
	t.counters += len(r.calls) - before
}

// countRows adds rows, and empties them so that they are not in memory twice.
func (t *Tally) countRows(kind Case, rows map[int64]*row) {
	for key, r := range rows {
		for gpu, calls := range r.calls {
			t.count(kind, r.minBytes, r.maxBytes, gpu, calls)
		}
		delete(rows, key)
	}
}

// shrink joins sizes until t is within its limits, or full.
func (t *Tally) shrink() {
	for !t.isFull && (t.rows > maxRows || t.counters > maxCounters) {
		var largest Case
		most := 1
		for kind, s := range t.series {
			if s.precision > coarsest && (len(s.rows) > most || len(s.rows) == most && compare(kind, largest) < 0) {
				largest, most = kind, len(s.rows)
			}
		}
		if t.isFull = most == 1; !t.isFull {
			t.coarsen(largest, min(finest, t.series[largest].precision-1))
		}
	}
}

// coarsen lowers the precision of a series.
func (t *Tally) coarsen(kind Case, precision int) {
	s := t.series[kind]
	old := s.rows
	s.precision, s.rows = precision, map[int64]*row{}
	for _, r := range old {
		t.rows, t.counters = t.rows-1, t.counters-len(r.calls)
	}
	t.countRows(kind, old)
}
