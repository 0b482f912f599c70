package parse

import (
	"fmt"

	"busbw/reports/base/textio"
)

// A zero in an N×N table is a failed test, unless a script has filled the cells that it did not measure with zeros.

// A mirroredTable finds the opposite direction of each cell of an N×N table.
type mirroredTable struct {
	*textio.Table
	rowOf, columnOf map[string]int
	parse           func(cell string) (gbps float64, ok bool)
}

// pair returns the GB/s of a cell and of its opposite. ok is false unless they are two cells with numbers.
func (t mirroredTable) pair(row, column int) (there, back float64, ok bool) {
	from, to := t.Rows[row].Cells[0], t.Columns[column]
	backRow, hasRow := t.rowOf[to]
	backColumn, hasColumn := t.columnOf[from]
	if !hasRow || !hasColumn || from == to {
		return 0, 0, false
	}
	there, hasThere := t.parse(t.Rows[row].Cells[column])
	back, hasBack := t.parse(t.Rows[backRow].Cells[backColumn])
	return there, back, hasThere && hasBack
}

// unmeasuredZeros returns a function that reports whether the zero in a cell means "not measured". All do if most pairs have only zeros.
// If no pair has two values, each was measured in one direction, so only two zeros are a failure.
// isSparse means that most pairs have only zeros. Leaves that cannot reach each other look the same, so such a table must not pass.
func (p *textParser) unmeasuredZeros(table *textio.Table) (isUnmeasured func(row, column int) bool, isSparse bool) {
	t := mirroredTable{Table: table, rowOf: map[string]int{}, columnOf: map[string]int{}, parse: p.parseGBps}
	for i, row := range t.Rows {
		t.rowOf[row.Cells[0]] = i
	}
	for j, name := range t.Columns[1:] {
		t.columnOf[name] = j + 1
	}
	var none, oneWay, bothWays int // pairs
	for row := range t.Rows {
		for column := 1; column < len(t.Columns); column++ {
			if t.rowOf[t.Columns[column]] <= row {
				continue
			}
			switch there, back, ok := t.pair(row, column); {
			case !ok:
			case there == 0 && back == 0:
				none++
			case there == 0 || back == 0:
				oneWay++
			default:
				bothWays++
			}
		}
	}
	isSparse, isOneWay := none > oneWay+bothWays, oneWay > 0 && bothWays == 0
	if isSparse {
		p.notes = append(p.notes, fmt.Sprintf("%d of %d pairs are 0; write FAILED for a test that failed, and - for one that did not run",
			none, none+oneWay+bothWays))
	}
	return func(row, column int) bool {
		_, back, ok := t.pair(row, column)
		return isSparse || isOneWay && (!ok || back != 0)
	}, isSparse
}
