package document

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
)

// repeat joins n copies of format, in which # is the number of the copy and _ as many blanks.
func repeat(format string, n int) string {
	var b strings.Builder
	for i := range n {
		line := strings.ReplaceAll(format, "#", fmt.Sprint(i))
		if strings.Contains(line, "_") {
			line = strings.ReplaceAll(line, "_", strings.Repeat(" ", i))
		}
		b.WriteString(line)
	}
	return b.String()
}

func TestLimitsAreExact(t *testing.T) {
	for _, c := range []struct {
		name, open, middle, end string
		limit                   int
	}{
		{"brackets", "[", "x", "]", maxDepth},
		{"braces", "{a: ", "x", "}", maxDepth},
		{"braces with siblings", "{a: 1, b: [], c: ", "x", "}", maxDepth - 1},
		{"dashes", "- ", "x", "", maxDepth},
		{"indented keys", "_a:\n", "", "", maxDepth},
		{"keys with anchors", "_&a# k:\n", "", "", maxDepth},
		{"lists at the column of their key", "__a:\n__-\n", "", "", maxDepth / 2},
		{"explicit keys", "? ", "x", "", maxDepth},
		{"tags", "!t ", "x", "", maxDepth},
		{"anchors", "&a ", "x", "", maxDepth},
		{"keys", "k#: [1, {a: 2}]\n", "", "", maxKeys},
		{"key length", "k", ": 1", "", maxKeyBytes},
	} {
		for n, want := range map[int]error{c.limit: nil, c.limit + 1: ErrLimit} {
			if err := checkLimits([]byte(repeat(c.open, n)+c.middle+repeat(c.end, n)), false); !errors.Is(err, want) {
				t.Errorf("%s, %d times: %v; expected %v", c.name, n, err, want)
			}
		}
	}
	for _, flat := range []string{repeat("- {a: 1, b: [2]}\n", 1000), repeat("- a: 1\n  b:\n  - 2\n", 1000), "a: '" + repeat("[", 99) + "'"} {
		if err := checkLimits([]byte(flat), false); err != nil {
			t.Errorf("%.30q: %v", flat, err)
		}
	}
}

// The memory that a document takes is proportional to its size, whether it is refused or not.
func TestMemoryIsLinear(t *testing.T) {
	const size, bytesPerByte = 30_000, 4000
	long := strings.Repeat("k", maxKeyBytes)
	for _, text := range []string{
		repeat("[", size), repeat("{a: ", size/4), repeat("- ", size/2), repeat("? ", size/2), repeat("!t ", size/3), repeat("a: ", size/3),
		"[" + repeat("- ", size/2), "{" + repeat("k#,", size/6) + "}", repeat("k#:\n", size/7), repeat("-\n", size/2), repeat("---\n", size/4),
		repeat("k", size/2) + ": [" + repeat("1,", size/4) + "]", "? " + repeat("k", size/2) + "\n: [" + repeat("1,", size/4) + "]",
		repeat("{"+long+": ", maxDepth-1) + "[" + repeat("1,", size/2) + "]" + repeat("}", maxDepth-1),
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := Decode([]byte(text), &thing{})
		runtime.ReadMemStats(&after)
		if used := after.TotalAlloc - before.TotalAlloc; used > size*bytesPerByte {
			t.Errorf("%.20q: %d MB allocated (%v)", text, used>>20, err)
		}
	}
}
