package nccltests

import (
	"bytes"
	"slices"
	"strings"

	"busbw/reports/imports/token"
	"busbw/reports/record"
)

// The halves of a row.
const (
	outOfPlace = iota
	inPlace
)

// half is the out-of-place or the in-place half of a row.
type half struct {
	present    bool
	time       token.Number // µs; ms in the layout of 2017
	alg, bus   token.Number // GB/s
	wrong      token.Number // number of elements; the largest difference in old layouts
	iterations *iterations  // nil unless per-iteration times were printed
}

// iterations holds the per-iteration times of a half.
type iterations struct {
	min, max, p99 token.Number // µs
	samples       []float64    // seconds; only JSON reports list them
}

// row is a row of the result table.
type row struct {
	line            int
	summariesBefore int // summaries that were printed before it in its block
	label           string
	size, count     int64
	dtype           string
	redop           string
	root            int64 // -1 if there is none
	iterations      int64 // 0 means as in the banner
	halves          [2]half
	tuning          map[string]string // algorithm, protocol and channels, for a record's Effective
	touching        bool              // some of its numbers had no blank between them
}

// layout describes the columns of a table.
type layout struct {
	leading    []string   // columns before the first half: any label columns, then size, count, type, redop, root
	halves     [][]string // columns of each half
	trailing   []string   // columns after the last half, such as those of -S and -U
	ms         bool       // times are in ms
	delta      bool       // the last column of a half is the largest difference, not a count
	headerless bool       // there was no header, so the number of tokens decides

	dtype, redop string // of the previous row, to share the strings
}

// headerWords is the set of known column names.
var headerWords = map[string]bool{"size": true, "bytes": true, "count": true, "N": true, "type": true, "redop": true,
	"op": true, "root": true,
	"time": true, "cputime": true, "algbw": true, "busbw": true, "#wrong": true, "wrong": true, "error": true, "res": true,
	"i_min": true, "i_max": true, "i_p99": true, "i_cv%": true, "copybw": true, "timestamp": true, "algo": true, "proto": true,
	"nchannels": true}

// parseHeader parses the line of column names. ok is false for any other line.
func parseHeader(f [][]byte) (l layout, ok bool) {
	isSize := func(w []byte) bool { return bytes.Contains(w, []byte("size")) || bytes.Contains(w, []byte("bytes")) }
	if !slices.ContainsFunc(f, isSize) { // most lines, which need no copy of their words
		return l, false
	}
	var names []string
	known := 0
	for i, w := range f {
		if string(w) == "#" { // anything before it is an unknown prefix
			names, known = names[:0], 0
			continue
		}
		n := strings.TrimSuffix(string(w), ",")
		if i == 0 && n != "#wrong" {
			n = strings.TrimPrefix(n, "#")
		}
		names = append(names, n)
		if headerWords[n] {
			known++
		}
	}
	has := func(name string) bool { return slices.Contains(names, name) }
	if known < 4 || !has("algbw") && !has("time") && !has("cputime") || !has("size") && !has("bytes") {
		return l, false
	}
	l.ms = has("bytes") && has("res")
	l.delta = has("error") || has("res")
	l.addColumns(names)
	return l, true
}

func (l *layout) addColumns(names []string) {
	for i, n := range names {
		isLastHalf := len(l.halves) > 0 && !slices.Contains(names[i:], "busbw") && !slices.Contains(names[i:], "time")
		isExtra := isLastHalf && (!headerWords[n] || tuningKeys[n] != "") && !slices.Contains(l.halves[0], n)
		switch {
		case n == "time" || n == "cputime":
			l.halves = append(l.halves, []string{n})
		case isLastHalf && strings.HasPrefix(n, "timestamp"):
			l.trailing = append(l.trailing, "date", "time of day")
		case strings.HasPrefix(n, "timestamp") || strings.HasPrefix(n, "("):
		case isExtra || len(l.trailing) > 0:
			l.trailing = append(l.trailing, n)
		case len(l.halves) == 0:
			l.leading = append(l.leading, n)
		default:
			l.halves[len(l.halves)-1] = append(l.halves[len(l.halves)-1], n)
		}
	}
}

// noHeader returns the layout for rows whose header is missing.
func noHeader() layout { return layout{headerless: true} }

// rowMatch is the result of parsing a line as a row.
type rowMatch int

const (
	notRow     rowMatch = iota
	partialRow          // the beginning of a row
	wholeRow
)

// parseRow parses the tokens of a line. It skips text before the size unless the header has a column for it.
func (l *layout) parseRow(f [][]byte) (r row, match rowMatch) {
	at := token.TypeIndex(f)
	if at < 2 {
		if at < 0 && len(f) == 2 && !l.headerless { // truncated within the first columns
			_, isSize := token.Int(f[0])
			if _, isCount := token.Int(f[1]); isSize && isCount {
				return r, partialRow
			}
		}
		return r, notRow
	}
	var ok1, ok2 bool
	r.size, ok1 = token.Int(f[at-2])
	r.count, ok2 = token.Int(f[at-1])
	if !ok1 || !ok2 || r.size < 0 || r.count < 0 {
		return r, notRow
	}
	if own := l.labelColumns(); own > 0 && at-2 >= own {
		r.label = string(bytes.Join(f[at-2-own:at-2], []byte(" ")))
	}
	r.dtype, r.root = intern(f[at], l.dtype), -1
	rest := dropTimestamp(f[at+1:])
	if len(rest) > 0 && isWord(rest[0]) {
		r.redop = intern(rest[0], l.redop)
		rest = rest[1:]
	}
	if len(l.trailing) > 0 {
		rest, r.tuning = l.cutTrailing(rest)
	}
	width, rooted, fits := l.shape(len(rest))
	if !fits {
		if len(rest) > l.maxTokens() {
			return r, notRow
		}
		return r, partialRow
	}
	if rooted {
		root, ok := token.Int(rest[0])
		if !ok {
			return r, notRow
		}
		if root >= 0 {
			r.root = root
		}
		rest = rest[1:]
	}
	l.dtype, l.redop = r.dtype, r.redop
	for h := 0; h*width < len(rest); h++ {
		place := h
		if len(rest) == width {
			place = inPlace // rccl-tests and trace replays may print only this half
		}
		if !r.halves[place].parse(rest[h*width:(h+1)*width], l.halfColumns(h)) {
			return r, notRow
		}
	}
	return r, wholeRow
}

// tuningKeys maps the columns that show NCCL's choice to the keys of a record's Effective.
var tuningKeys = map[string]string{
	"algo": record.NCCLAlgorithm, "proto": record.NCCLProtocol, "nchannels": record.NCCLChannels, "#channels": record.NCCLChannels,
}

// cutTrailing removes the trailing columns from the tokens after redop, and returns NCCL's choice if they have it.
func (l *layout) cutTrailing(f [][]byte) (rest [][]byte, tuning map[string]string) {
	end := l.maxTokens()
	if !slices.Contains(l.leading, "root") {
		end--
	}
	end = min(end, len(f))
	if word := slices.IndexFunc(f[:end], isWord); word >= 0 { // the row has only one half
		end = word
	}
	tuning = map[string]string{}
	for i, cell := range f[end:min(len(f), end+len(l.trailing))] {
		if key := tuningKeys[l.trailing[i]]; key != "" && !token.IsAbsent(cell) {
			tuning[key] = string(cell[:min(len(cell), 40)])
		}
	}
	return f[:end], tuning
}

// intern returns tok as a string, without allocating if it equals last.
func intern(tok []byte, last string) string {
	if string(tok) == last {
		return last
	}
	return string(tok)
}

func isWord(tok []byte) bool {
	c := tok[0]
	return (c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z') && !token.IsAbsent(tok)
}

// labelColumns returns the number of columns that somebody added before the size.
func (l *layout) labelColumns() int {
	return max(0, slices.IndexFunc(l.leading, func(n string) bool { return n == "size" || n == "bytes" }))
}

// shape returns the number of columns per half and whether a root precedes them, given the n tokens after type and
// redop.
func (l *layout) shape(n int) (width int, rooted, ok bool) {
	if len(l.halves) > 0 {
		width = len(l.halves[0])
		halves := min(len(l.halves), 2)
		hasRoot := len(l.leading) > 0 && l.leading[len(l.leading)-1] == "root"
		if hasRoot {
			n--
		}
		return width, hasRoot, width > 0 && (n == halves*width || n == width) // a single half is the in-place one
	}
	switch n {
	case 4, 8:
		return 4, false, true
	case 5, 9:
		return 4, true, true
	case 16:
		return 8, false, true
	case 17:
		return 8, true, true
	}
	return 0, false, false
}

// lacksHalf reports whether r has only one half although the table has two.
func (l *layout) lacksHalf(r *row) bool {
	return len(l.halves) == 2 && (!r.halves[0].present || !r.halves[1].present)
}

// maxTokens returns the largest number of tokens that can follow type and redop.
func (l *layout) maxTokens() int {
	n := 1
	for _, h := range l.halves {
		n += len(h)
	}
	if len(l.halves) == 0 {
		n = 17
	}
	return n
}

func (l *layout) halfColumns(h int) []string {
	if h < len(l.halves) {
		return l.halves[h]
	}
	return []string{"time", "algbw", "busbw", "#wrong", "i_min", "i_max", "i_p99", "i_cv%"}
}

// dropTimestamp removes the date and time that -S prints at the end of a row.
func dropTimestamp(f [][]byte) [][]byte {
	if n := len(f); n > 2 && len(f[n-1]) >= 8 && f[n-1][2] == ':' && len(f[n-2]) >= 8 && bytes.IndexByte(f[n-2], '-') > 0 {
		return f[:n-2]
	}
	return f
}

func (h *half) parse(f [][]byte, names []string) bool {
	h.present = true
	for i, tok := range f {
		n, ok := token.Parse(bytes.TrimSuffix(tok, []byte("*"))) // rccl-tests marks bad values with an asterisk
		if !ok {
			return false
		}
		if i >= len(names) {
			continue
		}
		switch names[i] {
		case "time", "cputime":
			if n.Value < 0 {
				return false
			}
			h.time = n
		case "algbw":
			h.alg = n
		case "busbw":
			h.bus = n
		case "#wrong", "wrong", "error", "res":
			h.wrong = n
		case "i_min", "i_max", "i_p99":
			if h.iterations == nil {
				h.iterations = &iterations{}
			}
			h.iterations.set(names[i], n)
		}
	}
	return true
}

func (it *iterations) set(column string, n token.Number) {
	switch column {
	case "i_min":
		it.min = n
	case "i_max":
		it.max = n
	case "i_p99":
		it.p99 = n
	}
}

// IsColumnName reports whether word names a column of nccl-tests.
func IsColumnName(word string) bool { return headerWords[word] }
