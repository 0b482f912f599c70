package parse

import (
	"fmt"
	"strings"
	"testing"

	"busbw/reports/base/textio"
)

func withPrefix(prefix, text string) string {
	var b strings.Builder
	for line := range strings.Lines(text) {
		b.WriteString(prefix + line)
	}
	return b.String()
}

func slowThird(row string) string {
	return everyPair(8, row, "48", "24", func(a, b int) bool { return a == 3 || b == 3 })
}

// Every kind of input gives the same verdict behind the prefixes that busbw import knows.
func TestLauncherPrefixes(t *testing.T) {
	for name, text := range map[string]string{
		"lines":       slowThird("n%d n%d %s"),
		"CSV":         "src,dst,busbw\n" + slowThird("n%d,n%d,%s"),
		"JSON":        slowThird(`{"src": "n%d", "dst": "n%d", "busbw": %s}`),
		"loop":        slowThird("n%d with n%d\n# Avg bus bandwidth : %s"),
		"node matrix": "node a b c d e\na - 48 48 24 48\nb 48 - 48 24 48\nc 48 48 - 24 48\nd 24 24 24 - 24\ne 48 48 48 24 -\n",
		"GPU matrix":  gpuMatrix("Unidirectional", 370, 0.5),
	} {
		want := outcome(t, read(t, text))
		for _, prefix := range []string{
			"0: ", "[0] ", "[1,0]<stdout>:", "[pod/w-0/main] ", "Nov 30 10:00:00 login1 job[1234]: ", "(task pid=4321, ip=10.0.0.1) ",
			"login1: ", "> ", "2026-11-30T10:00:00Z ", "[pod/w-0/main] 0: ",
		} {
			input, err := Files("-", []textio.Source{textio.Stdin(strings.NewReader(withPrefix(prefix, text)))})
			if err != nil {
				t.Errorf("%s behind %q: %v", name, prefix, err)
			} else if got := outcome(t, input.Tables[0]); got != want || !strings.HasPrefix(got, "fail") {
				t.Errorf("%s behind %q: got %s, expected %s", name, prefix, got, want)
			}
		}
	}
}

// The first node of a pair, or a date column, is not taken for a prefix.
func TestContentThatLooksLikeAPrefix(t *testing.T) {
	dated := "timestamp src dst busbw\n" + slowThird("2026-12-20T10:00:00Z n%d n%d %s") +
		everyPair(8, "2026-11-01T10:00:00Z n%d n%d %s", "49", "", func(int, int) bool { return false })
	for text, node := range map[string]string{
		slowThird("gpu-%d: gpu-%d %s"):     "gpu-3",
		slowThird("[n%d] n%d %s"):          "n3",
		slowThird("%d: %d %s GB/s"):        "3",
		slowThird("n%[1]d: n%[1]d n%d %s"): "n3", // pdsh: here it is a prefix
		dated:                              "n3",
	} {
		if got, want := outcome(t, read(t, text)), fmt.Sprintf("fail 8 48 [node %s] []", node); got != want {
			t.Errorf("%.50q: got %s, expected %s", text, got, want)
		}
	}
}

func TestInterleavedHosts(t *testing.T) {
	slow := strings.Split(withPrefix("gpu02: ", gpuMatrix("Unidirectional", 370, 0.5)), "\n")
	var text string
	for i, line := range strings.Split(withPrefix("gpu01: ", gpuMatrix("Unidirectional", 370, 1)), "\n") {
		text += line + "\n" + slow[i] + "\n"
	}
	tables, notes, err := Read(strings.NewReader(text))
	if err != nil || len(tables) != 2 || !strings.Contains(fmt.Sprint(notes), "gpu01, gpu02") {
		t.Fatalf("%d tables, notes %q, error %v", len(tables), notes, err)
	}
	for i, want := range []string{"pass 8 370 [] []", "fail 8 370 [node GPU3] []"} {
		if got := outcome(t, tables[i]); got != want {
			t.Errorf("table %d: got %s, expected %s", i, got, want)
		}
	}
}
