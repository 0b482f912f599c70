package parse

import (
	"fmt"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/stats"
)

// bridgedMatrix returns a matrix of GPUs bridged in pairs: first GB/s between 0 and 1, others within the other
// pairs, and 20 across pairs.
func bridgedMatrix(n int, quote string, first, others int) string {
	text := quote + "Unidirectional P2P=Enabled (GB/s)\n" + quote + `D\D` + " 0 1 2 3 4 5 6 7"[:2*n]
	for a := range n {
		text += fmt.Sprint("\n"+quote, a)
		for b := range n {
			text += fmt.Sprint(" ", []int{20, others, first}[stats.Bit(a/2 == b/2)+stats.Bit(a < 2 && b < 2)])
		}
	}
	return text
}

func TestEachMatrixHasItsModel(t *testing.T) {
	var text string
	for _, model := range []string{"A100-SXM4-80GB", "H100 80GB HBM3", "H100", "H100 PCIe"} {
		text += "Device: 0, NVIDIA " + model + "\n" + bridgedMatrix(8, "", 20, 20) + "\n\n"
	}
	tables, _, err := Read(strings.NewReader(text))
	var limits []float64
	for _, table := range tables {
		limits = append(limits, table.Limit.GBps)
	}
	if fmt.Sprint(limits) != "[238 335 335 0]" {
		t.Error(limits, err)
	}
}

func TestCopiesOfAllGPUsAtOnce(t *testing.T) {
	for test, want := range map[string]string{"host_to_all": "unknown", "all_to_host": "unknown", "host_to_device": "fail"} {
		tables, _, err := Read(strings.NewReader(
			"Running " + test + "_memcpy_ce.\nmemcpy CE CPU(row) -> GPU(column) bandwidth (GB/s)\n 0 1 2 3\n0 36.0 20.0 36.0 36.0\n"))
		if err != nil {
			t.Fatal(err)
		}
		if got := outcome(t, tables[0]); !strings.HasPrefix(got, want) {
			t.Errorf("%s: %s; expected %s", test, got, want)
		}
	}
}

func TestWaivedCopies(t *testing.T) {
	if _, _, err := Read(strings.NewReader("nvbandwidth\nWaived:\n")); !strings.Contains(fmt.Sprint(err), "waived") {
		t.Error(err)
	}
}

func TestSingleGPUHasNoVerdict(t *testing.T) {
	tables, _, err := Read(strings.NewReader("memcpy CE CPU(row) -> GPU(column) bandwidth (GB/s)\n 0\n0 3.10\n"))
	if err != nil || !strings.HasPrefix(outcome(t, tables[0]), "unknown") {
		t.Errorf("%v; expected no verdict", err)
	}
}

func TestBoards(t *testing.T) {
	for _, c := range []struct {
		n                  int
		others, gpu3, want string
	}{
		{4, "132", "132", "pass 4 132 [] []"},
		{4, "132", "88", "fail 4 132 [node GPU3] []"},
		{4, "392", "132", "fail 4 392 [node GPU3] []"},
		{4, "37", "37", "fail 4 37 [every pair every pair] []"},
		{8, "132", "132", "fail 8 132 [every pair every pair] []"},
		{8, "392", "N/A", "unknown 8 392 [] [GPU3]"},
	} {
		text := "nvbandwidth\nDevice 0: NVIDIA H100 80GB HBM3\nRunning device_to_device_memcpy_read_ce.\nmemcpy CE bandwidth (GB/s)\n" + " 0 1 2 3 4 5 6 7"[:2*c.n]
		for a := range c.n {
			text += fmt.Sprint("\n", a)
			for b := range c.n {
				text += " " + []string{c.others, c.gpu3, "N/A"}[max(stats.Bit(a == 3 || b == 3), 2*stats.Bit(a == b))]
			}
		}
		if got := outcome(t, read(t, text)); got != c.want {
			t.Errorf("%+v: %s", c, got)
		}
	}
}

// Zeros in an N×N table are failures, unless they fill one direction of each pair, or most of the table.
func TestZerosOfMatrices(t *testing.T) {
	matrix := func(cell func(i, j int) string) string {
		s := "node a b c d e f\n"
		for i := range 6 {
			s += string(rune('a' + i))
			for j := range 6 {
				s += " " + cell(i, j)
			}
			s += "\n"
		}
		return s
	}
	for _, c := range []struct {
		cell func(i, j int) string
		want string
		n    int
	}{
		{func(i, j int) string { return [...]string{"48", "0"}[stats.Bit(i == j || i == 3 || j == 3)] }, "node d", 15},
		{func(i, j int) string { return [...]string{"48", "0"}[stats.Bit(i >= j)] }, "", 15},
		{func(i, j int) string { return [...]string{"48", "0"}[stats.Bit(i >= j || i == 3 || j == 3)] }, "node d", 15},
		{func(i, j int) string { return [...]string{"48", "0"}[stats.Bit(i <= j || i == 4 && j == 1)] }, "path b – e", 15},
		{func(i, j int) string { return [...]string{"48", "0"}[stats.Bit(i == j || (i < j) == ((i+j)%2 == 0))] }, "", 15},
		{func(i, j int) string { return [...]string{"0", "48"}[stats.Bit(i+j == 5)] }, "", 3},
	} {
		table := read(t, matrix(c.cell))
		r, err := pairs.Judge(table, pairs.Limits{})
		if got := strings.Join(subjects(r), "; "); err != nil || got != c.want || len(table.Bandwidth) != c.n {
			t.Errorf("%q of %d values, %v; expected %q of %d:\n%s", got, len(table.Bandwidth), err, c.want, c.n, matrix(c.cell))
		}
	}
}

// Each GPU matrix has its own level, and a gap between two sockets is not a fault.
func TestMatricesOfGPUs(t *testing.T) {
	matrix := func(title string, of func(i, j int) float64) string {
		s := title + "\n   D\\D     0      1      2      3      4      5\n"
		for i := range 6 {
			s += fmt.Sprintf("%6d", i)
			for j := range 6 {
				s += fmt.Sprintf(" %6.2f", of(i, j)+float64(i)/100)
			}
			s += "\n"
		}
		return s
	}
	slow := func(i, j int) float64 {
		if i == 3 || j == 3 {
			return 196
		}
		return 393
	}
	sockets := func(i, j int) float64 {
		if (i < 3) != (j < 3) {
			return 39
		}
		return 54
	}
	tables, _, err := Read(strings.NewReader(matrix("Unidirectional P2P=Disabled Bandwidth Matrix (GB/s)", sockets) +
		matrix("Unidirectional P2P=Enabled Bandwidth (P2P Writes) Matrix (GB/s)",
			slow) + matrix("P2P=Enabled Latency (P2P Writes) Matrix (us)", slow)))
	if err != nil || len(tables) != 2 {
		t.Fatalf("%d tables, %v; expected two", len(tables), err)
	}
	for i, want := range []string{"", "node GPU3"} {
		r, err := pairs.Judge(tables[i], pairs.Limits{})
		if got := strings.Join(subjects(r), "; "); err != nil || got != want || !tables[i].GPUs {
			t.Errorf("%s: %q, %v; expected %q", tables[i].Title, got, err, want)
		}
	}
}

// Latency matrices are not read as bandwidth.
func TestReadMatrices(t *testing.T) {
	table := read(t, "Unidirectional Bandwidth Matrix (GB/s)\n   D\\D     0      1      2\n     0 1500.0  250.0  250.0\n     1  249.0 1500.0   20.0\n"+
		"     2  250.0   21.0 1500.0\nLatency Matrix (us)\n   GPU     0      1      2\n     0   1.5  9.0  9.0\n     1   9.1  1.5  9.0\n     2   9.0  9.0  1.5\n")
	if len(table.Bandwidth) != 6 || len(table.Nodes) != 3 {
		t.Errorf("%+v", table)
	}
	for _, s := range table.Bandwidth {
		if s.Value < 20 {
			t.Errorf("%+v", s)
		}
	}
}

// gpuMatrix returns a matrix of p2pBandwidthLatencyTest in which GPU 3 reaches the fraction share of gbps.
func gpuMatrix(direction string, gbps, share float64) string {
	text := direction + " P2P=Enabled Bandwidth Matrix (GB/s)\n   D\\D 0 1 2 3 4 5 6 7\n"
	for a := range 8 {
		text += fmt.Sprintf("%6d", a)
		for b := range 8 {
			v := gbps
			if a == 3 || b == 3 {
				v *= share
			}
			text += fmt.Sprintf(" %.2f", v)
		}
		text += "\n"
	}
	return text
}

// The known dip of the A100 applies where the text names that model, at any bandwidth, and nowhere else.
func TestPlatformExceptionNeedsTheModel(t *testing.T) {
	for _, c := range []struct {
		model string
		share float64
		want  string
	}{
		{"", 0.8, "fail"},
		{"H100 80GB HBM3", 0.8, "fail"},
		{"A100 80GB PCIe", 0.8, "fail"},
		{"A100-SXM4-80GB", 0.8, "unknown"},
		{"A100-SXM4-80GB", 0.5, "fail"},
	} {
		for _, gbps := range []float64{480, 520, 550} {
			text := "Device: 0, NVIDIA " + c.model + "\n" + gpuMatrix("Bidirectional", gbps, c.share)
			if got := outcome(t, read(t, text)); !strings.HasPrefix(got, c.want) {
				t.Errorf("%q at %g GB/s, one GPU at %g of that: got %s, expected %s", c.model, gbps, c.share, got, c.want)
			}
		}
	}
}

// Two leaves that cannot reach each other look like a test within each leaf.
func TestMatrixOfMostlyZerosDoesNotPass(t *testing.T) {
	const split = "GB/s a b c d e f\na 0 48 48 0 0 0\nb 48 0 48 0 0 0\nc 48 48 0 0 0 0\n" +
		"d 0 0 0 0 48 48\ne 0 0 0 48 0 48\nf 0 0 0 48 48 0\n"
	for text, want := range map[string]int{split: 0, strings.ReplaceAll(split, " 0", " -"): 6} {
		r, err := pairs.Judge(read(t, text), pairs.Limits{})
		if err != nil || len(r.Good()) != want || len(r.Culprits) > 0 {
			t.Errorf("passed %q, flagged %q, %v; expected %d nodes to pass:\n%s", r.Good(), subjects(r), err, want, text)
		}
	}
}
