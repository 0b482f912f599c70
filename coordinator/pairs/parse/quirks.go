package parse

import (
	"bytes"
	"slices"
	"strings"

	"busbw/coordinator/pairs"
)

// stripEmphasis removes bold type and emoji from Markdown rows, where people highlight exactly the values that
// matter. Example: "| n1 | n2 | **24.1** ⚠️ |".
func stripEmphasis(text []byte) []byte {
	if bytes.IndexByte(text, '|') < 0 {
		return text
	}
	out := make([]byte, 0, len(text))
	for line := range bytes.Lines(text) {
		if bytes.IndexByte(line, '|') >= 0 && bytes.ContainsFunc(line, func(c rune) bool {
			return c == '*' || c == '`' || c >= '\u2600'
		}) {
			line = []byte(emphasis.ReplaceAllString(string(line), ""))
		}
		out = append(out, line...)
	}
	return out
}

// maxPlausibleGBps is more than any link between two nodes or GPUs carries.
const maxPlausibleGBps = 2000

// rescaleIfMegabytes reads values without a unit as MB/s if they are too large for GB/s. Example: the matrices of
// mpiGraph.
func (p *textParser) rescaleIfMegabytes(t *draft, text []byte) {
	if t.MedianGBps() <= maxPlausibleGBps || unitWord.Match(text) {
		return
	}
	for i := range t.Bandwidth {
		if t.Bandwidth[i].Value > pairs.FailedGBps {
			t.Bandwidth[i].Value /= 1000
		}
	}
	p.notes = append(p.notes, "the values have no unit and are too large for GB/s: read as MB/s")
}

// tablesInPerftestLog returns the tables in a text that also has perftest output, whose own lines can look like two
// nodes and a value. Example: a script's summary below the logs.
func tablesInPerftestLog(text []byte) ([]*pairs.Table, []string) {
	text, _ = stripPrefixes(text)
	tables, notes, _ := Read(strings.NewReader(perftestNoise.ReplaceAllString(string(text), ""))) // most logs have none
	return slices.DeleteFunc(tables, func(t *pairs.Table) bool {
		return !t.GPUs && (len(t.Nodes) < 3 || slices.ContainsFunc(t.Nodes, func(n string) bool {
			return !strings.ContainsAny(n, "0123456789") && len(t.Bandwidth) < 2*len(t.Nodes) // a word that occurs in few pairs
		}))
	}), notes
}
