package render

import (
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"busbw/reports/record"
)

func TestJUnitCasesAreUnique(t *testing.T) {
	for seed := range uint64(50) {
		random := rand.New(rand.NewPCG(seed, 0))
		findings, uses := make([]record.Finding, 1+random.IntN(30)), map[[2]string]int{}
		for i := range findings {
			subjects := []string{"port", "port (n0)", "port (n0) 2", "link"}
			f := record.Finding{ID: fmt.Sprint("id", random.IntN(3)), Node: fmt.Sprint("n", random.IntN(2))}
			f.Subject = subjects[random.IntN(len(subjects))]
			findings[i] = f
			uses[[2]string{f.ID, f.Subject}]++
		}
		suites, got := junitFindings(findings), map[[2]string]bool{}
		if err := suites.write(io.Discard); err != nil {
			t.Fatal(err)
		}
		for _, suite := range suites.Suites {
			for _, c := range suite.Cases {
				got[[2]string{c.Class, c.Name}] = true
			}
		}
		if len(got) != len(findings) {
			t.Errorf("seed %d: %d names for %d cases", seed, len(got), len(findings))
		}
		for id, n := range uses {
			if n == 1 && !got[id] {
				t.Errorf("seed %d: %q was unique, and is renamed", seed, id)
			}
		}
	}
}
