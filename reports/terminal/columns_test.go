package terminal

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
)

// At any width the lines fit, and each cell stands once, in the row of its key.
func TestColumnsKeepEveryCell(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	for range 200 {
		rows, columns := make([][]string, 1+r.IntN(5)), 2+r.IntN(20)
		for i := range rows {
			for j := range columns {
				rows[i] = append(rows[i], fmt.Sprintf("<%d,%d>%s", i, j, strings.Repeat("x", r.IntN(10))))
			}
		}
		l := Terminal{Width: minWidth + r.IntN(100)}
		text := l.Columns(rows, 1)
		for line := range strings.SplitSeq(text, "\n") {
			if Width(line) > l.Width {
				t.Fatalf("over %d columns:\n%s", l.Width, text)
			}
		}
		for _, row := range rows {
			for _, cell := range row[1:] {
				before, after, found := strings.Cut(text, cell)
				if !found || strings.Contains(after, cell) || !strings.HasPrefix(before[strings.LastIndex(before, "\n")+1:], row[0]) {
					t.Fatalf("%s is not once in the row of %s:\n%s", cell, row[0], text)
				}
			}
		}
	}
}
