package terminal

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// visibleText returns what a terminal would show of a file, in which a carriage return starts to overwrite its line.
func visibleText(t *testing.T, path string) string {
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(string(data), "\n")
	for i, line := range lines {
		shown := ""
		for part := range strings.SplitSeq(line, "\r") {
			shown = part + shown[min(len(part), len(shown)):]
		}
		lines[i] = strings.TrimRight(shown, " ")
	}
	return strings.Join(lines, "\n")
}

func TestBar(t *testing.T) {
	t.Setenv("COLUMNS", "50")
	file, err := os.Create(filepath.Join(t.TempDir(), "screen"))
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	synctest.Test(t, func(t *testing.T) {
		w := Messages(file)
		bar := startBar(w, 0, "pairs")
		for _, step := range []struct {
			name string
			do   func()
			want string // ten seconds later
		}{
			{"no total yet", func() {}, "pairs 10s"},
			{"a total", func() { bar.Expect(4) }, "pairs [                    ] 0/4 20s"},
			{"a step", bar.Step, "pairs [=====               ] 1/4 30s"},
			{"more steps than expected", func() { bar.Set(5) }, "pairs [====================] 5/5 40s"},
			{"cleared", bar.Clear, ""},
			{"a larger total", func() { bar.Expect(10) }, "pairs [==========          ] 5/10 1m0s"},
			{"a long text", func() { bar.Describe("predicting all_reduce") }, "predict~_reduce [==========          ] 5/10 1m10s"},
			{"another bar", func() { bar = startBar(w, 0, "soak") }, "soak 10s"},
			{"a message", func() { fmt.Fprintln(w, "note") }, "note\nsoak 20s"},
			{"the end", func() { bar.Clear() }, "note\n"},
		} {
			step.do()
			time.Sleep(10 * time.Second)
			synctest.Wait()
			if got := visibleText(t, file.Name()); got != step.want {
				t.Errorf("%s: %q, expected %q", step.name, got, step.want)
			}
		}
	})
}
