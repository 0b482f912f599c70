package nccllog

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// partOf returns the part of one process, which initializes a communicator for each of inits.
func partOf(process string, inits ...string) Part {
	l := New()
	l.Parse([]byte(process+":1 [0] NCCL INFO Using network IB"), 1)
	for i, init := range inits {
		l.Parse(fmt.Appendf(nil, "%s:1 [0] NCCL INFO comm 0x%d %s", process, i, init), i+2)
	}
	return l.Parts(process, false, false)[0]
}

func TestJobsWithoutIDs(t *testing.T) {
	rank := func(rank, ranks int) string {
		return fmt.Sprintf("rank %d nranks %d cudaDev 0 busId 1000 - Init COMPLETE", rank, ranks)
	}
	with := func(id, init string) string { return strings.Replace(init, "- ", "commId "+id+" - ", 1) }
	for name, c := range map[string]struct {
		parts []Part
		want  string // the hosts of each job
	}{
		"one job":            {[]Part{partOf("a:1", rank(0, 2)), partOf("b:1", rank(1, 2)), partOf("c:1")}, "abc"},
		"one job, in groups": {[]Part{partOf("a:1", rank(0, 8), rank(0, 2)), partOf("b:1", rank(0, 8), rank(1, 2))}, "ab"},
		"a rank twice":       {[]Part{partOf("a:1", rank(0, 2)), partOf("b:1", rank(0, 2))}, "a b"},
		"a GPU twice":        {[]Part{partOf("a:1", rank(0, 8), rank(0, 2)), partOf("a:2", rank(0, 8), rank(0, 2))}, "a a"},
		"other sizes":        {[]Part{partOf("a:1", rank(0, 2)), partOf("b:1", rank(1, 2)), partOf("c:1", rank(2, 4))}, "ab c"},
		"one job has an id":  {[]Part{partOf("a:1", with("0x7", rank(0, 2))), partOf("b:1", rank(0, 2))}, "a b"},
		"0x0 is no id": {[]Part{
			partOf("a:1", with("0x7", rank(0, 4)), with("0x0", rank(0, 2))), partOf("b:1", with("0x8", rank(0, 4)), with("0x0", rank(0, 2))),
		}, "a b"},
	} {
		var got []string
		for _, job := range Jobs(c.parts) {
			got = append(got, strings.Join(job.Hosts(), ""))
		}
		if slices.Sort(got); strings.Join(got, " ") != c.want {
			t.Errorf("%s: jobs on %q, expected %q", name, got, c.want)
		}
	}
}
