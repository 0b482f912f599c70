package lineprefix

import (
	"bytes"
	"unicode/utf8"

	"busbw/reports/base/lazyregexp"
	"busbw/reports/base/textio"
)

// Origin is the "host:pid:tid [device]" with which NCCL begins a message. Its fields share memory with the line.
type Origin struct {
	Before  []byte // labels, a time, or the part of a row that NCCL interrupted
	Host    []byte
	Process []byte // "host:pid"

	DamagedHost []byte // if the name is not UTF-8; Host and Process are then nil
}

// lastCell matches the cells after which nccl-tests calls NCCL: a root, #wrong, i_cv%, or the error or reduction of old layouts.
var lastCell = lazyregexp.New(`^(?:-1|N/A|sum|prod|avg|[\d.]+e[+-]\d\d|\d+\.\d\d|0|\d+)`)

// ParseOrigin parses the origin at the last bracket of head. It returns the zero value if there is none.
//
// Inside a row, the host touches the last cell, as in "sum  -1gpu01:7:7 [0]". A host name may begin with digits, so
// likelyHost decides where the cell ends, if it fits.
func ParseOrigin(head []byte, likelyHost string) Origin {
	process, hasThread := cutID(head[:max(0, bytes.LastIndex(head, []byte(" [")))])
	host, hasProcess := cutID(process)
	if !hasThread || !hasProcess {
		return Origin{}
	}
	start, allBits := len(host), byte(0)
	for ; start > 0 && !precedesHost(host[start-1]); start-- { // one pass, because this runs on each line of a log
		allBits |= host[start-1]
	}
	row := bytes.TrimRight(host[:start], " ")
	if n := len(row); n > 0 && start-n >= 2 && (isDigit(row[n-1]) || isLetter(row[n-1])) { // cells are two blanks apart
		if cell, ok := bytes.CutSuffix(host[start:], []byte(likelyHost)); ok && likelyHost != "" {
			start += len(cell)
		} else if cell := lastCell.FindIndex(host[start:]); cell != nil {
			start += cell[1]
		}
	}
	if name := host[start:]; allBits >= utf8.RuneSelf && textio.IsDamaged(string(name)) {
		return Origin{Before: head[:start], DamagedHost: name}
	}
	return Origin{Before: head[:start], Host: host[start:], Process: process[start:]}
}

func precedesHost(c byte) bool {
	return c == ' ' || c == '\t' || c == ':' || c == ']' || c == '"' || c == '\''
}

// cutID removes a colon and a number from the end of t.
func cutID(t []byte) (rest []byte, ok bool) {
	for len(t) > 0 && isDigit(t[len(t)-1]) { // TrimRight would build its set again for each line of a log
		t = t[:len(t)-1]
	}
	return bytes.CutSuffix(t, []byte(":"))
}
