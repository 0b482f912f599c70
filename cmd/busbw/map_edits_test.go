package main

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"busbw/coordinator/measure"
	"busbw/reports/terminal/fmtutil"
)

const editedMapHeader = "node,device,port,pci,gpu,rail,leaf,leaf port,rate,cable,length,serial,label,,label\n"

// editedMapRow returns the row of a node's NIC, with the values that a user has typed.
func editedMapRow(node, nic int) string {
	id := 2*node + nic + 1
	return fmt.Sprintf("n%d,mlx5_%d,1,,,%[2]d,leaf,%d,4xNDR,AOC,3 m,SN%[3]d.,\"L%[3]d, red\",U%[3]d.,'=M%[3]d.\n", node, nic, id)
}

// mapNodes maps four nodes with two NICs. offset is added to the switch port of a NIC, and is negative if that has no link.
func mapNodes(t *testing.T, offset func(node, nic int) int) (string, error) {
	t.Helper()
	fabric := "Switch 40 \"S-01\" # \"leaf\"\n"
	for i := range 8 {
		if by := offset(i/2, i%2); by >= 0 {
			fabric += fmt.Sprintf("[%d] \"H-1%d\"[1](1%[2]d) # \"n%d mlx5_%d\" lid 4 4xNDR\n", i+1+by, i, i/2, i%2)
		}
	}
	if err := os.WriteFile("fabric.txt", []byte(fabric), 0o600); err != nil {
		t.Fatal(err)
	}
	m := mapFlags{from: []string{"fabric.txt"}, file: cableMap, format: fmtutil.TableFormat}
	var out strings.Builder
	err := m.run(t.Context(), &out, io.Discard)
	return out.String(), err
}

func writeEditedMap(t *testing.T, ending string) string {
	t.Helper()
	t.Chdir(t.TempDir())
	text := editedMapHeader
	for i := range 8 {
		text += editedMapRow(i/2, i%2)
	}
	if err := os.WriteFile(cableMap, []byte(text+ending), 0o600); err != nil {
		t.Fatal(err)
	}
	return text + ending
}

func TestAMapLosesNothingThatWasTyped(t *testing.T) {
	for seed := range uint64(5) {
		typed := writeEditedMap(t, "# checked in May\n")
		random := rand.New(rand.NewPCG(seed, 1))
		for range 6 {
			_, err := mapNodes(t, func(node, _ int) int { return []int{0, 0, -1, 10, 20}[random.IntN(5)*min(node, 1)] })
			if err != nil && !errors.Is(err, errFound) {
				t.Fatal(err)
			}
			stored, _ := os.ReadFile(cableMap)
			history, _ := os.ReadFile(cableMap + ".history")
			for row := range strings.Lines(typed) {
				if !strings.Contains(string(stored)+string(history), row) {
					t.Fatalf("seed %d: lost %sfrom\n%s%s", seed, row, stored, history)
				}
			}
		}
		_, err := mapNodes(t, func(int, int) int { return 0 })
		if stored, _ := os.ReadFile(cableMap); err != nil || string(stored) != typed {
			t.Errorf("seed %d: %v; with all cables back, the map is\n%s", seed, err, stored)
		}
	}
}

func TestTheHistoryOfAMapHidesNoDeadLink(t *testing.T) {
	writeEditedMap(t, "# checked in May\n")
	oneDead := func(node, nic int) int { return -node / 3 * nic }
	for round := range 3 {
		for range 2 {
			if out, err := mapNodes(t, oneDead); !strings.Contains(out, "no active link") {
				t.Errorf("round %d: %v, and no dead link in\n%s", round, err, out)
			}
		}
		if _, err := mapNodes(t, func(int, int) int { return 0 }); err != nil {
			t.Errorf("round %d: %v", round, err)
		}
	}
	if history, _ := os.ReadFile(cableMap + ".history"); string(history) != editedMapHeader+editedMapRow(3, 1) {
		t.Errorf("the history is\n%s", history)
	}
	if leaves, err := measure.ReadLeaves(cableMap); err != nil || len(leaves) != 4 {
		t.Errorf("the map as --leaves: %v, %v", leaves, err)
	}
}

// An extra cell in the first row must not shift the columns, as the names of the rows do in other tables.
func TestAMapWithALongFirstRowIsRefused(t *testing.T) {
	for _, extra := range []string{",", ",note", ",two,notes"} {
		for _, rows := range []int{1, 8} {
			typed := strings.Replace(writeEditedMap(t, ""), ".\n", "."+extra+"\n", rows)
			if err := os.WriteFile(cableMap, []byte(typed), 0o600); err != nil {
				t.Fatal(err)
			}
			const want = "line 2 has more cells than the header"
			_, err := mapNodes(t, func(int, int) int { return 0 })
			if stored, _ := os.ReadFile(cableMap); err == nil || !strings.Contains(err.Error(), want) || string(stored) != typed {
				t.Errorf("%q in %d rows: %v; the map is\n%s", extra, rows, err, stored)
			}
			if leaves, err := measure.ReadLeaves(cableMap); leaves["n3"] != "leaf" && !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%q in %d rows, as --leaves: %v, %v", extra, rows, leaves, err)
			}
		}
	}
}

func TestAMapWithAStrayLineIsNotReplaced(t *testing.T) {
	for _, line := range []string{
		"spare,,,,,,,,,DAC,1 m,SN9\n", strings.TrimSpace(editedMapRow(4, 0)) + ",more\n", "ask the vendor\n",
		strings.Replace(editedMapRow(4, 0), "red", "gr\xfcn", 1),
	} {
		typed := writeEditedMap(t, line)
		_, err := mapNodes(t, func(node, _ int) int { return -node / 3 })
		if stored, _ := os.ReadFile(cableMap); err == nil || !strings.Contains(err.Error(), "line 10") || string(stored) != typed {
			t.Errorf("%s%v; the map is\n%s", line, err, stored)
		}
	}
}
