package parse

import (
	"errors"
	"fmt"
	"math"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/stats"
)

// Each kind of table passes when healthy, and flags a bad node even if it is the first.
func TestKindsOfRows(t *testing.T) {
	const node, port, open = "fail 8 48 [node n@] []", "fail 8 48 [NIC or cable n@ rail 1] []", "unknown 8 48 [] [n@]"
	for _, c := range []struct{ head, row, good, bad, want string }{
		{"server,server_hca,client,client_hca,bw", "n$a,mlx5_0,n$b,mlx5_0,48\nn$a,mlx5_1,n$b,mlx5_1,$v", "48", "24", port},
		{"", "n$a:ibp1s0 n$b:ibp1s0 48\nn$a:ibp2s0 n$b:ibp2s0 $v", "48", "24", port},
		{"src,dst,tx_gbps,rx_gbps", "n$a,n$b,384,$v", "384", "190", node},
		{"src,dst,tx_gbps,rx_gbps", "n$a,n$b,$v,0", "384", "190", node},
		{"src,dst,busbw,status", "n$a,n$b,$v", "48,OK", ",FAILED", node},
		{"|Node A|Node B|busbw|\n|-|-|-|", "|n$a|n$b|$v|", "48", "**24.1** ⚠️", node},
		{"date,src,dst,busbw", "2026-12-20,n$a,n$b,$v\n2026-11-01,n$a,n$b,49", "48", "24", node},
		{"src,dst,bandwidth,unit", "n$a,n$b,$v,Gb/s", "384", "190", node},
		{"nodelist,busbw", `"n[$a,$b]",$v`, "48", "24", node},
		{"src,dst,busbw", "n$a,n$b,$v", "48", "N/A", open},
		{"src,dst,size,busbw", "n$a,n$b,$v,48", "4096", "1024", open},
		{"", "n$a n$b $v", "48", "N/A", open},
	} {
		for _, bad := range []int{0, 1, 4} {
			text, want := c.head+"\n", strings.ReplaceAll(c.want, "@", fmt.Sprint(bad))
			if bad == 0 {
				want = "pass 8 48 [] []"
			}
			for a := 1; a <= 8; a++ {
				for b := a + 1; b <= 8; b++ {
					text += strings.NewReplacer("$a", fmt.Sprint(a), "$b", fmt.Sprint(b), "$v",
						[]string{c.good, c.bad}[stats.Bit(a == bad || b == bad)]).Replace(c.row) + "\n"
				}
			}
			if got := outcome(t, read(t, text)); got != want {
				t.Errorf("%q %q: %s; expected %s", c.head, c.row, got, want)
			}
		}
	}
}

func TestTablesWithoutPairs(t *testing.T) {
	for _, text := range []string{"src,dst,latency_us\nn1,n2,2.1\nn1,n3,4.1\n", "src,dst,value,unit\nn1,n2,2.1,us\n",
		"nodelist,busbw\nn[1-4],48\nn[5-8],48\n"} {
		if _, _, err := Read(strings.NewReader(text)); !errors.Is(err, ErrNoTable) {
			t.Errorf("%q: %v; expected it refused", text, err)
		}
	}
	if got := read(t, ",n1,n2,n3,Average\nn1,,48,48,48\nn2,48,,48,48\nn3,48,48,,48\nAverage,48,48,48,48\n").Nodes; len(got) != 3 {
		t.Errorf("%q; expected three nodes", got)
	}
}

func TestWhichValueIsUsed(t *testing.T) {
	const row = "@ 8589934592 2147483648 float sum -1 43530 197.33 370.00 0 43648 196.80 369.00 "
	for _, c := range []struct {
		name, head, rows string
		want             float64
	}{
		{"size in bytes", "a b size_bytes busbw\n", "@ 1024 2.5\n@ 65536 40.5", 40.5},
		{"size with a unit", "a b size busbw\n", "@ 128M 2.5\n@ 8G 40.5", 40.5},
		{"largest of each test", "a b test size busbw\n", "@ alltoall 1G 20.5\n@ all_reduce 8G 40.5", 20.5},
		{"baseline", "a b baseline_busbw busbw\n", "@ 48.5 40.5", 40.5},
		{"right data", "a b busbw wrong\n", "@ 40.5 0", 40.5},
		{"wrong at a small size", "a b size busbw wrong\n", "@ 1M 2.5 12\n@ 8G 40.5 0", pairs.FailedGBps},
		{"nccl-tests", "", row + "N/A", 370},
		{"nccl-tests, wrong", "", row + "64", pairs.FailedGBps},
		{"perftest, bits", "", "@ 65536 5000 0.00 392.00 0.747681", 49},
		{"perftest, MiB", "", "@ 65536 5000 11500.10 10000.00 0.160000", 10.48576},
		{"labels", "", "@ algbw: 197.3 GB/s busbw: 370.0 GB/s", 370},
		{"labels behind", "", "@ 370.0 GB/s busbw 197.3 GB/s algbw", 370},
		{"logger", "", "2026-03-02 10:00:11,204 INFO [1/28] @ busbw=370.00 GB/s", 370},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := c.head
			for i := range 4 {
				text += strings.ReplaceAll(c.rows, "@", fmt.Sprintf("gpu%d gpu%d", i, i+1)) + "\n"
			}
			tables, _, err := Read(strings.NewReader(text))
			if err != nil {
				t.Fatal(err)
			}
			got := tables[0]
			if len(got.Nodes) != 5 || (len(got.WrongData) == 4) != (c.want == pairs.FailedGBps) {
				t.Errorf("nodes %v, wrong %v", got.Nodes, got.WrongData)
			}
			for _, s := range got.Bandwidth {
				if math.Abs(s.Value-c.want) > 1e-9 {
					t.Fatalf("%g GB/s, expected %g", s.Value, c.want)
				}
			}
		})
	}
}

// eightNodes returns all pairs of eight nodes, with the text failed as the value of the failing ones.
func eightNodes(sep, failed string, fails func(a, b int) bool) string {
	var b strings.Builder
	for i := 1; i <= 8; i++ {
		for j := i + 1; j <= 8; j++ {
			v := fmt.Sprintf("47.%d", (i+j)%3+7)
			if fails(i, j) {
				v = failed
			}
			fmt.Fprintf(&b, "n%d%sn%d%s%s\n", i, sep, j, sep, v)
		}
	}
	return b.String()
}

// A node whose tests all failed is flagged, not left out of the table.
func TestFailedPairsCount(t *testing.T) {
	dead := func(a, b int) bool { return a == 5 || b == 5 }
	first := func(a, b int) bool { return a == 1 || b == 1 }
	path := func(a, b int) bool { return a == 2 && b == 3 }
	for _, c := range []struct{ text, want string }{
		{"src,dst,busbw\n" + eightNodes(",", "FAILED", dead), "node n5"},
		{"src,dst,busbw\n" + eightNodes(",", "0.00", dead), "node n5"},
		{eightNodes(" ", "timeout", dead), "node n5"},
		{eightNodes(" ", "FAILED", first), "node n1"},
		{"host1;host2;GB/s\n" + eightNodes(";", "ERROR", path), "path n2 – n3"},
	} {
		r, err := pairs.Judge(read(t, c.text), pairs.Limits{})
		if err != nil || strings.Join(subjects(r), "; ") != c.want {
			t.Errorf("%q, %v; expected %s of\n%s", subjects(r), err, c.want, c.text)
		}
	}
	r, err := pairs.Judge(read(t, "n1 n2 0\nn1 n3 FAILED\n"), pairs.Limits{})
	if err != nil || !r.Found() || len(r.Good()) > 0 || r.Culprits[0].Kind != pairs.All {
		t.Errorf("of failures alone: %+v, %v; expected every pair", r, err)
	}
}
