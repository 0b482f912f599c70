package findingmerge

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"busbw/reports/hardware/findingid"
	"busbw/reports/record"
)

// warnings returns a warning for each "subject|got" on a node.
func warnings(node string, lines ...string) (out []record.Finding) {
	for _, l := range lines {
		subject, got, _ := strings.Cut(l, "|")
		out = append(out, record.Finding{ID: findingid.RDMAMTU, Verdict: record.Warn, Node: node, Subject: subject, Got: got})
	}
	return out
}

func each(format string, values ...any) (out []string) {
	for _, v := range values {
		out = append(out, fmt.Sprintf(format, v))
	}
	return out
}

func lines(fs []record.Finding) (out []string) {
	for _, f := range fs {
		out = append(out, f.Subject+"|"+f.Got)
	}
	return out
}

func TestFindings(t *testing.T) {
	for _, c := range []struct {
		name     string
		in, want []string // want nil: unchanged
	}{
		{"ports", each("mlx5_%d port 1|1024 B", 0, 1, 2, 3, 6, 10), []string{"mlx5_[0-3,6,10] port 1|1024 B"}},
		{"too few", each("mlx5_%d port 1|1024 B", 0, 1, 2), nil},
		{"addresses", each("NIC 0000:%s:00.0|x8", "19", "1a", "3b", "0c"), []string{"NIC 0000:[19,1a,3b,0c]:00.0|x8"}},
		{"interfaces", each("mlx5_%[1]d:1|eth%[1]d is down", 0, 1, 2, 3), []string{"mlx5_[0-3]:1|eth[0-3] is down"}},
		{"index and address", each("GPU %[1]d (0000:1%[1]d:00.0)|slow", 0, 1, 2, 3), []string{"GPU [0-3] (0000:…:00.0)|slow"}},
		{"values", each("GPU %[1]d|(%[1]d.5 GB/s)", 9, 10, 11, 8), []string{"GPU [8-11]|(8.5–11.5 GB/s)"}},
		{"codes", []string{"GPU 0|Xid 62", "GPU 1|Xid 64", "GPU 2|Xid 62", "GPU 3|Xid 62"}, []string{"GPU [0-3]|Xid [62,64]"}},
		{"rounded", []string{"GPU 0|111 Gb/s", "GPU 1|112 Gb/s", "GPU 2|111 Gb/s", "GPU 3|111 Gb/s"}, []string{"GPU [0-3]|111–112 Gb/s"}},
		{"another cause", append(each("GPU %d|hot", 0, 1, 2, 3), "GPU 4|cold"), []string{"GPU [0-3]|hot", "GPU 4|cold"}},
		{"no word identifies them", []string{"a0 port 1|x", "a0 port 2|x", "a1 port 1|x", "a1 port 2|x"}, nil},
		{"not ASCII", each("%s1|x", "ä", "ö", "ü", "é"), []string{"[ä1,ö1,ü1,é1]|x"}},
	} {
		if c.want == nil {
			c.want = c.in
		}
		if got := lines(Findings(warnings("a", c.in...))); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestPassesAndFabricFindingsAreKept(t *testing.T) {
	for _, change := range []func(*record.Finding){
		func(f *record.Finding) { f.Verdict = record.Pass },
		func(f *record.Finding) { f.ID = findingid.FabricLink },
	} {
		fs := warnings("", each("leaf1 port %d|slow", 1, 2, 3, 4)...)
		for i := range fs {
			change(&fs[i])
		}
		if got := Findings(fs); len(got) != len(fs) {
			t.Errorf("merged into %q", lines(got))
		}
	}
}

// Nodes with the same devices share one range. A node with other devices does not.
func TestSeveralNodes(t *testing.T) {
	fs := slices.Concat(
		warnings("a", each("GPU %[1]d|1%[1]d.0 GB/s", 0, 1, 2, 3)...),
		warnings("b", each("GPU %[1]d|2%[1]d.0 GB/s", 0, 1, 2, 3)...),
		warnings("c", each("GPU %[1]d|3%[1]d.0 GB/s", 4, 5, 6, 7)...),
	)
	want := []string{"GPU [0-3]|10.0–23.0 GB/s", "GPU [0-3]|10.0–23.0 GB/s", "GPU [4-7]|34.0–37.0 GB/s"}
	if got := Findings(fs); !slices.Equal(lines(got), want) || got[1].Node != "b" {
		t.Errorf("got %+v, want %q", got, want)
	}

	var ds []record.Diagnosis
	for _, f := range fs {
		ds = append(ds, record.Diagnosis{Node: f.Node, Subject: f.Subject, Cause: "slot", Because: []string{f.Got}, Not: []string{"cable"}})
	}
	got := Diagnoses(ds)
	if len(got) != 2 || got[0].Node != "a, b" || got[0].Subject != "GPU [0-3]" || got[1].Node != "c" ||
		!slices.Equal(got[0].Because, []string{"10.0–23.0 GB/s"}) || !slices.Equal(got[0].Not, []string{"cable"}) {
		t.Errorf("got %+v", got)
	}
}

// Findings quote outside text, so any words must merge without a panic or a lost finding.
func FuzzFindings(f *testing.F) {
	f.Add("a1|1", "a2|2.0", "a11|x3", "\xff1|+4:")
	f.Fuzz(func(t *testing.T, a, b, c, d string) {
		if n := len(Findings(warnings("n", a, b, c, d))); n != 1 && n != 4 {
			t.Errorf("%d findings", n)
		}
	})
}

func TestMergedRemedyKeepsItsCommand(t *testing.T) {
	var all []record.Finding
	for _, bridge := range []string{"10:01.0", "11:00.0", "28:01.0", "2a:00.0"} {
		all = append(all, record.Finding{ID: "pcie-acs", Verdict: record.Fail, Subject: bridge, Remedy: "setpci -s " + bridge})
	}
	const want = "for 10:01.0, and likewise for 3 more: setpci -s 10:01.0"
	if got := Findings(all); len(got) != 1 || got[0].Remedy != want {
		t.Errorf("got %+v, want one finding with the remedy %q", got, want)
	}
}
