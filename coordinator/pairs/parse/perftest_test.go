package parse

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/coordinator/pairs"
	"busbw/reports/inputs"
)

// perfLog returns the output of ib_write_bw on node a for a test with node b.
func perfLog(a, b, device, gbits int) string {
	end := func(a, b int) string {
		return fmt.Sprintf("address: LID 0000 QPN 0x%d PSN 0x%d%d\n GID: 0:0:0:0:0:0:0:0:0:0:255:255:10:0:%d:%d\n",
			device, a, b, device, a)
	}
	return fmt.Sprintf("    RDMA_Write BW Test\n Dual-port : OFF  Device : mlx5_%d\n local %s remote %s"+
		" #bytes #iterations BW peak[Gb/sec] BW average[Gb/sec] MsgRate[Mpps]\n 65536 5000 0.00 %d.00 0.7\n------\n",
		device, end(a, b), end(b, a), gbits)
}

// judgeFiles returns the reports on a directory of files, or the error.
func judgeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	tree, err := inputs.Find([]string{dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	input, err := Files(dir, tree.Files)
	if err != nil {
		return err.Error()
	}
	var out strings.Builder
	for _, table := range input.Tables {
		r, err := pairs.Judge(table, table.Limit)
		if err != nil {
			t.Fatal(err)
		}
		if err := r.WriteText(&out, table, false); err != nil {
			t.Fatal(err)
		}
		fmt.Fprintf(&out, "%s: %d of %d nodes passed, found %t\n", r.Verdict(), len(r.Good()), len(table.Nodes), r.Found())
	}
	return out.String() + strings.Join(input.Notes, "\n")
}

// However the logs name the nodes, healthy ones pass, and gpu3 is flagged when it is slow or dead.
func TestPairsOfPerftestLogs(t *testing.T) {
	const node, prompt = "FAIL  node: gpu3", "[root@gpu$a ~]# ib_write_bw -d mlx5_0 -c RC -F "
	const refused = "Couldn't connect to gpu$b:18515\nUnable to open file descriptor for socket connection Unable to init the socket connection\n"
	for _, c := range []struct{ file, before, bad, want string }{
		{"gpu$a_gpu$b.log", "", "$slow", node},
		{"2026-01-05_bw_gpu$a_mlx5_0_to_gpu$b_mlx5_0.txt", "", "$slow", node},
		{"server_gpu$b_client_gpu$a.log", "", "$slow", node},
		{"gpu$a_gpu$b.log", "", "", node + ": 0 GB/s"},
		{"gpu$a_gpu$b.log", "", refused, node + ": 0 GB/s"},
		{"gpu$a_gpu$b.log", "$rail", "$slow", "FAIL  NIC or cable: gpu3 rail 0"},
		{"all", "=== gpu$a -> gpu$b ===\n", " Port number 1 state is Down\n", node + ": 0 GB/s"},
		{"gpu$a.log", "+ ib_write_bw -F gpu$b\n", "$slow", node},
		{"all", prompt + "gpu$b-ib.example.org\n", "$slow", node},
		{"all", prompt + "192.168.0.$b\n", "$slow", node},
		{"all", prompt + "gpu$b\n", refused, node + ": 0 GB/s"},
		{"all", prompt + "gpu$b\n", "", "no measurement for gpu3"},
		{"all", "me@login1:~$ ssh -o BatchMode=yes root@gpu$a 'ib_write_bw gpu$b -F' | tee x\n", "$slow", node},
		{"all", "root@gpu$b:~# ib_write_bw\n* Waiting for client to connect... *\n$server" + prompt + "10.0.0.$b\n", "$slow", node},
		{"all", "=== gpu$a -> gpu$b ===\n", "$slow", node},
		{"all", "=== gpu$a -> gpu$b ===\n", refused, node + ": 0 GB/s"},
		{"all", "", "$slow", "FAIL  node: 10.0.0.3"},
	} {
		for bad, want := range map[int]string{0: "pass: 6 of 6 nodes", 3: c.want} {
			files := map[string]string{}
			for a := 1; a <= 6; a++ {
				for b := a + 1; b <= 6; b++ {
					text, gbits := perfLog(a, b, 0, 390), 390
					if a == bad || b == bad {
						text, gbits = c.bad, 200
					}
					r := strings.NewReplacer("$a", fmt.Sprint(a), "$b", fmt.Sprint(b),
						"$slow", perfLog(a, b, 0, 200), "$rail", perfLog(a, b, 1, 390), "$server", perfLog(b, a, 0, gbits))
					files[r.Replace(c.file)] += r.Replace(c.before + text)
				}
			}
			if got := judgeFiles(t, files); !strings.Contains(got, want) || bad > 0 && !strings.Contains(got, "5 of 6 nodes") {
				t.Errorf("%q: expected %q, and the others good, in\n%s", c, want, got)
			}
		}
	}
}

// A run with other options flags no node.
func TestPerftestLogsThatDiffer(t *testing.T) {
	for _, c := range [][3]string{
		{"65536", "512", "no result at that size: gpu1 – gpu2"},
		{"Write BW", "Write Bidirectional BW", "halved"},
		{"Write BW", "Write Latency", "not a bandwidth test"},
		{"Dual-port : OFF", "Number of qps : 4", "4 queue pairs"},
	} {
		files := map[string]string{"gpu1_gpu2": strings.Replace(perfLog(1, 2, 0, 20), c[0], c[1], 1)}
		for b := 3; b <= 6; b++ {
			for a := 1; a < b; a++ {
				files[fmt.Sprintf("gpu%d_gpu%d", a, b)] = perfLog(a, b, 0, 390)
			}
		}
		if got := judgeFiles(t, files); !strings.Contains(got, c[2]) || strings.Contains(got, "found true") ||
			!strings.Contains(got, "found false") {
			t.Errorf("%q:\n%s", c, got)
		}
	}
}

func TestTablesBesideLogs(t *testing.T) {
	for text, want := range map[string]string{
		strings.ReplaceAll(perfLog(1, 2, 0, 390), "GID",
			""): "no pair in the output of perftest",
		"Port number 1 state is Down\nn1 n2 65536 5000 80.0 80.0 0.15\nn1 n3 65536 5000 80.0 80.0 0.15\n":               "2 measurements",
		"Unidirectional P2P=Enabled Bandwidth Matrix (GB/s)\nD\\D 0 1\n0 900 21\n1 21 900\n\n# Avg bus bandwidth : 4\n": "typical 21.00 GB/s",
	} {
		if got := judgeFiles(t, map[string]string{"mlx5_0_mlx5_1.log": text}); !strings.Contains(got, want) {
			t.Errorf("no %q in\n%s", want, got)
		}
	}
}
