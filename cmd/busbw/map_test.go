package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"busbw/coordinator/cables"
	"busbw/coordinator/measure"
	"busbw/reports/record"
	"busbw/reports/terminal/fmtutil"
)

// Two cables are exchanged between two calls: the second names them, as a fault and
// as a change, and says how to measure that node again.
func TestMapNamesExchangedCables(t *testing.T) {
	dir := t.TempDir()
	fabric := func(name string, leafOf func(node, rail int) int) string {
		var b strings.Builder
		for leaf := range 2 {
			b.WriteString("Switch\t41 \"S-00000000000000b" + string(rune('0'+leaf)) + "\"\t\t# \"leaf" +
				string(rune('0'+leaf)) + "\" base port 0 lid 1 lmc 0\n")
			for node := range 3 {
				for rail := range 2 {
					if leafOf(node, rail) == leaf {
						id := "00000000000a" + string(rune('0'+node)) + "00" + string(rune('0'+rail))
						b.WriteString("[" + string(rune('1'+node)) + "]\t\"H-" + id + "\"[1](" + id + ") \t\t# \"n" +
							string(rune('0'+node)) + " mlx5_" + string(rune('0'+rail)) + "\" lid 9 4xNDR\n")
					}
				}
			}
		}
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(b.String()), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	file := filepath.Join(dir, "cables.csv")
	call := func(from string) (string, int) {
		root := rootCommand()
		var out strings.Builder
		root.SetOut(&out)
		root.SetErr(&out)
		root.SetArgs([]string{"map", "--from", from, "--output", file})
		code := exitCode(root.Execute())
		return out.String(), code
	}
	if _, code := call(fabric("a", func(_, rail int) int { return rail })); code != 0 {
		t.Fatalf("a right map ends with %d", code)
	}
	leaves, err := measure.ReadLeaves(file)
	if err != nil || len(leaves) != 3 {
		t.Errorf("the map as --leaves: %v, %v", leaves, err)
	}
	text, code := call(fabric("b", func(node, rail int) int {
		if node == 1 {
			return 1 - rail
		}
		return rail
	}))
	for _, want := range []string{"rails 0 and 1 are swapped", "n1 mlx5_0 moved from leaf0", "--only n1"} {
		if code != 3 || !strings.Contains(text, want) {
			t.Errorf("exit status %d, no %q in\n%s", code, want, text)
		}
	}
}

func TestAFileForEachPort(t *testing.T) {
	t.Chdir(t.TempDir())
	const port = "Operational Info\nState : Active\nPhysical state : LinkUp\nVendor Serial Number : AB12\nSpeed : IB-"
	for name, text := range map[string]string{
		"gpu1-mlxlink-mlx5_0.txt": port + "NDR",
		"gpu1-mlxlink-mlx5_1.txt": port + "NDR\nSymbol BER : 1E-8",
		"gpu1-ibnetdiscover.txt":  "Switch 8 \"S-01\" # \"leaf\"\n[3] \"H-02\"[1](2) # \"gpu1 mlx5_0\" lid 4 4xNDR",
	} {
		if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	found, err := (&checkFlags{from: []string{"."}}).checkCaptures(nil, io.Discard)
	failed := ""
	for _, f := range found {
		if f.Verdict == record.Fail || f.Node != "gpu1" {
			failed += f.Node + " " + f.Subject
		}
	}
	if err != nil || failed != "gpu1 mlx5_1" {
		t.Errorf("%v: %+v", err, found)
	}
	var out strings.Builder
	m := mapFlags{from: []string{"."}, file: "cables.csv", format: fmtutil.TableFormat}
	if err := m.run(t.Context(), &out, io.Discard); err != nil || !strings.Contains(out.String(), "AB12") {
		t.Errorf("%v: %s", err, &out)
	}
}

// A node's name comes from its adapter's description, which the node sets itself.
func TestMapQuotesNodesInItsCommand(t *testing.T) {
	var out strings.Builder
	f := &mapFlags{format: fmtutil.TableFormat}
	err := f.show(&out, &out, nil, []cables.Change{{Node: "x$(y)"}}, nil, nil)
	if err != nil || !strings.Contains(out.String(), "--only 'x$(y)'") {
		t.Errorf("%v:\n%s", err, out.String())
	}
}

func TestANewMapKeepsWhatWasRecorded(t *testing.T) {
	t.Chdir(t.TempDir())
	const header = "node,device,port,pci,gpu,rail,leaf,leaf port,rate,cable,length,serial\n"
	row := func(node, leafPort int, cable string) string {
		return fmt.Sprintf("n%d,mlx5_0,1,0000:1a:00.0,4,2,leaf,%d,4xNDR,%s\n", node, leafPort, cable)
	}
	expectMap := func(thirdPort int, modules, want string) {
		t.Helper()
		fabric := "Switch 8 \"S-01\" # \"leaf\"\n"
		for i, port := range []int{1, 2, thirdPort} {
			fabric += fmt.Sprintf("[%d] \"H-1%d\"[1](1%[2]d) # \"n%[2]d mlx5_0\" lid 4 4xNDR\n", port, i+1)
		}
		if err := errors.Join(os.WriteFile("fabric.txt", []byte(fabric), 0o600), os.WriteFile("n2.txt", []byte(modules), 0o600)); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		m := mapFlags{from: []string{"fabric.txt", "n2.txt"}, file: "cables.csv", format: fmtutil.CSVFormat}
		err := m.run(t.Context(), &out, io.Discard)
		if stored, _ := os.ReadFile("cables.csv"); err != nil || string(stored) != header+want || out.String() != header+want {
			t.Errorf("%v; stored\n%sprinted\n%swant\n%s", err, stored, &out, want)
		}
	}
	first := row(1, 1, "AOC,3 m,S1")
	if err := os.WriteFile("cables.csv", []byte(header+first+row(2, 2, "DAC,1 m,")+row(3, 3, "AOC,5 m,S3")), 0o600); err != nil {
		t.Fatal(err)
	}
	const serial = "mlxlink -m -d mlx5_0\nVendor Serial Number : "
	expectMap(7, "", first+row(2, 2, "DAC,1 m,")+row(3, 7, ",,"))            // a cable has moved
	expectMap(7, serial+"S2", first+row(2, 2, "DAC,1 m,S2")+row(3, 7, ",,")) // only a value is new
	expectMap(7, serial+"S9", first+row(2, 2, ",,S9")+row(3, 7, ",,"))       // another cable
}
